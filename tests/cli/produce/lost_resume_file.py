#!/usr/bin/env python3
"""A job whose resume file is missing, or is a copy, does not store its input again by accident."""

import os
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell

LOAD = "produce t in --resume state"


def test_the_own_checkpoint(root):
    run = Shell(root)
    run.append("rows.sh", "awk -v c=\"${SPOOL_CURSOR:-0}\" '$1 > c' in")
    jobs = {"file": "produce file in {}", "piped": "produce piped in --pipe cat {}",
            "whole": "produce whole in --transaction {}", "rows": "produce rows --cursor-from . {} -- sh rows.sh",
            "copy": "replay file --to-topic copy --speed max {}"}
    for served in False, True:
        if served:
            Server(run.folder / "log")
        for name, job in jobs.items():
            state = run.folder / name
            if not served:
                (run.folder / "in").write_text("1\n2\n")
                run(job.format(f"--resume {name}"))
            before = run(f"consume {name}")
            state.write_text("") if served else state.unlink()
            run(job.format(f"--resume {name}"), 4)
            assert "--skip-doubtful" in run.said and "--resend-doubtful" in run.said, run.said
            run(job.format(f"--resume {name} --skip-doubtful"))
            run(job.format(f"--resume {name}"))
            equal((name, run.said, run(f"consume {name}")), (name, "", before))
    run.append("in", "3\n")
    (run.folder / "file").unlink()
    run("produce file in --resume file --skip-doubtful")
    equal(run("consume file"), list("123"))
    (run.folder / "file").unlink()
    run("produce file in --resume file --resend-doubtful")
    equal(run("consume file"), list("123123"))


def test_skip_doubtful_uses_a_restored_checkpoint(root):
    run = Shell(root)
    run.append("in", "1\n")
    run(LOAD)
    run("topics backup saved")
    shutil.rmtree(run.folder / "log")
    (run.folder / "state").unlink()
    run("topics restore saved")
    run.append("in", "2\n")
    run(f"{LOAD} --skip-doubtful")
    equal(run("consume t"), ["1", "2"])


def test_copies_moves_and_links(root):
    for run in Shell(root), Shell(root, served=True):
        def load(path, status=0, run=run):
            run.append("in", "x\n")
            run(f"produce t in --resume '{path}'", status)
            return run.said

        os.chdir(run.folder)
        load("a b")
        shutil.copy2("a b", "copy")
        assert f"is a copy of '{run.folder}/a b'" in load("copy", 4) and "removing the original" in run.said, run.said
        os.unlink("a b")
        equal(load("copy"), "")
        # The file now has its new path, even after a run that has stored nothing.
        os.rename("copy", "moved")
        run("produce t in --resume moved")
        shutil.copy("moved", "copy")
        load("copy", 4)
        os.symlink("moved", "link")
        os.symlink(".", "folder")
        for path in "link", "moved", "folder/moved", "moved":
            equal(load(path), "")
        os.link("moved", "hard")
        equal(load("hard"), "")
        # Another job at the saved path is no original.
        os.rename("hard", "last")
        run("produce other in --resume hard")
        equal(load("last"), "")
        equal(run("consume t"), Path("in").read_text(encoding="utf-8").split())


def test_a_copy_after_a_restore(root):
    run = Shell(root)
    run.append("in", "1\n")
    run(LOAD)
    run("topics backup saved")
    run.append("in", "2\n")
    run(LOAD)
    shutil.rmtree(run.folder / "log")
    for directory, status in ("log", 4), ("drill", 0):
        run.where = ["-d", directory]
        run("topics restore saved")
        shutil.copy(run.folder / "state", run.folder / "copy")
        for _ in range(2):
            run("produce t in --resume copy", status)
    equal(run("consume t"), ["1", "2"])


if __name__ == "__main__":
    main(globals())
