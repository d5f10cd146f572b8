#!/bin/sh
# The same topic, compacted by a broker and by spool: the same records are left, in the same
# batches; Kafka's dump tool finds nothing wrong with what spool made, and the broker serves it.
. "$(dirname "$0")/common.sh"

need_broker
# The broker's cleaner sleeps at first, and then looks every second.
KAFKA_EXTRA='log.cleaner.enable=false'
export KAFKA_EXTRA

kafka_start
kafka org.apache.kafka.tools.TopicCommand --bootstrap-server "$broker" --create --topic t \
	--partitions 3 --config segment.bytes=1048576 --config cleanup.policy=compact \
	--config min.cleanable.dirty.ratio=0.0001 >out 2>&1
# Random keys, values of many lengths, a tombstone now and then; an idempotent producer for each
# codec.
for codec in none gzip snappy lz4 zstd none; do
	awk -v seed="$codec${SPOOL_SEED:-1}" 'BEGIN {
		for (i = 0; i < length(seed); ++i) s = s * 31 % 100003 + index("abcdefghijklmnopqrstuvwxyz0123456789", substr(seed, i + 1, 1))
		srand(s)
		for (i = 0; i < 9000; ++i) {
			key = "key" int(rand() * rand() * 3000)
			if (rand() < 0.1) { print key ":NULL"; continue }
			n = int(rand() * 900); value = i " "
			while (length(value) < n) value = value int(rand() * 1e9)
			print key ":" value
		}
	}' </dev/null >input
	kafka org.apache.kafka.tools.ConsoleProducer --bootstrap-server "$broker" --topic t \
		--compression-codec "$codec" --reader-property parse.key=true \
		--reader-property key.separator=: --reader-property null.marker=NULL <input >out 2>&1
done
kafka_stop
logs=$(dirname "$(find "$KAFKA_DATA" -type d -name t-0)")
cp -r "$logs" ours
[ "$(find ours/t-0 -name '*.log' | wc -l)" -ge 3 ] || fail 'too few segments'
before=$(spool -d ours consume t -F 'x\n' | wc -l)

# By the broker.
KAFKA_EXTRA='log.cleaner.backoff.ms=500'
kafka_start --keep
cleaned() {
	for p in 0 1 2; do
		last=$(find "$logs/t-$p" -name '*.log' | sort | tail -n 1)
		last=$(basename "$last" .log | sed 's/^0*//')
		grep -q "^t $p $last\$" "$logs/cleaner-offset-checkpoint" 2>/dev/null || return 1
	done
}
eventually 120 cleaned
sleep 2
kafka_stop

# By spool.
run spool -d ours topics compact t -v
expect_status 0
cat err
for p in 0 1 2; do
	grep "^t $p " "$logs/cleaner-offset-checkpoint" >wanted
	grep "^t $p " ours/cleaner-offset-checkpoint | cmp - wanted || fail 'the checkpoint'
done

left() {
	spool -d "$1" consume t -F '%p %o %T %K %k %V %v %h\n' | sort -k1,1n -k2,2n
}
left "$logs" >by_kafka
left ours >by_spool
echo "$before records; $(wc -l <by_kafka) are left"
[ "$(wc -l <by_kafka)" -lt $((before * 2 / 3)) ] || fail 'the broker has compacted nothing'
cmp by_kafka by_spool || {
	diff by_kafka by_spool | cut -c1-120 | head -n 10
	fail 'other records survive (< the broker, > spool)'
}

# dumped DIR: a line for each batch, without what depends on time, place and codec library.
dumped() {
	for p in 0 1 2; do
		files=$(find "$1/t-$p" -name '*.log' | sort | paste -s -d ,)
		kafka org.apache.kafka.tools.DumpLogSegments --deep-iteration --files "$files" \
			>"dump.$p" 2>&1 || fail "Kafka's dump tool on $1/t-$p"
		grep '^baseOffset' "dump.$p" >batches || fail 'nothing was dumped'
		if grep -v 'isvalid: true$' batches; then
			fail "Kafka's dump tool finds batches that are not valid"
		fi
		sed 's/ position: [0-9]*//; s/ size: [0-9]*//; s/ crc: [0-9]*//
			s/ deleteHorizonMs: OptionalLong\[[0-9]*\]/ horizon/; s/ deleteHorizonMs: [0-9]*/ horizon/' batches
	done
}
dumped "$logs" >batches_by_kafka
dumped ours >batches_by_spool
cmp batches_by_kafka batches_by_spool || {
	diff batches_by_kafka batches_by_spool | head -n 10
	fail 'other batches survive (< the broker, > spool)'
}
for p in 0 1 2; do
	run kafka org.apache.kafka.tools.DumpLogSegments --index-sanity-check --files \
		"$(find "ours/t-$p" -name '*.index' -o -name '*.timeindex' | sort | paste -s -d ,)"
	expect_status 0
	[ ! -s err ] || fail "the indexes: $(head -n 3 err)"
done
run spool -d ours topics verify t
expect_status 0
grep -v -e '^KIND' -e '^note' out && fail 'verify found something'

# The broker takes spool's for its own.
rm -rf "$logs"/t-[0-2]
cp -r ours/t-[0-2] "$logs"
rm -f "$logs/.kafka_cleanshutdown"
KAFKA_EXTRA='log.cleaner.enable=false'
kafka_start --keep
kafka org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server "$broker" --topic t \
	--from-beginning --timeout-ms 10000 --formatter-property print.partition=true \
	--formatter-property print.offset=true --formatter-property print.key=true 2>err |
	sed -n 's/^Partition:\([0-9]*\)\tOffset:\([0-9]*\)\t\([^\t]*\)\t.*/\1 \2 \3/p' |
	sort -k1,1n -k2,2n >served
awk '{ print $1, $2, $5 }' by_spool | cmp - served || fail 'the broker serves something else'
echo "$(wc -l <served) records came back from the broker"
