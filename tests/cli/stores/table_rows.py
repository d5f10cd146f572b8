#!/usr/bin/env python3
# ctest: slow
"""What --to-table makes of records: rows, updates, deletes and the types of columns, and the manual's recipes."""

import json
import os
import random
import re
from pathlib import Path

import search_path  # noqa: F401
from databases import Database, on_both, on_postgres
from harness import equal, main

PAGE = (Path(__file__).resolve().parents[3] / "man/spool-connectors.7.md").read_text()
AWKWARD = "O'Neil\"); drop table t; -- $1 \\ \\N \\. é\t|"


def recipe(db, heading):
    """The commands of a section, for Shell."""
    script = PAGE.split(f"### {heading}\n")[1].split("```")[1].replace("\\\n", "").replace('"$DB"', db.db)
    return script.split("\nspool ")[1:]


@on_both
def test_table_equals_a_model(db):
    """Runs of all lengths, so that rows go by COPY, INSERT and UPDATE. Only bad records are left out."""
    rng, model, bad, fresh = random.Random(int(os.environ.get("SPOOL_SEED", "1"))), {}, 0, 100
    db.sql("create table t (id bigint primary key, a text not null, b integer check (b >= 0))")
    for _ in range(3):
        lines = []
        for _ in range(30):
            fields, is_new = rng.choice(["ab", "ab", "a", "b", "", None]), rng.random() < 0.6
            for _ in range(rng.choice([1, 1, 3, 70, 150] if fields in ("ab", "a") else [1, 5])):
                fresh += 1
                key = fresh if is_new else rng.choice([rng.randrange(20), rng.randrange(fresh)])
                if fields is None:
                    lines.append(f"{key}~")
                    model.pop(key, None)
                    continue
                values = {"a": f"{AWKWARD}{fresh}", "b": -1 if rng.random() < 0.01 else rng.choice([fresh, None])}
                row = {name: values[name] for name in fields}
                lines.append(f"{key}~{json.dumps({'id': key} | row)}")
                if row.get("b") == -1 or (key not in model and "a" not in row):
                    bad += 1
                else:
                    model[key] = model.get(key, {"b": None}) | row
        db.feed("t", *lines)
        db.load("t", "--dead-letter bad")
        equal(db.sql("select * from t order by id"),
              [f"{key}|{row['a']}|{row['b'] or ''}" for key, row in sorted(model.items())])
        equal(len(db("consume bad")), bad)
    assert bad > 0


@on_both
def test_text_stays_text(db):
    db.sql('create table t ("a ""b" text)')
    texts = [f"{AWKWARD}\r\n\\.\n{n}" for n in range(150)]
    for some in texts[:1], texts[1:]:
        db("produce t", text="".join(json.dumps({'a "b': text}) + "\n" for text in some))
        equal(db.load("t"), "")
    as_hex = '''encode(convert_to("a ""b", 'UTF8'), 'hex')''' if db.is_postgres else 'lower(hex("a ""b"))'
    equal([bytes.fromhex(line).decode() for line in db.sql(f"select {as_hex} from t")], texts)


@on_both
def test_numbers_and_bytes(db):
    db.sql(f"create table t (n bigint, b {'bytea' if db.is_postgres else 'blob'})")
    db.feed("t", '{"n":1.0,"b":"AP8="}', r'{"n":1e3,"b":"\\x01"}', '{"n":9007199254740993.0,"b":""}',
            '{"n":-12.50e1}', '{"n":""}')
    equal(db.load("t"), "")
    as_hex = "encode(b, 'hex')" if db.is_postgres else "lower(hex(b))"
    equal(db.sql(f"select n, {as_hex} from t"), ["1|00ff", "1000|01", "9007199254740993|", "-125|", "|"])
    db.feed("t", '{"b":"text"}', '{"b":"no base64"}')
    assert "not base64" in db.load("t", status=5)


@on_postgres
def test_types_of_postgres(db):
    db.sql('''create domain doc as jsonb;
              create table "Up" (at timestamp, zoned timestamptz, docs jsonb[], d doc, grid int[], n int)''')
    db.feed("Up", '{"at":"2026-01-31T00:30:00.123456+01:00","zoned":1769860800}',
            '{"at":1769860800123456,"zoned":1769860800123}', '{"at":"2026-01-31 12:00","zoned":1769860800.5}')
    db.feed("Up", '{"docs":[{"a":"x\\"y"},[1],"s"],"d":"word","grid":[[1,2.0],[null,4]]}')
    equal(db.load("Up"), "")
    equal(db.sql('''select at, zoned at time zone 'UTC' from "Up" where at is not null'''),
          ["2026-01-30 23:30:00.123456|2026-01-31 12:00:00", "2026-01-31 12:00:00.123456|2026-01-31 12:00:00.123",
           "2026-01-31 12:00:00|2026-01-31 12:00:00.5"])
    equal(db.sql('''select docs[1]->>'a', docs[2], docs[3], d, grid from "Up" where d is not null'''),
          ['x"y|[1]|"s"|"word"|{{1,2},{NULL,4}}'])
    db.feed("Up", '{"n":1.5}', '{"at":"31 Jan 2026 12:00 +0100"}', '{"at":-1}')
    db.load("Up", "--dead-letter bad")
    equal(len(db("consume bad")), 3)


@on_both
def test_tombstones(db):
    db.sql("create table t (id integer primary key, v text); create table other (id integer primary key)")
    db.feed("t", '1~{"id":1,"v":"hit"}', '2~{"id":2,"v":"hit"}', '3~{"id":3,"v":"miss"}')
    db.load("t", "--grep hit")
    db.feed("t", "1~")  # Its batch has no match.
    equal(db.load("t", "--grep hit"), "")
    equal(db.sql("select id from t"), ["2"])

    db.feed("other", '7~{"id":1}', "1~")
    said = db.load("other", status=5)
    assert "key '1'" in said and "key '7' wrote the row (id='1')" in said, said
    said = db.load("other", status=5)
    assert "key '1'" in said and "primary key (id)" in said, said
    equal(db.load("other", "--where '$value != null'"), "")
    equal(db.sql("table other" if db.is_postgres else "select * from other"), ["1"])


def test_blank_values_are_dropped(root):
    """Except in a compacted topic, where such a value replaces its key's row."""
    for db in Database(root), Database(root, served=True):
        db.sql("create table t (n integer); create table kept (n integer primary key)")
        db("produce t", text='{"n":1}\n\n \r\n{"n":2}\n\n')
        assert '"filtered":3' in db.load("t", "--summary"), db.said
        equal(db.sql("select n from t"), ["1", "2"])
        equal(db("consume t --sum .n"), ['{"count":2,"n_sum":3}'])
        equal(len(db("consume t --by '$offset'")), 5)
        for group, target in ("a", "--by .n --to sums"), ("b", "--key-from .n --to keyed"):
            db(f"consume t -g {group} {target}")
            equal(len(db("consume " + target.split()[-1])), 2)
        db(r"consume t -g files --to-file 'out/\(.n).jsonl'")
        equal(len(list(db.folder.glob("out/*.jsonl"))), 2)
        db("produce kept -K~ --config-topic cleanup.policy=compact", text="1~ \n")
        db.load("kept", status=5)


@on_postgres
def test_hint_for_a_date_with_the_day_first(db):
    for name, kind, text, stored in (("a", "date", "03.02.2026", "2026-02-03"),
                                     ("b", "timestamp", "3/2/26 09:15", "2026-02-03 09:15:00")):
        db.sql(f'create table {name} ("sold on" {kind})')
        db.feed(name, json.dumps({"sold on": text}))
        db.load(name, re.search("--jq .*", db.load(name, status=5))[0])
        equal(db.sql(f"table {name}"), [stored])


@on_both
def test_debezium_recipe(db):
    def change(key, after, wrap):
        return f"{json.dumps(wrap({'id': key}))}~{json.dumps(wrap({'before': None, 'after': after}))}"

    db.sql("create table orders (id integer primary key, n integer, note text)")
    for key, wrap in (1, lambda v: v), (3, lambda v: {"schema": {"type": "struct"}, "payload": v}):
        db.feed("shop.public.orders", change(key, {"id": key, "n": 1, "note": "long"}, wrap),
                change(key + 1, {"id": key + 1, "n": 1, "note": None}, wrap),
                change(key, {"id": key, "n": 2, "note": "__debezium_unavailable_value"}, wrap),
                change(key + 1, None, wrap), json.dumps(wrap({"id": key + 1})) + "~")
    db(*recipe(db, "Write Debezium's changes to a table"))
    equal(db.said, "")
    equal(db.sql("select * from orders order by id"), ["1|2|long", "3|2|long"])


def test_totals_recipe(root):
    db = Database(root)
    os.environ["TZ"] = "UTC"
    for shops, day, wanted in ("aab", 30, [2, 1]), ("b", 31, [2, 1, 1]), ("a", 30, [3, 1, 1]):
        db(f"produce sales --timestamp 2026-01-{day}", text="".join(f'{{"shop":"{shop}","eur":1}}\n' for shop in shops))
        for command in recipe(db, "Write totals to a table"):
            db(command)
        equal(list(map(int, db.sql("select count from daily order by shop, day"))), wanted)


def test_dry_run_and_named_job(root):
    db = Database(root)
    db.sql("create table t (id integer primary key)")
    db.feed("t", '1~{"id":1}', "1~", '2~{"id":2}')
    shown = [json.loads(line) for line in db(db.job("t") + " --dry-run")]
    equal([(r["topic"], r["key"], r["value"]) for r in shown],
          [("t", "1", '{"id":1}'), ("t", "1", None), ("t", "2", '{"id":2}')])
    equal((db.said, db.sql("select name from sqlite_master"), db("groups list")), ("", ["t"], []))

    db.load("t", "--name job")
    report = json.loads(db("consume spool-status -n 1")[0])
    equal((report["summary"]["written"], report["has_had_result"]), (3, True))
    assert 'table "t"' in "".join(db("groups status")) and 'table "t"' in "".join(db("groups list -l"))
    equal(json.loads(db("groups list -l --format jsonl")[0])["targets"], ['table "t"'])

    db.feed("t", '3~{"id":3,"extra":0}')
    assert "extra" in db.load("t", "--dry-run", 5)


if __name__ == "__main__":
    main(globals())
