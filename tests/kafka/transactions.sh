#!/bin/sh
# spool writes in transactions to a directory that a broker left, commits offsets in them, and is
# killed in the middle; the broker takes all of it up: it shows what spool shows as committed, waits
# for nothing, and goes on.
. "$(dirname "$0")/common.sh"

need_broker

# by_broker TOPIC: what is committed there, sorted.
by_broker() {
	kafka org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server "$broker" \
		--topic "$1" --from-beginning --timeout-ms 15000 --isolation-level read_committed \
		--formatter-property print.partition=true 2>err |
		sed -n 's/^Partition:[0-9]*\t//p' | sort >served # and what it logs left out
}
# in_transactions: by a producer of Kafka's.
in_transactions() {
	kafka org.apache.kafka.tools.ProducerPerformance --topic t --num-records 100 --throughput -1 \
		--record-size 8 --transactional-id theirs --transaction-duration-ms 50 \
		--bootstrap-server "$broker" >out 2>&1 ||
		kafka org.apache.kafka.tools.ProducerPerformance --topic t --num-records 100 \
			--throughput -1 --record-size 8 --transactional-id theirs \
			--transaction-duration-ms 50 --producer-props "bootstrap.servers=$broker" >out 2>&1
}

kafka_start
for topic in t copy; do
	kafka org.apache.kafka.tools.TopicCommand --bootstrap-server "$broker" --create \
		--topic $topic --partitions 3 --config retention.ms=-1 >out 2>&1
done
in_transactions
by_broker t # which has a group, and so makes the topic of their offsets
kafka_stop
logs=$(dirname "$(find "$KAFKA_DATA" -type d -name t-0)")
SPOOL_DIR=$logs
export SPOOL_DIR
expect_eq 100 "$(records t)" "records of Kafka's producer"

seq -f 'one %g' 1 300 | spool produce t --transaction --partitioner rr
run spool produce t --transaction -- sh -c 'echo lost; exit 1'
expect_status 1
run spool consume t -g step --batch 20 --exec 'sed s/^/x/' --to copy
expect_ok
for round in 1 2 3 4 5 6 7 8; do
	seq -f "killed $round %g" 1 20000 >many
	start spool produce t --transaction --partitioner rr many 2>/dev/null
	sleep "0.$(((round + 1) / 3))$((round % 3 * 3))"
	kill -9 "$pid" 2>/dev/null || true
	wait "$pid" 2>/dev/null || true
done
run spool consume t
expect_ok
sort out >wanted
awk '$1 == "killed" { n[$2]++ } END { for (k in n) if (n[k] != 20000) exit 1 }' wanted ||
	fail 'a part of a transaction'
expect_eq 400 "$(records copy)" 'records of the step'

kafka_start --keep
by_broker t
cmp served wanted || fail 'the broker shows something else than spool'
by_broker copy
expect_eq 400 "$(wc -l <served)" 'records of the step, by the broker'
run kafka org.apache.kafka.tools.TransactionsCommand --bootstrap-server "$broker" list
expect_status 0
grep -q 'spool-local-0.*Complete' out || fail 'the broker does not know of our transactions'
in_transactions
kafka_stop
expect_eq $(($(wc -l <wanted) + 100)) "$(records t)" 'records at the end'
