#!/bin/sh
# ctest: sample
# consume -g --to stores each result exactly once in Apache Kafka, although it is killed repeatedly.
. "$(dirname "$0")/common.sh"

need_broker
# So that Kafka gives up on a killed member and its transaction within seconds.
export KAFKA_EXTRA='group.min.session.timeout.ms=1000
transaction.abort.timed.out.transaction.cleanup.interval.ms=500'
unset SPOOL_DIR

# shellcheck disable=SC2119  # a new cluster
kafka_start
python3 -B "${script%/*}/exactly_once.py" "$broker"
