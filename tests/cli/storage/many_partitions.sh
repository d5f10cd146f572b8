#!/bin/sh
# ctest: slow
# Few files for many partitions: produce and consume work within a small limit of open files.
. "$(dirname "$0")/../common.sh"

limit=96
spool topics create many -p 300
seq 1 3000 | awk '{print $1 ":" $1}' >in

limited() {
	(
		# shellcheck disable=SC3045  # dash has it
		ulimit -n "$limit"
		exec spool "$@"
	)
}
run limited produce many -K: <in
expect_ok
set -- "$D"/many-*
[ $# -gt 250 ] || fail "only $# partitions were written to"

run limited consume many
expect_ok
seq 1 3000 >numbers
sort -n out | cmp - numbers || fail 'other records'

# Each --fsync, and reports in the order of the input.
run limited produce many -K: --fsync never <in
expect_ok
head -n 300 in >short
run limited produce many -K: --fsync record <short
expect_ok
run limited produce many -K: --report=%v <in
expect_ok
seq 1 3000 | cmp - out || fail 'reports are out of order'
expect_eq 9300 "$(records many)" 'records'

# All of them in one transaction.
run limited produce many -K: --transaction <in
expect_ok
expect_eq 12300 "$(records many)" 'records'

# The newest, and all from the Nth on, in the order of time.
spool topics create times -p 200
seq 1 1000 | awk '{printf "{\"key\":\"%d\",\"value\":\"%d\",\"timestamp\":%d}\n", $1, $1, $1}' |
	spool produce times -J
run limited consume times -n +11
expect_ok
seq 11 1000 | cmp - out || fail '-n +11: other records'
run limited consume times -n 500
expect_ok
seq 501 1000 | cmp - out || fail '-n 500: other records'
run limited consume times -n 5000
expect_ok
seq 1 1000 | cmp - out || fail '-n 5000: other records'

# Topics out of the records themselves: one pipeline for all, reports in the order of the input.
seq 1 2000 | awk '{printf "{\"topic\":\"t%d\",\"value\":\"%d\"}\n", $1 % 150, $1}' >in
run limited produce -J --report='%t %v' --fsync never <in
expect_ok
seq 1 2000 | awk '{print "t" $1 % 150, $1}' | cmp - out || fail 'reports of topics are out of order'
run limited consume t7
expect_ok
seq 7 150 2000 | cmp - out || fail 'records of a topic are out of order'

# Replayed with one partition open at a time.
limit=64
spool topics create source -p 12
seq 60 | spool produce source --partitioner rr --fsync never
run limited replay source --to-topic copy --speed max
expect_ok
run limited replay source --verbatim --to-dir "$T/clone"
expect_ok
run limited replay source --to-dir "$T/resumed" --speed max --resume "$T/book"
expect_ok
seq 60 >numbers
spool consume copy | sort -n | cmp - numbers || fail 'other records in the copy'
for dir in clone resumed; do
	spool -d "$dir" consume source | sort -n | cmp - numbers || fail "other records in '$dir'"
done

# Not one descriptor to spare: said, and nothing stored in silence. Sanitizers need some themselves.
if ! sanitized; then
	limit=8
	run limited produce -J <in
	expect_status 1
	expect_err_has 'Too many open files'
fi

# What tells whether a transaction was committed looks ahead, with a file of its own.
limit=96
spool topics create tx -p 300
seq 1 600 | spool produce tx --partitioner rr --transaction
run limited consume tx
expect_ok
seq 1 600 >numbers
sort -n out | cmp - numbers || fail 'other records of a transaction'
run limited consume tx -g readers
expect_ok
sort -n out | cmp - numbers || fail 'a group reads other records of a transaction'
run limited consume tx -n 400
expect_ok
expect_eq 400 "$(wc -l <out)" 'the newest of a transaction'
