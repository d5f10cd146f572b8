#!/usr/bin/env python3
# ctest: threads
"""A node that has lost what the others and it agreed on, or all of its directory, is one of them
again; also the one that began the cluster alone, whose command line names nobody else."""

import glob
import os
import shutil
import subprocess
import sys
import tempfile

import search_path  # noqa: F401
from harness import SLOW, SPOOL, equal, eventually
from raw_requests import create, metadata
from replica_cluster import Cluster, clean_up


def test_keeps_its_records(cluster, node, written):
    """Its files of the quorum were damaged, and removed as the message says."""
    folder = os.path.join(cluster.directory(node), "t-0")
    before = os.stat(folder).st_ino
    cluster.kill(node)
    for name in glob.glob(os.path.join(cluster.directory(node), "spool.quorum*")):
        os.unlink(name)
    cluster.start(node, peers=(1, node) if node > 1 else (1,))
    cluster.all_in_sync()
    equal(os.stat(folder).st_ino, before)
    equal(cluster.read(), written)


def test_begins_no_second_cluster(cluster):
    """The others are away too: they may come back, and have more."""
    for node in (1, 2, 3):
        cluster.kill(node)
    for name in glob.glob(os.path.join(cluster.directory(1), "spool.quorum*")):
        os.unlink(name)
    done = subprocess.run(
        [SPOOL, "serve", "-d", cluster.directory(1), "--listen", "127.0.0.1:0", "--node-id",
         "1", "--peers", f"1@127.0.0.1:{cluster.ports[1]}"], stderr=subprocess.PIPE, text=True,
        timeout=60 * SLOW)
    equal((done.returncode, "no other node has made" in done.stderr or done.stderr), (4, True))
    for node in (2, 3, 1):
        cluster.start(node, peers=(1, node) if node > 1 else (1,))
    cluster.all_in_sync()


def test_new_cluster_counts_once(cluster):
    """Also where there was none before."""
    ids = []
    for _ in range(3):
        cluster.start(4, "--new-cluster", peers=(4,))
        eventually("a controller", lambda: metadata(cluster.servers[4], "t")[1] == 4)
        equal(cluster.servers.pop(4).end()[0], 0)
        with open(os.path.join(cluster.directory(4), "spool.node"), encoding="ascii") as text:
            ids.append(text.read())
    equal(ids, ids[:1] * 3)


def test_gets_everything_again(cluster, node, written):
    cluster.kill(node)
    shutil.rmtree(cluster.directory(node))
    cluster.start(node, peers=(1,))
    cluster.all_in_sync()
    equal(cluster.read(), written)


def main():
    root = tempfile.mkdtemp(prefix="spool-rejoin.")
    try:
        cluster = Cluster(root)
        cluster.start(1, peers=(1,))
        for node in (2, 3):
            cluster.start(node, peers=(1, node))
        eventually("three nodes", lambda: len(metadata(cluster.servers[1], "t")[0]) == 3)
        equal(create(cluster.servers[1], "t", 3), 0)
        cluster.all_in_sync()
        written = {cluster.write(n): b"%d" % n for n in range(10)}
        for node in (3, 1):
            test_keeps_its_records(cluster, node, written)
        test_gets_everything_again(cluster, 1, written)
        test_begins_no_second_cluster(cluster)
        for node in (1, 2, 3):
            equal(cluster.servers.pop(node).end()[0], 0)
        cluster.ports[4], cluster.metrics[4] = cluster.ports[1], cluster.metrics[1]
        test_new_cluster_counts_once(cluster)
    finally:
        clean_up(root)


if __name__ == "__main__":
    sys.exit(main())
