#!/usr/bin/env python3
# ctest: slow
"""Nodes that move, are restored, are removed or leave: they join, or nothing is lost in silence."""

import os
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import Client, batch, equal, eventually
from nodes import PATIENT, nodes, numbered, run_tests
from ports import free_ports
from raw_requests import create, partitions
from replica_cluster import NODES

ALL = numbered(0, 400)
TIERED = ("remote.storage.enable=true", "local.retention.bytes=0")


def test_moved_restored_and_replaced_nodes_join():
    with nodes() as cluster:
        cluster.fill("t", [1, 2, 3])
        directory, backup = cluster.directory(3), cluster.root / "backup"
        cluster.stop(3)
        shutil.copytree(directory, backup)
        cluster.start(3, peers={**cluster.ports, 3: free_ports(1)[0]})
        cluster.wait_ready()
        cluster.wait_log("update --peers", 1)
        cluster.fill("later", [1, 2, 3])

        cluster.stop(3)
        shutil.rmtree(directory)
        os.rename(backup, directory)
        cluster.start(3)
        cluster.wait_log("node 3 has lost metadata")
        cluster.wait_log("reset their consumer groups")
        cluster.all_in_sync("later")

        cluster.stop(3)
        shutil.rmtree(directory)
        cluster.start(3, peers={**cluster.ports, 3: free_ports(1)[0]})
        cluster.wait_ready()
        cluster.restart(1)  # with the old address in its --peers
        cluster.stop(2)
        cluster.wait_ready(1, 3)
        eventually("the copy", lambda: cluster.spool(3, "consume", "later").stdout == ALL)


def test_an_empty_mount_restarts_no_partition():
    with nodes() as cluster:
        cluster.fill("single", [3])
        directory, disk = cluster.directory(3), cluster.root / "disk"
        cluster.stop(3)
        os.rename(directory, disk)
        cluster.start(3)
        cluster.wait_log("single-0 is offline", 3)
        equal(partitions(cluster.servers[1], "single")[0][1], -1)

        cluster.stop(3)
        shutil.rmtree(directory)
        os.rename(disk, directory)
        cluster.start(3)
        equal(cluster.servers.pop(3).process.wait(), 4)
        cluster.wait_log("delete the spool.quorum* files", 3)
        for path in Path(directory).glob("spool.quorum*"):
            path.unlink()
        cluster.start(3)
        equal(cluster.leader("single"), 3)
        equal(cluster.remote("consume", "single").stdout, ALL)
        cluster.remote("topics", "trim", "single", "-o", "100", "-y")

        cluster.stop(3)
        shutil.rmtree(directory)
        cluster.start(3)
        cluster.wait_ready()
        cluster.remote("topics", "alter", "single", "-c", "unclean.leader.election.enable=true", "-y")
        equal(cluster.remote("produce", "single", "--report", stdin="new\n").stdout, "0 100\n")
        equal(cluster.remote("consume", "single").stdout, "new\n")


def test_removal_strands_nothing_in_silence():
    with nodes() as cluster:
        equal(create(cluster.servers[1], "single", assignment=[3]), 0)
        client = Client(cluster.servers[3])
        cluster.remote("produce", "single", stdin="a\n")  # waits until node 3 leads
        remove = ("serve", "--peers", f"1@127.0.0.1:{cluster.ports[1]}", "--remove-node", "3")
        assert "only complete copy of single-0" in cluster.run(*remove, status=4).stderr
        equal(client.produce("single", batch([b"b"])), (0, 1))
        assert "only complete copy of single-0" in cluster.run(*remove, "--force").stderr
        try:
            error = client.produce("single", batch([b"c"]))[0]
        except (OSError, AssertionError):
            error = "closed"
        assert error != 0
        equal(cluster.servers.pop(3).process.wait(), 4)


def test_the_controller_can_be_removed():
    with nodes(*PATIENT) as cluster:
        active = "kafka_controller_kafkacontroller_activecontrollercount"
        for _ in range(2):
            node = eventually("a controller",
                              lambda: next((n for n in cluster.servers if cluster.metric(n, active)), None))
            cluster.run("serve", "--peers", f"{node}@127.0.0.1:{cluster.ports[node]}", "--remove-node", str(node))
            equal(cluster.servers.pop(node).process.wait(), 4)
        (last,) = cluster.servers
        equal(create(cluster.servers[last], "t", assignment=[last]), 0)


def test_new_cluster_and_plain_directory_keep_the_archive():
    with nodes() as cluster:
        store = f"file://{cluster.root}/store"
        cluster.spool(1, "topics", "tier", store)
        cluster.fill("archived", [1], *TIERED)
        cluster.fill("elsewhere", [1])
        cluster.fill("everywhere", [1, 2, 3])
        cluster.spool(1, "topics", "offload", "archived", "--roll")

        owners = sorted(cluster.root.glob("store/*"))
        cluster.stop(1)
        shutil.copytree(cluster.directory(1), cluster.root / "copy")
        shutil.rmtree(cluster.directory(1))
        os.rename(cluster.root / "copy", cluster.directory(1))
        cluster.spool(1, "topics", "tier", store, "--take-over")
        cluster.start(1)
        cluster.remote("produce", "archived", stdin=numbered(400, 401))
        cluster.spool(1, "topics", "offload", "archived", "--roll")
        equal(sorted(cluster.root.glob("store/*")), owners)

        cluster.spool(2, "serve", "--leave-cluster", status=4)
        for node in NODES:
            cluster.kill(node)
        said = cluster.spool(2, "serve", "--leave-cluster").stderr
        cluster.start(3, "--new-cluster", peers={3: cluster.ports[3]})
        for warnings, run in ((said, lambda *a, **k: cluster.spool(2, *a, **k)), (cluster.log(3), cluster.remote)):
            assert "elsewhere-0: this node is not a replica" in warnings and "everywhere" not in warnings, warnings
            equal(run("consume", "everywhere").stdout, ALL)
            run("produce", "archived", stdin=numbered(401, 402))
            equal(run("consume", "archived").stdout, numbered(0, 402))


def test_offsets_die_with_their_topic():
    """The coordinator is frozen while the topic is deleted and created again."""
    with nodes() as cluster:
        cluster.remote("produce", "t", stdin="old\n" * 10)
        cluster.remote("consume", "t", "-g", "g")
        active = "kafka_controller_kafkacontroller_activecontrollercount"
        controller = next(n for n in NODES if cluster.metric(n, active))
        coordinator, other = (n for n in NODES if n != controller)
        cluster.reassign("__consumer_offsets", [coordinator, other, controller])
        cluster.remote("topics", "reassign", "__consumer_offsets", "--leaders-only", "--execute")
        equal(cluster.leader("__consumer_offsets"), coordinator)
        cluster.servers[coordinator].freeze()
        cluster.spool(controller, "topics", "delete", "t", "-y")
        equal(create(cluster.servers[controller], "t", assignment=[controller, other]), 0)
        cluster.kill(coordinator)
        cluster.remote("produce", "t", stdin="new\n" * 30)
        equal(cluster.remote("consume", "t", "-g", "g").stdout, "new\n" * 30)


if __name__ == "__main__":
    run_tests(globals())
