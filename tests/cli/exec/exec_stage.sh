#!/bin/sh
# produce --exec and replay --exec, on a directory and with -b.
# ctest: sample
# shellcheck disable=SC2016  # the commands expand them
. "$(dirname "$0")/../common.sh"
need jq

NOW=$(($(date +%s) - 60))
export NOW

got() {
	spool consume "$@" | paste -s -d ' '
}

check() {
	rm -f ./*.state ./*.log
	# Framing comes before the program, and keys and timestamps after it.
	printf 'id,n\n7,"a\nb"\n8,c\n' >rows.csv
	spool produce rows rows.csv --input csv --stream --exec 'jq -c --unbuffered "{k: .id, t: (env.NOW | tonumber), n}"' \
		--key-from .k --timestamp-from .t -H from=csv --source-header
	expect_eq "7 ${NOW}000 from=csv,spool.source=rows.csv "'"a\nb"' \
		"$(spool consume rows -c 1 -F '%k %T %h ' && spool consume rows -c 1 | jq .n)"
	printf 'a:1\nb:2\nc:3\n' | spool produce keyed -K: --partitions 3 --batch 2 --exec 'grep -v 2 || true'
	expect_eq 'a=1 c=3' "$(spool consume keyed -K= | sort | paste -s -d ' ')"
	printf '[{"key":"k",\n"value":"v"}]' | spool produce json -J --stream --exec 'jq -c --unbuffered "[., {value: 2}]"'
	expect_eq 'k=v k=2' "$(got json -K=)"

	# A failure stores what precedes it, and the file may be corrected from there on.
	printf '1\n2\nx\n4\n' >a.log
	double='read -r n; test "$n" != x && echo $((n * 2))'
	for mode in --jobs=2 --stream; do
		printf '1\n2\nx\n4\n' >a.log
		set -- produce "t${mode%=*}" a.log --resume "./$mode.state" "$mode" --summary
		[ "$mode" != --stream ] || double='while read -r n; do test "$n" != x || exit 3; echo $((n * 2)); done'
		run spool "$@" --exec "$double"
		expect_status 1
		expect_err_has "nothing is stored from 'a.log' line 3 on"
		expect_err_has '{"read":2,"written":2,'
		sed -i s/x/3/ a.log
		spool "$@" --exec "$double" 2>/dev/null
		expect_eq '2 4 6 8' "$(got "$2")"
		rm "./$mode.state"
	done
	seq 5 >five
	run spool produce piped --exec 'read -r n; test "$n" != 2 && echo "$n"' <five
	expect_status 1
	expect_err_has 'the last 4 records that were read are not processed'

	# Bad input, a failed command and a bad result are set aside in their order.
	printf '%s\n' "a:{\"t\":$NOW}" nokey b:fail c:plain "d:{\"t\":$NOW}" >b.log
	spool produce good b.log -q -K: --resume b.state --timestamp-from .t --dead-letter dead --exec 'grep -v fail'
	expect_eq 'a d' "$(got good -F '%k\n')"
	expect_eq '2=nokey 3=b:fail 4=c:plain' \
		"$(spool consume dead -J | jq -r '(tostring | capture("dlq.line\\D+(?<n>\\d+)").n) + "=" + .value' | paste -s -d ' ')"

	# A program that buffers, and a file that is moved only once its results are stored.
	seq 3000 >c.log
	spool produce buffered c.log --resume c.state --settle 0s --after move=loaded --stream --exec 'sed s/^/n/'
	expect_eq 'n2999 n3000 3000' "$(got buffered -n 2) $(spool consume buffered | wc -l)"
	if [ -e c.log ] || [ -e c.state.results ]; then fail 'a file is left'; fi

	# A replay keeps partitions, unless the key changes, and sets records aside at the source.
	spool topics create in -p 3
	printf '{"partition":%s,"key":"k","value":"%s"}\n' 2 a 1 b 2 bad 0 c | spool produce in -J
	set -- replay in --speed max --to-topic out --resume r.state --dead-letter in.dead -q
	spool "$@" --stream --exec 'while read -r v; do test "$v" != bad || exit 1; echo "$v!"; done'
	echo k:d | spool produce in -K: -p 1
	spool "$@" -J --exec 'jq -c "{key: \"k2\", value}"'
	expect_eq "0c! 1b! 2a! $(echo k2: | spool produce in -K: --report=%p)d" \
		"$(got out --key k -F '%p%v\n') $(got out --key k2 -F '%p%v\n')"
	expect_eq bad "$(got in.dead)"

	# What the program has failed on is not stored raw in silence.
	printf 'a\nb\n' >secret
	run spool produce masked secret --resume secret.state --exec 'grep a'
	expect_status 1
	run spool produce masked secret --resume secret.state -q
	expect_status 0
	expect_err_has 'had a program'
	rm secret.state*

	# A follower's results appear while it runs.
	echo 1 >d.log
	start spool produce live d.log -f --resume d.state --stream --exec cat
	echo 2 >>d.log
	eventually 60 sh -c 'test "$(spool consume live 2>/dev/null | wc -l)" = 2'
	kill -9 "$pid"
	finish "$pid" 30
	echo 3 >>d.log
	spool produce live d.log --resume d.state --exec cat
	echo 4 >>d.log
	spool produce live d.log --resume d.state
	expect_eq '1 2 3 4' "$(got live)"
}

check
for options in 'replay in' 'replay in --to-dir x --verbatim' 'replay in --to-dir x --groups g' \
	'replay in --to-dir x --origin-headers --batch 2' 'replay in --to-dir x -f -c 1' 'produce -J' \
	'produce t five -w --stream' 'produce t five --source-key --batch 2' 'produce t five --resume s -c 1'; do
	# shellcheck disable=SC2086  # several words
	run spool $options --exec cat
	expect_status 2
done

need_librdkafka
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
check
