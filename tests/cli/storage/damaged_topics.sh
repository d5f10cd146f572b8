#!/bin/sh
# A list of topics that does not read: every command says so, and what to do; repair makes it anew
# from the folders, and keeps what it was.
. "$(dirname "$0")/../common.sh"

spool topics create events -p 3 -c retention.ms=3600000
spool topics create empty
spool topics create state -c cleanup.policy=compact
printf 'a\nb\n' | spool produce events -p 0
printf 'k:v\n' | spool produce state -K:
spool consume events -g g -c 1 >out
id=$(spool topics describe events --format jsonl | jq -r 'select(.topic_id).topic_id' | head -n 1)
sed 's/3600000/360000x/' "$D/spool.topics" >damaged
cp damaged "$D/spool.topics"

for call in 'topics list' 'topics create more' 'consume events' 'produce events --value x' \
	'groups describe g' 'topics delete events -y' 'topics verify'; do
	# shellcheck disable=SC2086
	run spool $call
	expect_status 6
	cat out >>err
	expect_err_has spool.topics 'spool topics repair'
done

find "$D" -type f -exec cksum {} + | sort >before
run spool topics repair
expect_status 0
expect_err_has 'nothing was changed'
grep -q "topic events with 3 partitions, id $id; its configs are not known" out ||
	fail 'events is not planned'
find "$D" -type f -exec cksum {} + | sort >after
cmp before after || fail 'a dry run changed a file'

run spool topics repair -y
expect_status 0
expect_err_has 'the topic configs were lost' spool.bad-spool.topics-1
cmp damaged "$D/spool.bad-spool.topics-1" || fail 'the damaged file is not kept'
run spool topics list
expect_ok
expect_out 'events\nstate\n'
run spool topics describe events --format jsonl
expect_ok
expect_eq "$id" "$(jq -r 'select(.topic_id).topic_id' out | head -n 1)" 'the id'
expect_eq 3 "$(wc -l <out)" 'partitions'
run spool consume events -g g
expect_ok
expect_out 'b\n'
printf 'c\n' | spool produce events -p 2
run spool topics alter events -c retention.ms=3600000
expect_plan
run spool topics verify
expect_status 0
run spool topics repair -y
expect_ok
expect_out ''

# Cut off, and with a server in the directory.
head -c 40 "$D/spool.topics" >short
start spool serve --listen 127.0.0.1:0 --print-address >address
eventually 10 grep -q BROKERS address
cp short "$D/spool.topics"
run spool topics repair -y
expect_status 4
kill "$pid"
finish "$pid" 20
run spool serve --listen 127.0.0.1:0
expect_status 6
expect_err_has 'spool topics repair'
run spool topics repair -y
expect_status 0
expect_eq 3 "$(records events)" 'records'
