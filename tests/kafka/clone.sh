#!/bin/sh
# replay --verbatim from a running broker: the golden topics, byte by byte but for the leader epoch;
# Kafka's dump tool finds nothing wrong with the copy; offsets of groups come along; a later run
# brings what is new. And records into the broker and back, in transactions too.
. "$(dirname "$0")/common.sh"

need_broker
unset SPOOL_DIR
golden=${SPOOL_GOLDEN_DIR:?the unpacked golden data}

# The broker gets topics of the same names, and then their files.
topics='append-time codec-gzip codec-lz4 codec-none codec-snappy codec-zstd crc32-keys
	idempotent segments transactions'
kafka_start
for topic in $topics; do
	partitions=$(find "$golden/data" -maxdepth 1 -name "$topic-[0-9]*" | wc -l)
	spool topics create -b "$broker" "$topic" -p "$partitions" -c retention.ms=-1 \
		-c segment.bytes=1048576
done
kafka_stop
logs=$(dirname "$(find "$KAFKA_DATA" -type d -name codec-none-0)")
for topic in $topics; do
	for folder in "$golden/data/$topic"-*; do
		to=$logs/${folder##*/}
		rm "$to"/*.log "$to"/*.index "$to"/*.timeindex "$to"/*.snapshot 2>/dev/null || true
		cp "$folder"/*.log "$to"/
	done
done
kafka_start --keep

# batches FOLDER: size, checksum and place of each batch.
batches() {
	kafka org.apache.kafka.tools.DumpLogSegments --files \
		"$(find "$1" -name '*.log' | sort | paste -s -d ,)" |
		sed -n 's/partitionLeaderEpoch: [0-9-]* //; s/ position: [0-9]*//; /^baseOffset/p'
}
for topic in $topics; do
	run spool replay -b "$broker" "$topic" --verbatim --to-dir copy
	expect_ok
	for folder in "$golden/data/$topic"-*; do
		name=${folder##*/}
		# shellcheck disable=SC2094
		cat "$folder"/*.log >one
		cat "copy/$name"/*.log >two
		expect_eq "$(wc -c <one)" "$(wc -c <two)" "bytes of $name"
		cmp one two || fail "$name differs"
	done
	spool consume -q -d "$golden/data" "$topic" -J >want
	spool consume -q -d copy "$topic" -J >got
	cmp want got || fail "$topic reads differently"
done
batches copy/transactions-0 >dumped
[ -s dumped ] || fail 'nothing was dumped'
if grep -v 'isvalid: true' dumped; then
	fail "Kafka's dump tool finds batches that are not valid"
fi
echo "$(find copy -name '*.log' | wc -l) segments are the same bytes"

# A busy machine may cost the broker its session: that is told, and passes.
copied() {
	run spool replay -b "$broker" "$@" --verbatim --to-dir copy
	expect_status 0
}
# Live: transactions, groups, more records, and a topic that a server makes again.
seq 1 100000 | spool produce -b "$broker" live --partitions 2
spool consume -b "$broker" live -g g -c 60000 >first
copied live
spool groups export -b "$broker" g >offsets
spool reset-offsets -d copy -g g --from-file offsets --execute >out
spool consume -b "$broker" live -g g | sort >want
spool consume -d copy live -g g | sort | cmp - want || fail 'the group goes on elsewhere'
seq 100001 150000 | spool produce -b "$broker" live
copied live
seq 1 150000 >lines
spool consume -d copy live | sort -n | cmp - lines

# There in transactions, killed on the way, and back.
spool produce -d here many <lines
for after in 0.3 0.6 0.9 1.2; do
	start spool replay -d here many --to-bootstrap-server "$broker" --resume state --speed max
	sleep $after
	kill -9 "$pid" 2>/dev/null || true
	wait "$pid" 2>/dev/null || true
done
run spool replay -d here many --to-bootstrap-server "$broker" --resume state --speed max
expect_status 0
spool consume -b "$broker" many | cmp - lines || fail 'resumed there'
run spool replay -b "$broker" many --to-dir back --speed max
expect_status 0
spool consume -d back many | cmp - lines || fail 'and back'
run spool replay -b "$broker" many --verbatim --to-dir back --to-topic raw
expect_status 0
spool consume -d back raw | cmp - lines || fail 'with transactions'

# A marker has the broker's time, and is no record: neither when a time is looked for.
for value in a b c; do
	echo "{\"timestamp\":1767225600000,\"value\":\"$value\"}" |
		spool produce -b "$broker" past -J --transaction --config-topic retention.ms=-1
done
for command in consume 'consume -g past' 'replay --speed max'; do
	# shellcheck disable=SC2086 # a command and its options
	run spool $command -b "$broker" past --until 2026-06-01
	expect_ok
	expect_out 'a\nb\nc\n'
	# shellcheck disable=SC2086
	run spool $command -b "$broker" past --from 2026-06-01
	expect_ok
	expect_out ''
done
expect_eq 6 "$(spool topics offsets -b "$broker" past --at 2026-06-01 | awk 'END { print $NF }')" \
	'the offset at a time'
run spool reset-offsets -b "$broker" -g set -t past --to @2026-06-01 --execute
expect_eq past,0,6 "$(spool groups export -b "$broker" set)" 'the offset that was set'
kafka_stop
