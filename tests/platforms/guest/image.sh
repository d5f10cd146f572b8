#!/bin/bash
# The image under podman: volumes, signals, orphans and the steps of Testcontainers.
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
mkdir -p /storage /dev/shm
mount "$DISK" /storage
mount -t tmpfs tmpfs /dev/shm
mount -t cgroup2 cgroup2 /sys/fs/cgroup
modprobe overlay
broker=127.0.0.1:9092
trap '[ $? = 0 ] || cat log' EXIT

podman() {
	command podman --root /storage --cgroup-manager cgroupfs --events-backend none "$@"
}

# container ARGUMENT...: podman run. The container's output is also in the file log.
container() {
	rm -f log
	podman run --pull never --network host --log-driver k8s-file --log-opt path="$PWD/log" "$@"
}

has_no_zombie() {
	! pgrep --ns "$(cat pid)" --nslist pid --runstates Z >/dev/null
}

# A new volume at Kafka's place keeps the topics.
container --detach --name broker --pidfile "$PWD/pid" --volume data:/var/lib/kafka/data spool >/dev/null
eventually grep -q BROKERS= log
spool produce orders --value one -b $broker
orphan=$(podman exec broker sh -c 'sleep 1 >/dev/null 2>&1 & echo $!')
[ -e "/proc/$(cat pid)/root/proc/1" ]
eventually test ! -e "/proc/$(cat pid)/root/proc/$orphan"
podman stop --time 60 broker >/dev/null
expect_eq 0 "$(podman wait broker)" "the broker's exit status"
expect_eq one "$(container --volume data:/var/lib/kafka/data spool consume orders 2>&1)" 'the volume'

# A volume of the user of apache/kafka is left unused, or fails if it is configured.
install -d -o 1000 /srv/kafka
container --volume /srv/kafka:/var/lib/kafka/data spool produce orders --value one 2>/dev/null
grep -q '/var/lib/kafka/data is unused' log
grep -q 'user 65534.*--user 1000' log
if container --volume /srv/kafka:/data --env KAFKA_LOG_DIRS=/data/logs spool 2>/dev/null; then
	fail 'the broker accepts an unwritable directory'
fi
grep -q "user 65534 cannot write to '/data'" log

# The container waits for the compaction that its producer starts.
install -d -o 65534 /srv/spool
spool topics create table -d /srv/spool -c cleanup.policy=compact -c segment.bytes=1048576
seq -f 'key:%01000g' 1500 >/srv/rows
container --volume /srv/spool:/var/lib/spool --volume /srv/rows:/rows spool produce table /rows -K: -z none
records=$(spool consume table -d /srv/spool | wc -l)
[ "$records" -lt 1500 ] || fail 'the topic was not compacted'

# The variables, steps and awaited line of org.testcontainers.kafka.KafkaContainer 2.0.1.
cat >variables <<END
CLUSTER_ID=4L6g3nShT-eMCtK--X86sw
KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094
KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
KAFKA_INTER_BROKER_LISTENER_NAME=BROKER
KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094
KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807
KAFKA_NODE_ID=1
KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1
KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1
KAFKA_PROCESS_ROLES=broker,controller
KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1
KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1
END
script=/tmp/testcontainers_start.sh
container --detach --pidfile "$PWD/pid" --env-file variables spool \
	sh -c "while [ ! -f $script ]; do sleep 0.1; done; $script" >/dev/null
# By a rename, so that the slow guest does not run half a script.
install -m 777 /dev/stdin "/proc/$(cat pid)/root/tmp/new" <<END
#!/bin/bash
export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$broker,BROKER://guest:9093
/etc/kafka/docker/run
END
mv "/proc/$(cat pid)/root"{/tmp/new,$script}
eventually grep -q 'Transitioning from RECOVERY to RUNNING' log
spool produce orders --value two -b $broker
expect_eq two "$(spool consume orders -g test -b $broker)" 'the broker of Testcontainers'
eventually has_no_zombie
