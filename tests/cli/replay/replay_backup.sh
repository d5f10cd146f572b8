#!/bin/sh
# replay --verbatim as a nightly backup: topic IDs, compaction, lifted limits and failing topics.
. "$(dirname "$0")/../common.sh"
need_librdkafka

backup() {
	run spool replay keys sales --verbatim --to-dir bak "$@"
}
saved() {
	spool consume -d bak "$@" | paste -sd,
}
has() {
	[ "$(saved sales -n 1)" = "$1" ]
}
committed() {
	[ "$(spool groups export g -d bak)" = "sales,0,$1" ]
}

spool topics create keys -c cleanup.policy=compact
spool topics create sales -c retention.ms=1h -c retention.bytes=1G
printf 'a:1\nb:1\n' | spool produce keys -K:
echo 1 | spool produce sales
spool consume sales -g g >/dev/null
backup --groups g
expect_ok
cmp "$D/sales-0/partition.metadata" bak/sales-0/partition.metadata

# Compaction shortens the last copied batch, and then removes it.
for value in 2 3; do
	echo a:$value | spool produce keys -K:
	spool topics compact keys >/dev/null
	backup
	expect_ok
done
expect_eq b:1,a:3 "$(saved keys --last-per-key -K:)"

# A limit is lifted with the source's, and never lowered.
spool topics alter sales -c retention.ms=-1 -c retention.bytes=500M >/dev/null
backup
expect_status 0
grep -q 'retention.bytes=1073741824 retention.ms=-1' bak/spool.topics || fail 'the limits'

# A deleted or recreated topic stops no other, but it may have had the group's results.
spool topics delete keys -y
for wanted in 3 4; do
	echo $wanted | spool produce sales
	spool consume sales -g g >/dev/null
	backup --groups g
	expect_status $wanted
	expect_err_has "group 'g' are not copied"
	has $wanted || fail 'the other topic was not copied'
	committed 1 || fail 'the offsets were saved'
	seq 9 | spool produce keys
done

# A follower of a cluster does the same as it goes.
serve_cluster "$D"
start spool replay -b "$b" sales --verbatim --to-dir bak --groups g -f
eventually 30 committed 3
spool topics alter -b "$b" sales -c retention.bytes=-1 >/dev/null
echo 5 | spool produce -d "$D" sales --transaction
eventually 30 has 5
grep -q 'retention.bytes=-1' bak/spool.topics || fail 'the follower kept the limit'
spool consume -d "$D" sales -g g >/dev/null
eventually 30 committed 5
kill "$pid"
finish "$pid" 30
