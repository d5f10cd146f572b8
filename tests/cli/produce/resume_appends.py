#!/usr/bin/env python3
"""A running job appends its checkpoints to the resume file, and a torn append loses nothing."""

import contextlib
import os
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, eventually, main, spool
from shell import Shell, each_backend


class Job:
    def __init__(self, run):
        self.log, self.file, self.state = (run.folder / name for name in ("log", "file", "state"))
        where = run.where if run.remote else ["-d", self.log]
        self.argv = [SPOOL, *where, "produce", "t", self.file, "--resume", self.state]
        self.lines = 0
        self.file.touch()
        spool(self.log, "topics", "create", "t")

    @contextlib.contextmanager
    def following(self):
        with subprocess.Popen([*self.argv, "-f"]) as process:
            try:
                yield
            finally:
                process.kill()

    def add_line(self):
        with self.file.open("a") as file:
            print("line", self.lines, file=file)
        self.lines += 1

    def checkpoint_a_line(self):
        self.add_line()

        def saved():
            text = self.state.read_text() if self.state.exists() else ""
            return text.endswith("\n") and "\nxxh3 " in text.partition(f"\ncount {self.lines}\n")[2]

        eventually("a checkpoint", saved)

    def finish(self):
        subprocess.run(self.argv, check=True)
        equal(spool(self.log, "consume", "t"), self.file.read_bytes())


def test_checkpoints_are_appended_until_the_job_ends(root):
    for run in each_backend(root):
        job = Job(run)
        with job.following():
            job.checkpoint_a_line()
            before, inode = job.state.read_text(), job.state.stat().st_ino
            for _ in range(3):
                job.checkpoint_a_line()
            text = job.state.read_text()
        equal((text[:len(before)], job.state.stat().st_ino), (before, inode))
        equal(text[len(before):].count("update\n"), 6 if run.remote else 3)
        job.finish()
        equal(job.state.read_text().count("xxh3 "), 1)


def test_a_torn_append_is_harmless(root):
    for run in each_backend(root):
        job = Job(run)
        for tear in (lambda u: u[:1], lambda u: u[:len(u) // 2], lambda u: u[:-5], lambda u: u[:-1],
                     lambda u: bytes(len(u)), lambda u: bytes(40) + u[40:], lambda u: u[:40] + bytes(len(u) - 40)):
            # On a cluster the next epoch is taken only after a sync, so only a further update can be torn.
            with job.following():
                job.checkpoint_a_line()
            text = job.state.read_bytes()
            last = text.rindex(b"update\n")
            job.state.write_bytes((text if run.remote else text[:last]) + tear(text[last:]))
            job.add_line()
            job.finish()


def test_a_hard_link_keeps_its_checkpoint(root):
    job, copy = Job(Shell(root)), Path(root, "copy")
    with job.following():
        job.checkpoint_a_line()
        os.link(job.state, copy)
        before = copy.read_text()
        job.checkpoint_a_line()
    equal(copy.read_text(), before)


if __name__ == "__main__":
    sys.exit(main(globals()))
