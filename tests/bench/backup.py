#!/usr/bin/env python3
"""Time and memory of topics backup and restore, compared with cp -r and a sync, and of a rerun after 1% growth.

    backup.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs a C compiler, and 6 GB of disk space.
"""

import itertools
import os
import shutil
import statistics
import sys

import run


class Backup(run.Bench):
    def measure(self, name, *batching):
        source, copy, growth = self.fresh("source"), self.fresh("copy"), self.fresh("growth")
        loads = 1 if self.quick else 5
        produce = [self.spool, "-d", source, "produce", "t", *batching]
        backup = [self.spool, "-d", source, "topics", "backup", copy]
        self.seconds([self.spool, "-d", source, "topics", "create", "t", "-p", "4"])
        for _ in range(loads):
            self.seconds(produce, stdin=self.lines())
        with open(self.lines(), "rb") as lines, open(growth, "wb") as part:
            part.writelines(itertools.islice(lines, loads * self.lines_count // 100))

        def anew(measure, argv, target=copy):
            shutil.rmtree(target, ignore_errors=True)
            os.sync()
            return measure(argv)

        def rerun():
            self.seconds(produce, stdin=growth)
            return self.seconds(backup)

        plain = ["sh", "-c", 'cp -r --reflink=never "$0" "$1" && sync -f "$1"', source, copy]
        first, other = self.turns(self.runs, lambda: anew(self.seconds, backup), lambda: anew(self.seconds, plain))
        yield self.row(name, "ms", first * 1e3, other * 1e3, "ratio")
        yield self.row(f"{name}-memory", "MB", anew(self.peak, backup) / run.MB, 0, "most", 64)
        again = statistics.median(rerun() for _ in range(self.runs))
        yield self.row(f"{name}-rerun", "ms", again * 1e3, first * 1e3, "ratio", 0.1)
        restored = self.fresh("restored")
        restore = [self.spool, "-d", restored, "topics", "restore", copy, "-q"]
        back = [*plain[:3], copy, restored]
        ours, other = self.turns(self.runs, lambda: anew(self.seconds, restore, restored),
                                 lambda: anew(self.seconds, back, restored))
        yield self.row(f"{name}-restore", "ms", ours * 1e3, other * 1e3, "ratio")
        yield self.row(f"{name}-restore-memory", "MB", anew(self.peak, restore, restored) / run.MB, 0, "most", 64)
        for directory in source, copy, restored:
            self.shell_seconds('cat "$DIR"/t-*/*.log | cksum >"$DIR.sum"', DIR=directory)
            shutil.rmtree(directory)
        self.same(source + ".sum", copy + ".sum")
        self.same(source + ".sum", restored + ".sum")

    def small_batches(self, name):
        return self.measure(name, "--batch-bytes", "2k")

    CASES = (("backup", measure), ("small-batches", small_batches))


if __name__ == "__main__":
    sys.exit(run.main(Backup))
