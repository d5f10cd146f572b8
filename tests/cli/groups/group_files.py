#!/usr/bin/env python3
# ctest: slow
"""The files of groups and jobs do not pile up, and histories do not burden a backup."""

import os
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from checksums import crc32c
from harness import SPOOL, equal, main
from shell import Shell, each_backend

DAY = 86400


def files(run):
    return {path for kind in ("undo.????????*", "history.*", "kept.*") for path in run.folder.rglob(f"spool.{kind}")}


def age(paths, days):
    """Makes the files, and the moves in them, older."""
    for path in paths:
        if "history" in path.name:
            head, *lines = path.read_text().splitlines()
            for index, line in enumerate(lines):
                words = line.split(" ")[1:]
                if words[1] == "move":
                    words[2] = str(int(words[2]) - days * DAY * 1000)
                covered = " ".join(words)
                lines[index] = f"{crc32c(covered.encode()):08x} {covered}"
            path.write_text("\n".join([head, *lines, ""]))
        os.utime(path, (time.time() - days * DAY,) * 2)


def deleted(run, group, then=""):
    """Returns the files of a group that was deleted with a kept job."""
    others = files(run)
    # The job of record 1 fails once that of record 2 is in the job log.
    job = f"read n; [ $n != 1 ] || {{ until [ -s {group}.jobs ]; do sleep 0.02; done; exit 127; }}"
    run(f"consume t -g {group} -c 1 --to {group}.out")
    run(f"consume t -g {group} -j 2 --joblog {group}.jobs --to {group}.out --exec '{job}'", None)
    run(f"groups delete {group}")
    if then:
        run(then)
    return files(run) - others


def test_a_deletion_removes_the_files_of_old_deletions(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/True/state"
    for run in each_backend(root):
        run("produce t", text="0\n1\n2\n")
        groups = {"old": deleted(run, "old"), "recent": deleted(run, "recent"),
                  "back": deleted(run, "back", "consume t -g back -c 1"),
                  "emptied": deleted(run, "emptied", "reset-offsets -g emptied --undo -y"),
                  "pending": deleted(run, "pending")}
        run("groups delete-offsets emptied -t t")
        for group, paths in groups.items():
            age(paths, 29 if group == "recent" else 31)
        for group, days in ("old", 31), ("pending", 0):
            (point,) = (path for path in groups[group] if "undo" in path.name)
            pending = Path(f"{point}.new")
            pending.write_bytes(point.read_bytes())
            age([pending], days)
            groups[group].add(pending)
        equal(sorted(path.name.split(".")[1] for path in groups["old"]), ["history", "kept", "undo", "undo"])
        before = files(run)
        run("consume t -g today")
        run("groups delete today")
        equal((before - files(run), run.said), (groups["old"], ""))
        run("reset-offsets -g recent --undo -y")
        equal(run("groups export recent"), ["t,0,1"])


def bytes_read():
    """By this process and its finished children."""
    return int(Path("/proc/self/io").read_text().split()[1])


def test_a_backup_reads_each_history_once(root):
    run = Shell(root)
    run("produce t", text="0\n1\n2\n")
    for group in "abcd":
        run(f"consume t -g {group} -o 1 -c 1")
    size = 2 << 20
    histories = sorted(run.folder.glob("log/spool.history.*"))
    for path in histories[1:]:
        with path.open("ab") as file:
            file.write(bytes(size) + b"\n")
    run("topics backup backup")
    copies = [run.folder / "backup" / path.name for path in histories]
    inodes, before = [copy.stat().st_ino for copy in copies], bytes_read()
    run("topics backup backup")
    assert bytes_read() - before < 2 * 3 * size
    equal([copy.stat().st_ino for copy in copies], inodes)


def test_a_backup_follows_the_histories(root):
    run = Shell(root)

    def histories(folder):
        return {path.name: path.read_bytes() for path in run.folder.glob(f"{folder}/spool.history.*")}

    def restore(folder):
        return subprocess.run([SPOOL, "topics", "restore", "backup", "-d", folder], cwd=run.folder, text=True,
                              capture_output=True, check=True).stderr

    run("produce t", text="0\n1\n2\n")
    for group in "abcd":
        run(f"consume t -g {group} -o 1 -c 1")
    run("topics backup backup")
    removed, lost, torn, _ = histories("log")
    (run.folder / "log" / removed).unlink()
    (run.folder / "backup" / lost).unlink()
    os.truncate(run.folder / "backup" / torn, 20)
    assert "history of a group is not restored" in restore("partial")
    run("topics backup backup")
    assert lost in run.said, run.said
    equal(histories("backup"), histories("log"))
    for group in "abcd":
        run(f"consume t -g {group}")
    run("topics backup backup")
    assert "warning" not in restore("whole")
    equal(histories("whole"), histories("log"))


def test_a_commit_count_goes_with_the_last_target(root):
    run = Shell(root)
    run.append("in", "1\n2\n")
    run("produce other in --resume other.state --transaction")
    others = set(run.folder.glob("log/spool.commits-*"))
    run("produce t in --resume state --transaction --exec 'grep 1' --dead-letter dead", None)
    (count,) = set(run.folder.glob("log/spool.commits-*")) - others
    run("topics delete t -y")
    assert count.exists()
    run("topics delete dead -y")
    equal((len(others), set(run.folder.glob("log/spool.commits-*"))), (1, others))


if __name__ == "__main__":
    main(globals())
