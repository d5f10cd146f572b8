#!/bin/sh
# In a copy, damage that intact batches follow is an error, even among records that were never synced.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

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

# A copy that merely ends within a batch is whole.
rm -rf copy
seq 5000 | spool produce u --fsync never --batch-bytes 1k
cp -r "$D" copy
truncate -s -10 copy/u-0/00000000000000000000.log
run spool -d copy consume u
expect_ok
