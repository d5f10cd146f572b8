#!/bin/sh
# -n on a cluster prints the same records as on a directory, even more than are prefetched.
. "$(dirname "$0")/../common.sh"
need_librdkafka

spool topics create t -p 2
seq 150000 | spool produce t --partitioner rr --fsync never
spool consume t -n 100000 >want
spool topics create uneven -p 4 --config retention.ms=-1
seq 20000 | spool produce uneven --partitioner rr --timestamp 1700000000000
seq 20001 40000 | spool produce uneven -p 2
serve_cluster "$D"
run spool -b "$b" consume t -n 100000
expect_ok
cmp want out || fail 'other records'

# A long tail that one partition holds alone is more than its share, and is found all the same.
seq 25001 40000 >want
spool -d "$D" consume uneven -n 15000 | cmp want - || fail 'uneven partitions in the directory'
spool -b "$b" consume uneven -n 15000 | cmp want - || fail 'uneven partitions on the cluster'
