#!/bin/sh
# On Apache Kafka, --to-table and --to-file store each record once through kills and a rebalance. The
# broker keeps their marks, Kafka's own tool resets them, and a recreated topic is noticed.
. "$(dirname "$0")/common.sh"

need_broker
# shellcheck disable=SC2119  # a new cluster
kafka_start
export SPOOL_BOOTSTRAP_SERVER="$broker"
unset SPOOL_DIR

sql() {
	sqlite3 -cmd '.timeout 60000' shop.db "$1"
}
feed() {
	seq "$1" "$2" | sed 's/.*/{"n":&}/' | spool produce t --key-from .n --transaction
}
# has ROWS LINES
has() {
	[ "$(sql 'select count(*) from t')" -ge "$1" ] && [ "$(cat files/all.* 2>/dev/null | wc -l)" -ge "$2" ]
}
has_dead_letters() {
	[ "$(spool consume bad | sort -u | wc -l)" -eq "$1" ]
}
table='consume t -g table --to-table t --db shop.db --dead-letter bad -q'
files='consume t -g files --to-file files/all'
sql 'create table t (n integer check (n % 100 <> 0))'
spool topics create t -p 3
eventually 30 spool consume t

# shellcheck disable=SC2086  # lists of words
for round in 1 2 3; do
	workers=
	for job in "$table" "$table" "$files" "$files"; do
		"$SPOOL" $job -f --linger 50ms -X session.timeout.ms=6000 &
		workers="$workers $!"
	done
	feed $((round * 1000 - 999)) $((round * 1000 - 500))
	eventually 90 has $((round * 990 - 495)) $((round * 1000 - 500))
	feed $((round * 1000 - 499)) $((round * 1000))
	kill -KILL $workers
	wait $workers 2>/dev/null || true
done
# shellcheck disable=SC2086
{
	spool $table
	spool $files
}
expect_eq '2970|2970' "$(sql 'select count(*), count(distinct n) from t')" rows
# A killed worker's transaction hides later dead letters until it times out.
eventually 90 has_dead_letters 30
expect_eq '3000 3000' "$(cat files/all.* | wc -l) $(sort -u files/all.* | wc -l)" lines
spool groups list -l | grep -q 'table "t"' || fail 'the group does not show its table'

# refused WORDS: the job of the table exits with status 4, and says them.
refused() {
	code=0
	# shellcheck disable=SC2086
	spool $table 2>said || code=$?
	expect_eq 4 "$code" 'the status'
	grep -q "$1" said || fail "no '$1' in: $(cat said)"
}
kafka org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server "$broker" \
	--group table --topic t --reset-offsets --to-earliest --execute >out
refused 'would double'
sql 'delete from t'
# shellcheck disable=SC2086
spool $table
expect_eq '2970|2970' "$(sql 'select count(*), count(distinct n) from t')" 'rows after the reset'

spool topics delete t --yes
eventually 30 spool topics create t -p 3
feed 5001 9000
refused 'another log'
