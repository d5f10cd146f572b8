#!/bin/sh
# ctest: slow
# A server with fewer descriptors than partitions: those that were used longest ago are closed.
. "$(dirname "$0")/../common.sh"

limit=48
if sanitized; then
	limit=96 # they need some themselves
fi
serve_limited() {
	# shellcheck disable=SC2016  # for the inner one
	start sh -c 'ulimit -n "$1"; exec spool serve --listen 127.0.0.1:0 --print-address' sh "$limit" \
		>address 2>said
	eventually 30 grep -q BROKERS address
}
serve_limited

# One after the other, each more than once.
for round in 1 2; do
	for n in $(seq 30); do
		echo "$round $n" | spool produce "t$n" || fail "nothing is stored in t$n"
	done
done
for n in $(seq 30); do
	run spool consume "t$n"
	expect_ok
	expect_out "1 $n\n2 $n\n"
done

# More in one request than can be open.
spool topics create many -p 120
seq 2400 >in
run spool produce many --partitioner rr <in
expect_ok
run spool produce many --partitioner rr <in
expect_ok
expect_eq 4800 "$(records many)" 'records'
run spool produce many --partitioner rr --transaction <in
expect_ok
expect_eq 7200 "$(records many)" 'records'

# Nothing of it was only in memory.
kill -9 "$pid"
finish "$pid" 10
expect_eq 7200 "$(records many)" 'records of a killed server'
serve_limited
run spool produce many --partitioner rr <in
expect_ok
expect_eq 9600 "$(records many)" 'records'
if ldconfig -p | grep -q 'librdkafka\.so\.1'; then
	read -r b <address
	b=${b#BROKERS=}
	expect_eq 9600 "$(spool -b "$b" consume many -F 'r\n' | wc -l)" 'records by the network'
	run spool -b "$b" produce many <in
	expect_ok
	expect_eq 12000 "$(spool -b "$b" consume many --isolation-level read_uncommitted -F 'r\n' |
		wc -l)" 'records by the network'
fi
! grep -v 'Too many open files' said | grep level= || fail 'the server complains'
