#!/bin/sh
# ctest: long slow
# The system calls that bench/growth.py counts stay within their limits.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
! sanitized || skip "a sanitizer makes system calls of its own"
need strace
strace -o /dev/null true 2>err || skip "strace does not work here: $(cat err)"

# Calls are counted, not timed, and the history's syncs take minutes on a busy disk.
if [ -w /dev/shm ] && [ "$(df -Pk /dev/shm | awk 'NR == 2 { print $4 }')" -gt 200000 ]; then
	export TMPDIR=/dev/shm
fi
python3 -B "$(dirname "$script")/../../bench/growth.py" --quick \
	--only history --only segments --only topics --only groups --only syncs >rows
expect_eq 19 "$(grep -c -e '-calls .* ok$' -e '^syncs .* ok$' rows)" "rows within their limit: $(cat rows)"
# The bytes of a look-up vary with the place of the last index entry, so their ratio is not steady.
# The history has 3 MB.
expect_eq 5 "$(awk '/^history-.*-bytes/ && !/-read-/ && $2 < 400' rows | wc -l)" "cheap look-ups: $(cat rows)"
