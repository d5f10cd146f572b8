#!/bin/sh
# A file that is cut below what a killed run has processed is not passed over in silence.
. "$(dirname "$0")/../common.sh"

# shellcheck disable=SC2016  # the program's own variable
set -- produce t input --resume state --exec 'read n; [ "$n" != 7 ] || exec sleep 600; echo "$n"'
has_six() {
	[ "$(records t)" -eq 6 ]
}

seq 2 >input
spool "$@"
seq 3 7 >>input
start spool "$@"
eventually 60 has_six
kill -KILL "$pid"
wait "$pid" || true

printf '1\n2\nnew\n' >input
for _ in 1 2; do
	run spool "$@"
	expect_status 4
done
spool "$@" --skip-doubtful
echo later >>input
spool "$@"
expect_eq '1 2 3 4 5 6 later' "$(spool consume t | xargs)"
