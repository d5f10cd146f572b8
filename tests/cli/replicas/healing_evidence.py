#!/usr/bin/env python3
# ctest: long slow
"""No side file overrules the log, nothing is deleted without agreement, and a stalled disk is a failure."""

import os
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, eventually
from nodes import flip_value, nodes, numbered, run_tests
from replica_cluster import NODES
from side_files import version_1

ALL = numbered(0, 400)


def test_a_wrong_watermark_keeps_no_partition_offline():
    with nodes() as cluster:
        cluster.fill("t", [1, 2, 3])
        for verified in (True, False):
            for node in NODES:
                cluster.stop(node)
            Path(cluster.directory(2), "replication-offset-checkpoint").write_text("0\n1\nt 0 900\n")
            watermarks = Path(cluster.directory(2), "spool.watermarks")
            if verified:
                topic_id = Path(cluster.directory(2), "t-0", "partition.metadata").read_text().split()[-1]
                watermarks.write_text(version_1("watermarks", f"{topic_id} 0 400"))
            else:
                watermarks.unlink()
            for node in (2, 1, 3):
                cluster.start(node)
            cluster.all_in_sync("t")
            equal(cluster.remote("consume", "t").stdout, ALL)
            equal(cluster.metric(2, "spool_rebuilt_files_total"), verified)
            assert "spool.watermarks" not in cluster.log(2)


def test_the_scrub_rebuilds_indexes_and_epochs():
    with nodes("-c", "log.scrub.interval.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3])
        segment = cluster.segments(1, "t")[1]
        files = (segment.with_suffix(".timeindex"), segment.with_name("leader-epoch-checkpoint"))
        intact = [path.read_bytes() for path in files]
        files[0].write_bytes(intact[0][:6] + bytes([intact[0][6] ^ 1]) + intact[0][7:])
        files[1].write_text("nonsense")
        eventually("the count", lambda: cluster.metric(1, "spool_rebuilt_files_total") == 2)
        eventually("the files", lambda: [path.read_bytes() for path in files] == intact)
        equal([cluster.metric(n, "spool_rebuilt_files_total") for n in (2, 3)], [0, 0])


def test_a_replica_that_missed_a_tombstone_copies_again():
    with nodes("-c", "log.cleaner.backoff.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", "delete.retention.ms=1",
                     "min.cleanable.dirty.ratio=0", produce=("-K:",))
        cluster.stop(3)
        cluster.remote("produce", "t", "-k", "7", "-Z")

        def purged():
            cluster.remote("produce", "t", "-k", "churn", stdin="x\n")
            return "7" not in cluster.remote("consume", "t", "-F", "%k\n").stdout.split()
        eventually("the removal of the tombstone", purged)
        cluster.start(3)
        cluster.lead("t", 3)
        assert "t-0: copying the partition again" in cluster.log(3)
        equal(set(cluster.remote("consume", "t", "-F", "%k\n").stdout.split()),
              {"churn", *map(str, range(400))} - {"7"})


def test_a_repair_brings_no_deleted_key_back():
    options = ("-c", "log.cleaner.backoff.ms=100", "-c", "log.scrub.interval.ms=100")
    with nodes(*options) as cluster:
        cluster.restart(3, "-c", "log.cleaner.enable=false")
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", "delete.retention.ms=1",
                     "min.cleanable.dirty.ratio=0", "segment.bytes=1048576", produce=("-K:",))
        for key in ("wide", "wider"):  # so that compaction does not join the value's segment and the tombstone's
            cluster.remote("produce", "t", "-z", "none", "-k", key, stdin="w" * 600000)
        cluster.remote("produce", "t", "-k", "7", "-Z")

        def keys():
            return cluster.remote("consume", "t", "-F", "%k\n").stdout.split()
        eventually("the removal of the tombstone",
                   lambda: cluster.remote("produce", "t", "-k", "churn", stdin="x\n") and "7" not in keys())
        cluster.stop(2)
        cluster.stop(1)
        flip_value(cluster.segments(1, "t")[0])
        cluster.start(1)
        eventually("a verdict", lambda: any(text in cluster.log(1) for text in ("cannot repair", "repaired the")))
        cluster.restart(3)
        cluster.wait_log("repaired the", 1)
        cluster.start(2)
        cluster.lead("t", 1)
        equal(set(keys()), {"churn", "wide", "wider", *map(str, range(400))} - {"7"})


def test_a_repair_keeps_no_key_whose_tombstone_was_damaged():
    with nodes("-c", "log.cleaner.backoff.ms=100", "-c", "log.scrub.interval.ms=100") as cluster:
        cluster.restart(3, "-c", "log.cleaner.enable=false")
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", "delete.retention.ms=1",
                     "min.cleanable.dirty.ratio=0", produce=("-K:",))
        cluster.remote("produce", "t", "-k", "7", "-Z", "-z", "none", "-H", "pad=" + "x" * 100)

        def keys():
            return cluster.remote("consume", "t", "-F", "%k\n").stdout.split()
        eventually("the removal of the tombstone",
                   lambda: cluster.remote("produce", "t", "-k", "churn", stdin="x\n") and "7" not in keys())
        flip_value(next(path for path in cluster.segments(3, "t") if b"pad" in path.read_bytes()))
        cluster.wait_log("repaired the", 3)
        cluster.lead("t", 3)
        equal(set(keys()), {"churn", *map(str, range(400))} - {"7"})


def lose_the_majority_of_a_topic(cluster):
    """Leaves all nodes stopped. Only node 1 knows of a new topic and of a move, and node 2 is a backup."""
    cluster.fill("moved", [2])
    cluster.stop(2)
    shutil.copytree(cluster.directory(2), cluster.root / "backup")
    cluster.start(2)
    cluster.wait_ready()
    cluster.stop(3)
    cluster.remote("topics", "create", "new", "-r", "3")
    cluster.remote("produce", "new", stdin=ALL)
    cluster.reassign("moved", [1])
    eventually("the move", lambda: not Path(cluster.directory(2), "moved-0").exists())
    cluster.kill(2)
    cluster.kill(1)
    shutil.rmtree(cluster.directory(2))
    (cluster.root / "backup").rename(cluster.directory(2))


def test_a_restored_node_waits_for_the_only_copy():
    with nodes() as cluster:
        lose_the_majority_of_a_topic(cluster)
        cluster.start(2)
        cluster.start(3)
        cluster.wait_log("runs on a copy of its directory", 2)
        equal(cluster.get(cluster.health[3], "/")[0], 503)
        cluster.start(1)
        cluster.all_in_sync("new")
        equal(cluster.remote("consume", "new").stdout, ALL)
        cluster.kill(1)  # node 2 has caught up, and votes
        cluster.remote("produce", "new", stdin="more\n")


def test_only_a_deleted_topic_is_erased():
    with nodes() as cluster:
        cluster.fill("deleted", [1, 2, 3])
        cluster.remote("topics", "delete", "deleted", "--yes")
        lose_the_majority_of_a_topic(cluster)
        Path(cluster.directory(2), "spool.stamp").unlink()  # as in a snapshot of the volume
        cluster.start(2)
        cluster.start(3)
        cluster.wait_ready(2, 3)
        cluster.remote("topics", "create", "later")
        cluster.start(1)
        cluster.wait_log("nor a record of its deletion", 1)
        cluster.wait_log("no record of its move", 1)
        for topic in "new", "moved":
            kept, = cluster.root.glob(f"node?/spool.orphans/*/{topic}-0")
            equal(cluster.run("-d", kept.parent, "consume", topic).stdout, ALL)
        names = [name for _, folders, files in os.walk(cluster.root) for name in folders + files]
        equal([name for name in names if name.startswith("deleted-0")], [])
        cluster.spool(1, "topics", "verify")


def test_a_stalled_controller_hands_over_and_says_so():
    with nodes("-c", "log.stall.timeout.ms=2000", "-c", "broker.session.timeout.ms=2000", stalls=True) as cluster:
        cluster.fill("t", [1, 2, 3])
        node = eventually("the controller", lambda: next(
            (n for n in NODES if cluster.metric(n, "kafka_controller_kafkacontroller_activecontrollercount")), None))
        cluster.lead("t", node)
        with cluster.stalled(node):
            cluster.remote("produce", "t", stdin=numbered(400, 401))
            status, why = cluster.get(cluster.health[node], "/")
            assert status == 503 and "has not answered" in why, why
            equal(cluster.metric(node, "spool_disk_stalled"), 1)
            assert "has not answered" in cluster.log(node)
        cluster.lead("t", node)
        equal(cluster.remote("consume", "t").stdout, numbered(0, 401))


if __name__ == "__main__":
    run_tests(globals())
