#!/bin/sh
# On Apache Kafka, a stage over two topics stores exact totals and drops duplicates, through a kill
# and a restart of the broker. Another job keeps them in a PostgreSQL table.
. "$(dirname "$0")/common.sh"

need_broker
kafka_start
export SPOOL_BOOTSTRAP_SERVER="$broker" TZ=UTC
unset SPOOL_DIR

# feed FIRST: 100 orders of 0.1 for each of two shops. Each id comes twice.
feed() {
	for topic in web app; do
		seq "$1" $(($1 + 99)) | awk '{ printf "{\"id\":%d,\"shop\":%d,\"eur\":0.1}\n", $1, $1 % 2 }' |
			spool produce $topic --partitioner rr
	done
}
sums() {
	spool consume sums --last-per-key --jq .value.sum 2>/dev/null | xargs
}
has_sums() {
	[ "$(sums)" = "$1" ]
}
total() {
	exec spool consume web app -g sums -X group.instance.id=one --by .shop --stats .eur --to sums "$@"
}
drop_duplicates() {
	spool consume web app -g once --unique .id --within 1d --jq .id --to once
}

spool topics create web app -p 3
feed 1
total -f &
stage=$!
eventually 60 has_sums '10 10'
drop_duplicates
feed 101
kill -9 "$stage"
wait "$stage" || true
kafka_stop
kafka_start --keep
feed 151
(total)
drop_duplicates
expect_eq '30 30' "$(sums)" 'the sums'
expect_eq "$(seq 250 | xargs)" "$(spool consume once | sort -n | xargs)" 'the ids'
for topic in sums sums.state; do
	spool topics describe $topic | grep -q 'cleanup.policy.*compact' || fail "$topic is not compacted"
done
PYTHONPATH=${script%/*}/../support python3 -B - <<'END'
import subprocess
from postgres import postgres

job = ("spool consume web app -g report --by .shop --sum .eur --p50 .id --distinct .id "
       "--to-table report --db postgresql://")
more = """echo '{"id":251,"shop":1,"eur":1}' | spool produce web"""
with postgres():
    subprocess.run(f"{job} && {more} && {job}", shell=True, check=True)
    rows = subprocess.check_output(["psql", "-XAtc", "select * from report order by shop"], text=True)
assert rows == "0|300|30|150|125\n1|301|31|151|126\n", rows
END
