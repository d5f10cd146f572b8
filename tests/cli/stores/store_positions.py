#!/usr/bin/env python3
# ctest: threads
"""Where --to-table and --to-file start: after resets and restores, on each backend, and from their saved formats."""

import os
import shutil
import subprocess

import search_path  # noqa: F401
from databases import Database
from harness import equal, main, spool

# Both were written for the records {"n":1} and {"n":2} of a topic without an ID. Later releases must read them.
POSITIONS = """
create table spool_positions (job text, target text, topic text, part integer, next bigint not null,
  topic_id text not null, witness text not null, appended integer not null default 0,
  other_keys integer not null default 0, primary key (job, target, topic, part));
insert into spool_positions values ('t', '"t"', 't', 0, 2, '-', '1:968dd2894c5d50ae:2', 1, 0);
"""
STATE = """spool files 1
commit 4102444800000
file 12.21000101T000000.000Z.jsonl
zone %25H.jsonl Asia/Tokyo
position %25H.jsonl t - 1:968dd2894c5d50ae 1 t 0 2
xxh3 f96a89414b5eabe8
"""


def feed(db, *numbers, options=""):
    db("produce t --timestamp 2026-01-31T03:00Z " + options, text="".join(f'{{"n":{n}}}\n' for n in numbers))


def rows(db):
    return [int(n) for n in db.sql("select n from t order by n")]


def on_each_backend(root):
    return Database(root), Database(root, served=True, local=True), Database(root, served=True)


def test_a_topic_that_the_group_no_longer_reads_does_not_block_a_new_table(root):
    db = Database(root)
    feed(db, 1)
    db.feed("other", '{"n":2}')
    db.load("t")
    db(f"consume other -g t --to-table t --db {db.db}")
    db.sql("drop table t")
    assert "was dropped" in db.load("t", status=3)
    db.follow_hint()
    db.load("t")
    equal(rows(db), [1])


def test_resets(root):
    for db in on_each_backend(root):
        db.sql("create table t (n integer); create table second (n integer)")
        feed(db, 1, 2, options="--partitions 2 -p 0")
        feed(db, 3, options="-p 1")
        equal(db.load("t"), "")
        for start in "--from-beginning", "-o 0":
            assert "ignoring the start position" in db.load("t", start)
        db(f"consume t -g t --to-table second --db {db.db}", 4)
        assert 'fills table "t"' in db.said

        db("reset-offsets -g t -t t --to-earliest --execute")
        assert "t-0 offsets 0 to 1, t-1 offsets 0 to 0" in db.load("t", status=4), db.said
        db.follow_hint()
        equal((db.load("t"), rows(db)), ("", [1, 2, 3]))
        assert "group 't' has stored" in db.load("t", status=4, group="new")
        assert "go on with -g t" in db.said and "empty" not in db.said, db.said

        db.sql("drop table t; create table t (n integer)")
        assert "was recreated" in db.load("t", status=4), db.said
        db("reset-offsets -g t --rebuild --discard --execute")
        equal((db.load("t"), rows(db)), ("", [1, 2, 3]))


def test_moved_folder_continues_after_its_own_records(root):
    """The group has read as far as the moved folder, but further than the earlier copy."""
    for db in on_each_backend(root):
        job = "consume t -g t --to-file {}/%F.jsonl"
        feed(db, 1, options="--partitions 2 -p 0")
        feed(db, 2, options="-p 1")
        db(job.format("out"))
        shutil.copytree(db.folder / "out", db.folder / "copy")
        feed(db, 3, options="-p 1")
        db(job.format("out"))
        (db.folder / "out").rename(db.folder / "moved")
        feed(db, 4, options="-p 0")
        for name in "moved", "copy":
            db(job.format(name), 4)
            db.follow_hint()
            db(job.format(name))
            stored = [line for path in (db.folder / name).glob("*.jsonl") for line in path.read_text().split()]
            equal((db.said, sorted(stored)), ("", [f'{{"n":{n}}}' for n in (1, 2, 3, 4)]))


def test_restored_database_is_filled_up(root):
    for db in on_each_backend(root):
        db.sql("create table t (n integer)")
        feed(db, 1)
        db.load("t")
        shutil.copy(db.folder / "shop.db", db.folder / "backup.db")
        feed(db, 2)
        db.load("t")
        shutil.copy(db.folder / "backup.db", db.folder / "shop.db")
        equal((db.load("t"), rows(db)), ("", [1, 2]))


def test_restored_log(root):
    db = Database(root)
    db.sql("create table t (n integer)")
    feed(db, 1, 2)
    db.load("t")
    db("topics backup backup")
    feed(db, 3)
    db.load("t")
    shutil.rmtree(db.folder / "log")
    db("topics restore backup")
    feed(db, 13, 14)
    assert "another log" in db.load("t", status=4)
    db("reset-offsets -g t -t t --to-earliest --execute")
    assert "t-0 offsets 0 to 1" in db.load("t", status=4)
    db.follow_hint()
    equal((db.load("t"), rows(db)), ("", [1, 2, 3, 13, 14]))


def test_input_is_loaded_again_after_a_restore(root):
    """Only a target that would double the records says so. Its first hint and its last one store each once."""
    db = Database(root)
    db.sql("create table t (n integer); create table keyed (n integer primary key)")
    table, files = db.job("t"), "consume t -g files --to-file out/n"
    keyed = "consume t -g keyed --to-table keyed --db shop.db"
    for number in 1, 2:
        feed(db, number)
        for job in table, keyed, files:
            db(job)
        if number == 1:
            db("topics backup backup")
    shutil.rmtree(db.folder / "log")
    db("topics restore backup")
    feed(db, 3, 2)
    db(keyed, 4)
    assert "twice" not in db.said, db.said
    for job, execute in (table, db.sql), (files, lambda line: subprocess.run(["sh", "-c", line], check=True)):
        db(job, 4)
        error, first, *_, last = db.said.splitlines()
        assert "twice" in error and first.startswith("hint: restore the target"), db.said
        execute(first.split("run: ")[1])
        db.said = last
        db.follow_hint()
        db(job)
    equal(rows(db), [1, 2, 3])
    equal([path.read_text().split() for path in db.folder.glob("out/n.*")], [['{"n":1}', '{"n":3}', '{"n":2}']])


def test_broker_that_limits_metadata(root):
    for limit, wanted in (30, [1]), (10, []):
        db = Database(root, served=True, broker=["-c", f"offset.metadata.max.bytes={limit}"])
        db.sql("create table t (n integer)")
        feed(db, 1)
        equal((bool(db.load("t", status=None)), rows(db)), (not wanted, wanted))
        assert wanted or "metadata" in db.said, db.said


def test_saved_formats(root):
    os.environ.pop("TZ", None)
    db = Database(root)
    feed(db, 1, 2, 3)
    db.sql("create table t (n integer); insert into t values (1), (2);" + POSITIONS)
    equal((db.load("t"), rows(db)), ("", [1, 2, 3]))
    assert b"spool.into=9267952d66a2e921 spool.store=table%20%22t%22" in spool(db.folder / "log", "consume",
                                                                              "__consumer_offsets")

    db("groups delete t")
    work = db.folder / "out/.spool-files"
    work.mkdir(parents=True)
    (work / "state").write_text(STATE)
    (work / "4102444800000-0").write_text('{"n":1}\n{"n":2}\n')
    (work / "4102444800001-0").write_text("never committed\n")
    db("consume t -g t --to-file out/%H.jsonl")
    equal({path.name: path.read_text() for path in work.parent.glob("*.jsonl")},
          {"12.21000101T000000.000Z.jsonl": '{"n":1}\n{"n":2}\n', "12.21000101T000000.001Z.jsonl": '{"n":3}\n'})
    equal(sorted(os.listdir(work)), ["lock", "state"])


if __name__ == "__main__":
    main(globals())
