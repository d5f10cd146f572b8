#!/bin/sh
# ctest: slow
# --exec: a record is committed when its command succeeded; --ack-fd: when its reader says so.
. "$(dirname "$0")/../common.sh"

committed() {
	spool groups export "$1" | sed -n 's/^t,0,//p'
}
seq 1 5 | spool produce t
run spool consume t -g g --exec 'cat'
expect_ok
expect_out '1\n2\n3\n4\n5\n'
expect_eq 5 "$(committed g)" committed

# The third one fails: two are committed, the status is 1, and its own is said.
cat >work <<'SH'
read -r n
echo "$n" >>finished
[ "$n" != 3 ] || exit 42
SH
run spool consume t -g bad --exec 'sh work'
expect_status 1
expect_err_has 'status 42'
expect_eq 2 "$(committed bad)" committed
expect_file finished '1\n2\n3\n'
run spool consume t -g bad --peek -c 1
expect_out '3\n'

# Several at a time, the rest at the end.
run spool consume t -g batch --exec 'wc -l' --batch 2
expect_ok
tr -d ' ' <out >counts
expect_file counts '2\n2\n1\n'
expect_eq 5 "$(committed batch)" committed
run spool consume t -g three --exec cat --batch 2 -c 3
expect_ok
expect_out '1\n2\n3\n'
expect_eq 3 "$(committed three)" committed

# A command need not read what it gets; a signal that ends it is a failure.
head -c 3000000 /dev/zero | spool produce big -w
run spool consume big -g lazy --exec true
expect_ok
# shellcheck disable=SC2016  # for the command
run spool consume t -g killed --exec 'kill -9 $$'
expect_status 1
expect_err_has 'status 137'
expect_eq 0 "$(committed killed)" committed

# Without a group nothing is committed, and the order is that of the partition.
run spool consume t --exec cat -F '%o '
expect_ok
expect_out '0 1 2 3 4 '

# In order within a partition, side by side otherwise.
for p in 0 1 2; do
	seq 1 20 | sed "s/^/$p /" | spool produce many -p "$p" --partitions 3
done
run spool consume many -g side --exec 'cat >>all'
expect_ok
for p in 0 1 2; do
	seq 1 20 | sed "s/^/$p /" >want
	grep "^$p " all | cmp - want || fail "partition $p out of order"
done

# More partitions than commands at a time: what is left of each comes too, however it ends.
seq 34 >want
spool produce wide --partitions 17 --partitioner rr <want
for how in '' '-g wide' '-c 34' '-f --until 2'; do
	# shellcheck disable=SC2086  # words are meant
	run timeout 60 spool consume wide --exec cat --batch 10 $how
	expect_ok
	sort -n out | cmp - want || fail "not each record once: $how"
done
# The producer is gone long before its records are done.
start sleep 0.3
run timeout 60 spool consume t -f --pid "$pid" --exec 'sleep 0.2; cat' --batch 2
expect_ok
expect_out '1\n2\n3\n4\n5\n'

# Acknowledged by the reader. The third is not.
cat >reader <<'SH'
while read -r topic partition offset; do
	[ "$offset" = 2 ] || [ "$offset" -gt 2 ] || echo "$topic $partition $offset" >&3
done
SH
mkfifo acks
status=0
# shellcheck disable=SC2094  # a fifo
spool consume t -g acks -F '%t %p %o\n' --ack-fd 4 4<acks 2>err | sh reader 3>acks || status=$?
expect_eq 2 "$(committed acks)" committed
expect_err_has 'not fully acknowledged'
printf 't 0 17\n' >acks.txt
run spool consume t -g ahead --ack-fd 4 4<acks.txt
expect_status 5
expect_err_has 'was not printed'
expect_eq 0 "$(committed ahead)" committed

# What was acknowledged of a topic says nothing of the one that is made anew under its name.
mkfifo said
exec 8<>said
seq 10 | spool produce remade
start spool consume remade -f --retry -g remade --ack-fd 8 >shown
eventually 30 lines shown 10
echo 'remade 0 8' >&8
until [ "$(spool groups export remade)" = remade,0,9 ]; do sleep 0.1; done
spool topics delete remade -y 2>deleting
seq 3 | spool produce remade
eventually 30 lines shown 13
echo 'remade 0 9' >&8 # late
eventually 30 unread 8 0
eventually 30 idle "$pid"
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq remade,0,0 "$(spool groups export remade)" committed

# A reader that says nothing is waited for as long as --timeout says.
run timeout 20 spool consume t -g silent --ack-fd 8 --timeout 300ms
expect_status 124
expect_err 'spool: --ack-fd timed out, and 1 partition is not fully acknowledged\n'
exec 8>&-

# A signal ends a command, too, that does not end by itself soon.
start spool consume t -g stopped --exec 'echo begun; exec sleep 60' >shown 2>err
eventually 30 lines shown 1
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_err_has 'status 143; t-0 is not committed from offset 0'

# How a command ends is known, whatever our caller does with its own children.
run env --ignore-signal=CHLD spool consume t -g chld --exec cat
expect_ok
expect_eq 5 "$(committed chld)" committed
