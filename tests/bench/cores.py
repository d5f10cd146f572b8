#!/usr/bin/env python3
"""Loads and stages that must use the other cores, and must not pay for many partitions or for new pages.

    cores.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. The rows `first-pass` and `where` are elapsed times, and have a limit only
with two cores or more. The others are CPU times.
"""

import os
import random
import shutil
import sys
from functools import partial
from pathlib import Path

import run
import search
import totals

PROGRAM = "{id, user, total: (.amount * .price)}"
TEST = ".amount > 500"


class Cores(search.Search):
    def sales(self, count):
        rng, path = random.Random(1), self.fresh("sales")
        Path(path).write_text("".join(totals.sale(n, rng.randrange(totals.KEYS), rng) for n in range(count)), "ascii")
        return path

    def elapsed_row(self, name, ours, theirs, limit):
        times = self.turns(self.runs, ours, theirs)
        return self.row(name, "ms", times[0] * 1e3, times[1] * 1e3, "ratio",
                        limit if len(os.sched_getaffinity(0)) > 1 else None)

    def stage(self, how, source, *options, partitions=1, earlier=None):
        """Measures a new job into a topic with the file `earlier`, or none. Its records are then in the file "out"."""
        name = os.path.basename(self.fresh("job"))
        self.seconds([self.spool, "-q", "topics", "create", name, "-p", str(partitions)])
        if earlier:
            self.seconds([self.spool, "-q", "produce", name, earlier, "--key-from", ".id"])
        used = how([self.spool, "consume", source, "-g", name, "--to", name, *options])
        self.seconds([self.spool, "consume", name], stdout=self.path("out"))
        if partitions == 1:  # many freed inodes would slow down the next creation
            self.seconds([self.spool, "-q", "topics", "delete", name, "-y"])
        return used

    def first_pass(self, name):
        """--on-bad skip needs no first pass."""
        sales, log = self.sales(self.lines_count // 2), self.fresh("log")

        def load(*options):
            shutil.rmtree(log, ignore_errors=True)
            return self.seconds([self.spool, "-d", log, "produce", "t", sales, *options])

        for kind, options in ("json", ["--input", "json"]), ("key-from", ["--key-from", ".user"]):
            yield self.elapsed_row(f"{name}-{kind}", partial(load, *options),
                                   partial(load, *options, "--on-bad", "skip"), 1.4)

    def where(self, name):
        self.seconds([self.spool, "-q", "produce", name, self.sales(self.lines_count // 2)])
        filtered = partial(self.stage, self.seconds, name, "--where", TEST, "--jq", PROGRAM)
        yield self.elapsed_row(name, filtered, partial(self.stage, self.seconds, name, "--jq",
                                                       f"select({TEST}) | {PROGRAM}"), 1.15)
        os.rename(self.path("out"), self.path("expected"))
        filtered()
        self.same(self.path("out"), self.path("expected"))

    def partitions(self, name):
        """Gives the records of 500 partitions new keys, against those of 12. The first write creates a partition."""
        sales, jobs = self.sales(self.lines_count * 15 // 100), []
        for count in 500, 12:
            self.seconds([self.spool, "-q", "produce", f"in{count}", sales, "--key-from", ".id", "--partitions",
                          str(count)])
            jobs.append(partial(self.stage, self.cpu_ms, f"in{count}", "--key-from", ".user", partitions=count))
        yield self.row(f"{name}-new", "ms", *self.turns(3, *jobs), "ratio", 3)
        if os.path.getsize(self.path("out")) != os.path.getsize(sales):
            raise SystemExit("cores.py: the stage has not stored each record once")
        earlier = self.sales(5000)
        times = self.turns(3, *(partial(job, earlier=earlier) for job in jobs))
        yield self.row(f"{name}-used", "ms", *times, "ratio", 3)

    def stream(self, name):
        sales = self.sales(self.lines_count * 2)
        self.seconds([self.spool, "-q", "produce", name, sales])

        def pipe():
            used = self.cpu_ms(["sh", "-c", f'"$0" consume {name} | cat | "$0" produce piped', self.spool])
            self.seconds([self.spool, "-q", "topics", "delete", "piped", "-y"])
            return used

        ours = partial(self.stage, self.cpu_ms, name, "--stream", "--exec", "cat")
        yield self.row(name, "ms", *self.turns(self.runs, ours, pipe), "ratio", 1.8)
        self.same(self.path("out"), sales)

    CASES = (("first-pass", first_pass), ("where", where), ("partitions", partitions), ("stream", stream))


if __name__ == "__main__":
    sys.exit(run.main(Cores))
