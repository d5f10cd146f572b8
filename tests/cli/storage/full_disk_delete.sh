#!/bin/sh
# On a full disk, topics that are smaller than the topic list can be deleted one after another.
. "$(dirname "$0")/../common.sh"

own_mounts 'to mount a small file system'
mount -t tmpfs -o size=4m spool-test "$D" 2>"$T/why" || skip "no tmpfs: $(cat "$T/why")"
mounted=$D

# Long names make the topic list span several pages.
for n in $(seq 30); do
	spool topics create "$(printf '%0240d' "$n")"
done
spool topics list >kept
spool topics create empty
spool topics create last
spool produce small --value x
spool consume small -g g >/dev/null
for topic in empty small last; do
	cat /dev/zero >>"$D/spool.ballast" 2>cat.err || true
	run spool topics delete "$topic" -y
	expect_status 0
done
spool topics list | cmp - kept || fail 'the wrong topics remain'
run spool topics verify
expect_status 0
