#!/usr/bin/env python3
"""A report with a sum, a p95 and a distinct count, beside DuckDB on one thread, and a cron run on a large table.

    reports.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs Python's module duckdb. Both programs must agree on every row.
"""

import contextlib
import itertools
import json
import random
import sqlite3
import sys
import time
from functools import partial
from pathlib import Path

import duckdb
import run
import search

REPORT = "--by .path --window 1h --sum .bytes --p95 .ms --distinct .user".split()
QUERY = """COPY (SELECT path, "at" // 3600 h, count(*), sum(bytes), quantile_disc(ms, 0.95), count(DISTINCT user)
  FROM read_ndjson('{}', columns={{path: 'varchar', user: 'varchar', bytes: 'bigint', ms: 'double', 'at': 'bigint'}})
  GROUP BY ALL ORDER BY h, path) TO '{}' (FORMAT json)"""


def hit(n, paths, rng):
    """28 a second."""
    item = rng.randrange(paths) if paths else n
    return (f'{{"id":{n},"path":"/shop/item/{item}","user":"user-{rng.randrange(10**4)}",'
            f'"bytes":{rng.randrange(10**5)},"ms":{rng.expovariate(0.02):.1f},"at":{1699999200 + n // 28}}}\n')


def measures_in(path):
    return [list(json.loads(line).values())[2:] for line in Path(path).read_text(encoding="ascii").splitlines()]


class Reports(search.Search):
    def load(self, topic, count, paths=None):
        """Without `paths`, each record has its own."""
        rng, path = random.Random(1), self.path(topic + ".json")
        with open(path, "w", encoding="ascii") as f:
            f.writelines(hit(n, paths, rng) for n in range(count))
        self.seconds([self.spool, "-q", "produce", topic, path, "--timestamp-from", ".at"])
        return path

    def stored(self, topic, group):
        return [self.spool, "-q", "consume", topic, *REPORT, "-g", group, "--to-table", "report", "--db",
                self.path(group + ".db")]

    def report(self, name):
        """1,000 rows of 1,000 records each."""
        hits, out, want = self.load("web", self.lines_count // 2, 100), self.path("out"), self.path("want")
        groups = (f"g{n}" for n in itertools.count())

        def reference():
            with duckdb.connect(config={"threads": 1}) as db:
                began = time.process_time()
                db.execute(QUERY.format(hits, want))
                return (time.process_time() - began) * 1e3

        for kind, ours, limit in (("printed", partial(self.cpu_ms, [self.spool, "consume", "web", *REPORT], out), 0.5),
                                  ("sqlite", lambda: self.cpu_ms(self.stored("web", next(groups))), 1.0)):
            yield self.row(f"{name}-{kind}", "ms", *self.turns(self.runs, ours, reference), "ratio", limit)
        with contextlib.closing(sqlite3.connect(self.path("g0.db"))) as db:
            rows = db.execute("select count, bytes_sum, ms_p95, user_distinct from report order by period, path")
            if not measures_in(out) == measures_in(want) == list(map(list, rows)):
                raise SystemExit("reports.py: the rows differ from DuckDB's")

    def cron(self, name):
        """The CPU time of a run with one new record, on a million rows against ten."""
        record = self.path("record")
        Path(record).write_text(hit(0, None, random.Random(1)), "ascii")

        def with_record(topic):
            self.seconds([self.spool, "-q", "produce", topic, record, "--timestamp-from", ".at"])
            return self.cpu_ms(self.stored(topic, topic))

        for topic, count in ("large", self.lines_count // 2), ("small", 10):
            self.load(topic, count)
            self.seconds(self.stored(topic, topic))
        yield self.row(name, "ms", *self.turns(self.runs, *(partial(with_record, t) for t in ("large", "small"))),
                       "ratio", 2.0)

    CASES = (("report", report), ("cron", cron))


if __name__ == "__main__":
    sys.exit(run.main(Reports))
