#!/usr/bin/env python3
# ctest: slow
"""The recipes of spool-troubleshooting(7) repair four stages, with state and a SQLite sink, exactly."""

import collections
import contextlib
import os
import random
import re
import shutil
import sqlite3
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main

MANUAL = Path(__file__).resolve().parents[3] / "man"
FROM_START, FROM_BACKUP = re.findall(r"```sh\n(set -e\n.*?)```", (MANUAL / "spool-troubleshooting.7.md").read_text(),
                                     re.S)
LOAD = re.search(r"cat >to-sqlite.py <<'EOF'\n(.*?)EOF", (MANUAL / "spool-connectors.7.md").read_text(), re.S)[1]
TOTAL = """
import json, os, sys
sums = {s["key"]: int(s["value"]) for s in map(json.loads, open(os.environ["SPOOL_STATE"]))}
for order in map(json.loads, sys.stdin):
    n = sums[order["key"]] = sums.get(order["key"], 0) + int(order["value"])
    print(json.dumps([{"topic": "totals.state", "value": n}, {"value": n}]), flush=True)
"""
STAGES = """set -e
spool consume raw -g clean --grep '^[0-9]' --to orders
spool consume orders -g price -K: --pipe "sed s/$/$ZEROS/" --to priced
spool consume priced -g total -J --stream --exec '"$PYTHON" total.py' --to totals --state totals.state
spool consume totals -g load -K: --batch 1000 --commit each \\
  --offsets-from '"$PYTHON" load.py records positions' --exec '"$PYTHON" load.py records'
"""


class Shop:
    def __init__(self, root, served=False):
        self.root, self.orders = Path(root), []
        self.rng = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
        place = {"SPOOL_BOOTSTRAP_SERVER": Server(f"{root}/log").address} if served else {"SPOOL_DIR": f"{root}/log"}
        self.env = {name: value for name, value in os.environ.items() if name != "SPOOL_DIR"} | place | {
            "PATH": f"{Path(SPOOL).parent}:{os.environ['PATH']}", "PYTHON": sys.executable, "XDG_STATE_HOME": root}
        (self.root / "total.py").write_text(TOTAL)
        (self.root / "load.py").write_text(LOAD)
        self.sh("spool topics create raw orders priced totals --partitions 2 -c retention.ms=30d")

    def sh(self, script, stdin="", fails=False):
        done = subprocess.run(["sh", "-c", script], input=stdin, text=True, capture_output=True, cwd=self.root,
                              env=self.env, timeout=2 * PATIENCE, check=False)
        assert (done.returncode != 0) == fails, (script, done.stderr)
        return done.stderr if fails else done.stdout

    def day(self, bug=False, users=9):
        new = [(f"u{self.rng.randrange(users)}", self.rng.randrange(1, 99)) for _ in range(40)]
        self.orders += new
        self.sh("spool produce raw -K:", "u0:junk\n" + "".join(f"{user}:{eur}\n" for user, eur in new))
        self.sh(f"ZEROS={'0' if bug else '00'}; {STAGES}")

    def repair(self, recipe):
        wrong = self.sh("spool consume priced totals totals.state | sort")
        shape = "spool topics describe priced totals totals.state -J | jq 'map([.partition, .configs])'"
        before = self.sh(shape)
        self.sh(recipe)
        equal(self.sh(shape), before)
        equal(self.sh("spool consume priced totals totals.state -d before-repair/log | sort"), wrong)
        self.rerun()

    def rerun(self):
        self.day()
        sums, rows = collections.Counter(), []
        for user, eur in self.orders:
            sums[user] += eur * 100
            rows.append((f"{user}:{sums[user]}\n",))
        with contextlib.closing(sqlite3.connect(self.root / "shop.db")) as db:
            equal(sorted(db.execute("select record from records")), sorted(rows))

    def refuses(self, recipe, why="lost records"):
        look = "spool consume priced totals totals.state; spool groups export price; ls"
        before = self.sh(look)
        assert why in self.sh(recipe, fails=True)
        equal(self.sh(look), before)


def test_from_the_start(root, served=False):
    shop = Shop(root, served)
    shop.day()
    shop.day(bug=True)
    shop.repair(FROM_START)


def test_from_the_start_on_a_cluster(root):
    test_from_the_start(root, served=True)


def test_backups_continue_after_each_repair(root):
    shop = Shop(root)
    for number in 1, 2:
        shop.day(bug=True)
        shop.sh("spool topics backup nightly")
        shop.repair(FROM_START)
        shop.sh("spool topics backup nightly; test $? = 4")
        shop.sh(f"spool topics backup nightly -y && mv before-repair repair-{number}")
        equal(shop.sh("spool consume totals -d nightly | sort"), shop.sh("spool consume totals | sort"))


def test_from_a_backup(root):
    shop = Shop(root)
    shop.day(users=1)  # one partition stays empty
    shop.sh("spool topics backup nightly && spool topics trim orders -o end -y")
    shop.day(bug=True)
    shop.refuses(FROM_START)
    shop.repair(FROM_BACKUP)
    shop.sh("spool topics backup nightly")


def test_the_source_has_lost_records_since_the_backup(root):
    shop = Shop(root)
    shop.day()
    shop.sh("spool topics backup nightly")
    shop.day(bug=True)
    shop.sh("spool topics trim orders -o -1 -y")
    shop.refuses(FROM_BACKUP)


def test_a_stage_still_runs(root):
    shop = Shop(root)
    shop.day()
    shop.sh("spool topics backup nightly")
    Server.running.append(subprocess.Popen([SPOOL, "consume", "orders", "-g", "price", "-f"], env=shop.env))
    eventually("a member", lambda: '"members":1' in shop.sh("spool groups list -l -J"))
    for recipe in FROM_START, FROM_BACKUP:
        shop.refuses(recipe, "is running")


def test_the_state_topic_is_forgotten(root):
    shop = Shop(root)
    shop.day()
    shop.sh("spool topics backup nightly")
    shop.day(bug=True)
    said = shop.sh("exec 2>&1\n" + FROM_BACKUP.replace(" totals.state", ""))
    assert "warning: group 'total' returns to the backup, but its topic 'totals.state'" in said, said
    shop.sh("spool topics delete totals.state -y && spool topics restore nightly totals.state")
    shop.rerun()


if __name__ == "__main__":
    if not shutil.which("jq"):
        print("SKIP: jq is not installed")
        sys.exit(77)
    main(globals())
