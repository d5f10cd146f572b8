#!/usr/bin/env python3
# ctest: slow threads
"""Dead letters are stored once, although their commit precedes that of the table or the folder."""

import contextlib
import json
import shutil
import signal
import sqlite3
from pathlib import Path

import search_path  # noqa: F401
from databases import Database
from harness import PATIENCE, Server, equal, eventually, main, spool
from shell import Shell, each_backend

JOB = r"consume t -g t --jq .n --to-file 'out/\(.u)/n' --dead-letter bad"


def feed(run, numbers, options=""):
    """The odd numbers have no path."""
    run(f"produce t {options}", text="".join(json.dumps({"n": n, "x" if n % 2 else "u": "a"}) + "\n" for n in numbers))


def dead(run):
    return sorted(json.loads(line)["n"] for line in run("consume bad"))


def stored(run):
    return sorted(int(n) for path in run.folder.glob("out/*/n.*") for n in path.read_text().split())


@contextlib.contextmanager
def failing_commits(run):
    """A file takes the place of the folder that the commit needs."""
    (run.folder / "out").mkdir()
    (run.folder / "out/a").touch()
    yield
    (run.folder / "out/a").unlink()


def test_stop_while_the_database_is_locked(root):
    for stop, served in (signal.SIGKILL, False), (signal.SIGTERM, True):
        db = Database(root, served=served)
        db.sql("create table t (n integer check (n % 2 = 0))")
        db.feed("t", '{"n":0}')
        db.load("t", "--dead-letter bad")
        db.feed("t", *(f'{{"n":{n}}}' for n in range(1, 7)))
        with contextlib.closing(sqlite3.connect(db.folder / "shop.db")) as reader:
            reader.executescript("begin; select * from t")  # A commit waits for this, but an insert does not.
            db.start(db.job("t") + " --dead-letter bad", "said")
            eventually("the dead letters", lambda db=db: dead(db))
            Server.running[-1].send_signal(stop)
            equal(Server.running[-1].wait(PATIENCE), -stop)
        equal(db.sql("select n from t"), ["0"])
        equal((db.load("t", "--dead-letter bad"), dead(db)), ("", [1, 3, 5]))
        equal(db.sql("select n from t order by n"), ["0", "2", "4", "6"])


def test_list_outlasts_runs_and_a_backup(root):
    for run in each_backend(root):
        run("topics create t --partitions 3")
        for partition in range(3):
            feed(run, range(10 * partition, 10 * partition + 10), f"-p {partition}")
        with failing_commits(run):
            for _ in range(3):
                run(JOB, 4)
                equal(dead(run), list(range(1, 30, 2)))
        if not run.server:
            run("topics backup backup")
            shutil.rmtree(run.folder / "log")
            run("topics restore backup")
        run(JOB)
        equal((dead(run), stored(run), run.said), (list(range(1, 30, 2)), list(range(0, 30, 2)), ""))


def test_dead_letter_is_not_stored_too(root):
    """Replaying the dead letters would double a record that a repaired job has stored."""
    run = Shell(root)
    run("produce t", text='{"n":1,"u":"a"}\n{"n":"2","u":"a"}\n{"n":3,"u":"a"}\n')
    with failing_commits(run):
        run(JOB.replace(".n", "'.n + 0'"), 4)
    run(JOB)
    equal((dead(run), stored(run)), (["2"], [1, 3]))


def test_reset_tries_the_records_again(root):
    run = Shell(root)
    feed(run, range(4))
    with failing_commits(run):
        run(JOB, 4)
    # Later releases must read this word.
    assert b" spool.dead=1,2" in spool(run.folder / "log", "consume", "__consumer_offsets")
    run("reset-offsets -g t -t t --to-earliest --execute")
    run(JOB)
    equal((dead(run), stored(run)), ([1, 1, 3, 3], [0, 2]))


def test_batch_ends_before_the_list_is_too_long(root):
    for limit, count in (4096, 5000), (600, 1000):
        (folder := Path(root, str(limit))).mkdir()
        run = Shell(folder, served=True, broker=["-c", f"offset.metadata.max.bytes={limit}"])
        feed(run, range(count))
        with failing_commits(run):
            run(JOB, 4)
        assert limit // 8 < len(dead(run)) < limit // 2, len(dead(run))
        run(JOB)
        equal((dead(run), stored(run)), (list(range(1, count, 2)), list(range(0, count, 2))))


def test_broker_without_room_for_a_list(root):
    run = Shell(root, served=True, broker=["-c", "offset.metadata.max.bytes=30"])
    feed(run, range(4))
    run(JOB)
    equal(run.said.count("no room to list dead letters"), 1)
    equal((dead(run), stored(run)), ([1, 3], [0, 2]))


if __name__ == "__main__":
    main(globals())
