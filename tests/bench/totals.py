#!/usr/bin/env python3
"""Totals of a million records with 10,000 keys, beside DuckDB on one thread and beside Kafka Streams.

    totals.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs duckdb in PATH, which must print the same totals. The row
`streams` needs BENCH_BOOTSTRAP=HOST:PORT of an Apache Kafka on which it may create topics, a JDK, and
BENCH_KAFKA, the path of Kafka's bin/kafka-run-class.sh.
"""

import itertools
import json
import math
import os
import random
import shutil
import sys
import time
from functools import partial
from pathlib import Path

import run
import search

QUERY = """SET threads = 1;
COPY (SELECT user "key", count(price) "count", sum(price) "sum", min(price) "min", max(price) "max", avg(price) mean
      FROM read_ndjson('{sales}') GROUP BY ALL ORDER BY 1) TO '{out}' (FORMAT json, USE_TMP_FILE false)"""
STATS = ["--by", ".user", "--stats", ".price"]
KEYS = 10_000


def sale(n, user, rng):
    """About 110 bytes."""
    return (f'{{"id":{n},"user":"user-{user}","amount":{rng.randrange(1000)},"price":{rng.random() * 100:.2f},'
            f'"path":"/shop/item/{n % 977}","status":200,"at":{1699999200 + n // 28}}}\n')


def rows_of(path):
    return [json.loads(line) for line in Path(path).read_text(encoding="ascii").splitlines()]


class Totals(search.Search):
    def sales(self, name, keys=None):
        """Returns the path of a new file of sales. Without `keys`, each has its own."""
        rng, path = random.Random(1), self.path(name)
        with open(path, "w", encoding="ascii") as f:
            f.writelines(sale(n, rng.randrange(keys) if keys else n, rng) for n in range(self.lines_count // 2))
        return path

    def check(self, path, part=None):
        """`part` is the one of DuckDB's columns that the totals have, if they do not have all."""
        got = {row["key"]: {part: row["value"]} if part else row["value"] for row in rows_of(path)}
        want = {row["key"]: row for row in rows_of(self.path("want"))}
        if got.keys() != want.keys() or not all(math.isclose(value, want[key][name])
                                                for key, total in got.items() for name, value in total.items()):
            raise SystemExit("totals.py: the totals differ from DuckDB's")

    def await_compaction(self):
        """A state topic is compacted in the background, which must end before the directory is removed."""
        while any(Path(self.root).glob("**/spool.due")):
            time.sleep(0.1)

    def totals(self, name):
        if not shutil.which("duckdb"):
            raise SystemExit("totals.py: duckdb is not installed")
        sales, out = self.sales("sales", KEYS), self.path("out")
        self.seconds([self.spool, "-q", "produce", "sales", sales])
        consume = [self.spool, "consume", "sales"]
        duckdb = ["duckdb", "-c", QUERY.format(sales=sales, out=self.path("want"))]
        groups = (f"g{n}" for n in itertools.count())

        def stored():
            group = next(groups)
            used = self.cpu_ms([*consume, *STATS, "-g", group, "--to", group])
            self.seconds([self.spool, "consume", group, "--last-per-key"], stdout=out)
            return used

        for kind, ours, part, limit in (
                ("stats", partial(self.cpu_ms, [*consume, *STATS], out), None, 0.8),
                ("stats-stored", stored, None, 1.0),
                ("reduce", partial(self.cpu_ms, [*consume, "--by", ".user", "--reduce", "$state + .price"], out),
                 "sum", 1.5)):
            times = self.turns(self.runs, ours, partial(self.cpu_ms, duckdb))
            yield self.row(f"{name}-{kind}-cpu", "ms", *times, "ratio", limit)
            self.check(out, part)
        times = self.turns(self.runs, partial(self.seconds, [*consume, *STATS], stdout=out),
                           partial(self.seconds, duckdb))
        has_two_cores = len(os.sched_getaffinity(0)) > 1
        yield self.row(f"{name}-stats-elapsed", "ms", times[0] * 1e3, times[1] * 1e3, "ratio",
                       0.5 if has_two_cores else None)

    def memory(self, name):
        """The peak memory for a million keys."""
        self.seconds([self.spool, "-q", "produce", "users", self.sales("users")])
        for kind, options in (("printed", []), ("stored", ["-g", "users", "--to", "user-totals"])):
            peak = self.peak([self.spool, "consume", "users", *STATS, *options])
            yield self.row(f"{name}-{kind}", "MB", peak / run.MB, 0, "most", 150)
        self.await_compaction()

    def cron(self, name):
        """Runs of a stage with a million keys, without input and with one record."""
        self.seconds([self.spool, "-q", "produce", "cron", self.sales("cron")])
        job = [self.spool, "consume", "cron", *STATS, "-g", "cron", "--to", "cron-totals"]
        self.seconds(job)
        self.await_compaction()
        record = self.path("record")
        Path(record).write_text(sale(0, 0, random.Random(1)), "ascii")

        def with_record():
            self.seconds([self.spool, "-q", "produce", "cron", record])
            return self.cpu_ms(job)

        yield self.row(f"{name}-idle", "ms", *self.turns(self.runs, partial(self.cpu_ms, job), with_record), "ratio",
                       0.1)
        yield self.row(f"{name}-idle-memory", "MB", self.peak(job) / run.MB, 0, "most", 30)
        self.await_compaction()

    def append(self, name):
        """Arrays of 50,000 elements, against arrays of 50 from the same records."""
        self.seconds([self.spool, "-q", "produce", "ids", self.sales("ids")])
        jobs = (partial(self.cpu_ms, [self.spool, "consume", "ids", "--by", f".id % {keys}", "--reduce",
                                      "$state + [.id]"], self.path("out")) for keys in (20, 20_000))
        yield self.row(name, "ms", *self.turns(self.runs, *jobs), "ratio", 1.5)

    def streams(self, name):
        """The elapsed time of a stored count. That of Kafka Streams leaves out the start of its JVM."""
        bootstrap, run_class = os.environ.get("BENCH_BOOTSTRAP"), os.environ.get("BENCH_KAFKA")
        if not bootstrap or not run_class:
            return
        spool, topic, out = [self.spool, "-b", bootstrap], f"bench-totals-{os.getpid()}", self.path("out")
        self.seconds([*spool, "-q", "produce", topic, self.sales("clicks", KEYS)])
        ours = self.seconds([*spool, "consume", topic, "--by", ".user", "-g", topic, "--to", f"{topic}-spool"])
        self.seconds([*spool, "consume", f"{topic}-spool", "--last-per-key"], stdout=out)
        records = self.lines_count // 2
        if sum(row["value"] for row in rows_of(out)) != records:
            raise SystemExit("totals.py: the counts do not add up")
        self.seconds([run_class, str(Path(__file__).with_name("StreamsCount.java")), bootstrap, topic,
                      f"{topic}-streams", str(records)], stdout=out)
        yield self.row(name, "ms", ours * 1e3, float(Path(out).read_text(encoding="ascii").split()[-1]) * 1e3, "ratio")

    CASES = (("totals", totals), ("memory", memory), ("cron", cron), ("append", append), ("streams", streams))


if __name__ == "__main__":
    sys.exit(run.main(Totals))
