#!/bin/sh
# -f goes on at the end of the data, shows each record as it is appended, and ends by signal.
# ctest: threads sample
. "$(dirname "$0")/../common.sh"

echo first | spool produce t

# Into a pipe, with cat behind it: what people do. A pipe is opened for both first, because opening
# one end waits for the other.
mkfifo pipe typed
exec 3<>pipe
start cat <pipe >shown 3>&-
start spool consume t -f >pipe 2>err 3>&-
follower=$pid
exec 3<>typed
eventually 10 lines shown 1

start spool produce t <typed 3>&-
producer=$pid
n=1
while [ "$n" -le 20 ]; do
	echo "line $n" >&3
	eventually 10 lines shown $((n + 1))
	n=$((n + 1))
done
exec 3>&-
finish "$producer" 20
expect_status 0
expect_eq 'first' "$(head -n 1 shown)" 'the first line'
expect_eq 'line 20' "$(tail -n 1 shown)" 'the last line'

# A signal ends it, by its number; a follower does not end by itself before that.
running "$follower" || fail 'consume -f ended by itself'
ignores_int=$(grep -c '^SigIgn:.*[2367abef]$' "/proc/$follower/status" || true)
kill -INT "$follower"
# A shell without job control starts background commands with SIGINT ignored.
if [ "$ignores_int" = 1 ]; then
	kill -TERM "$follower"
	finish "$follower" 20
	expect_status 143
else
	finish "$follower" 20
	expect_status 130
fi
expect_err ''

# Only new records; from a number of records before the end.
start spool consume t -f -o end >new 2>err
follower=$pid
start spool consume t -f -n 1 >last 2>>err
second=$pid
eventually 10 lines last 1
eventually 30 idle "$follower"
echo more | spool produce t
eventually 10 lines new 1
eventually 10 lines last 2
expect_file new 'more\n'
expect_file last 'line 20\nmore\n'
kill -TERM "$follower" "$second"
finish "$follower" 20
expect_status 143
finish "$second" 20
expect_status 143

# -c ends it, and so does --pid.
run spool consume t -f -c 2
expect_ok
expect_out 'first\nline 1\n'
start sleep 60
sleeper=$pid
start spool consume t -f --pid "$sleeper" >out 2>err
follower=$pid
eventually 10 lines out 22
running "$follower" || fail 'ended before the process of --pid'
kill "$sleeper"
finish "$sleeper" 5
finish "$follower" 20
expect_status 0

# A topic that is not there is an error; with --retry it is waited for.
run spool consume later -f
expect_status 3
start spool consume later -f --retry >waited 2>/dev/null
follower=$pid
eventually 30 idle "$follower"
running "$follower" || fail '--retry did not wait'
echo here | spool produce later
eventually 10 lines waited 1
kill -TERM "$follower"
finish "$follower" 20
expect_status 143

# Not for a partition that the topic then lacks.
for how in '-p 2' '-p 0,2' '-p 2 -g g' '-o 2=1'; do
	topic=made$(echo "$how" | tr -cd 0-9g)
	# shellcheck disable=SC2086
	start spool consume "$topic" -f --retry $how 2>err
	eventually 30 idle "$pid"
	spool produce "$topic" --value x
	finish "$pid" 20
	expect_status 3
	expect_err_has "topic '$topic' has no partition 2; it has 1"
done
spool topics create again -p 3
start timeout 40 spool consume again -f --retry -p 0,2 >waited 2>err
spool produce again -p 2 --value x
eventually 20 lines waited 1
spool topics delete again -y 2>deleting
spool produce again --value y
finish "$pid" 20
expect_status 3
expect_err_has "topic 'again' has no partition 2; it has 1"

# A follower that wakes when the next topic of that name has a folder, but no segment yet.
spool produce replaced --value old
start spool consume replaced -f --retry >waited 2>err
eventually 20 lines waited 1
eventually 30 idle "$pid"
kill -STOP "$pid"
eventually 20 threads_in_state "$pid" T
spool topics delete replaced -y 2>deleting
spool topics create replaced
mkdir -p "$SPOOL_DIR/replaced-0"
kill -CONT "$pid"
eventually 20 grep -q "topic 'replaced' was deleted" err
spool produce replaced --value new
eventually 20 lines waited 2
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
