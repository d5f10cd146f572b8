#!/bin/sh
# Named jobs and groups status work on Apache Kafka with the rights that spool-monitoring(7) lists.
. "$(dirname "$0")/common.sh"

need_broker
unset SPOOL_DIR
kafka_start_with_acls 1

allow() {
	admin serve acls create --allow-principal edge --operation "$@" >/dev/null
}
edge() {
	spool "$@" --command-config edge
}
reports_silently() {
	edge consume source -c 1 --name reader >out 2>err && [ ! -s err ]
}
checks() {
	edge groups status --format csv >out 2>err && grep -q '^app,OK' out
}

seq 3 | admin produce source
admin consume source -g app -c 1 >out
allow read --topic source
eventually 60 edge consume source -c 1 >out 2>err

run edge consume source -c 1 --name reader
expect_status 0
expect_err_has "cannot report job 'reader'" spool-status

allow read --operation write --operation create --topic spool-status
eventually 60 reports_silently
admin topics describe spool-status | grep -q compact || fail "the topic is not compacted"
allow describe --group app
eventually 60 checks
grep -q '^reader,OK' out || fail "the job is missing"

run edge consume source --exec false --name reader
expect_status 1
run edge groups status --max-lag 1
expect_status 1
grep -q '^reader: FAILING' out || fail "the job is not failing"
grep -q '^app: LAGGING' out || fail "the group is not lagging"
