#!/bin/sh
# --retries, --retry-delay and --exec-timeout, and the failures that are not dead-lettered.
# shellcheck disable=SC2016  # expanded by the commands
. "$(dirname "$0")/../common.sh"

echo 1 | spool produce one
seq 4 | spool produce t

for bad in '--retries -1' '--retry-delay 1s' '--retries 1 --retry-delay x' '--exec-timeout 0' \
	'--dead-letter d' '-g g --dead-letter t' '-g g -t one --dead-letter one' '-g g --dead-letter a/b' \
	'-g g --dead-letter d --to d' '-g g --dead-letter d --offsets-file f'; do
	# shellcheck disable=SC2086  # several words
	run spool consume t --exec true $bad
	expect_status 2
done
run spool consume t --retries 1
expect_status 2

run spool consume t --exec 'cat; false' --retries 7 --retry-delay 1ms
expect_status 1
expect_out '1\n1\n1\n1\n1\n1\n1\n1\n'
expect_eq '1 2 4 8 16 32 32' "$(sed -n 's/.*retrying in \(.*\) ms/\1/p' err | paste -s -d ' ')"

# Neither the command nor the delay is idle time.
run spool consume one -g slow --timeout 500ms --retries 1 --retry-delay 600ms \
	--exec 'sleep 0.6; cat; ! mkdir tried'
expect_status 0
expect_out '1\n1\n'
expect_eq one,0,1 "$(spool groups export slow)"

run spool consume t -g halves --batch 4 --retries 1 --retry-delay 0 --dead-letter halves \
	--exec '! paste -s -d " " | tee -a runs | grep -q 2'
expect_status 0
expect_file runs '1 2 3 4\n1 2 3 4\n1 2\n1\n2\n2\n3 4\n'
expect_eq 2 "$(spool consume halves)"

# A timeout is a failure even if the shell exits with 0, and ends children that ignore SIGTERM.
run spool consume one -g hung --exec-timeout 2s --dead-letter hung \
	--exec 'trap "" TERM; sleep 100 & echo $! >child; trap "exit 0" TERM; wait'
expect_status 0
eventually 30 gone "$(cat child)"
expect_eq 1 "$(spool consume hung --header spool.dlq.exit-status=124)"

run spool consume one -g killed --exec 'kill $$' --dead-letter killed
expect_status 0
expect_eq 1 "$(spool consume killed --header spool.dlq.exit-status=143)"

for command in ./missing ./runs; do
	run spool consume t -g kept --exec "echo run; $command" --batch 4 --retries 3 --dead-letter none
	expect_status 1
	expect_out 'run\n'
done
spool consume t -g kept --exec yes --dead-letter none 2>err | head -n 1 >out
expect_err_has 'standard output is closed' 't-0 is not committed from offset 0'
run spool consume t -g kept --exec 'kill $PPID; sleep 100' --exec-timeout 1h --dead-letter none
expect_status 143
start spool consume t -g kept --exec false --retries 1 --retry-delay 1h --dead-letter none 2>waiting
eventually 30 grep -q retrying waiting
kill "$pid"
finish "$pid" 30
expect_status 143
expect_eq 0 "$(records none)"
expect_eq 4 "$(spool consume t -g kept --peek | wc -l)"

# A long delay does not hold up a rebalance.
start spool consume t -g moved --exec false --retries 1 --retry-delay 1h 2>delayed
eventually 30 grep -q retrying delayed
run timeout 60 spool consume t -g moved -p 0 --exec cat
expect_out '1\n2\n3\n4\n'
