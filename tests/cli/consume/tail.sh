#!/bin/sh
# -n: the last records of the whole topic, and +N from the Nth; where a time ends it.
. "$(dirname "$0")/../common.sh"

# The newest is in partition 3, the next ones in 6 and 0; written in another order.
for row in 0:1700000006000 3:1700000009000 1:1700000001000 6:1700000007000 2:1700000003000 \
	7:1700000002000 5:1700000004000 4:1700000005000; do
	partition=${row%%:*}
	time=${row#*:}
	run spool produce t --partitions 8 -p "$partition" --timestamp "$time" --value "p$partition"
	expect_ok
done
run spool consume t -n 1
expect_ok
expect_out 'p3\n'
run spool consume t -n 3
expect_ok
sort out >sorted
expect_file sorted 'p0\np3\np6\n'
expect_eq 8 "$(spool consume t -n 1000 | wc -l)" 'all of 8 partitions'

printf '1\n2\n3\n' >in
run spool produce short <in
expect_ok
run spool consume short -n 1000
expect_ok
expect_out '1\n2\n3\n'
run spool consume short -n 2
expect_ok
expect_out '2\n3\n'
run spool consume short -n +2
expect_ok
expect_out '2\n3\n'
run spool consume short -n +1
expect_ok
expect_out '1\n2\n3\n'
run spool consume short -n +4
expect_ok
expect_out ''
run spool consume short -n 0
expect_ok
expect_out ''
run spool consume short -c 2
expect_ok
expect_out '1\n2\n'

# Times that go back in a partition: each gives its last records; +N counts as they are printed.
for row in 0:30:a 0:10:b 1:20:c 1:40:d 0:35:e; do
	at=${row#*:}
	run spool produce mixed --partitions 2 -p "${row%%:*}" --timestamp "17000000${at%:*}" \
		--value "${at#*:}"
	expect_ok
done
run spool consume mixed -n 3
expect_ok
expect_out 'b\ne\nd\n'
run spool consume mixed -n +3
expect_ok
expect_out 'b\ne\nd\n'

# Commands get the same records.
run spool consume short -n 1 --exec cat
expect_ok
expect_out '3\n'
run spool consume short -n +2 --exec 'wc -l' --batch 5
expect_ok
expect_eq 2 "$(tr -d ' ' <out)" 'records of a command'
run spool consume short -n 0 --exec cat
expect_ok
expect_out ''
for n in 3 +3; do
	run spool consume mixed -n "$n" --exec cat
	expect_ok
	sort out >got
	spool consume mixed -n "$n" | sort | cmp - got || fail "-n $n --exec: other records"
done
start spool consume mixed -f -n 1 --exec cat >shown
eventually 20 lines shown 1
spool produce mixed -p 0 --timestamp 1700000001 --value late
eventually 20 lines shown 2
kill -TERM "$pid"
finish "$pid" 20
expect_file shown 'd\nlate\n'

# What +N passes over need not be there yet; the other topic tells that both were looked at.
seq 3 | spool produce few
seq -f 'ready %.0f' 5 | spool produce more
for way in '' '--exec cat'; do
	# shellcheck disable=SC2086  # words are meant
	start spool consume few more -f -n +5 $way >shown
	eventually 20 lines shown 1
	seq 4 6 | spool produce few
	eventually 20 lines shown 3
	kill -TERM "$pid"
	finish "$pid" 20
	expect_file shown 'ready 5\n5\n6\n'
	spool topics delete few -y
	seq 3 | spool produce few
done

# An end that is a time, behind a start that is none.
seq 3 | while read -r n; do
	spool produce times --timestamp "170000000$n" --value "$n"
done
for o in :@1700000003 0:@1700000003 0=:@1700000003 start:@1700000003 @:1700000003; do
	run spool consume times -o "$o"
	expect_ok
	expect_out '1\n2\n'
	run spool consume times -o "$o" -g "g$o"
	expect_ok
	expect_out '1\n2\n'
done
run spool replay times -o 1:@1700000003 --speed max
expect_ok
expect_out '2\n'
