#!/bin/sh
# Overdue records pass through a program and are committed, while a later one still has to wait.
. "$(dirname "$0")/../common.sh"

seq 5000 >wanted
spool produce t wanted --timestamp 1700000000000
spool produce t --value tomorrow --timestamp 1700086400000
spool topics create copy
start spool replay t --to-topic copy --speed 1 --resume state --stream --exec cat
copied() {
	spool consume copy | cmp -s - wanted
}
eventually 120 copied
kill "$pid"
finish "$pid" 120
copied || fail 'a record came before its time'
