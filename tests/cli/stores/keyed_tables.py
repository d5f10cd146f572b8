#!/usr/bin/env python3
# ctest: slow
"""A table with a primary key as a compacted target, updates that an upsert cannot make, and their cost."""

import json
import os
import random
import re
import time

import search_path  # noqa: F401
from databases import Database, on_both, on_postgres
from harness import equal, main


def hinted_jq(db):
    return re.search(r"--jq '.*'", db.said)[0]


def test_newest_record_wins(root):
    start_ms = int(time.time() - 60) * 1000
    for db in Database(root), Database(root, served=True):
        db.sql("create table t (id integer primary key, n integer)")
        db("topics create t -p 5")
        for first in 0, 300:
            db("produce t -J", text="".join(
                json.dumps({"partition": n * n % 13 % 5, "timestamp": start_ms + n,
                            "value": {"id": n % 7, "n": n}}) + "\n" for n in range(first, first + 300)))
            equal(db.load("t"), "")
            equal(db.sql("select n from t order by n"), [str(first + n) for n in range(293, 300)])


def test_new_jobs_on_a_compacted_topic(root):
    for db in Database(root), Database(root, served=True):
        def job(table, options="", status=0, db=db):
            db(f"consume t -g {table} --to-table {table} --db shop.db {options}", status)

        db.sql("""create table plain (n); create table old (n); create table counted (id integer primary key, n);
                  create table some (id integer primary key, n)""")
        db.feed("t", '7~{"n":1}')
        job("old")
        db("topics alter t -c cleanup.policy=compact --yes")
        db.feed("t", '7~{"n":2}')
        job("old")
        equal((db.said, db.sql("select n from old")), ("", ["1", "2"]))

        for options in "--dry-run", "", "":
            for table in "plain", "counted":
                job(table, options, 2)
                assert "pile up" in db.said and "primary key" in db.said, db.said
        with_key = hinted_jq(db)
        job("counted", with_key)
        job("plain", "--where '$value != null'")
        equal(db.sql("select * from counted; select * from plain"), ["7|2", "1", "2"])

        for table in "some", "missing":
            job(table, f"--where '.n < 2' {with_key}", 2)
            job(table, hinted_jq(db))
            equal(db.sql(f"select id, n from {table}"), ["7|1"])


@on_both
def test_valid_updates(db):
    tables = {"checked": "id integer primary key, a integer default 0, b integer default 0, check (b <= a)"}
    if db.is_postgres:
        tables |= {"deferred": "id integer primary key deferrable, a integer, b integer, check (b <= a)",
                   "counted": "id integer primary key, a integer generated always as identity, b integer check (b < 9)"}
    for name, columns in tables.items():
        db.sql(f"create table {name} ({columns})")
        db.feed(name, *(f'{{"id":{n},"a":5}}' for n in range(60)), '{"id":1,"a":5}', '{"id":1,"b":4}', '{"id":2,"b":9}')
        assert "offset 62" in db.load(name, status=5), db.said
        equal(db.sql(f"select count(*), sum(a), sum(b) from {name}"), ["60|300|4"])


@on_postgres
def test_optional_fields_and_repeated_keys(db):
    """Rows of different shapes share statements, and still leave their missing columns alone."""
    rng = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    db.sql("""create table calls (name text); create function note() returns trigger language plpgsql as
              'begin insert into calls values (tg_table_name); return null; end'""")
    for name, key, default in ("a", "", 7), ("b", "primary key", 7), ("c", "primary key", None), ("d", "", None):
        db.sql(f"create table {name} (id integer {key}, x integer, y integer {f'default {default}' * bool(default)})")
        model = {}
        for ids, values in (range(300), [1, None]), (rng.choices(range(400), k=600), [2, 3]), (range(99), [4, None]):
            rows = [{"id": n} | {field: rng.choice(values) for field in "xy" if rng.random() < 0.6} for n in ids]
            for row in rows:
                at = row["id"] if key else len(model)
                model[at] = model.get(at, {"id": 0, "x": None, "y": default}) | row
            db.feed(name, *map(json.dumps, rows))
            equal(db.load(name), "")
            equal(sorted(db.sql(f"select id, coalesce(x, 0), coalesce(y, 0) from {name}")),
                  sorted("|".join(str(value or 0) for value in row.values()) for row in model.values()))
        db.sql(f"create trigger notes after insert on {name} execute function note()")
        db.feed(name, *(json.dumps({"id": 1000 + n, "xy"[n % 2]: 1}) for n in range(640)))
        db.load(name)
        assert 1 <= len(db.sql(f"select 1 from calls where name = '{name}'")) <= 10

    # No transaction piles up the versions of one row, and a trigger still sees each of them.
    db.sql("""create table hot (id integer primary key, n integer); create table seen (xid bigint);
              create function see() returns trigger language plpgsql as
                'begin insert into seen values (txid_current()); return null; end';
              create trigger sees after insert or update on hot for each row execute function see()""")
    db.feed("hot", *(f'{n}~{{"id":1,"n":{n}}}' for n in range(1700)))
    equal(db.load("hot"), "")
    equal(db.sql("table hot; select sum(count), max(count) from (select count(*) from seen group by xid) x"),
          ["1|1699", "1700|500"])


if __name__ == "__main__":
    main(globals())
