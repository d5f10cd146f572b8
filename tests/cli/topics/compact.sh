#!/bin/sh
# topics compact: what is left for consumers, what is refused, groups that go on, and a kill.
# ctest: sample
. "$(dirname "$0")/../common.sh"

printf 'a:1\nb:1\na:2\n' | spool produce t -K: --config-topic cleanup.policy=compact
run spool topics compact t --dry-run --format csv
expect_plan
expect_out 'topic,partition,start_offset,dirty_from,dirty_to,end_offset,clean_bytes,dirty_bytes,dirty_percent\nt,0,0,0,0,3,0,0,0\n'
run spool topics compact t
expect_plan
expect_out ''
run spool consume t -F '%o %k %v\n'
expect_out '1 b 1\n2 a 2\n'
# The next ones, a deletion among them, which stays until a limit is set.
printf 'b:\nc:1\n' | spool produce t -K: -Z
run spool topics compact t -v
expect_status 0
expect_out ''
expect_err_has 't-0: 1 records were removed'
run spool consume t -F '%o %k %V\n'
expect_out '2 a 1\n3 b -1\n4 c 1\n'
run spool topics alter t -c delete.retention.ms=0 -y
printf 'd:1\nd:\n' | spool produce t -K: -Z
run spool topics compact t
run spool topics compact t
run spool consume t -F '%k '
expect_out 'a c '
run spool topics verify t
expect_ok
grep -v -e '^KIND' -e '^note' out && fail 'verify found something'

# What does not fit.
run spool topics compact
expect_status 2
expect_err_has 'no topic to compact'
run spool topics compact missing
expect_status 3
run spool topics compact missing --if-exists
expect_ok
run spool topics compact t -p 7
expect_status 3
run spool topics compact t -p x
expect_status 2
spool topics create plain
seq 1 5 | spool produce plain
run spool topics compact plain -v
expect_status 0
expect_err_has "topic 'plain' is not compacted"
expect_eq 5 "$(spool consume plain | wc -l)" 'records of a topic that is not compacted'
mkdir -p foreign
cp -r "$SPOOL_DIR/t-0" foreign/t-0
run spool -d foreign topics compact t
expect_status 4
expect_err_has "topic 't': its configs are unknown"

# Many keys and segments; a reader beside it; killed again and again, and then left alone.
spool topics create many -c cleanup.policy=compact -c segment.bytes=1048576
seq 1 200000 | awk '{ print "k" $1 % 5000 ":" $1 }' | spool produce many -K:
start spool consume many -f -F '%k %v\n' >followed
for ms in 10 20 40 60 100 150; do
	start spool topics compact many
	sleep "$(printf '0.%03d' $ms)"
	kill -9 "$pid" 2>/dev/null || true
	wait "$pid" 2>/dev/null || true
	spool consume many -F '%k %v\n' | awk '{ v[$1] = $2 } END { for (k in v) print k, v[k] }' |
		sort >left
	lines left 5000 || fail "$(wc -l <left) keys are left after a kill"
done
run spool topics compact many
expect_plan
spool consume many -F '%k %v\n' | sort >left
seq 195001 200000 | awk '{ print "k" $1 % 5000, $1 }' | sort | cmp - left || fail 'other survivors'
find "$SPOOL_DIR/many-0" -name '*.cleaned' -o -name '*.swap' -o -name '*.deleted' | grep . &&
	fail 'something is left of a compaction'
echo 'new:record' | spool produce many -K:
has_new() { grep -q '^new record' followed; }
eventually 20 has_new
awk '{ if ($2 != "record" && $2 + 0 <= last) exit 1; last = $2 + 0 }' followed ||
	fail 'the follower saw records twice, or out of order'

# Groups: the topic of their offsets is compacted as well, and no commit is lost or comes back.
seq 1 100 | spool produce data
for i in $(seq 1 20); do
	spool consume data -g "g$((i % 4))" -c 1 >/dev/null
done
spool consume data -g gone -c 1 >/dev/null
spool groups delete gone
spool groups describe --format csv >before
run spool topics compact __consumer_offsets
expect_plan
spool groups describe --format csv | cmp - before || fail 'other groups after the compaction'
rm -f "$SPOOL_DIR/spool.offsets"
spool groups describe --format csv | cmp - before || fail 'other groups without spool.offsets'
