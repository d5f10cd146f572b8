#!/usr/bin/env python3
"""Everyday options that must not cost many times more than their neighbours.

    cliffs.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. All times are CPU times, and every case checks its result.
"""

import random
import resource
import shutil
import sys
import time
from functools import partial
from pathlib import Path

import run


class Cliffs(run.Bench):
    def cpu_ms(self, argv, stdout=None):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        self.seconds(argv, stdout=stdout)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) * 1e3

    def topic_of(self, lines):
        """The command that reads a new topic with these lines, and their file."""
        path, spool = self.fresh("input"), [self.spool, "-d", self.fresh("log")]
        Path(path).write_text("".join(lines), encoding="utf-8")
        self.seconds([*spool, "produce", "t", path])
        return [*spool, "consume", "t"], path

    def grep(self, name):
        """The same amount of text in records of 100,000 bytes, against records of 100."""
        size = 2_000_000 if self.quick else 20_000_000
        text = random.Random(1).randbytes(size // 2).hex()
        for kind, mark, pattern in ("ascii", "dump", "[a-z0-9.]+@[a-z]+"), ("utf8", "d\u00fcmp", r"\w+@\w+"):
            runs = []
            for width in 100_000, 100:
                lines = [f"{mark} {text[at:at + width]} @ end\n" for at in range(0, size, width)]
                consume, _ = self.topic_of([*lines, "to ana@example\n"])
                runs.append(partial(self.cpu_ms, [*consume, "--grep", pattern], self.path(f"out{width}")))
            yield self.row(f"{name}-{kind}", "ms", *self.turns(self.runs, *runs), "ratio", 1.5)
            if {Path(self.path(out)).read_text() for out in ("out100000", "out100")} != {"to ana@example\n"}:
                raise SystemExit("cliffs.py: other records have matched")

    def unbuffered(self, name):
        consume, path = self.topic_of(f'{{"id":{n},"country":"DE","amount":250,"url":"/products/1234/view"}}\n'
                                      for n in range(self.lines_count // 4))
        times = self.turns(self.runs, partial(self.cpu_ms, [*consume, "-u"], self.path("out")),
                           partial(self.cpu_ms, ["grep", "--line-buffered", "id", path], self.path("expected")))
        yield self.row(name, "ms", *times, "ratio")
        self.same(self.path("out"), self.path("expected"))

    def timestamp_from(self, name):
        """Local times in no order, over three years, in the system's zone."""
        rng, path, log = random.Random(1), self.fresh("input"), self.fresh("log")
        moments = [1_700_000_000 + rng.randrange(10**8) for _ in range(self.lines_count // 2)]
        Path(path).write_text("".join(time.strftime(f'{{"id":{n},"at":"%Y-%m-%d %H:%M:%S"}}\n', time.gmtime(at))
                                      for n, at in enumerate(moments)))

        def load(option):
            shutil.rmtree(log, ignore_errors=True)
            return self.cpu_ms([self.spool, "-d", log, "produce", "t", path, option, ".at"])

        zone = self.environ.pop("TZ")
        times = self.turns(self.runs, partial(load, "--timestamp-from"), partial(load, "--key-from"))
        self.environ["TZ"] = zone
        yield self.row(name, "ms", *times, "ratio")
        load("--timestamp-from")
        self.seconds([self.spool, "-d", log, "consume", "t", "-F", "%T\\n"], stdout=self.path("out"))
        Path(self.path("expected")).write_text("".join(f"{at}000\n" for at in moments))
        self.same(self.path("out"), self.path("expected"))

    CASES = (("grep", grep), ("unbuffered", unbuffered), ("timestamp-from", timestamp_from))


if __name__ == "__main__":
    sys.exit(run.main(Cliffs))
