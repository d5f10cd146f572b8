#!/bin/sh
# ctest: slow
# Damage to synced records is reported and never truncated, in a copy of the directory too. Repair
# salvages the intact batches of an unsynced tail that recovery truncated.
. "$(dirname "$0")/../common.sh"

segment=00000000000000000000.log
batch=69 # bytes of a batch with one one-byte value

# damaged_copy TOPIC BYTE: copies $D to `copy` and overwrites a byte of the segment $log there.
damaged_copy() {
	rm -rf copy
	cp -r "$D" copy
	log=copy/$1-0/$segment
	printf X | dd of="$log" bs=1 seek="$2" conv=notrunc status=none
}
# expect_kept TOPIC END: the damage is reported, and an append changes no byte and reuses no offset.
expect_kept() {
	cp "$log" before
	run spool -d copy consume "$1"
	expect_status 6
	run spool -d copy topics verify "$1"
	expect_status 6
	run spool -d copy produce "$1" --value new --report=%o
	expect_eq "$2" "$(cat out)" 'offset of the new record'
	cmp -n "$(stat -c %s before)" before "$log" || fail 'the log was truncated'
	run spool -d copy consume "$1"
	expect_status 6
	spool -d copy topics repair "$1" -y >out
	spool -d copy topics verify "$1" >out
}

seq 0 4 | spool produce t --batch-bytes 1
# The base offset, length, magic and value of the first, a middle and the last batch.
for n in 0 2 4; do
	for field in 7 10 16 67; do
		echo "batch $n, byte $field"
		damaged_copy t $((n * batch + field))
		expect_kept t 5
	done
done

# A copy taken during a write lacks its end. Damage before that still costs only one batch.
damaged_copy t $((batch + 67))
truncate -s -3 "$log"
spool -d copy produce t --value new 2>err
run spool -d copy consume t --skip-damaged -F '%o %v\n'
expect_status 6
expect_out '0 0\n2 2\n3 3\n5 new\n'

# A producer that is still running.
mkfifo input
exec 3<>input
start spool produce running --batch-bytes 1 --report <input >acks
seq 0 4 >&3
eventually 30 lines acks 5
damaged_copy running 67
expect_kept running 5

# Replay, transactions and the internal topics.
spool replay t --to-topic replayed
damaged_copy replayed 67
expect_kept replayed 5
echo 0 | spool produce committed --transaction
damaged_copy committed 67
expect_kept committed 2
spool consume t -g group >out
for topic in __consumer_offsets __transaction_state; do
	rm -rf copy
	cp -r "$D" copy
	log=$(find copy/"$topic"-* -name '*.log' -size +0 | head -n 1)
	printf X | dd of="$log" bs=1 seek=16 conv=notrunc status=none
	run spool -d copy consume "$topic"
	expect_status 6
done

# after_power_cut TOPIC BYTE: as damaged_copy, with the state file that a power cut tore.
after_power_cut() {
	damaged_copy "$@"
	echo torn >>"copy/$1-0/spool.state"
}

# Salvaged records keep their offsets if those are free.
seq 0 4 | spool produce unsynced --batch-bytes 1 --fsync never
after_power_cut unsynced $((batch + 67))
run spool -d copy produce unsynced --value new
expect_err_has spool.cut-1 'topics repair'
spool -d copy topics repair unsynced >planned 2>err
expect_eq 2 "$(spool -d copy consume unsynced | wc -l)" 'records after a dry run'
run spool -d copy topics repair unsynced -y
expect_ok
cmp planned out || fail 'the dry run printed another plan'
run spool -d copy consume unsynced -F '%o %v\n'
expect_ok
expect_out '0 0\n1 new\n2 2\n3 3\n4 4\n'

# Otherwise they get new ones, once, even if repair is interrupted before it renames the file.
after_power_cut unsynced $((batch + 67))
printf 'a\nb\nc\n' | spool -d copy produce unsynced 2>err
spool -d copy topics repair unsynced -y >out
mv copy/unsynced-0/spool.salvaged-1 copy/unsynced-0/spool.cut-1
run spool -d copy topics repair unsynced -y
expect_ok
expect_out ''
run spool -d copy consume unsynced -F '%o %v\n'
expect_out '0 0\n1 a\n2 b\n3 c\n4 2\n5 3\n6 4\n'
spool -d copy topics verify unsynced >out

# Only committed transactions are salvaged.
for value in 0 1 2; do
	echo $value | spool produce txn --transaction
done
after_power_cut txn 67
truncate -s -3 "$log"
spool -d copy produce txn --value new 2>err
run spool -d copy topics repair txn -y
expect_status 0
expect_err_has 'commit marker is missing'
run spool -d copy consume txn -F '%o %v\n'
expect_ok
expect_out '0 new\n2 1\n'

# An old value must not replace a newer one in a compacted topic.
spool topics create keyed -c cleanup.policy=compact
printf 'j:0\nk:old\n' | spool produce keyed -K: --batch-bytes 1 --fsync never
after_power_cut keyed 67
echo k:new | spool -d copy produce keyed -K: 2>err
run spool -d copy topics repair keyed -y
expect_err_has 'newer values'
run spool -d copy consume keyed
expect_out 'new\n'

# A valid batch beyond the decompression limit, here a zstd frame with a 1 GiB window, stays.
echo 0 | spool produce large
python3 - "$D/large-0/$segment" <<'PYTHON'
import struct, sys
with open(sys.argv[1], "r+b") as log:
    first = log.read()
    frame = b"\x28\xb5\x2f\xfd\x00\xa0\x41\x00\x00" + first[61:]
    body = b"\x00\x04" + first[23:61] + frame
    crc = 0xFFFFFFFF
    for byte in body:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    log.write(struct.pack(">qiibI", 1, len(body) + 9, 0, 2, crc ^ 0xFFFFFFFF) + body)
PYTHON
run spool topics verify large
expect_status 0
grep -q 'only its CRC was checked' out || fail 'verify does not mention the limit'
damaged_copy large 67
spool -d copy topics repair large -y >out
run spool -d copy consume large
expect_status 6
expect_err_has 'offsets 1 to 1' 'decompression limit'
! grep -q 'is damaged' err || fail 'an oversized batch is called damaged'

# A broker that was killed.
kill -9 "$pid"
start spool serve --listen 127.0.0.1:0 --print-address >address
eventually 30 grep -q BROKERS address
seq 0 4 | spool produce served --batch-bytes 1
kill -9 "$pid"
finish "$pid" 30
damaged_copy served 67
expect_kept served 5
