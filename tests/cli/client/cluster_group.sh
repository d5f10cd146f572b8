#!/bin/sh
# ctest: threads long slow
# consume with offsets that are kept, on a cluster: as in a directory.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster "$D"

# Who joins after a member that died gets its partitions when that one's time is up.
seq 3 | spool produce -b "$b" dead
start spool consume -b "$b" dead -f -g dead -X session.timeout.ms=36000 >shown
eventually 30 lines shown 3
committed_before() {
	[ "$(spool groups export -b "$b" dead 2>&1)" = dead,0,3 ]
}
eventually 30 committed_before
kill -9 "$pid"
wait "$pid" 2>/dev/null || true
echo 4 | spool produce -b "$b" dead
start spool consume -b "$b" dead -g dead >after_dead
after_dead=$pid

# A group that shares out in steps. Who joins takes over without a record twice, or none.
steps='-X partition.assignment.strategy=cooperative-sticky'
spool topics create -b "$b" steps -p 4
seq 8 | spool produce -b "$b" steps --partitioner rr
# shellcheck disable=SC2086  # words are meant
start spool consume -b "$b" steps -f -g steps $steps >steps1
first=$pid
eventually 30 lines steps1 8
# shellcheck disable=SC2086
start spool consume -b "$b" steps -f -g steps $steps >steps2
shared_out() {
	spool groups describe -b "$b" steps --format jsonl >out 2>err
	[ "$(grep -o 'spool-[^"]*' out | sort -u | wc -l)" -eq 2 ]
}
eventually 30 shared_out
seq 9 1000 | spool produce -b "$b" steps --partitioner rr
all_steps() {
	[ "$(cat steps1 steps2 | wc -l)" -ge 1000 ]
}
eventually 30 all_steps
[ -s steps2 ] || fail 'the second member got nothing'
for reader in $first $pid; do
	kill -TERM "$reader"
	finish "$reader" 20
	expect_status 143
done
seq 1000 >want
sort -n steps1 steps2 | cmp - want || fail 'not each record once'
# shellcheck disable=SC2086
run spool consume -b "$b" steps -g steps $steps
expect_ok
expect_out ''

# A reader that exits ends it: its last read is not committed, and the group has no member.
yes "$(printf '%099d' 1)" | head -n 10000 | spool produce -b "$b" left
env --default-signal=PIPE spool consume -b "$b" left -g left 2>left.err | head -c 200 >taken
member_left() {
	spool groups describe -b "$b" left >out 2>err
	! grep -q 'spool-' out && [ "$(spool groups export -b "$b" left)" = left,0,0 ]
}
eventually 20 member_left
grep -q "warning: .* group 'left' has not moved" left.err || fail 'the early exit is not reported'

# A file of offsets knows a topic that was made again under its name.
seq 5 | spool produce -b "$b" n
run spool consume -b "$b" n --offsets-file f
expect_ok
spool topics delete -b "$b" n -y 2>deleting
seq 101 110 | spool produce -b "$b" n
run spool consume -b "$b" n --offsets-file f
expect_ok
expect_out "$(seq -s '\n' 101 110)\n"

# More partitions than commands at a time.
seq 34 >want
spool produce -b "$b" wide --partitions 17 --partitioner rr <want
for how in '' '-c 34'; do
	# shellcheck disable=SC2086  # words are meant
	run timeout 60 spool consume -b "$b" wide --exec cat --batch 10 $how
	expect_ok
	sort -n out | cmp - want || fail "not each record once: $how"
done

# Reads two of three records, and comes back for a part of the last one.
take_two() {
	head -c 200 <&7 >taken
	eventually 30 unread 7 100
	head -c 50 <&7 >taken
}
# --commit end commits all that is printed, even if the pipe's reader has not taken it. After a
# signal it commits what the reader has come back after.
printf '%099d\n' 1 2 3 | spool produce -b "$b" end
mkfifo pipe
exec 7<>pipe
run sh -c 'spool consume -b "$1" end -g untaken --commit end >pipe' sh "$b"
expect_ok
head -c 300 <&7 >taken
expect_eq 'end,0,3' "$(spool groups export -b "$b" untaken)" 'committed'
start spool consume -b "$b" end -f -g taken --commit end >pipe
take_two
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq 'end,0,2' "$(spool groups export -b "$b" taken)" 'committed'
exec 7>&-
start spool consume -b "$b" end -f -g file --commit end >shown
eventually 30 lines shown 3
expect_eq '' "$(spool groups export -b "$b" file 2>/dev/null)" 'committed before the end'
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq 'end,0,3' "$(spool groups export -b "$b" file)" 'committed'

# Where nothing is committed nobody sees what others have read, and waits for it.
seq 4000 | spool produce -b "$b" never --partitions 4 --partitioner rr
spool consume -b "$b" never -g never --commit never --offsets-file unwritten >one &
one=$!
spool consume -b "$b" never -g never --commit never --offsets-file unwritten >two &
other=$!
pids="$pids $one $other"
finish "$one" 30
expect_status 0
finish "$other" 30
expect_status 0
seq 4000 >want
sort -nu one two | cmp - want || fail 'not each record'

# TERM ends it, though the server does not take the commit, which is said.
spool consume -b "$b" end -f -g stopped >pipe 2>said &
reader=$!
pids="$pids $reader"
exec 7<pipe
take_two
eventually 30 sh -c "spool groups export -b $b stopped 2>/dev/null | grep -q ',[1-9][0-9]*\$'"
eventually 30 idle "$reader"
freeze "$server"
head -c 50 <&7 >taken
sleep 0.5
kill -TERM "$reader"
finish "$reader" 30
expect_status 7
expect_file said 'spool: cannot commit: Timed out\n'
kill -CONT "$server"
exec 7<&-

finish "$after_dead" 60
expect_status 0
expect_file after_dead '4\n'

kill "$server"
finish "$server" 20
