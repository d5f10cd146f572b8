#!/bin/sh
# consume -g, and a topic that is deleted before what was read of it is committed.
. "$(dirname "$0")/../common.sh"

# It comes back again and again, beside one that stays.
spool topics create t
spool topics create u
start spool consume t u -g g -f --retry >shown
for n in 1 2 3 4 5; do
	echo "k$n" | spool produce t
	echo "u$n" | spool produce u
	spool topics delete t -y 2>>deleting
	spool topics create t
done
echo last | spool produce t
eventually 100 grep -q last shown
running "$pid" || fail 'it ended with the topic'
for n in 1 2 3 4 5; do grep -q "u$n" shown || fail "u$n is missing"; done
eventually 40 sh -c 'spool groups export g | grep -q "^u,0,5$"'
eventually 40 sh -c 'spool groups export g | grep -q "^t,0,1$"'
kill -TERM "$pid"
finish "$pid" 40
expect_status 143

# Without --retry it ends, and what was read of the other topic is committed.
seq 1000 | spool produce v
seq 1000 | spool produce w
mkfifo pipe
start sh -c 'exec spool consume v w -g h >pipe 2>err'
exec 7<pipe
eventually 30 unread 7 $((2 * $(seq 1000 | wc -c) - 5)) # the last record is held back
spool topics delete v -y
cat <&7 >shown
exec 7<&-
finish "$pid" 30
expect_status 3
expect_err_has "topic 'v' was deleted"
lines shown 2000 || fail 'not all was shown'
run spool groups export h
expect_out 'w,0,1000\n'
