#!/bin/sh
# ctest: long
# The counts of bench/growth.py, which do not depend on timing, stay within their limits.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
! sanitized || skip "a sanitizer makes system calls of its own"
need strace
strace -o /dev/null true 2>err || skip "strace does not work here: $(cat err)"

growth() { python3 -B "$(dirname "$script")/../bench/growth.py" --quick "$@"; }
growth --check --only history --only segments --only syncs
# Commands read all of spool.topics and of the latest offsets, so only the calls are bounded here.
growth --only topics --only groups >rows
expect_eq 7 "$(grep -c -e '-calls .* ok$' rows)" "rows within their limit: $(cat rows)"
