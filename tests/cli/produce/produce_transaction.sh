#!/bin/sh
# produce --transaction: all of the input or nothing, in all partitions and topics; of a command's
# output only when it succeeds. Who dies leaves nothing that others see or wait for.
. "$(dirname "$0")/../common.sh"

# Nothing, and no trace of it.
run spool produce t --transaction -- sh -c 'echo a; exit 1'
expect_status 1
expect_err "spool: 'sh' exited with status 1\nspool: none of 1 record is stored\n"
run spool consume t
expect_ok
expect_out ''
run spool topics offsets t --format tsv
expect_eq 0 "$(cut -f 3 out | tail -n 1)" 'end of the log'

# All, and only at the end: nobody is kept waiting meanwhile.
spool produce t --value before
mkfifo in
exec 5<>in # which does not wait for the reader
start spool produce t --transaction --partitioner rr <in 5>&-
printf 'a\nb\n' >&5
eventually 30 idle "$pid"
run spool consume t --timeout 60s
expect_ok
expect_out 'before\n'
spool produce t --value between
echo c >&5
exec 5>&-
finish "$pid" 10
expect_status 0
run spool consume t
expect_ok
expect_out 'before\nbetween\na\nb\nc\n'

# A command's output, with its own input; what stands behind -- is not looked at.
printf '3\n1\n2\n' >numbers
run spool produce sorted --transaction --partitions 3 -- sort -n <numbers
expect_ok
spool consume sorted | sort >got
expect_file got '1\n2\n3\n'
run spool produce t --transaction -- no-such-program
expect_status 1
expect_err_has "cannot start 'no-such-program'"
run spool produce t --transaction file -- cat
expect_status 2
run spool produce t --transaction --report -- cat
expect_status 2

# Enough is enough: `yes` is told so by a signal.
run spool produce some --transaction -c 5 -- yes
expect_ok
expect_eq 5 "$(records some)" records

# Several topics and partitions.
seq 1 200 | awk '{ printf "{\"topic\":\"%s\",\"key\":\"%d\",\"value\":\"%d\"}\n",
	$1 % 2 ? "odd" : "even", $1, $1 }' >both
run spool produce -J --transaction --partitions 4 <both
expect_ok
expect_eq 100 "$(records odd)" records
expect_eq 100 "$(records even)" records
(cat both && echo '{"topic":"odd","value":') >torn
run spool produce -J --transaction <torn
expect_status 5
expect_err_has 'none of 200 records is stored'
expect_eq 100 "$(records odd)" records

# More than is kept in memory.
seq 1 1000000 >many
run spool produce many --transaction --partitions 2 --partitioner rr many
expect_ok
spool consume many | sort -n | cmp - many || fail 'another million than was given'
[ -z "$(find "$D" -name 'spool.held*')" ] || fail 'a file is left'

# A signal is no end of the input.
exec 5<>in
start spool produce t --transaction -T <in >taken 2>err 5>&-
echo lost >&5
eventually 20 test -s taken
kill -TERM "$pid"
finish "$pid" 10
exec 5>&-
expect_status 143
expect_err_has 'none of'
# Nor is a time-out.
mkfifo stalled
exec 5<>stalled
echo lost >&5
run spool produce t --transaction --timeout 100ms <&5
exec 5>&-
expect_status 124
# Nor is a command waited for that goes on.
run timeout 20 spool produce t --transaction --timeout 3s -- sh -c 'echo a; exec sleep 60'
expect_status 124
expect_err 'spool: none of 1 record is stored\nspool: no input for 3000 ms\n'
run timeout 20 spool produce t --transaction --timeout 3s -- sh -c 'echo a; exec sleep 60 >&-'
expect_status 124
expect_err "spool: 'sh' did not exit\nspool: none of 1 record is stored\n"
# Its failure is known, whatever our caller does with its own children.
run env --ignore-signal=CHLD spool produce t --transaction -- sh -c 'echo a; exit 3'
expect_status 1
expect_err "spool: 'sh' exited with status 3\nspool: none of 1 record is stored\n"
expect_eq 5 "$(records t)" records

# Each partition has an end of the transaction, and a broker that gets the directory knows of it.
spool topics dump sorted --print-data-log >dumped
grep -q 'endTxnMarker: COMMIT' dumped || fail 'no marker'
run spool topics verify --internal
expect_status 0
