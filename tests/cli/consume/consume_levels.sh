#!/bin/sh
# Losses and skips under -q and --strict, relative offsets among markers, and -n with --from.
. "$(dirname "$0")/../common.sh"

check() {
	seq 9 | spool produce in "$@"
	expect_eq '8 9' "$(spool consume in "$@" -n 2 --from 3 | xargs)"
	expect_eq '7 8 9' "$(spool consume in "$@" -n 5 --from 6 | xargs)"
	expect_eq '8 9' "$(spool consume in "$@" -n +2 --from 6 | xargs)"
	expect_eq 9 "$(spool consume in "$@" -n 1 --from 1h)"
	expect_eq '' "$(spool consume in "$@" -n 0 --from 1h)"
	expect_eq '' "$(spool consume in "$@" -n 3 --from end)"

	for n in 1 2 3; do
		spool produce marked "$@" --transaction --value "r$n"
	done
	expect_eq r3 "$(spool consume marked "$@" -n 2 --from 3)"
	run spool consume marked "$@" -o -1
	expect_out ''
	expect_err_has 'only transaction markers' '-n 1'
	run spool consume marked "$@" -o -2
	expect_ok
	expect_out 'r3\n'

	run spool consume marked "$@" -q --where '.n > 1'
	expect_err_has warning: 'skipped 3 values'
	run spool consume marked "$@" --strict --where '.n > 1'
	expect_err_has 'without --strict'

	# One run without --strict accepts a loss, even if no record follows it.
	spool consume in "$@" -g job -c 2 >/dev/null
	spool topics trim in "$@" -o 9 -y -q
	run spool consume in "$@" -g job --strict
	expect_err_has 'once without --strict'
	run spool consume in "$@" -g job -q --summary
	expect_err_has warning: '"lost":7'
	run spool consume in "$@" -g job --strict
	expect_ok
}
check -d local
serve_cluster served
check -b "$b"
