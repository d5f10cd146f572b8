#!/usr/bin/env python3
"""Impairs one of three nodes in each round, under a load of aborted transactions, tombstones and tiering.

    node_files.py [ROUNDS [SEED [KIND...]]]

A round deletes, empties, flips a bit of or restores an older copy of one file, restores the whole
directory, keeps the node away or stalls its disk. The invariant: writes continue, and whichever replica
leads gives read_committed consumers exactly what was committed. A node may refuse to start only with a
message that names a remedy. A kind of file that KINDS lacks fails the test."""

import contextlib
import os
import random
import re
import shutil
import struct
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))

from checksums import crc32c
from diagnostics import messages
from harness import Client, equal, eventually, string, varint
from nodes import nodes
from raw_configs import alter_broker
from raw_producer import TRANSACTIONAL, Producer
from replica_cluster import NODES

ROUNDS = int(sys.argv[1]) if sys.argv[1:] else 10
SEED = int(sys.argv[2] if sys.argv[2:] else os.environ.get("SPOOL_SEED", "1"))
OPTIONS = ("log.scrub.interval.ms=100", "log.scrub.bytes.per.second=1000000000", "log.cleaner.backoff.ms=200",
           "log.retention.check.interval.ms=500", "log.stall.timeout.ms=2000")
TOPICS = {
    "plain": (),
    "keyed": ("cleanup.policy=compact", "delete.retention.ms=1", "min.cleanable.dirty.ratio=0"),
    "tiered": ("remote.storage.enable=true",),
}
LED = (*TOPICS, "__transaction_state", "__consumer_offsets")
KINDS = {
    ".lock", "cleaner-offset-checkpoint", "log-start-offset-checkpoint", "meta.properties",
    "replication-offset-checkpoint", "spool.locks", "spool.node", "spool.offsets", "spool.quorum", "spool.quorum-log",
    "spool.quorum-snapshot", "spool.reserve", "spool.server", "spool.stamp", "spool.tier", "spool.topics",
    "spool.watermarks", "spool.bad-spool.topics-N", "spool.configs", "spool.secured", "spool.security", "spool.brokers",
    "N.index", "N.log", "N.snapshot", "N.timeindex", "N.txnindex", "leader-epoch-checkpoint", "partition.metadata",
    "spool.aborted", "spool.cut-N", "spool.remote", "spool.remote-synced", "spool.segments", "spool.stable",
    "spool.state", "spool.synced", "spool.times",
}
UNFINISHED = (".tmp", ".cleaned", ".swap", "spool.compare", "spool.replacement")


def transactional_batch(records, producer):
    body = b""
    for delta, (key, value) in enumerate(records):
        fields = b"".join(varint(-1) if text is None else varint(len(text)) + text.encode() for text in (key, value))
        record = b"\0" + varint(0) + varint(delta) + fields + varint(0)
        body += varint(len(record)) + record
    now = int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", TRANSACTIONAL, len(records) - 1, now, now, producer.producer, producer.epoch, 0,
                       len(records)) + body
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


class Search:
    def __init__(self, cluster):
        self.cluster = cluster
        self.random = random.Random(SEED)
        self.committed = {topic: {} for topic in TOPICS}
        self.serial = 0
        self.away = None

    def transact(self, writes, commit):
        """Repeats a transaction until it has ended, which the keys make harmless."""
        def once():
            try:
                producer = Producer(self.cluster.servers[self.cluster.leader("__transaction_state", self.away)])
                if producer.init() != 0:
                    return False
                for topic, records in writes.items():
                    data = transactional_batch(records, producer)
                    body = (string(producer.name) + struct.pack(">hii", -1, 10000, 1) + string(topic) +
                            struct.pack(">iii", 1, 0, len(data)) + data)
                    leader = Client(self.cluster.servers[self.cluster.leader(topic, self.away)])
                    if producer.add(topic) != 0 or leader.produced(topic, leader.ask(0, 3, body))[0] != 0:
                        return False
                return producer.end(commit) == 0
            except (OSError, AssertionError):
                return False
        eventually("a transaction", once)

    def load(self):
        for commit in (False, True):
            self.serial += 1
            value = f"{'committed' if commit else 'aborted'}-{self.serial}".ljust(200, "x")
            keys = map(str, self.random.sample(range(40), 6))
            writes = {"plain": [(str(self.serial), value)], "tiered": [(str(self.serial), value)],
                      "keyed": [(key, self.random.choice((value, None))) for key in keys]}
            self.transact(writes, commit)
            for topic, records in writes.items() if commit else ():
                self.committed[topic].update(records)

    def check(self, topic):
        wanted = {key: value for key, value in self.committed[topic].items() if value}
        found = {}

        def read():
            """The markers follow the answer to a commit."""
            done = self.cluster.remote("consume", topic, "-F", "%k %v\n", status=None)
            assert "aborted" not in done.stdout, f"{topic} shows an aborted record"
            found.clear()
            found.update(line.split(" ") for line in done.stdout.splitlines())
            return done.returncode == 0 and all(found.get(key) == value for key, value in wanted.items())
        eventually(f"the committed records of {topic}", read)
        equal({key for key, value in found.items() if value}, set(wanted))

    def files(self, node):
        by_kind = {}
        for path in sorted(Path(self.cluster.directory(node)).rglob("*")):
            if path.is_file() and not path.name.endswith(UNFINISHED):
                by_kind.setdefault(re.sub(r"\d+(\.\d+)?", "N", path.name), []).append(path)
        assert by_kind.keys() <= KINDS, f"unknown kinds of files: {by_kind.keys() - KINDS}"
        return by_kind

    def harm_a_file(self, node, older):
        by_kind = self.files(node)
        paths = by_kind[self.random.choice(sys.argv[3:] or sorted(by_kind))]
        path = self.random.choice(paths if self.random.random() < 0.5 else sorted(paths, key=os.path.getmtime)[-5:])
        data, before = path.read_bytes(), older / path.relative_to(self.cluster.directory(node))
        how = self.random.choice(("delete", "empty", "flip", "restore"))
        print(f"  {how} {path.relative_to(self.cluster.root)}", flush=True)
        if how == "flip" and data:
            at = self.random.randrange(len(data))
            path.write_bytes(data[:at] + bytes([data[at] ^ 1 << self.random.randrange(8)]) + data[at + 1:])
        elif how == "restore" and before.exists():
            path.write_bytes(before.read_bytes())
        elif how == "empty":
            path.write_bytes(b"")
        else:
            path.unlink()

    def start(self, node):
        """Follows the advice of a node that refuses to start."""
        def ready():
            if self.cluster.servers[node].process.poll() is not None:
                last = messages(self.cluster.log(node))[-1]
                print(" ", last, flush=True)
                if "topics repair" in last:
                    self.cluster.spool(node, "topics", "repair", "--yes")
                    return self.cluster.start(node)
                folder = Path(self.cluster.directory(node))
                family = re.search(r"spool\.(quorum(?=\*)|secur)", last)
                named = re.findall(re.escape(str(folder)) + r"/[\w./-]*\w", last)
                assert re.search("delet|remov", last) and (family or named), "the message names no remedy"
                for path in folder.glob(family[0] + "*") if family else [Path(named[0])]:
                    path.unlink()
                self.cluster.start(node)
            with contextlib.suppress(OSError):
                return self.cluster.get(self.cluster.health[node], "/")[0] == 200
        self.cluster.start(node)
        eventually(f"node {node}", ready)

    def round(self, number):
        cluster, node, older = self.cluster, self.random.choice(NODES), self.cluster.root / "older"
        fault = self.random.choices(("file", "absence", "backup", "stall"), (16, 2, 1, 1))[0]
        print(f"round {number}: {fault}, node {node}", flush=True)
        if fault == "stall":
            self.restart(node)  # forgets how slow its disk was
            with cluster.stalled(node):
                cluster.remote("produce", "bystander", stdin="x\n")
                eventually("the hand-over", lambda: cluster.get(cluster.health[node], "/")[0] == 503)
                server, self.away = cluster.servers.pop(node), node
                self.load()
            cluster.servers[node] = server
            cluster.wait_ready(node)
        else:
            shutil.rmtree(older, ignore_errors=True)
            self.restart(node, lambda: shutil.copytree(cluster.directory(node), older))
            self.load()
            self.random.choice((cluster.stop, cluster.kill))(node)
            self.away = node
            for _ in range(15 if fault == "absence" else 1):
                self.load()
            if fault == "file":
                self.harm_a_file(node, older)
            elif fault == "backup":
                shutil.rmtree(cluster.directory(node))
                older.rename(cluster.directory(node))
            self.start(node)
        self.away = None
        for topic in LED:
            cluster.lead(topic, node)
        self.load()
        for topic in TOPICS:
            self.check(topic)
        eventually("the repairs", lambda: not any(cluster.metric(n, "spool_damaged_partitions") for n in NODES))

    def restart(self, node, between=lambda: None):
        self.cluster.stop(node)
        between()
        self.start(node)
        for topic in LED:
            self.cluster.all_in_sync(topic)


def main():
    with nodes(*(f"-c{option}" for option in OPTIONS), stalls=True) as cluster:
        cluster.spool(1, "topics", "tier", f"file://{cluster.root}/store")
        equal(alter_broker(cluster.servers[1], "", {"max.connections": "5000"})[0], 0)
        cluster.remote("serve", "quotas", "alter", "--client-id", "other", "-c", "producer_byte_rate=1M")
        cluster.remote("produce", "bystander", "--transaction", stdin="x\n")
        cluster.remote("consume", "bystander", "-g", "g")
        for topic, configs in TOPICS.items():
            age = 100 if topic == "keyed" else 20 * ROUNDS
            cluster.remote("topics", "create", topic, f"-csegment.ms={age}", *(f"-c{c}" for c in configs))
        search = Search(cluster)
        for _ in range(5):
            search.load()
        for number in range(ROUNDS):
            search.round(number)


if __name__ == "__main__":
    main()
