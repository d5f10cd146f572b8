#!/bin/sh
# A repeated replay is silent while it is healthy, and reports and counts every loss.
. "$(dirname "$0")/../common.sh"

copy() {
	run spool replay in --speed max --to-dir copy --resume state "$@"
}

# Advice that first comes up in a later run is printed once.
seq 10 | spool produce in
spool consume in -g g -c 2 >/dev/null
copy --groups g
expect_ok
spool consume in -d copy -g g >/dev/null
copy --groups g
expect_err_has "group 'g' keeps offset 10"
copy --groups g
expect_ok
copy --groups g -v
expect_err_has "group 'g' keeps offset 10"

# Records that the source has deleted.
seq 11 20 | spool produce in
spool topics trim in -o 15 -y -q >/dev/null
copy --strict -q
[ "$status" != 0 ] || fail '--strict passed a loss'
expect_err_has 'without --strict'
copy -q --summary
expect_status 1
expect_err_has 'warning: in-0'
expect_err_has '"lost":5,'
copy --strict
expect_ok

# Records that the target has lost.
cp -a copy backup
seq 21 23 | spool produce in
copy
rm -r copy
mv backup copy
copy --skip-doubtful --strict
[ "$status" != 0 ] || fail '--strict passed a loss'
expect_err_has 'without --strict'
copy --skip-doubtful -q --summary
expect_status 0
expect_err_has 'warning: the target has lost records'
expect_err_has '"lost":3,'
copy --strict
expect_ok
