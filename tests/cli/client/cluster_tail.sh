#!/bin/sh
# -n on a cluster prints the same records as on a directory, even more than are prefetched.
. "$(dirname "$0")/../common.sh"
need_librdkafka

spool topics create t -p 2
seq 150000 | spool produce t --partitioner rr --fsync never
spool consume t -n 100000 >want
serve_cluster "$D"
run spool -b "$b" consume t -n 100000
expect_ok
cmp want out || fail 'other records'
