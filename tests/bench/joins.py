#!/usr/bin/env python3
"""The CPU time of --lookup and --slurpfile beside DuckDB on one thread, the memory of a table, and the cost of -f.

    joins.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs duckdb in PATH. Both programs must print the same records.
"""

import os
import random
import shutil
import sys
from functools import partial
from pathlib import Path

import run
import search

QUERY = """SET threads = 1;
COPY (SELECT o.*, c AS customer FROM read_ndjson('{orders}', timestampformat = 'none') o
      JOIN read_ndjson('{customers}') c ON o.customer_id = c.id) TO '{out}' (FORMAT json, USE_TMP_FILE false)"""


def customer(n):
    """About 90 bytes."""
    return (f'{{"id":{n},"name":"Customer {n}","region":"{("eu", "us", "asia")[n % 3]}",'
            f'"plan":"{("free", "team")[n % 2]}","mail":"user{n}@example.com"}}\n')


def order(n, customer_id):
    """About 150 bytes."""
    return (f'{{"id":{n},"customer_id":{customer_id},"article":"A-{n * 7919 % 10**6:06}","count":{n % 5 + 1},'
            f'"cents":{n * 13 % 10**5},"state":"delivered","shop":"shop-{n % 97}","note":"leave it at the door"}}\n')


class Joins(search.Search):
    def table(self, name, rows):
        Path(self.path(name)).write_text("".join(map(customer, range(rows))), encoding="ascii")
        self.seconds([self.spool, "-q", "produce", name, self.path(name), "--key-from", ".id"])
        return self.path(name)

    def enrich(self, name):
        """A million orders and 100,000 customers."""
        if not shutil.which("duckdb"):
            raise SystemExit("joins.py: duckdb is not installed")
        rng, rows, orders = random.Random(1), self.lines_count // 20, self.path("orders")
        customers = self.table("customers", rows)
        Path(orders).write_text("".join(order(n, rng.randrange(rows)) for n in range(10 * rows)), encoding="ascii")
        self.seconds([self.spool, "-q", "produce", "orders", orders])
        duckdb = ["duckdb", "-c", QUERY.format(orders=orders, customers=customers, out=self.path("want"))]
        for kind, options, limit in (
                ("lookup", ["--lookup", "c", "customers", "--jq", ".customer = $c[.customer_id]"], 0.5),
                ("slurpfile", ["--slurpfile", "c", customers, "--jq",
                               ".customer = INDEX($c[]; .id)[.customer_id | tostring]"], None)):
            ours = partial(self.cpu_ms, [self.spool, "consume", "orders", *options], self.path("out"))
            times = self.turns(self.runs, ours, partial(self.cpu_ms, duckdb))
            yield self.row(f"{name}-{kind}", "ms", *times, "ratio", limit)
            # A join in DuckDB keeps no order.
            self.seconds(["sort", "-o", self.path("out"), self.path("out")])
            self.seconds(["sort", "-o", self.path("want"), self.path("want")])
            self.same(self.path("out"), self.path("want"))

    def table_memory(self, name):
        """What a million rows add to the peak memory, against their size."""
        self.seconds([self.spool, "-q", "produce", "one", "--value", "0"])
        peaks = []
        for table, rows in ("small", 1), ("large", self.lines_count // 2):
            path = self.table(table, rows)
            peaks.append(self.peak([self.spool, "consume", "one", "--lookup", "c", table, "--jq", "$c[.]"],
                                   stdout=self.path("out")))
            self.same(self.path("out"), self.path("small"))
        yield self.row(name, "MB", (peaks[1] - peaks[0]) / run.MB, os.path.getsize(path) / run.MB, "ratio", 2)

    def follower(self, name):
        """The CPU time of a backlog with -f against that without, if input and table have 200 partitions."""
        rows = 3000
        for topic, line in ("wide-table", customer), ("wide-orders", lambda n: order(n, n)):
            Path(self.path(topic)).write_text("".join(map(line, range(rows))), encoding="ascii")
            self.seconds([self.spool, "-q", "produce", topic, self.path(topic), "--key-from", ".id",
                          "--partitions", "200"])
        join = [self.spool, "consume", "wide-orders", "-c", str(rows), "--lookup", "c", "wide-table",
                "--jq", "$c[.customer_id].name"]
        times = self.turns(self.runs, partial(self.cpu_ms, [*join, "-f"], self.path("out")),
                           partial(self.cpu_ms, join, self.path("want")))
        yield self.row(name, "ms", *times, "ratio", 3)
        for output in self.path("out"), self.path("want"):
            self.seconds(["sort", "-o", output, output])
        self.same(self.path("out"), self.path("want"))

    CASES = (("enrich", enrich), ("table-memory", table_memory), ("follower", follower))


if __name__ == "__main__":
    sys.exit(run.main(Joins))
