#!/usr/bin/env python3
# ctest: long slow
"""A kill at each sync and rename of --to-table and --to-file, and at each message to PostgreSQL.

Each good record must be stored once, each bad one dead-lettered once, and the group must not pass the target."""

import itertools
import json
import os
import shlex
import subprocess

import search_path  # noqa: F401
from databases import Database, on_postgres
from harness import SPOOL, equal, main


def kill_at_each(db, job, calls, stored):
    """strace counts the calls of each thread. `stored` returns the numbers in the target."""
    sent = kills = 0
    reset = set()  # A reset has these bad records tried again.
    for call in calls:
        for nth in itertools.count(1):
            db("produce t", text=f'{{"n":{sent},"u":"a"}}\n{{"bad":{sent}}}\n{{"n":{sent + 1},"u":"b"}}\n')
            sent += 2
            done = subprocess.run(["strace", "-fo", os.devnull, "-e", f"trace={call}", "-e",
                                   f"inject={call}:signal=KILL:when={nth}", SPOOL, *db.where, *shlex.split(job)],
                                  cwd=db.folder, capture_output=True, check=False,
                                  env=os.environ | {"ASAN_OPTIONS": "detect_leaks=0"})
            assert done.returncode in (0, -9), done
            equal(len(set(stored())), len(stored()))
            # A reset to the group's offset is refused, or else it skips nothing.
            if nth % 2 == 0:
                reset.add(sent - 2)
                db("reset-offsets -g t -t t --to-current --execute")
                db(job, None)
                if "would double" in db.said:
                    db.follow_hint("to continue")
            db(job)
            equal(sorted(stored()), list(range(sent)))
            if done.returncode == 0:
                break
            kills += 1
    dead = [json.loads(line)["bad"] for line in db("consume bad")]
    equal(set(dead), set(range(0, sent, 2)))
    equal([n for n in dead if dead.count(n) > 1 and n not in reset], [])
    assert kills >= 5, kills


def check_table(db, calls):
    db.sql("create table t (n integer not null, u text, bad integer)")
    kill_at_each(db, db.job("t") + " --dead-letter bad", calls, lambda: list(map(int, db.sql("select n from t"))))


def test_files(root):
    db = Database(root)
    kill_at_each(db, r"consume t -g t --jq .n --to-file 'out/\(.u)/n' --dead-letter bad",
                 ["fsync", "fdatasync", "/^rename"],
                 lambda: [int(n) for path in db.folder.glob("out/[ab]/*") for n in path.read_text().split()])


def test_sqlite(root):
    check_table(Database(root), ["fsync", "fdatasync"])


@on_postgres
def test_postgres(db):
    check_table(db, ["sendto"])


if __name__ == "__main__":
    main(globals())
