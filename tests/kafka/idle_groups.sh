#!/bin/sh
# Apache Kafka keeps the offsets of an idle group that spool has run, reset or copied, while it
# deletes those of a group whose run was killed. The repeated commit never moves a stage back.
. "$(dirname "$0")/common.sh"

need_broker
KAFKA_EXTRA='offsets.retention.minutes=1
offsets.retention.check.interval.ms=1000'
export KAFKA_EXTRA
# shellcheck disable=SC2119  # a new cluster
kafka_start
export SPOOL_BOOTSTRAP_SERVER="$broker"
unset SPOOL_DIR

# is_at GROUP OFFSET
is_at() {
	[ "$(spool groups export "$1" 2>/dev/null)" = "t,0,$2" ]
}
is_gone() {
	[ -z "$(spool groups export "$1" 2>/dev/null)" ]
}
spool topics create t -p 1
for n in $(seq 10); do
	echo "$n" | spool produce t
	spool consume t -g stage --to results
	is_at stage "$n" || fail "run $n left the stage at $(spool groups export stage)"
done
spool consume t -g print >/dev/null
spool consume t -g static -p 0 >/dev/null
spool consume t -g instance -X group.instance.id=one -X session.timeout.ms=6000 >/dev/null
run spool consume t -g failed --exec 'grep -qvx 10'
expect_status 1
spool reset-offsets -g reset -t t --to 10 -y -q >/dev/null
spool groups copy stage copy -q >/dev/null
# follow GROUP SIGNAL OPTION..
follow() {
	group=$1
	signal=$2
	shift 2
	spool consume t -g "$group" -f "$@" >/dev/null &
	pid=$!
	pids="$pids $pid"
	eventually 60 is_at "$group" 10
	kill -s "$signal" "$pid"
	finish "$pid" 30
}
follow stopped TERM
follow killed KILL -X session.timeout.ms=6000

eventually 180 is_gone killed
for group in stage print static instance reset copy stopped; do
	is_at "$group" 10 || fail "group $group has expired"
done
is_at failed 9 || fail 'the group of the failed run has expired'
# The notes are kept too.
run spool consume t -g stage
expect_status 4
echo 11 | spool produce t
spool consume t -g stage --to results
expect_eq "$(seq 11)" "$(spool consume results | sort -n)" 'results'
