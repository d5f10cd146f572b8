#!/usr/bin/env python3
# ctest: slow threads
"""Jobs with a state write to a table exactly once, and keep that state in its database.

SPOOL_SEED chooses the records and the kills. One test plants a fault, which the comparison must catch.
"""

import json
import os
import random
import re
import statistics
import time
from collections import defaultdict
from decimal import Decimal
from pathlib import Path
from unittest import mock

import search_path  # noqa: F401
from databases import Database, on_both, on_postgres
from harness import Server, equal, main

SEED = int(os.environ.get("SPOOL_SEED", "1"))
FIXTURE = Path(__file__).resolve().parents[2] / "golden/report-state-1.sql"
MEASURES = ("--by .shop,.till --window 1d --sum .eur --avg .eur --min .eur --max .at --median .ms --p95 .ms "
            "--distinct .user")
COLUMNS = "count, eur_sum, eur_avg, eur_min, ms_median, ms_p95, user_distinct"
JOBS = {"report": MEASURES, "sums": "--by .user --reduce '$state + .ms'", "once": "--unique .id --within 7d --jq {id}"}
os.environ["TZ"] = "UTC"


class Trial:
    def __init__(self, db):
        self.db, self.random, self.records = db, random.Random(SEED), []
        db("topics create t -p 3")

    def feed(self):
        """A till is a number in some records, and a string in others."""
        pick = self.random.randrange
        new = [{"id": pick(900), "shop": "ab"[pick(2)], "till": (int, str)[pick(2)](pick(3)), "user": pick(90),
                "eur": str(Decimal(pick(-999, 9999)) / 100), "ms": pick(500),
                "at": time.strftime("%FT%TZ", time.gmtime(1_700_000_000 + pick(200_000)))} for _ in range(pick(1, 400))]
        self.records += new
        self.db(f"produce t --timestamp-from .at -p {pick(3)}", text="".join(json.dumps(row) + "\n" for row in new))

    def command(self, name):
        return f"consume t -g {name} --to-table {name} --db {self.db.db} {JOBS[name]}"

    def kill_runs(self):
        for name in JOBS:
            self.db.start(f"{self.command(name)} -f --linger 1ms", f"{name}.log")
        # The time is not waited for: it chooses the moment of the kill.
        for process in Server.running[-len(JOBS):]:
            self.feed()
            time.sleep(self.random.uniform(0, 0.1))
            assert process.poll() is None, [log.read_text() for log in self.db.folder.glob("*.log")]
            process.kill()
            process.wait()

    def wrong_jobs(self):
        """Lets each job catch up, and returns those whose results differ from the map's."""
        for name in JOBS:
            self.db(self.command(name))
        groups, sums = defaultdict(list), defaultdict(int)
        for row in self.records:
            groups[row["shop"], str(row["till"]), row["at"][:10]].append(row)
            sums[row["user"]] += row["ms"]
        report = {}
        for key, rows in groups.items():
            eur, ms = [Decimal(row["eur"]) for row in rows], sorted(row["ms"] for row in rows)
            report[key] = (max(row["at"] for row in rows)[11:19],
                           *rounded([len(rows), sum(eur), statistics.mean(eur), min(eur), statistics.median(ms),
                                     ms[-(-95 * len(ms) // 100) - 1], len({row["user"] for row in rows})]))
        wanted = {"report": report, "sums": sums, "once": sorted({row["id"] for row in self.records})}
        zone = "set timezone = 'UTC';" * self.db.is_postgres
        query = f"{zone} select shop, till, period, at_max, {COLUMNS} from report"
        stored = [row.split("|") for row in self.db.sql(query)]
        got = {"report": {tuple(row[:3]): (row[3][11:19], *rounded(row[4:])) for row in stored},
               "sums": dict(map(float, row.split("|")) for row in self.db.sql('select "user", value from sums')),
               "once": sorted(map(int, self.db.sql("select id from once")))}
        equal(len(got["report"]), len(stored))
        return [name for name in JOBS if got[name] != wanted[name]]


def rounded(numbers):
    return [round(float(number) + 1e-9, 6) for number in numbers]


@on_both
def test_kills_change_no_row(db):
    trial = Trial(db)
    trial.feed()
    for _ in range(int(os.environ.get("SPOOL_ROUNDS", "3"))):
        trial.kill_runs()
    equal((SEED, trial.wrong_jobs()), (SEED, []))
    equal(db("topics list"), ["t"])


def test_a_lost_update_of_the_state_is_caught(root):
    trial = Trial(Database(root))
    trial.feed()
    equal(trial.wrong_jobs(), [])
    trial.db.sql("create table older as select * from spool_state")
    trial.feed()
    equal(trial.wrong_jobs(), [])
    trial.db.sql("replace into spool_state select * from older; "
                 "delete from spool_state where target like '%once%' and name <> 'job'")
    trial.random.seed(SEED)  # The same keys come again.
    trial.feed()
    equal(trial.wrong_jobs(), list(JOBS))


@on_both
def test_a_refused_record_does_not_hide_its_corrected_copy(db):
    db.sql("create table t (id integer, n integer check (n > 0))")
    db.feed("t", '{"id":1,"n":0}', '{"id":2,"n":1}', '{"id":1,"n":2}', '{"id":1,"n":3}', '{"n":4}')
    db.load("t", "--unique .id --dead-letter bad")
    equal(db.sql("select * from t order by id"), ["1|2", "2|1"])
    equal(db("consume bad --jq .n"), ["0", "4"])


@on_both
def test_a_record_on_which_reduce_fails_is_bad(db):
    db.feed("t", '{"k":"a","n":1}', '{"k":"a","n":"x"}', '{"k":"a","n":2}')
    job = "--by .k --reduce '$state + .n'"
    assert "offset 1" in db.load("t", job, 5)
    equal(db.sql("select k, cast(value as integer) from t"), ["a|1"])
    db.load("t", job + " --dead-letter bad")
    equal(db.sql("select k, cast(value as integer) from t"), ["a|3"])


@on_both
def test_a_dry_run_prints_the_rows_of_the_next_run(db):
    def previewed(options):
        return [json.loads(row)["value"] for row in db(f"{db.job('t')} {options} --dry-run")]
    job = "--by .k --sum .n"
    db.feed("t", '{"k":"a","n":1}', '{"k":"b","n":2}', '{"k":"a","n":4}')
    equal(previewed(job), ['{"k":"a","count":2,"n_sum":5}', '{"k":"b","count":1,"n_sum":2}'])
    equal(previewed("--unique .k --jq {n}"), ['{"n":1}', '{"n":2}'])
    assert not (db.folder / "shop.db").exists()
    summary = json.loads(db.load("t", job + " --summary").splitlines()[-1])
    equal((summary["read"], summary["written"]), (3, 2))
    db.feed("t", '{"k":"b","n":8}')
    states = db.sql("select * from spool_state order by name")
    equal(previewed(job), ['{"k":"b","count":2,"n_sum":10}'])
    equal(db.sql("select * from spool_state order by name"), states)


def test_jq_filters_rows_and_reports_a_field_that_none_has(root):
    db = Database(root)
    db.feed("t", '{"k":"a"}', '{"k":"b"}')
    job = "--by .k --jq 'select(.count < 2) | {k, n: .cuont}'"
    assert "no record has .cuont (did you mean .count?)" in db.load("t", job)
    db.feed("t", '{"k":"a"}')
    db.load("t", job.replace("cuont", "count"))
    equal(db.sql("select k, cast(n as integer) from t"), ["b|1"])


@on_postgres
def test_days_and_times_get_their_own_types(db):
    db.feed("t", '{"at":"2026-03-15T12:00:00+01:00","n":1}')
    db.load("t", "--window 1mo --timestamp-from .at --min .at,.n")
    equal(db.sql("select pg_typeof(period), period, pg_typeof(at_min), pg_typeof(n_min) from t"),
          ["date|2026-03-01|timestamp with time zone|numeric"])


@on_both
def test_the_first_hints_keep_the_totals_of_a_renamed_or_dropped_table(db):
    def count(table, status=0):
        db(f"consume t -g report --by .k --sum .n --to-table {table} --db {db.db}", status)

    def totals():
        return db.sql("select k, cast(n_sum as integer) from renamed order by k")

    db.feed("t", '{"k":"a","n":1}', '{"k":"b","n":2}')
    count("first")
    db("topics trim t -o 2 -y")
    db.feed("t", '{"k":"a","n":4}')
    db.sql("create table second (k text primary key); insert into second values ('a')")
    count("second", 4)
    assert "renamed" not in db.said, db.said
    db.sql("alter table first rename to renamed")
    count("renamed", 4)
    db.sql(re.search("in SQL, run: (.*)", db.said)[1])
    db.follow_hint()
    count("renamed")
    equal(totals(), ["a|5", "b|2"])
    db.sql("drop table renamed")
    db.feed("t", '{"k":"a","n":8}')
    count("renamed", 3)
    db.follow_hint()
    count("renamed")
    equal(totals(), ["a|13", "b|2"])


def test_a_report_goes_on_under_another_name_of_its_zone(root):
    db = Database(root)
    targets = [db.job("t"), "consume t -g topic --to days", "consume t -g files --to-file out/%F"]
    jobs = [f"{job} --window 1d" for job in targets[:2]] + targets[2:]
    for zone in "GMT", "UTC0", "Etc/UTC", "Asia/Tokyo":
        db("produce t --timestamp 2026-03-01T20:00:00Z", text="{}\n")
        for job in jobs:
            with mock.patch.dict(os.environ, TZ=zone):
                db(job, 4 if zone == "Asia/Tokyo" else 0)
            assert "warning" not in db.said and ("set TZ=" in db.said) == (zone == "Asia/Tokyo"), db.said
    equal(db.sql("select * from t"), ["2026-03-01|3"])


def test_a_state_in_format_1_is_continued(root):
    """The fixture has the totals of the first two records."""
    db = Database(root)
    db.sql(FIXTURE.read_text())
    row = '{"shop":"a","till":1,"eur":0.1,"ms":%d,"user":"%s","at":"2026-01-30T0%d:00:00Z"}'
    rows = [row % (1, "ana", 9), row % (2, "bob", 8), row % (6, "ana", 7)]
    db("produce t --timestamp-from .at", text="\n".join(rows))
    said = db.load("t", MEASURES)
    assert not re.search("warning|was made", said), said
    stored = db.sql(f"select till, at_max, {COLUMNS} from t")
    equal([(row[:2], rounded(row[2:])) for row in (line.split("|") for line in stored)],
          [(["1", "2026-01-30T09:00:00Z"], [3, 0.3, 0.1, 0.1, 2, 6, 2])])


if __name__ == "__main__":
    main(globals())
