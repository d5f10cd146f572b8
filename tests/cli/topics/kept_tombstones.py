#!/usr/bin/env python3
"""A topic that is created without -b keeps its tombstones until the topic or its broker sets a limit."""

import json
import struct
import time

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell, each_backend

DAY = 86_400_000
CONTROL, HORIZON = 0x20, 0x40
COMPACTED = "-c cleanup.policy=compact"


def horizons(run, topic, kind=0):
    """The delete horizons of the data batches or of the markers, in days from now."""
    found = []
    for path in sorted((run.folder / "log" / f"{topic}-0").glob("*.log")):
        log = path.read_bytes()
        while log:
            size, attributes, first = struct.unpack_from(">8xi9xh4xq", log)
            if attributes & HORIZON and attributes & CONTROL == kind:
                found.append(round((first - time.time() * 1000) / DAY))
            log = log[12 + size:]
    return found


def limit(run, topic):
    described, = json.loads("".join(run(f"topics describe {topic} -J")))
    return int(described["effective_configs"]["delete.retention.ms"]["value"])


def delete_a_key(run, topic, options=""):
    run(f"produce {topic} -K: {options}", text="ana:1\nbob:1\n")
    run(f"produce {topic} -k bob --tombstone {options}")


def records(run, topic):
    return run(f"consume {topic} -K: --null-marker NULL")


def stop_broker(run):
    if run.server:
        run.server.end()
        run.where = ["-d", "log"]


def test_who_creates_the_topic_decides(root):
    for run in each_backend(root):
        run(f"topics create a b {COMPACTED}")
        run("produce c --config-topic cleanup.policy=compact -K:", text="cy:1\n")
        run("replay c --speed max --to-topic d")
        for topic in "abcd":
            delete_a_key(run, topic)
            equal(limit(run, topic), DAY if run.remote else 2**63 - 1)
        assert "delete.retention.ms" not in "".join(run("topics describe a b c d"))
        stop_broker(run)
        run("topics compact a b c d")
        equal([horizons(run, topic) for topic in "abcd"], [[1] if run.remote else []] * 4)


def test_a_later_limit_removes_them(root):
    run = Shell(root)
    run(f"topics create t {COMPACTED}")
    for _ in range(2):
        delete_a_key(run, "t")
        for _ in range(2):
            run("topics compact t")
        run("topics alter t -c delete.retention.ms=0", 2)
        assert "deleting 1 record" in run.said, run.said
        run("topics alter t -c delete.retention.ms=0 -y")
        for left in ["ana:1", "bob:NULL"], ["ana:1"]:
            run("topics compact t")
            equal(records(run, "t"), left)
        run("topics alter t --delete-config delete.retention.ms")
        equal(limit(run, "t"), 2**63 - 1)


def test_a_brokers_limit_applies(root):
    run = Shell(root, served=True, local=True,
                broker=("-c", "log.cleaner.delete.retention.ms=172800000", "-c", "log.cleaner.backoff.ms=20"))
    run(f"topics create t {COMPACTED} -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
    equal(limit(run, "t"), 2 * DAY)
    delete_a_key(run, "t")

    def is_stamped():
        run("produce t -k cy --value 1")
        return records(run, "t").count("bob:1") == 0

    eventually("a compaction", is_stamped)
    stop_broker(run)
    equal(horizons(run, "t"), [2])


def test_markers_and_own_topics_keep_a_day(root):
    run = Shell(root)
    run(f"topics create t {COMPACTED}")
    for _ in range(2):
        delete_a_key(run, "t", "--transaction")
    for _ in range(2):
        run("topics compact t")
    equal((horizons(run, "t"), set(horizons(run, "t", CONTROL))), ([], {1}))
    run("consume t -g g --name job -J --state memory --to out --exec true")
    equal([limit(run, topic) for topic in ("memory", "spool-status", "__consumer_offsets", "out")],
          [DAY, DAY, DAY, 2**63 - 1])


def test_backups_keep_the_default_and_clusters_do_not_get_it(root):
    run = Shell(root)
    run(f"topics create t {COMPACTED}")
    delete_a_key(run, "t")
    run("topics backup saved")
    run("topics delete t -y")
    run("topics restore saved t")
    equal(limit(run, "t"), 2**63 - 1)
    cluster = Server(f"{root}/cluster")
    run(f"replay t --speed max --to-bootstrap-server {cluster.address}")
    run.where = ["-b", cluster.address]
    equal(limit(run, "t"), DAY)


if __name__ == "__main__":
    main(globals())
