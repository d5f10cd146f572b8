#!/bin/sh
# ctest: slow
# replay --verbatim from a cluster: the same bytes at the same offsets; a copy goes on where it
# ended, also after kill -9, after compaction of the source, and when that got partitions; offsets
# of groups come along. The cluster is a served directory, so that its files can be compared.
. "$(dirname "$0")/../common.sh"
need_librdkafka
unset SPOOL_DIR
golden=${SPOOL_GOLDEN_DIR:?the unpacked golden data}

# serve DIR: the address to $b.
serve() {
	: >address
	start spool serve -d "$1" --listen "127.0.0.1:${reserved_port-0}" -c log.retention.ms=-1 --print-address >address
	server=$pid
	eventually 30 grep -q BROKERS address
	read -r line <address
	b=${line#BROKERS=}
}
# clone TOPIC [OPTION..]
clone() {
	run spool replay -b "$b" --verbatim "$@"
}
# same DIR1 DIR2 TOPIC-P: the logs are the same bytes.
same() {
	cat "$1/$3"/*.log >one
	cat "$2/$3"/*.log >two
	cmp one two || fail "$3 is another log in $2 than in $1"
}

# What a broker wrote: every codec, append time, transactions, markers, compaction, a start of 40.
# Without the broker's own notes of transactions nobody ends the one that is open.
cp -R "$golden/data" data
rm -r data/__transaction_state-*
serve data
for topic in append-time codec-gzip codec-lz4 codec-none codec-snappy codec-zstd compacted \
	crc32-keys idempotent segments transactions trimmed; do
	clone "$topic" --to-dir copy
	expect_ok
	expect_out ''
	for folder in "data/$topic"-*; do
		same data copy "${folder#data/}"
	done
	for level in read_committed read_uncommitted; do
		spool consume -q -d data "$topic" -J --isolation-level $level >want
		spool consume -q -d copy "$topic" -J --isolation-level $level >got
		cmp want got || fail "$topic reads differently, $level"
	done
done
spool topics verify -q -d copy >out || fail 'verify finds something in the copy'
# Of an open transaction nothing: it may still be aborted.
clone hanging --to-dir copy
expect_status 0
expect_err_has 'hanging-0: a transaction is open at offset'
spool consume -q -d data hanging -J >want
spool consume -d copy hanging -J >got
cmp want got || fail 'hanging reads differently'
clone hanging --to-dir copy -q
expect_ok
# That it hides something is said by all who read.
spool consume -d data hanging >want 2>told
for command in consume 'consume -g g' 'consume --from 0' 'replay --speed max'; do
	# shellcheck disable=SC2086 # a command and its options
	run spool $command -b "$b" hanging
	expect_status 0
	cmp err told || fail "$command tells something else"
	cmp out want || fail "$command prints something else"
done
run spool consume -b "$b" hanging -c 1
expect_ok
kill "$server"
finish "$server" 20

# Configs, id and offsets come along; it goes on where it ended.
spool topics create -d "$D" t -p 2 -c segment.bytes=1048576 -c compression.type=zstd
seq 1 200000 | awk '{ print $1 % 1000 ":" $1 * 7919 % 1000003 "-" $1 }' >lines
spool produce -d "$D" t -K: --batch-bytes 16k --fsync never <lines
reserve_port
serve "$D"
again() {
	clone t --to-dir more
	expect_ok
	for p in "$D"/t-*; do
		same "$D" more "${p#"$D/"}"
	done
}
again
id() {
	awk '$1 == "topic" && $2 == "t" { print $3 }' "$1/spool.topics"
}
expect_eq "$(id "$D")" "$(id more)" 'the id of the copy'
grep -q '^topic t .*compression.type=zstd.*segment.bytes=1048576' more/spool.topics ||
	fail 'the configs were not copied'
find more -type f ! -name spool.state -exec cksum {} + | sort >before
again
find more -type f ! -name spool.state -exec cksum {} + | sort >after
cmp before after || fail 'a copy with nothing to do changed something'
head -n 1000 lines | spool produce -b "$b" t -K:
spool topics alter -b "$b" t -p 3
echo new | spool produce -b "$b" t -p 2
again
spool consume -b "$b" t -g g -c 1234 >first
spool groups export -b "$b" g >offsets
spool reset-offsets -d more -g g --from-file offsets --execute >out
expect_eq "$(cat offsets)" "$(spool groups export -d more g)" 'the offsets of the group'
spool consume -b "$b" t -g g | sort >want
spool consume -d more t -g g | sort | cmp - want || fail 'the group reads something else'

# Where all records are gone their offsets are not given again.
seq 5 | spool produce -b "$b" emptied
spool topics trim -b "$b" emptied -o end -y 2>trimming
clone emptied --to-dir more
expect_ok
echo 6 | spool produce -d more emptied
run spool consume -d more emptied -F '%o %v\n'
expect_out '5 6\n'

# Killed at any moment.
for after in 0.02 0.05 0.1 0.2 0.3; do
	start spool replay -b "$b" t --verbatim --to-dir killed
	sleep $after
	kill -9 "$pid" 2>/dev/null || true
	wait "$pid" 2>/dev/null || true
done
clone t --to-dir killed
expect_status 0
for p in 0 1 2; do
	same "$D" killed "t-$p"
done

# A window, another name, one partition.
clone t --to-dir part --to-topic part -p 1 -o 1000:2000
expect_ok
expect_eq 1000 "$(spool consume -d part part -c 1 -F %o)" 'the start of the part'
[ ! -e part/part-0 ] || fail 'a partition that was not asked for'

# Compaction of the source between two runs.
spool topics create -b "$b" c -c cleanup.policy=compact -c segment.bytes=1048576
compacted() {
	seq "$1" "$2" | awk '{ print $1 % 10 ":" $1 }' |
		spool produce -b "$b" c -K: --batch-bytes 2k -z none
}
compacted 1 60000
clone c --to-dir more
expect_ok
compacted 60001 120000
spool topics compact -d "$D" c >out 2>&1 || true
clone c --to-dir more
expect_ok
spool consume -b "$b" c -o -10 -F '%o %k %v\n' >want
spool consume -d more c -o -10 -F '%o %k %v\n' | cmp - want

# Another topic of that name is none that the copy goes on with.
spool topics delete -b "$b" t -y
spool topics create -b "$b" t
seq 1 5 | spool produce -b "$b" t
clone t --to-dir more
expect_status 4
expect_err_has 'needs an empty partition'

# What makes no sense, and what is not there; nothing is made for it.
for words in 't' 't --to-topic x' 't --to-bootstrap-server localhost:1' \
	't --to-dir none --resume f' 't --to-dir none -c 1' '__consumer_offsets --to-dir none'; do
	# shellcheck disable=SC2086 # a topic and options
	clone $words
	expect_status 2
done
clone nosuch --to-dir none
expect_status 3
clone t -p 7 --to-dir none
expect_status 3
run spool replay -b 127.0.0.1:1 t --verbatim --to-dir none
expect_status 7
run spool replay -b "$b" t --verbatim --to-dir none -X security.protocol=ssl
expect_status 7
expect_err_has 'closed the connection'
[ ! -e none ] || fail 'an error made a directory'
# A server that goes and comes back.
seq 6 400000 | spool produce -b "$b" t
start spool replay -b "$b" t --verbatim --to-dir back
copy=$pid
kill -9 "$server"
wait "$server" 2>/dev/null || true
start spool serve -d "$D" --listen "$b"
server=$pid
finish "$copy" 60
[ "$status" -eq 0 ] || [ "$status" -eq 7 ] || fail "the copy ended with $status"
answers() {
	spool topics list -b "$b" >out 2>&1
}
eventually 30 answers
clone t --to-dir back
expect_status 0
same "$D" back t-0
kill "$server"
finish "$server" 20
