# Sourced first by the scripts here, which test spool against a real Apache Kafka. Does what
# ../cli/common.sh does, and skips the test unless this is set:
#   $SPOOL_KAFKA  the absolute path of launcher/run-class, after launcher/fetch has run
# A script with the line `# ctest: sample` is among those that .ci/run runs.
# shellcheck shell=sh
kafka_home=${HOME-}
# shellcheck source=../cli/common.sh
. "$(dirname "$0")/../cli/common.sh"

[ -n "${SPOOL_KAFKA-}" ] || skip 'SPOOL_KAFKA is not set; sh tests/ci.sh kafka runs this test'
command -v java >/dev/null || fail 'SPOOL_KAFKA is set, but java is not installed'
[ -x "$SPOOL_KAFKA" ] || fail "cannot run $SPOOL_KAFKA"
tools=$(dirname "$SPOOL_KAFKA")

# kafka CLASS ARGS..: with the caller's home, where the launcher keeps the jars.
kafka() {
	HOME=$kafka_home "$SPOOL_KAFKA" "$@"
}
# kafka_start [--keep]: the address to $broker, when it answers.
kafka_start() {
	broker=$(HOME=$kafka_home "$tools/start" "$@")
	spool topics list -b "$broker" >out 2>&1 || fail "the broker at $broker does not answer"
}
# kafka_start_with_acls NODES: the files `admin` and `edge` are for --command-config. The user admin
# may do everything, and edge only what an ACL allows.
kafka_start_with_acls() {
	extra='listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT
inter.broker.listener.name=PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" user_admin="admin" user_edge="edge";
super.users=User:ANONYMOUS;User:admin
allow.everyone.if.no.acl.found=false
'"${KAFKA_EXTRA-}"
	broker=$(KAFKA_EXTRA="$extra" HOME=$kafka_home "$tools/start" "$1")
	for user in admin edge; do
		printf '%s\n' "bootstrap.servers=$broker" security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN \
			"sasl.username=$user" "sasl.password=$user" >$user
	done
}
admin() {
	spool "$@" --command-config admin
}
kafka_stop() {
	"$tools/stop"
}
stop_and_cleanup() {
	code=$?
	set +e
	"$tools/stop" --kill
	if [ "$code" -ne 0 ]; then
		tail -v -n 10 "$KAFKA_DATA"/node-*/server.out 2>/dev/null | cut -c 1-300
	fi
	(exit "$code")
	cleanup
}
# need_broker: gives the test a directory and ports for up to three nodes, which are killed at the
# end. The ports stay reserved while the nodes are down.
need_broker() {
	KAFKA_DATA=$T/kafka
	KAFKA_PORTS=$(python3 "$tools/reserve_ports.py" 6 $$)
	export KAFKA_DATA KAFKA_PORTS
	trap stop_and_cleanup EXIT
}
