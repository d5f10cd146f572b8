#!/usr/bin/env python3
# ctest: slow sample
"""What produce --from-table stores: the snapshot, each change, and the repairs by comparison."""

import json

import search_path  # noqa: F401
from captured_tables import LARGE, Source, main
from harness import equal


def test_snapshot_and_changes(root):
    for db in (Source(root, served=served) for served in (False, True)):
        db.sql("create table t (id int primary key, v text); insert into t values (1, 'a'), (2, null)")
        assert "created the slot" in db.capture()
        db.sql("""insert into t values (3, 'é"'); update t set id = 4 where id = 1; delete from t where id = 2;
            begin; insert into t values (9); rollback; truncate t""")
        equal((db.capture(), db.capture()), ("", ""))
        equal(db.records(), [
            ("1", "compare", {"id": 1, "v": "a"}), ("2", "compare", {"id": 2, "v": None}),
            ("3", "insert", {"id": 3, "v": 'é"'}), ("1", "update", None), ("4", "update", {"id": 4, "v": "a"}),
            ("2", "delete", None), ("3", "truncate", None), ("4", "truncate", None)])
        assert "compact" in "".join(db("topics describe t"))


def test_types_ignore_the_settings(root):
    db = Source(root)
    db.db += "?options=-cdatestyle%3Dgerman%20-ctimezone%3DAsia/Tokyo%20-cbytea_output%3Descape"
    db.sql(r"""create table t (id int primary key, n numeric, f float8, b bool, at timestamptz, y bytea, a text[],
        j json, s jsonb, k json);
        insert into t values (1, 1.50, 'NaN', true, '2026-01-31 10:00:00.5Z', '\x00ff', '{a,NULL,"b c"}', ' null ',
          '" [1]"', '"x{"')""")
    db.capture()
    db.sql("update t set id = 1")
    db.capture("--resend-doubtful")
    equal(db("consume t"), [r'{"id":1,"n":1.50,"f":"NaN","b":true,"at":"2026-01-31T10:00:00.5Z","y":"\\x00ff",'
                            '"a":["a",null,"b c"],"j":null,"s":" [1]","k":"x{"}'] * 2)
    equal([json.loads(line)["headers"][1:] for line in db("consume t -J")],
          [[["spool.json-null", "j"], ["spool.json-string", "s"]]] * 2)


def test_large_values_survive_renames(root):
    db = Source(root)
    db.sql(f"""create table t (id int primary key, n int, body text, draft text);
        insert into t values (1, 0, 'old' || {LARGE}, 'new' || {LARGE})""")
    db.capture()
    db.sql("update t set n = 1; alter table t rename body to text; update t set n = 2")
    equal(db.capture(), "")
    equal([(row["n"], row.get("text", "")[:3]) for _, _, row in db.records()], [(0, ""), (1, ""), (2, "old")])
    # The topic has another column's value under this name.
    db.sql("alter table t drop text; alter table t rename draft to text; update t set n = 3")
    assert "latest state" in db.capture(status=1)
    assert "full" not in db.said.lower()
    equal([row["text"][:3] for _, _, row in db.records()[3:]], ["new"])


def test_gaps_are_repaired_and_reported(root):
    db = Source(root)
    db.sql("create table t (id int primary key); insert into t select generate_series(1, 9)")
    db.capture()
    slot, = db.slots()
    for n, accident in enumerate((f"select pg_drop_replication_slot('{slot}')", f"drop publication {slot}",
                                  f"select pg_replication_slot_advance('{slot}', pg_current_wal_lsn())")):
        db.await_inactive()
        db.sql(f"delete from t where id = {n + 1}; {accident}")
        assert "may lack changes" in db.capture(status=1)
        equal(db.capture(), "")
        db.check_equal()
    equal(len(db.records()), 12)


def test_table_that_a_run_lacks(root):
    db = Source(root)
    db.sql("create table a (id int primary key); create table b (id int primary key)")
    db.capture(topic="", tables="a b")
    db.sql("insert into b values (1); delete from b")
    db.capture(topic="", tables="a mistyped", status=3)
    equal((db.capture(topic="", tables="a b"), len(db.records("b"))), ("", 2))
    db.capture(topic="", tables="a")
    db.sql("insert into b values (2)")
    assert "may lack changes" in db.capture(topic="", tables="a b", status=1)
    db.check_equal("table b", "b")


def test_compare(root):
    for db in Source(root), Source(root, is_postgres=False):
        db.sql("create table t (id int primary key, v text); insert into t values (1, 'a'), (2, 'b'), (3, 'c')")
        db.capture("--compare")
        db.sql("delete from t where id = 2; update t set v = 'x' where id = 1; update t set id = id")
        equal(db.capture("--compare"), "")
        equal(db.records()[3:], [("2", "compare", None), ("1", "compare", {"id": 1, "v": "x"})])


def test_compare_drops_the_slot(root):
    db = Source(root)
    db.sql("create table t (id int primary key)")
    db.capture()
    assert "dropped the slot" in db.capture("--compare")
    equal(db.slots() + db.publications(), [])


def test_dry_run_creates_nothing(root):
    db = Source(root)
    db.sql("create table t (id int primary key, pw text); insert into t values (1, 'x'), (2, 'y')")
    for line in db.capture_line("--dry-run -f"), f"produce --from-table t --db {db.db} --dry-run":
        printed = [json.loads(record) for record in db(f"{line} --exclude-column pw")]
        equal([(r["topic"], r["key"], r["value"]) for r in printed], [("t", "1", '{"id":1}'), ("t", "2", '{"id":2}')])
    equal(db.slots() + db.publications() + list(db.folder.iterdir()), [])


def test_status_shows_the_slot(root):
    db = Source(root)
    db.sql("create table t (id int primary key, pw text)")
    db.capture("--name job --exclude-column pw")
    db.sql("create table noise as select generate_series(1, 50000)")
    db.capture("--name job", status=4)
    row, = json.loads("".join(db("groups status --format json", status=None)))
    assert row["slot_bytes"] > 1 << 20, row
    assert "job (slot keeps " in "".join(db("groups status", status=None))
    assert f'spool_job_slot_bytes{{name="job",kind="job"}} {row["slot_bytes"]}' in db(
        "groups status --format prometheus", status=None)


if __name__ == "__main__":
    main(globals())
