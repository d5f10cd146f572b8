#!/bin/sh
# ctest: slow
# --include -f continues when a transaction finds that its input topic was deleted.
# shellcheck disable=SC2016  # expanded by the command
. "$(dirname "$0")/../common.sh"

has_dead_letter() {
	[ "$(spool consume -d "$D" "$1.dlq" --grep kept)" = kept ]
}
check() {
	printf '%s\n' "$1-a" unread | spool produce -d "$D" -q "$1-a"
	start spool consume -d "$D" --include "$1-." -f -g "$1" --dead-letter "$1.dlq" \
		--exec 'spool topics delete -d "$D" -y "$(cat)" >/dev/null 2>&1; false' 2>"$1.err"
	eventually 30 grep -q 'was deleted' "$1.err"
	echo kept | spool produce -d "$D" -q "$1-b"
	eventually 30 has_dead_letter "$1"
	kill "$pid"
	finish "$pid" 30
	expect_status 143

	# The offset does not apply to a new topic of the same name.
	printf '%s\n' "$1" unread | spool produce -d "$D" -q "$1"
	run spool consume -d "$D" "$1" -g "$1" --dead-letter "$1.dlq" \
		--exec 'read t; spool topics delete -d "$D" -y "$t"; seq 3 | spool produce -d "$D" "$t"; false'
	expect_eq "$(seq 3)" "$(spool consume -d "$D" "$1" -g "$1")"
	expect_status 3
}
check local
serve_cluster "$D"
check served
