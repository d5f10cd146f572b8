#!/bin/sh
# KafkaJS and kafka-python, installed without optional codecs, read what spool stores by default.
. "$(dirname "$0")/common.sh"

[ -n "${SPOOL_STOCK_CLIENTS-}" ] || skip 'SPOOL_STOCK_CLIENTS is not set; sh tests/ci.sh kafka runs this test'
need_broker
unset SPOOL_DIR

# shellcheck disable=SC2119  # a new cluster
kafka_start
python3 -B "${script%/*}/stock_clients/check.py" "$broker"
