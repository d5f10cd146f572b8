#!/bin/sh
# ctest: threads long slow
# replay -f: new topics and partitions, backups, the backlog, and errors that waiting cannot cure.
. "$(dirname "$0")/../common.sh"

# has WANT TOPIC OPTION..: the topic's values, joined by commas.
has() {
	want=$1
	shift
	[ "$(spool consume "$@" 2>/dev/null | paste -s -d ,)" = "$want" ]
}
stop() {
	kill "$forwarder"
	finish "$forwarder" 30
	expect_status 143
}
forward() {
	start spool replay -f "$@" 2>said
	forwarder=$pid
}
# refused 'TEXT' OPTION..
refused() {
	text=$1
	shift
	run spool replay "$@"
	expect_status 2
	expect_err_has "$text"
}

seq 2 | spool produce log-a
refused 'consume -f' log-a -f
refused 'full speed' log-a -f --to-dir x --speed 2
refused 'into themselves' --include 'log-.*' --to-dir "$D"
refused 'only one source' --include 'log-.*' --to-topic x --verbatim
refused 'without an end' log-a -f --to-dir x --verbatim --until 5
refused 'requires --resume' log-a --backlog
refused 'it ends at 2' log-a -f -o 10 --to-dir x --resume x.state
refused 'to-profile' log-a --to-dir x --to-profile p

# What appears later is forwarded whole, whatever -o says, and keeps its partition.
forward --include 'log-.*' -o end --to-dir copy --resume state
eventually 30 grep -qs '^source log-a' state
echo 3 | spool produce log-a
seq 2 | spool produce log-b
echo no | spool produce other
spool topics alter log-a -p 2 >/dev/null
echo 4 | spool produce log-a -p 1
eventually 30 has 1,2 log-b -d copy
eventually 30 has 4 log-a -d copy -p 1
has 3 log-a -d copy -p 0 || fail '-o end'
spool topics delete -y log-b
echo new | spool produce log-b
eventually 30 has 1,2,new log-b -d copy
grep -q "log-b' was created again" said || fail 'no notice of the new topic'
stop
expect_eq 'log-a log-b' "$(spool topics list -d copy | paste -s -d ' ')"

seq 5 9 | spool produce log-a -p 0
echo 1 | spool produce log-c
run spool replay --include 'log-.*' --resume state --backlog -J
expect_ok
expect_out '{"TOPIC":"log-a","PARTITION":0,"POSITION":3,"END":8,"BACKLOG":5,"LOST":0}
{"TOPIC":"log-a","PARTITION":1,"POSITION":1,"END":1,"BACKLOG":0,"LOST":0}
{"TOPIC":"log-b","PARTITION":0,"POSITION":1,"END":1,"BACKLOG":0,"LOST":0}
{"TOPIC":"log-c","PARTITION":0,"POSITION":0,"END":1,"BACKLOG":1,"LOST":0}\n'
spool topics trim -y log-a -p 0 -o 6 >/dev/null
forward --include 'log-.*' -o end --to-dir copy --resume state --progress always
eventually 30 has 3,8,9 log-a -d copy -p 0
eventually 30 has 1 log-c -d copy
eventually 30 grep -q 'backlog 0' said
grep -q 'log-a-0: offsets 3 to 5 were deleted' said || fail 'no notice of the loss'
stop

# The target is not read back, -c ends it, and the checkpoint is removed.
mkdir scratch
run env TMPDIR="$T/scratch" spool replay --include 'log-c|log-all' -f -c 1 --to-topic log-all
expect_status 0
expect_err_has 'without --resume'
expect_eq '' "$(ls scratch)"
has 1 log-all || fail '-c'
run spool replay log-c -f --to-dir idle --resume idle.state --timeout 100ms
expect_status 124

# A named topic that is deleted ends it.
forward log-c --to-dir idle --resume idle.state
echo 2 | spool produce log-c
eventually 30 has 1,2 log-c -d idle
spool topics delete -y log-c
finish "$forwarder" 30
expect_status 3

# A backup continues after records that retention removed first.
seq 3 | spool produce kept
forward kept --verbatim --to-dir backup
eventually 30 has 1,2,3 kept -d backup
echo 4 | spool produce kept --transaction
eventually 30 has 1,2,3,4 kept -d backup
stop
echo 5 | spool produce kept
echo 6 | spool produce kept
spool topics trim -y kept -o 6 >/dev/null
run spool replay kept --verbatim --to-dir backup --backlog
expect_out 'TOPIC  PARTITION  POSITION  END  BACKLOG  LOST\nkept   0          5         7    1        1\n'
forward kept --verbatim --to-dir backup
eventually 30 has 0,1,2,3,6 kept -d backup -F '%o\n'
stop
expect_file said 'spool: warning: kept-0: offsets 5 to 5 were deleted; reading starts at 6\n'

# A topic that was created again does not stop the backup of the others.
spool topics delete -y kept
echo new | spool produce kept
echo 1 | spool produce kept-too
run spool replay --include 'kept.*' --verbatim --to-dir backup
expect_status 4
expect_err_has 'a new directory'
has 1 kept-too -d backup || fail 'the other topic was not copied'

# A file of another target is refused before anything is created.
run spool replay log-a --speed max --to-dir copy --resume state --to-topic typo
expect_status 4
run spool consume typo -d copy
expect_status 3

need_librdkafka
serve_cluster remote

# A backup of a cluster gains partitions and topics.
echo 1 | spool produce far-a -b "$b"
forward --include 'far-.*' -b "$b" --verbatim --to-dir backup
eventually 30 has 1 far-a -d backup
spool topics alter far-a -p 2 -b "$b" >/dev/null
echo 2 | spool produce far-a -p 1 -b "$b"
eventually 30 has 2 far-a -d backup -p 1
echo 3 | spool produce far-b -b "$b"
eventually 30 has 3 far-b -d backup
stop

# More topics than the native client takes, and a target that is named by a profile.
printf '[prod]\nbootstrap.servers=%s\n' "$b" >profiles
for n in 1 2 3 4 5 6 7 8; do echo "$n" | spool produce "many-$n" -d "$D"; done
forward --include 'many-.*' -d "$D" --resume many.state --to-command-config profiles --to-profile prod
eventually 30 has 8 many-8 -b "$b"
echo 9 | spool produce many-9 -d "$D"
spool topics alter many-1 -p 2 -d "$D" >/dev/null
echo 10 | spool produce many-1 -p 1 -d "$D"
eventually 30 has 9 many-9 -b "$b"
eventually 30 has 10 many-1 -b "$b" -p 1
stop
expect_eq 10 "$(spool consume --include 'many-.*' -b "$b" | wc -l)"
expect_file said ''

# A checkpoint just before a record, which is looked for at every 256th, does not cover it.
seq 255 | spool produce slow -d "$D"
forward slow -d "$D" --resume slow.state --to-bootstrap-server "$b"
settled() {
	grep -qs "^count $1\$" slow.state && ! grep -q '^open' slow.state
}
eventually 30 settled 255
echo 256 | spool produce slow -d "$D"
eventually 30 settled 256
eventually 30 has "$(seq -s , 256)" slow -b "$b"
stop

# A target gains only the partitions that are needed.
spool topics create narrow -d "$D" -p 4
spool topics create narrow -b "$b"
for _ in 1 2; do
	run spool replay narrow -d "$D" -f -p 0 --partitions keep --resume narrow.state \
		--to-bootstrap-server "$b" --timeout 500ms
	expect_status 124
done
run spool consume narrow -b "$b" -p 1
expect_status 3

# The records before an oversized one arrive, and the next run continues with it.
spool topics create big -b "$b" -c max.message.bytes=1000
{
	echo small
	noise 1500 | base64 -w 0
	echo
} | spool produce big -d "$D"
run spool replay big -d "$D" -f --resume big.state --to-bootstrap-server "$b"
expect_status 5
expect_err_has 'big-0, offset 1: a record of 2000 bytes'
eventually 30 has small big -b "$b"
spool topics alter big -b "$b" -c max.message.bytes=9000 >/dev/null
spool replay big -d "$D" -f -c 2 --resume big.state --to-bootstrap-server "$b"
eventually 30 has 5,2000 big -b "$b" -F '%S\n'

# A target that was created again lacks what the file counts as forwarded.
spool topics delete -y big -b "$b"
run spool replay big -d "$D" -f --resume big.state --to-bootstrap-server "$b"
expect_status 4
expect_err_has "the job's topic was never"

# --timeout also limits an outage, and without -f none is waited for at the start.
echo 1 >input
spool produce loaded input -b "$b" --resume loaded.state
kill "$server"
finish "$server" 30
run spool replay big -d "$D" -f --resume gone.state --to-bootstrap-server "$b" --timeout 300ms
expect_status 7
run spool produce loaded input -b "$b" --resume loaded.state
expect_status 7
