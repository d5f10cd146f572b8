#!/bin/sh
# A short write takes one sync, and still advances the recovery point.
. "$(dirname "$0")/../common.sh"

point() {
	sed -n 's/^recovery-point 0*\([0-9]\)/\1/p' "$D/t-0/spool.$1"
}

echo a | spool produce t
echo b | spool produce t
expect_eq '0 2' "$(point state) $(point synced)"

# Without the unsynced file, recovery finds the records all the same.
cp -r "$D" copy
: >copy/t-0/spool.synced
echo c | spool -d copy produce t
run spool -d copy consume t -F '%o %v\n'
expect_out '0 a\n1 b\n2 c\n'

# Short writes add up, so that recovery never has much to check.
printf '%0600000d\n' 0 >long
spool produce t long -z none
expect_eq 0 "$(point state)"
spool produce t long -z none
expect_eq 4 "$(point state)"

if ! sanitized && strace -o /dev/null true 2>err; then
	strace -f -y -o calls -e trace=fsync,fdatasync "$SPOOL" produce t --value c
	expect_eq '1 1' "$(grep -c 'sync(' calls) $(grep -c 'sync(.*\.log>' calls)" "$(cat calls)"
fi
