#!/bin/sh
# ctest: slow
# Undo points, new groups and times of reset-offsets: in a directory, and with -b by both clients.
. "$(dirname "$0")/../common.sh"

# on COMMAND..: in the directory, or on the cluster at $b.
b=
on() {
	spool "$@" ${b:+-b "$b"}
}
offsets() {
	on groups export "$1" 2>/dev/null | tr '\n' ' '
}
at() {
	[ "$(offsets "$1")" = "$2" ]
}
# move GROUP OFFSET [TOPIC]
move() {
	on reset-offsets -g "$1" -t "${3:-t}" --to-offset "$2" -qy >/dev/null
}
# undo GROUP OFFSETS WHAT
undo() {
	run on reset-offsets -g "$1" --undo -y
	expect_status 0
	expect_eq "$2" "$(offsets "$1")" "$3"
}
fill() {
	seq 9 | on produce t
	seq 4 | on produce two --partitions 2 --partitioner rr
}

# scenarios GROUP
scenarios() {
	g=$1
	run on reset-offsets -g "$g" --undo
	expect_status 3
	expect_err_has 'no undo point'
	move "$g" 9
	undo "$g" '' 'a new group'
	undo "$g" 't,0,9 ' 'undo of an undo'

	move "$g" 2
	for same in '--to-offset 2' --to-current '--shift-by 0' '--to -7'; do
		# shellcheck disable=SC2086  # words are meant
		on reset-offsets -g "$g" -t t $same -qy >/dev/null
	done
	run on reset-offsets -g "$g" -t t --to-offset 99 --strict -y
	expect_status 1
	undo "$g" 't,0,9 ' 'resets that move nothing'

	# A run sets a point only if it takes its start from an option.
	move "$g" 1
	on consume t -g "$g" -o start -c 1 >/dev/null
	on consume t -g "$g" -c 1 >/dev/null
	expect_eq 't,0,3 ' "$(offsets "$g")"
	run on reset-offsets -g "$g" --undo -y
	expect_status 4
	expect_err_has 'left t-0 at offset 1; it is now at offset 3'
	on groups delete "$g" -q
	on consume t -g "$g" --from 7 --exec true
	undo "$g" '' 'consume --from'

	# A killed consumer has recorded its point, and a refused reset leaves it.
	start spool consume t -g "$g" -o end -f -p 0 ${b:+-b "$b"}
	eventually 30 at "$g" 't,0,9 '
	if [ -z "$b" ]; then
		run on reset-offsets -g "$g" -t t --to-earliest -y
		expect_status 4
	fi
	kill -9 "$pid"
	finish "$pid" 30
	undo "$g" '' 'a killed consumer'

	# One that is killed before its first commit has not replaced the point.
	: >shown
	start spool consume t -g "$g" -o start -f -p 0 --commit end ${b:+-b "$b"} >shown
	eventually 30 lines shown 9
	kill -9 "$pid"
	finish "$pid" 30
	undo "$g" 't,0,9 ' 'a kill before the move'

	# Members that run together share a point.
	start spool consume two -g "$g" -o end -f -p 0 ${b:+-b "$b"}
	eventually 30 at "$g" 't,0,9 two,0,2 '
	on consume two -g "$g" -o end -p 1
	kill "$pid"
	finish "$pid" 30
	undo "$g" 't,0,9 ' 'two members'
	move "$g" 1 two
}

new_groups() {
	move billing 1
	run on reset-offsets -g biling -t t --to-latest --format csv
	expect_err_has "spool: group 'biling' does not exist " "; --execute would create it (did you mean 'billing'?)"
	run on reset-offsets -g biling -t t --to-latest -y
	expect_status 0
	expect_err_has "spool: group 'biling' does not exist " "; creating it (did you mean 'billing'?)"
	run on reset-offsets -g billing -t two --to-latest -y
	expect_ok
	run on reset-offsets -g unheard-of -t t --to-latest -qy
	expect_ok
}

recreated_topic() {
	seq 5 | on produce again
	move again 4 again
	move again 1 again
	on topics delete again -y
	seq 8 | on produce again
	run on reset-offsets -g again --undo -y
	expect_status 1
	expect_err_has 'another topic of this name'
	expect_eq '' "$(offsets again)"
}

fill
scenarios '../a b/%s'
new_groups
recreated_topic
[ ! -e "$HOME/.local" ] || fail 'a directory keeps its undo points itself'

# Times.
for age in 72h 3h 1s; do
	spool produce times --value x --timestamp "$age"
done
planned() {
	spool reset-offsets -g billing -t times -q --format csv "$@" | sed 1d | cut -d, -f5
}
for time in 5h -5h @5h @-5h '5 hours ago' PT5H yesterday 'yesterday 14:00' now 2020-01-31 \
	2020-01-31T14:00:00.000 @1700000000 00:00; do
	want=$((3 - $(spool consume times --from="$time" | wc -l)))
	expect_eq "$want" "$(planned --to="$time")" "--to $time"
	expect_eq "$want" "$(planned --to-datetime="$time")" "--to-datetime $time"
	[ "$time" = 00:00 ] || expect_eq "$want" "$(planned --by-duration="$time")" "--by-duration $time"
done
expect_eq '2 0 0' "$(planned --to 2) $(planned --to s@2) $(planned --to-datetime 1700000000)"
for words in '--by-duration 30' '--by-duration 1:30' '--to 1:2' '--to 0=1' '--to soon'; do
	# shellcheck disable=SC2086  # words are meant
	run spool reset-offsets -g g -t times $words
	expect_status 2
done

need_librdkafka
mkdir one other
serve_cluster "$T/one"
one=$b
fill
scenarios '../a b/%s'
new_groups
recreated_topic
export SPOOL_NATIVE_CLIENT=off
scenarios plain
move again 4 again
move again 1 again
on topics delete again -y
seq 8 | on produce again
run on reset-offsets -g again --undo
expect_status 4
run on reset-offsets -g again --undo=4
grep -q 'may have been recreated' out
unset SPOOL_NATIVE_CLIENT

# Each cluster has its own points, under whatever address.
move g 8
move g 1
: >address
serve_cluster "$T/other"
fill
move g 5
move g 2
undo g 't,0,5 ' 'the second cluster'
expect_err_has 'the time of the undo point'
b=localhost:${one##*:}
undo g 't,0,8 ' 'another address'
b=$one
expect_eq 2 "$(find "$HOME/.local/state/spool-undo" -mindepth 1 -type d -perm 700 | wc -l)"
[ ! -e "$HOME/.local/state/spool" ] || fail 'the default log directory was created'

# A served directory and its clients keep separate points.
spool reset-offsets -d one -g served -t t --to-offset 3 -qy >/dev/null
run on reset-offsets -g served --undo
expect_status 3
expect_err_has spool-undo 'in the log directory'
spool reset-offsets -d one -g served --undo -y >/dev/null
expect_eq '' "$(offsets served)"

# Without a usable state directory the offsets move, and a warning has the old ones.
run env -u HOME spool reset-offsets -b "$b" -g g -t t --to-offset 4 -qy
expect_status 0
expect_err_has 'cannot record an undo point' XDG_STATE_HOME ' t,0,8'
run env -u HOME spool reset-offsets -b "$b" -g g --undo -y
expect_status 1
expect_err_has XDG_STATE_HOME
: >file
run env XDG_STATE_HOME="$T/file" spool consume t -b "$b" -g unrecorded -o start -c 1
expect_ok
expect_out '1\n'
# The warning's command also removes the offsets that the group did not have.
move partial 1 two:0
run env -u HOME spool reset-offsets -b "$b" -g partial -t two --to-latest -qy
expect_eq 'two,0,2 two,1,2 ' "$(offsets partial)"
sh -c "$(sed -n 's/.*to go back, run: //p' err)" >/dev/null
expect_eq 'two,0,1 ' "$(offsets partial)"

# A damaged point changes nothing, and does not prevent the next reset.
export XDG_STATE_HOME="$T/state"
move g 6
for file in state/spool-undo/*/spool.undo.????????*; do
	echo damage >>"$file"
done
run on reset-offsets -g g --undo -y
expect_status 6
expect_err_has "$file"
move g 7
undo g 't,0,6 ' 'after damage'

# Undoing some partitions keeps the point for the others.
spool topics create pair -p 2 -b "$b"
for p in 0 1; do seq 3 | spool produce pair -p $p -b "$b"; done
spool consume pair -g parts -b "$b" >/dev/null
spool reset-offsets -b "$b" -g parts -t pair --to-earliest -y >/dev/null
for p in 0 1; do spool reset-offsets -b "$b" -g parts -t pair:$p --undo -qy >/dev/null; done
expect_eq 'pair,0,3 pair,1,3' "$(spool groups export parts -b "$b" | paste -s -d ' ')"
run spool reset-offsets -b "$b" -g parts -t t --undo -y
expect_status 3
