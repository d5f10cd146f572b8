#!/bin/sh
# spool knows every client property, topic config and broker config of the newest Kafka release.
# ctest: sample
. "$(dirname "$0")/common.sh"

KAFKA_OLDER=4.4.0 kafka "${script%/*}/configs/ListConfigs.java" >configs.tsv
python3 "${script%/*}/configs/compare.py" configs.tsv
