#!/usr/bin/env python3
"""The CPU time of --to-table beside each database's own import, that of --to-file beside gzip, and their memory.

    stores.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs PostgreSQL, sqlite3 and zstd. The time of PostgreSQL's server counts.
"""

import contextlib
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

import run
import search

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from postgres import postgres  # noqa: E402

COLUMNS = "name text, eur numeric, paid boolean, at timestamptz"
MEMORY_MB = 150


def record(n, count):
    """The records span one day."""
    second = n * 86400 // count
    return (f'{{"id":{n},"name":"user{n * 7919 % 50000}","eur":{n * 31 % 900}.{n % 100:02},'
            f'"paid":{"true" if n % 3 else "false"},'
            f'"at":"2026-01-31T{second // 3600:02}:{second // 60 % 60:02}:{second % 60:02}Z"}}\n')


class Stores(search.Search):
    count = 0

    def prepare(self):
        """Makes the topic t, and the files rows.json and rows.csv."""
        if self.count:
            return
        self.count = self.lines_count // 2
        Path(self.path("rows.json")).write_text("".join(record(n, self.count) for n in range(self.count)), "ascii")
        self.seconds([self.spool, "-q", "produce", "t", self.path("rows.json"), "--key-from", ".id",
                      "--timestamp-from", ".at"])
        self.seconds([self.spool, "consume", "t", "--csv", ".id,.name,.eur,.paid,.at", "--no-header"],
                     stdout=self.path("rows.csv"))

    def job(self, *target):
        return [self.spool, "consume", "t", "-g", os.path.basename(self.fresh("job")), *target]

    def output(self, argv):
        return subprocess.run(argv, env=self.environ, check=True, capture_output=True, text=True).stdout

    def tables(self, name, db, client, own_import, server_ms):
        """`client` runs the SQL that is appended to it."""
        def measure(how, argv):
            self.output([*client, f"drop table if exists t; create table t (id bigint{key}, {COLUMNS})"])
            before = server_ms()
            used = how(argv) + (server_ms() - before) * (how == self.cpu_ms)
            if int(self.output([*client, "select count(*) from t"])) != self.count:
                raise SystemExit(f"stores.py: wrong count after {argv}")
            return used

        self.prepare()
        target = "--to-table", "t", "--db", db
        for kind, key in ("append", ""), ("keyed", " primary key"):  # noqa: B007
            times = self.turns(3, lambda: measure(self.cpu_ms, self.job(*target)),
                               lambda: measure(self.cpu_ms, [*client, own_import]))
            yield self.row(f"{name}-{kind}", "ms", *times, "ratio", 2)
        yield self.row(f"{name}-memory", "MB", measure(self.peak, self.job(*target)) / run.MB, 0, "most", MEMORY_MB)

    def shapes(self, name, db, client, server_ms):
        """The cost of optional fields, of their order, and of updates, each beside plainer records."""
        def cost(key, lines):
            topic = os.path.basename(self.fresh("shape"))
            Path(self.path("shape.json")).write_text("".join(f"{{{line}}}\n" for line in lines), "ascii")
            self.seconds([self.spool, "-q", "produce", topic, self.path("shape.json")])

            def measure():
                self.output([*client, f"drop table if exists s; create table s (id int{key}, {columns})"])
                before = server_ms()
                return self.cpu_ms([self.spool, "consume", topic, "-g", os.path.basename(self.fresh("job")),
                                    "--to-table", "s", "--db", db]) + server_ms() - before
            return measure

        self.prepare()
        rng, rows, wide = random.Random(1), range(self.count // 5), [f"c{n}" for n in range(40)]
        columns = ", ".join(f"{c} int" for c in wide)
        for kind, key in ("append", ""), ("keyed", " primary key"):
            absent, null = (cost(key, (f'"id":{n},"c0":1' + rng.choice([',"c1":2', end]) for n in rows))
                            for end in ("", ',"c1":null'))
            yield self.row(f"{name}-{kind}-optional", "ms", *self.turns(3, absent, null), "ratio", 1.5)
        backward, forward = (cost("", [",".join(f'"{c}":1' for c in order)] * len(rows))
                             for order in (wide[::-1], wide))
        yield self.row(f"{name}-field-order", "ms", *self.turns(3, backward, forward), "ratio", 1.25)
        many, few = (cost(" primary key", (f'"id":{n % 10},"c0":{n}' for n in some))
                     for some in (rows, rows[:len(rows) // 10]))
        yield self.row(f"{name}-tenfold-updates", "ms", *self.turns(3, many, few), "ratio", 12)

    def postgresql(self, name):
        def server_ms():
            """That of the backends which have ended."""
            time.sleep(0.2)
            pid = Path(self.path("pg/data/postmaster.pid")).read_text(encoding="ascii").split()[0]
            ticks = Path(f"/proc/{pid}/stat").read_text(encoding="ascii").split()[15:17]
            return sum(map(int, ticks)) * 1e3 / os.sysconf("SC_CLK_TCK")

        with contextlib.chdir(self.root), postgres():
            self.environ |= {variable: os.environ[variable] for variable in ("PGHOST", "PGUSER", "PGDATABASE")}
            client = ["psql", "-XqAtc"]
            self.output([*client, "alter system set autovacuum = off"])
            self.output([*client, "select pg_reload_conf()"])
            yield from self.tables(name, "postgresql://", client, f"\\copy t from {self.path('rows.csv')} csv",
                                   server_ms)
            yield from self.shapes(name, "postgresql://", client, server_ms)

    def sqlite(self, name):
        db = self.path("shop.db")
        yield from self.tables(name, db, ["sqlite3", db], f".import --csv {self.path('rows.csv')} t", lambda: 0)
        yield from self.shapes(name, db, ["sqlite3", db], lambda: 0)

    def files(self, name):
        def measure(how, pattern):
            used = how(self.job("--to-file", self.path("files", pattern)))
            written = sorted(map(str, Path(self.path("files")).glob("[0-9]*/*")))
            self.seconds(["zstd", "-dcf", *written], stdout=self.path("out"))
            self.same(self.path("out"), self.path("rows.json"))
            shutil.rmtree(self.path("files"))
            return used

        self.prepare()
        for kind, suffix in ("gzip", ".gz"), ("zstd", ".zst"), ("plain", ""):
            times = self.turns(3, lambda suffix=suffix: measure(self.cpu_ms, f"%F/%H.jsonl{suffix}"),
                               lambda: self.cpu_ms(["gzip", "-c", self.path("rows.json")]))
            yield self.row(f"{name}-{kind}", "ms", *times, "ratio", 1)
            peak = measure(self.peak, f"%F/all.jsonl{suffix}")
            yield self.row(f"{name}-{kind}-memory", "MB", peak / run.MB, 0, "most", MEMORY_MB)

    CASES = (("postgresql", postgresql), ("sqlite", sqlite), ("files", files))


if __name__ == "__main__":
    sys.exit(run.main(Stores))
