#!/bin/sh
# Runs ../cli/differential.py with Apache Kafka as the cluster. SPOOL_SEEDS=A-B selects the seeds.
. "$(dirname "$0")/common.sh"

tools=$(dirname "$SPOOL_KAFKA")
if [ ! -x "$tools/start" ] || [ ! -x "$tools/stop" ]; then
	skip "no start and stop beside $SPOOL_KAFKA"
fi
KAFKA_DATA=$T/kafka
KAFKA_PORT=$((20000 + $$ % 4500 * 2))
export KAFKA_DATA KAFKA_PORT

stop_and_cleanup() {
	code=$?
	set +e
	kafka_stop >/dev/null 2>&1
	(exit "$code")
	cleanup
}
trap stop_and_cleanup EXIT

# shellcheck disable=SC2119  # from nothing
kafka_start
python3 "$(dirname "$script")/../cli/differential.py" --kafka "$broker" --jobs 8 --keep-going \
	--seeds "${SPOOL_SEEDS:-1-100}"
