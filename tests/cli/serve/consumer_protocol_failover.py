#!/usr/bin/env python3
"""The members of a KIP-848 group keep their partitions when the coordinator is killed."""

import tempfile

import search_path  # noqa: F401
from consumer_members import FAST, Member, balanced, committed, spool
from harness import eventually
from raw_requests import metadata, partitions
from replica_cluster import NODES, Cluster, clean_up


def main(cluster):
    for node in NODES:
        cluster.start(node, *FAST)
    eventually("all nodes are up", lambda: len(metadata(cluster.servers[1], "t")[0]) == 3)
    address = ",".join(f"127.0.0.1:{server.port}" for server in cluster.servers.values())
    spool("topics", "create", "t", "-p", "6", "-b", address)
    a, b = Member(address, "g"), Member(address, "g", ["^t"])
    before = balanced([a, b], 3), a.revocations, b.revocations
    a.commit(1), b.commit(1)

    _, coordinator, _ = partitions(cluster.servers[1], "__consumer_offsets")[0]
    cluster.servers.pop(coordinator).process.kill()
    a.commit(2), b.commit(2)  # the new coordinator knows their ids and epochs
    assert (balanced([a, b], 3), a.revocations, b.revocations) == before
    assert committed(("-b", address), "g") == [2] * 6

    c = Member(address, "g")
    balanced([a, b, c], 2)
    assert spool("groups", "describe", "g", "--members", "-b", address).count("python") == 3
    for member in a, b, c:
        member.close()


root = tempfile.mkdtemp()
try:
    main(Cluster(root))
finally:
    clean_up(root)
