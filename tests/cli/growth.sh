#!/bin/sh
# ctest: long
# The counts of bench/growth.py, which do not depend on timing, stay within their limits.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
! sanitized || skip "a sanitizer makes system calls of its own"
need strace
strace -o /dev/null true 2>err || skip "strace does not work here: $(cat err)"

python3 -B "$(dirname "$script")/../bench/growth.py" --quick --check \
	--only history --only segments --only topics --only groups --only syncs
