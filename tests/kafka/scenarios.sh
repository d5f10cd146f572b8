#!/bin/sh
# ctest: sample
# What ../cli/client/scenarios.sh says of directories and of clusters of ours is true of a cluster of Apache
# Kafka's too.
. "$(dirname "$0")/common.sh"

need_broker

# shellcheck disable=SC2119  # from nothing
kafka_start
SPOOL_TEST_CLUSTER=$broker sh "$(dirname "$script")/../cli/client/scenarios.sh"
