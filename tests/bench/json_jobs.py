#!/usr/bin/env python3
"""The CPU time of JSON jobs beside DuckDB on one thread, and the elapsed time of totals beside two threads.

    json_jobs.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs Python's module duckdb. Each job runs on five kinds of input,
and its limit applies to the geometric mean. A figure is the least time of several interleaved rounds.

The reference is strict: DuckDB's start is not counted, it is told the columns and their types unless it must
print all of them, and its filter prints only an ID. Both programs must agree on every result.
"""

import itertools
import json
import os
import random
import shlex
import statistics
import sys
import time
from functools import partial
from typing import NamedTuple

import duckdb
import run
import search

KEYS = 10_000
WORDS = "the order was sent to a wrong address and nobody answered when we called".split()
PIECES = 3 * (WORDS + ["café", "Zürich"]) + ['"quoted"', "\n", "\n", "\tat", "C:\\tmp\\x"]
rng = random.Random()
pick = rng.randrange


def flat(n):
    return {"id": n, "user": f"user-{pick(KEYS)}", "amount": pick(1000), "price": pick(10_000) / 100,
            "path": f"/shop/item/{n % 977}", "status": 200 if pick(20) else 500, "at": 1699999200 + n // 28}


def optional(n):
    """Seven fields each come and go at random."""
    extras = [("trace", f"{rng.getrandbits(64):016x}"), ("coupon", f"SAVE{pick(50)}" if pick(2) else None),
              ("gift", pick(2) == 0), ("tags", WORDS[:pick(4)]), ("ref", f"https://example.org/{pick(9999)}"),
              ("retries", pick(5)), ("ms", rng.random() * 50)]
    return dict(pair for both in zip(flat(n).items(), extras, strict=True) for pair in both[:1 + pick(2)])


def nested(n):
    def person():
        number = pick(10**6)
        return {"login": f"dev{number}", "id": number, "url": f"https://api.example.org/users/dev{number}",
                "type": "User", "site_admin": pick(50) == 0}
    items = [{"sku": f"SKU-{pick(10**5)}", "name": " ".join(rng.choices(WORDS, k=3)), "quantity": pick(1, 5),
              "cents": pick(10**4), "tax": {"rate": 0.19, "included": True}} for _ in range(pick(1, 8))]
    address = {"line1": f"{pick(999)} Main Street", "line2": None, "city": rng.choice(["Berlin", "San Francisco"]),
               "geo": {"lat": round(rng.uniform(-90, 90), 5), "lon": round(rng.uniform(-180, 180), 5)}}
    return {"object": "order", "created_by": person(), "assignee": person() if pick(2) else None,
            "address": address, "items": items, **flat(n), "labels": rng.choices(WORDS, k=pick(4)),
            "paid": pick(2) == 0, "updated": f"2023-11-14T22:{pick(60):02}:{pick(60):02}Z"}


def escaped(n):
    return {"message": " ".join(rng.choices(PIECES, k=pick(30, 130))), **flat(n)}


COMPACT = json.JSONEncoder(separators=(",", ":")).encode
# Each kind has its records, their number, and their spelling.
KINDS = {"flat": (flat, 1_000_000, COMPACT), "spaced": (flat, 500_000, json.dumps),
         "optional": (optional, 400_000, COMPACT), "nested": (nested, 100_000, COMPACT),
         "escaped": (escaped, 150_000, COMPACT)}


class Job(NamedTuple):
    """KIND stands for the input's name, and NEW for a name that was not used before."""

    command: str
    query: str
    # It makes the rows of `query` from spool's output, which is OUT.
    rows: str
    limit: float = 0.5
    # These options of consume print what the command has stored in NEW.
    stored: str = ""
    # It selects the columns of `query` that are compared.
    compared: str = "*"
    target: str = "duck.json"


ROWS = ("read_ndjson('KIND.json', "
        "columns={id: 'bigint', user: 'varchar', price: 'double', status: 'int', 'at': 'bigint'})")
FIVE = 'count(price) "count", sum(price) "sum", min(price) "min", max(price) "max", avg(price) mean'
TOTAL = "SELECT json->>'key', (json->>'value')::double FROM OUT"
TOTALS = "SELECT json->>'key', " + ", ".join(f"(json->'value'->>'{name}')::double"
                                             for name in ("count", "sum", "min", "max", "mean"))
STATS = Job("consume KIND --by .user --stats .price",
            f"SELECT user, {FIVE} FROM {ROWS} GROUP BY ALL ORDER BY 1", TOTALS + " FROM OUT")
WINDOW = Job(STATS.command + " --window 1h",
             f'SELECT user, {FIVE}, "at" // 3600 h FROM {ROWS} GROUP BY ALL ORDER BY h, user',
             TOTALS + ", epoch((json->>'window')::timestamp) / 3600 FROM OUT")
SUM = Job("consume KIND --by .user --reduce '$state + .price'",
          f"SELECT user, sum(price) FROM {ROWS} GROUP BY ALL ORDER BY 1", TOTAL)
JOBS = {
    "where": Job("consume KIND --where '.status == 500 and .price > 10'",
                 f"SELECT id FROM {ROWS} WHERE status = 500 AND price > 10", "SELECT (json->>'id')::bigint FROM OUT"),
    "jq": Job("consume KIND --jq '{id, user, price}'", f"SELECT id, user, price FROM {ROWS}",
              "FROM read_ndjson('out')"),
    "csv": Job("consume KIND --csv .id,.user,.price", f"SELECT id, user, price FROM {ROWS}", "FROM read_csv('out')",
               target="duck.csv"),
    "lookup": Job("consume KIND --lookup u users --jq '{id, region: $u[.user].region}'",
                  f"SELECT id, region FROM {ROWS} JOIN read_ndjson('users.json') USING (user)",
                  "FROM read_ndjson('out')"),
    "count": Job("consume KIND --by .user", f"SELECT user, count(*) FROM {ROWS} GROUP BY ALL ORDER BY 1", TOTAL),
    "stats": STATS,
    "stored": STATS._replace(command=STATS.command + " -g NEW --to NEW", stored="--last-per-key"),
    "window": WINDOW,
    "reduce": SUM,
    "keyed-load": Job("produce NEW KIND.json --key-from .user --timestamp-from .at",
                      "SELECT p[1] k, p[2]::bigint * 1000 t, json FROM (SELECT json, json_extract_string(json, "
                      "['user', 'at']) p FROM read_ndjson_objects('KIND.json'))",
                      "SELECT json->>'key', (json->>'timestamp')::bigint, json->>'value' FROM OUT",
                      stored="--json", target="duck.db"),
    "edit": Job("consume KIND --jq '.total = .price * 2'", "SELECT *, price * 2 total FROM read_ndjson('KIND.json')",
                "SELECT id, path, total FROM read_ndjson('out')", 0.7, compared="id, path, total"),
    "select": Job("consume KIND --jq 'select(.status == 200)'", "FROM read_ndjson('KIND.json') WHERE status = 200",
                  "SELECT id, path FROM read_ndjson('out')", 0.7, compared="id, path"),
    # This sum depends on the order of its records, so spool merges the partitions by time.
    "partitions": SUM._replace(command=SUM.command.replace("KIND", "KIND-50"), limit=0.7),
}


def digest(db, query):
    """The number of rows and a sum of their hashes, with numbers rounded."""
    rows = db.sql(query)
    cells = [f"#{i}::varchar" if str(kind) in ("VARCHAR", "JSON") else f"round(#{i}::double + 1e-7, 4)"
             for i, kind in enumerate(rows.types, 1)]
    return rows.aggregate(f"count(*), sum(hash({', '.join(cells)}))").fetchall()


class JsonJobs(search.Search):
    names = (f"new-{n}" for n in itertools.count())

    def load_inputs(self):
        """The working directory gets each kind as a file, and as topics of 1 and of 50 partitions."""
        os.chdir(self.root)
        if os.path.exists("users.json"):
            return
        with open("users.json", "w", encoding="ascii") as out:
            out.writelines(COMPACT({"user": f"user-{n}", "region": f"r{n % 17}", "plan": "pro"}) + "\n"
                           for n in range(KEYS))
        self.seconds(self.words("produce users users.json --key-from .user"))
        for kind, (make, count, spell) in KINDS.items():
            rng.seed(1)
            with open(f"{kind}.json", "w", encoding="ascii") as out:
                out.writelines(spell(make(n)) + "\n" for n in range(count // 10 if self.quick else count))
            self.seconds(self.words(f"produce {kind} {kind}.json --timestamp-from .at"))
            self.seconds(self.words(f"produce {kind}-50 {kind}.json --timestamp-from .at --key-from .user "
                                    "--partitions 50"))

    def words(self, command):
        return [self.spool, "-q", *shlex.split(command)]

    def ours(self, job, kind, measure):
        """Leaves the job's results in the file "out"."""
        new = next(self.names)
        ms = measure(self.words(job.command.replace("KIND", kind).replace("NEW", new)), "out")
        if job.stored:
            self.seconds(self.words(f"consume {new} {job.stored}"), stdout="out")
            self.seconds(self.words(f"topics delete {new} -y"))
        return ms

    def reference(self, job, kind, threads):
        """Its CPU time on one thread, or else its elapsed time."""
        query, clock = job.query.replace("KIND", kind), time.process_time if threads == 1 else time.perf_counter
        if os.path.exists(job.target):
            os.remove(job.target)
        with duckdb.connect(config={"threads": threads}) as db:
            began = clock()
            db.execute(f"ATTACH 'duck.db'; CREATE TABLE duck.t AS {query}; DETACH duck" if job.target == "duck.db"
                       else f"COPY ({query}) TO '{job.target}'")
            return (clock() - began) * 1e3

    def check_results(self, job, kind):
        with duckdb.connect() as db:
            table = f"'{job.target}'"
            if job.target == "duck.db":
                db.execute("ATTACH 'duck.db'")
                table = "duck.t"
            ours = digest(db, job.rows.replace("OUT", "read_ndjson_objects('out')"))
            if ours != digest(db, f"SELECT {job.compared} FROM {table}"):
                raise SystemExit(f"json_jobs.py: the results differ from DuckDB's: {job.command}, on {kind}")

    def compare(self, name, job, threads=1):
        self.load_inputs()
        measure = self.cpu_ms if threads == 1 else lambda argv, out: self.seconds(argv, stdout=out) * 1e3
        least = []
        for kind in KINDS:
            rounds = [(self.ours(job, kind, measure), self.reference(job, kind, threads)) for _ in range(3)]
            self.check_results(job, kind)
            least.append([min(side) for side in zip(*rounds, strict=True)])
            yield self.row(f"{name}-{kind}", "ms", *least[-1], "ratio")
        yield self.row(name, "ms", *map(statistics.geometric_mean, zip(*least, strict=True)), "ratio", job.limit)

    def two_cores(self, name):
        """The elapsed time of --stats."""
        if len(os.sched_getaffinity(0)) > 1:
            yield from self.compare(name, STATS, threads=2)


JsonJobs.CASES = (*((name, partial(JsonJobs.compare, job=job)) for name, job in JOBS.items()),
                  ("two-cores", JsonJobs.two_cores))


if __name__ == "__main__":
    sys.exit(run.main(JsonJobs))
