#!/bin/sh
# The output of a batch is whole and in order, whether it waits in memory or in a file.
. "$(dirname "$0")/../common.sh"

printf '%s\n' 1 65535 65536 65537 3000000 5000000 4194304 300000 >sizes
spool produce t sizes
seq 900000 >text
xargs -I N head -c N text <sizes >wanted
# shellcheck disable=SC2016  # for the command
command='head -c "$(cat)" text'
for jobs in 1 3; do
	spool consume t -j $jobs --batch 1 --pipe "$command" | cmp - wanted || fail "other output with -j $jobs"
done

# Each run gets the memory of the last, so none needs a file.
printf '%s\n' 3000000 3000000 3000000 | spool produce fits
expect_eq 9000000 "$(
	ulimit -f 100
	spool consume fits --batch 1 --pipe "$command" | wc -c
)"
