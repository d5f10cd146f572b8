#!/bin/sh
# Only a stored limit deletes without a broker; alter announces an age limit and compact applies it;
# a future timestamp that holds retention up is reported.
. "$(dirname "$0")/../common.sh"
need_librdkafka

start spool serve --listen 127.0.0.1:0 --print-address -c log.retention.hours=2400 >address
eventually 30 grep -q BROKERS address
b=$(sed -n 's/^BROKERS=//p' address)
seq 100 | spool produce history -b "$b" --timestamp 30d -q
spool topics create forever
for where in "-b$b" "-d$D"; do
	run spool topics alter history -c retention.ms=20d --dry-run "$where"
	expect_err_has 'from 100d00h to 20d00h' 'would then delete 100 records' 'after a real run' \
		'--delete-config retention.ms'
	run spool topics alter history -c retention.ms=200d --dry-run "$where"
	expect_ok
	run spool topics alter forever --delete-config retention.ms --dry-run "$where"
	expect_err_has 'from unlimited to 100d00h'
done
run spool produce history --value served --timestamp 1d
expect_ok
kill "$pid"
finish "$pid" 30
run spool produce history --value local
expect_ok
spool topics compact history -q
expect_eq 102 "$(records history)"

for age in 3d 2d 1m 3d; do
	seq -f '%090g' 2000 | spool produce events --timestamp $age --transaction
done
run spool topics alter events -c retention.ms=1d -c retention.bytes=1G -y
expect_err_has 'will delete 4000 records' 'topics compact events' '-c retention.ms=-1'
expect_eq 8000 "$(records events)" 'after alter'
run spool topics compact events -v
expect_err_has 'deleted 4000 records'
expect_eq 4000 "$(records events)" 'after compact'
[ "$(cat "$D"/events-0/*.log | wc -c)" -lt 410000 ] || fail 'the space was not freed'

spool produce clicks --value typo --timestamp 2099-01-01 -q
seq 10 | spool produce clicks --timestamp 3d
for command in 'topics alter clicks -c retention.ms=1d -y' 'topics compact clicks' \
	'produce clicks --value late --timestamp 2d'; do
	# shellcheck disable=SC2086  # the words of a command
	run spool $command
	expect_status 0
	expect_err_has 'in the future' 'spool topics trim clicks -p 0 -o 1'
done
expect_eq 12 "$(records clicks)"
spool topics trim clicks -p 0 -o 1 -y -q
spool topics compact clicks --if-due -q
expect_eq 0 "$(records clicks)" 'after the advised trim'
