#!/bin/sh
# ctest: sample
# Runs ../cli/client/differential.py with Apache Kafka as the cluster. SPOOL_SEEDS=A-B selects the seeds.
. "$(dirname "$0")/common.sh"

need_broker

# shellcheck disable=SC2119  # from nothing
kafka_start
python3 "$(dirname "$script")/../cli/client/differential.py" --kafka "$broker" --jobs 8 --keep-going \
	--seeds "${SPOOL_SEEDS:-1-100}"
