#!/bin/sh
# Repair says what it would do and changes nothing; with -y the bad bytes are kept beside the log,
# verify is clean, all other records are there, and writers go on. Not while a broker has the
# directory.
# ctest: sample
. "$(dirname "$0")/../common.sh"

for n in 1 2 3 4 5; do
	printf 'record %s\n' "$n" | spool produce t
done
log=$D/t-0/00000000000000000000.log
batch=$(($(stat -c %s "$log") / 5))
run spool topics repair
expect_ok
expect_out ''
printf X | dd of="$log" bs=1 seek=$((3 * batch - 4)) conv=notrunc 2>/dev/null
dd if="$log" of=bad bs=1 skip=$((2 * batch)) count=$batch 2>/dev/null

find "$D" -type f -exec cksum {} + | sort >before
run spool topics repair t --format jsonl
expect_status 0
expect_err_has 'nothing was changed'
grep -qF "\"file\":\"$log\",\"position\":$((2 * batch)),\"first_offset\":2,\"last_offset\":2" out ||
	fail 'the step is not told'
find "$D" -type f -exec cksum {} + | sort >after
cmp before after || fail 'a dry run changed a file'
run spool topics repair -y --dry-run
expect_status 2

# A broker's lock: exclusive, of a process.
python3 -c "
import fcntl, sys, time
f = open('$D/.lock', 'w')
fcntl.lockf(f, fcntl.LOCK_EX)
open('locked', 'w').close()
time.sleep(60)" &
broker=$!
pids="$pids $broker"
eventually 20 test -e locked
run spool topics repair -y
expect_status 4
kill -9 $broker
wait $broker || true

run spool topics repair -y
expect_ok
cmp bad "$D/t-0/spool.cut-2" || fail 'the bad bytes are not kept as they were'
run spool topics verify
expect_status 0
expect_err ''
run spool consume t -F '%o %v\n'
expect_ok
expect_out '0 record 1\n1 record 2\n3 record 4\n4 record 5\n'
printf 'record 6\n' | spool produce t
run spool consume t -o 3 -F '%o %v\n'
expect_out '3 record 4\n4 record 5\n5 record 6\n'
run spool topics repair -y
expect_ok
expect_out ''

# A folder from a backup, and a topic that was made again since.
seq 5 | spool produce restored
cp -a "$D/restored-0" backup
spool topics delete restored -y
spool topics create restored
cp -a backup "$D/restored-0"
for action in 'consume restored' 'produce restored --value x' 'topics trim restored -o end -y'; do
	# shellcheck disable=SC2086  # words
	run spool $action
	expect_status 4
	expect_err_has "'$D/restored-0' has a different topic id" \
		"'spool topics repair restored --yes'"
done
run spool topics repair restored --yes
expect_ok
run spool consume restored
expect_ok
expect_out '1\n2\n3\n4\n5\n'

# A folder that Kafka wrote: rot in the middle, a bad index, a bad snapshot, a bad epoch file.
cp -R "$SPOOL_GOLDEN_DIR/data" data
f=data/segments-0
printf XXXX | dd of=$f/00000000000000000000.log bs=1 seek=500000 conv=notrunc 2>/dev/null
printf XXXX | dd of=$f/00000000000000001021.index bs=1 seek=100 conv=notrunc 2>/dev/null
printf XXXX | dd of=$f/00000000000000002041.snapshot bs=1 seek=4 conv=notrunc 2>/dev/null
echo rubbish >$f/leader-epoch-checkpoint
run spool topics verify -d data segments
expect_status 6
run spool topics repair -d data -y
expect_status 0
run spool topics verify -d data
expect_status 0
spool consume -d data segments -F '%o\n' >offsets
lost=$((5000 - $(wc -l <offsets)))
if [ $lost -le 0 ] || [ $lost -ge 100 ]; then
	fail "$lost records are lost"
fi
expect_eq 5000 $(($(tail -n 1 offsets) + 1)) 'the last offset'

# A block of the log that a disk wrote to another place, too. What it took the place of is lost, and
# nothing else; readers that pass over damage see the same.
seq 0 999 | spool produce blocks --batch-bytes 1
log=$D/blocks-0/00000000000000000000.log
dd if="$log" of=block bs=512 skip=120 count=1 2>/dev/null
dd if=block of="$log" bs=512 seek=20 conv=notrunc 2>/dev/null
{ seq 0 144 && seq 153 999; } >left
run spool consume blocks --skip-damaged
expect_status 6
cmp left out || fail 'readers pass over more than does not read'
run spool topics repair blocks -y
expect_ok
run spool consume blocks
expect_ok
cmp left out || fail 'repair took out more than does not read'
run spool topics verify blocks
expect_status 0

# A copy of a batch is not given the offset of the one whose place it has.
for copy in '8 2' '3 2' '6 2' '2 6'; do
	from=${copy% *}
	to=${copy#* }
	seq 0 9 | spool produce "copy$from" --batch-bytes 1
	log=$D/copy$from-0/00000000000000000000.log
	batch=$(($(stat -c %s "$log") / 10))
	cp "$log" whole
	dd if=whole of="$log" bs=$batch skip="$from" seek="$to" count=1 conv=notrunc 2>/dev/null
	run spool topics repair "copy$from" -y
	expect_ok
	expect_eq 1 "$(grep -c "base offset $from, expected $to)" out)" 'steps'
	run spool consume "copy$from" -F '%o %v\n'
	expect_ok
	seq 0 9 | grep -v "$to" | sed 's/.*/& &/' | cmp - out || fail "batch $from in place of $to"
	run spool topics verify "copy$from"
	expect_status 0
done
seq 0 9 | spool produce swapped --batch-bytes 1
log=$D/swapped-0/00000000000000000000.log
cp "$log" whole
dd if=whole of="$log" bs=$batch skip=6 seek=2 count=1 conv=notrunc 2>/dev/null
dd if=whole of="$log" bs=$batch skip=2 seek=6 count=1 conv=notrunc 2>/dev/null
run spool topics repair swapped -y
expect_ok
run spool consume swapped -F '%o %v\n'
expect_ok
expect_out '0 0\n1 1\n3 3\n4 4\n5 5\n7 7\n8 8\n9 9\n'

# The front of a segment behind its end, and another segment behind that.
spool topics create segments -c segment.bytes=1M
for n in 1 2 3 4 5 6 7; do
	head -c 270000 /dev/zero | tr '\0' "$n" | spool produce segments
done
log=$D/segments-0/00000000000000000000.log
head -c 300000 "$log" >front
cat front >>"$log"
run spool topics repair segments -y
expect_ok
run spool consume segments -F '%o\n'
expect_ok
expect_out '0\n1\n2\n3\n4\n5\n6\n'
run spool topics repair segments -y
expect_ok
expect_out ''

# The file of leader epochs is damaged, and a batch is too: what takes the batch's place goes by the
# batches around it.
seq 200 | spool produce both --batch-bytes 1
sed -i 's/^0 0$/8 0/' "$D/both-0/leader-epoch-checkpoint"
printf XX | dd of="$D/both-0/00000000000000000000.log" bs=1 seek=5000 conv=notrunc 2>dd.err
run spool topics repair both -y
expect_status 0
run spool topics verify both
expect_status 0
expect_eq 199 "$(records both)" 'records beside the damaged one'
