#!/usr/bin/env python3
# ctest: slow
"""produce --resume syncs its sources, knows them after a remount, and keeps rotations in order."""

import os
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, spool

# Prints the syncs in the folder "in", and with $DEVICE hides its birth times as NFS does.
SHIM = r"""
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
static int is_source(int fd) {
  char link[64], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/in/");
}
static int sync_by(long call, const char *name, int fd) {
  if (!is_source(fd)) return syscall(call, fd);
  dprintf(1, "%s\n", name);
  errno = EINVAL;
  return getenv("NO_SYNC") ? -1 : 0;
}
int fdatasync(int fd) { return sync_by(SYS_fdatasync, "fdatasync", fd); }
int syncfs(int fd) { return sync_by(SYS_syncfs, "syncfs", fd); }
int statx(int fd, const char *path, int flags, unsigned mask, struct statx *out) {
  int result = syscall(SYS_statx, fd, path, flags, mask, out);
  if (result == 0 && getenv("DEVICE") && (strstr(path, "in/") || is_source(fd))) {
    out->stx_mask &= ~STATX_BTIME;
    out->stx_dev_minor = atoi(getenv("DEVICE"));
  }
  return result;
}
"""


class Job:
    def __init__(self, root, *words):
        self.root = Path(root)
        self.folder = self.root / "in"
        self.folder.mkdir(parents=True)
        self.argv = [SPOOL, "produce", "-d", "log", "t", "--resume", "state", *words]
        self.env = dict(os.environ)

    def preload(self):
        """False under a sanitizer, whose library must be the first."""
        self.env["LD_PRELOAD"] = str(self.root / "shim.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", self.env["LD_PRELOAD"], "-"], input=SHIM.encode(),
                       check=True)
        return not os.environ.get("SPOOL_SANITIZE")

    def append(self, name, text):
        with open(self.folder / name, "a", encoding="ascii") as file:
            file.write(text)

    def move(self, name, to):
        (self.folder / name).rename(self.folder / to)

    def load(self, **env):
        """Returns the syncs of sources, and the diagnostics."""
        done = subprocess.run(self.argv, cwd=self.root, env=self.env | env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout.split(), done.stderr

    def follow(self):
        self.load()
        Server.running.append(subprocess.Popen([*self.argv, "-f"], cwd=self.root))

    def stored(self):
        return spool(self.root / "log", "consume", "t").decode().split()


def test_new_text_costs_one_sync(root):
    for i, words in enumerate(([], ["--transaction"], ["--pipe", "cat", "--complete"], ["--skip-existing"])):
        job = Job(f"{root}/{i}", "in/a.log", *words)
        if not job.preload():
            return
        job.append("a.log", ("x" * 999 + "\n") * 4000)
        equal(job.load(), (["fdatasync"], ""))
        equal(job.load(), ([], ""))
        job.append("a.log", "last\n")
        equal(job.load(NO_SYNC="1")[0], ["fdatasync"])
        equal(job.stored()[-1], "last")


def test_many_files_share_a_sync(root):
    job = Job(root, "in/*.txt")
    if not job.preload():
        return
    for i in range(300):
        job.append(f"{i}.txt", f"{i}\n")
    equal(job.load(), (["syncfs"], ""))
    job.append("7.txt", "more\n")
    equal(job.load(), (["fdatasync"], ""))
    equal(len(job.stored()), 301)


def test_remount(root):
    job = Job(root, "in/*.txt", "--transaction")
    if not job.preload():
        return
    job.append("a.txt", "a\n")
    job.load(DEVICE="1")
    equal(job.load(DEVICE="2"), ([], ""))
    away = job.folder.rename(job.root / "away")
    job.load(DEVICE="2")
    away.rename(job.folder)
    equal(job.load(DEVICE="3"), ([], ""))
    equal(job.stored(), ["a"])


def test_dated_rotations_load_by_date(root):
    for i, (pattern, name) in enumerate((("a.log", "a.log-2026010{}"), ("a.log", "a.2026-01-0{}.log"),
                                         ("a*", "a_2026-01-0{}.log"))):
        job = Job(f"{root}/{i}", f"in/{pattern}")
        job.append("a.log", "")
        job.load()
        job.move("a.log", name.format(1))
        for day in (1, 2, 3):
            job.append(name.format(day), f"{day}\n")
            os.utime(job.folder / name.format(day), (time.time() + 10 - day,) * 2)
        job.append("a.log", "4\n")
        equal(job.load()[1], "")
        equal(job.stored(), list("1234"))


def test_purged_rotation_of_an_empty_log(root):
    job = Job(root, "in/a.log")
    job.append("a.log", "")
    job.load()
    with open(job.folder / "a.log", "rb"):  # so that its inode is not reused
        for line in ("purged\n", "kept\n"):
            job.append("a.log", line)
            job.move("a.log", "a.log.1")
        job.append("a.log", "")
    assert "a.log.1' that were purged" in job.load()[1]
    equal(job.load()[1], "")
    equal(job.stored(), ["kept"])


def test_purged_rotations_are_named_with_any_options(root):
    for n, options in enumerate([[], ["--complete"]]):
        os.mkdir(f"{root}/{n}")
        job = Job(f"{root}/{n}", "in/a.log*", *options)
        job.append("a.log", "stored\n")
        job.load()
        for line in ("purged\n", "kept\n", "live\n"):
            job.move("a.log", "a.log.1")
            job.append("a.log", line)
        assert "a.log.1' that were purged" in job.load()[1]
        equal(job.stored(), ["stored", "kept", "live"])


def test_follower_waits_for_the_last_record_of_a_rotation(root):
    job = Job(root, "in/*.log", "--record-start", "^[a-z]")
    job.append("a.log", "")
    job.follow()
    with open(job.folder / "a.log", "ab", buffering=0) as writer:
        job.move("a.log", "a.log.1")
        writer.write(b"a\nb\n")
        eventually("the first record", job.stored)
        job.append("a.log", "c\nd\n")
    eventually("all records", lambda: len(job.stored()) == 4)
    equal(job.stored(), list("abcd"))


def test_single_run_waits_for_the_last_record_of_a_rotation(root):
    job = Job(root, "in/*.log", "--record-start", "^[a-z]")
    job.append("a-20260101.log", "a\nb\n")
    job.append("a.log", "c\nd\n")
    job.load()
    equal(job.stored(), list("abcd"))


def test_busy_rotation_does_not_hold_up_its_log(root):
    job = Job(root, "in/*.log", "--record-start", "^[a-z]")
    job.append("a.log", "")
    job.follow()
    job.append("a-20260101.log", "old\n")
    job.append("a.log", "new\nnext\n")

    def is_stored():
        job.append("a-20260101.log", "old\n")
        return "new" in job.stored()

    eventually("the successor's record", is_stored)


if __name__ == "__main__":
    main(globals())
