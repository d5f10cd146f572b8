#!/usr/bin/env python3
"""Random histories of a log's files, with runs of produce --resume between the steps.

Invariant: every line is stored once. SPOOL_SEEDS=A-B selects the histories."""

import gzip
import os
import pathlib
import random
import subprocess
import sys
import tempfile

SPOOL = os.environ["SPOOL"]


class History:
    def __init__(self, seed, root):
        self.rng, self.root = random.Random(seed), pathlib.Path(root)
        self.log = self.root / "app.log"
        self.lines, self.rotations, self.clock, self.steps = 0, 0, 1_700_000_000, []
        self.append()
        self.load()

    def write(self, path, data, mode="wb"):
        with path.open(mode) as file:
            file.write(data)
        self.clock += 1
        os.utime(path, (self.clock, self.clock))

    def load(self):
        done = subprocess.run([SPOOL, "produce", "-d", self.root / "d", "t", self.log, "--resume", self.root / "state"],
                              capture_output=True, check=False, timeout=60)
        self.steps.append(f"load {done.stderr.decode()}")
        assert done.returncode == 0, self.steps

    def maybe_load(self):
        if self.rng.random() < 0.4:
            self.load()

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

    def run(self):
        for _ in range(6):
            step = self.rng.choice((self.append, self.rotate, self.rotate_like_logback, self.copy_and_truncate,
                                    self.save_like_vim))
            self.steps.append(step.__name__)
            step()
            self.maybe_load()
        self.load()
        stored = subprocess.check_output([SPOOL, "consume", "-d", self.root / "d", "t"]).split()[1::2]
        assert sorted(map(int, stored)) == list(range(self.lines)), (len(stored), self.lines, self.steps)


def main():
    first, last = map(int, os.environ.get("SPOOL_SEEDS", "1-25").split("-"))
    failed = 0
    for seed in range(first, last + 1):
        with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
            try:
                History(seed, root).run()
            except AssertionError as error:
                failed += 1
                print(f"FAIL: seed {seed}: {error}".replace(root, ""))
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
