#!/usr/bin/env python3
# ctest: threads
"""Configs take effect, or spool says that they do not: group configs, flushing, connection limits,
replication throttles and the internal topics."""

import ctypes
import os
import signal
import struct
import subprocess
import tempfile

import search_path  # noqa: F401
from harness import SPOOL, Client, Server, batch, equal, eventually, spool, string
from raw_configs import BROKER, GROUP, ONE, TOPIC, alter
from raw_requests import create
from replica_cluster import NODES, Cluster, clean_up, isr

STATIC, DEFAULT, OF_GROUP = 4, 5, 8
INVALID_CONFIG, INVALID_REQUEST = 40, 42
SESSION, HEARTBEAT = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
ODD_GROUP = "a b/\n\u00e9"


def describe(server, kind, resource, name):
    """Returns (value, source)."""
    reply = Client(server).ask(32, 1, ONE + kind + string(resource) + ONE + string(name) + b"\0")
    rest = reply.split(string(name), 1)[1]
    size = struct.unpack_from(">h", rest)[0]
    return rest[2:2 + size].decode(), rest[3 + size]


def stderr_of(status, *argv):
    done = subprocess.run([SPOOL, *argv], input="", capture_output=True, text=True, check=False)
    assert done.returncode == status, done
    return done.stderr


def segment(directory, topic):
    return f"{directory}/{topic}-0/{0:020}.log"


def test_group_configs(directory):
    server = Server(directory, "-c", "group.consumer.min.session.timeout.ms=1000",
                    "-c", "group.consumer.heartbeat.interval.ms=6000")
    client = Client(server)
    for name, value, text in ((SESSION, "60001", "at most group.consumer.max.session"),
                              (HEARTBEAT, "4999", "at least group.consumer.min.heartbeat"),
                              (SESSION, "6000", "must be less than"),
                              (SESSION, "soon", "not a 32-bit integer"),
                              ("share.auto.offset.reset", "earliest", "not supported")):
        assert text in alter(client, GROUP, "g", {name: value}, INVALID_CONFIG)
    alter(client, GROUP, "", {SESSION: "50000"}, INVALID_REQUEST)
    alter(client, GROUP, "g", {SESSION: "50000"}, validate_only=True)
    equal(describe(server, GROUP, "g", SESSION), ("45000", DEFAULT))
    equal(describe(server, GROUP, "g", HEARTBEAT), ("6000", STATIC))
    alter(client, GROUP, ODD_GROUP, {SESSION: "9000", HEARTBEAT: "7000"})
    assert ODD_GROUP.encode() + GROUP in client.ask(74, 1, b"\0\2" + GROUP + b"\0")
    server.end(signal.SIGKILL)
    server = Server(directory)
    equal(describe(server, GROUP, ODD_GROUP, HEARTBEAT), ("7000", OF_GROUP))
    equal(describe(server, GROUP, ODD_GROUP, SESSION), ("45000", OF_GROUP))  # the new minimum
    equal(server.end()[0], 0)
    for config in ("session.timeout.ms=1", "assignors=sticky", "migration.policy=upgrade,disabled"):
        assert config.split("=")[0] in stderr_of(
            2, "serve", "-d", directory, "--listen", "127.0.0.1:0", "--stdin-eof-exits",
            "-c", "group.consumer." + config)


def test_warnings(directory):
    for action in ("create", "alter"):
        said = stderr_of(0, "topics", "-d", directory, action, "t", "-c", "preallocate=true",
                         "-c", "flush.ms=5")
        assert "'preallocate' has no effect" in said and "flush" not in said, said
    server = Server(directory, "-c", "log.roll.jitter.hours=1", "-c", "log.flush.interval.ms=9",
                    "-c", "group.coordinator.rebalance.protocols=classic,share")
    where = ("-b", f"127.0.0.1:{server.port}")
    assert "'local.retention.ms' has no effect" in stderr_of(
        0, "topics", *where, "create", "u", "-c", "local.retention.ms=1")
    alter(Client(server), TOPIC, "t", {"file.delete.delay.ms": "1"})
    alter(Client(server), BROKER, "", {"num.io.threads": "9", "log.preallocate": "true"})
    log = [line for line in server.end()[2].decode().splitlines() if "no effect" in line]
    for name in ("log.roll.jitter.hours", "'share'", "local.retention.ms", "file.delete.delay.ms",
                 "num.io.threads", "log.preallocate"):
        assert any(name in line for line in log), (name, log)
    assert not any("flush" in line for line in log), log


def dirty(path):
    """The file's unsynced pages, by cachestat(2); 0 where the kernel does not tell."""
    stat = (ctypes.c_uint64 * 5)()
    with open(path, "rb") as file:
        ctypes.CDLL(None).syscall(451, file.fileno(), (ctypes.c_uint64 * 2)(), stat, 0)
    return stat[1]


def test_flush(directory):
    spool(directory, "topics", "create", "local", "-c", "flush.messages=1")
    spool(directory, "produce", "local", "--fsync", "never", input=b"x\n")
    equal(dirty(segment(directory, "local")), 0)
    server = Server(directory)
    client, path = Client(server), segment(directory, "t")

    def write(count=1):
        equal(client.produce("t", batch([b"x"] * count), acks=1)[0], 0)

    equal(create(server, "t"), 0)
    write()
    if not dirty(path):
        print("unsynced pages are not visible here; checking only the acknowledgements")
    alter(client, BROKER, "", {"log.flush.interval.messages": "3"})
    for _ in range(3):
        write(3)
        equal(dirty(path), 0)
    alter(client, TOPIC, "t", {"flush.messages": "1000", "flush.ms": "20"})
    for _ in range(3):
        write()
        eventually("flush.ms", lambda: not dirty(path))
    equal(server.end()[0], 0)


def test_connections_per_address(directory):
    server = Server(directory, "-c", "max.connections.per.ip=2")

    def connect():
        try:
            client = Client(server)
            client.ask(18, 0, b"")
        except (OSError, AssertionError):
            return None
        return client

    first, second = connect(), connect()
    assert first and second and not connect()
    spool(directory, "topics", "create", "t")  # local commands are exempt
    name = "max.connections.per.ip.overrides"
    for bad in ("127.0.0.1", "db:3", "127.0.0.1:-1", "127.0.0.1:"):
        alter(first, BROKER, "", {name: bad}, INVALID_CONFIG)
    alter(first, BROKER, "", {name: "[::1]:0, 127.0.0.1:3"})
    third = connect()
    assert third and not connect()
    second.socket.close()
    eventually("a free slot", connect)
    assert b"max.connections.per.ip" in server.end()[2]


def start(cluster, node):
    cluster.start(node, "-c", "offsets.topic.replication.factor=2",
                  "-c", "transaction.state.log.replication.factor=1",
                  "-c", "transaction.state.log.min.isr=3")


def test_replicated_group_configs(cluster):
    """Node 1 brings an override from its time as a standalone broker."""
    def expect(name, wanted):
        eventually(name, lambda: all(describe(server, GROUP, ODD_GROUP, name) == wanted
                                     for server in cluster.servers.values()))

    expect(HEARTBEAT, ("7000", OF_GROUP))
    alter(Client(cluster.servers[3]), GROUP, ODD_GROUP, {SESSION: "50000"})
    equal(cluster.servers.pop(3).end()[0], 0)
    alter(Client(cluster.servers[2]), GROUP, ODD_GROUP, {HEARTBEAT: None})
    start(cluster, 3)
    expect(HEARTBEAT, ("5000", DEFAULT))
    expect(SESSION, ("50000", OF_GROUP))


def test_internal_topics(cluster):
    for key_type in (b"\0", b"\1"):
        Client(cluster.servers[1]).ask(10, 1, string("id") + key_type)
    eventually("two replicas", lambda: len(isr(cluster, "__consumer_offsets")) == 2)
    cluster.all_in_sync("__transaction_state")
    equal(describe(cluster.servers[1], TOPIC, "__transaction_state", "min.insync.replicas")[0], "3")


def test_throttle(cluster, side, replicas):
    client, free = Client(cluster.servers[1]), side + "-free"
    rate = side + ".replication.throttled.rate"
    alter(client, BROKER, "", {rate: "0"})
    for topic, listed in ((side, replicas), (free, "1:1,1:3,0:9")):
        equal(create(cluster.servers[1], topic, assignment=[1, 2]), 0)
        alter(client, TOPIC, topic, {side + ".replication.throttled.replicas": listed})
        for number in range(10):
            cluster.write(number, topic)  # acks=all: node 2 is in sync, so it is not throttled
        client.ask(45, 0, b"\0" + struct.pack(">ibb", 30000, 2, len(topic) + 1) + topic.encode() +
                   struct.pack(">bibiii", 2, 0, 4, *NODES) + b"\0\0\0")
    cluster.all_in_sync(free)
    cluster.write(10, side)
    assert 3 not in isr(cluster, side)
    copy = segment(cluster.directory(3), side)
    assert not os.path.exists(copy) or os.path.getsize(copy) == 0
    alter(client, BROKER, "", {rate: "600"})
    cluster.all_in_sync(side)
    alter(client, BROKER, "", {rate: None})


def main():
    root = tempfile.mkdtemp(prefix="spool-configs.")
    try:
        cluster = Cluster(root)
        test_group_configs(cluster.directory(1))
        for test in (test_warnings, test_flush, test_connections_per_address):
            test(os.path.join(root, test.__name__))
        for node in NODES:
            start(cluster, node)
        eventually("three nodes", lambda: create(cluster.servers[1], "t", 3) == 0)
        cluster.all_in_sync()
        test_internal_topics(cluster)
        test_throttle(cluster, "leader", "0:1, 0:2")
        test_throttle(cluster, "follower", "*")
        test_replicated_group_configs(cluster)
    finally:
        clean_up(root)


if __name__ == "__main__":
    main()
