#!/bin/sh
# ctest: slow
# consume -f from a cluster, and a topic that is deleted, and made again at once: as in a directory.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster "$D"

# begin N OPTION..: a reader of `t`, which has five records then.
begin() {
	n=$1
	shift
	start spool consume -b "$b" t -f "$@" >"shown$n" 2>"said$n"
	readers="$readers $pid"
}
# begin_all OPTION..: one of each kind.
begin_all() {
	readers=
	spool topics create -b "$b" t
	seq 5 | spool produce -b "$b" t
	begin 1 "$@"
	begin 2 "$@" -g "member$#"
	begin 3 "$@" -g "static$#" -p 0
	begin 4 "$@" --offsets-file "offsets$#"
	begin 5 "$@" --exec cat
	for n in 1 2 3 4 5; do eventually 30 lines "shown$n" 5; done
}

# The new one is read from its start, also when it has less than was read, and what it got later.
begin_all --retry
spool topics delete -b "$b" t -y 2>deleting
spool topics create -b "$b" t
seq 11 13 | spool produce -b "$b" t
for n in 1 2 3 4 5; do eventually 30 lines "shown$n" 8; done
seq 14 20 | spool produce -b "$b" t
for n in 1 2 3 4 5; do
	eventually 30 lines "shown$n" 15
	expect_file "shown$n" "$(seq -s '\n' 5)\n$(seq -s '\n' 11 20)\n"
	expect_file "said$n" "spool: topic 't' was deleted\n"
done
# And one that comes later. That it has more than was read hides nothing.
spool topics delete -b "$b" t -y 2>deleting
for n in 1 2 3 4 5; do eventually 30 lines "said$n" 2; done
seq 101 150 | spool produce -b "$b" t
for n in 1 2 3 4 5; do
	eventually 30 lines "shown$n" 65
	tail -n 50 "shown$n" | cmp - "$(seq 101 150 >want && echo want)"
done
# TERM ends them, though librdkafka may not come to its end then.
for reader in $readers; do
	kill -TERM "$reader"
	finish "$reader" 20
	expect_status 143
done
spool topics delete -b "$b" t -y 2>deleting

# A reader through librdkafka also starts the new topic over, and keeps its place in another one.
echo old | spool produce -b "$b" t
echo before | spool produce -b "$b" other
begin 6 other --retry -X broker.address.family=v4 # the native client has no such property
eventually 30 lines shown6 2
spool topics delete -b "$b" t -y 2>deleting
eventually 30 grep -q "topic 't' was deleted" said6
echo new | spool produce -b "$b" t
echo after | spool produce -b "$b" other
eventually 30 lines shown6 4
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq 'after before new old' "$(sort shown6 | xargs)"
spool topics delete -b "$b" t other -y 2>deleting

# Without --retry the deletion is the end.
begin_all
spool topics delete -b "$b" t -y 2>deleting
for reader in $readers; do
	finish "$reader" 20
	expect_status 3
done
for n in 1 2 3 4 5; do
	expect_file "shown$n" '1\n2\n3\n4\n5\n'
	expect_file "said$n" "spool: topic 't' was deleted\n"
done

# What was acknowledged of the old one says nothing of the new one.
spool topics create -b "$b" t
seq 5 | spool produce -b "$b" t
mkfifo said
exec 8<>said
begin 1 --retry -g acks --ack-fd 8
eventually 30 lines shown1 5
echo 't 0 3' >&8
until [ "$(spool groups export -b "$b" acks 2>&1)" = t,0,4 ]; do sleep 0.1; done
spool topics delete -b "$b" t -y 2>deleting
eventually 30 lines said1 1
seq 2 | spool produce -b "$b" t
eventually 30 lines shown1 7
echo 't 0 4' >&8 # late
eventually 30 unread 8 0
eventually 30 idle "$pid"
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
exec 8>&-
expect_eq t,0,0 "$(spool groups export -b "$b" acks)" committed
spool topics delete -b "$b" t -y 2>deleting

# What is trimmed before it is read is passed over.
spool topics create -b "$b" t
seq 5 | spool produce -b "$b" t
begin 1 -g trimmed
eventually 30 lines shown1 5
freeze "$pid"
for n in 6 7 8 9; do echo "$n" | spool produce -b "$b" t; done
spool topics trim -b "$b" t -o 8 -y 2>trimming
kill -CONT "$pid"
eventually 30 grep -qx 9 shown1
expect_eq 'spool: warning: t-0: N records were deleted before they were read' "$(sed 's/[23] records/N records/; s/, from offset [0-9]*$//' said1)"
kill -TERM "$pid"
finish "$pid" 20
expect_status 143

kill "$server"
finish "$server" 20
