#!/bin/sh
# ctest: sample
# --pipe: where its runs begin and end, and what a failure leaves behind.
# shellcheck disable=SC2016  # the commands are for another shell
# shellcheck disable=SC2016  # the commands expand them
. "$(dirname "$0")/../common.sh"
stored() {
	expect_eq "$2" "$(spool consume "$1" | paste -sd' ')" "topic $1"
}
has() {
	[ "$(spool consume "$1" 2>/dev/null | paste -sd' ')" = "$2" ]
}

# Each file has its own run, which ends at the last complete line; with nothing new there is none.
seq 3 >a.log
printf '1\n2\npart' >b.log
count='echo run >>runs; wc -l'
spool produce counts '*.log' --resume counts.state --pipe "$count" -q
spool produce counts '*.log' --resume counts.state --pipe "$count" -q
stored counts '3 2'
lines runs 2
echo ial >>b.log
run spool produce counts '*.log' --resume counts.state --pipe cat
expect_err_has "middle of 'b.log', at line 3" --settle
stored counts '3 2 partial'

# A finished file arrives byte for byte, whatever the length of its lines.
head -c 3000000 /dev/zero | tr '\0' x >long
spool produce bytes long --resume bytes.state --settle 0s --after move=loaded --pipe 'wc -c'
printf 'title\nab' | gzip >short.gz
spool produce bytes short.gz --skip-lines 1 --pipe 'wc -c'
stored bytes '3000000 2'
[ ! -e long ] || fail 'the file was read whole, but stays'

# It waits for the writer.
exec 8>upload
seq 2 >&8
spool produce uploads upload --resume uploads.state --complete --pipe 'wc -l' -q 8>&-
seq 2 >&8
exec 8>&-
spool produce uploads upload --resume uploads.state --complete --pipe 'wc -l'
stored uploads 4

# A failure of any stage stores nothing, but status 1 of diff is a failure only under pipefail.
seq 3 | spool produce in
for job in 'produce failed a.log --resume p.state' 'consume in -g g --to failed' \
	'replay in --speed max --to-topic failed --resume r.state'; do
	before=$(records failed 2>/dev/null)
	# shellcheck disable=SC2086  # a list of words
	set -- spool $job --pipe
	run "$@" 'set -o pipefail; cat | diff /dev/null - | wc -l'
	expect_status 1
	expect_err_has 'stage 2 of 3' '{ a || true; } | b'
	for command in 'no-such-program | cat' 'grep -E "(" | cat' 'grep 1 <missing' 'cat; kill -PIPE $$'; do
		run "$@" "$command"
		expect_status 1
	done
	expect_eq "$before" "$(records failed)"
	run "$@" 'cat | diff /dev/null - | wc -l'
	expect_ok
done
stored failed '4 4 4'
run spool consume in --pipe 'false | wc -l; cat'
expect_status 1
expect_out '0\n'

# A damaged file gives no total of its first part.
seq 300000 | gzip | head -c 400000 >cut.gz
run spool produce cut cut.gz --resume cut.state --pipe 'wc -l'
expect_status 5
stored cut ''
[ ! -e cut.state.results ] || fail 'the output of a failed run keeps its space'

# Unread input is reported, and ends an endless pipe.
seq 500000 >many
run spool produce heads many --pipe 'sed q'
expect_err_has 'read only'
yes | spool produce heads --pipe 'head -n 2' 2>err
stored heads '1 y y'

# A retry gets the same input, also from a pipe, and the output of a failed attempt is dropped.
seq 500000 | spool produce retried --retries 1 --retry-delay 1ms -q \
	--pipe 'wc -l; [ $SPOOL_ATTEMPT = 2 ]'
stored retried 500000
run spool consume in -g slow --exec-timeout 50ms --pipe 'cat; sleep 60' --to late
expect_status 1
stored late ''

# CSV keeps the header of the first run, whether or not the command prints it again.
printf 'id,n\n1,2\n' >rows.csv
for command in cat cat 'echo id,n; cat'; do
	spool produce rows rows.csv --resume rows.state --input csv --key-from .id --pipe "$command" -q
	echo n,3 >>rows.csv
done
stored rows '{"id":"1","n":"2"} {"id":"n","n":"3"} {"id":"n","n":"3"}'
spool produce batched rows.csv --input csv --batch 2 -j 3 --where '.n == "3"' --pipe cat -q
expect_eq 3 "$(records batched)"

# --batch bounds a run, which never spans files, and is what -j and --dead-letter need.
for option in -j2 --dead-letter=dead; do
	run spool produce batches a.log --pipe cat "$option"
	expect_status 2
	expect_err_has --batch
done
spool produce batches a.log b.log --batch 2 -j 2 --pipe 'wc -l' -q
stored batches '2 1 2 1'
spool produce good a.log --batch 9 --dead-letter dead --pipe 'awk "/2/ { exit 3 } 1" | cat' -q
stored good '1 3'
stored dead 2
seq 2 >pair
run spool produce parts pair --batch 9 --dead-letter dead --resume parts.state \
	--pipe 'awk "NR > 1 { exit 3 } 1"'
expect_err_has 'failed as a whole'

# One run has all partitions, and each target topic has its own.
seq 100 | spool produce wide --partitions 4 --partitioner rr
run spool consume wide in -g total --pipe 'wc -l'
expect_out '103\n'
run spool consume wide in -g total --pipe 'wc -l'
expect_out ''
spool replay wide in --speed max --to-dir copy --pipe 'wc -l'
expect_eq '100 3' "$(spool -d copy consume wide in | paste -sd' ')"

# The command gets the partitions merged by time, as replay would print them.
spool topics create timed -p 2 -c retention.ms=-1
printf '0 1000 a\n1 2000 b\n0 3000 c\n1 4000 d\n' | spool produce timed -F '%p %T %v\n'
spool replay timed --speed max --to-topic merged --pipe 'paste -sd,'
stored merged a,b,c,d

# A follower runs the command again for what arrives.
seq 2 >growing
start spool produce first growing -f --resume f.state --linger 10ms --pipe 'wc -l' -q
eventually 30 has first 2
start spool consume first -f -g f --to second --linger 10ms --pipe 'sed s/^/c/'
eventually 30 has second c2
start spool replay second -f --to-topic third --resume t.state --linger 10ms --pipe 'sed s/^/r/'
eventually 30 has third rc2
seq 3 >>growing
eventually 30 has third 'rc2 rc3'

# Deliveries that a follower finds later go through the program too.
for mode in --pipe --exec; do
	mkdir "drop$mode"
	echo 1 >"drop$mode/a"
	start spool produce "drop$mode" "drop$mode/*" -f --resume "drop$mode.state" --transaction --settle 0s \
		"$mode" cat -q
	eventually 30 has "drop$mode" 1
	echo 2 >later
	mv later "drop$mode/b"
	eventually 30 has "drop$mode" '1 2'
done

# A run that a signal cuts short never sees the end of its input.
mkfifo fifo
exec 8<>fifo
start spool produce cut --pipe 'touch began; cat >/dev/null; touch ended' <fifo 8>&- 2>err
echo 1 >&8
eventually 30 test -e began
kill "$pid"
finish "$pid" 30
expect_status 143
[ ! -e ended ] || fail 'the command took a part of its input for all'
