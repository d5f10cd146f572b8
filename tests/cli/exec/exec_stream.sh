#!/bin/sh
# ctest: threads long slow
# --exec --stream, on a directory and with -b.
# shellcheck source=../common.sh disable=SC2016  # the commands expand their own variables
. "$(dirname "$0")/../common.sh"
need jq

stream() {
	group=$1
	command=$2
	shift 2
	run spool consume -g "$group" --stream --exec "$command" "$@"
	sed -i '/is started again at/,+1d' err # depends on the pace; see exec_notices.sh
}
uncommitted() {
	expect_eq "$2" "$(spool consume in -g "$1" --commit never | wc -l)" "uncommitted records of $1"
}

check() {
	seq 20000 | sed 's/.*/k&:&/' >input
	spool produce in -K: -H h=1 --timestamp "@$(now_ms)" <input

	# cat answers at once; sed and tac hold their output back.
	spool consume in -F '%k %h %d %v\n' >whole
	for command in cat 'sed s/x/y/' 'tac | tac'; do
		name=$(echo "$command" | cut -c1-3)
		stream "$name" "$command" in --to "$name"
		# On a cluster they fill a transaction, and a notice says that they are restarted.
		[ "$name" = cat ] || [ -z "${SPOOL_BOOTSTRAP_SERVER-}" ] || sed -i '/restarted for each commit/,+1d' err
		expect_ok
		spool consume "$name" -F '%k %h %d %v\n' | cmp - whole
		uncommitted "$name" 0
	done
	stream parallel cat in -j 4
	expect_ok
	seq 20000 | cmp - out
	stream odd 'sed "s/.*[02468]$//"' in -c 6
	expect_out '1\n3\n5\n'
	uncommitted odd 19994

	stream json 'jq -c "[{value}, {key: null, value: \"x\", headers: []}]"' in -J -c 1 --to json
	expect_ok
	run spool consume json -F '%K %H %v\n'
	expect_out '2 1 1\n-1 0 x\n'
	stream no-value 'jq -c "{key}"' in -J --to no-value
	expect_status 5
	expect_err_has 'in-0 offset 0' value

	# Whatever is stored after a miscount is under its own key.
	for command in 'grep -v ^7000$' 'sed 7000p' 'sed -u 9d' 'sed -u p' 'head -n 5; cat >/dev/null'; do
		name=miscount$(echo "$command" | cksum | cut -d ' ' -f 1)
		stream "$name" "$command" in --to "$name"
		expect_status 1
		expect_err_has 'than it was given records' --pipe
		spool consume "$name" -K: >got
		head -n "$(wc -l <got)" input | cmp - got
		uncommitted "$name" $((20000 - $(wc -l <got)))
	done

	# Only the guilty records are retried and set aside, also when their worker buffers.
	stream crash 'awk "/^(77|15000)\$/ { print \"bad\", ENVIRON[\"SPOOL_ATTEMPT\"] >\"/dev/stderr\"; exit 3 } 1"' \
		in --to crash --retries 1 --retry-delay 1ms --dead-letter crash.dlq
	expect_status 0
	spool consume crash -K: >got
	grep -v -e '^k77:' -e '^k15000:' input | cmp - got
	spool consume crash.dlq -J | jq -r '.headers | map({(.[0]): .[1]}) | add |
		[.["spool.dlq.offset", "spool.dlq.attempts", "spool.dlq.stderr"]] | join(" ")' | grep . >got
	expect_file got '76 2 bad 2\n14999 2 bad 2\n'
	stream hang 'while read -r n; do [ "$n" != 3 ] || sleep 600; echo "$n"; done' in -c 5 \
		--exec-timeout 2s --dead-letter hang.dlq
	expect_status 0
	expect_out '1\n2\n4\n5\n'
	stream stop 'sed /^500$/Q3' in --to stop
	expect_status 1
	expect_err_has 'status 3' 'from offset 499'
	expect_eq 499 "$(records stop)"

	printf 'a\0b\nc\0\0' | spool produce odd -0
	stream lines cat odd
	expect_status 5
	expect_out 'a\n'
	expect_err_has 'offset 1' -J -0
	stream lines cat odd -0
	expect_status 5
	expect_out 'b\nc\0'
	expect_err_has 'offset 2' empty -J

	echo 1 | spool produce live
	start spool consume live -g buffers -f --stream --exec 'sed s/1/one/' --to live.out 2>warned
	eventually 30 sh -c 'spool consume live.out 2>/dev/null | grep -q one'
	echo 2 | spool produce live
	eventually 30 grep -q 'sed -u' warned
	kill "$pid"
	finish "$pid" 30
	expect_eq 'one 2 ' "$(spool consume live.out -D ' ')"
}

check

# The keys are skewed, and the workers buffer.
{
	echo a:1
	seq -f 'e:%01000g' 3000
} | spool produce skewed -K:
stream skewed 'sed s/x/y/' skewed -j 2
expect_ok
spool consume skewed | cmp - out

# The manual's way to make jq stop at a bad record.
stream jq-error 'jq -n "inputs | if . == 3 then error(\"bad\") else . end"' in -c 5 --dead-letter jq.dlq
expect_status 0
expect_out '1\n2\n4\n5\n'
expect_eq 3 "$(spool consume jq.dlq)"

# What the reader leaves in the pipe is not committed.
spool consume in -g unread -c 9 --stream --exec cat | { read -r _ || :; }
[ "$(spool consume in -g unread --peek -c 1)" -le 2 ] || fail "unread results were committed"

stream complaint 'while read -r n; do [ "$n" = 2 ] && mkdir once 2>/dev/null && echo boom && exit 1; echo "$n"; done' \
	in -c 3 --retries 1 --retry-delay 1ms
expect_status 0
expect_eq '1 2 3' "$(grep -v boom out | paste -s -d ' ')"

for options in '--batch 2' '-D ""' '-n 1'; do
	eval "stream usage cat in $options"
	expect_status 2
done

need_librdkafka
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
check
