#!/bin/sh
# ctest: slow
# A topic is deleted and restored while its readers are too busy to see it missing.
. "$(dirname "$0")/../common.sh"

# The backup has 1 to 3, and the topic 1 to 6.
fresh() {
	rm -rf "$D" backup copy state offsets busy go
	seq 3 | spool produce t
	spool topics backup backup
	seq 4 6 | spool produce t
}
restore() {
	spool topics delete t -y
	spool topics restore backup t >/dev/null 2>&1
}
ends_with() {
	[ "$(spool consume t -d "$1" -n 1 2>/dev/null)" = "$2" ]
}
stops() {
	finish "$pid" 60
	mv said err
	expect_status "$1"
	expect_err_has "$2"
}

# The log is shorter than the follower's position, or has passed it again.
for last in 11 19; do
	fresh
	start spool consume t -f >seen 2>said
	eventually 30 grep -q 6 seen
	freeze "$pid"
	restore
	seq 11 "$last" | spool produce t
	kill -CONT "$pid"
	stops 3 'deleted and restored'
	expect_eq "$(seq 6)" "$(cat seen)"
done

fresh
start spool replay t -f --verbatim --to-dir copy 2>said
eventually 30 ends_with copy 6
restore
stops 3 'once the topic is restored'

# The copy is restored, and another writer fills it up to its old end.
fresh
start spool replay t -f --verbatim --to-dir copy 2>said
eventually 30 ends_with copy 6
spool topics delete t -y -d copy
spool topics restore backup t -d copy >/dev/null 2>&1
seq 14 16 | spool produce t -d copy
echo 7 | spool produce t
finish "$pid" 60
# A checkpoint may have found the topic missing.
[ "$status" -ne 0 ] || fail 'the copy ended without an error'
ends_with copy 16 || fail 'the copy went on after foreign records'

# A slow program must not commit its position to the restored topic.
slow='cat; touch busy; until [ -e go ]; do sleep 0.05; done'
for option in --to=results --commit=each; do
	fresh
	start spool consume t -g g "$option" --pipe "$slow" >seen 2>said
	eventually 30 test -e busy
	restore
	seq 11 19 | spool produce t
	touch go
	stops 3 "topic 't' was deleted"
	expect_eq "$(seq 3 && seq 11 19)" "$(spool consume t -g g)"
done

# An update of a backup is no restore.
fresh
start spool consume t -d backup --offsets-file offsets --pipe "$slow" >seen
eventually 30 test -e busy
spool topics backup backup
touch go
finish "$pid" 60
expect_status 0

# Without --resume, a replay whose target is restored offers no option that needs it.
fresh
seq 7 9 | spool produce t -d copy
start spool replay t -d copy -f --to-dir "$D" 2>said
eventually 30 ends_with "$D" 9
echo 10 | spool produce t -d copy
eventually 30 ends_with "$D" 10
restore
echo 11 | spool produce t -d copy
finish "$pid" 60
[ "$status" != 0 ] || fail 'the replay has not noticed the restore'
! grep -e doubtful -e spool-replay- said || fail 'the message refers to a resume file'

rm -r "$D"
spool topics create other
run spool topics backup backup
expect_err_has 'spool topics restore backup'
