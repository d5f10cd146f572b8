#!/usr/bin/env python3
# ctest: slow
"""All nodes agree that a topic which is created with -d keeps its tombstones, except while it has a limit."""

import json

import search_path  # noqa: F401
from harness import eventually
from nodes import nodes, run_tests
from replica_cluster import NODES

DAY, NONE = 86_400_000, 2**63 - 1


def await_limit(cluster, topic, wanted):
    def limit(node):
        described = json.loads(cluster.spool(node, "topics", "describe", topic, "-J").stdout)
        return int(described[0]["effective_configs"]["delete.retention.ms"]["value"])

    for node in NODES:
        eventually(f"{topic} on node {node}", lambda node=node: topic in cluster.spool(node, "topics", "list").stdout)
        eventually(f"the limit of {topic} on node {node}", lambda node=node: limit(node) == wanted)


def test_the_default_is_replicated():
    with nodes() as cluster:
        cluster.spool(1, "topics", "create", "made")
        cluster.spool(2, "produce", "loaded", "--value", "x")
        cluster.remote("topics", "create", "remote")
        for topic, limit in ("made", NONE), ("loaded", NONE), ("remote", DAY):
            await_limit(cluster, topic, limit)
        cluster.remote("topics", "alter", "made", "-c", "delete.retention.ms=5", "-y")
        await_limit(cluster, "made", 5)
        cluster.remote("topics", "alter", "made", "--delete-config", "delete.retention.ms", "-y")
        await_limit(cluster, "made", NONE)


if __name__ == "__main__":
    run_tests(globals())
