#!/bin/sh
# --timeout gives a process that is slow to begin reading more than the usual 5 seconds.
. "$(dirname "$0")/../common.sh"

seq 3 | spool produce t
spool consume t -g g --timeout 5m | {
	sleep 6 # the delay under test
	cat >out
}
expect_out '1\n2\n3\n'
expect_eq t,0,3 "$(spool groups export g)"
