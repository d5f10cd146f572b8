#!/bin/sh
# ctest: slow
# The table of outcomes, for a command per record, with -j, for batches and for streams.
# shellcheck disable=SC2016  # the commands expand them
. "$(dirname "$0")/../common.sh"

got() {
	spool consume "$1" -D ' ' 2>/dev/null
}
seq 6 | sed 's/.*/k&:&/' | spool produce in -K:
cat >worker <<'END'
while read -r line; do
	n=${line##*	}
	[ ! -e broken ] || [ "$n" -lt 3 ] || exit 1
	[ "$n" != "${REJECT-}" ] || exit 65
	if [ "$n" = "${LATER-}" ] && echo "$SPOOL_ATTEMPT" >>tries && [ "$(wc -l <tries)" -lt 5 ]; then exit 75; fi
	echo "$line"
done
END
n=0
for mode in '' '-j 3' '--batch 4' '--stream' '--stream --tagged'; do
	n=$((n + 1))
	work() {
		group=$1
		shift
		# shellcheck disable=SC2086
		run spool consume in -g "$group$n" --to "$group$n" --dead-letter "$group$n.dead" $mode "$@" --run sh worker
	}
	rm -f tries
	export LATER=2 REJECT=4
	work mixed --retry-on 75 --reject-on 65 --retries 1 --retry-delay 1ms --joblog "log$n"
	unset LATER REJECT
	expect_status 0
	expect_eq '1 2 3 5 6 |4 ' "$(got "mixed$n")|$(got "mixed$n.dead")" "$mode"
	expect_eq 1 "$(sort -u tries)" "attempts with $mode"
	jq -se 'any(.offset == 3 and .key == "k4" and .status == 65 and .attempt == 1 and .duration_ms >= 0)' "log$n" >/dev/null

	: >broken
	work outage --max-failures 3
	expect_status 1
	expect_err_has '3 records in a row'
	expect_eq 'in,0,2|' "$(spool groups export "outage$n")|$(got "outage$n.dead")" "$mode"
	work outage --max-failures 5
	rm broken
	expect_status 0
	expect_eq '1 2 |3 4 5 6 ' "$(got "outage$n")|$(got "outage$n.dead")" "$mode"
done

seq 12 | spool produce many
run spool consume many -g many --exec false --dead-letter many.dead
expect_err_has --max-failures

# A result that cannot be stored, and a record that cannot be decoded.
spool topics create small -c max.message.bytes=200
for mode in --batch=2 --stream; do
	spool consume in -g "big$mode" "$mode" --to small --dead-letter large -q --exec "sed -u 's/3/$(printf %0300d 3)/'"
done
expect_eq '1 2 4 5 6 1 2 4 5 6 |3 3 ' "$(got small)|$(got large)"
echo '"int"' >int.avsc
printf '\002\n\377\n\004\n' | spool produce avro
for mode in --batch=2 --stream; do
	spool consume avro -g "avro$mode" "$mode" --value-schema int.avsc --dead-letter undecoded --exec cat -q >out
	expect_out '1\n2\n'
done
spool consume undecoded -F '%h\n' | grep -c 'spool.dlq.error=.*cannot decode' >out
expect_out '2\n'

# Answers are matched by their tags.
tagged() {
	run spool consume in -g "$1" --to "$1" --stream --tagged --exec "$2"
}
tagged reversed 'echo hello; tac'
expect_err 'hello\n'
expect_eq 'k1=1 k2=2 k3=3 k4=4 k5=5 k6=6 ' "$(spool consume reversed -F '%k=%v ')"
tagged twice 'sed p'
expect_status 1
expect_err_has 'number 1 twice'
tagged unknown 'sed s/^/9/'
expect_status 1
expect_err_has 'number 91, which it was not given'
spool consume in -g retires --stream --to retired --exec 'head -n 2'
expect_eq 'k1=1 k2=2 k3=3 k4=4 k5=5 k6=6 ' "$(spool consume retired -F '%k=%v ')"

seq 10 15 | spool produce tens
spool consume tens -g tens --stream --to cut-off --exec 'head -c 7'
expect_eq '10 11 12 13 14 15 ' "$(got cut-off)"
run spool consume in -g mute --stream --exec true
expect_status 1

spool consume in -g routes -J --stream --to odd --to rest \
	--run jq -c 'if (.value | tonumber) % 2 == 1 then .topic = "odd" else . end'
expect_eq '1 3 5 |2 4 6 ' "$(got odd)|$(got rest)"
spool consume in -c 1 --run printf '%s|' '$x' --help -- '' >out
expect_out '$x|--help|--||'
run spool consume in --run no-such-program
expect_status 1
expect_err_has no-such-program

# Starts are spaced, and a slow job idles no other.
spool consume in -j 6 --rate 20 --exec 'date +%s%N' >out
[ $(($(sort out | tail -n 1) - $(sort out | head -n 1))) -gt 100000000 ] || fail 'too fast for --rate'
seq 200 | spool produce queue
mkfifo gate
start spool consume queue -g queue -j 2 --exec 'read n; echo >>ran; [ $n != 1 ] || cat gate' 2>listed
eventually 60 sh -c '[ "$(wc -l <ran)" = 200 ]'
kill -USR1 "$pid"
eventually 30 grep -q 'running for .* s: queue-0 offset 0' listed
: >gate
finish "$pid" 30
expect_eq queue,0,200 "$(spool groups export queue)"

# What spool had to interrupt is not committed, although it exits with 0.
for mode in --batch=6 --stream; do
	rm -f started
	start spool consume in -g "cut$mode" "$mode" --to cut --grace 10ms \
		--exec 'trap "cat; exit 0" TERM; : >started; while :; do sleep 0.05; done' 2>err
	eventually 30 test -e started
	kill "$pid"
	finish "$pid" 30
	expect_eq '' "$(got cut)"
done

# Nor is what a signal to the whole process group has ended.
rm started
start setsid spool consume in -g group --to ended --grace 1h \
	--exec 'trap "cat; exit 0" TERM; : >started; while :; do sleep 0.05; done' 2>err
eventually 30 test -e started
kill -TERM "-$pid"
finish "$pid" 30
expect_eq '' "$(got ended)"

# What a child prints after the command's exit is a result too.
spool consume queue -g late -c 2 --to late --exec 'read n; (while kill -0 $$; do :; done; echo $n) 2>/dev/null &'
expect_eq '1 2 ' "$(got late)"
run spool consume queue -g daemon -c 1 --to late --exec 'cat gate &'
: >gate
expect_status 0
expect_err_has 'keeps its standard output open'

run spool consume queue -g gap --to gap --stream --tagged --run awk '$2 != 4'
expect_err_has 'printed 1 tagged line fewer'
spool produce colons -k a:b --value 1
run spool consume colons -g colons -K: --stream --exec cat -f -c 1 --to colons
expect_err_has 'the key contains the delimiter of -K' "'colons' is also an input"

# A broker refuses a whole batch for one result.
need_librdkafka
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
spool topics create recent -c message.timestamp.before.max.ms=3600000
seq 20 | spool produce in
for mode in --batch=8 --stream; do
	spool consume in -q -g "old$mode" "$mode" -J --to recent --dead-letter old \
		--run jq -c 'if .value == "19" then .timestamp = 1 else . end'
done
expect_eq '38 19 19 ' "$(records recent) $(got old)"
