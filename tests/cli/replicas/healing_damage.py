#!/usr/bin/env python3
# ctest: long slow
"""Damage on a replica never reaches a reader, another replica or a reassignment."""

import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, eventually
from nodes import delete_segment, flip_value, nodes, numbered, run_tests
from raw_requests import partitions
from replica_cluster import NODES

NO_SCRUB = ("-c", "log.scrub.bytes.per.second=0")
ALL = numbered(0, 400)


def test_readers_and_replacements_find_damage():
    with nodes(*NO_SCRUB) as cluster:
        for topic, harm, index in (("flip", flip_value, 1), ("gap", delete_segment, 1), ("start", delete_segment, 0)):
            cluster.fill(topic, [1, 2, 3])
            cluster.stop(1)
            harm(cluster.segments(1, topic)[index])
            cluster.start(1)
            cluster.all_in_sync(topic)
            cluster.remote("topics", "reassign", topic, "--leaders-only", "--execute", status=None)
            equal(cluster.remote("consume", topic).stdout, ALL)
        cluster.fill("copied", [1, 2, 3])
        flip_value(cluster.segments(1, "copied")[1])
        cluster.kill(3)
        shutil.rmtree(cluster.directory(3))
        cluster.start(3)
        cluster.all_in_sync("copied")
        equal(cluster.spool(3, "consume", "copied").stdout, ALL)
        cluster.wait_log("copied-0: repaired", 1)
        equal(cluster.leader("copied", but=1), 2)
        equal(cluster.log_bytes(1, "copied"), cluster.log_bytes(2, "copied"))


def test_scrub_combines_damaged_replicas():
    """Also of a compacted topic, where a missing segment leaves no unusual gap."""
    with nodes("-c", "log.scrub.interval.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3])
        cluster.fill("keyed", [1, 2, 3], "cleanup.policy=compact", produce=("-K:",))
        intact = cluster.log_bytes(1, "t")
        for node in NODES:
            flip_value(cluster.segments(node, "t")[node])
        delete_segment(cluster.segments(2, "keyed")[1])
        cluster.segments(3, "keyed")[2].write_bytes(b"")
        for node in NODES:
            eventually("the repair", lambda n=node: cluster.log_bytes(n, "t") == intact and
                       cluster.spool(n, "consume", "keyed", "-K:", status=None).stdout == ALL and
                       cluster.metric(n, "spool_damaged_partitions") == 0)
            assert cluster.metric(node, "spool_repairs_total") >= 1


def test_a_deleted_folder_of_an_idle_topic():
    with nodes("-c", "log.scrub.interval.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3])
        intact = cluster.log_bytes(1, "t")
        for node in (1, 3):
            # In one step: the node may write there at any time.
            cluster.segments(node, "t")[0].parent.rename(cluster.root / f"deleted{node}")
            eventually("the copy", lambda n=node: cluster.log_bytes(n, "t") == intact)
            cluster.all_in_sync("t")
            equal(cluster.remote("consume", "t").stdout, ALL)


def test_an_end_that_every_replica_lost_is_reported():
    with nodes() as cluster:
        cluster.fill("t", [1, 2])
        cluster.fill("single", [1])
        eventually("the high watermark", lambda: cluster.spool(2, "consume", "t").stdout == ALL)
        for node in NODES:
            cluster.stop(node)
        shutil.rmtree(cluster.segments(1, "single")[0].parent)
        for node in (1, 2):
            flip_value(cluster.segments(node, "t")[-1])
        for node in NODES:
            cluster.start(node)
        cluster.wait_log("single-0 is offline, and this node has none of its records")
        cluster.wait_log("t-0 is offline, and this node lacks the acknowledged records at offsets 320 to 399")
        cluster.remote("topics", "alter", "t", "-c", "unclean.leader.election.enable=true", "-y")
        cluster.wait_log("t-0: leading without the acknowledged records at offsets 320 to 399")


def test_a_wrong_epoch_file_costs_no_record():
    with nodes("-c", "log.scrub.interval.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3])
        cluster.restart(1)
        cluster.remote("produce", "t", stdin=numbered(400, 401))
        cluster.all_in_sync("t")
        eventually("the copy", lambda: cluster.log_bytes(3, "t") == cluster.log_bytes(2, "t"))
        cluster.stop(3)
        epochs = Path(cluster.directory(3), "t-0", "leader-epoch-checkpoint")
        right = epochs.read_text()
        assert right.endswith(" 400\n"), right
        epochs.write_text(right.replace(" 400\n", " 200\n"))
        cluster.start(3)
        eventually("the repair", lambda: epochs.read_text().startswith(right) and
                   cluster.metric(3, "spool_damaged_partitions") == 0)
        equal(cluster.spool(3, "consume", "t").stdout, numbered(0, 401))


def test_offline_repair_keeps_a_lost_compacted_segment_repairable():
    with nodes("-c", "log.scrub.interval.ms=100") as cluster:
        cluster.fill("t", [1, 2, 3], "cleanup.policy=compact", "min.compaction.lag.ms=3600000", produce=("-K:",))
        eventually("the inventory", Path(cluster.directory(3), "t-0", "spool.segments").exists)
        cluster.stop(3)
        delete_segment(cluster.segments(3, "t")[2])
        assert "lists a lost segment" in cluster.spool(3, "topics", "repair", "t", "--yes", status=6).stdout
        cluster.start(3)
        eventually("the repair", lambda: cluster.spool(3, "consume", "t", "-K:", status=None).stdout == ALL)


def test_no_intact_copy():
    with nodes(*NO_SCRUB) as cluster:
        cluster.fill("t", [1, 2])
        cluster.stop(2)
        flip_value(cluster.segments(2, "t")[1])
        refused = cluster.spool(2, "topics", "repair", "t", "--yes", status=6)
        assert "repairs it from another replica" in refused.stdout, refused
        cluster.start(2)
        flip_value(cluster.segments(1, "t")[1])
        cluster.wait_ready()

        done = cluster.remote("consume", "t", status=6)
        equal(done.stdout, numbered(0, 80))
        equal(cluster.remote("consume", "t", "-o", "160").stdout, numbered(160, 400))
        cluster.remote("produce", "t", stdin=numbered(400, 401))
        cluster.wait_log("stop this node and run 'spool topics repair t --yes'", 1)
        equal(cluster.metric(1, "spool_unrepairable_partitions"), 1)
        cluster.spool(1, "topics", "repair", "t", "--yes", status=4)

        cluster.stop(1)
        assert "hanging transaction" in cluster.spool(1, "topics", "repair", "t", "--yes").stderr
        cluster.start(1)
        eventually("equal replicas", lambda: cluster.log_bytes(1, "t") == cluster.log_bytes(2, "t"))
        equal(cluster.remote("consume", "t").stdout, numbered(0, 80) + numbered(160, 401))
        eventually("no note", lambda: not Path(cluster.directory(2), "t-0", "spool.lost").exists())


def test_reassignment_verifies_the_copy_that_stays():
    with nodes(*NO_SCRUB) as cluster:
        cluster.fill("t", [1, 2, 3])
        flip_value(cluster.segments(3, "t")[2])
        cluster.reassign("t", [3])
        eventually("the move", lambda: partitions(cluster.servers[3], "t").get(0) == (0, 3, [3]))
        equal(cluster.remote("consume", "t").stdout, ALL)


if __name__ == "__main__":
    run_tests(globals())
