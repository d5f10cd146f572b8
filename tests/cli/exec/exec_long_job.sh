#!/bin/sh
# ctest: slow
# A job that outlasts the client's timeouts runs once, even if another member joins meanwhile.
. "$(dirname "$0")/../common.sh"
need_librdkafka

echo 1 | spool produce t
serve_cluster "$D"
member() {
	start spool consume -b "$b" t -g g --exec 'cat >>runs; sleep 8; false' --dead-letter dlq \
		-X max.poll.interval.ms=6000 -X session.timeout.ms=6000 -X heartbeat.interval.ms=300 \
		-X transaction.timeout.ms=7000 "$@" 2>>err
}
member -c 1
first=$pid
eventually 30 test -s runs
member
for each in "$first" "$pid"; do
	finish "$each" 60
	expect_status 0
done
expect_file runs '1\n'
expect_eq 1 "$(spool consume -b "$b" dlq)"
