#!/bin/sh
# ctest: slow
# Followers of a broker whose topic is restored, and passes their position, while it is stopped.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

stop_broker() {
	kill "$server"
	finish "$server" 30
}
start_broker() {
	start spool serve -d "$D" --listen "$b"
	server=$pid
}
all_have() {
	[ "$(cat seen)" = "$(seq "$1")" ] && [ "$(spool consume t -d copy 2>err)" = "$(seq "$1")" ]
}

seq 3 | spool produce t
spool topics backup backup
serve_cluster "$D"
start spool consume t -b "$b" -f >seen 2>consume.err
consumer=$pid
start spool replay t -b "$b" -f --speed max --to-dir copy 2>replay.err
replayer=$pid
eventually 30 all_have 3

# A restart alone is no loss.
stop_broker
seq 4 6 | spool produce t -d "$D"
start_broker
eventually 60 all_have 6

stop_broker
spool topics delete t -d "$D" -y
spool topics restore backup t -d "$D" >/dev/null 2>&1
seq 11 19 | spool produce t -d "$D"
start_broker
for follower in "$consumer" "$replayer"; do
	finish "$follower" 60
	[ "$status" != 0 ] || fail 'a follower has not noticed the restore'
done
expect_eq 2 "$(grep -l 'has lost records' consume.err replay.err | wc -l)"
all_have 6 || fail 'records after the gap were delivered'

# The results of a group are deleted.
for place in "-d$D" "-b$b"; do
	spool groups delete g "$place" --if-exists -q
	run spool consume t "$place" -g g --to results
	expect_status 0
	spool topics delete results "$place" -y
	echo new | spool produce t "$place"
	run spool consume t "$place" -g g --to results
	expect_status 4
	expect_err_has "'results', which was deleted since"
	spool reset-offsets "$place" -g g --all-topics --to-current --execute >/dev/null
	run spool consume t "$place" -g g --to results
	expect_ok
	spool topics delete results "$place" -y
done

# A stage that only resets have placed has lost nothing, until it has committed by itself.
for place in "-d$D" "-b$b"; do
	for offset in 1 2; do
		for group in placed sink; do
			spool reset-offsets "$place" -g "$group" -t t --to-offset "$offset" --execute >/dev/null 2>&1
		done
	done
	run spool consume t "$place" -g sink --offsets-from true --exec cat
	expect_ok
	set -- spool consume t "$place" -g placed -J --to late --state late.state --dead-letter failed --exec cat -q
	run "$@"
	expect_ok
	spool topics delete late late.state "$place" -y
	echo new | spool produce t "$place"
	run "$@"
	expect_status 4
	expect_err_has "'late', which was deleted since"
	spool groups delete placed sink "$place" -q
done
stop_broker

# A group that is at the start of a trimmed topic computes all that it can.
spool topics trim t -d "$D" -o 2 -y -q
spool reset-offsets -d "$D" -g g -t t --to-earliest --execute >/dev/null 2>&1
run spool consume t -d "$D" -g g --to results
expect_ok

# The source has kept nothing of what the group has processed.
echo 20 | spool produce t -d "$D"
spool consume t -d "$D" -g g --to results
spool topics trim t -d "$D" -o end -y -q
spool topics delete results -d "$D" -y
run spool consume t -d "$D" -g g --to results
expect_status 4
expect_err_has "'results', which was deleted since"
