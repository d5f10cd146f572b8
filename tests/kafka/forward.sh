#!/bin/sh
# ctest: sample
# replay -f into Kafka through kills and restarts, and a group that moves from Kafka through a backup
# to a second Kafka cluster.
# shellcheck disable=SC2119  # kafka_start without --keep begins a new cluster
. "$(dirname "$0")/common.sh"

need_broker
KAFKA_EXTRA=log.cleaner.backoff.ms=200
export KAFKA_EXTRA
unset SPOOL_DIR

unread_records() {
	spool consume state -b "$broker" -g half --commit never -F '%p %k %T %v\n' | sort -s -k 1,1
}
# The topic has 602 keys. Once each has one record, the log cleaner cannot change what is compared.
compacted() {
	[ "$(spool consume state -b "$broker" | wc -l)" -eq 602 ]
}

kafka_start
spool topics create state -b "$broker" -p 2 -c cleanup.policy=compact -c segment.ms=1 \
	-c min.cleanable.dirty.ratio=0.01
for round in 1 2 3 4 5 6; do
	seq 300 | awk -v r=$round '{ print "k" ($1 % 5 ? $1 : r "-" $1) ":" r "." $1 }' |
		spool produce state -b "$broker" -K: --transaction
done
# Kafka never compacts the active segment, and rolls it only when a later record arrives.
for partition in 0 1; do
	spool produce state -b "$broker" -p $partition -k "last$partition" --value 0
done
eventually 120 compacted
spool consume state -b "$broker" -g half -c 211 >/dev/null
spool replay state -b "$broker" --verbatim --to-dir backup --groups half
unread_records >want
[ -s want ] || fail 'the group has read everything'
kafka_stop

kafka_start
spool replay state -d backup --speed max --to-bootstrap-server "$broker" --groups half
unread_records >got
cmp want got || fail "the group reads $(wc -l <got) records instead of $(wc -l <want)"
kafka_stop

# Kafka 4.3 drops markers in such restarts (KAFKA-20734), which a librdkafka sender cannot repair.
KAFKA_OLDER=4.2.2 HOME=$kafka_home SPOOL_KAFKA_TOOLS=$tools python3 "${script%/*}/../cli/replay/replay_outages.py"
