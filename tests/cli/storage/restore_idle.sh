#!/bin/sh
# ctest: slow
# Jobs that are idle during a restore must not go on, or wait, in silence.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

# has DIR TOPIC COUNT
has() {
	[ "$(spool consume "$2" -d "$1" 2>/dev/null)" = "$(seq "$3")" ]
}

# The target of a group is restored.
seq 3 | spool produce a
spool consume a -g g --to results
spool topics backup backup
seq 4 6 | spool produce a
start spool consume a -f -g g --stream --exec cat --to results 2>said
eventually 60 has "$D" results 6
# The marker of the offsets may follow that of the results.
committed() {
	spool groups export g | grep -q 'a,0,6'
}
eventually 60 committed
spool topics delete results -y
run spool topics restore backup
expect_err_has 'move the group before it next starts'
move=$(sed -n 's/.*compute them again.*run: //p' err)
echo 7 | spool produce a
finish "$pid" 60
mv said err
expect_status 3
expect_err_has "topic 'results' was deleted and restored"
expect_err_has 'before the group runs again'
has "$D" results 3 || fail 'the group has written after the gap'
eval "$move" >/dev/null 2>&1
spool consume a -g g --to results
has "$D" results 7 || fail 'the results are not exact'

# The whole directory is moved away.
start spool consume a -f >seen 2>consume.err
consumer=$pid
start spool replay a -f --resume state --to-dir copy 2>replay.err
eventually 60 grep -q 7 seen
eventually 60 grep -qs '^count 7$' state
mv "$D" old
spool topics restore backup >/dev/null 2>&1
for follower in "$consumer" "$pid"; do
	finish "$follower" 60
	[ "$status" != 0 ] || fail 'a follower has not noticed the move'
done
run spool replay a --resume state --to-dir copy --backlog
expect_status 0
expect_err_has 'a-0 was copied up to offset 7, but now ends at offset 3'

# A broker's log ends just before the last record that was read, and nothing new arrives.
echo 4 | spool produce a
serve_cluster "$D"
for way in auto off; do
	start env SPOOL_NATIVE_CLIENT="$way" "$SPOOL" consume a -b "$b" -f >"$way.out" 2>"$way.err"
	eventually 60 grep -q 4 "$way.out"
done
kill "$server"
finish "$server" 60
rm -r "$D"
spool topics restore backup -d "$D" >/dev/null 2>&1
start spool serve -d "$D" --listen "$b"
for way in auto off; do
	eventually 60 grep -q 'after a restore, check' "$way.err"
done
