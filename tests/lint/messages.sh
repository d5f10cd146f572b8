#!/bin/sh
# Only the reporter decides whether a diagnostic is printed, and only it writes their prefixes.
set -eu
. tests/lint/common.sh

# outside FILES REGEX WHAT: the lines of code that match REGEX, except in the files that match FILES.
outside() {
	files 'cmd/*.cc' 'cmd/*.h' 'src/*.cc' 'src/*.h' 'lib/*.cc' 'lib/*.h' | grep -vE "^($1)" |
		{ xargs grep -HnE -e "$2" || true; } | sed "\,^[^ ]* *//,d; s|\$|    <- $3|"
}
reporter='cmd/cli/console|src/runtime/report_policy'
# Between nodes, the word describes an idle connection.
replication='src/replication/|src/broker/replication/'
found=$(
	outside "$reporter|$replication|cmd/cli/admin_options" '"quiet"|^[^"/]*\<quiet_?\>|[.>]quiet\>' \
		'give the message a level instead'
	outside "$reporter|cmd/cli/confirm" 'isatty\(STDERR_FILENO\)' 'use Level::kRoutine'
	outside "$reporter" '"(warning|hint): ' 'the reporter adds that prefix'
)
[ -z "$found" ] || {
	printf '%s\n' "$found"
	exit 1
}
