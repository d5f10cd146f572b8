#!/bin/sh
# A checkpoint of the directory with lines that do not read: they cost no other partition anything,
# and repair makes the file anew.
. "$(dirname "$0")/../common.sh"

for t in a b c; do
	seq 10 | spool produce "$t"
done
spool topics trim b -o 3 -y >trimmed
spool topics trim c -o 5 -y >trimmed
starts=$D/log-start-offset-checkpoint
sed 's/^b 0 3$/b 0 x/' "$starts" >damaged
echo junk >>damaged
cp damaged "$starts"

run spool consume c
expect_status 0
expect_err_has "$starts" 'spool topics repair'
expect_out '6\n7\n8\n9\n10\n'
run spool consume a -c 1
expect_status 0
expect_out '1\n'
run spool topics verify
expect_status 6
run spool topics repair -y
expect_status 0
cmp damaged "$D/spool.bad-log-start-offset-checkpoint-1" || fail 'the damaged file is not kept'
expect_file "$starts" '0\n1\nc 0 5\n'
run spool topics verify
expect_status 0
run spool consume c -c 1
expect_ok
expect_out '6\n'

# What can be made anew when it is needed is put aside.
seq 3 | spool produce d --transaction
echo junk >"$D/spool.producer-ids"
run spool topics verify
expect_status 6
run spool topics repair -y
expect_status 0
expect_file "$D/spool.bad-spool.producer-ids-1" 'junk\n'
run spool topics verify
expect_status 0

# Without a segment nothing is well either; no offset is given out twice.
echo last | spool produce a
rm "$D"/a-0/*.log
run spool consume a
expect_status 6
run spool topics verify a
expect_status 6
grep -q "$D/a-0 .* 0-10 .*holds no segment" out || fail 'the loss is not told'
run spool topics repair a -y
expect_status 0
run spool topics verify a
expect_status 0
seq 11 12 | spool produce a
run spool consume a -F '%o %v\n'
expect_ok
expect_out '11 11\n12 12\n'
