#!/bin/sh
# Any bytes come back as they went in: a file as one record, printed without a delimiter.
. "$(dirname "$0")/../common.sh"

noise 5000000 >b
run spool produce t -w b
expect_ok
expect_out ''
run spool consume t -D ''
expect_ok
cmp out b || fail 'the file did not come back'

# The same from standard input, an empty file, and two files as two records.
run spool produce piped -w <b
expect_ok
spool consume piped -D '' | cmp - b || fail 'standard input did not come back'
: >empty
printf 'x\n' >small
run spool produce two -w empty small
expect_ok
run spool consume two -F '%S,'
expect_ok
expect_out '0,2,'

# One that is too long stops, or is passed over, and no other.
printf 'much\ntoo long' >long
run spool produce limited -w --max-record-bytes 5 small long small
expect_status 5
expect_err_has "'long' record 1: 13 bytes or more, and --max-record-bytes is 5" 'nothing is stored'
run spool consume limited
expect_status 3
run spool produce skipped -w --max-record-bytes 5 --on-bad skip long small long small
expect_status 0
expect_err_has '2 bad records were skipped'
run spool consume skipped -D ''
expect_out 'x\nx\n'
