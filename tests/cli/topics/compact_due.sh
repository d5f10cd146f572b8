#!/bin/sh
# Whoever ends a segment of a compacted topic has it compacted, and does not wait for that.
. "$(dirname "$0")/../common.sh"

keys() { # FROM TO: key:value lines of 1000 keys
	seq "$1" "$2" | awk '{ print "k" $1 % 1000 ":" $1 "-----------------------------------------" }'
}
log_bytes() {
	find "$SPOOL_DIR/$1-0" -name '*.log' -printf '%s\n' | awk '{ n += $1 } END { print n }'
}
small() {
	[ "$(log_bytes kv)" -lt 3000000 ]
}
expect_survivors() {
	spool consume kv -F '%k %v\n' | awk '{ v[$1] = $2 + 0 } END { for (k in v) print k, v[k] }' | sort >left
	seq $((ends - 999)) "$ends" | awk '{ print "k" $1 % 1000, $1 }' | sort >wanted
	cmp left wanted || fail "other survivors up to $ends"
}

# 16 MB in 1 MB segments: nobody asks for anything, and a part of it is left.
spool topics create kv -c cleanup.policy=compact -c segment.bytes=1048576
ends=250000
keys 1 $ends | spool produce kv -K:
eventually 60 small
expect_survivors

# Many short writers, who end a segment now and then.
for _ in $(seq 1 12); do
	keys $((ends + 1)) $((ends + 20000)) | spool produce kv -K:
	ends=$((ends + 20000))
done
eventually 60 small
expect_survivors
run spool topics verify kv
expect_ok
spool topics compact kv
run spool topics compact kv --if-due
expect_ok
run spool topics compact kv --if-due --dry-run --format csv
expect_ok
expect_eq 1 "$(wc -l <out)" 'lines about what is due'
[ ! -e "$SPOOL_DIR/kv-0/spool.upkeep" ] || fail 'a failure was left'

# A topic that is not compacted has nothing due, and nobody is told so.
spool topics create plain -c segment.bytes=1048576
run spool topics compact plain --if-due
expect_ok

# What cannot be compacted is said by the next one who ends a segment.
spool topics create bad -c cleanup.policy=compact -c segment.bytes=1048576 \
	-c min.cleanable.dirty.ratio=0.9
# As long as half of it is clean it is not due, so that the damage is there before it is met.
keys 1 10000 | spool produce bad -K: --batch-bytes 4096
spool topics compact bad
keys 1 12000 | spool produce bad -K: --batch-bytes 4096
first=$(find "$SPOOL_DIR/bad-0" -name '*.log' | sort | head -n 1)
printf 'XXXX' | dd of="$first" bs=1 seek=2000 conv=notrunc status=none
keys 1 60000 | spool produce bad -K: --batch-bytes 4096
told() { [ -e "$SPOOL_DIR/bad-0/spool.upkeep" ]; }
eventually 30 told
run sh -c "seq 1 20000 | awk '{ print \$1 \":\" \$1 \"----------------------------------------------\" }' |
	spool -q produce bad -K: --batch-bytes 4096"
expect_status 0
expect_err_has 'bad-0: the last compaction failed:' "$(basename "$first")"
run spool topics verify bad
expect_status 6
grep -q 'spool.upkeep.*why the last compaction failed' out || fail 'verify does not say it'
spool topics repair bad -y >/dev/null 2>&1
run spool topics compact bad
expect_status 0
[ ! -e "$SPOOL_DIR/bad-0/spool.upkeep" ] || fail 'the failure is still there after a compaction'
