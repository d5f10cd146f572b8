#!/usr/bin/env python3
"""The disks of all nodes are full: they go on agreeing, and start again, or nobody could delete
anything."""

import os
import shutil
import struct
import subprocess
import sys
import tempfile

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, eventually, string
from raw_requests import create, move
from replica_cluster import Cluster


def on_full_disks(root):
    cluster = Cluster(root)
    for node in (1, 2, 3):
        cluster.start(node)
    eventually("three nodes", lambda: create(cluster.servers[1], "t", 3) in (0, 36))
    cluster.all_in_sync()
    equal(cluster.write(0), 0)
    equal(create(cluster.servers[1], "large", 3), 0)
    equal(Client(cluster.servers[cluster.leader("large")]).produce(
        "large", batch([b"x" * 1_000_000])), (0, 0))
    ballast = os.path.join(root, "ballast")
    with open(ballast, "wb", buffering=0) as out:
        try:
            while True:
                out.write(bytes(4096))
        except OSError:
            pass
    # More than the blocks have that the nodes' logs end in.
    for _ in range(50):
        move(cluster.servers[1], "t", [2, 3, 1])
        move(cluster.servers[1], "t", [1, 2, 3])
    for node in (1, 2, 3):
        cluster.kill(node)
        cluster.start(node)
        cluster.leader()
    # DeleteTopics version 1.
    reply = Client(cluster.servers[1]).ask(
        20, 1, struct.pack(">i", 1) + string("large") + struct.pack(">i", 30000))
    equal(struct.unpack(">h", reply[-2:])[0], 0)
    cluster.all_in_sync()
    equal(cluster.write(1), 1)
    for node in (1, 2, 3):
        equal(cluster.servers.pop(node).end()[0], 0)


def main():
    if sys.argv[1:]:
        try:
            return on_full_disks(sys.argv[1])
        finally:
            for process in Server.running:
                if process.poll() is None:
                    process.kill()
                    process.wait()
    if os.geteuid() != 0 or not shutil.which("unshare"):
        print("it needs root and unshare")
        return 77
    root = tempfile.mkdtemp(prefix="spool-full.")
    try:
        return subprocess.run(
            ["unshare", "--mount", "--propagation", "private", "sh", "-c",
             'mount -t tmpfs -o size=16m spool-test "$1" || exit 77; exec "$2" "$3" "$1"', "sh",
             root, sys.executable, os.path.abspath(__file__)], check=False).returncode
    finally:
        os.rmdir(root)


if __name__ == "__main__":
    sys.exit(main())
