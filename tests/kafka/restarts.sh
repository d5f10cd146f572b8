#!/bin/sh
# consume -g --to and produce --resume stay exact while the broker with their targets' only replicas
# restarts. The other broker is the coordinator, and skips the markers of partitions that have no
# leader (KAFKA-20734). SPOOL_ROUNDS is the number of restarts.
. "$(dirname "$0")/common.sh"

targets='stream pipe batch load eager-load piped-load'
# shellcheck source=restarts/common.sh
. "${script%/*}/restarts/common.sh"

# With --linger 0 a job is nearly always in a transaction, so most restarts interrupt one.
job stream consume source -g stream --to stream --stream --exec cat --linger 0
job pipe consume source -g pipe --to pipe --pipe cat --linger 0
job batch consume source -g batch --to batch --batch 100 --exec cat
job load produce load input --resume load.state
job eager-load produce eager-load input --resume eager-load.state --linger 0
job piped-load produce piped-load input --resume piped-load.state --stream --exec cat --linger 0
catch_up 'at the start'
for round in $(seq "${SPOOL_ROUNDS:-4}"); do
	"$tools/stop" 2
	kafka_start --keep
	catch_up "after restart $round"
done
end_exact
for group in stream pipe batch; do
	run spool consume source -g $group --commit never --timeout 60s
	expect_status 0
	expect_out ''
done
tail -v -n 10 ./*.err
