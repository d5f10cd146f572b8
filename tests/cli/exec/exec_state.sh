#!/bin/sh
# ctest: slow
# --state, --commit each and --offsets-from, on a directory and with -b.
# shellcheck disable=SC2016  # the commands expand them
. "$(dirname "$0")/../common.sh"
need jq

# Appends each value to the state of its key, and answers with all of it. "-" deletes the key, and
# "!" is answered with a second result that is bad.
cat >join.py <<'END'
import json, os, sys
state = {s["key"]: s["value"] for s in map(json.loads, open(os.environ["SPOOL_STATE"]))}
for r in map(json.loads, sys.stdin):
    now = state[r["key"]] = None if r["value"] == "-" else (state.get(r["key"]) or "") + r["value"]
    update = {"topic": sys.argv[1], "key": r["key"], "value": now}
    print(json.dumps([update, {"value": now or "none"}] + [{}] * (r["value"] == "!")), flush=True)
END
cat >store.sh <<'END'
cat >batch
[ "$SPOOL_OFFSET" != 4 ] || exit 1
cat batch >>rows
echo "rows 0 $((SPOOL_LAST_OFFSET + 1))" >position
[ "$SPOOL_OFFSET" != 0 ]
END

check() {
	for mode in --stream --batch=2; do
		t=t$mode
		t=${t%=*}
		for input in 'a:1 b:1 a:2 a:! a:3 b:-' 'a:4 b:2'; do
			echo "$input" | tr ' ' '\n' | spool produce "$t" -K:
			spool consume "$t" -q -g "$t" -J "$mode" --to "$t.out" --state "$t.state" --dead-letter "$t.dead" \
				--run python3 join.py "$t.state"
		done
		expect_eq '1 1 12 123 none 1234 2 |! ' "$(spool consume "$t.out" -D ' ')|$(spool consume "$t.dead" -D ' ')"
	done
	run spool reset-offsets -g "$t" -t "$t" --to-earliest
	expect_err_has "state in topic '$t.state'"
	run spool consume "$t" -g other -J --to "$t.out" --state "$t.state" --run python3 join.py "$t.state"
	expect_status 4
	expect_err_has "group '$t'"

	# The first batch is stored although its command fails, and offset 4 is bad.
	rm -f rows
	: >position
	seq 6 | spool produce rows
	load() {
		spool consume rows -q -g "$1" --batch 2 --commit each --offsets-from 'cat position' --dead-letter rows.dead \
			--run sh store.sh
	}
	load first
	spool reset-offsets -g second -t rows --to-earliest --execute >/dev/null 2>&1
	load second
	expect_eq '1 2 3 4 6|5' "$(paste -s -d ' ' rows)|$(spool consume rows.dead)"
	expect_eq rows,0,6 "$(spool groups export second)"
	spool consume rows -g each --batch 2 --commit each --exec 'spool groups export each 2>/dev/null; cat >/dev/null' >out
	expect_out 'rows,0,0\nrows,0,2\nrows,0,4\n'
	run spool consume rows -g second --offsets-from true --exec cat
	expect_err_has 'has no line for rows-0'
	run spool consume rows -g third --offsets-from 'cat position' --exec cat
	expect_status 4
	expect_err_has 'the group has never read'
	spool consume rows -g third >/dev/null
	run spool consume rows -g beyond --offsets-from 'echo rows 0 7' --exec cat
	expect_status 1
	expect_err_has 'rows-0, which ends at 6'
	echo 7 | spool produce rows
	run spool consume rows -g third -J --to rows.out --state rows.state --exec true
	expect_status 4
	expect_err_has 'last ran without --to'
	run spool consume rows -g bad --offsets-from 'echo rows,0' --exec cat
	expect_status 5
	expect_err_has 'TOPIC PARTITION OFFSET'
}

check
for options in 'more' '--stream --tagged' '-j 2' '-p 0' '--state out'; do
	# shellcheck disable=SC2086
	run spool consume rows -g usage -J --to out --state state --exec cat $options
	expect_status 2
done

need_librdkafka
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
check
