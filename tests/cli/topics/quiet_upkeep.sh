#!/bin/sh
# Routine retention and having nothing to do are no message without a terminal or -v.
. "$(dirname "$0")/../common.sh"

quietly() {
	run spool topics "$@"
	expect_ok
}
add_expired() {
	spool topics alter aged -c retention.ms=-1 -q
	seq 5 | spool produce aged --timestamp 3d
	spool topics alter aged -c retention.ms=1d -y -q
}
spool topics create aged
add_expired
quietly trim aged -o @30d -y
quietly abort aged -y
quietly compact aged
expect_eq 0 "$(records aged)" 'records after retention'
add_expired
run spool topics compact aged -v
expect_err_has 'deleted 5 records'

spool topics create capped -c retention.bytes=300k
spool topics create keyed -c cleanup.policy=compact
for count in 1000 300 2000 50 1000 700 1500 1000; do
	seq -f %0100g "$count" | spool produce capped
	seq -f "%g:$count" 100 | spool produce keyed -K:
	quietly compact keyed
	quietly compact keyed
	quietly backup nightly
done
[ "$(spool consume capped -d nightly | wc -l)" -lt 4000 ] || fail 'the backup dropped nothing'

run spool topics create unused -c preallocate=true -c file.delete.delay.ms=1
expect_err "spool: configs 'preallocate', 'file.delete.delay.ms' have no effect in spool\n"

# No newer record replaces one without a key.
seq 5 | spool produce keyless
spool topics alter keyless -c cleanup.policy=compact -y -q
run spool topics compact keyless
expect_err_has '5 without a key'
