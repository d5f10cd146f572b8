#!/bin/sh
# ctest: slow threads long
# -j, what a job is given, copies with --to, and jobs that misbehave or are killed.
# shellcheck source=../common.sh disable=SC2016  # the commands expand their own variables
. "$(dirname "$0")/../common.sh"

seq 0 39 | awk '{ print "k" $1 % 4 ":" $1 }' | spool produce in -K: -H h=1 --timestamp "@$(now_ms)"
spool consume in -F '%k %h %d %v\n' >whole

# The first four jobs wait for each other, and a key is never run twice at once.
mkdir began
run spool consume in -g parallel -j 8 --to results --exec '
	mkdir "$SPOOL_KEY" || exit 1
	touch "began/$SPOOL_KEY"
	until [ "$(ls began | wc -l)" = 4 ]; do sleep 0.01; done
	echo "$SPOOL_OFFSET" >>"$SPOOL_KEY.order"
	rmdir "$SPOOL_KEY"
	cat'
expect_ok
spool consume results -F '%k %h %d %v\n' | cmp - whole
seq 1 4 39 | cmp - k1.order

# No commit passes a failed record, whatever has finished after it.
run spool consume in -g fails -j 4 --exec 'test "$SPOOL_OFFSET" != 6 && cat'
expect_status 1
seq 0 5 | cmp - out
expect_eq 6 "$(spool consume in -g fails --peek -c 1)"

printf '{"key":%s,"value":"v","timestamp":7}\n' '"a b"' null '{"base64":"AA=="}' | spool produce keys -J
run env SPOOL_KEY=stale spool consume keys -q --retries 1 --retry-delay 1ms --exec '
	[ "$SPOOL_ATTEMPT" = 2 ] && echo "$SPOOL_TOPIC $SPOOL_PARTITION $SPOOL_OFFSET $SPOOL_TIMESTAMP ${SPOOL_KEY-unset}"'
expect_ok
expect_out 'keys 0 0 7 a b\nkeys 0 1 7 unset\nkeys 0 2 7 unset\n'

echo 1 | spool produce slow
start spool consume slow -g lingers -f -c 3 --batch 3 --linger 1h --exec 'paste -s' >batches
eventually 30 idle "$pid"
seq 2 3 | spool produce slow
finish "$pid" 30
expect_file batches '1\t2\t3\n'

run spool consume slow -g one-read --batch 9 --exec 'read -r n; echo "$n"'
expect_status 0
expect_out '1\n2\n3\n'
expect_err_has 'read only 1 of the 3'
for command in '' 'if then'; do
	run spool consume slow -g typo --exec "$command" --dead-letter typo.dlq
	expect_status 2
done
run spool consume slow -g no-value -J --exec 'echo {\"key\":\"k\"}' --to no-value
expect_status 5
expect_eq 0 "$(records no-value)"

spool topics create wide --partitions 3 -c max.message.bytes=5000000
spool consume in -F '%k:%v\n' | spool produce wide -K: -H h=1
for _ in 1 2; do
	spool consume wide -g copies --grep 1 --to copy
done
spool consume wide --grep 1 -F '%p %k %h %d %v\n' | sort >wanted
spool consume copy -F '%p %k %h %d %v\n' | sort | cmp - wanted
spool topics describe copy | grep -q max.message.bytes=5000000

# With --grace a job finishes; after SIGKILL only its daemon is left.
start spool consume slow -g grace --grace 1h --exec 'touch running; until [ -e go ]; do sleep 0.01; done; sleep 1.2'
eventually 30 test -e running
kill "$pid"
touch go
finish "$pid" 30
expect_eq 2 "$(spool consume slow -g grace --peek -c 1)"
start spool consume slow --exec 'setsid sh -c "echo \$\$ >daemon; exec sleep 600" & sleep 600 & echo $! >child; wait'
eventually 30 test -s child -a -s daemon
pids="$pids $(cat daemon)"
kill -9 "$pid"
eventually 30 gone "$(cat child)"
running "$(cat daemon)" || fail 'the daemon was killed'

rm child
start spool consume slow --exec 'echo $$ >child; exec setsid sleep 600'
eventually 30 test -s child
kill "$pid"
finish "$pid" 30
gone "$(cat child)" || fail 'the job outlived spool'

# Output that cannot be buffered is an error, whatever the command says.
run sh -c 'trap "" XFSZ; ulimit -f 4000; exec spool consume slow -g full --to full --exec "seq 2000000 || true"'
expect_status 1
expect_err_has "cannot buffer the command's output"
expect_eq 1 "$(spool consume slow -g full --peek -c 1)"

for options in '' --stream; do
	for _ in $(seq 12); do
		# shellcheck disable=SC2086
		run spool consume slow -g "poison$options" $options --to "survivors$options" --dead-letter "poison$options" \
			--exec 'while read -r n; do [ "$n" != 2 ] || { kill -9 $PPID; exit 1; }; echo "$n"; done'
		[ "$status" -eq 137 ] || break
	done
	expect_status 0
	expect_eq '1 3' "$(spool consume "survivors$options" | paste -s -d ' ')"
	expect_eq 2 "$(spool consume "poison$options")"
done

# With --commit each, a partition does not read ahead, so -c is spent on jobs that can run at once.
spool topics create pairs -p 2
printf '0 a\n0 b\n1 c\n1 d\n' | spool produce pairs -F '%p %v\n'
expect_eq 'a c' "$(spool consume pairs -g pairs -j 2 --commit each -c 2 --exec cat | sort | paste -s -d ' ')"

# Acknowledgements are read while the output is blocked.
seq 100000 | spool produce many
mkfifo acks
# shellcheck disable=SC2094  # a FIFO
spool consume many -g acks --ack-fd 3 -F '%t %p %o\n' 3<acks | cat >acks
expect_eq '' "$(spool consume many -g acks --peek)"
