# Sourced after ../common.sh. Starts two brokers: node 1 is the coordinator and has the topic `source`,
# which follows the growing file `input`. Node 2 has the only replicas of the topics in $targets.
# shellcheck shell=sh disable=SC2154  # the variables of the script and of ../common.sh

need_broker
export KAFKA_VOTERS=1
export KAFKA_EXTRA="min.insync.replicas=1
${KAFKA_EXTRA-}"
unset SPOOL_DIR
kafka_start 2
export SPOOL_BOOTSTRAP_SERVER="$broker"

# shellcheck disable=SC2086  # several topics
PYTHONPATH=${script%/*}/../support python3 -B - "$broker" $targets <<'END'
import sys
import venv_packages
from confluent_kafka.admin import AdminClient, NewTopic

admin = AdminClient({"bootstrap.servers": sys.argv[1]})
topics = [NewTopic("source", 1, replica_assignment=[[1]])]
topics += [NewTopic(name, 3, replica_assignment=[[1]] * 3, config={"cleanup.policy": "compact"})
           for name in ("__consumer_offsets", "__transaction_state")]
topics += [NewTopic(name, 2, replica_assignment=[[2]] * 2) for name in sys.argv[2:]]
for created in admin.create_topics(topics, operation_timeout=60).values():
    created.result()
END

feed() {
	n=1
	until [ -e enough ]; do
		n=$((n + 1))
		echo "k$((n % 7)):$n"
		sleep 0.02
	done >>input
}
# job NAME ARG..
job() {
	name=$1
	shift
	start spool "$@" -f -K: 2>"$name.err"
	echo "$pid" >"$name.pid"
}
fail_with_messages() {
	tail -v -n 10 ./*.err
	fail "$@"
}
# Waits until each target shows the input so far, each line once and in the order of its key.
catch_up() {
	count=$(wc -l <input)
	head -n "$count" input | sort -s -t: -k 1,1 >want
	deadline=$(($(now_ms) + 120000))
	for target in $targets; do
		until spool consume "$target" -q -K: | awk -F: -v n="$count" '$2 <= n' | sort -s -t: -k 1,1 >got &&
			cmp -s got want; do
			running "$(cat "$target.pid")" || fail_with_messages "$1, the job of $target has exited"
			[ "$(now_ms)" -lt "$deadline" ] ||
				fail_with_messages "$1, $target differs: it shows $(wc -l <got) of $count records"
			sleep 0.5
		done
	done
	echo "$1: $count records in each target"
}
# Ends the input and the jobs, and checks the targets once more.
end_exact() {
	touch enough
	finish "$feeder" 30
	catch_up 'at the end'
	for target in $targets; do
		pid=$(cat "$target.pid")
		kill "$pid"
		finish "$pid" 60
		[ "$status" -eq 143 ] || fail_with_messages "the job of $target has status $status"
		# A hanging transaction would hide these records.
		spool produce "$target" -p 0 --value last
		spool produce "$target" -p 1 --value last
		expect_eq $((count + 2)) "$(records "$target")" "records of $target"
	done
}

echo k1:1 >input
start feed
feeder=$pid
job source produce source input
