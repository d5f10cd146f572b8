#!/bin/sh
# In a served directory, a consumer can find a new topic before the broker accepts commits for it.
. "$(dirname "$0")/../common.sh"
need strace

echo 1 | spool produce t1
serve_cluster "$D"
start spool consume -d "$D" --include 't.' -f -g g -c 2 --exec cat >out 2>err
consumer=$pid
committed() {
	[ "$(spool -d "$D" groups export g 2>/dev/null | paste -s -d ' ')" = "$1" ]
}
eventually 30 committed t1,0,1
start strace -f -p "$server" -o /dev/null -P "$D" -e trace=fsync -e inject=fsync:delay_exit=1500000 2>traced
eventually 30 test -s traced
grep -q attached traced || skip "cannot trace the broker: $(cat traced)"
echo 2 | spool produce -d "$D" -q t2
finish "$consumer" 60
expect_status 0
expect_out '1\n2\n'
committed 't1,0,1 t2,0,1' || fail 'the offsets are not committed'
kill "$pid"
finish "$pid" 30
