#!/usr/bin/env python3
# ctest: slow
"""Random histories of a log's files, with runs of produce --resume and kills between the steps.

Invariant: every line is stored once; or it was destroyed unread, and a report names its file.
A line is stored again only after a notice that a file begins like another.
SPOOL_SEEDS=A-B selects the histories."""

import gzip
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile

SPOOL = os.environ["SPOOL"]


class History:
    def __init__(self, seed, root):
        self.rng, self.top = random.Random(seed), pathlib.Path(root)
        self.root = self.top / "logs"
        self.root.mkdir()
        self.lines, self.rotations, self.clock, self.steps = 0, 0, 1_700_000_000, []
        self.destroyed, self.reported = set(), False
        self.append()
        self.load()

    @property
    def log(self):
        return self.root / "app.log"

    def write(self, path, data, mode="wb"):
        with path.open(mode) as file:
            file.write(data)
        self.clock += 1
        os.utime(path, (self.clock, self.clock))

    def load(self, killed=False):
        argv = [SPOOL, "produce", "-d", self.top / "d", "t", self.log, "--resume", self.root / "state"]
        with subprocess.Popen(argv + ["--rate", "4000"] * killed, stderr=subprocess.PIPE) as process:
            try:
                process.wait(self.rng.uniform(0.002, 0.02) if killed else 60)
            except subprocess.TimeoutExpired:
                process.kill()
            said = process.stderr.read().decode()
        self.steps.append(f"{'kill' if killed else 'load'} {said}")
        self.reported |= "app.log" in said and "lost" in said
        assert killed or process.returncode == 0, self.steps

    def maybe_load(self):
        if self.rng.random() < 0.4:
            self.load(killed=self.rng.random() < 0.3)

    def append(self):
        first, self.lines = self.lines, self.lines + self.rng.randrange(1, 40)
        self.write(self.log, b"".join(b"line %d\n" % n for n in range(first, self.lines)), "ab")

    def next_name(self):
        self.rotations += 1
        n = self.rotations
        return self.root / self.rng.choice((f"app.log.{n}", f"app.{n}.log", f"app-2026-01-{n:02}.log"))

    def pack(self, source, target):
        packed = gzip.compress(source.read_bytes())
        for size in 0, self.rng.randrange(len(packed)), len(packed):
            self.write(target, packed[:size])
            if size < len(packed) or self.rng.random() < 0.5:
                self.maybe_load()
        source.unlink()

    def rotate(self):
        name = self.log.rename(self.next_name())
        self.append()
        if self.rng.random() < 0.5:
            self.pack(name, name.with_name(name.name + ".gz"))

    def rotate_like_logback(self):
        self.load()  # a temporary name is found only by its inode
        target = self.next_name()
        temporary = self.log.rename(self.root / f"{target.name}.gz123456789.tmp")
        self.append()
        self.pack(temporary, target.with_name(target.name + ".gz"))

    def copy_and_truncate(self):
        self.write(self.next_name(), self.log.read_bytes())
        self.maybe_load()
        self.write(self.log, b"")
        self.append()

    def save_like_vim(self):
        backup = self.log.rename(self.root / "app.log~")
        self.write(self.log, b"")
        self.maybe_load()
        self.write(self.log, backup.read_bytes())
        self.append()
        self.maybe_load()
        if self.rng.random() < 0.5:
            backup.unlink()

    def copy_over_itself(self):
        self.load()  # the first half of an unread file is not known to be one
        text = self.log.read_bytes()
        with self.log.open("wb", buffering=0) as file:
            half = self.rng.randrange(len(text))
            file.write(text[:half])
            self.maybe_load()
            file.write(text[half:])
        self.append()

    def replace_like_rsync(self):
        self.write(self.root / ".new", self.log.read_bytes())
        (self.root / ".new").rename(self.log)
        self.append()

    def leave_for_a_run(self):
        self.load()
        self.append()
        shutil.copy(self.log, self.top / "away")
        self.log.unlink()
        self.load()
        self.write(self.log, (self.top / "away").read_bytes())

    def delete_or_truncate(self):
        self.load()
        first = self.lines
        self.append()
        self.destroyed |= set(range(first, self.lines))
        if self.rng.random() < 0.5:
            self.log.unlink()
        self.write(self.log, b"")
        self.append()
        self.reported = False
        self.load()
        assert self.reported, self.steps

    def restore_elsewhere(self):
        self.load()
        old, self.root = self.root, self.top / f"restored{len(self.steps)}"
        self.root.mkdir()
        for path in sorted(old.iterdir(), key=lambda p: p.stat().st_mtime):
            self.write(self.root / path.name, path.read_bytes())
        shutil.rmtree(old)
        self.append()
        self.load()

    def run(self):
        for _ in range(6):
            step = self.rng.choice((self.append, self.rotate, self.rotate_like_logback, self.copy_and_truncate,
                                    self.save_like_vim, self.copy_over_itself, self.replace_like_rsync,
                                    self.leave_for_a_run, self.delete_or_truncate, self.restore_elsewhere))
            self.steps.append(step.__name__)
            step()
            self.maybe_load()
        self.load()
        stored = subprocess.check_output([SPOOL, "consume", "-d", self.top / "d", "t"]).split(b"\n")[:-1]
        wanted = [b"line %d" % n for n in range(self.lines) if n not in self.destroyed]
        if any("begins like" in step for step in self.steps):
            stored = set(stored)
        assert sorted(stored) == sorted(wanted), (len(stored), len(wanted), self.steps)


def main():
    first, last = map(int, os.environ.get("SPOOL_SEEDS", "1-25").split("-"))
    failed = 0
    for seed in range(first, last + 1):
        with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
            try:
                History(seed, root).run()
            except AssertionError as error:
                failed += 1
                print(f"FAIL: seed {seed}: {error}".replace(root, ""), flush=True)
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
