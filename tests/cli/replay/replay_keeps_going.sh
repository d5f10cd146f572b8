#!/bin/sh
# ctest: slow
# A repeated verbatim copy after gaps, deleted and rewound groups; compaction during a copy or dump.
. "$(dirname "$0")/../common.sh"
need_librdkafka

copy() {
	run spool replay t --verbatim --to-dir copy "$@"
}
copied() {
	expect_eq "$1" "$(spool consume -d copy t | xargs)"
}
add() {
	seq "$1" "$2" | spool produce t
}
place() {
	spool reset-offsets -g g -t t --execute --to-offset "$@" >/dev/null 2>&1
}
placed() {
	expect_eq "t,0,$1" "$(spool groups export g -d copy)"
}

add 0 3
run spool replay one two --verbatim --to-dir copy
expect_status 3
expect_err_has "'one'" "'two'"
place 3
copy --groups gone,g
expect_status 3
expect_err_has "'gone'"
copied '0 1 2 3'
placed 3
cmp copy/spool.copied-offsets "$(dirname "$script")/copy_v1.copied-offsets"

# A rewind is followed until the group is moved in the copy.
place 1
copy --groups g
expect_ok
placed 1
place 2 -d copy
place 0
copy --groups g
expect_err_has 'keeps offset 2'
placed 2

# A gap is reported once, whether or not records follow it.
add 4 5
add 6 7
spool topics trim t -o 6 -y -q
copy --strict
expect_status 4
copied '0 1 2 3'
for start in 6 10; do
	copy
	expect_status 4
	expect_err_has "the source starts at $start"
	copy
	expect_ok
	copied '0 1 2 3 6 7'
	add $((start / 2 + 5)) $((start / 2 + 6))
	spool topics trim t -o 10 -y -q
done
copy
expect_ok
copied '0 1 2 3 6 7 10 11'
spool topics verify -q -d copy

# Copying back cannot undo the trims, but the hint saves the records.
run spool replay t -d copy --verbatim --to-dir "$D"
expect_err_has 'cannot bring back offsets 0 to 9'
eval "$(sed -n 's/.*run: //p' err)"
expect_eq '0 1 2 3 6 7' "$(spool consume t-earlier | xargs)"

spool topics delete t -y -q
add 0 30
spool topics trim t -o 20 -y -q
for option in -q -f; do
	copy $option
	expect_status 4
	copied '0 1 2 3 6 7 10 11'
done

# The gap has the marker of a transaction, which must not hide the later records.
echo open | spool produce x --transaction
spool replay x --verbatim --to-dir copy --until 1
echo later | spool produce x
spool topics trim x -o 2 -y -q
run spool replay x --verbatim --to-dir copy
expect_status 4
expect_err_has 'aborts the transaction at offset 0'
expect_eq later "$(spool consume -d copy x)"

update() {
	echo key:value | spool produce -d "$D" keys -K: -p 1
	spool topics compact -d "$D" keys -q
}
spool topics create keys -p 2 -c cleanup.policy=compact
seq -f '%01000g:' 20000 | spool produce keys -K: -p 0 --fsync never
update

# The lock holds the copy back after it has chosen its ends.
spool replay keys --verbatim --to-dir held -p 0
start python3 -c 'import fcntl, signal
locks = open("held/spool.locks", "r+")
fcntl.lockf(locks, fcntl.LOCK_EX)
open("locked", "w")
signal.pause()'
holder=$pid
eventually 30 test -e locked
start spool replay keys --verbatim --to-dir held
eventually 30 idle "$pid"
update
kill "$holder"
finish "$pid" 30
expect_status 0
expect_eq value "$(spool consume -d held keys -p 1 -n 1)"

# dump DURING COMMAND..: all but the first line go to `out`.
dump() {
	during=$1
	shift
	spool "$@" keys -K: 2>err | {
		read -r _
		$during
		cut -c 1-20 >out
	}
	expect_err ''
}
# printed KEY: how often.
printed() {
	grep -c "^$1:" out || true
}
append() {
	echo other:value | spool produce -d "$D" keys -K: -p 1
}
dump append consume
expect_eq 0 "$(printed other)" 'records beyond the end, without compaction'
for command in consume 'consume --by-time' 'consume --pipe cat' 'replay --speed max'; do
	# shellcheck disable=SC2086  # several words
	dump update $command
	[ "$(printed key)" -ge 1 ] || fail "$command has missed the key"
done
serve_cluster "$D"
dump true consume -b "$b"
others=$(printed other)
dump append consume -b "$b"
expect_eq "$others" "$(printed other)" 'records of a segment that the cleaner cannot take'
# The cleaner can take an update once its segment is closed.
spool topics alter -b "$b" keys -c segment.bytes=1M -y >/dev/null
roll() {
	seq -f 'rolled:%0600000g' 3 | spool produce -d "$D" keys -K: -p 1
}
dump roll consume -b "$b"
[ "$(printed rolled)" -ge 1 ] || fail 'consume has not read on'
late() {
	echo late:value | spool produce -d "$D" keys -K: -p 1
}
(
	export SPOOL_NATIVE_CLIENT=off # so the broker cannot be asked
	dump late consume -b "$b"
	expect_eq 1 "$(printed late)" 'records beyond the end, if the broker cannot tell'
)
spool topics alter -b "$b" keys -c min.compaction.lag.ms=1h >/dev/null
dump true consume -b "$b"
rolled=$(printed rolled)
dump roll consume -b "$b"
expect_eq "$rolled" "$(printed rolled)" 'records that are too young for the cleaner'
