#!/usr/bin/env python3
"""Copies of backups, and the standby recipe of spool-backup(7)."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell

MANUAL = (Path(__file__).resolve().parents[3] / "man/spool-backup.7.md").read_text()
RECIPE = re.search(r"```sh\n(exec 9>backup.lock.*?)```", MANUAL, re.S)[1]
# The link breaks after $BYTES bytes.
SSH = """#!/bin/bash
shift
[ -z "$BYTES" ] || exec < <(dd bs=1 count="$BYTES" status=none)
exec sh -c "$*"
"""
LOAD = "produce t in.log --resume state"


def load_more(spool):
    spool.append("in.log", "".join(os.urandom(100).hex() + "\n" for _ in range(1000)))
    spool(LOAD)


def lose_disk(spool):
    shutil.rmtree(spool.folder / "log")
    (spool.folder / "state").unlink()


def continues_exactly(spool):
    load_more(spool)
    assert spool("consume t") == (spool.folder / "in.log").read_text().split()


def test_the_standby_is_always_whole(root):
    spool = Shell(root)
    (spool.folder / "standby").mkdir()
    spool.append("ssh", SSH)
    (spool.folder / "ssh").chmod(0o755)

    def copy(limit=""):
        env = {**os.environ, "PATH": f"{spool.folder}:{Path(SPOOL).parent}:{os.environ['PATH']}", "SPOOL_DIR": "log",
               "BYTES": str(limit), "RSYNC_RSH": "./ssh"}
        return subprocess.run(["sh", "-c", RECIPE], cwd=spool.folder, env=env, stdin=subprocess.DEVNULL,
                              capture_output=True, check=False).returncode

    load_more(spool)
    equal(copy(), 4)
    spool("topics backup backup")
    for limit in 2000, 50000:
        equal(copy(), 0)
        load_more(spool)
        assert copy(limit) != 0
    equal(len(list(spool.folder.glob("standby/gen.*"))), 1)
    lose_disk(spool)
    spool("topics restore standby/current")
    equal(len(spool("consume t")), 2000)
    continues_exactly(spool)


def test_a_copy_of_a_backup_as_the_log_directory(root):
    spool = Shell(root)
    for _ in range(2):
        load_more(spool)
        spool("topics backup backup")
    lose_disk(spool)
    shutil.copytree(spool.folder / "backup", spool.folder / "log")
    spool("topics verify")
    for part in spool.folder.glob(f"log/t-0/{max(spool.folder.glob('log/t-0/*.log')).stem}.*"):
        part.unlink()
    spool("topics verify", 6)
    shutil.copytree(spool.folder / "backup", spool.folder / "log", dirs_exist_ok=True)
    continues_exactly(spool)
    spool("topics trim t -o 2500 -y")
    spool("topics verify")


def test_a_manifest_that_was_copied_before_its_segments(root):
    spool = Shell(root)
    load_more(spool)
    spool("topics backup backup")
    shutil.copytree(spool.folder / "backup", spool.folder / "half")
    load_more(spool)
    spool("topics backup backup")
    shutil.copy(spool.folder / "backup/spool.backup", spool.folder / "half")
    spool("topics backup spare:/backup")
    assert "not on another host" in spool.said
    spool.where = ["-d", "half"]
    spool("topics verify", 6)
    assert "the backup is incomplete" in spool.said


if __name__ == "__main__":
    main(globals())
