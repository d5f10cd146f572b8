#!/bin/sh
# ctest: threads
# produce -f follows files that appear, grow, rotate and shrink.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"

has() {
	[ "$(spool consume "$topic" -F '%v|' 2>/dev/null | tr '\n' /)" = "$1" ]
}
stop() {
	kill "$pid"
	finish "$pid" 30
	expect_status 143
}

topic=plain
mkdir logs old
start spool produce plain -f logs/app 'logs/*.new' 2>said
eventually 30 grep -q 'waiting for it' said
echo a >logs/app
eventually 30 has 'a|'
# The writer keeps a file that is moved to another folder, and one that is deleted.
exec 5>>logs/app
mv logs/app old/app
echo b >&5
echo c >logs/app
eventually 30 has 'a|b|c|'
exec 5>>logs/app
rm logs/app
printf d >&5
exec 5>&-
eventually 30 has 'a|b|c|d|'
echo eee >logs/x.new
eventually 30 has 'a|b|c|d|eee|'
echo f >logs/x.new
eventually 30 has 'a|b|c|d|eee|f|'
grep -q "x.new' was truncated" said
printf g >>logs/x.new
eventually 30 grep -q 'held back' said
stop

# The new file appears in the middle of a look, just after it was found missing.
if ! sanitized; then
	cc -shared -fPIC -xc -o race.so - -ldl <<'END'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
typedef int Statx(int, const char *, int, unsigned, void *);
int statx(int dir, const char *path, int flags, unsigned mask, void *out) {
  int result = ((Statx *)dlsym(RTLD_NEXT, "statx"))(dir, path, flags, mask, out), error = errno;
  if (result != 0 && strstr(path, "logs/raced")) rename("next", path);
  errno = error;
  return result;
}
END
	topic=raced
	echo a >logs/raced
	echo b >next
	start env LD_PRELOAD="$PWD/race.so" "$SPOOL" produce raced -f logs/raced
	eventually 30 has 'a|'
	mv logs/raced old
	eventually 30 has 'a|b|'
	stop
fi

topic=joined
printf '1 a\n b\n' >trace
start spool produce joined -f trace --record-start '^[0-9]' --resume state
eventually 30 has '1 a/ b|'
kill -9 "$pid"
finish "$pid" 30
printf ' late\n2 c\n' >>trace
start spool produce joined -f trace --record-start '^[0-9]' --resume state
eventually 30 has '1 a/ b| late|2 c|'
stop

topic=piped
mkfifo pipe
exec 5<>pipe
start spool produce piped --record-start '^[0-9]' -f <pipe
printf '1 a\n b\n' >&5
eventually 30 has '1 a/ b|'
stop

run spool produce idle -f trace --timeout 100ms
expect_status 124
run spool produce idle -f
expect_status 2
