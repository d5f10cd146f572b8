#!/bin/sh
# In a copy, damage that intact batches follow is an error, even among records that were never synced.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"

seq 5000 | spool produce t --fsync never --batch-bytes 1k
printf X | dd of="$D/t-0/00000000000000000000.log" bs=1 seek=3000 conv=notrunc 2>/dev/null
for missing in nothing spool.state; do
	rm -rf copy
	cp -r "$D" copy
	rm -f "copy/t-0/$missing"
	for options in '' '-g g' '-f --timeout 60s'; do
		# shellcheck disable=SC2086  # several words
		run spool -d copy consume t -q $options
		expect_status 6
		expect_err_has 'is damaged at byte'
	done
	# An append keeps what follows the damage.
	spool -d copy produce t --value new -q
	run spool -d copy consume t -q --skip-damaged
	expect_status 6
	expect_eq '5000 new' "$(tail -n 2 out | xargs)"
done

# A hole is what a power cut leaves. Among unsynced records it ends the log in a copy too, with a warning.
rm -rf copy
seq 5000 | spool produce holed --fsync never --batch-bytes 1k
cp -r "$D" copy
dd if=/dev/zero of=copy/holed-0/00000000000000000000.log bs=4096 seek=1 count=1 conv=notrunc 2>/dev/null
run spool -d copy consume holed
expect_status 0
expect_err_has 'after a power failure'
run spool -d copy produce holed --value new
expect_status 0
expect_err_has spool.cut- 'topics repair'
run spool -d copy consume holed -n 1
expect_ok
expect_out 'new\n'

# A copy that merely ends within a batch is whole.
rm -rf copy
seq 5000 | spool produce u --fsync never --batch-bytes 1k
cp -r "$D" copy
truncate -s -10 copy/u-0/00000000000000000000.log
run spool -d copy consume u
expect_ok
