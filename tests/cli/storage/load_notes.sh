#!/bin/sh
# The notes that release 0.5.0 added to the state of a job stay usable. In the archive:
#   refused/    the topic refused records 2 and 4 of 5, and the last checkpoint is after record 2
#   seen/       state.seen lists an unreadable file, which is gone since
#   filter/     a delivery stays for doubt 13
#   oversized/  a delivery stays for doubt 14
#   letter/     a replay was interrupted at the dead letter for the second of two records
. "$(dirname "$0")/../common.sh"
need tar zstd

tar --zstd --no-same-owner -xf "${script%.sh}.tar.zst"
load() {
	run spool produce -d log t 'in*' --resume state "$@"
	expect_status 0
}
# stays RECORDS OPTION...
stays() {
	count=$1
	shift
	load --transaction --settle 0s --after delete "$@"
	expect_err_has 'stays, because'
	expect_eq "$count" "$(spool consume -d log t | wc -l)"
	[ -e in ] || fail 'a doubtful file is deleted'
}

cd "$T/refused"
grep numbered state | grep -q refused || fail 'the fixture lacks its keys'
spool topics alter -d log t -c max.message.bytes=9000
echo 6 >>in
load --on-bad skip -z none
expect_eq '1 3 5 6 ' "$(spool consume -d log t -D ' ')"

cd "$T/seen"
run spool produce -d log t 'in*' --resume state --summary
expect_status 1
expect_err_has "in' is gone" '"files_skipped":1'
[ ! -e state.seen ] || fail 'an empty list stays'

cd "$T/filter"
stays 1 --input csv --columns id:int

cd "$T/oversized"
spool topics alter -d log t -c retention.bytes=-1
stays 1000

cd "$T/letter"
set -- spool replay -d log src -q --speed max --to-topic out --resume state --dead-letter dead
run "$@"
expect_status 0
expect_err_has 'interrupted at a dead letter'
run "$@"
expect_ok
expect_eq 1 "$(spool consume -d log out)"
expect_eq "$(printf %02000d 2)" "$(spool consume -d log dead)"
