#!/usr/bin/env python3
# ctest: slow
"""Frequent backups merge the pieces of a segment into new files, and leave the previous backup's files alone."""

import itertools
import os
import shutil
import signal
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main, spool

CHUNK = b"".join(b"%0699d\n" % n for n in range(100))  # too large to be merged for its size alone


def logs(directory):
    return sorted(Path(directory, "t-0").glob("*.log"))


def log_bytes(directory):
    return b"".join(path.read_bytes() for path in logs(directory))


def contents(directory):
    return {path.name: path.read_bytes() for path in Path(directory, "t-0").glob("0*")}


def grow(root):
    spool(f"{root}/log", "produce", "t", "-z", "none", input=CHUNK)


def back_up(root, status=0):
    spool(f"{root}/log", "topics", "backup", f"{root}/bak", status=status)


def two_pieces(root):
    """Leaves a source whose next backup merges both. Returns the bytes of its log."""
    for chunks in 4, 2:
        for _ in range(chunks):
            grow(root)
        back_up(root)
    equal(len(logs(f"{root}/bak")), 2)
    for _ in range(3):
        grow(root)
    return log_bytes(f"{root}/log")


def damage(path, position):
    """As a disk does, without a new modification time."""
    before = path.stat()
    with open(path, "r+b") as file:
        file.seek(position)
        file.write(b"x")
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def test_few_files(root):
    source, backup, generation = (f"{root}/{name}" for name in ("log", "bak", "generation"))
    spool(source, "topics", "create", "t", "-c", "segment.bytes=1M")
    back_up(root)
    for _ in range(40):
        shutil.copytree(backup, generation, copy_function=os.link)
        before = contents(generation)
        grow(root)
        back_up(root)
        assert contents(generation) == before, "a file of the previous backup has changed"
        shutil.rmtree(generation)
        assert log_bytes(backup) == log_bytes(source)
        *closed, active = logs(source)
        names = [path.name for path in logs(backup)]
        equal(names[:len(closed) + 1], [path.name for path in (*closed, active)])
        assert len(names) - len(closed) <= 4, names
    equal(len(closed), 2)
    spool(backup, "topics", "verify")
    files = [path.stat().st_ino for path in logs(backup)]
    back_up(root)
    equal([path.stat().st_ino for path in logs(backup)], files)


def test_interrupted(root):
    if not shutil.which("strace") or subprocess.call(["strace", "-o", os.devnull, "true"]) != 0:
        print("skipped: strace cannot trace")
        return
    backup, previous, copy = (f"{root}/{name}" for name in ("bak", "previous", "copy"))
    new = two_pieces(root)
    os.rename(backup, previous)
    before, states, seen = contents(previous), {log_bytes(previous): "old", new: "new"}, set()
    environment = os.environ | {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"}
    for calls in "pwrite64", "/^rename":
        for nth in itertools.count(1):
            shutil.copytree(previous, backup, copy_function=os.link)
            status = subprocess.call(
                ["strace", "-f", "-o", os.devnull, "-e", f"trace={calls}", "-e",
                 f"inject={calls}:signal=KILL:when={nth}", SPOOL, "topics", "backup", backup, "-d", f"{root}/log"],
                env=environment)
            assert status in (0, -signal.SIGKILL), status
            spool(copy, "topics", "restore", shutil.copytree(backup, f"{copy}.bak"))
            assert log_bytes(copy) in states, f"a mixture after call {nth} of {calls}"
            back_up(root)
            assert [path.read_bytes() for path in logs(backup)] == [new]
            assert contents(previous) == before, "a file of the previous backup has changed"
            if status != 0:
                seen.add(states[log_bytes(copy)])
            for directory in backup, copy, f"{copy}.bak":
                shutil.rmtree(directory)
            if status == 0:
                break
    equal(seen, {"old", "new"})


def test_damaged_piece(root):
    intact = two_pieces(root)
    damage(logs(f"{root}/bak")[1], 1000)
    back_up(root)
    assert [path.read_bytes() for path in logs(f"{root}/bak")] == [intact]


def test_damaged_source(root):
    """A merge must not replace intact pieces."""
    two_pieces(root)
    damage(logs(f"{root}/log")[0], 1000)
    before = contents(f"{root}/bak")
    back_up(root, status=6)
    assert contents(f"{root}/bak") == before


if __name__ == "__main__":
    main(globals())
