#!/usr/bin/env python3
# ctest: threads slow
"""Tiered storage on three nodes: failover, a deposed leader, a new replica and a copied cluster."""

import os
import shutil
import signal
import threading

import search_path  # noqa: F401
from harness import Client, Server, eventually, values
from raw_requests import epoch_end, metadata
from replica_cluster import NODES, Cluster
from s3 import FaultProxy, Moto
from tiered import Directory, all_deleted, files_in, marked_deleted, run_tests


class TieredCluster(Cluster):
    def __init__(self, root):
        super().__init__(str(root))
        self.written = {}

    def start_all(self):
        for node in NODES:
            self.start(node)
        eventually("all nodes", lambda: all(len(metadata(s, "t")[0]) == 3 for s in self.servers.values()))
        return self

    def stop_all(self):
        for node in list(self.servers):
            status, _, log = self.servers.pop(node).end()
            assert status == 0, log

    def node(self, node):
        return Directory(self.directory(node))

    def add(self, count):
        for _ in range(count):
            number = len(self.written)
            self.written[self.write(number)] = b"%d" % number

    def offload(self):
        """Asks a node that does not lead."""
        follower = self.node(next(node for node in self.servers if node != self.leader()))
        eventually("the offload", lambda: follower.call("topics", "offload", "--roll").stderr == "")

    def check(self, start=0):
        client, found, offset = Client(self.servers[self.leader()]), {}, start
        while offset <= max(self.written):
            records = eventually("records", lambda offset=offset: client.fetch("t", offset, wait_ms=1000)[2])
            for base, texts in values(records):
                found.update(enumerate(texts, base))
                offset = base + len(texts)
        assert {k: v for k, v in self.written.items() if k >= start}.items() <= found.items()


def test_failover_and_new_replica(root):
    cluster, store = TieredCluster(root).start_all(), root / "store"
    cluster.node(1).create(f"file://{store}")
    assert cluster.node(3).run("topics", "tier") == f"file://{store}\n"
    store_id = (store / "spool.store").read_text().split()[-1]
    eventually("the store ID", lambda: store_id in (cluster.node(3).path / "spool.tier").read_text())
    for _ in NODES:
        # Followers have not rolled, so the next leader's segment overlaps those in the store.
        cluster.all_in_sync()
        cluster.add(5)
        cluster.offload()
        cluster.add(2)
        cluster.check()
        leader = cluster.leader()
        cluster.kill(leader)
        cluster.leader(but=leader)
        cluster.start(leader)
    cluster.all_in_sync()
    cluster.offload()
    cluster.add(1)
    end = max(cluster.written)

    fresh = next(node for node in NODES if node != cluster.leader())
    cluster.kill(fresh)
    shutil.rmtree(cluster.directory(fresh))
    cluster.start(fresh)
    eventually("the copy", lambda: cluster.node(fresh).call("consume", "t").stdout.count("\n") == end + 1)
    assert cluster.node(fresh).local_segments() == [end]
    while (leader := cluster.leader()) != fresh:
        cluster.all_in_sync()
        cluster.node(fresh).run("topics", "reassign", "--from-file", "-", "--execute", stdin=(
            '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":%s}]}'
            % [fresh, *(node for node in NODES if node != fresh)]))
        cluster.leader(but=leader)
    cluster.check()
    first_epoch = int((cluster.node(fresh).path / "t-0" / "spool.remote").read_text().split("@")[0].split()[-1])
    assert 0 < eventually("the epoch", lambda: epoch_end(cluster.servers[fresh], "t", first_epoch))[1] <= end

    cluster.node(fresh).run("topics", "trim", "t", "-o", 8, "-y")
    cluster.node(fresh).check_objects(files_in(store))
    for node in NODES:
        eventually("the trim", lambda node=node: cluster.node(node).describe()["start_offset"] == 8)
        cluster.node(node).run("topics", "verify", "t")
    cluster.check(8)
    cluster.node(1).run("topics", "delete", "t", "-y")
    assert all_deleted(files_in(store))
    cluster.stop_all()


def test_deposed_leader(root):
    """The leader freezes during an upload, and continues it after another one has taken over."""
    with Moto() as s3, FaultProxy(s3.endpoint) as proxy:
        os.environ.update(s3.env, AWS_ENDPOINT_URL=proxy.endpoint)
        bucket, cluster = s3.bucket(), TieredCluster(root).start_all()
        cluster.node(1).create(f"s3://{bucket}")
        cluster.all_in_sync()
        cluster.add(5)
        old, frozen, late = cluster.leader(), threading.Event(), []
        deposed = cluster.servers[old]

        def freeze(request):
            if request.key.endswith(".log") and request.method == "PUT":
                proxy.fault = None
                late.append(request.key.rpartition("/")[0])
                deposed.freeze()
                frozen.set()

        proxy.fault = freeze
        with cluster.node(old).start("topics", "offload", "--roll"):
            assert frozen.wait(120)
            del cluster.servers[old]
            new = cluster.leader(but=old)
            cluster.add(5)
            cluster.offload()
            manifest = cluster.node(new).manifest()
            deposed.process.send_signal(signal.SIGCONT)
        cluster.servers[old] = deposed
        cluster.all_in_sync()
        eventually("the manifest", lambda: all(cluster.node(node).manifest() == manifest for node in NODES))

        def collected():
            """The first offload after the old leader's upload has ended removes it."""
            cluster.add(1)
            cluster.offload()
            keys = [entry["Key"] for entry in s3.client.list_objects_v2(Bucket=bucket)["Contents"]]
            return not any(key.startswith(late[0]) for key in keys)

        eventually("the removal of the late upload", collected)
        cluster.check()
        cluster.node(cluster.leader()).run("topics", "verify", "t")
        cluster.stop_all()


def test_grown_and_copied(root):
    """A standalone directory becomes a cluster, and a copy of that cluster deletes its topic."""
    cluster, store = TieredCluster(root / "original"), root / "store"
    cluster.node(1).create(f"file://{store}").add_segments(0, 2)
    cluster.written = {n: b"%d" % n for n in range(200)}
    cluster.start(1, peers=(1,))
    cluster.check()
    cluster.stop_all()
    before = files_in(store)
    copy = TieredCluster(root / "copy")
    copy.ports, copy.written = cluster.ports, cluster.written
    shutil.copytree(cluster.root, copy.root)
    copy.start(1, peers=(1,))
    copy.check()
    eventually("the trim", lambda: copy.node(1).call("topics", "trim", "t", "-o", 150, "-y").returncode == 0)
    copy.node(1).run("topics", "delete", "t", "-y")
    copy.stop_all()
    after = files_in(store)
    assert before.items() <= after.items() and all_deleted(after.keys() - before.keys()), after.keys()
    assert not any(key.startswith(tuple(marked_deleted(after))) for key in before), "the original's objects will go"


def test_rolled_back_in_place(root):
    """A cluster that is older than its store offloads elsewhere, and leaves the later history alone."""
    cluster, store = TieredCluster(root), root / "store"
    node = cluster.node(1)

    def run_and_offload(count):
        cluster.start(1, peers=(1,))
        cluster.add(count)
        eventually("the offload", lambda: node.call("topics", "offload", "--roll").returncode == 0)
        cluster.check()
        cluster.stop_all()

    node.create(f"file://{store}")
    run_and_offload(2)
    shutil.copytree(node.path, root / "snapshot")
    written = dict(cluster.written)
    run_and_offload(3)
    later = files_in(store)
    for path in node.path.iterdir():
        (shutil.rmtree if path.is_dir() else os.unlink)(path)
    shutil.copytree(root / "snapshot", node.path, dirs_exist_ok=True)
    cluster.written = written
    run_and_offload(1)
    assert later.items() < files_in(store).items()


if __name__ == "__main__":
    try:
        run_tests(globals())
    finally:
        for process in Server.running:
            process.kill()
