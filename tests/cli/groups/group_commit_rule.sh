#!/bin/bash
# ctest: long slow
# What a reader has not come back after is not committed: exact counts for pipes, files, full disks
# and signals.
# shellcheck source=tests/cli/common.sh
. "$(dirname "$0")/../common.sh"
need dd

# committed GROUP: the offset of t-0, or nothing.
committed() {
	spool groups export "$1" | sed -n 's/^t,0,//p'
}
# take BYTES: reads that many, and comes back for a few of the next record, so that spool can see it.
take() {
	dd bs="$1" count=1 iflag=fullblock 2>/dev/null >taken
	for _ in $(seq 10); do
		sleep 0.1
		dd bs=1 count=1 2>/dev/null >/dev/null
	done
}
# A record prints as 100 bytes.
for i in $(seq 1000 1999); do
	printf '%099d\n' "$i"
done | spool produce t

# The reader takes 1000 bytes of what is in the pipe, and leaves: ten records.
set +e
spool consume t -g dd 2>"$T/err" | (
	take 1000
)
statuses=("${PIPESTATUS[@]}")
set -e
expect_eq 141 "${statuses[0]}" 'status'
expect_err_has 'exited early' 'up to offset 10'
expect_eq 1000 "$(wc -c <taken)" 'bytes taken'
expect_eq 10 "$(committed dd)" 'committed'
# One read shows nothing.
set +e
spool consume t -g torn 2>"$T/err" | dd bs=1050 count=1 iflag=fullblock 2>/dev/null >taken
set -e
expect_err_has 'exited early' 'has not moved' '-c N'
expect_eq 0 "$(committed torn)" 'committed of a single read'

# A reader that takes the last while it is looked whether he has: nothing is left.
printf '%d\n' 1 2 3 | spool produce quick
set +e
for i in $(seq 40); do
	spool consume quick -g "quick$i" 2>>"$T/err" | cat >taken
	statuses=("${PIPESTATUS[@]}")
	[ "${statuses[0]}" -eq 0 ] || break
done
set -e
expect_eq 0 "${statuses[0]}" "status of run $i"

# A reader that waits for our end before it takes anything: 5 s, and it is said.
mkfifo fifo
exec 7<>fifo
printf '%099d\n' 1 2 3 | spool produce few
status=0
spool consume few -g wait >fifo 2>err || status=$?
expect_status 1
expect_err_has '3 records are not committed' '--commit end'
expect_eq few,0,0 "$(spool groups export wait)" 'committed'
head -c 300 <&7 >taken
run spool consume few -g wait --commit end
expect_ok
expect_eq 300 "$(wc -c <out)" 'bytes'
exec 7>&-

# A slow reader takes all of it: committed.
spool consume t -g slow | (
	sleep 1
	cat >taken
)
expect_eq 1000 "$(committed slow)" 'committed'
expect_eq 100000 "$(wc -c <taken)" 'bytes'

# A signal, while the output is blocked: what the reader took, and no more.
mkfifo blocked
spool consume t -g term >blocked &
pid=$!
pids="$pids $pid"
exec 8<blocked
take 500 <&8
eventually 30 idle "$pid"
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq 5 "$(committed term)" 'committed'
exec 8<&-

# A reader of a file sees all of it as soon as it is written.
run spool consume t -g file
expect_ok
expect_eq 1000 "$(committed file)" 'committed'

# A file that takes a part: it goes on with the first line that is not whole there, from a log that
# is printed in large pieces too.
seq 2000000 | spool produce parts --partitions 2 --batch-bytes 100k
seq 2000000 | spool produce one
for topic in parts one; do
	for kb in 100 999 9001; do
		for format in '' '-F %i:%v\n'; do
			group=$topic$kb$format
			status=0
			# shellcheck disable=SC2086  # none, or one option
			(
				ulimit -f "$kb"
				exec spool consume "$topic" -g "$group" $format >taken 2>err
			) || status=$?
			expect_status 1
			expect_err_has 'cannot write to stdout: File too large'
			expect_eq $((kb * 1024)) "$(wc -c <taken)" 'bytes taken'
			expect_eq "$(wc -l <taken)" \
				"$(spool groups export "$group" | awk -F, '{ n += $3 } END { print n }')" \
				"committed by $group"
		done
	done
done

# While it follows: committed soon after it was shown.
spool consume t -f -g follow >shown &
pid=$!
pids="$pids $pid"
eventually 40 lines shown 1000

echo more | spool produce t
eventually 40 lines shown 1001
kill -TERM "$pid"
finish "$pid" 40
expect_status 143
expect_eq 1001 "$(committed follow)" 'committed'

# --commit end, into a pipe: what is printed counts, whether its reader has taken it or not.
mkfifo go
spool consume t -g end --commit end >blocked &
pid=$!
pids="$pids $pid"
(
	read -r _ <go
	cat
) <blocked >taken &
reader=$!
eventually 30 idle "$pid"
expect_eq '' "$(committed end)" 'committed while the output is blocked'
echo >go
finish "$pid" 20
expect_status 0
wait "$reader"
expect_eq 1001 "$(committed end)" 'committed'
expect_eq 100005 "$(wc -c <taken)" 'bytes'
# None of it is taken when the command ends.
set +e
spool consume quick -g untaken --commit end 2>"$T/err" | (
	sleep 1
	cat >taken
)
statuses=("${PIPESTATUS[@]}")
set -e
expect_eq 0 "${statuses[0]}" 'status'
expect_err ''
expect_file taken '1\n2\n3\n'
expect_eq 'quick,0,3' "$(spool groups export untaken)" 'committed'

# A signal: what was delivered, and before it nothing.
spool consume t -f -g endterm --commit end >shown &
pid=$!
pids="$pids $pid"
eventually 40 lines shown 1001
eventually 30 idle "$pid"
expect_eq '' "$(committed endterm)" 'committed before the end'
kill -TERM "$pid"
finish "$pid" 40
expect_status 143
expect_eq 1001 "$(committed endterm)" 'committed'
spool consume t -f -g endpipe --commit end >blocked &
pid=$!
pids="$pids $pid"
exec 8<blocked
take 500 <&8
eventually 30 idle "$pid"
kill -TERM "$pid"
finish "$pid" 20
expect_status 143
expect_eq 5 "$(committed endpipe)" 'committed'
exec 8<&-
# A reader that leaves.
set +e
spool consume t -g left --commit end 2>"$T/err" | (
	take 1000
)
statuses=("${PIPESTATUS[@]}")
set -e
expect_eq 141 "${statuses[0]}" 'status'
expect_err_has 'exited early' 'up to offset 10'
expect_eq 10 "$(committed left)" 'committed'
# A failure: nothing.
run sh -c 'spool consume t -g full --commit end >/dev/full'
expect_status 1
expect_err_has 'cannot write to stdout'
expect_eq '' "$(committed full)" 'committed'

# Nobody sees what others have read who commit nothing: they do not wait for it.
seq 300000 | spool produce two --partitions 2 --partitioner rr
mkfifo blocked.b go.b
(
	read -r _ <go
	cat
) <blocked >a &
readers=$!
(
	read -r _ <go.b
	cat
) <blocked.b >b &
readers="$readers $!"
spool consume two -g none --commit never --offsets-file unwritten >blocked &
one=$!
spool consume two -g none --commit never --offsets-file unwritten >blocked.b &
other=$!
pids="$pids $one $other"
eventually 20 sh -c 'spool groups describe none --state --format csv | grep -q ,2,'
echo >go
echo >go.b
finish "$one" 20
expect_status 0
finish "$other" 20
expect_status 0
# shellcheck disable=SC2086  # two of them
wait $readers
sort -nu a b | cmp - <(seq 300000) || fail 'not each record'

# Two that wait for each other's last commit.
(
	read -r _ <go
	# A slow reader keeps the first member from finishing before it has noticed the second.
	for _ in $(seq 100); do
		[ ! -s b ] || break
		head -c 16384
		sleep 0.02
	done
	cat
) <blocked >a &
reader=$!
spool consume two -g both --commit end >blocked &
one=$!
pids="$pids $one"
eventually 30 idle "$one"
spool consume two -g both --commit end >b &
other=$!
pids="$pids $other"
eventually 20 sh -c 'spool groups describe both --state --format csv | grep -q ,2,'
echo >go
finish "$one" 40
expect_status 0
finish "$other" 40
expect_status 0
wait "$reader"
[ -s b ] || fail 'the second one got nothing'
sort -n a b | cmp - <(seq 300000) || fail 'not each record once'
expect_eq 'two,0,150000 two,1,150000' "$(spool groups export both | tr '\n' ' ' | sed 's/ $//')" 'committed'
