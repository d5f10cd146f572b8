#!/usr/bin/env python3
# ctest: threads
"""A leader bounds what it appends beyond the high watermark, and keeps producers in order."""

import signal
import tempfile
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from harness import Client, batch, equal, eventually
from raw_requests import create, metadata
from replica_cluster import NODES, Cluster, clean_up

RECORDS = batch([bytes(512 << 10)])
INITIAL_WINDOW = 4  # in batches of that size
TOPICS = ("a", "b", "c")


def test_frozen_follower(leader, follower):
    """All partitions share the window, which reopens when the follower leaves the ISR."""
    client = Client(leader)
    follower.freeze()
    for offset in range(2):
        for topic in TOPICS:
            equal(client.produce(topic, RECORDS, acks=1), (0, offset))
    replicated = sum(client.fetch(topic, 2)[1] for topic in TOPICS)
    assert 2 * len(TOPICS) - replicated <= INITIAL_WINDOW, replicated
    follower.process.send_signal(signal.SIGCONT)


def test_pipelined_producers(leader):
    def burst(topic, acks):
        client = Client(leader)
        sent = [client.send(0, 3, client.produce_body(topic, RECORDS, acks)) for _ in range(12)]
        if acks == 0:
            client.socket.close()  # requests that are still waiting must not be dropped
        else:
            equal([client.produced(topic, client.receive(n)) for n in sent],
                  [(0, offset) for offset in range(2, 14)])
        eventually("all records", lambda: Client(leader).fetch(topic, 14)[:2] == (0, 14))

    with ThreadPoolExecutor() as pool:
        list(pool.map(burst, TOPICS, (-1, 0, 1)))


def test_too_few_replicas(cluster, leader):
    """The high watermark cannot advance, so acks=1 does not wait for it."""
    equal(create(cluster.servers[leader], "pair", assignment=[leader, leader % 3 + 1]), 0)
    client = Client(cluster.servers[leader])
    eventually("the new partition is served", lambda: client.fetch("pair", 0)[0] == 0)
    cluster.kill(leader % 3 + 1)
    for offset in range(2 * INITIAL_WINDOW):
        equal(client.produce("pair", RECORDS, acks=1), (0, offset))


def main():
    root = tempfile.mkdtemp(prefix="spool-back-pressure.")
    try:
        cluster = Cluster(root)
        for node in NODES:
            cluster.start(node)
        eventually("three nodes", lambda: len(metadata(cluster.servers[1], "a")[0]) == 3)
        # The controller leads, so that freezing a follower causes no election.
        leader = metadata(cluster.servers[1], "a")[1]
        followers = [node for node in NODES if node != leader]
        for topic in TOPICS:
            equal(create(cluster.servers[leader], topic, assignment=[leader, *followers]), 0)
            cluster.all_in_sync(topic)
        test_frozen_follower(cluster.servers[leader], cluster.servers[followers[0]])
        for topic in TOPICS:
            cluster.all_in_sync(topic)
        test_pipelined_producers(cluster.servers[leader])
        test_too_few_replicas(cluster, leader)
    finally:
        clean_up(root)


if __name__ == "__main__":
    main()
