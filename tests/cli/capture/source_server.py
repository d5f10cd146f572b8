#!/usr/bin/env python3
# ctest: long slow threads
"""produce --from-table does no harm to the server that it reads, and does not take another one for it."""

import os
import shutil
import signal
import subprocess
from unittest import mock

import search_path  # noqa: F401
from captured_tables import Source, main
from harness import PATIENCE, SPOOL, equal, eventually
from postgres import pgbouncer


def with_rows(root, count=3, **options):
    db = Source(root, **options)
    db.sql(f"create table t (id int primary key, n int); insert into t select generate_series(1, {count}), 0")
    return db


def test_unfit_tables_are_not_published(root):
    db = Source(root)
    db.sql("""create table keyless (id int); create table deferred (id int primary key deferrable);
        create unlogged table unlogged (id int primary key)""")
    for table, status in ("keyless", 2), ("deferred", 2), ("unlogged", 2), ("mistyped", 3):
        assert table in db.capture(tables=table, status=status)
    equal(db("topics list", status=None) + db.slots() + db.publications(), [])


def test_failed_first_run_leaves_nothing(root):
    db = Source(root)
    db.sql("create table t (id int primary key, v text); insert into t values (1, gen_random_uuid())")
    assert "max.message.bytes" in db.capture("--config-topic max.message.bytes=90", status=5)
    db.await_inactive()
    equal(db.slots() + db.publications(), [])


def test_pool_keeps_no_setting(root):
    program = shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")
    if not program:
        print("skipped: PgBouncer is not installed")
        return
    db = with_rows(root)
    settings = "select name, setting from pg_settings where source = 'session' and name <> 'client_encoding'"
    with mock.patch.dict(os.environ), pgbouncer(program):
        before = db.sql(settings)
        db.capture("--compare")
        db.check_equal()
        # From release 1.23 on, PgBouncer passes replication through.
        assert "created the slot" in db.capture(status=None) or "connect to the server directly" in db.said
        equal(db.sql(settings), before)


def test_synchronous_standby(root):
    def set_standbys(names):
        db.sql(f"alter system set synchronous_standby_names = '{names}'; select pg_reload_conf()")
        eventually("the setting", lambda: db.sql("show synchronous_standby_names") == [names])

    db = with_rows(root)
    with mock.patch.dict(os.environ, PGOPTIONS="-c synchronous_commit=local"):
        try:
            for names, remedy in ("*", "in place of *"), ("any 1 (other, Spool)", "application_name"):
                set_standbys(names)
                assert remedy in db.capture(status=2)
                equal(db.slots() + db.publications(), [])
            db.db += "?application_name=job"
            follower, said = db.capture_beside()
            eventually("the stream", lambda: db.sql("select 1 from pg_stat_replication where state = 'streaming'"))
            set_standbys("job")
            equal(follower.wait(PATIENCE), 2)
            assert "synchronous_standby_names" in said.read_text()
        finally:
            set_standbys("")


def test_slot_follows_the_topic(root):
    db = with_rows(root)
    db.sql("create table u (id int primary key)")
    both = {"topic": "", "tables": "t u"}
    db.capture(**both)
    first = db.slots()
    db("topics delete t -y")
    db.sql("insert into u values (1); delete from u")
    db.capture(status=4, **both)
    db.capture("--resend-doubtful", **both)
    second = db.slots()
    assert len(second) == 1 and second != first and db.publications() == second, second
    db.check_equal()
    equal([op for _, op, _ in db.records("u")], ["insert", "delete"])

    # The job is started over with another file, and its tables in another order.
    (db.folder / "job.state").unlink()
    line = f"produce --from-table u --from-table t --db {db.db} --resume elsewhere.state"
    db(line, status=4)
    db(f"{line} --resend-doubtful")
    equal((db.slots(), db.publications(), len(db.records())), (second, second, 3))

    # Once t has left the job, a new job for t takes nothing from it.
    rest = line.replace("--from-table t", "")
    db(rest)
    db.capture("--resend-doubtful")
    db.sql("insert into u values (2)")
    equal((db(rest), db.said, len(db.slots()), len(db.records("u"))), ([], "", 2, 3))


def test_first_run_names_other_slots(root):
    db = with_rows(root)
    db.capture(topic="retired")
    retired, = db.slots()
    db.await_inactive()
    assert f"{retired} of another job is inactive, and keeps" in db.capture()
    db.paste_sql()
    assert len(db.slots()) == 1 and db.slots() == db.publications() != [retired]
    equal(db.capture(), "")


def test_other_address(root):
    alias = os.path.abspath("alias")
    os.symlink(os.environ["PGHOST"], alias)
    db = with_rows(root)
    db.capture()
    db.capture("--compare", topic="compared")
    db.sql("delete from t where id = 1")
    with mock.patch.dict(os.environ, PGHOST=alias):
        equal(db.capture(), "")  # The slot is there.
        assert "clone" in db.capture("--compare", topic="compared", status=4)
    db.await_inactive()
    db.sql("delete from t; select pg_drop_replication_slot(slot_name) from pg_replication_slots")
    db.append("services", f"[staging]\nhost={os.environ['PGHOST']}\n")
    db.db += "?service=staging"
    with mock.patch.dict(os.environ, PGHOST=alias, PGSERVICEFILE=str(db.folder / "services")):
        for _ in range(2):
            assert "clone" in db.capture(status=4)
        equal(len(db.topic_rows()), 2)
        db.capture("--resend-doubtful")
        equal((db.topic_rows(), db.capture()), ([], ""))


def test_scan_gives_way(root):
    """The view's scan is stuck until the test lets it go, and the ALTER would leave its snapshot without rows."""
    db = with_rows(root)
    db.sql("""create function passes() returns bool language plpgsql
          as 'begin perform pg_advisory_xact_lock_shared(1); return true; end';
        create view v as select id from t where passes()""")
    job = {"options": "--compare --key-from .id -v", "tables": "v"}
    db.capture(**job)
    with db.open_transaction("do 'begin perform pg_advisory_xact_lock(1); end'"):
        process, said = db.capture_beside(**job)
        eventually("the scan", lambda: db.sql("select 1 from pg_locks where not granted"))
        db.sql(f"set lock_timeout = '{PATIENCE}s'; alter table t alter n type bigint; insert into t values (4)")
    equal(process.wait(PATIENCE), 0)
    assert "begins again" in said.read_text()
    equal([(key, row is None) for key, _, row in db.records()], [(key, False) for key in "1234"])


def test_stuck_run_gives_way(root):
    db = with_rows(root, 50_000)
    with subprocess.Popen([SPOOL, "produce", "-d", "log", "--from-table", "t", "--db", db.db, "--dry-run"],
                          cwd=db.folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as unread:
        unread.stdout.readline()
        db.sql(f"set lock_timeout = '{PATIENCE}s'; alter table t add c int")
        assert b"given way" in unread.communicate()[1]
    equal(unread.returncode, 4)


def test_changes_pass_an_open_transaction(root):
    db = with_rows(root)
    db.sql("create table other (id int)")
    db.capture()
    with db.open_transaction("insert into other values (1)") as pid:
        db.sql("alter table t add c int default 7; update t set n = 1 where id = 1")
        assert f"process {pid}" in db.capture("--timeout 1s", status=124)
        assert f"process {pid}" in db.capture("-f --timeout 1s", status=124)
        db.await_inactive()
        equal(len(db.slots()), 1)
        follower, _ = db.capture_beside()
        for n in 2, 3:
            db.sql(f"update t set n = {n} where id = 1")
            eventually("the change", lambda n=n: db.topic_rows()[0]["n"] == n)
        assert "c" not in db.topic_rows()[1]
    db.sql("update t set n = 4 where id = 1")
    eventually("the comparison", lambda: db.topic_rows() == db.table_rows())
    follower.send_signal(signal.SIGTERM)
    follower.wait(PATIENCE)
    equal([row["n"] for key, _, row in db.records() if key == "1"], [0, 1, 2, 3, 4])


def test_locked_table_times_out(root):
    db = with_rows(root)
    with db.open_transaction("lock t") as pid:
        for options in "--compare", "":
            assert f"process {pid}" in db.capture(f"{options} --timeout 100ms", status=124)
    db.await_inactive()
    equal(db.slots() + db.publications(), [])


def test_migration_during_the_description(root):
    """The query that describes a partitioned table has its snapshot before it waits for the migration."""
    db = Source(root)
    db.sql("""create table t (id int primary key, renamed int default 1, dropped serial) partition by hash (id);
        create table part partition of t for values with (modulus 1, remainder 0); insert into t values (7)""")
    with db.open_transaction("alter table t rename renamed to n; alter table t drop dropped"):
        job, said = db.capture_beside("--compare")
        eventually("the wait", lambda: db.sql("select 1 from pg_locks where not granted"))
    assert job.wait(PATIENCE) == 0, said.read_text()
    equal(db.topic_rows(), [{"id": 7, "n": 1}])


if __name__ == "__main__":
    main(globals())
