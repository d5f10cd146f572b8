#!/bin/sh
# ctest: slow
# A log that lives for ever under retention.bytes and retention.ms: its size, what readers that lag
# are told, and that nothing goes unasked.
. "$(dirname "$0")/../common.sh"

folder_bytes() {
	cat "$SPOOL_DIR/$1-0"/* | wc -c
}

run spool topics create logs -c retention.bytes=4194304
expect_ok
limit=$((4194304 * 11 / 10))
most=0
begin=1
for _ in 1 2 3 4 5 6; do
	seq "$begin" $((begin + 199999)) | sed 's/$/ a line of a log that never ends/' |
		spool produce logs --fsync never
	begin=$((begin + 200000))
	bytes=$(folder_bytes logs)
	if [ "$bytes" -gt "$most" ]; then most=$bytes; fi
done
if [ "$most" -gt "$limit" ]; then fail "$most bytes are kept, and $limit are asked for at most"; fi
if [ "$(folder_bytes logs)" -lt 3145728 ]; then fail 'much less is kept than was asked for'; fi
# What is there is the end, without a gap.
first=$(spool topics offsets logs --at start | cut -d ' ' -f 3)
[ "$first" -gt 0 ] || fail 'nothing has gone'
spool consume logs | sed 's/ .*//' >numbers
seq $((first + 1)) 1200000 | cmp - numbers || fail 'other records than the newest'
run spool topics verify logs
expect_ok
grep -v '^KIND' out && fail 'verify found something'

# A group whose next record is gone goes on at the start, and that run fails.
run spool topics create lag -c retention.bytes=1048576
seq 1 10 | spool produce lag
run spool consume lag -g g -c 5
expect_out '1\n2\n3\n4\n5\n'
seq 11 400000 | spool produce lag --fsync never
run spool consume lag -g g -c 1
expect_status 1
first=$(spool topics offsets lag --at start | cut -d ' ' -f 3)
expect_eq $((first + 1)) "$(cat out)" 'the first record that is there'
expect_err_has "lag-0: offsets 5 to $((first - 1)) were deleted; reading starts at $first"

# By age: what is older than an hour goes with the next append, also where no segment is full.
echo old | spool produce aged --timestamp 2h
run spool topics alter aged -c retention.ms=3600000 -y
echo new | spool produce aged
expect_eq new "$(spool consume aged)" 'of all'

# Who has the topic open removes what its configs of now let go, not those that it began with.
run spool topics create altered -c retention.bytes=300000
stored() {
	[ "$(records altered)" = "$1" ]
}
mkfifo lines
exec 8<>lines
start spool produce altered --fsync never <lines 8>&-
seq 1 1000 | sed 's/$/ before/' >&8
eventually 20 stored 1000
run spool topics alter altered -c retention.bytes=-1
expect_ok
seq 1001 60000 | sed 's/$/ behind, of a line that takes some room in the log/' >&8
exec 8>&-
finish "$pid" 20
expect_status 0
expect_eq 60000 "$(records altered)" 'records that are to be kept'

# Unasked, nothing goes.
echo ancient | spool produce kept --timestamp 1990-01-01
echo new | spool produce kept
expect_eq 2 "$(spool consume kept | wc -l)" 'records that nobody wants to lose'
