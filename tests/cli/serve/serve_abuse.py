#!/usr/bin/env python3
# ctest: threads long slow
"""`spool serve` under abuse. Each time somebody else goes on meanwhile, memory stays within limits,
and the server is well afterwards."""

import contextlib
import os
import random
import resource
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import time

import search_path  # noqa: F401
from gzip_bomb import MIB, bomb
from harness import SLOW, Client, Server, batch, equal, eventually, string

SANITIZED = bool(os.environ.get("SPOOL_SANITIZE"))


def memory(server):
    with open(f"/proc/{server.process.pid}/status", encoding="ascii") as f:
        for line in f:
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
    raise AssertionError("no VmRSS")


class Watched:
    """A server, and another client that must be served within a few seconds at any time."""

    def __init__(self, root, *more):
        self.server = Server(root + "/log", *more)
        self.client = Client(self.server)
        self.client.metadata("others")
        self.next = 0
        self.goes_on()
        self.before = memory(self.server)

    def goes_on(self):
        equal(self.client.produce("others", batch([b"x"])), (0, self.next))
        self.next += 1

    def well(self, mib_more):
        self.goes_on()
        more = memory(self.server) - self.before
        assert SANITIZED or more < mib_more * MIB, f"{more / MIB:.0f} MiB more than before"
        fresh = Client(self.server)
        equal(fresh.fetch("others", 0)[:2], (0, self.next))
        code, _, err = self.server.end()
        equal(code, 0)
        return err


def test_connections(root):
    w = Watched(root)
    idle = [socket.create_connection(("127.0.0.1", w.server.port)) for _ in range(1000)]
    busy = [Client(w.server) for _ in range(200)]
    record = batch([bytes(100)])
    for _ in range(5):
        sent = [c.send(0, 3, c.produce_body("others", record, 1)) for c in busy]
        w.client.ask(18, 0, b"")
        for c, correlation in zip(busy, sent):
            error, _ = c.produced("others", c.receive(correlation))
            equal(error, 0)
    w.next += 1000
    w.goes_on()
    for s in idle:
        s.close()
    w.well(60)


def test_garbage(root):
    w = Watched(root)
    dice = random.Random(4711)

    def send(data):
        with socket.create_connection(("127.0.0.1", w.server.port)) as s:
            s.settimeout(20 * SLOW)
            # The server may close while there is still something to send.
            with contextlib.suppress(ConnectionError):
                s.sendall(data)
                s.shutdown(socket.SHUT_WR)
                while s.recv(65536):
                    pass
    send(b"GET / HTTP/1.1\r\n\r\n")
    send(struct.pack(">i", -5))
    for _ in range(50):
        send(dice.randbytes(dice.randrange(1, 300)))
    # A header that is right, and whatever behind it.
    for key in range(76):
        for version in (0, 2, 4, 9, 12):
            frame = struct.pack(">hhi", key, version, 1) + string("x") + b"\0"
            frame += dice.randbytes(dice.randrange(0, 60))
            send(struct.pack(">i", len(frame)) + frame)
    w.well(30)


def test_slow_sender(root):
    w = Watched(root)
    slow = Client(w.server)
    frame = struct.pack(">hhi", 18, 0, 99) + string("slow")
    for byte in struct.pack(">i", len(frame)) + frame:
        slow.socket.sendall(bytes([byte]))
        w.goes_on()
    assert slow.receive(99)
    w.well(10)


def test_never_reads(root):
    w = Watched(root)
    for _ in range(8):
        equal(w.client.produce("others", batch([bytes(1000000)])), (0, w.next))
        w.next += 1
    w.before = memory(w.server)
    deaf = [Client(w.server) for _ in range(5)]
    for c in deaf:
        c.socket.setblocking(False)
        body = c.fetch_body("others", 0, bytes_max=8 * MIB)
        with contextlib.suppress(BlockingIOError):
            for _ in range(2000):
                c.send(1, 4, body)
                c.send(3, 4, struct.pack(">i", -1) + b"\0")
    for _ in range(5):
        w.goes_on()
    w.well(60)


def test_stops_reading(root):
    """In the middle of an answer, and for good: that is as idle as one who asks for nothing."""
    large = batch([bytes(1000000)])  # its checksum can take longer than a connection may be idle
    w = Watched(root, "-c", "connections.max.idle.ms=5000")
    for _ in range(8):
        equal(w.client.produce("others", large), (0, w.next))
        w.next += 1
    deaf = Client(w.server)
    deaf.send(1, 4, deaf.fetch_body("others", 0, bytes_max=8 * MIB))
    deaf.bytes(100)
    folder = f"/proc/{w.server.process.pid}/fd"

    def sockets():
        count = 0
        for name in os.listdir(folder):
            with contextlib.suppress(FileNotFoundError):
                count += os.readlink(os.path.join(folder, name)).startswith("socket:")
        return count

    there = sockets()
    until = time.monotonic() + 20 * SLOW
    while sockets() >= there and time.monotonic() < until:
        w.goes_on()
        time.sleep(0.1)
    equal(sockets(), there - 1)
    w.well(60)


def test_stops_without_descriptors(root):
    """While a client waits to be accepted, and another for records."""
    server = Server(root + "/log")
    client = Client(server)
    client.metadata("t")
    most = len(os.listdir(f"/proc/{server.process.pid}/fd"))
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (most, most))
    with socket.create_connection(("127.0.0.1", server.port)):
        client.send(1, 4, client.fetch_body("t", 0, wait_ms=60000))
        time.sleep(0.05)
        equal(server.end()[0], 0)


def test_leaves_in_the_middle(root):
    """Of an answer that is more than its socket takes."""
    w = Watched(root)
    for _ in range(8):
        equal(w.client.produce("others", batch([bytes(1000000)])), (0, w.next))
        w.next += 1
    w.before = memory(w.server)
    for _ in range(5):
        c = Client(w.server)
        c.send(1, 4, c.fetch_body("others", 0, bytes_max=8 * MIB))
        c.bytes(100)
        c.socket.close()
        w.goes_on()
    w.well(30)


def test_long_frames(root):
    w = Watched(root)
    for length in (0x7FFFFFFF, (100 << 20) + 1):
        c = Client(w.server)
        c.socket.sendall(struct.pack(">i", length))
        equal(c.socket.recv(1), b"")
    # Memory is taken for what has come, not for what was promised.
    promised = [Client(w.server) for _ in range(50)]
    for c in promised:
        c.socket.sendall(struct.pack(">i", 100 << 20) + bytes(1000))
    w.well(30)


def test_decompression_bomb(root):
    w = Watched(root)
    evil = bomb(300)
    assert len(evil) < MIB
    for _ in range(3):
        error, _ = w.client.produce("others", evil)
        assert error != 0
    # One that is only large is stored, and what the client sends behind it comes after it.
    large, small = bomb(20), batch([b"behind"])
    sent = [w.client.send(0, 3, w.client.produce_body("others", b, -1)) for b in (large, small)]
    for correlation in sent:
        equal(w.client.produced("others", w.client.receive(correlation)), (0, w.next))
        w.next += 1
    w.well(40)


def test_waiting_joins_of_a_client_that_has_gone(root):
    """They are dropped, but a record among them is stored."""
    w = Watched(root)
    join = (string("left") + struct.pack(">ii", 60000, 3000) + string("") + string("consumer") +
            struct.pack(">i", 1) + string("range") + struct.pack(">i", 0))
    Client(w.server).ask(11, 1, join)  # each further join waits 3 seconds for the member before it
    gone = Client(w.server)
    for _ in range(500):
        gone.send(11, 1, join)
    gone.send(0, 3, gone.produce_body("others", batch([b"last words"]), -1))
    gone.socket.close()
    eventually("the record", lambda: b"last words" in w.client.fetch("others", w.next)[2])


def test_join_storm(root):
    w = Watched(root)
    join = (string("storm") + struct.pack(">ii", 60000, 60000) + string("") + string("consumer") +
            struct.pack(">i", 1) + string("range") + struct.pack(">i", 1000) + bytes(1000))
    clients = [Client(w.server) for _ in range(40)]
    for c in clients:
        for _ in range(100):
            c.send(11, 1, join)
    w.goes_on()
    # Another group is not kept from anything: its one member is its leader.
    other = Client(w.server)
    other.ask(11, 1, join.replace(b"storm", b"quiet"))
    # Each connection waits for its first join; the very first one was answered at once.
    head = struct.pack(">ih", 1, 0) + b"".join(
        string(s) for s in ("storm", "PreparingRebalance", "consumer", ""))
    members = 0
    while members < 41:
        reply = other.ask(15, 0, struct.pack(">i", 1) + string("storm"))
        equal(reply[:len(head)], head)
        members = struct.unpack(">i", reply[len(head):len(head) + 4])[0]
    equal(members, 41)
    for c in clients:
        c.socket.close()
    w.well(60)


def on_a_full_disk(root):
    w = Watched(root)
    c = w.client
    c.metadata("unwritten")
    ballast = root + "/ballast"

    def fill():
        with open(ballast, "ab", buffering=0) as f, contextlib.suppress(OSError):
            while True:
                f.write(bytes(4096))
    fill()
    equal(c.produce("unwritten", batch([b"x"]))[0], 56)
    error = 0
    while error == 0:
        error, _ = c.produce("others", batch([bytes(50000)]))
        w.next += error == 0
    equal(error, 56)
    # Who reads goes on, and so does who asks.
    equal(c.fetch("others", 0)[:2], (0, w.next))
    c.metadata("no room for it")
    equal(c.fetch("unwritten", 0)[:2], (0, 0))
    # A local member that could not register leaves an empty file, and the broker starts with it.
    w.server.end()
    with open(root + "/log/spool.groups", "wb"):
        fill()
    w.server = Server(root + "/log")
    c = w.client = Client(w.server)
    equal(c.fetch("unwritten", 0)[:2], (0, 0))
    equal(c.produce("unwritten", batch([b"x"]))[0], 56)
    os.unlink(ballast)
    equal(c.produce("unwritten", batch([b"x"])), (0, 0))
    w.well(60)


def test_full_disk(root):
    """In a mount namespace of its own, so that the small file system is gone with the process."""
    if os.geteuid() != 0 or not shutil.which("unshare"):
        print("the full disk is left out: it needs root and unshare")
        return
    done = subprocess.run(["unshare", "--mount", "--propagation", "private", "sh", "-c",
                           'mount -t tmpfs -o size=8m spool-test "$1" || exit 77; '
                           'exec "$2" "$3" full-disk "$1"', "sh", root, sys.executable,
                           os.path.abspath(__file__)], check=False)
    assert done.returncode in (0, 77), "the server is not well on a full disk"


def clean_up():
    for process in Server.running:
        process.kill()
        process.communicate()
    Server.running.clear()


def main():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 65536), most))
    if sys.argv[1:2] == ["full-disk"]:
        try:
            return on_a_full_disk(sys.argv[2])
        finally:
            clean_up()
    for name, test in list(globals().items()):
        if not name.startswith("test_"):
            continue
        root = tempfile.mkdtemp(prefix="spool-abuse.")
        try:
            test(root)
        except BaseException:
            print(f"FAIL: {name}")
            raise
        finally:
            clean_up()
            shutil.rmtree(root, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
