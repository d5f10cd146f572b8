#!/bin/sh
# On a kernel without close_range and pidfd_open, a command still inherits no descriptor of spool or
# of librdkafka, and keeps those that spool was given.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need strace
need_librdkafka
! sanitized || skip 'the leak check does not work under strace'
strace -o /dev/null true 2>err || skip "cannot trace: $(cat err)"

echo job | spool produce jobs
serve_cluster "$D"
list='ls /proc/self/fd'
want=$(sh -c "$list" 7</dev/null)
run strace -f -o trace -e trace=close_range,pidfd_open -e inject=close_range,pidfd_open:error=ENOSYS \
	spool consume jobs -b "$b" -g workers -c 1 --exec "$list" 7</dev/null
expect_status 0
expect_out "$want\n"
grep -q 'close_range.*INJECTED' trace || fail 'close_range was not refused'
