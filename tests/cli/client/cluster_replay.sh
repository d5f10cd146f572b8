#!/bin/sh
# ctest: slow
# replay between directories and clusters, both ways: the same records in the same partitions, with
# the same options. The cluster is a served directory.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster served

cat >records <<'E2'
{"topic":"t","partition":0,"offset":0,"timestamp":1767225600000,"timestamp_type":"create","key":"a","value":"1","headers":[["h","x"],["h",null],["h","y"]]}
{"topic":"t","partition":1,"offset":0,"timestamp":1767225600010,"timestamp_type":"create","key":null,"value":"2","headers":[]}
{"topic":"t","partition":0,"offset":1,"timestamp":1767225600020,"timestamp_type":"create","key":"b","value":null,"headers":[]}
{"topic":"t","partition":2,"offset":0,"timestamp":1767225600030,"timestamp_type":"create","key":{"base64":"/w=="},"value":"","headers":[]}
{"topic":"t","partition":1,"offset":1,"timestamp":1767225600040,"timestamp_type":"create","key":"a","value":"5","headers":[]}
E2
spool topics create -d "$D" t -p 3 -c max.message.bytes=2000000
spool produce -d "$D" t -J <records

# There: all of a record stays, and the topic that is made is like the source.
run spool replay -d "$D" t --to-bootstrap-server "$b"
expect_ok
expect_out ''
# Within a partition in order, and merged by time.
run spool replay -b "$b" t -J
expect_ok
cmp out records || fail 'printed differently'
spool topics describe -b "$b" t >out
grep -q 'PARTITIONS: 3 .*max.message.bytes=2000000,retention.ms=-1' out || fail 'the configs'
# And back.
run spool replay -b "$b" t --to-dir back --speed max
expect_ok
spool replay -d back t -J | cmp - records || fail 'the way back'
# On the same cluster, and to another name there.
run spool replay -b "$b" t --to-topic copy --speed 100
expect_ok
spool replay -b "$b" copy -J | sed 's/"copy"/"t"/' | cmp - records || fail 'the copy'
run spool replay -b "$b" t --to-topic t
expect_status 2
expect_err_has 'into itself'
run spool replay -b "$b" t --to-bootstrap-server "$b"
expect_status 2
expect_err_has 'into itself'
# Nor through the server of its directory.
run spool replay -d served t --to-bootstrap-server "localhost:${b##*:}"
expect_status 2
expect_err_has 'into itself'
run spool replay -b "$b" t --to-dir served
expect_status 2
expect_err_has 'into itself'
expect_eq 5 "$(spool consume -b "$b" t | wc -l)" 'records after replays into itself'

# Windows, filters, partitions: the same from a cluster as from a directory.
for options in '-o 1:' '-o 0=1 -p 0,2' '--from @1767225600010 --until @1767225600040' '-c 2' \
	'--key a*' '--grep [25]' '--header h=y' '-o end' '-c 0' '-o :1'; do
	# shellcheck disable=SC2086 # options and their values
	spool replay -d "$D" t -J --speed max $options >want
	# shellcheck disable=SC2086
	run spool replay -b "$b" t -J --speed max $options
	expect_ok
	cmp out want || fail "$options"
done
# The records are old: the default retention of a server would take them.
spool topics create -b "$b" two -p 2 -c retention.ms=-1
run spool replay -d "$D" t --to-bootstrap-server "$b" --to-topic two --origin-headers --speed max
expect_ok
run spool replay -d "$D" t --to-dir near --to-topic two --partitions hash --speed max
expect_eq 1 "$(spool consume -b "$b" two --key a -F '%p\n' | sort -u | wc -l)" 'partitions of a'
run spool consume -b "$b" two --key b -F '%h\n'
expect_out "$(printf %s 'spool.origin.topic=t,spool.origin.partition=0,spool.origin.offset=1,' \
	'spool.origin.timestamp=1767225600020')\n"
run spool replay -d "$D" t --to-bootstrap-server "$b" --to-topic two --partitions keep
expect_status 3
expect_err_has "topic 'two' has no partition 2"

# Many records, many at a time.
seq 1 200000 | spool produce -d "$D" many
run spool replay -d "$D" many --to-bootstrap-server "$b" --speed max
expect_ok
run spool replay -b "$b" many --to-dir back --speed max
expect_ok
spool consume -d back many | cmp - "$(seq 1 200000 >lines && echo lines)"

# Too long for the target: what was before it is stored.
spool topics create -b "$b" small -c max.message.bytes=300
{
	echo short
	noise 600 | base64 -w 0
	echo
} | spool produce -d "$D" long
run spool replay -d "$D" long --to-bootstrap-server "$b" --to-topic small --speed max
expect_status 5
expect_err_has 'long-0, offset 1' 'max.message.bytes'
run spool consume -b "$b" small
expect_out 'short\n'

# --resume: what is new, and nothing twice; into a cluster, and out of it.
seq 1 10 | spool produce -d "$D" new
there() {
	run spool replay -d "$D" new --to-bootstrap-server "$b" --resume there --speed max
	expect_ok
	expect_eq "$(spool consume -d "$D" new)" "$(spool consume -b "$b" new)" 'resumed there'
}
there
there
seq 11 20 | spool produce -d "$D" new
there
here() {
	run spool replay -b "$b" new --to-dir here --resume here.resume --speed max
	expect_ok
	expect_eq "$(spool consume -d "$D" new)" "$(spool consume -d here new)" 'resumed here'
}
here
echo 21 | spool produce -d "$D" new
there
here
here
run spool replay -d "$D" new --to-dir near --resume there
expect_status 4
expect_err_has 'writes to a cluster, not a directory'
run spool replay -d "$D" new --to-bootstrap-server "$b" --resume here.resume
expect_status 4
expect_err_has 'writes to a directory, not a cluster'

# What was trimmed meanwhile is said, and does not come.
seq 5 | spool produce -b "$b" trimmed
spool replay -b "$b" trimmed --to-topic rest --resume rest --speed max
seq 6 10 | spool produce -b "$b" trimmed
spool topics trim -b "$b" trimmed -o 8 -y 2>trimming
run spool replay -b "$b" trimmed --to-topic rest --resume rest --speed max
expect_status 1
expect_err_has 'spool: warning: trimmed-0: offsets 5 to 7 were deleted; reading starts at 8' 'the next run goes on'
run spool consume -b "$b" rest
expect_out '1\n2\n3\n4\n5\n9\n10\n'

# And what is trimmed while it is read, by who reads far ahead of a slow output.
noise 45000000 | base64 -w 999 >big
spool produce -b "$b" gone -z none --config-topic segment.bytes=1048576 <big
mkfifo slow
exec 5<>slow # opening one end waits for the other
start spool replay -b "$b" gone --speed max >slow 2>slow.err 5>&-
reader=$pid
exec 4<slow 5>&-
head -c 1000 <&4 >first
run spool topics trim -b "$b" gone -o -10 -y
expect_status 0
cat <&4 >rest
exec 4<&-
finish "$reader" 30
expect_status 1
missed=$(sed -n 's/^spool: warning: gone-0: \([0-9]*\) records were deleted before they were read, from .*/\1/p' slow.err)
expect_eq "$(wc -l <big)" $(($(cat first rest | wc -l) + missed)) 'read and missed'
[ "$missed" -gt 0 ] || fail 'nothing was missed'

# A topic whose id could not be asked is the one that was noted, before and after.
for option in '-X broker.address.family=v4' '' '-X socket.max.fails=1' ''; do
	# shellcheck disable=SC2086 # an option and its value
	run spool replay -b "$b" rest --to-dir here --resume noted --speed max $option
	expect_ok
done
run spool consume -d here rest
expect_out '1\n2\n3\n4\n5\n9\n10\n'
spool topics delete -b "$b" rest -y
seq 9 | spool produce -b "$b" rest
run spool replay -b "$b" rest --to-dir here --resume noted --speed max
expect_status 4
expect_err_has "a different topic named 'rest'"

# A compacted topic takes no record without a key.
spool topics create -b "$b" keyed -c cleanup.policy=compact
run spool replay -b "$b" new --to-topic keyed --speed max
expect_status 5
expect_err_has "new-0, offset 0: the record has no key, but topic 'keyed' is compacted"

# What is not there, and what makes no sense.
run spool replay -b "$b" nosuch --to-dir none
expect_status 3
run spool replay -d "$D" t --to-bootstrap-server 127.0.0.1:1
expect_status 7
for words in '--to-dir x --to-bootstrap-server y' '--to-bootstrap-server=' '--resume f' \
	'--skip-damaged' '--to-topic x -J'; do
	# shellcheck disable=SC2086 # options and their values
	run spool replay -b "$b" t $words
	expect_status 2
done
[ ! -e none ] || fail 'an error made a directory'

# Names for the completion; nothing where nobody answers, and soon.
# offers WANTED WORD..: within the 300 ms that there are, at least now and then.
offers() {
	offered_want=$1
	shift
	offered() {
		spool __complete all "$@" '' >out 2>err && [ ! -s err ] &&
			printf %b "$offered_want" | cmp -s - out
	}
	eventually 20 offered "$@"
}
offers 'copy\ngone\nkeyed\nmany\nnew\nrest\nsmall\nt\ntrimmed\ntwo\n' replay -b "$b"
spool consume -b "$b" t -g readers >out
offers 'readers\n' consume -b "$b" -g
offers '0\n1\n2\n' consume -b "$b" t -p
run spool __complete all consume -b 127.0.0.1:1 ''
expect_ok
expect_out ''
freeze "$server"
run timeout 30 spool __complete all consume -b "$b" ''
kill -CONT "$server"
expect_ok
expect_out ''
kill "$server"
finish "$server" 20
