#!/bin/sh
# consume gives the directory's result on a cluster, and warns where the client cannot.
# ctest: sample
. "$(dirname "$0")/../common.sh"
need_librdkafka

seq 1000 | spool produce t -z gzip --transaction
# The newest record by time is the first by offset, and -n takes the last.
printf '{"timestamp":%s000000000,"value":"%s"}\n' 1769 newest 1767 a 1767 b 1768 c | spool produce late -J

# Records of two topics that tie on time, partition and offset, and do not fit in the merge together.
for topic in big1 big2; do
	head -c 7000000 /dev/zero | spool produce $topic -w --timestamp 1767000000
done
run timeout -s KILL 60 spool replay big2 big1 --speed max -F '%t\n'
expect_ok
expect_out 'big1\nbig2\n'

# A standby member with -o end continues where the group is by the time it takes over.
echo 0 | spool produce standby
start spool consume standby -g standby -f -c 3 >active
active=$pid
eventually 30 lines active 1
start spool consume standby -g standby -f -c 1 -o end >taken_over
two_members() {
	spool groups describe standby --state --format jsonl | grep -q '"members":2'
}
eventually 30 two_members
seq 3 | spool produce standby
finish "$active" 30
finish "$pid" 30
expect_file taken_over '3\n'

serve_cluster "$D"

for native in auto minimal; do
	export SPOOL_NATIVE_CLIENT=$native
	for how in '' '-f' '-n 1' "-g $native"; do
		# shellcheck disable=SC2086  # several words
		run spool consume -b "$b" t -c 1 -F '%a{compression} %a{transactional-bit}' $how
		expect_ok
		expect_out 'gzip 1'
	done
	run spool consume -b "$b" late -n 1
	expect_ok
	expect_out 'c\n'
done
unset SPOOL_NATIVE_CLIENT

# Batch attributes of records that arrive later.
echo 1 | spool -d "$D" produce live
start spool consume -b "$b" live -f -c 2 -F '%a{compression}\n' >shown
eventually 30 lines shown 1
seq 1000 | spool -d "$D" produce live -z zstd
finish "$pid" 30
expect_status 0
expect_file shown 'none\nzstd\n'

# A property that the connection does not use leaves the check for recreated topics on.
seq 3 | spool -d "$D" produce r
spool consume -b "$b" r --offsets-file at -X broker.address.family=v4 >shown
spool -d "$D" topics delete -q r -y
seq 5 | spool -d "$D" produce r
run spool consume -b "$b" r --offsets-file at -X broker.address.family=v4
expect_ok
expect_out '1\n2\n3\n4\n5\n'

# Without the native client the check is impossible, and the user is told.
run env SPOOL_NATIVE_CLIENT=off spool consume -b "$b" r --offsets-file other -o 3
expect_status 0
expect_out '4\n5\n'
expect_err_has 'SPOOL_NATIVE_CLIENT is off'
run env SPOOL_NATIVE_CLIENT=off spool consume -b "$b" r -f -c 1
expect_ok
run env SPOOL_NATIVE_CLIENT=of spool consume -b "$b" r
expect_status 2

# A command gets the caller's file limit and descriptors, and none of librdkafka's. Its shell has
# one more, to report failures.
# shellcheck disable=SC2016  # the command expands it
report='ulimit -n; ls -I "${spool_report_fd-}" /proc/$$/fd; :'
bash -c 'ulimit -Sn 512; sh -c "$1"' bash "$report" >want 7</dev/null
bash -c 'ulimit -Sn 512; spool consume -b "$2" r -g jobs -c 1 --exec "$1"' bash "$report" "$b" >got 7</dev/null
cmp want got || fail "the command saw: $(cat got)"

# One slow command with a large backlog neither starves the other partition nor loses records.
spool -d "$D" topics create skew -p 2
seq -f '%0200.0f' 5000 >want
spool -d "$D" produce skew -p 0 <want
# shellcheck disable=SC2016
start spool consume -b "$b" skew -f -c 5001 --batch 1000 --exec '
	job=$(cat)
	if [ "$job" = release ]; then touch released; exit; fi
	touch waiting
	until [ -e released ] || [ ! -e waiting ]; do sleep 0.05; done
	echo "$job"' >got
eventually 30 test -e waiting
echo release | spool -d "$D" produce skew -p 1
finish "$pid" 60
expect_status 0
cmp want got || fail 'the backlog was not delivered once, in order'

kill "$server"
finish "$server" 20
