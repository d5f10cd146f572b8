#!/bin/sh
# produce that fails half way: what is stored nevertheless is reported and counted.
. "$(dirname "$0")/../common.sh"

# A partition that cannot be opened, in the middle of others.
seq 2 | spool produce t --partitions 2 --partitioner rr
rm "$D/t-1/00000000000000000000.log"
mkdir "$D/t-1/00000000000000000000.log"
seq 10 >in
run spool produce t --partitioner rr --report --batch-bytes 1 <in
[ "$status" -ne 0 ] || fail 'status 0'
stored=$(spool consume t -p 0 -o 1: -F '%o\n' | wc -l)
expect_eq "$stored" "$(wc -l <out)" 'lines of the report'
expect_err_has "$stored of 10 records are stored"

# Topics take turns, and one of them is broken.
spool topics create bad
: >"$D/bad-0"
spool topics create good
for n in 1 2 3 4 5 6; do
	echo "{\"topic\":\"good\",\"value\":\"$n\"}"
	echo "{\"topic\":\"bad\",\"value\":\"$n\"}"
done >in
run spool produce -J --report='%t %o %v' --batch-bytes 1 <in
[ "$status" -ne 0 ] || fail 'status 0'
spool consume good -F '%t %o %v\n' >stored
cmp stored out || fail 'the report is not what is stored'

# A record that does not fit ends the input: what is behind it was not looked at, and is not counted.
for n in 1 2 3 4 5; do echo "{\"topic\":\"good\",\"value\":\"$n\"}"; done | sed '2s/"topic":"good",//' >in
before=$(records good)
run sh -c 'cat in | spool produce -J'
expect_status 5
! grep -q 'records are stored' err || fail 'a count of what nobody looked at'
expect_eq $((before + 1)) "$(records good)"

# timeout(1) signals its child twice: that is one signal.
rounds=12
after=.2
if sanitized; then
	rounds=3
	after=4  # it takes long to start
fi
i=0
while [ $i -lt $rounds ]; do
	spool topics create "once-$i"
	(seq 1000; sleep "$after" .1) | timeout "$after" spool produce "once-$i" --linger 10s || true
	expect_eq 1000 "$(records "once-$i")" "records of round $i"
	i=$((i + 1))
done
