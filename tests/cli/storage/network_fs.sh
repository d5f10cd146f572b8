#!/bin/sh
# A file system that other hosts may write to is refused for writing, by its type; reading works,
# and so does a backup.
. "$(dirname "$0")/../common.sh"

need cc
sanitized && skip 'a preloaded library does not go with a sanitizer'
cat >nfs.c <<'C'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <sys/stat.h>
#include <sys/vfs.h>
/* NFS cannot remove an open file. */
int unlink(const char *path) {
	int (*real)(const char *) = dlsym(RTLD_NEXT, "unlink");
	struct stat named, opened;
	for (int fd = 3; fd < 64; ++fd)
		if (!fstat(fd, &opened) && !lstat(path, &named) && named.st_dev == opened.st_dev &&
		    named.st_ino == opened.st_ino) {
			errno = EBUSY;
			return -1;
		}
	return real(path);
}
int statfs(const char *path, struct statfs *out) {
	int (*real)(const char *, struct statfs *) = dlsym(RTLD_NEXT, "statfs");
	int got = real(path, out);
	out->f_type = 0x6969;
	return got;
}
C
cc -shared -fPIC -o nfs.so nfs.c -ldl
printf 'a\n' >in
run spool produce t <in
expect_ok
# A long topic list is held open.
for n in $(seq 10); do
	spool topics create "$(printf '%0240d' "$n")"
done
export LD_PRELOAD="$T/nfs.so"
run spool produce t <in
expect_status 4
expect_err_has 'nfs' "$D" SPOOL_ANY_FS
run spool topics create u
expect_status 4
run spool consume t
expect_ok
expect_out 'a\n'
for _ in first second; do
	run spool topics backup saved
	expect_ok
	touch saved/.nfs0001
done
expect_eq a "$(spool -d saved consume t)"
run spool -d saved produce t <in
expect_status 4
SPOOL_ANY_FS=1
export SPOOL_ANY_FS
run spool produce t <in
expect_ok
unset LD_PRELOAD
expect_eq 2 "$(records t)" 'records'
