#!/usr/bin/env python3
"""Speed and memory of produce --input and --resume on 150 MB, and the CPU time of an idle -f.

    shapes.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs jq, mlr and a C compiler. spool syncs its log, and the
other tool writes a file without syncing it. Every case checks its result.
"""

import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

import run


class Shapes(run.Bench):
    def sample(self, head, row, between, tail):
        """Writes a file of 150 MB, or a tenth of that with --quick."""
        path = self.fresh("input")
        rng = random.Random(1)
        with open(path, "w", encoding="ascii") as f:
            size, n = f.write(head), 0
            while size < (15 if self.quick else 150) * 10**6:
                r = rng.getrandbits(48)
                size += f.write((between if n else "") + row.format(
                    id=n, user=r % 99991, at=1700000000 + n, country=("DE", "US", "FR", "JP")[r % 4],
                    amount=r % 499, product=r % 9973))
                n += 1
            f.write(tail)
            f.flush()
            os.fsync(f.fileno())
        return path

    def compare(self, name, path, reference):
        """Yields the rows of a case, and leaves both results in the files out and expected."""
        if not shutil.which(reference[0]):
            raise SystemExit(f"shapes.py: {reference[0]} is not installed")
        log = self.path("target")
        ours = [self.spool, "-d", log, "produce", "t", "--input", name, path]

        def timed():
            shutil.rmtree(log, ignore_errors=True)
            return self.seconds(ours)

        mine, _ = self.turns(1 if self.quick else 5, timed, None)
        other = self.seconds([*reference, path], stdout=self.path("expected"))  # too slow to repeat
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "faster")
        self.seconds([self.spool, "-d", log, "consume", "t"], stdout=self.path("out"))
        yield self.row(name + "-memory", "MB", self.peak(ours) / run.MB, 0, "most", 32)

    def json_array(self, name):
        row = ('{{"id": {id}, "user": {{"id": "u{user}"}}, "at": {at}, "country": "{country}", "amount": {amount}, '
               '"url": "/products/{product}/view"}}')
        yield from self.compare(name, self.sample("[", row, ", ", "]\n"), ["jq", "-c", ".[]"])
        self.same(self.path("out"), self.path("expected"))

    def csv_rows(self, name):
        row = '{id},u{user},{at},{country},{amount},"/products/{product}/view,all"\n'
        path = self.sample("id,user,at,country,amount,url\n", row, "", "")
        yield from self.compare(name, path, ["mlr", "--icsv", "--ojsonl", "cat"])
        # Miller puts spaces between tokens, and no quotes around numbers.
        for file in ("out", "expected"):
            self.seconds(["tr", "-d", '" '], stdin=self.path(file), stdout=self.path(file + "-bare"))
        self.same(self.path("out-bare"), self.path("expected-bare"))

    def resume(self, name):
        row = "{at} user {user} of {country} paid {amount} for product {product} in order {id}\n"
        path = self.sample("", row, "", "")
        log = self.path("target")
        plain = [self.spool, "-d", log, "produce", "t", path]
        ours = [*plain, "--resume", os.path.join(log, "state")]

        def timed(argv):
            shutil.rmtree(log, ignore_errors=True)
            return self.seconds(argv)

        mine, other = self.turns(1 if self.quick else 9, lambda: timed(ours), lambda: timed(plain))
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")
        shutil.rmtree(log)
        yield self.row(name + "-memory", "MB", self.peak(ours) / run.MB, 0, "most", 32)
        self.seconds([self.spool, "-d", log, "consume", "t"], stdout=self.path("out"))
        self.same(self.path("out"), path)
        with subprocess.Popen([*ours, "-f"]) as follower:
            def cpu_ns():
                tasks = f"/proc/{follower.pid}/task"
                return sum(int(Path(tasks, task, "schedstat").read_text().split()[0]) for task in os.listdir(tasks))

            time.sleep(1)
            before = cpu_ns()
            time.sleep(5)
            used = cpu_ns() - before
            follower.terminate()
        yield self.row("follow-idle", "ms/s", used / 5e6, 0, "most", 1)

    CASES = (
        ("resume", resume),
        ("json", json_array),
        ("csv", csv_rows),
    )


if __name__ == "__main__":
    sys.exit(run.main(Shapes))
