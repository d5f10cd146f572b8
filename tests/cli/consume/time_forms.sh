#!/bin/sh
# Every option reads the same time spellings, and likely mistakes get a warning.
. "$(dirname "$0")/../common.sh"
export TZ=EST5

for hour in 09 10 11 12; do
	spool produce t --value $hour --timestamp "2024-01-15 $hour:00:00,5 UTC"
done
for time in '2024-01-15 10:00:00,250 UTC' '2024-01-15 12:00:00.25 +0200' 1705312800,25 \
	'2024-01-15 11:00:00.25 +0100 CET' '2024-01-15T10:00:00.25 GMT' @2024-01-15T05:00:00.250; do
	run spool reset-offsets -g g -t t --to-datetime "$time" --export -v
	expect_out 't,0,1\n'
	expect_err_has 'spool: the reset time is 2024-01-15 10:00:00.250 UTC (local time 2024-01-15 05:00:00.250 -0500 EST)'
	run spool consume t -o "@${time#@}:+2h"
	expect_ok
	expect_out '10\n11\n'
done
run env TZ=UTC "$SPOOL" reset-offsets -g g -t t --to-datetime 2024-01-15T10:00Z --export -v
grep -qx 'spool: the reset time is 2024-01-15 10:00:00.000 UTC' err || fail 'the time is not given once, in UTC'

for age in 3h 90m 30m; do
	spool produce recent --value $age --timestamp $age
done
for time in '1 hour ago' 'an hour ago' '1h ago' '1 hour 5 mins ago' '0.05 days ago' -1h; do
	expect_eq 30m "$(spool consume recent --from "$time")" "$time"
	expect_eq 'recent 0 2' "$(spool topics offsets recent --at "$time")" "$time"
done
run spool consume recent -o @2h:1h
expect_ok
expect_out '90m\n'

warns() {
	text=$1
	shift
	run spool "$@"
	expect_status 0
	expect_err_has "$text"
	run spool "$@" -q
	expect_ok
}
warns 'write +2h' consume t -o @2024-01-15T10:00:00Z:2h
expect_out '10\n11\n12\n'
warns 'take milliseconds' consume t -o s@1705312800
warns 'Unix time 1970-01-01 00:00:10.300' consume t --from 10.30
warns 'Unix time 1970' topics trim t -o @202601 --dry-run
warns 'Unix time 1970' topics offsets t --at 202601
warns 'Unix time 1970' produce old --value v --timestamp 202601
