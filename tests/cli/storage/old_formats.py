#!/usr/bin/env python3
"""A broker's log with messages from before Kafka 0.11: nothing reads them, and nobody removes
them."""

import os
import shutil
import struct
import subprocess
import sys
import zlib

import search_path  # noqa: F401
from checksums import crc32c
from harness import SPOOL, Client, Server, batch, equal, main

LOG = "00000000000000000000.log"
UNSUPPORTED_FOR_MESSAGE_FORMAT = 43
STORAGE_ERROR = 56
NOT_LEADER = 6


def message(magic, offset, value):
    body = struct.pack(">bb", magic, 0)
    if magic == 1:
        body += struct.pack(">q", 1_500_000_000_000 + offset)
    body += struct.pack(">ii", -1, len(value)) + value
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def messages(magic, count):
    return b"".join(message(magic, n, b"old %d" % n) for n in range(count))


def placed(offset, value):
    return struct.pack(">q", offset) + batch([value])[8:]


class Log:
    """A folder that a broker has closed."""

    def __init__(self, root, topic, segments, end):
        self.root = root
        self.folder = f"{root}/{topic}-0"
        os.makedirs(self.folder)
        for base, content in segments.items():
            stem = f"{self.folder}/{base:020}"
            no_producers = struct.pack(">i", 0)
            for ending, what in (
                    (".log", content), (".index", b""), (".timeindex", b"\1" * 12),
                    (".snapshot", struct.pack(">hI", 1, crc32c(no_producers)) + no_producers)):
                with open(stem + ending, "wb") as f:
                    f.write(what)
        with open(root + "/recovery-point-offset-checkpoint", "w", encoding="ascii") as f:
            f.write(f"0\n1\n{topic} 0 {end}\n")
        with open(root + "/.kafka_cleanshutdown", "w", encoding="ascii") as f:
            f.write('{"version":0,"brokerEpoch":1}')
        self.before = self.content()

    def content(self):
        out = {}
        for name in os.listdir(self.folder):
            if name.endswith(("log", "index")):
                with open(f"{self.folder}/{name}", "rb") as f:
                    out[name] = f.read()
        return out

    def run(self, *argv, stdin=b""):
        done = subprocess.run([SPOOL, *argv, "-d", self.root], input=stdin, capture_output=True,
                              check=False)
        equal(self.content(), self.before)
        return done

    def refused(self, magic, *argv, stdin=b""):
        done = self.run(*argv, stdin=stdin)
        assert done.returncode != 0, argv
        equal(done.stdout, b"")
        want = f"{LOG}' uses message format {magic} at byte 0".encode()
        assert want in done.stderr, (argv, done.stderr)


def test_nothing_is_cut(root):
    for magic in 0, 1:
        log = Log(f"{root}/{magic}", "t", {0: messages(magic, 5)}, 5)
        log.refused(magic, "consume", "t")
        log.refused(magic, "produce", "t", stdin=b"new\n")
        log.refused(magic, "topics", "repair", "t", "-y")
        # Without the checkpoint all is looked at.
        os.remove(log.root + "/recovery-point-offset-checkpoint")
        log.refused(magic, "produce", "t", stdin=b"new\n")


def test_what_came_later_is_there(root):
    log = Log(root, "t", {0: messages(1, 5) + placed(5, b"new")}, 6)
    log.refused(1, "produce", "t", stdin=b"x\n")
    shutil.rmtree(log.folder)
    log = Log(root, "t", {0: messages(1, 5), 5: placed(5, b"new")}, 6)
    log.refused(1, "consume", "t")
    done = log.run("consume", "t", "-o", "5")
    equal((done.returncode, done.stdout), (0, b"new\n"))


def test_a_server_leaves_them_too(root):
    log = Log(root, "t", {0: messages(1, 5)}, 5)
    server = Server(root)
    client = Client(server)
    equal(client.fetch("t", 0)[0], STORAGE_ERROR)
    equal(client.produce("t", batch([b"new"]))[0], NOT_LEADER)
    server.end()
    equal(log.content(), log.before)
    shutil.rmtree(log.folder)
    log = Log(root, "t", {0: messages(1, 5), 5: placed(5, b"a"), 6: placed(6, b"b")}, 7)
    client = Client(Server(root))
    equal(client.fetch("t", 0)[0], UNSUPPORTED_FOR_MESSAGE_FORMAT)
    equal(client.fetch("t", 5)[:2], (0, 7))
    equal(client.produce("t", batch([b"new"])), (0, 7))
    equal(log.content()[LOG], log.before[LOG])


if __name__ == "__main__":
    sys.exit(main(globals()))
