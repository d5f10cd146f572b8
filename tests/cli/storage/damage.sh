#!/bin/sh
# A broken batch in the middle: what is before it is printed, then status 6 naming file, byte and
# offsets; --skip-damaged goes on behind it; appends still work. Nothing damaged is printed.
# ctest: sample
. "$(dirname "$0")/../common.sh"

for n in 1 2 3 4 5; do
	printf 'record %s\n' "$n" | spool produce t
done
log=$D/t-0/00000000000000000000.log
size=$(stat -c %s "$log")
expect_eq 0 $((size % 5)) 'five batches of one size'
batch=$((size / 5))
# One byte of the third record's value.
printf X | dd of="$log" bs=1 seek=$((3 * batch - 4)) conv=notrunc 2>/dev/null

run spool consume t
expect_status 6
expect_out 'record 1\nrecord 2\n'
expect_err_has 'spool: ' "$log" "byte $((2 * batch))" 'offsets 2 to 2' 'use --skip-damaged'
run spool consume t -g careful
expect_status 6
expect_err_has 'use --skip-damaged'
run spool consume t --skip-damaged
expect_status 6
expect_out 'record 1\nrecord 2\nrecord 4\nrecord 5\n'
expect_err_has 'offsets 2 to 2'
run spool consume t -o 3
expect_ok
expect_out 'record 4\nrecord 5\n'

printf 'record 6\n' | spool produce t --fsync never 2>err
run spool consume t --skip-damaged
expect_status 6
expect_out 'record 1\nrecord 2\nrecord 4\nrecord 5\nrecord 6\n'

# The last batch broken, and never synced: a torn tail. Not there for readers; the next
# appender cuts it, says so and keeps a copy.
printf X | dd of="$log" bs=1 seek=$((6 * batch - 4)) conv=notrunc 2>/dev/null
run spool consume t -o 3
expect_ok
expect_out 'record 4\nrecord 5\n'
printf 'record 7\n' >in
run spool produce t <in
expect_status 0
expect_err_has 'spool.cut-5'
# Tests that kill a writer allow that warning and its hint, but not the one about older damage.
allow_torn_batches err
expect_err_has 'offsets 2 to 2 are unreadable' 'hint: to remove the damage'
lines err 2 || fail 'the warning about the torn batch is not recognized'
expect_eq "$batch" "$(stat -c %s "$D/t-0/spool.cut-5")" 'size of the saved copy'
run spool consume t -o 3 -F '%o %v\n'
expect_ok
expect_out '3 record 4\n4 record 5\n5 record 7\n'

# Damage in front of everything that reads is damage for -n too, when it asks for all there is.
spool topics create front
seq 3 | spool produce front
seq 4 6 | spool produce front
printf X | dd of="$D/front-0/00000000000000000000.log" bs=1 seek=70 conv=notrunc status=none
for n in 10 6 4; do
	run spool consume front -n "$n"
	expect_status 6
	expect_out ''
	expect_err_has 'offsets 0 to 2 are unreadable'
done
run spool consume front -n 2
expect_ok
expect_out '5\n6\n'

# What comes behind the end that was asked for is nobody's concern.
seq 7 9 | spool produce behind
seq 3 | spool produce behind
printf X | dd of="$D/behind-0/00000000000000000000.log" bs=1 seek=155 conv=notrunc status=none
for end in '--until 3' '-o :3' '-c 3' '--until 3 -F %v\n'; do
	# shellcheck disable=SC2086
	run spool consume behind $end
	expect_ok
	expect_out '7\n8\n9\n'
done

# A base offset that grew, which no CRC covers, is no gap that compaction left when the next batch
# belongs in front of it.
spool topics create gaps -c cleanup.policy=compact
for n in 1 2 3 4 5; do
	echo "k$n:v$n" | spool produce gaps -K:
done
log=$D/gaps-0/00000000000000000000.log
batch=$(($(stat -c %s "$log") / 5))
printf '\1' | dd of="$log" bs=1 seek=$((2 * batch + 5)) conv=notrunc status=none
run spool consume gaps
expect_status 6
expect_out 'v1\nv2\n'
expect_err_has "byte $((2 * batch))" 'offsets 2 to 2'
echo k6:v6 >in
run spool produce gaps -K: <in
expect_status 0
expect_err_has 'new records are appended after'
run spool consume gaps --skip-damaged -F '%o %v\n'
expect_status 6
expect_out '0 v1\n1 v2\n3 v4\n4 v5\n5 v6\n'

# After a power cut, here one that tore the state file, the next append ends the log in front of what
# does not read and was not known to be on disk: readers end there too, and say so.
seq 3 | spool produce moved
echo fourth | spool produce moved
seq 5 7 | spool produce moved
cp -a "$D" copy
echo torn >>copy/moved-0/spool.state
log=copy/moved-0/00000000000000000000.log
size=$(stat -c %s "$log")
cp "$log" whole
at=$(grep -abo fourth "$log" | cut -d : -f 1)
printf X | dd of="$log" bs=1 seek="$at" conv=notrunc status=none
for call in 'consume moved' 'consume moved --skip-damaged' 'consume moved -n 9' 'consume moved -g g' \
	'replay moved'; do
	# shellcheck disable=SC2086
	run spool -d copy $call
	expect_status 0
	expect_out '1\n2\n3\n'
	expect_err_has 'moved-0: the log is unreadable from offset 3 after' 'topics repair moved'
done
run spool -d copy consume moved -g g
expect_status 0
expect_out ''
run spool -d copy consume moved -o :3
expect_ok
run spool -d copy consume moved -f --timeout 100ms
expect_status 124
expect_err_has 'from offset 3 after'
for again in 1 2; do
	run spool -d copy replay moved --verbatim --to-dir verbatim
	expect_status 0
	expect_err_has 'from offset 3 after'
	expect_eq 3 "$(spool -d verbatim consume moved | wc -l)" "records after copy $again"
done
spool -d copy topics repair moved --yes >out
run spool -d copy consume moved
expect_ok
expect_out '1\n2\n3\n5\n6\n7\n'

# A torn end is none of it.
head -c $((size - 3)) whole >"$log"
run spool -d copy consume moved
expect_ok
expect_out '1\n2\n3\nfourth\n'
