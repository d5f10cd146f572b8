#!/bin/sh
# Stages with a group.instance.id stay exact if they are restarted while their targets' broker is
# down. Their last commit may then lack a marker (KAFKA-20734), and an abort by the next run would
# cover its records too. SPOOL_ROUNDS is the number of outages.
. "$(dirname "$0")/common.sh"

# An outage begins between the last write and the commit of only some of them.
targets=$(seq -f stage%g 12)
KAFKA_EXTRA=transaction.abort.timed.out.transaction.cleanup.interval.ms=500
timeout_s=10
# shellcheck source=restarts/common.sh
. "${script%/*}/restarts/common.sh"

start_stages() {
	for target in $targets; do
		job "$target" consume source -g "$target" --to "$target" --stream --exec cat --linger 0 \
			-X group.instance.id=one -X transaction.timeout.ms=$((timeout_s * 1000))
	done
}

start_stages
catch_up 'at the start'
for round in $(seq "${SPOOL_ROUNDS:-2}"); do
	"$tools/stop" 2
	signal=KILL
	for target in $targets; do
		if [ $signal = KILL ]; then signal=TERM; else signal=KILL; fi
		kill -s $signal "$(cat "$target.pid")"
	done
	for target in $targets; do
		finish "$(cat "$target.pid")" 60
	done
	start_stages
	sleep $((timeout_s + 5)) # so that the coordinator aborts any transaction that they begin now
	kafka_start --keep
	catch_up "after outage $round"
done
end_exact
tail -v -n 10 ./*.err
