#!/usr/bin/env python3
# ctest: threads
"""`spool serve` administered: partitions, deleted records, configs of topics and of the broker, and
what the server does and tells on its own."""

import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import time
import urllib.error
import urllib.request

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Client, Server, batch, equal, main, spool, string
from ports import free_ports
from raw_admin import APPEND, BROKER, DELETE, FROM_ALL, FROM_DEFAULT, FROM_START, FROM_TOPIC, SET, TOPIC, Admin, get


def test_partitions_and_records(root):
    server = Server(root + "/log")
    c = Admin(server)
    equal(c.metadata("t"), (1, 0))
    equal([c.create_on("elsewhere", 7), c.create_on("here", 1)], [39, 0])
    equal(c.create_partitions("t", 3), 0)
    equal(c.create_partitions("t", 3), 37)
    equal(c.create_partitions("none", 3), 3)
    for i in range(5):
        equal(c.produce("t", batch([b"%d" % i]), partition=2), (0, i))
    equal(c.delete_records("t", 2, partition=2), (0, 2))
    equal(c.delete_records("t", 1, partition=2), (0, 2))
    equal(c.delete_records("t", 6, partition=2), (1, -1))
    equal(c.delete_records("t", -1, partition=2), (0, 5))
    # The log goes on where it ended.
    equal(c.produce("t", batch([b"5"]), partition=2), (0, 5))
    server.end()
    equal(spool(root + "/log", "consume", "t"), b"5\n")


def test_new_topics(root):
    """What a client is told of a topic that it makes."""
    server = Server(root + "/log")
    c = Admin(server)
    equal([c.create_on("a_b", 1), c.create_on("a.b", 1), c.create_on("a_b", 1)], [0, 17, 36])
    # CreateTopics version 5, which is flexible: all configs that hold, with where they come from.
    config = b"\x02\x0dretention.ms\x0377\0"
    reply = c.ask(19, 5, b"\0\x02\x02c" + struct.pack(">ih", 1, 1) + b"\x01" + config + b"\0" +
                  struct.pack(">ib", 10000, 0) + b"\0")
    assert b"\x0dretention.ms\x0377\0\x01\0" in reply, reply
    assert b"\x0esegment.bytes\x0b1073741824\0\x05\0" in reply, reply
    server.end()


def test_topic_configs(root):
    server = Server(root + "/log", "-c", "log.retention.hours=1", "-c", "message.max.bytes=2000")
    c = Admin(server)
    c.metadata("t")
    equal(c.configs(TOPIC, "t")["max.message.bytes"], ("2000", FROM_START))
    equal(c.configs(TOPIC, "t")["retention.ms"][0], "3600000")
    equal(c.produce("t", batch([bytes(3000)]))[0], 10)
    equal(c.alter(TOPIC, "t", (SET, "max.message.bytes", "4000"),
                  (APPEND, "cleanup.policy", "compact")), 0)
    now = c.configs(TOPIC, "t")
    equal(now["max.message.bytes"], ("4000", FROM_TOPIC))
    equal(now["cleanup.policy"], ("delete,compact", FROM_TOPIC))
    # Records of a compacted topic need a key.
    equal(c.produce("t", batch([bytes(3000)]))[0], 87)
    equal(c.alter(TOPIC, "t", (DELETE, "cleanup.policy", None)), 0)
    equal(c.produce("t", batch([bytes(3000)])), (0, 0))
    equal(c.alter(TOPIC, "t", (SET, "retention.ms", "soon")), 40)
    equal(c.alter(TOPIC, "t", (SET, "no.such", "1")), 40)
    equal(c.alter(TOPIC, "none", (SET, "retention.ms", "1")), 3)
    server.end()
    assert b"max.message.bytes=4000" in spool(root + "/log", "topics", "describe", "t")


def test_broker_configs(root):
    server = Server(root + "/log", "--node-id", "7")
    c = Admin(server)
    c.metadata("t")
    equal(c.configs(BROKER, "7")["message.max.bytes"], ("1048588", FROM_DEFAULT))
    equal(c.alter(BROKER, "", (SET, "message.max.bytes", "1000")), 0)
    equal(c.configs(BROKER, "7")["message.max.bytes"], ("1000", FROM_ALL))
    equal(c.configs(TOPIC, "t")["max.message.bytes"], ("1000", FROM_ALL))
    equal(c.produce("t", batch([bytes(2000)]))[0], 10)
    for change in ((SET, "num.partitions", "3"), (SET, "message.max.bytes", "-1"),
                   (SET, "ssl.keystore.location", "/f")):
        equal(c.alter(BROKER, "", change), 40)
    # Said by tools that move partitions; it does nothing here.
    equal(c.alter(BROKER, "", (SET, "leader.replication.throttled.rate", "1000")), 0)
    equal(c.alter(BROKER, "8", (SET, "message.max.bytes", "1000")), 42)
    server.end()
    # What clients have changed is there after a start.
    server = Server(root + "/log", "--node-id", "7", "-c", "message.max.bytes=5000")
    c = Admin(server)
    equal(c.configs(BROKER, "7")["message.max.bytes"], ("1000", FROM_ALL))
    equal(c.alter(BROKER, "", (DELETE, "message.max.bytes", None)), 0)
    equal(c.configs(BROKER, "7")["message.max.bytes"], ("5000", FROM_START))
    equal(c.produce("t", batch([bytes(2000)])), (0, 0))


def test_properties(root):
    path = root + "/server.properties"

    def refused(text, want):
        with open(path, "w", encoding="ascii") as f:
            f.write(text)
        done = subprocess.run([SPOOL, "serve", "-d", root + "/log", "--properties", path],
                              capture_output=True, check=False, text=True)
        equal(done.returncode, 2)
        assert want in done.stderr, done.stderr
    refused("# a comment\n\nssl.keystore.location=/etc/k\n", f"{path}:3: ")
    refused("num.partitions=0\n", f"{path}:1: ")
    refused("listeners=SSL://:9093\n", "needs ssl.keystore.location")
    refused("log.dirs=/elsewhere\n", "choose the directory with -d")
    refused("log.dirs=\n", "log.dirs is ''")
    with open(path, "w", encoding="ascii") as f:
        f.write(f"node.id=5\nnum.io.threads = 8\nlog.dirs={root}/log\nnum.partitions: 4\n"
                "controller.listener.names=C\nlisteners=PLAINTEXT://127.0.0.1:1,\\\n  C://:2\n")
    server = Server(root + "/log", "--properties", path)
    c = Admin(server)
    equal(c.metadata("t"), (5, 0))
    equal(c.configs(BROKER, "5")["num.partitions"], ("4", FROM_START))
    equal(c.produce("t", batch([b"a"]), partition=3), (0, 0))
    _, _, err = server.end()
    assert re.fullmatch(rb'time=\S+Z level=warn msg="these configs have no effect in spool: .*'
                        rb'num\.io\.threads.*"\n', err), err


def test_retention_without_appends(root):
    server = Server(root + "/log", "-c", "log.retention.check.interval.ms=100")
    c = Admin(server)
    c.metadata("t")
    old = int(time.time() * 1000) - 3600 * 1000
    equal(c.produce("t", batch([b"old"], at=old)), (0, 0))
    equal(c.produce("t", batch([b"old too"], at=old)), (0, 1))
    equal(c.alter(TOPIC, "t", (SET, "retention.ms", "60000")), 0)
    end = time.monotonic() + 20 * SLOW
    while c.first_offset("t") != 2:
        assert time.monotonic() < end, "old records are still there"
        time.sleep(0.05)
    equal(c.produce("t", batch([b"new"])), (0, 2))
    equal(c.fetch("t", 2)[1], 3)


def test_records_without_a_time_are_as_old_as_their_file(root):
    server = Server(root + "/log", "-c", "log.retention.check.interval.ms=100", "-c", "log.retention.hours=168")
    c = Admin(server)
    c.metadata("t")
    c.metadata("z")  # looked at after t
    equal(c.produce("t", batch([b"young", b"too"], at=-1)), (0, 0))
    equal(c.produce("z", batch([b"old"], at=1)), (0, 0))
    end = time.monotonic() + 20 * SLOW
    while c.first_offset("z") != 1:
        assert time.monotonic() < end, "an old record is still there"
        time.sleep(0.05)
    equal(c.first_offset("t"), 0)


# What Kafka's broker goes by for topics that say nothing themselves is not known.
def test_retention_of_a_brokers_topics(root):
    log = root + "/log"
    shutil.copytree(os.environ["SPOOL_GOLDEN_DIR"] + "/metadata", log)
    check = ["-c", "log.retention.check.interval.ms=100"]
    server = Server(log, *check)
    c = Admin(server)
    month = 30 * 24 * 3600 * 1000
    old = batch([b"1", b"2", b"3"], at=int(time.time() * 1000) - month)
    error, first = c.produce("made-2", old)
    equal(error, 0)
    line = server.process.stderr.readline()
    assert b"topic 'made-2' and other topics that Kafka created" in line, line
    time.sleep(1)
    equal(c.fetch("made-2", first)[1], first + 3)
    equal(c.first_offset("made-2"), 0)
    equal(server.end()[2], b"")
    c = Admin(Server(log, *check, "-c", "log.retention.hours=168"))
    end = time.monotonic() + 20 * SLOW
    while c.first_offset("made-2") != first + 3:
        assert time.monotonic() < end, "old records are still there"
        time.sleep(0.05)


def metrics_of_the_manual():
    """Named in its list; what its queries ask for must be there."""
    path = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../man/spool-serve.8.md")
    with open(path, encoding="ascii") as f:
        section = f.read().split("## Metrics\n")[1].split("\n## ")[0]
    listed, queries = section.split("Queries for a dashboard")
    names = set(re.findall(r"[a-z]+_[a-z_]+", "".join(re.findall(r"^- .*?\\$", listed, re.M | re.S))))
    asked = {re.sub("_bucket$", "", n) for n in re.findall(r"kafka_[a-z_]+", queries)}
    assert len(asked) > 4 and asked <= names, asked - names
    return names


def test_metrics_and_health(root):
    metrics, health = free_ports(2)
    server = Server(root + "/log", "--metrics", f"127.0.0.1:{metrics}",
                    "--health", f"127.0.0.1:{health}")
    c = Admin(server)
    c.metadata("t")
    one = batch([b"a", b"b", b"c"])
    c.produce("t", one)
    c.fetch("t", 0)
    # OffsetCommit version 2, of nobody in particular.
    c.ask(8, 2, string("g") + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1) +
          string("t") + struct.pack(">iiq", 1, 0, 1) + string(""))
    equal(get(health, "/"), "ready\n")
    text = get(metrics, "/metrics")
    for line in ('kafka_server_brokertopicmetrics_messagesin_total{topic="t"} 3',
                 f'kafka_server_brokertopicmetrics_bytesin_total{{topic="t"}} {len(one)}',
                 f'kafka_server_brokertopicmetrics_bytesout_total{{topic="t"}} {len(one)}',
                 'kafka_log_log_logendoffset{topic="t",partition="0"} 3',
                 f'kafka_log_log_size{{topic="t",partition="0"}} {len(one)}',
                 'kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"} 2',
                 'kafka_network_requestmetrics_totaltime_seconds_count{request="Produce"} 1',
                 'kafka_server_replicamanager_underreplicatedpartitions 0'):
        assert line + "\n" in text, (line, text)
    # Each line is a comment or a sample, and no family comes twice.
    for line in text.splitlines():
        assert re.fullmatch(r'# (HELP|TYPE) .+|[a-z_]+({([a-z]+="[^"]*",?)+})? [-+0-9.e]+', line), line
    names = re.findall(r"^# TYPE (\S+)", text, re.M)
    equal(len(names), len(set(names)))
    of_nodes = {"spool_damaged_partitions", "spool_unrepairable_partitions", "spool_repairs_total",
                "spool_scrubbed_bytes_total"}
    equal(set(names), metrics_of_the_manual() - of_nodes)
    # One that is made anew under the same name has nothing of the other's.
    end = 'kafka_log_log_logendoffset{topic="t",partition="0"} '
    spool(root + "/log", "topics", "delete", "t", "--yes")
    spool(root + "/log", "topics", "create", "t")
    assert end + "0\n" in get(metrics, "/metrics")
    # Who has asked may close its side before the answer comes.
    with socket.create_connection(("127.0.0.1", metrics), timeout=20 * SLOW) as s:
        s.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        s.shutdown(socket.SHUT_WR)
        with s.makefile("rb") as reply:
            equal(reply.readline(), b"HTTP/1.1 200 OK\r\n")
            assert reply.read().endswith(b"\n")
    try:
        get(metrics, "/other")
        raise AssertionError("there is another page")
    except urllib.error.HTTPError as e:
        equal(e.code, 404)
        e.close()


def test_offsets_can_be_watched(root):
    """There are programs that read what groups commit out of its topic."""
    server = Server(root + "/log")
    c, reader = Admin(server), Client(server)
    c.metadata("t")
    equal(c.produce("t", batch([b"a", b"b"])), (0, 0))
    topic = "__consumer_offsets"

    def commit(offset):
        c.ask(8, 2, string("g") + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1) +
              string("t") + struct.pack(">iiq", 1, 0, offset) + string(""))

    for number in range(3):
        commit(number)
        end = time.monotonic() + 20 * SLOW
        while reader.metadata(topic, make=False)[1] != 0 or reader.fetch(topic, 0)[1] != number + 1:
            assert time.monotonic() < end, "the commit cannot be seen"
            time.sleep(0.01)
    # Who waits for the next one is woken.
    asked = reader.send(1, 4, reader.fetch_body(topic, 3, wait_ms=20000 * SLOW))
    commit(2)
    error, high, records = reader.fetched(topic, reader.receive(asked))
    equal((error, high, len(records) > 0), (0, 4, True))


def test_notifies_the_manager(root):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(root + "/notify")
        manager.settimeout(20 * SLOW)
        os.environ["NOTIFY_SOCKET"] = root + "/notify"
        try:
            server = Server(root + "/log")
        finally:
            del os.environ["NOTIFY_SOCKET"]
        equal(manager.recv(100), b"READY=1")
        server.end()
        equal(manager.recv(100), b"STOPPING=1")


if __name__ == "__main__":
    sys.exit(main(globals()))
