#!/usr/bin/env python3
# ctest: slow
"""Reading from a cluster that is no quiet one: a new leader does not know all of its log yet, a topic
is made again under its name, a transaction is open."""

import collections
import os
import re
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Client, Server, batch, equal, main, wait_idle
from raw_producer import Producer
from remote_commands import BY_LIBRDKAFKA, lines, run, start
from tls_front import frame_of, send

FETCH, API_VERSIONS = 1, 18


class Between:
    """Stands between clients and a server, and hands its replies through `change`."""

    def __init__(self, directory, change):
        self.change = change
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.server = Server(directory, "--advertise", self.address)
        self.behind = os.path.join(directory, "spool.sock")
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client = self.listener.accept()[0]
            server = socket.socket(socket.AF_UNIX)
            server.connect(self.behind)
            asked = collections.deque()
            for carry in self.requests, self.replies:
                threading.Thread(target=carry, args=(client, server, asked), daemon=True).start()

    def requests(self, client, server, asked):
        try:
            while True:
                frame = frame_of(client)
                asked.append(struct.unpack(">hh", frame[:4]))
                send(server, frame)
        except OSError:
            server.close()

    def replies(self, client, server, asked):
        try:
            while True:
                frame = frame_of(server)
                send(client, self.change(*asked.popleft(), frame))
        except OSError:
            client.close()


class NewLeader:
    """For a second it gives out a log only up to offset 5, and says that it ends there."""

    def __init__(self):
        self.since = None

    def __call__(self, key, version, frame):
        if key == API_VERSIONS:  # newer clients would fetch in a version that this cannot edit
            return frame[:6] + re.sub(rb"(\x00\x01\x00[\x00-\x04]\x00)[\x0c-\x20]", b"\\1\x0b", frame[6:], count=1)
        if key != FETCH or version != 11 or frame[14:18] != struct.pack(">i", 1):
            return frame
        self.since = self.since or time.monotonic()
        if time.monotonic() - self.since > 1:
            return frame
        at = 18 + 2 + struct.unpack_from(">h", frame, 18)[0] + 4 + 4 + 2
        high, stable, first, aborted = struct.unpack_from(">qqqi", frame, at)
        rest = at + 28 + 16 * max(aborted, 0) + 4
        kept, records = b"", frame[rest + 4:]
        while records and struct.unpack_from(">q", records)[0] < 5:
            size = 12 + struct.unpack_from(">i", records, 8)[0]
            kept, records = kept + records[:size], records[size:]
        return (frame[:at] + struct.pack(">qqqi", min(high, 5), min(stable, 5), first, aborted) +
                frame[at + 28:rest] + struct.pack(">i", len(kept)) + kept)


def test_an_end_that_comes_too_early(root):
    log, copy = os.path.join(root, "log"), os.path.join(root, "copy")
    between = Between(log, lambda key, version, frame: frame)
    for part in (0, 5), (5, 8):
        equal(run(between.address, "produce", "t", stdin=lines(*part)), (0, b"", b""))
    for argv in (["consume", "t", *BY_LIBRDKAFKA], ["consume", "t", "-g", "g", *BY_LIBRDKAFKA],
                 ["consume", "t", "-n", "7"], ["replay", "t", "--to-dir", copy, "--resume", copy + "d", "-q"]):
        between.change = NewLeader()
        wanted = lines(1, 8) if "-n" in argv else b"" if "replay" in argv else lines(8)
        equal(run(between.address, *argv), (0, wanted, b""))
        assert between.change.since, argv
    equal(subprocess.check_output([SPOOL, "consume", "-d", copy, "t"]), lines(8))
    equal(between.server.end()[0], 0)


def test_a_topic_that_is_made_again(root):
    """Nothing of the new one is taken for the old one's, whichever is longer."""
    server = Server(os.path.join(root, "log"))
    brokers = f"127.0.0.1:{server.port}"
    old, new = b"old" + b"." * 996 + b"\n", b"new" + b"." * 996 + b"\n"
    write = ["produce", "t", "-z", "none"]  # so that a reader cannot have all ahead
    for argv in (["consume", "t"], ["consume", "t", *BY_LIBRDKAFKA], ["consume", "t", "-n", "15999"],
                 ["consume", "t", "-g", "g"], ["replay", "t", "--speed", "max"]):
        for count in 1000, 17_000:
            equal(run(brokers, *write, stdin=old * 16_000), (0, b"", b""))
            reader = start(brokers, *argv)
            begun = reader.stdout.read(100)  # and no more, so that it waits
            wait_idle(reader)
            next_check = time.monotonic() + 1  # of the topic's id, which librdkafka does not make
            equal(run(brokers, "topics", "delete", "t", "-y")[0], 0)
            equal(run(brokers, *write, stdin=new * count), (0, b"", b""))
            time.sleep(max(0, next_check - time.monotonic()))
            out, err = reader.communicate(timeout=60 * SLOW)
            equal((argv, count, reader.returncode, err.startswith(b"spool: topic 't' was deleted")),
                  (argv, count, 3, True))
            assert b"new" not in begun + out, (argv, count)
            equal(run(brokers, "topics", "delete", "t", "-y")[0], 0)
    equal(server.end()[0], 0)


def test_an_open_transaction(root):
    """What it hides is there: who has read that, or asks for it, waits for its end."""
    for number, more in enumerate(([], BY_LIBRDKAFKA)):
        server = Server(os.path.join(root, f"log{number}"))
        brokers = f"127.0.0.1:{server.port}"
        equal(run(brokers, "produce", "t", stdin=lines(3)), (0, b"", b""))
        producer = Producer(server)
        equal(producer.init(), 0)
        equal(producer.write_new("t", [b"3", b"4"]), (0, 3))
        equal(run(brokers, "consume", "t", "-g", "g", "--isolation-level", "read_uncommitted"),
              (0, lines(5), b""))
        equal(run(brokers, "consume", "t", "-g", "g", *more)[:2], (0, b""))
        for place in (["-b", brokers, *more], ["-d", os.path.join(root, f"log{number}")]):
            argv = [SPOOL, "consume", "t", *place]
            young = subprocess.run(argv, capture_output=True, check=True)
            equal((young.stdout, young.stderr), (lines(3), b""))
            verbose = subprocess.run([*argv, "-v"], capture_output=True, check=True)
            equal(verbose.stderr.count(b"a transaction is open at offset 3"), 1)
        equal(run(brokers, "groups", "export", "g")[1], b"t,0,5\n")
        readers = [start(brokers, "consume", "t", "-f", *how, *more)
                   for how in (["-g", "g"], ["-o", "4"])]
        said = [reader.stderr.readline() for reader in readers]
        equal(said, 2 * [b"spool: t-0: a transaction is open at offset 3; later records are not "
                         b"shown until it ends\n"])
        equal(producer.end_new(True), 0)
        equal(Client(server).produce("t", batch([b"6"])), (0, 6))
        equal([readers[0].stdout.readline(), readers[1].stdout.read(4)], [b"6\n", b"4\n6\n"])
        for reader in readers:
            reader.terminate()
            equal(reader.communicate(timeout=60 * SLOW), (b"", b""))
            equal(reader.returncode, -signal.SIGTERM)
        equal(run(brokers, "groups", "export", "g")[1], b"t,0,7\n")
        equal(server.end()[0], 0)


def test_a_short_transaction_is_no_message(root):
    log = os.path.join(root, "log")
    server = Server(log)
    brokers = f"127.0.0.1:{server.port}"
    equal(run(brokers, "produce", "t", stdin=b"0\n")[0], 0)
    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("t", [b"1"]), (0, 1))
    began = time.monotonic()
    readers = [subprocess.Popen([SPOOL, "consume", "t", "-f", "-c", "2", *place], stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE) for place in (["-b", brokers], ["-d", log])]
    equal([reader.stdout.readline() for reader in readers], 2 * [b"0\n"])
    equal(producer.end_new(True), 0)
    for reader in readers:
        out, err = reader.communicate(timeout=60 * SLOW)
        equal(out, b"1\n")
        assert not err or time.monotonic() - began >= 5, err  # a slow machine makes it a long one
    equal(server.end()[0], 0)


if __name__ == "__main__":
    if "librdkafka.so.1" not in subprocess.run(["ldconfig", "-p"], capture_output=True, check=False,
                                               text=True).stdout:
        print("SKIP: librdkafka1 is not installed")
        sys.exit(77)
    sys.exit(main(globals()))
