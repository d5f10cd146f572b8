#!/usr/bin/env python3
"""Time and memory of topics backup and restore, compared with cp -r and a sync, and of a rerun after 1% growth.
Also whether the CPU time of a small backup grows with the number of earlier ones.

    backup.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs a C compiler, and 6 GB of disk space.
"""

import itertools
import os
import resource
import shutil
import statistics
import sys

import run


def children_cpu():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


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

    def frequent(self, name):
        """Backups 381 to 400 against 11 to 30, each after 70 kB of growth."""
        source, copy, growth = self.fresh("source"), self.fresh("copy"), self.fresh("growth")
        with open(growth, "w", encoding="ascii") as part:
            part.writelines(f"{n:0699}\n" for n in range(100))
        cpu = []
        for _ in range(50 if self.quick else 400):
            self.seconds([self.spool, "-d", source, "produce", "t", "-z", "none"], stdin=growth)
            before = children_cpu()
            self.seconds([self.spool, "-d", source, "topics", "backup", copy])
            cpu.append(children_cpu() - before)
        yield self.row(name, "ms", statistics.mean(cpu[-20:]) * 1e3, statistics.mean(cpu[10:30]) * 1e3, "ratio", 2)

    CASES = (("backup", measure), ("small-batches", small_batches), ("frequent", frequent))


if __name__ == "__main__":
    sys.exit(run.main(Backup))
