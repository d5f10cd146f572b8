#!/usr/bin/env python3
# ctest: threads slow
"""Transactions that are open: describe shows them, abort ends them, with a server and without. Those
of a server's clients stay open without it, and end when it is back and their time is up."""

import json
import os
import shutil
import signal
import sys
import time

import search_path  # noqa: F401
from harness import Server, batch, equal, main, spool
from raw_producer import Producer, read


def rows(log, *argv):
    return [json.loads(line) for line in
            spool(log, "topics", *argv, "--format", "jsonl").splitlines()]


def open_in(log, topic="t"):
    found = rows(log, "abort", topic, "--dry-run")
    equal([r["open_transactions"] for r in rows(log, "describe", topic)], [len(found)])
    return [(r["start_offset"], r["producer_epoch"], r["transactional_id"], r["state"])
            for r in found]


def begin(server, name, **more):
    p = Producer(server, name)
    equal(p.metadata("t")[1], 0)
    equal(p.init(**more), 0)
    return p


def test_with_a_server(root):
    log = os.path.join(root, "log")
    server = Server(log)
    one, two = begin(server, "one"), begin(server, "two")
    equal(one.produce("t", batch([b"a"])), (0, 0))
    equal(one.write_new("t", [b"b"]), (0, 1))
    equal(two.write_new("t", [b"c"]), (0, 2))
    equal(one.produce("t", batch([b"d"])), (0, 3))
    equal(one.commit_offset_new("g", "t", 1), 0)
    equal(open_in(log), [(1, 0, "one", "Ongoing"), (2, 0, "two", "Ongoing")])
    equal(read(log), [b"a"])
    spool(log, "topics", "abort", "t", status=2)
    spool(log, "topics", "abort", "t", "-y", "--start-offset", "1")
    equal(open_in(log), [(2, 0, "two", "Ongoing")])
    equal(one.end_new(True), 90)  # PRODUCER_FENCED
    equal(two.end_new(True), 0)
    equal(open_in(log), [])
    equal(read(log), [b"a", b"c", b"d"])
    equal(server.end()[0], 0)


def test_start_behind(root):
    """Who starts behind an open transaction waits for its end, as for what is behind it."""
    log = os.path.join(root, "log")
    server = Server(log)
    one = begin(server, "one")
    equal(one.produce("t", batch([b"a", b"b"])), (0, 0))
    equal(one.write_new("t", [b"c"]), (0, 2))
    equal(one.produce("t", batch([b"d"])), (0, 3))
    equal(one.produce("t", batch([b"e", b"f"])), (0, 4))
    spool(log, "reset-offsets", "-g", "g", "-t", "t", "--to-offset", "5", "--execute")
    follow = ("consume", "t", "-f", "--timeout", "500ms")
    for more in (("-o", "3"), ("-o", "5"), ("-g", "g"), ("-g", "h", "-o", "3")):
        equal(spool(log, *follow, *more, status=124), b"")
    follow = (*follow[:-1], "3s")  # long enough to join the group and print
    equal(spool(log, *follow, "-o", "3", "--isolation-level", "read_uncommitted", status=124),
          b"d\ne\nf\n")
    equal(one.end_new(True), 0)
    equal(spool(log, *follow, "-o", "3", status=124), b"d\ne\nf\n")
    equal(spool(log, *follow, "-g", "g", status=124), b"f\n")
    equal(spool(log, *follow, "-g", "h", status=124), b"d\ne\nf\n")
    equal(server.end()[0], 0)


def test_trim(root):
    """What is in an open transaction can be trimmed, too, as without a server."""
    log = os.path.join(root, "log")
    server = Server(log)
    one = begin(server, "one")
    equal(one.produce("t", batch([b"a"])), (0, 0))
    equal(one.write_new("t", [b"b", b"c"]), (0, 1))
    spool(log, "topics", "trim", "t", "-o", "2", "-y")
    equal(spool(log, "topics", "offsets", "t", "--at", "start"), b"t 0 2\n")
    equal(one.committed("t", 2)[:2], (3, 2))
    spool(log, "topics", "trim", "t", "-o", "end", "-y")
    equal(spool(log, "topics", "offsets", "t", "--at", "start"), b"t 0 3\n")
    equal(one.write_new("t", [b"d"]), (0, 3))
    equal(one.committed("t", 3)[:2], (4, 3))
    equal(read(log), [])
    equal(one.end_new(True), 0)
    equal(one.committed("t", 3)[:2], (5, 5))
    equal(read(log), [b"d"])
    equal(server.end()[0], 0)


def test_without(root):
    log = os.path.join(root, "log")
    server = Server(log)
    one, two, three = begin(server, "one"), begin(server, "two"), begin(server, "three", timeout_ms=5000)
    equal(one.write_new("t", [b"a"])[0], 0)
    equal(two.write_new("t", [b"b"])[0], 0)
    equal(three.write_new("t", [b"c"])[0], 0)
    equal(one.produce("t", batch([b"d"]))[0], 0)
    server.end(signal.SIGKILL)
    equal([t[2] for t in open_in(log)], ["one", "two", "three"])
    spool(log, "topics", "abort", "t", "-y", "--start-offset", "0")
    equal([t[2] for t in open_in(log)], ["two", "three"])
    equal(read(log), [])
    spool(log, "topics", "abort", "t", "-y", "--start-offset", "1")
    time.sleep(5)
    equal(read(log), [])
    # The last one is the server's to end.
    server = Server(log)
    end = time.monotonic() + 30
    while read(log) != [b"d"]:
        assert time.monotonic() < end
        time.sleep(0.1)
    equal(open_in(log), [])
    equal(server.end()[0], 0)
    assert b"damage" not in spool(log, "topics", "verify", "--internal")


def test_hanging(root):
    """Of a partition that came from elsewhere nobody knows the transactions."""
    log = os.path.join(root, "log")
    server = Server(log)
    one = begin(server, "one")
    equal(one.write_new("t", [b"a"])[0], 0)
    equal(one.produce("t", batch([b"b"]))[0], 0)
    server.end(signal.SIGKILL)
    copy = os.path.join(root, "copy")
    os.mkdir(copy)
    shutil.copytree(os.path.join(log, "t-0"), os.path.join(copy, "t-0"))
    equal(open_in(copy), [(0, 0, None, "Hanging")])
    server = Server(copy)
    equal(read(copy), [])
    spool(copy, "topics", "abort", "t", "-y")
    equal(read(copy), [b"b"])
    equal(server.end()[0], 0)
    shutil.rmtree(copy)
    os.mkdir(copy)
    shutil.copytree(os.path.join(log, "t-0"), os.path.join(copy, "t-0"))
    spool(copy, "topics", "abort", "t", "-y")
    equal(read(copy), [b"b"])


def test_offsets(root):
    """A group does not wait for offsets that nobody here will ever decide on."""
    log = os.path.join(root, "log")
    server = Server(log)
    one = begin(server, "one")
    equal(one.produce("t", batch([b"a"])), (0, 0))
    equal(one.commit_offset_new("g", "t", 1), 0)
    server.end(signal.SIGKILL)
    begun = time.monotonic()
    equal(spool(log, "consume", "t", "-g", "g"), b"a\n")
    assert time.monotonic() - begun < 30


if __name__ == "__main__":
    sys.exit(main(globals()))
