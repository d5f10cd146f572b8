#!/bin/sh
# ctest: slow
# Ignored properties are advice, an idle close is no outage, and an outage that lasts is a warning.
. "$(dirname "$0")/../common.sh"
need_librdkafka

seq 3 | spool produce t
unset SPOOL_DIR
start spool serve -d "$D" --listen 127.0.0.1:0 --print-address -c connections.max.idle.ms=1500 >address
server=$pid
eventually 30 grep -q BROKERS address
b=$(sed -n 's/^BROKERS=//p' address)

run spool consume t -b "$b" -g g -X enable.auto.commit=true
expect_err_has 'ignoring property enable.auto.commit'
run spool consume t -b "$b" -g g -X enable.auto.commit=true
expect_ok

# The pause is the input: the broker closes the connections meanwhile.
(echo 4 && sleep 4 && echo 5) | SPOOL_NATIVE_CLIENT=minimal spool produce t -b "$b" 2>idle.err
[ ! -s idle.err ] || fail "an idle close was reported: $(cat idle.err)"

for client in auto off; do
	start env SPOOL_NATIVE_CLIENT=$client spool consume t -b "$b" -f -o beginning -q >$client.out 2>$client.err
	eventually 30 lines $client.out 5
done
start spool replay t -b "$b" -f --to-dir copy --resume state -q 2>replay.err
eventually 30 grep -qs '^count 5' state
kill -KILL "$server"
for job in auto off replay; do
	eventually 90 grep -q 'warning: no progress' $job.err
	! grep -v '^spool: warning: \|^hint: ' $job.err || fail '-q printed an event'
done
