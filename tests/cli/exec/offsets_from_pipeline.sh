#!/bin/sh
# --offsets-from runs its own command, also if that or the program is a shell pipeline.
. "$(dirname "$0")/../common.sh"

seq 3 | spool produce t
n=0
for position in 'echo t 0 2' 'echo t 0 2 | cat'; do
	for mode in --exec '--batch 2 --exec' '--batch 2 --pipe'; do
		n=$((n + 1))
		spool consume t -g "g$n" -c 1 >/dev/null
		# shellcheck disable=SC2086  # the mode is several words
		run spool consume t -g "g$n" --offsets-from "$position" $mode 'cat | cat'
		expect_status 0
		expect_out '3\n'
	done
done

# With --pipe, the command has the same shell as the program.
spool consume t -g bash -c 1 >/dev/null
run spool consume t -g bash --offsets-from 'cat <<<"t 0 2"' --batch 2 --pipe cat
expect_status 0
expect_out '3\n'
