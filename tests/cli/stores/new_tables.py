#!/usr/bin/env python3
# ctest: slow
"""The tables and columns that --to-table creates, for records, totals and captured rows."""

import json

import search_path  # noqa: F401
from databases import Database, on_both
from harness import equal, main

# spool 0.13 has made this table, and its user has added `note`. Later releases must tell the two apart.
SAVED_TABLE = {
    False: '''create table "saved" ("spool_key" constraint spool_column null, "a" constraint spool_column null,
                primary key ("spool_key"), constraint spool_adds_columns check (true));''',
    True: '''create table saved (spool_key text primary key, a numeric, constraint spool_adds_columns check (true));
             comment on column saved.a is 'added by spool';''',
}


def types_of(db, table):
    return db.sql(f"select attname, format_type(atttypid, null) from pg_attribute where attrelid = '{table}'::regclass "
                  "and attnum > 0 order by attnum" if db.is_postgres else
                  f"select name, lower(type) from pragma_table_info('{table}')")


def check_records(db):
    db.feed("t", '{"id":1,"eur":"9.50","none":null}', '{"id":"2","Eur":"1.25"}', '{"none":null}')
    assert "'eur' as text" in db.load("t") and "--columns eur:number" in db.said, db.said
    equal(types_of(db, "t"), ["id|numeric", "eur|text"] if db.is_postgres else ["id|", "eur|", "none|"])
    db.sql("alter table t add seen integer default 0")
    db.feed("t", '{"id":"007"}', '{"id":4,"xmin":1}', json.dumps({"id": 5, "n" * 64: 1}), '{"id":6}')
    assert "as text" not in db.load("t", "--dead-letter bad")
    equal(db.sql("select count(*), count(id), count(seen) from t"), ["4|3|4" if db.is_postgres else "7|6|7"])
    if db.is_postgres:
        for why, line in zip(["another JSON type", "reserves", "63 bytes"], db("consume bad -J"), strict=True):
            assert why in line, line


def check_whole_rows(db):
    db.sql(SAVED_TABLE[db.is_postgres] + "alter table saved add note text; insert into saved values ('k', 1, 'mine')")
    db("topics create saved -c cleanup.policy=compact")
    db.feed("saved", 'k~{"b":2}')
    db.load("saved", "--jq .")
    equal(db.sql("select a, b, note from saved"), ["1|2|mine"])
    db.feed("saved", 'k~{"c":3}')
    db.load("saved")
    equal(db.sql("select a, b, c, note from saved"), ["||3|mine"])


def check_totals(db):
    db.feed("sales", '{"n":10,"s":"10","mixed":1,"eur":0.10000000000000000001}',
            '{"n":10,"s":"10","mixed":"x","eur":4}')
    keys = """--by .n --by .s --by .mixed --by 'other=.n // "none"' --sum .eur --distinct .eur"""
    for name, jq in ("sums", ""), ("shaped", "--jq 'select(.count > 0) | .twice = 2 * .count'"):
        db(f"consume sales -g {name} {keys} --to-table {name} --db {db.db} {jq}")
        count, measure = ("bigint", "numeric") if db.is_postgres else ("integer", "real")
        equal(types_of(db, name), ["n|numeric", "s|text", "mixed|text", "other|text", f"count|{count}",
                                   f"eur_sum|{measure}", f"eur_distinct|{count}", *[f"twice|{measure}"] * bool(jq)])
    db.sql("alter table sums add note text; update sums set note = 'mine'")
    db.feed("sales", '{"n":10,"s":"10","mixed":"x","eur":1}')
    db(f"consume sales -g sums {keys} --to-table sums --db {db.db}")
    equal(db.sql("select count, note from sums where n = '10' and eur_sum / 2 = 2.5"), ["2|mine"])
    db(f"consume sales -g typo --by .n --sum .eur --to-table typo --db {db.db} --jq '{{n, x: .eur_sun}}'")
    assert "did you mean .eur_sum" in db.said, db.said


def check_mirror(db):
    def capture(topic, line, *headers):
        db(f"produce {topic} -K~ -Z " + " ".join(f"-H {h}" for h in ["spool.op=update", *headers]), text=line + "\n")

    db.sql("""create table parent (id integer primary key);
              create table child (id integer primary key, parent integer references parent on delete cascade)""")
    capture("child", '1~{"id":1,"parent":7}')
    capture("parent", '7~{"id":7}\n7~')
    equal(db.load("child") + db.load("parent"), "")
    capture("child", '2~{"id":2,"parent":8}')
    db.feed("child", '3~{"id":3,"parent":8}')
    assert "load the parent table first" in db.load("child", status=5)
    equal(db.sql("select id from child order by id"), ["1", "2"])

    capture("fresh", '1~{"doc":{},"a":1}\n2~{"doc":"[2]"}')
    capture("fresh", '1~{"doc":"[1]"}', "spool.json-string=doc")
    db.load("fresh")
    equal(db.sql("select * from fresh order by 1"), ['1|"[1]"|' if db.is_postgres else "1|[1]|", "2|[2]|"])
    if db.is_postgres:
        db.sql("create user app; grant all on all tables in schema public to app")
        db.db = "postgresql://app@"
        capture("parent", '9~{"id":9}')
        assert "drop the foreign keys" in db.load("parent", "--on-bad skip", 1)
        db.sql(db.said.split("run: ")[1])
        equal((db.load("parent"), db.sql("table parent")), ("", ["9"]))


def check_changed_mirror(db):
    db("topics create users staff -c cleanup.policy=compact")
    db.feed("users", '1~{"name":"ann","active":true}')
    db.feed("staff", '1~{"name":"bob","active":true}')
    job = f"-g users --to-table users --db {db.db}"
    db(f"consume users {job}")
    db(f"consume staff {job}", status=4)
    assert "from 'users', whose rows those of 'staff' would replace" in db.said, db.said
    db(f"consume users {job} --where .active", status=2)
    assert "stops matching" in db.said, db.said
    equal(db.sql("select name from users"), ["ann"])
    db(f"consume users staff {job}")
    db(f"consume staff {job}")


def check_shorter_windows(db):
    db.feed("hits", '{"n":1}')
    db.load("hits", "--window 1d --sum .n")
    db("reset-offsets -g hits --rebuild --discard --execute")
    db.sql("delete from hits")
    if db.is_postgres:
        db.sql(db.load("hits", "--window 1h --sum .n", status=2).split("in SQL, run: ")[1].splitlines()[0])
    db.load("hits", "--window 1h --sum .n")
    assert ":00:00" in db.sql("select period from hits")[0]


@on_both
def test_new_tables(db):
    db.sql("create table unused (n integer)")
    for check in check_records, check_whole_rows, check_totals, check_changed_mirror, check_shorter_windows, \
            check_mirror:
        check(db)


def test_the_saved_id_of_an_sqlite_table(root):
    """A later release would take the table for a recreated one if it gave it another id."""
    db = Database(root)
    for _ in range(2):
        db.feed("t", '{"n":1}')
        db.load("t")
    equal(db.sql("select witness from spool_positions")[0].split(":")[2], "r3.0g")


def test_file_is_named(root):
    for db in Database(root), Database(root, served=True):
        file = db.folder.resolve() / "shop.db"
        db.feed("t", '{"n":1}')
        assert f"created the SQLite file '{file}'" in db.load("t"), db.said
        db.feed("t", '{"n":2}')
        equal(db.load("t"), "")
        file.unlink()
        assert f"'{file}' does not exist" in db.load("t", status=4), db.said
        assert not file.exists()


if __name__ == "__main__":
    main(globals())
