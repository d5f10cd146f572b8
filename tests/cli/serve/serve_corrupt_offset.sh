#!/bin/sh
# The broker serves the records around a batch with a corrupt base offset, but not that batch.
. "$(dirname "$0")/../common.sh"
need_librdkafka

segment=$D/t-0/00000000000000000000.log
spool produce t --value 0
position=$(wc -c <"$segment")
for value in 1 2 3; do
	spool produce t --value "$value"
done
serve_cluster "$D"
run spool consume -b "$b" t
expect_out '0\n1\n2\n3\n'
printf '\101' | dd of="$segment" bs=1 seek=$((position + 7)) conv=notrunc 2>/dev/null

run spool consume -b "$b" t
expect_status 6
expect_out '0\n'
run spool consume -b "$b" t -g g
expect_status 6
expect_out '0\n'
run spool consume -b "$b" t -o 2
expect_ok
expect_out '2\n3\n'
