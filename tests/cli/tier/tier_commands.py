#!/usr/bin/env python3
# ctest: slow long sample
"""Tiered storage without a broker, on a file:// store: settings, readers, retention, copies and damage."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from tiered import TIERED, Directory, all_deleted, end_the_week, files_in, lines, marked_deleted, run_tests, until


def offloaded(root, *configs):
    """Offsets 0 to 299 in three remote segments, and 300 to 309 in the local one."""
    log = Directory(root / "log").create(f"file://{root}/store", *configs).add_segments(0, 3)
    log.run("produce", "t", "-p", 0, stdin=lines(300, 310))
    assert log.local_segments() == [300]
    return log


def test_settings(root):
    log = Directory(root / "log")
    log.fails(2, "has no store", "topics", "create", "t", *TIERED)
    log.fails(3, "has no store", "topics", "tier")
    for url in "http://bucket", "file://relative", "s3://", "s3://bucket/../x":
        log.fails(2, "spool: ", "topics", "tier", url)
    log.fails(7, f"{root}/no/store", "topics", "tier", f"file://{root}/no/store")
    log.create(f"file://{root}/store/")
    assert log.run("topics", "tier") == f"file://{root}/store\n"
    log.fails(2, "compacted", "topics", "create", "c", *TIERED, "-c", "cleanup.policy=compact,delete")
    log.fails(2, "compacted", "topics", "alter", "t", "-c", "cleanup.policy=compact")
    log.fails(2, "keeps more than", "topics", "alter", "t", "-c", "retention.ms=1h", "-c", "local.retention.ms=2h")
    log.fails(2, "remote.log.delete.on.disable", "topics", "alter", "t", "-c", "remote.storage.enable=false")
    log.fails(2, "remote.log.delete.on.disable", "topics", "alter", "t", "--delete-config", "remote.storage.enable")
    log.run("topics", "create", "plain")
    log.fails(4, "is not tiered", "topics", "offload", "plain")
    assert '"remote_' not in log.run("topics", "describe", "plain", "--format", "json")

    log.add_segments(0, 1)
    log.fails(7, "already offloaded", "topics", "tier", f"file://{root}/moved")
    (root / "store").rename(root / "moved")
    log.run("topics", "tier", f"file://{root}/moved")
    assert log.run("consume", "t") == lines(0, 100)


def test_segments_are_uploaded_unchanged(root):
    log = Directory(root / "log").create(f"file://{root}/store", "-c", "local.retention.bytes=-2")
    log.run("produce", "t", "--batch-bytes", 1000, stdin=lines(0, 3000, 1000))
    log.run("topics", "offload")
    stored = {Path(key).name: data for key, data in files_in(root / "store").items()}
    closed = log.local_segments()[:-1]
    assert len(closed) >= 2
    for name in (f"{base:020}{suffix}" for base in closed for suffix in (".log", ".index", ".timeindex")):
        assert stored[name] == (log.path / "t-0" / name).read_bytes(), name
    described = log.describe()
    assert described["remote_bytes"] == sum(len(data) for name, data in stored.items() if name.endswith(".log"))
    assert described["local_bytes"] > described["remote_bytes"] and described["local_start_offset"] == 0


def test_readers_see_one_log(root):
    log = offloaded(root)
    assert log.run("consume", "t") == lines(0, 310)
    assert log.run("consume", "t", "-o", 150, "-c", 100) == lines(150, 250)
    assert log.run("consume", "t", "-n", 120) == lines(190, 310)
    assert log.run("consume", "t", "--from", "1970-01-01T00:02:30Z", "-c", 1) == "150\n"
    assert log.run("topics", "offsets", "t", "--at", "start") == "t 0 0\n"
    assert log.run("consume", "t", "-g", "g", "-c", 120) + log.run("consume", "t", "-g", "g") == lines(0, 310)
    log.run("reset-offsets", "-g", "g", "-t", "t", "--to-datetime", "1970-01-01T00:00:42Z", "--execute")
    assert log.run("consume", "t", "-g", "g", "-c", 1) == "42\n"
    log.run("replay", "t", "--to-topic", "copy", "--speed", "max")
    assert log.run("consume", "copy") == lines(0, 310)
    assert "310 records" in log.call("topics", "verify", "t", "-v").stderr
    described = log.describe()
    assert (described["start_offset"], described["local_start_offset"]) == (0, 300)
    assert "REMOTE-BYTES" in log.run("topics", "describe", "t")


def test_producers_offload_in_the_background(root):
    log = Directory(root / "log").create(f"file://{root}/store")
    log.run("produce", "t", stdin="first\n")
    with log.start("consume", "t", "-f", "-c", 8001, stdout=subprocess.PIPE) as lagging:
        assert lagging.stdout.readline() == "first\n"
        log.run("produce", "t", stdin=lines(0, 8000, 1000))
        until("one local segment", lambda: len(log.local_segments()) == 1)
        assert lagging.stdout.read() == lines(0, 8000, 1000)
    assert len(log.manifest()) >= 7
    log.run("topics", "offload")
    log.check_objects(files_in(root / "store"))


def test_retention_trim_and_delete(root):
    log = offloaded(root)
    folder = root / "store" / log.manifest()[0][2]
    strangers = [folder / "notes.txt", folder.parent / "manifest-copy", root / "store" / "other"]
    for path in strangers:
        path.write_text("not spool's")

    def own():
        return [key for key in files_in(root / "store") if root / "store" / key not in strangers]

    log.run("topics", "trim", "t", "-o", 150, "-y")
    assert log.run("consume", "t") == lines(150, 310)
    assert [base for base, _, _ in log.manifest()] == [100, 200]
    log.check_objects(own())
    log.run("topics", "alter", "t", "-c", "retention.bytes=500", "-y")
    log.run("topics", "compact", "t")
    assert log.run("consume", "t") == lines(200, 310)
    log.check_objects(own())
    log.run("topics", "alter", "t", "-c", "retention.ms=1d", "-y")
    log.run("topics", "compact", "t")
    assert log.run("consume", "t") == lines(300, 310) and log.manifest() == []
    log.run("topics", "offload", "--roll")
    log.run("topics", "trim", "t", "-o", "end", "-y")
    assert log.run("consume", "t") == "" and log.describe()["start_offset"] == 310
    log.check_objects(own())
    log.run("topics", "delete", "t", "-y")
    end_the_week(root / "store")
    log.create(f"file://{root}/store").add_segments(0, 1).check_objects(own())
    assert all(path.exists() for path in strangers)


def test_local_retention_by_time(root):
    log = Directory(root / "log").create(f"file://{root}/store", "-c", "local.retention.bytes=-2",
                                         "-c", "local.retention.ms=1h")
    log.add_segments(0, 1)
    log.run("produce", "t", stdin="new\n")
    log.run("topics", "offload", "--roll")
    assert log.local_segments() == [100, 101] and len(log.manifest()) == 2


def test_future_timestamp_does_not_pin_local_segments(root):
    log = Directory(root / "log").create(f"file://{root}/store", "-c", "local.retention.bytes=-2",
                                         "-c", "local.retention.ms=1h")
    for end in 1, 2:
        log.run("produce", "t", "-F", r"%T %v\n", stdin="4102444800000 future\n")
        if end == 1:
            os.utime(log.path / "t-0" / f"{0:020}.log", (1, 1))
        log.run("topics", "offload", "--roll")
    assert log.local_segments() == [1, 2] and log.run("consume", "t") == "future\n" * 2
    log.run("produce", "t", "-F", r"%T %v\n", stdin="4102444800000 future\n")
    os.utime(log.path / "t-0" / f"{2:020}.log", (1, 1))
    log.run("topics", "compact", "t", "-q")
    assert log.local_segments()[-1] == 3, "an idle active segment rolls"


def test_backlog_is_committed_in_groups(root):
    log = Directory(root / "log").create(f"file://{root}/store", "-c", "remote.log.copy.disable=true",
                                         "-c", "segment.ms=1000")
    log.run("produce", "t", "-F", r"%T %v\n", "--batch-bytes", 1, stdin="".join(f"{n}0000 {n}\n" for n in range(101)))
    assert len(log.local_segments()) == 101
    damaged = log.path / "t-0" / f"{90:020}.log"
    good = damaged.read_bytes()
    damaged.write_bytes(good[:-1] + b"?")
    log.call("topics", "alter", "t", "-c", "remote.log.copy.disable=false")
    log.fails(6, "topics repair t", "topics", "offload")
    assert len(log.manifest()) == 90 and log.local_segments()[0] == 90
    damaged.write_bytes(good)
    log.run("topics", "offload")
    revisions = {folder.rpartition("/")[2].partition("-")[0] for _, _, folder in log.manifest()}
    assert len(revisions) <= 6 and log.local_segments() == [100] and log.run("consume", "t") == lines(0, 101)
    log.check_objects(files_in(root / "store"))


def test_turning_it_off(root):
    log = offloaded(root)
    log.run("topics", "alter", "t", "-c", "remote.log.copy.disable=true")
    log.run("topics", "offload", "--roll")
    assert log.local_segments() == [300, 310] and log.run("consume", "t") == lines(0, 310)
    log.run("topics", "alter", "t", "-c", "remote.storage.enable=false",
            "-c", "remote.log.delete.on.disable=true", "-y")
    assert log.run("consume", "t") == lines(300, 310) and log.manifest() == []
    log.check_objects(files_in(root / "store"))


def test_store_down(root):
    log = offloaded(root)
    log.run("consume", "t", "-g", "g", "-c", 5)
    (root / "store").rename(root / "unmounted")
    (root / "store").mkdir()
    log.run("produce", "t", stdin=lines(310, 320))
    log.fails(7, f"{root}/store", "topics", "offload", "--roll")
    assert log.local_segments() == [300, 320] and not files_in(root / "store")
    assert log.run("consume", "t", "-n", 20) == lines(300, 320)
    for argv in (["consume", "t"], ["consume", "t", "-g", "g"], ["consume", "t", "-n", 21], ["topics", "verify"],
                 ["consume", "t", "--skip-damaged"], ["topics", "offsets", "t", "--at", "1970-01-01T00:02:30Z"]):
        assert log.fails(7, f"{root}/store", *argv) == ""
    log.fails(7, "objects remain", "topics", "trim", "t", "-o", 3, "-y")
    (root / "unmounted").rename(root / "store")
    assert log.run("consume", "t", "-g", "g") == lines(5, 320)

    (root / "store").rename(root / "unmounted")
    log.fails(7, "objects remain", "topics", "delete", "t", "-y")
    (root / "unmounted").rename(root / "store")
    log.run("topics", "offload")
    assert all_deleted(files_in(root / "store"))


def test_damaged_objects(root):
    log = offloaded(root)
    path = next((root / "store" / log.manifest()[1][2]).glob("*.log"))
    good = path.read_bytes()
    for damaged in None, b"", good[:-1], good[:200] + b"?" + good[201:], bytes(len(good)):
        path.unlink() if damaged is None else path.write_bytes(damaged)
        assert log.fails(6, path.name, "consume", "t") == lines(0, 100)
        log.fails(6, path.name, "consume", "t", "--from", "1970-01-01T00:02:30Z")
        log.fails(6, path.name, "consume", "t", "-n", 150)
        assert log.fails(6, path.name, "consume", "t", "--skip-damaged") == lines(0, 100) + lines(200, 310)
        assert path.name in log.fails(6, "damaged in 1 place", "topics", "verify")
        log.fails(6, path.name, "consume", "t", "-g", "g")
    path.write_bytes(good)
    assert log.run("consume", "t", "-g", "g") == lines(100, 310)


def test_damaged_segment_is_not_uploaded(root):
    log = offloaded(root)
    log.run("produce", "t", stdin="more\n")
    with open(log.path / "t-0" / f"{300:020}.log", "r+b") as segment:
        segment.seek(70)
        segment.write(b"?")
    log.fails(6, "topics repair t", "topics", "offload", "--roll")
    assert log.local_segments() == [300, 311]
    log.run("topics", "repair", "-y")
    log.run("topics", "offload")
    assert log.run("consume", "t") == lines(0, 300) + "more\n" and log.local_segments() == [311]


def test_lost_manifest(root):
    log = offloaded(root)
    manifest = log.path / "t-0" / "spool.remote"
    before = files_in(root / "store")
    for damage in manifest.unlink, lambda: manifest.write_text(manifest.read_text().replace("200", "201", 1)):
        damage()
        log.fails(6, "topics repair t", "consume", "t")
        log.fails(6, "topics repair t", "topics", "offload")
        log.fails(6, "damaged", "topics", "verify")
        log.run("topics", "repair", "-y")
        assert log.run("consume", "t") == lines(0, 310) and files_in(root / "store") == before


def test_restore(root):
    log, url = offloaded(root, "-p", 3), f"file://{root}/store"
    log.run("topics", "trim", "t", "-p", 0, "-o", 10, "-y")
    new = Directory(root / "new")
    new.fails(3, "no offloaded topic 'u'", "topics", "restore", url, "u")
    plan = json.loads(new.run("topics", "restore", url, "--dry-run", "--format", "json"))
    assert [(row["start_offset"], row["end_offset"]) for row in plan] == [(10, 300)] and not new.path.exists()
    for _ in range(2):
        new.run("topics", "restore", url)
    assert new.run("consume", "t") == lines(10, 300)
    assert all(new.describe()[column] == log.describe()[column] for column in ("topic_id", "configs"))
    new.run("produce", "t", "-p", 2, stdin="elsewhere\n")
    new.add_segments(300, 1).run("topics", "verify")
    again = Directory(root / "again")
    assert "several directories" in again.call("topics", "restore", url).stderr
    assert again.run("consume", "t", "-p", 0) == lines(10, 400) and again.run("consume", "t", "-p", 2) == "elsewhere\n"
    original = Directory(root / "original")
    original.run("topics", "restore", url, "--owner", plan[0]["owner"], "--take-over")
    assert original.run("consume", "t", "-p", 0) == lines(10, 300)
    original.run("topics", "delete", "t", "-y")
    assert [prefix.partition("/")[0] for prefix in marked_deleted(files_in(root / "store"))] == [plan[0]["owner"]]
    original.run("topics", "create", "t")
    original.fails(4, "already exists", "topics", "restore", url)


def test_restore_drill(root):
    log, url = offloaded(root), f"file://{root}/store"
    drill = Directory(root / "drill")
    drill.run("topics", "restore", url)
    log.run("topics", "offload", "--roll")
    again = drill.call("topics", "restore", url, "--format", "json")
    assert json.loads(again.stdout)[0]["end_offset"] == 300 and "lacks the newer records" in again.stderr
    shutil.copytree(drill.path, root / "lost")
    (root / "lost" / "t-0" / "spool.remote").unlink()
    Directory(root / "lost").fails(6, "spool.remote", "consume", "t")
    drill.run("topics", "offload")
    real = Directory(root / "real")
    real.run("topics", "restore", url)
    assert real.run("consume", "t") == lines(0, 310)


def test_replay_to_a_directory_without_a_store(root):
    log = offloaded(root)
    for name, flags in ("verbatim", ["--verbatim"]), ("plain", ["--speed", "max"]):
        log.run("replay", "t", "--to-dir", root / name, *flags)
        assert Directory(root / name).run("consume", "t") == lines(0, 310)


def test_copies_leave_the_original_alone(root):
    log = offloaded(root)
    before = files_in(root / "store")
    Directory(root / "restored").run("topics", "restore", f"file://{root}/store")
    for name in "copied", "deleted":
        shutil.copytree(log.path, root / name)
    Directory(root / "deleted").run("topics", "delete", "t", "-y")
    for copy in Directory(root / "restored"), Directory(root / "copied"):
        copy.add_segments(500, 1).run("topics", "trim", "t", "-o", 350, "-y")
        assert copy.run("consume", "t", "-n", 1) == "599\n"
        assert before.items() <= files_in(root / "store").items()
        copy.run("topics", "delete", "t", "-y")
    end_the_week(root / "store")
    copy.run("topics", "create", "u", *TIERED)
    copy.add_segments(0, 1, topic="u")
    assert {key: data for key, data in files_in(root / "store").items() if "/u/" not in key} == before
    assert log.run("consume", "t") == lines(0, 310)


def test_old_backup_in_the_same_directory(root):
    log = offloaded(root)
    shutil.copytree(log.path / "t-0", root / "backup")
    log.add_segments(310, 2)
    before = files_in(root / "store")
    shutil.rmtree(log.path / "t-0")
    shutil.copytree(root / "backup", log.path / "t-0")
    log.add_segments(700, 4).run("topics", "trim", "t", "-o", "end", "-y")
    assert before.items() <= files_in(root / "store").items()


if __name__ == "__main__":
    run_tests(globals())
