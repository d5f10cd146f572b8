#!/usr/bin/env python3
# ctest: threads long slow
"""Tiered storage under a broker: Kafka clients see one log, and local commands go through the broker."""

import os
import struct
import subprocess
import threading

import search_path  # noqa: F401
from harness import Client, Server, batch, string, values
from raw_producer import Producer
from raw_requests import epoch_end
from s3 import FaultProxy, Moto
from tiered import SPOOL, TIERED, Directory, all_deleted, files_in, lines, run_tests, until

OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, REPLICA_NOT_AVAILABLE, INVALID_REQUEST, KAFKA_STORAGE_ERROR = 1, 2, 9, 42, 56
EARLIEST, EARLIEST_LOCAL, LATEST_TIERED = -2, -4, -5


def list_offset(server, timestamp):
    """ListOffsets version 1: the error and the offset."""
    reply = Client(server).ask(2, 1, struct.pack(">ii", -1, 1) + string("t") + struct.pack(">iiq", 1, 0, timestamp))
    return struct.unpack(">hqq", reply[-18:])[::2]


def over_network(server, *argv, native="auto"):
    return subprocess.run([SPOOL, *map(str, argv), "-b", f"127.0.0.1:{server.port}"], capture_output=True, text=True,
                          check=False, env={**os.environ, "SPOOL_NATIVE_CLIENT": native}, timeout=200)


def stop(server):
    status, _, log = server.end()
    assert status == 0, log


def test_clients_see_one_log(root):
    log = Directory(root / "log")
    server = Server(str(log.path))
    log.create(f"file://{root}/store").add_segments(0, 3)
    log.run("produce", "t", stdin=lines(300, 5300, 1000))
    until("the broker to offload", lambda: len(log.local_segments()) == 1)
    local_start = log.local_segments()[0]
    until("the local start", lambda: list_offset(server, EARLIEST_LOCAL) == (0, local_start))
    assert [list_offset(server, what) for what in (EARLIEST, LATEST_TIERED, 150_000)] == [
        (0, 0), (0, local_start - 1), (0, 150)]
    assert epoch_end(server, "t", 0) == (0, 5300)
    for native in ("auto", "off"):
        assert over_network(server, "consume", "t", native=native).stdout == lines(0, 300) + lines(300, 5300, 1000)
    log.run("topics", "trim", "t", "-o", 150, "-y")
    assert Client(server).fetch("t", 149)[0] == OFFSET_OUT_OF_RANGE and list_offset(server, EARLIEST) == (0, 150)
    assert values(Client(server).fetch("t", 150, wait_ms=60_000)[2])[0][0] == 100
    log.check_objects(files_in(root / "store"))
    log.run("topics", "delete", "t", "-y")
    assert all_deleted(files_in(root / "store"))
    stop(server)


def test_many_partitions(root):
    log = Directory(root / "log").create(f"file://{root}/store", "-p", 50)
    log.run("produce", "t", "-K:", stdin="".join(f"{n}:{n}\n" for n in range(1000)))
    log.run("topics", "offload", "--roll")
    server = Server(str(log.path))
    for native in ("auto", "off"):
        assert sorted(map(int, over_network(server, "consume", "t", native=native).stdout.split())) == [*range(1000)]
    stop(server)


def test_network_clients_cannot_set_the_store(root):
    log = Directory(root / "log")
    server = Server(str(log.path))
    request = f"0 {'A' * 22} {'A' * 22} 0 file://{root}/store"
    reply = Client(server).ask(44, 0, struct.pack(">ib", 1, 127) + string(request) + struct.pack(">ib", 0, 0))
    assert struct.unpack_from(">h", reply, 8)[0] == INVALID_REQUEST and not (root / "store").exists()
    assert over_network(server, "topics", "tier", f"file://{root}/store").returncode == 2
    assert "has no store" in over_network(server, "topics", "create", "t", *TIERED).stderr
    stop(server)


def test_transactions(root):
    """A transaction spans the tiers, and a restored log lacks its marker."""
    log = Directory(root / "log").create(f"file://{root}/store")
    server = Server(str(log.path))
    good, bad = Producer(server, "good"), Producer(server, "bad")
    for producer, text in (bad, b"aborted"), (good, b"committed"):
        until("a producer ID", lambda producer=producer: producer.init() == 0)
        assert producer.add("t") == 0 and producer.write("t", [text])[0] == 0
    assert "open transaction" in log.call("topics", "offload", "--roll").stderr and log.manifest() == []
    assert bad.write("t", [b"aborted too"])[0] == 0 and bad.end(False) == 0 and good.end(True) == 0
    until("the broker to offload", lambda: log.local_segments() == [2])
    stop(server)
    log.run("topics", "offload")  # the broker may have stopped before it copied the manifest
    restored = Directory(root / "restored")
    restored.run("topics", "restore", f"file://{root}/store")
    for directory in log, restored:
        assert directory.run("consume", "t") == directory.run("consume", "t", "-n", 5) == "committed\n"
        assert "aborted\n" in directory.run("consume", "t", "--isolation-level", "read_uncommitted")
        server = Server(str(directory.path))
        _, _, aborted, records = Producer(server).committed("t", 0, wait_ms=60_000)
        assert aborted == [(bad.producer, 0)] and len(values(records)) == 2, aborted
        assert over_network(server, "consume", "t", native="off").stdout == "committed\n"
        stop(server)


def test_restore_ends_cut_transactions(root):
    """Two transactions have no records in the last remote segment, and one has ended before it."""
    url = f"file://{root}/store"
    log = Directory(root / "log").create(url)
    server = Server(str(log.path))
    outcomes = {"early": True, "good": True, "bad": False, "last": True}
    producers = {name: Producer(server, name) for name in outcomes}
    for name, producer in producers.items():
        until("a producer ID", lambda producer=producer: producer.init() == 0)
        if name == "last":
            log.run("topics", "offload", "--roll")
            assert producers["early"].end(True) == 0
            until("the marker", lambda: log.describe()["end_offset"] == 4)
        assert producer.add("t") == 0 and producer.write("t", [name.encode()])[0] == 0
    log.run("topics", "offload", "--roll")
    assert all(producers[name].end(outcomes[name]) == 0 for name in ("good", "bad", "last"))
    until("the broker to offload", lambda: log.local_segments() == [5])
    stop(server)
    log.run("topics", "offload")

    def restore(name):
        restored, backup = Directory(root / name), Directory(root / f"{name}-backup")
        restored.run("topics", "restore", url)
        end = restored.describe()["end_offset"]
        restored.run("produce", "t", stdin="later\n")
        restored.run("replay", "t", "--verbatim", "--to-dir", backup.path)
        assert restored.run("consume", "t") == "early\ngood\nlast\nlater\n"
        return end, backup.run("consume", "t")

    assert restore("restored") == (8, "early\ngood\nlast\nlater\n")
    for path in list((root / "store").rglob("*.markers")):
        path.unlink()  # earlier releases did not write these
    assert restore("old")[0] == 6


def test_store_down_and_damaged(root):
    log = Directory(root / "log").create(f"file://{root}/store").add_segments(0, 2)
    (root / "store").rename(root / "unmounted")
    server = Server(str(log.path))
    assert Client(server).produce("t", batch([b"200"], producer=7, epoch=0, sequence=0)) == (0, 200)
    log.fails(7, f"{root}/store", "topics", "offload", "--roll")
    assert Client(server).fetch("t", 0, wait_ms=60_000)[0] == list_offset(server, 0)[0] == KAFKA_STORAGE_ERROR
    assert values(Client(server).fetch("t", 200)[2]) == [(200, [b"200"])]
    for native in ("auto", "off"):
        done = over_network(server, "consume", "t", "--timeout", "1s", native=native)
        assert done.returncode in (7, 124) and done.stdout == "", done
    for flags in (["-f"], ["-n", "150"], ["--from", "1970-01-01T00:00:42Z"]):
        done = over_network(server, "consume", "t", *flags, native="auto")
        assert done.returncode == 7 and "tiered storage" in done.stderr, done
    (root / "unmounted").rename(root / "store")
    until("the broker to retry", lambda: log.local_segments() == [201])
    next((root / "store" / log.manifest()[1][2]).glob("*.log")).unlink()
    until("the error", lambda: Client(server).fetch("t", 100, wait_ms=60_000)[0] == CORRUPT_MESSAGE)
    for native in ("auto", "off"):
        # A failure from the outage can still be delivered for a moment.
        done = until("the store", lambda n=native: (d := over_network(server, "consume", "t", native=n)).returncode != 7
                     and d)
        assert done.returncode == 6 and lines(0, 100).startswith(done.stdout), done
    stop(server)


def test_slow_store_is_not_the_end_of_the_log(root):
    with Moto() as s3, FaultProxy(s3.endpoint) as proxy:
        os.environ.update(s3.env, AWS_ENDPOINT_URL=proxy.endpoint)
        log = Directory(root / "log").create(f"s3://{s3.bucket()}").add_segments(0, 1)
        server, asked, released = Server(str(log.path)), threading.Event(), threading.Event()
        proxy.fault = lambda _: (asked.set(), released.wait())
        client = Client(server)
        correlation = client.send(1, 4, client.fetch_body("t", 0, wait_ms=0))
        assert asked.wait(60) and Client(server).produce("t", batch([b"100"])) == (0, 100)
        assert client.fetched("t", client.receive(correlation))[0] == REPLICA_NOT_AVAILABLE
        released.set()
        assert values(until("records", lambda: client.fetch("t", 0)[2]))[0][0] == 0
        stop(server)


if __name__ == "__main__":
    try:
        run_tests(globals())
    finally:
        for process in Server.running:
            process.kill()
