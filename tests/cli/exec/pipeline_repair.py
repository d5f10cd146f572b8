#!/usr/bin/env python3
# ctest: slow
"""New names repair four stages with state and a SQLite sink exactly."""

import collections
import contextlib
import os
import random
import re
import sqlite3
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, main

MANUAL = Path(__file__).resolve().parents[3] / "man"
LOAD = re.search(r"cat >to-sqlite.py <<'EOF'\n(.*?)EOF", (MANUAL.parent / "tests/support/old_recipes.md").read_text(),
                 re.S)[1]
TOTAL = """
import json, os, sys
sums = {s["key"]: int(s["value"]) for s in map(json.loads, open(os.environ["SPOOL_STATE"]))}
for order in map(json.loads, sys.stdin):
    n = sums[order["key"]] = sums.get(order["key"], 0) + int(order["value"])
    print(json.dumps([{"topic": sys.argv[1], "value": n}, {"value": n}]), flush=True)
"""
STAGES = """set -e
spool consume raw -g clean --grep '^[0-9]' --to orders
spool consume orders -g price$NEW -K: --pipe "sed s/$/$ZEROS/" --to priced$NEW
spool consume priced$NEW -g total$NEW -J --stream --to totals$NEW --state totals$NEW.state \\
  --run "$PYTHON" total.py totals$NEW.state
spool consume totals$NEW -g load$NEW -K: --batch 1000 --commit each \\
  --offsets-from '"$PYTHON" load.py records$NEW positions' --exec '"$PYTHON" load.py records$NEW'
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

    def sh(self, script, stdin=""):
        done = subprocess.run(["sh", "-c", script], input=stdin, text=True, capture_output=True, cwd=self.root,
                              env=self.env, timeout=2 * PATIENCE, check=False)
        assert done.returncode == 0, (script, done.stderr)
        return done.stdout

    def day(self, bug=False, suffix=""):
        new = [(f"u{self.rng.randrange(9)}", self.rng.randrange(1, 99)) for _ in range(40)]
        self.orders += new
        self.sh("spool produce raw -K:", "u0:junk\n" + "".join(f"{user}:{eur}\n" for user, eur in new))
        self.sh(f"export ZEROS={'0' if bug else '00'} NEW={suffix}; {STAGES}")

    def rerun(self, suffix):
        self.day(suffix=suffix)
        sums, rows = collections.Counter(), []
        for user, eur in self.orders:
            sums[user] += eur * 100
            rows.append((f"{user}:{sums[user]}\n",))
        with contextlib.closing(sqlite3.connect(self.root / "shop.db")) as db:
            equal(sorted(db.execute(f"select record from records{suffix}")), sorted(rows))


def test_new_names(root, served=False):
    shop = Shop(root, served)
    shop.day()
    shop.day(bug=True)
    listed = shop.sh("spool topics delete priced --dry-run 2>&1")
    for name in "'total'", "totals.state", "'load'":
        assert name in listed, listed
    shop.rerun("2")
    shop.sh("spool topics delete priced totals totals.state -y")
    shop.rerun("2")


def test_new_names_on_a_cluster(root):
    test_new_names(root, served=True)


def test_a_restore_forgets_the_state_topic(root):
    shop = Shop(root)
    shop.day()
    shop.sh("spool topics backup nightly")
    shop.day(bug=True)
    said = shop.sh("spool topics delete priced totals -y && spool topics restore nightly priced totals 2>&1")
    assert "warning: group 'total' returns to the backup, but its topic 'totals.state'" in said, said


if __name__ == "__main__":
    main(globals())
