#!/bin/sh
# Lowering retention.bytes frees the space at once, also within a large segment and on a full disk.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
own_mounts "a small file system"
mkdir small
mount -t tmpfs -o size=16m tmpfs small
mounted=$T/small
export SPOOL_DIR="$T/small/log"

# capped TOPIC LAST: about 2 MB are left, which end at the record LAST without a gap.
capped() {
	used=$(du -sk "$SPOOL_DIR/$1-0" | cut -f1)
	[ "$used" -gt 1950 ] || fail "only $used KiB are left"
	[ "$used" -lt 2700 ] || fail "$used KiB are left"
	spool consume "$1" >left
	seq -f '%0100g' "$(($2 + 1 - $(wc -l <left)))" "$2" | cmp - left
	run spool topics verify "$1"
	expect_ok
}

seq -f '%0100g' 90000 | spool produce t --batch-bytes 16k
run spool topics alter t -c retention.bytes=2MB -y
expect_plan
capped t 90000
expect_eq 2000000 "$(spool topics describe t | sed -n 's/.*retention.bytes=\([0-9]*\).*/\1/p')"
seq -f '%0100g' 90001 95000 | spool produce t
capped t 95000
spool topics delete t -y

seq -f '%0100g' 100000 | spool produce full --batch-bytes 16k
! cat /dev/zero >small/filler 2>err || fail "the disk did not fill"
run spool topics alter full -c retention.bytes=2MiB -y
expect_plan
capped full 100000
spool produce full --value more

run spool topics alter full -c retention.bytes=2XB
expect_status 2
expect_err_has "'2XB' is not a size"

# Records after damage stay, even where a power cut would excuse it.
spool topics delete full -y
rm small/filler
seq -f '%0100g' 50000 | spool produce torn --batch-bytes 16k
log=$SPOOL_DIR/torn-0/00000000000000000000.log
printf XXXX | dd of="$log" bs=1 seek=5000000 conv=notrunc status=none
cksum <"$log" >before
for size in 2MB 3MB; do
	run spool topics alter torn -c "retention.bytes=$size" -y
	expect_status 6
	cksum <"$log" | cmp - before
	: >"$SPOOL_DIR/torn-0/spool.state"
done
