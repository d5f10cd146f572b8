#!/usr/bin/env python3
# ctest: slow
"""Bad records of --to-table, tables that spool refuses, and what its messages advise."""

import json
import signal

import search_path  # noqa: F401
from databases import Database, on_both, on_postgres
from harness import PATIENCE, Server, equal, eventually, main


def numbered(*numbers):
    return [f'{{"n":{n}}}' for n in numbers]


@on_both
def test_bad_rows_share_one_commit(db):
    db.sql("create table t (n integer check (n % 100 <> 0))")
    db.feed("t", *numbered(*range(1, 2001)))
    assert "t-0 offset 99:" in db.load("t", status=5)
    equal(db.sql("select count(*), max(next) from t, spool_positions"), ["99|99"])
    db.load("t", "--dead-letter bad")
    equal(db("consume bad"), numbered(*range(100, 2001, 100)))
    equal(len(db("consume bad --control")), 21)  # There is one marker.
    equal(db.sql("select count(*), max(next) from t, spool_positions"), ["1980|2000"])
    db.sql("delete from t")
    assert "offset 99" in db.load("t", "--on-bad skip --strict", None, group="strict")
    equal(db.sql("select count(*) from t"), ["99"])


@on_both
def test_max_failures(db):
    db.sql("create table t (n integer check (n > 0))")
    db.feed("t", *numbered(1, -1, -2, 2, -3, -4), "no JSON", *numbered(3, -5))
    for _ in range(2):
        assert "3 records in a row" in db.load("t", "--dead-letter bad --max-failures 3", 1)
        equal((db.sql("select n from t"), db("consume bad")), (["1", "2"], numbered(-1, -2)))
    db.load("t", "--dead-letter bad --max-failures 4")
    equal((db.sql("select n from t"), len(db("consume bad"))), (["1", "2", "3"], 6))


def test_follower_holds_failures(root):
    db = Database(root)
    db.sql("create table t (n integer check (n > 0))")
    db.feed("t", *numbered(1, -1))
    db.start(db.job("t") + " -f --dead-letter bad --max-failures 2", "said")
    eventually("the first row", lambda: db.sql("select n from t"))
    equal((db.sql("select next from spool_positions"), db("consume bad")), (["1"], []))
    db.feed("t", *numbered(2))
    eventually("the second row", lambda: db.sql("select n from t where n = 2"))
    equal(db("consume bad"), numbered(-1))


@on_both
def test_constraints_and_their_hints(db):
    db.sql("""create table parent (n integer primary key); insert into parent values (1);
              create table child (n integer references parent deferrable initially deferred);
              create table t (id integer primary key, n integer unique); create view v as select * from t""")
    db.feed("child", *numbered(1, 1, 2, 1))
    assert "load the parent table first" in db.load("child", status=5) and "offset 2" in db.said
    equal(db.sql("select count(*) from child"), ["2"])
    for name in "t", "v":
        db.feed(name, '{"id":1,"n":1}', '{"id":2,"n":1}')
        assert "only a table's primary key updates" in db.load(name, status=None), db.said


def test_conflict_that_ends_the_transaction(root):
    db = Database(root)
    db.sql("create table t (n integer unique on conflict rollback)")
    db.feed("t", *numbered(1, 2, 1, 3, 2, 4))
    db.load("t", "--dead-letter bad")
    equal((db.sql("select n from t order by n"), db("consume bad")), (["1", "2", "3", "4"], numbered(1, 2)))


def test_jq_is_advised_only_where_it_helps(root):
    db = Database(root)
    db.sql("create table t (n integer); create table text (n integer)")
    db.feed("t", "7")
    db.feed("text", "seven")
    assert "--jq can make one" in db.load("t", status=5)
    assert "--jq can make one" not in db.load("t", "--jq .", 5) + db.load("text", status=5)
    db.load("t", "--jq '{n: .}'")
    equal(db.sql("select n from t"), ["7"])


@on_postgres
def test_unlogged_table_and_missing_rights(db):
    db.sql("create unlogged table t (id serial, n integer); create user app")
    db.feed("t", *numbered(1))
    assert "UNLOGGED" in db.load("t", status=2)
    db.sql(db.said.split("run: ")[1].splitlines()[0])
    db.db = "postgresql://app@"
    db.sql(db.load("t", status=1).split("run: ")[1])
    equal(db.load("t"), "")
    equal(db.sql("table t"), ["1|1"])


@on_both
def test_other_rows_decide_what_is_bad(db):
    """The error is none that only a row can cause."""
    db.sql("""create table t (v text); create function check_v() returns trigger language plpgsql as
                'begin perform new.v::tsquery; return new; end';
              create trigger checks before insert on t for each row execute function check_v()""" if db.is_postgres else
           "create table t (v text, k text as (json_extract(v, '$.k')))")
    good, bad = '{"v":"1"}', '{"v":"a b"}'
    db.feed("t", bad, bad)
    assert "offset 0" in db.load("t", "--dead-letter bad", 1) and "--on-bad" not in db.said, db.said
    db.feed("t", good, bad)
    assert "offset 0" in db.load("t", status=5)
    db.start(db.job("t") + " -f --dead-letter bad", "said")
    eventually("the good row", lambda: db.sql("select 1 from spool_positions where next = 4"))
    db.feed("t", bad)
    eventually("the lone bad row", lambda: db.sql("select 1 from spool_positions where next = 5"))
    equal((db.sql("select v from t"), db("consume bad")), (["1"], [bad] * 4))
    Server.running[-1].kill()


@on_postgres
def test_faults_that_no_hint_skips(db):
    db.sql("""create user app; grant all on schema public to app; create sequence wide start 32767;
              create table narrow (n integer); create table spent (id smallserial, n integer);
              create table overflow (id smallint default nextval('wide'), n integer);
              select setval('spent_id_seq', 32766); create table kept (n integer primary key);
              create table hidden (n integer primary key); create table unseen (n integer);
              grant all on all tables in schema public to app; grant all on wide, spent_id_seq to app;
              revoke delete on kept from app;
              alter table hidden enable row level security; alter table unseen enable row level security;
              create policy reads on hidden for select using (true);
              create policy adds on hidden for insert with check (true);
              create policy adds on unseen for insert with check (n > 0)""")
    db.db = "postgresql://app@"
    for name, lines, status, cause in (("narrow", ['{"secret":1}'], 5, "no column"),
                                       ("spent", numbered(1, 2), 1, "sequence"),
                                       ("overflow", numbered(1, 2), 1, "sequence"),
                                       ("kept", ['1~{"n":1}', "1~"], 1, "permission"),
                                       ("hidden", ['1~{"n":1}', "1~"], 1, "row security")):
        db.feed(name, *lines)
        said = db.load(name, f"--name {name}" + " --on-bad skip" * (status != 5), status)
        assert "--on-bad" not in said and "--dead-letter" not in said, said
        report = db("consume spool-status")[-1]
        assert cause in json.loads(report)["error"] and "secret" not in report, report

    db.feed("unseen", *numbered(1, -1))
    db.load("unseen", "--dead-letter bad")
    assert "would double" in db.load("unseen", status=4, group="second")
    equal((db.sql("table unseen"), db("consume bad")), (["1"], numbered(-1)))


@on_postgres
def test_signal_cancels_a_slow_statement(db):
    def is_sleeping():
        return db.sql("select 1 from pg_stat_activity where wait_event = 'PgSleep'")

    db.sql("""create table t (n integer);
              create function slow() returns trigger language plpgsql as 'begin perform pg_sleep(3600); end';
              create trigger slow before insert on t for each row execute function slow()""")
    for count in 1, 500:
        db.feed("t", *numbered(*range(count)))
        db.start(db.job("t"), "said")
        eventually("the statement", is_sleeping)
        Server.running[-1].terminate()
        equal(Server.running[-1].wait(PATIENCE), -signal.SIGTERM)
        eventually("its end", lambda: not is_sleeping())
    db.sql("drop trigger slow on t")
    equal((db.load("t"), db.sql("select count(*) from t")), ("", ["501"]))


if __name__ == "__main__":
    main(globals())
