#!/bin/sh
# describe --histogram counts records by time, the same in a directory and with -b.
. "$(dirname "$0")/../common.sh"
need_librdkafka

spool topics create t empty -p 3 -c retention.ms=-1 >/dev/null
seq 40 | spool produce t -p 0 --timestamp 2024-03-01T10:20:00Z
seq 9 | spool produce t -p 1 --timestamp 2024-03-01T12:00:00Z
seq 1 | spool produce t -p 0 --timestamp 2024-03-01T12:59:59.999Z
seq 3 | spool produce t -p 1 --timestamp 2024-03-02T09:00:00Z

check() {
	run spool topics describe t --histogram "$@"
	expect_ok
	lines out 25 || fail 'expected a title and 24 hours'
	head -4 out >top
	expect_file top 'TOPIC: t  RECORDS: 53
2024-03-01T10:00:00Z  40  ########################################
2024-03-01T11:00:00Z   0
2024-03-01T12:00:00Z  10  ##########\n'
	run spool consume t --from "$(tail -1 out | cut -d' ' -f1)" "$@"
	expect_out '1\n2\n3\n'
	run spool topics describe t --histogram --format csv --from 2024-03-01T11:00Z \
		--until 2024-03-01T12:30Z "$@"
	expect_out 'topic,start,end,records\nt,2024-03-01T12:00:00Z,2024-03-01T12:00:01Z,9\n'
	run spool topics describe empty --histogram --format json "$@"
	expect_out '[]\n'
	run spool topics describe missing --histogram "$@"
	expect_status 3
	run spool topics describe t --from 1h "$@"
	expect_status 2
}
check
serve_cluster "$SPOOL_DIR"
check -b "$b"
