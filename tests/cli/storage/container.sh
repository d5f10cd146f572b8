#!/bin/sh
# A container ends all its processes with the first one, and may hide /proc/sys.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need unshare
! sanitized || skip "the leak check needs the usual /proc"
container() { unshare --map-root-user --pid --fork --mount-proc "$@"; }
container true 2>err || skip "no PID namespace: $(cat err)"
seq -f 'key:%01000g' 2500 >input

# Process 1 waits for its compaction.
spool topics create t -c cleanup.policy=compact -c segment.bytes=1M
run container spool produce t -K: input
expect_ok
[ "$(records t)" -lt 1500 ] || fail "not compacted: $(records t) records"
[ ! -e "$D/t-0/spool.due" ] || fail "the compaction is still marked as due"

# Under a shell it is killed. The next producer says so and waits, although it rolls no segment.
spool topics create u -c cleanup.policy=compact -c segment.bytes=1M -c min.compaction.lag.ms=3600000
spool produce u -K: input
eventually 30 test ! -e "$D/u-0/spool.due"
spool topics alter u --delete-config min.compaction.lag.ms -y
: >"$D/u-0/spool.due"
run container sh -c 'spool produce u -k key --value last; exit'
expect_status 0
expect_err_has 'u-0: the last background compaction did not finish'
[ "$(records u)" -lt 1500 ] || fail "not compacted: $(records u) records"
run spool produce u -k key --value again
expect_ok

hardened() { unshare --map-root-user --mount --pid --fork sh -c 'mount -t proc -o subset=pid proc /proc && exec "$@"' sh "$@"; }
hardened true 2>err || skip "cannot hide /proc/sys: $(cat err)"
hardened spool produce v --value one
spool produce v --value two
hardened spool produce v --value three --transaction
run hardened spool consume v -g g
expect_ok
expect_out 'one\ntwo\nthree\n'
