#!/bin/sh
# ctest: slow
# A plain replay stores each dead letter once, without a commit for it, and explains why it ends.
. "$(dirname "$0")/../common.sh"
need_librdkafka

seq 30 | sed 's/.*/{"key":"k&","value":"&"}\n{"value":"keyless"}/' | spool produce in -J -z none
# Only the broker refuses this one, while the letters before it are held.
echo '{"key":"old","value":"old","timestamp":1000}' | spool produce in -J

run spool replay in -f --grep nothing --to-topic none --timeout 100ms
expect_status 124
expect_err_has 'no matching record for 100 ms'
run spool replay in -f --to-topic all --timeout 100ms
expect_err_has 'no record for 100 ms'

cp -r "$SPOOL_DIR" damaged
printf xxxx | dd of=damaged/in-0/00000000000000000000.log bs=1 seek=100 conv=notrunc status=none
run spool -d damaged replay in --speed max --to-topic rest
expect_status 6
expect_err_has 'use --skip-damaged'

log=$SPOOL_DIR
serve_cluster "$log"
spool -b "$b" topics create out -c cleanup.policy=compact -q
spool -b "$b" replay in --speed max --to-topic out --dead-letter dead --linger 1h -q
expect_eq '31 30' "$(spool -d "$log" consume out | wc -l) $(spool -d "$log" consume dead | wc -l)"
[ "$(spool -d "$log" consume out --control -F x | wc -c)" -lt 40 ] || fail 'a commit for each letter'

spool -b "$b" topics create recent -c cleanup.policy=compact -c message.timestamp.before.max.ms=86400000 -q
run spool -b "$b" replay in --speed max --to-topic recent --dead-letter refused --summary
expect_status 0
expect_err_has '"written":30,"filtered":0,"skipped":0,"dead_lettered":31,'
expect_eq '30 31' "$(spool -d "$log" consume recent | wc -l) $(spool -d "$log" consume refused | wc -l)"

# A letter waits for the target, so an outage does not repeat it.
spool -d source produce in -k first --value 1
job="spool -d source replay in --to-topic out --resume job --dead-letter dead -q"
# shellcheck disable=SC2086  # a list of words
start $job --to-bootstrap-server "$b" -f --timeout 3s
forwarder=$pid
has_first() { spool -d "$log" consume out --key first --fail-empty >/dev/null; }
eventually 30 has_first
kill "$server"
finish "$server" 30
printf '%s\n' '{"key":"a","value":"2"}' '{"value":"keyless"}' '{"key":"b","value":"3"}' | spool -d source produce in -J
finish "$forwarder" 90
rm address
serve_cluster "$log"
$job --to-bootstrap-server "$b" --speed max
expect_eq keyless "$(spool -d source consume dead)"
