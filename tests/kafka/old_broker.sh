#!/bin/sh
# On Apache Kafka 2.8, consume -g --to is silent when healthy, and stays exact when it is killed.
. "$(dirname "$0")/common.sh"

unset SPOOL_DIR
ports=$(python3 "$tools/reserve_ports.py" 2 $$)
broker=127.0.0.1:${ports% *}

# This release has transactions only with ZooKeeper, which launcher/start does not run.
cat >zookeeper.properties <<END
dataDir=$T/zookeeper
clientPortAddress=127.0.0.1
clientPort=${ports#* }
admin.enableServer=false
END
cat >server.properties <<END
log.dirs=$T/kafka
listeners=PLAINTEXT://$broker
zookeeper.connect=127.0.0.1:${ports#* }
zookeeper.connection.timeout.ms=120000
offsets.topic.num.partitions=3
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=3
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
log.cleaner.enable=false
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
transaction.abort.timed.out.transaction.cleanup.interval.ms=500
END
launch() {
	start env HOME="$kafka_home" KAFKA_OLDER=2.8.2 "$SPOOL_KAFKA" "$@" >>server.out 2>&1
}
answers() {
	running "$pid" || fail "the broker has exited: $(tail -n 20 server.out)"
	spool topics create source target -p 3 --if-not-exists -b "$broker" 2>err
}
launch org.apache.zookeeper.server.ZooKeeperServerMain zookeeper.properties
launch kafka.Kafka server.properties
eventually 180 answers

SPOOL_KILLS=${SPOOL_KILLS:-4} python3 -B "${script%/*}/exactly_once.py" "$broker"

seq 300 >input
run spool produce source input -b "$broker" --partitioner rr --resume state
expect_ok
run spool consume source -b "$broker" -g healthy --batch 50 --pipe cat --to target
expect_ok
spool consume target -b "$broker" | sort -n | cmp - input || fail 'the target differs from the input'
