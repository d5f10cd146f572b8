#!/usr/bin/env python3
# ctest: slow
"""A deleted topic's objects stay for a week, in which a backup or the store restores the topic."""

import json
import re
import shlex
import shutil
import subprocess

import search_path  # noqa: F401
from tiered import SPOOL, TIERED, Directory, end_the_week, files_in, lines, marked_deleted, run_tests


def backed_up(root, *configs):
    """Offsets 0 to 299 in three remote segments, and 300 to 309 in the local one."""
    log = Directory(root / "log").create(f"file://{root}/store", *configs).add_segments(0, 3)
    log.run("produce", "t", "-p", 0, stdin=lines(300, 310))
    log.run("topics", "backup", root / "nightly")
    return log


def upload_after(root, days):
    """Another directory uses the store, so many days after the deletions."""
    end_the_week(root / "store", days)
    shutil.rmtree(root / "other", ignore_errors=True)
    Directory(root / "other").create(f"file://{root}/store", topic="u").add_segments(0, 1, topic="u")


def objects(root):
    return [key for key in files_in(root / "store") if "/t/" in key]


def test_objects_go_after_a_week(root):
    log = backed_up(root)
    before = objects(root)
    log.run("topics", "delete", "t", "-y")
    upload_after(root, 6)
    log.run("topics", "restore", root / "nightly", "--dry-run")
    assert set(before) < set(objects(root))
    end_the_week(root / "store", 1)
    Directory(root / "other").run("topics", "delete", "u", "-y")
    assert not objects(root)
    failed = log.call("topics", "restore", root / "nightly")
    assert failed.returncode == 6 and "no longer has any" in failed.stderr, failed
    subprocess.run([SPOOL, *shlex.split(re.search("run: spool (.*)", failed.stderr)[1])], check=True)
    assert log.run("consume", "t") == lines(300, 310)


def test_objects_are_erased_as_the_manual_says(root):
    log = backed_up(root)
    topic_id = json.loads(log.run("topics", "describe", "t", "-J"))[0]["topic_id"]
    log.run("topics", "delete", "t", "-y")
    subprocess.run(f"rm -r {root}/store/*/t/{topic_id}", shell=True, check=True)
    assert all(key.startswith("spool.deleted/") for key in objects(root))
    upload_after(root, 7)
    assert not objects(root)


def test_the_saved_form_of_a_deletion(root):
    log = backed_up(root)
    [prefix] = {"/".join(key.split("/")[:3]) for key in objects(root)}
    shutil.rmtree(log.path)
    marker = root / "store/spool.deleted" / prefix / "1700000000000"
    marker.parent.mkdir(parents=True)
    marker.write_text("\n")
    upload_after(root, 0)
    assert not objects(root)


def test_restore_cancels_the_deletion(root):
    log = backed_up(root)
    for target in log, Directory(root / "elsewhere"):
        log.run("topics", "delete", "t", "-y")
        assert "warning" not in target.call("topics", "restore", root / "nightly").stderr
        upload_after(root, 7)
        assert target.run("consume", "t") == lines(0, 310)


def test_uploads_after_the_backup(root):
    log = backed_up(root, "-p", 2)
    log.run("produce", "t", "-p", 1, stdin="later\n")
    log.run("topics", "offload", "t", "-p", 1, "--roll")
    log.run("topics", "delete", "t", "-y")
    log.run("topics", "restore", root / "nightly")
    log.run("produce", "t", "-p", 1, stdin="again\n")
    log.run("topics", "offload", "--roll")
    upload_after(root, 7)
    assert log.run("consume", "t", "-p", 0) == lines(0, 310) and log.run("consume", "t", "-p", 1) == "again\n"


def test_oldest_objects_are_gone(root):
    log = backed_up(root)
    log.run("topics", "trim", "t", "-o", 150, "-y")
    log.run("topics", "delete", "t", "-y")
    for flags in ["--dry-run"], []:
        done = log.call("topics", "restore", root / "nightly", *flags)
        assert done.returncode == 0 and "t-0: offsets 0 to 99 are no longer" in done.stderr, done
    log.run("topics", "offload", "--roll")
    upload_after(root, 7)
    assert log.run("consume", "t") == lines(100, 310)
    log.run("topics", "verify")


def test_other_objects_are_gone(root):
    log = backed_up(root)
    segments = log.manifest()
    log.run("topics", "delete", "t", "-y")
    for base, end, folder in segments[1:]:
        (root / "store" / folder).rename(root / "aside")
        log.fails(6, f"lacks offsets {base} to {end - 1} of t-0", "topics", "restore", root / "nightly")
        (root / "aside").rename(root / "store" / folder)
    (root / "store").rename(root / "moved")
    log.fails(7, f"{root}/store", "topics", "restore", root / "nightly")
    assert marked_deleted(files_in(root / "moved")) and not log.run("topics", "list")
    log.run("topics", "tier", f"file://{root}/moved")
    log.run("topics", "restore", root / "nightly")
    assert log.run("consume", "t") == lines(0, 310)


def test_backup_has_the_records_itself(root):
    log = backed_up(root, "-c", "local.retention.bytes=-2")
    log.run("topics", "delete", "t", "-y")
    upload_after(root, 7)
    log.run("topics", "restore", root / "nightly")
    log.run("topics", "alter", "t", "-c", "local.retention.bytes=0", "-y")
    log.run("topics", "offload")
    assert log.local_segments() == [300] and log.run("consume", "t") == lines(0, 310)


def test_restore_from_the_store(root):
    log, url = backed_up(root), f"file://{root}/store"
    log.run("topics", "create", "live", *TIERED)
    log.add_segments(0, 1, topic="live").run("topics", "delete", "t", "-y")
    new = Directory(root / "new")
    assert "deleted topic 't'" in new.call("topics", "restore", url).stderr and new.run("topics", "list") == "live\n"
    new.run("topics", "restore", url, "t")
    upload_after(root, 7)
    assert new.run("consume", "t") == lines(0, 300)


def test_a_later_history_that_was_deleted_is_named(root):
    backed_up(root)
    copy, url = Directory(root / "copy"), f"file://{root}/store"
    copy.run("topics", "restore", root / "nightly")
    copy.add_segments(310, 1).run("topics", "delete", "t", "-y")
    said = Directory(root / "new").call("topics", "restore", url, "t").stderr
    assert "which has not deleted it" in said, said
    later = Directory(root / "later")
    later.run("topics", "restore", url, "t", "--owner", re.search(r"--owner can select (\S+),", said)[1])
    assert later.run("consume", "t") == lines(0, 410)


if __name__ == "__main__":
    run_tests(globals())
