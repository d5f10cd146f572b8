#!/bin/bash
# A reader that has enough ends consume: at once, by SIGPIPE, without a word.
# shellcheck source=tests/cli/common.sh
. "$(dirname "$0")/../common.sh"

count=1000000
if sanitized; then
	count=100000
fi
seq 1 "$count" | spool produce t
set +e
spool consume t 2>"$T/err" | head -n 1 >line
statuses=("${PIPESTATUS[@]}")
set -e
expect_file line '1\n'
expect_err ''
expect_eq '141 0' "${statuses[*]}" 'exit statuses'

# The same when the caller ignores SIGPIPE, as many daemons and Python do: no endless writing.
(
	trap '' PIPE
	exec timeout 60 spool consume t 2>"$T/err"
) | head -n 1 >line
expect_file line '1\n'

# Also what prints little, or a list.
spool consume t -g g -c 1 >line
mkfifo left
for command in 'topics list' 'topics describe' 'topics describe t' 'topics offsets t' 'topics dump t' \
	'groups list' 'groups describe g' 'groups export g' 'reset-offsets -g g -t t --to start' \
	--help --version 'consume --help' '-X list'; do
	status=0
	(
		trap '' PIPE
		exec 7<>left
		exec 8>left
		exec 7>&-
		# shellcheck disable=SC2086
		exec spool $command >&8 2>"$T/err"
	) || status=$?
	expect_status 141
	expect_err ''
done
