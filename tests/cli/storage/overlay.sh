#!/bin/sh
# On overlayfs, as in a container whose image brought topics: they are appended to and deleted.
. "$(dirname "$0")/../common.sh"

own_mounts 'to mount an overlay'
seq 5 | spool produce image -p 0 --partitions 2
seq 6 9 | spool produce image -p 1
echo stays | spool produce other
mkdir layers
# The upper layer is not on an overlay itself, where the test runs in a container.
mount -t tmpfs spool-test layers 2>"$T/why" || skip "no tmpfs: $(cat "$T/why")"
mounted=$T/layers
mkdir layers/upper layers/work layers/merged
mount -t overlay spool-test -o "lowerdir=$D,upperdir=layers/upper,workdir=layers/work" layers/merged \
	2>"$T/why" || skip "no overlay: $(cat "$T/why")"

echo 10 | spool -d layers/merged produce image -p 1
run spool -d layers/merged consume image -p 1
expect_ok
expect_out '6\n7\n8\n9\n10\n'
run spool -d layers/merged topics delete image -y
expect_ok
expect_eq other-0 "$(cd layers/merged && echo *-*)" 'folders that are left'
run spool -d layers/merged produce image --value new --report
expect_ok
expect_out '0 0\n'
run spool -d layers/merged consume image other
expect_ok
expect_out 'new\nstays\n'
