#!/usr/bin/env python3
# ctest: threads
"""Produce validation, metadata and fetch responses that clients can compare with Kafka's."""

import gzip
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import tempfile
import time

import search_path  # noqa: F401
from checksums import crc32c
from harness import SPOOL, Client, Server, equal, eventually, string, varint
from raw_producer import Producer
from raw_requests import create, metadata
from replica_cluster import NODES, Cluster, clean_up
from wire_fields import compact

UNKNOWN_PARTITION, TIMED_OUT, INVALID_TIMESTAMP, INVALID_REQUEST, INVALID_RECORD = 3, 7, 32, 42, 87
GZIP, LZ4, APPEND_TIME = 1, 3, 8
NOW, DAY = int(time.time() * 1000), 86_400_000
ONE = struct.pack(">i", 1)


class Reply:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        found = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return found[0] if len(found) == 1 else found

    def string(self):
        size = self.take("h")
        return None if size < 0 else self.take(f"{size}s").decode()


def batch(times, keyless=(), newest=None, attributes=0, pack=None, value=b"v"):
    records = b""
    for i, at in enumerate(times):
        key = varint(-1) if i in keyless else varint(1) + b"k"
        body = b"\0" + varint(at - times[0]) + varint(i) + key + varint(len(value)) + value + b"\0"
        records += varint(len(body)) + body
    pack = pack or (gzip.compress if attributes & 7 == GZIP else bytes)
    tail = struct.pack(">hiqqqhii", attributes, len(times) - 1, times[0], newest or max(times),
                       -1, -1, -1, len(times)) + pack(records)
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


def produce(client, topic, records, timeout_ms=600_000):
    """Returns the error and the indexes in record_errors."""
    reply = Reply(client.ask(0, 8, struct.pack(">hhi", -1, -1, timeout_ms) + ONE + string(topic) +
                             struct.pack(">iii", 1, 0, len(records)) + records))
    error, count = reply.take(f"{14 + len(topic)}xh24xi")
    return error, [(reply.take("i"), reply.string())[0] for _ in range(count)]


def stored(client, topic, records):
    error, offset = client.produce(topic, records)
    equal(error, 0)
    data = client.fetch(topic, offset)[2]
    equal(Reply(data).take("17xI"), crc32c(data[21:]))
    return data


def topics(directory, verb, name, *configs):
    subprocess.run([SPOOL, "-d", directory, "topics", verb, name, *(f"--config={c}" for c in configs)], check=True)


def test_invalid_records(directory, client):
    for topic, codec in (("asis", "producer"), ("recompressed", "zstd")):
        topics(directory, "create", topic, "cleanup.policy=compact", f"compression.type={codec}",
               f"message.timestamp.before.max.ms={DAY}", f"message.timestamp.after.max.ms={DAY}")
        old, new = NOW - 2 * DAY, NOW + 2 * DAY
        for times, keyless, want in (([old, NOW], (), (INVALID_TIMESTAMP, [0])),
                                     ([NOW, old, NOW], (), (INVALID_TIMESTAMP, [1])),
                                     ([NOW, new], (), (INVALID_TIMESTAMP, [1])),
                                     ([NOW, 2**63 - 1, -2], (), (INVALID_TIMESTAMP, [1, 2])),
                                     ([NOW] * 4, (1, 3), (INVALID_RECORD, [1, 3])),
                                     ([NOW, NOW - 1], (1,), (INVALID_RECORD, [1])),
                                     ([NOW, old, NOW], (0, 2), (INVALID_TIMESTAMP, [0, 1, 2])),
                                     ([-1, NOW], (), (0, []))):
            for attributes in (0, GZIP):
                equal(produce(client, topic, batch(times, keyless, NOW, attributes)), want)
        equal(client.fetch(topic, 0)[1], 4)
    equal(produce(client, "asis", batch([NOW] * 10_001, range(10_001))), (INVALID_RECORD, list(range(10_000))))


def test_header_is_corrected(directory, client):
    for topic in ("asis", "recompressed"):
        for attributes in (0, GZIP, APPEND_TIME, GZIP | APPEND_TIME):
            for newest in (NOW - 5, NOW, NOW + 9 * DAY):
                data = stored(client, topic, batch([NOW - 5, NOW, NOW - 9], (), newest, attributes))
                equal((data[22] & APPEND_TIME, Reply(data).take("35xq")), (0, NOW))
    topics(directory, "create", "stamped", "message.timestamp.type=LogAppendTime", "message.timestamp.before.max.ms=1")
    equal(produce(client, "stamped", batch([NOW], attributes=APPEND_TIME)), (INVALID_TIMESTAMP, [0]))
    data = stored(client, "stamped", batch([5, 6], newest=5))
    assert data[22] & APPEND_TIME and Reply(data).take("35xq") >= NOW


def test_lz4_is_readable_by_java(client):
    def frame(data, descriptor="604082"):
        return bytes.fromhex("04224d18" + descriptor) + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)

    def roundtrip(pack):
        sent = batch([NOW], attributes=LZ4, pack=pack, value=bytes(100))
        return sent[61:], stored(client, "asis", sent)[61:]

    equal(*roundtrip(frame))
    for pack in (lambda data: frame(data, "4040c0"), lambda data: frame(data[:3]) + frame(data[3:])):
        _, block = roundtrip(pack)
        assert block[4] & 0x20 and block.count(block[:4]) == 1, block
    equal(produce(client, "asis", batch([NOW], attributes=LZ4, pack=lambda data: frame(data)[:-2]))[0], INVALID_RECORD)


def test_api_versions(client):
    def error(name, version):
        return Reply(client.ask(18, 3, b"\0" + compact(name) + compact(version) + b"\0")).take("h")

    for bad in ("", "a b", "-a", "a.", "a_b", "\xe9"):
        equal((error(bad, "1"), error("a", bad)), (INVALID_REQUEST, INVALID_REQUEST))
    equal(error("My-client.js", "1"), 0)


def test_aborted_transactions(server):
    equal(create(server, "tx"), 0)
    producer = Producer(server)
    equal(producer.init(), 0)
    for _ in range(4):
        equal((producer.add("tx"), producer.write("tx", [bytes(1000)])[0], producer.end(False)), (0, 0, 0))

    def aborted(offset, limit):
        reply = Reply(producer.ask(1, 4, struct.pack(">iiiib", -1, 0, 0, limit, 1) + ONE + string("tx") +
                                   struct.pack(">iiqi", 1, 0, offset, limit)))
        return [reply.take("8xq") for _ in range(reply.take("38xi"))]

    eventually("all markers", lambda: aborted(0, 100_000) == [0, 2, 4, 6])
    equal([aborted(0, 1), aborted(2, 2500), aborted(8, 2500)], [[0], [2, 4], []])


def identity(server):
    """Returns the racks by node, the cluster id and the cluster's authorized operations."""
    reply = Reply(Client(server).ask(3, 8, bytes(4) + b"\0\1\0"))
    nodes = [(reply.take("i"), reply.string(), reply.take("i"), reply.string()) for _ in range(reply.take("4xi"))]
    return {node[0]: node[3] for node in nodes}, reply.string(), reply.take("8xi")


def quorum(server, topic="__cluster_metadata"):
    """Returns the error, the leader, the high watermark and each voter's log end offset."""
    reply = Reply(Client(server).ask(55, 1, b"\0\2" + compact(topic) + b"\2" + bytes(7)))
    equal(reply.take("xh"), 0)
    error, leader, high, count = reply.take(f"{7 + len(topic)}xhi4xqB")
    return error, leader, high, dict(reply.take("iq17x") for _ in range(count - 1))


def test_rack_and_cluster_id(root):
    def served(directory, *flags):
        server = Server(directory, *flags)
        found = identity(server)
        equal(server.end()[0], 0)
        return found

    first, copy = root / "first", root / "copy"
    first.mkdir()
    derived = f"spool-{first.stat().st_dev:x}-{first.stat().st_ino:x}"
    equal(served(first, "-c", "broker.rack=a"), ({1: "a"}, derived, 8096))
    shutil.copytree(first, copy)
    equal(served(copy, "-c", "broker.rack=a", "--rack", "b")[:2], ({1: "b"}, derived))
    version_1 = "spool cluster-id 1\nspool-801-2a\nxxh3 58bb0203a60b064c\n"
    (copy / "spool.cluster-id").write_text(version_1)
    equal(served(copy)[:2], ({1: None}, version_1.splitlines()[1]))
    (copy / "spool.cluster-id").write_text(version_1.replace("spool-", "spoil-"))
    failed = subprocess.run([SPOOL, "-d", copy, "serve", "--listen", "127.0.0.1:0", "--stdin-eof-exits"],
                            input=b"", capture_output=True)
    assert failed.returncode != 0 and b"spool.cluster-id' is damaged" in failed.stderr, failed
    (first / "meta.properties").write_text("version=1\nnode.id=1\ncluster.id=q1Sh-9_ISia_zwGINzRvyQ\n")
    equal(served(first)[1], "q1Sh-9_ISia_zwGINzRvyQ")


def fill_segments(client, topic):
    """Rolls the log several times, without waiting for followers."""
    for hour in range(5):
        equal(client.produce(topic, batch([NOW - DAY + hour * 3_600_000]), acks=1)[0], 0)


def await_compaction(client, topic):
    eventually("compaction", lambda: client.fetch(topic, 0)[2][:8] == struct.pack(">q", 3))


def test_compaction_without_a_roll(directory, client):
    topics(directory, "create", "idle", "segment.ms=1000")
    fill_segments(client, "idle")
    subprocess.run([SPOOL, "-d", directory, "topics", "alter", "idle", "-ccleanup.policy=compact", "-y"], check=True)
    await_compaction(client, "idle")


def test_cluster(cluster):
    for node in NODES:
        cluster.start(node, "-c", f"broker.rack=r{node}", "-c", f"log.cleaner.backoff.ms={DAY}",
                      "-c", "log.cleanup.policy=compact", "-c", "log.roll.ms=1000",
                      "-c", "log.cleaner.min.cleanable.ratio=0.01")
    servers = cluster.servers
    eventually("racks", lambda: identity(servers[1])[0] == {node: f"r{node}" for node in NODES})

    def caught_up(server):
        error, leader, high, ends = quorum(server)
        return (error, leader, ends) == (0, metadata(server, "t")[1], dict.fromkeys(NODES, high))

    eventually("a quorum without lag", lambda: all(map(caught_up, servers.values())))
    leader = quorum(servers[1])[1]
    followers = [node for node in NODES if node != leader]
    for topic in ("t", "burst"):
        equal(create(servers[leader], topic, assignment=[leader, *followers]), 0)
        cluster.all_in_sync(topic)
    client = Client(servers[leader])
    small, large = batch([NOW]), batch([NOW], value=bytes(500_000))
    equal(produce(client, "t", small), (0, []))
    servers[followers[0]].freeze()
    fill_segments(client, "burst")
    equal(produce(client, "t", small, timeout_ms=20), (TIMED_OUT, []))
    # These fill the replication window. The follower may leave the ISR at any point.
    assert {produce(client, "t", large, timeout_ms=1)[0] for _ in range(40)} <= {0, TIMED_OUT}
    eventually("the follower lags", lambda: (found := quorum(servers[leader]))[3][followers[0]] < found[2])
    servers[followers[0]].process.send_signal(signal.SIGCONT)
    equal(client.produce("t", small), (0, 42))
    await_compaction(client, "burst")
    for server in servers.values():
        equal(server.end()[0], 0)


def main():
    root = tempfile.mkdtemp()
    try:
        directory = os.path.join(root, "alone")
        server = Server(directory, "-c", "log.cleaner.backoff.ms=100")
        client = Client(server)
        test_invalid_records(directory, client)
        test_header_is_corrected(directory, client)
        test_lz4_is_readable_by_java(client)
        equal(produce(client, "asis", batch([NOW]), timeout_ms=0), (0, []))
        test_api_versions(client)
        test_aborted_transactions(server)
        equal(quorum(server), (0, 1, 0, {1: 0}))
        equal(quorum(server, "other")[0], UNKNOWN_PARTITION)
        test_compaction_without_a_roll(directory, client)
        equal(server.end()[0], 0)
        test_rack_and_cluster_id(pathlib.Path(root))
        test_cluster(Cluster(root))
    finally:
        clean_up(root)


if __name__ == "__main__":
    main()
