#!/bin/sh
# A forwarder that may only write is killed again and again, while it copies into a compacted topic on
# three brokers and one of those is paused now and then. SPOOL_KILLS says how often.
. "$(dirname "$0")/common.sh"

need_broker
KAFKA_EXTRA=log.cleaner.backoff.ms=200
unset SPOOL_DIR
kafka_start_with_acls 3
admin topics create t -p 3 -r 3 -c cleanup.policy=compact -c segment.ms=500 -c min.cleanable.dirty.ratio=0.01
admin serve acls create --allow-principal edge --operation write --topic t
admin serve acls create --allow-principal edge --operation write --transactional-id spool- \
	--resource-pattern-type prefixed
eventually 60 spool produce t -k probe --value 0 --command-config edge
run spool consume t --command-config edge
expect_status 1

# Odd records have keys of their own. Compaction removes the even ones, so a consumer watches.
spool topics create t -d source -p 3
feed() {
	n=0
	until [ -e enough ]; do
		seq $((n + 1)) $((n + 20)) | awk '{ print "k" ($1 % 2 ? $1 : -($1 % 14)) ":" $1 }'
		n=$((n + 20))
		sleep 0.02
	done | spool produce t -d source -K:
}
start feed
feeder=$pid
start spool consume t -f -u -F '%p %v\n' --command-config admin >seen
forward() {
	start spool replay t -d source -f --resume state --to-command-config edge 2>>said
	forwarder=$pid
}
count() {
	sed -n 's/^count //p' state | tail -n 1
}
beyond() {
	[ "$(count)" -gt "$1" ] || ! kill -0 "$forwarder"
}
forward
eventually 120 test -s state
for round in $(seq "${SPOOL_KILLS:-20}"); do
	[ $((round % 3)) -ne 0 ] || eventually 120 beyond "$(count)"
	if [ $((round % 50)) -eq 10 ]; then
		node=$(cat "$KAFKA_DATA/node-$((round % 3 + 1))/pid")
		kill -STOP "$node"
		sleep 12 # longer than the broker's session, so that its partitions move
		kill -CONT "$node"
		eventually 120 beyond "$(count)"
	fi
	sleep "0.$(printf %03d $((round * 379 % 500)))" # the moment of the kill
	kill -9 "$forwarder" || fail "the forwarder has stopped: $(tail -n 1 said)"
	finish "$forwarder" 30
	! tac state | sed '/^update$/q' | grep -q '^pending' || echo "$round" >>pending
	# As a newer value of every key that repeats, so that the forwarder's last records vanish.
	[ $((round % 5)) -ne 0 ] || seq 0 2 12 | awk '{ print "k" (-$1) ":0" }' | admin produce t -K:
	forward
done
touch enough
finish "$feeder" 30
spool consume t -d source -F '%p %v\n' | awk '$2 % 2' | sort >want
has_all() {
	awk '$2 % 2' seen | sort | cmp -s - want
}
eventually 120 has_all
awk '$2 > 0 { if ($2 <= last[$1]) exit 1; last[$1] = $2 }' seen || fail 'a record is repeated or out of order'
kept=$(admin consume t | wc -l)
[ "$kept" -lt "$(wc -l <seen)" ] || fail 'nothing was compacted'
touch pending
echo "$(wc -l <seen) records, $kept after compaction; $(wc -l <pending) kills left a pending commit"
