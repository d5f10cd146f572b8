#!/usr/bin/env python3
# ctest: threads
"""Dynamic broker configs reach every node of a cluster, whichever node receives the request."""

import shutil
import struct
import tempfile
import time

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, eventually, string, values
from raw_configs import BROKER, alter_broker
from raw_requests import create, metadata
from replica_cluster import NODES, Cluster, clean_up

THIS_BROKER, ALL_BROKERS, STATIC, DEFAULT = 2, 3, 4, 5
OFFSET_OUT_OF_RANGE, NOT_ENOUGH_REPLICAS, INVALID_CONFIG, INVALID_REQUEST = 1, 19, 40, 42
OK = (0, "")
DAY_MS = 86_400_000


def describe(cluster, node, name):
    """Returns (value, source)."""
    one = struct.pack(">i", 1)
    reply = Client(cluster.servers[node]).ask(
        32, 1, one + BROKER + string(str(node)) + one + string(name) + b"\0")
    rest = reply.split(string(name), 1)[1]
    size = max(struct.unpack_from(">h", rest)[0], 0)
    return rest[2:2 + size].decode(), rest[3 + size]


def expect(cluster, name, value, source, nodes=NODES):
    eventually(f"{name}={value} on nodes {nodes}",
               lambda: all(describe(cluster, node, name) == (value, source) for node in nodes))


def start(cluster, node):
    cluster.start(node, "-c", "log.retention.check.interval.ms=20")


def test_any_node_takes_the_request(cluster):
    name = "max.connections"
    equal(alter_broker(cluster.servers[2], "", {name: "500"}), OK)
    equal(alter_broker(cluster.servers[1], "3", {name: "300"}), OK)
    equal(alter_broker(cluster.servers[1], "", {name: "100"}, validate_only=True), OK)
    expect(cluster, name, "500", ALL_BROKERS, (1, 2))
    expect(cluster, name, "300", THIS_BROKER, (3,))
    equal(alter_broker(cluster.servers[2], "3", {}, incremental=False), OK)
    expect(cluster, name, "500", ALL_BROKERS)


def test_refusals(server):
    for broker, name, value, error, text in (
            ("9", "max.connections", "1", INVALID_REQUEST, "no node 9"),
            ("-1", "max.connections", "1", INVALID_REQUEST, "not a broker id"),
            ("", "max.connections", "many", INVALID_CONFIG, "'many'"),
            ("2", "#metadata.version", "9", INVALID_CONFIG, "unknown")):
        got = alter_broker(server, broker, {name: value})
        assert got[0] == error and text in got[1], got


def test_node_that_was_down(cluster):
    """Its record expires under the retention that it knew, but not under the one that it missed."""
    equal(create(cluster.servers[3], "old", assignment=[3]), 0)
    cluster.leader("old")
    written = batch([b"kept"], at=int(time.time() * 1000) - 2 * DAY_MS)
    equal(Client(cluster.servers[3]).produce("old", written), (0, 0))
    cluster.kill(3)
    equal(alter_broker(cluster.servers[1], "", {"log.retention.ms": "-1", "max.connections": None}), OK)
    cluster.start(3, "-c", "log.retention.check.interval.ms=1", "-c", f"log.retention.ms={DAY_MS}")
    expect(cluster, "log.retention.ms", "-1", ALL_BROKERS)
    expect(cluster, "max.connections", "10000", DEFAULT)
    client = Client(cluster.servers[3])
    eventually("the record", lambda: values(client.fetch("old", 0)[2]) == [(0, [b"kept"])])
    equal(alter_broker(cluster.servers[1], "", {"log.retention.ms": None}), OK)
    eventually("retention", lambda: client.fetch("old", 0)[0] == OFFSET_OUT_OF_RANGE)


def test_min_insync_replicas(cluster):
    equal(create(cluster.servers[1], "t", assignment=NODES), 0)
    cluster.all_in_sync()
    equal(alter_broker(cluster.servers[2], "", {"min.insync.replicas": "3"}), OK)
    cluster.kill(3)
    client = Client(cluster.servers[cluster.leader(but=3)])
    eventually("a refusal", lambda: client.produce("t", batch([b"x"]))[0] == NOT_ENOUGH_REPLICAS)
    equal(alter_broker(cluster.servers[2], "", {"min.insync.replicas": None}), OK)
    expect(cluster, "min.insync.replicas", "2", STATIC, (1, 2))
    cluster.write(1)


def test_controller_configs_of_one_broker(cluster):
    """The controller's own value overrides the cluster-wide one. Node 3 is down."""
    server, name = cluster.servers[1], "min.insync.replicas"
    for node in "12":
        equal(alter_broker(server, node, {name: "3", "unclean.leader.election.enable": "true"}), OK)
    equal(alter_broker(server, "", {name: "1"}), OK)
    expect(cluster, "unclean.leader.election.enable", "true", THIS_BROKER, (1, 2))
    client = Client(cluster.servers[cluster.leader(but=3)])
    eventually("a refusal", lambda: client.produce("t", batch([b"x"]))[0] == NOT_ENOUGH_REPLICAS)
    for node in "12":
        equal(alter_broker(server, node, {}, incremental=False), OK)
    cluster.write(1)


def test_restart_and_replaced_disk(cluster):
    equal(alter_broker(cluster.servers[1], "3", {"max.connections": "333"}), OK)
    for node in list(cluster.servers):
        cluster.kill(node)
    shutil.rmtree(cluster.directory(3))
    for node in NODES:
        start(cluster, node)
    expect(cluster, "message.max.bytes", "5000", ALL_BROKERS)
    expect(cluster, "max.connections", "333", THIS_BROKER, (3,))


def main():
    root = tempfile.mkdtemp(prefix="spool-configs.")
    try:
        cluster = Cluster(root)
        # A standalone broker's defaults become part of the cluster's first snapshot.
        alone = Server(cluster.directory(1))
        equal(create(alone, "first"), 0)
        equal(alter_broker(alone, "", {"message.max.bytes": "5000"}), OK)
        equal(alone.end()[0], 0)
        for node in NODES:
            start(cluster, node)
        eventually("three nodes", lambda: len(metadata(cluster.servers[1], "first")[0]) == 3)
        expect(cluster, "message.max.bytes", "5000", ALL_BROKERS)
        test_any_node_takes_the_request(cluster)
        test_refusals(cluster.servers[1])
        test_node_that_was_down(cluster)
        test_min_insync_replicas(cluster)
        test_controller_configs_of_one_broker(cluster)
        test_restart_and_replaced_disk(cluster)
    finally:
        clean_up(root)


if __name__ == "__main__":
    main()
