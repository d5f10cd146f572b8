#!/usr/bin/env python3
# ctest: long slow
"""A copy is compared before it joins the ISR, and a log is replaced only once the replacement is on disk."""

import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, eventually
from nodes import PATIENT, delete_segment, nodes, numbered, run_tests
from replica_cluster import NODES


def become_copy(cluster, node):
    stamp = Path(cluster.directory(node), "spool.stamp")
    Path(shutil.copy(stamp, cluster.root)).replace(stamp)


def lose_a_segment(cluster, node, topic):
    """Leaves no local evidence, as when an older backup is unpacked over a merged segment."""
    delete_segment(cluster.segments(node, topic)[2])
    Path(cluster.directory(node), f"{topic}-0", "spool.segments").unlink(missing_ok=True)


def in_sync(cluster, node):
    return cluster.get(cluster.health[node], "/in-sync")


def damage_end(path):
    """Keeps the leader from sending the segment's last batch. Returns the intact bytes."""
    intact = path.read_bytes()
    with open(path, "r+b") as segment:
        segment.write(intact[:-1] + bytes([intact[-1] ^ 1]))
    return intact


def test_a_copy_is_compared_before_it_joins_the_isr():
    with nodes(*PATIENT, "-c", "log.cleaner.enable=false") as cluster:
        cluster.fill("t", [1, 3], "cleanup.policy=compact", produce=("-K:",))
        cluster.fill("plain", [1, 2, 3])
        cluster.fill("whole", [1, 2, 3], "cleanup.policy=compact", produce=("-K:",))
        cluster.stop(3)
        for topic in ("t", "plain"):
            lose_a_segment(cluster, 3, topic)
        become_copy(cluster, 3)
        before = cluster.log_bytes(3, "t")
        only_copy = cluster.segments(1, "t")[2]
        intact = damage_end(only_copy)
        cluster.start(3)
        cluster.wait_log("no replica has an intact copy", 1)  # it does not copy the hole
        cluster.restart(3)
        eventually("the others", lambda: in_sync(cluster, 3) == (503, "node 3 is out of sync or damaged in t-0\n"))
        equal(cluster.log_bytes(3, "t"), before)
        with open(only_copy, "r+b") as segment:
            segment.write(intact)
        eventually("the comparison", lambda: in_sync(cluster, 3)[0] == 200)
        for topic in ("t", "plain", "whole"):
            equal(cluster.log_bytes(3, topic), cluster.log_bytes(1, topic))
        assert "whole-0: this copy" not in cluster.log(3)
        equal([path for name in ("compare", "replacement*")
               for path in Path(cluster.directory(3)).glob(f"*/spool.{name}")], [])


def test_copies_lead_and_do_not_overrule_each_other():
    with nodes(*PATIENT, "-c", "log.cleaner.enable=false") as cluster:
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", produce=("-K:",))
        for node in NODES:
            cluster.stop(node)
            become_copy(cluster, node)
        for node in NODES:
            cluster.start(node)
        eventually("the ISR", lambda: all(in_sync(cluster, node)[0] == 200 for node in NODES))
        equal(cluster.remote("consume", "t", "-K:").stdout, numbered(0, 400))
        equal(list(cluster.root.glob("*/t-0/spool.cut-*")), [])


def test_a_replica_keeps_its_log_until_it_has_the_replacement():
    with nodes(*PATIENT, "-c", "log.cleaner.backoff.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", "delete.retention.ms=1",
                     "min.cleanable.dirty.ratio=0", produce=("-K:",))
        cluster.stop(3)
        cluster.remote("produce", "t", "-k", "7", "-Z")

        def keys(node):
            return set(cluster.spool(node, "consume", "t", "-F", "%k\n").stdout.split())

        def churn():
            return cluster.remote("produce", "t", "-k", "churn", stdin="x\n")
        eventually("the removal of the tombstone", lambda: churn() and "7" not in keys(1) | keys(2))
        # The damage must stay. So no cleaner may rewrite the segment, it must not be the last one, which
        # recovery truncates, and the nodes must not repair it from each other.
        idle = ("-c", "log.cleaner.enable=false", "-c", "log.scrub.bytes.per.second=0")
        for node in (1, 2):
            cluster.restart(node, *idle)
        cluster.remote("produce", "t", "-K:", "-z", "none", stdin=numbered(400, 60000))
        churn(), churn()
        damaged = cluster.segments(1, "t")[-2]
        intact = damage_end(damaged)
        damage_end(cluster.segments(2, "t")[-2])
        cluster.start(3)
        cluster.wait_log("t-0: copying the partition again", 3)
        cluster.wait_log("is corrupt", 1, 2)
        staged = Path(cluster.directory(3), "t-0", "spool.replacement.tmp")
        eventually("the records before the damage", lambda: staged.exists() and b"59999" in staged.read_bytes())
        equal(keys(3), set(map(str, range(400))))
        with open(damaged, "r+b") as segment:
            segment.write(intact)
        eventually("the replacement", lambda: in_sync(cluster, 3)[0] == 200)
        equal(keys(3), {"churn", *map(str, range(60000))} - {"7"})


def test_a_restart_goes_on_with_the_comparison():
    with nodes(*PATIENT, "-c", "log.cleaner.enable=false") as cluster:
        cluster.fill("t", [1, 3], "cleanup.policy=compact", produce=("-K:",))
        cluster.stop(3)
        lose_a_segment(cluster, 3, "t")
        mark = Path(cluster.directory(3), "t-0", "spool.compare")
        mark.touch()
        cluster.start(3)
        eventually("the comparison", lambda: not mark.exists() and in_sync(cluster, 3)[0] == 200)
        equal(cluster.log_bytes(3, "t"), cluster.log_bytes(1, "t"))


def test_a_restart_goes_on_with_the_replacement():
    with nodes(*PATIENT) as cluster:
        cluster.fill("t", [3])
        cluster.stop(3)
        Path(cluster.directory(3), "t-0", "spool.replacement").write_bytes(cluster.log_bytes(3, "t"))
        for path in cluster.segments(3, "t")[2:]:
            delete_segment(path)
        for name in ("spool.state", "spool.synced"):
            Path(cluster.directory(3), "t-0", name).unlink(missing_ok=True)
        cluster.start(3)
        eventually("a leader", lambda: in_sync(cluster, 3)[0] == 200)
        equal(cluster.remote("consume", "t").stdout, numbered(0, 400))


if __name__ == "__main__":
    run_tests(globals())
