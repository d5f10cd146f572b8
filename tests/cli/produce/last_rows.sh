#!/bin/sh
# A table's last row needs no newline once nobody has written the file for a second.
. "$(dirname "$0")/../common.sh"

# load NAME OPTION..
load() {
	name=$1
	shift
	run spool produce "$name" "$name.csv" --input csv --resume "$name.state" "$@" 7>&-
}
amounts() {
	spool consume "$1" -F '%v{.eur} ' 2>/dev/null
}
has() {
	[ "$(amounts "$1")" = "$2" ]
}

# The run waits out the second, and a newline may still follow.
for options in '' --transaction; do
	t=new$options
	printf 'id,eur\n1,5\n2,25' >"$t.csv"
	began=$(now_ms)
	# shellcheck disable=SC2086  # a list of words
	load "$t" $options
	expect_ok
	[ "$(now_ms)" -ge $((began + 900)) ] || fail 'the run has not waited'
	printf '\r\n3,7' >>"$t.csv"
	load "$t" --settle 0s
	expect_eq '5 25 7 ' "$(amounts "$t")"

	# Text that continues the row is bad, even if it looks like a row.
	printf '0,1\n4,9\n' >>"$t.csv"
	load "$t"
	expect_status 5
	expect_err_has 'line 4' 'continues a row' --settle
	load "$t" --dead-letter "$t.dead"
	expect_eq '5 25 7 9 ' "$(amounts "$t")"
	expect_eq 0,1 "$(spool consume "$t.dead")"
done

exec 7>open.csv
printf 'id,eur\n1,5\n2,25' >&7
load open
expect_ok
expect_eq '5 ' "$(amounts open)"
start spool produce open open.csv --input csv --resume open.state -f 7>&-
printf 00 >&7
exec 7>&-
eventually 30 has open '5 2500 '
kill "$pid"
finish "$pid" 30

printf 'id,eur\n1,5\n2,25' >slow.csv
load slow --settle 1h
expect_ok
expect_eq '5 ' "$(amounts slow)"

# Another user cannot see the writers.
[ "$(id -u)" = 0 ] && command -v setpriv >/dev/null || exit 0
share_program
mkdir -m 777 shared
cd shared
printf 'id,eur\n1,5\n2,25' >t.csv
chmod 644 t.csv
other() {
	run setpriv --reuid 65534 --regid 65534 --clear-groups "$T/bin/program" -d log "$@"
}
other produce t t.csv --input csv --resume state
expect_status 0
expect_err_has 'held back' --settle
other produce t t.csv --input csv --resume state --settle 1s
other consume t -F '%v{.eur} '
expect_out '5 25 '
