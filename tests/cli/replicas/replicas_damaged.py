#!/usr/bin/env python3
# ctest: slow
"""All servers of a cluster die, and the disk of one has lost records that were acknowledged: those
of the others win, whoever comes first. What was acknowledged is read again with too few replicas in
sync."""

import os
import shutil
import subprocess
import sys
import tempfile

import search_path  # noqa: F401
from harness import SPOOL, Client, batch, equal, eventually, values
from raw_requests import create, partitions
from replica_cluster import NODES, Cluster, clean_up

SEGMENT = "0" * 20 + ".log"


def emptied(folder):
    shutil.rmtree(folder)


def damaged(folder):
    """Three bytes of the last batch."""
    with open(os.path.join(folder, SEGMENT), "r+b") as log:
        log.seek(-3, os.SEEK_END)
        log.write(b"\0\0\0")


def shortened(folder):
    """Removes exactly the last batch, which has a one-byte value."""
    path = os.path.join(folder, SEGMENT)
    os.truncate(path, os.path.getsize(path) - len(batch([b"0"])))


def damaged_copy(folder):
    damaged(folder)
    shutil.copytree(folder, folder + ".copy")
    shutil.rmtree(folder)
    os.rename(folder + ".copy", folder)


def checkpoint(cluster, node):
    path = os.path.join(cluster.directory(node), "replication-offset-checkpoint")
    if not os.path.exists(path):
        return []  # it is written within a second
    with open(path, encoding="ascii") as file:
        return file.read().splitlines()


def test_intact_replicas_win(cluster):
    equal(create(cluster.servers[1], "kept"), 0)
    written = {}
    number = 0
    for harm in (emptied, damaged):
        for victim in NODES:
            cluster.all_in_sync("kept")
            for _ in range(5):
                number += 1
                written[cluster.write(number, "kept")] = b"%d" % number
            for node in NODES:
                cluster.kill(node)
            harm(os.path.join(cluster.directory(victim), "kept-0"))
            for node in (victim, *(n for n in NODES if n != victim)):
                cluster.start(node)
            equal((harm.__name__, victim, cluster.read("kept")), (harm.__name__, victim, written))
    cluster.all_in_sync("kept")


def test_reads_with_too_few_in_sync(cluster):
    equal(create(cluster.servers[1], "two", assignment=[1, 2]), 0)
    client = Client(cluster.servers[cluster.leader("two")])
    for number in range(30):
        equal(client.produce("two", batch([b"%d" % number])), (0, number))
    eventually("the high watermark on disk", lambda: "two 0 30" in checkpoint(cluster, 1))
    cluster.kill(2)
    cluster.kill(1)
    cluster.start(1)
    eventually("a leader", lambda: partitions(cluster.servers[1], "two").get(0) == (0, 1, [1]))
    error, high, records = eventually("an answer", lambda: [
        r for r in [Client(cluster.servers[1]).fetch("two", 0)] if r[0] == 0])[0]
    equal((error, high), (0, 30))
    equal([v for _, more in values(records) for v in more], [b"%d" % n for n in range(30)])
    equal(Client(cluster.servers[1]).produce("two", batch([b"no"]))[0], 19)  # NOT_ENOUGH_REPLICAS
    cluster.start(2)


def test_only_replica_keeps_its_offsets(cluster):
    harms = {harm.__name__: harm for harm in (damaged, damaged_copy, shortened)}
    for topic in harms:
        equal(create(cluster.servers[1], topic, assignment=[1]), 0)
        equal([cluster.write(n, topic) for n in range(3)], [0, 1, 2])
    cluster.kill(1)
    sizes = {}
    for topic, harm in harms.items():
        folder = os.path.join(cluster.directory(1), topic + "-0")
        harm(folder)
        path = os.path.join(folder, SEGMENT)
        sizes[path] = os.path.getsize(path)
    cluster.start(1)
    for topic in harms:
        equal((topic, cluster.write(3, topic)), (topic, 3))
    equal({path: os.path.getsize(path) for path in sizes}, sizes)
    for topic in harms:
        equal(cluster.read_from(topic, 3), {3: b"3"})
        done = subprocess.run([SPOOL, "-d", cluster.directory(1), "consume", topic],
                              capture_output=True, timeout=60, check=False)
        equal((topic, done.returncode, done.stdout), (topic, 6, b"0\n1\n"))


def test_shortened_replica_is_not_elected(cluster):
    """No checkpointed high watermark reveals the loss, and the intact replica returns last."""
    for topic in ("short", "witness"):
        equal(create(cluster.servers[1], topic, assignment=[1, 2]), 0)
        equal([cluster.write(n, topic) for n in range(3)], [0, 1, 2])
    for node in NODES:
        cluster.kill(node)
    shortened(os.path.join(cluster.directory(1), "short-0"))
    for node in (1, 2):
        os.remove(os.path.join(cluster.directory(node), "replication-offset-checkpoint"))
    cluster.start(1)
    cluster.start(3)
    eventually("the election of an intact replica",
               lambda: partitions(cluster.servers[1], "witness").get(0) == (0, 1, [1]))
    equal(partitions(cluster.servers[1], "short")[0][1], -1)
    cluster.start(2)
    equal(cluster.write(3, "short"), 3)
    equal(cluster.read("short"), {n: b"%d" % n for n in range(4)})


def main():
    root = tempfile.mkdtemp(prefix="spool-damaged.")
    try:
        cluster = Cluster(root)
        for node in NODES:
            cluster.start(node)
        eventually("three nodes", lambda: create(cluster.servers[1], "t", 3) in (0, 36))
        test_intact_replicas_win(cluster)
        test_reads_with_too_few_in_sync(cluster)
        wanted = ["0", "2", "kept 0 30", "two 0 30"]
        for node in (1, 2):
            eventually("the high watermarks on disk", lambda: checkpoint(cluster, node) == wanted)
        for node in NODES:
            equal(cluster.servers.pop(node).end()[0], 0)
        equal([checkpoint(cluster, node) for node in (1, 2)], [wanted] * 2)
        for node in NODES:
            cluster.start(node)
        cluster.all_in_sync("kept")
        test_shortened_replica_is_not_elected(cluster)
        test_only_replica_keeps_its_offsets(cluster)
    finally:
        clean_up(root)


if __name__ == "__main__":
    sys.exit(main())
