"""Each kind of long-running writer of topic t, behind one interface, and what they leave on disk.

send() returns whether the record was stored, and waits for that.
"""

import collections
import contextlib
import ctypes
import json
import struct
import subprocess
import time
from pathlib import Path

from generated_topics import CONTROL, HEADER, TRANSACTIONAL, batch
from harness import SLOW, SPOOL, Client, Server, equal, spool

Batch = collections.namedtuple("Batch", "offset size attributes first_time count")


def await_true(what, check):
    end = time.monotonic() + 15 * SLOW
    while not check():
        assert time.monotonic() < end, f"not in time: {what}"
        time.sleep(0.005)


def segments(directory):
    """The whole batches of each segment."""
    def parse(data):
        at = 0
        while at + HEADER.size <= len(data):
            offset, size, _, _, _, attributes, _, first_time, *_, count = HEADER.unpack_from(data, at)
            at += 12 + size
            if at <= len(data):
                yield Batch(offset, size, attributes, first_time, count)

    while True:
        with contextlib.suppress(FileNotFoundError):
            return [list(parse(path.read_bytes())) for path in sorted(Path(directory, "t-0").glob("*.log"))]


class Command:
    argv = ()

    def __init__(self, directory):
        self.directory = directory
        self.process = subprocess.Popen([SPOOL, "-d", directory, *self.argv], cwd=Path(directory).parent,
                                        stdin=subprocess.PIPE, stderr=subprocess.PIPE)

    def committed(self):
        """The offset of the last batch that ends a write."""
        return max((b.offset for s in segments(self.directory) for b in s
                    if b.attributes & (TRANSACTIONAL | CONTROL) != TRANSACTIONAL), default=-1)

    def send(self, timestamp, key, value):
        before = self.committed()
        self.feed(json.dumps({"timestamp": timestamp, "key": key, "value": value}).encode() + b"\n")
        await_true("a record", lambda: self.committed() > before or self.process.poll() is not None)
        return self.committed() > before

    def feed(self, line):
        spool(self.directory, "produce", "source", "-J", "--fsync", "never", input=line)

    def close(self):
        self.process.terminate()
        return self.process.communicate()[1].decode()


class Produce(Command):
    argv = ("produce", "t", "-J", "--fsync", "never")

    def feed(self, line):
        self.process.stdin.write(line)
        self.process.stdin.flush()

    def close(self):
        return self.process.communicate()[1].decode()


class Replay(Command):
    argv = ("replay", "source", "-f", "--to-topic", "t", "--resume", "state")


class Copy(Command):
    argv = ("consume", "source", "-f", "-g", "g", "--to", "t")


class Stream(Command):
    argv = (*Copy.argv, "-J", "--stream", "--exec", "cat")


class Library:
    path = Path(SPOOL).with_name("libspool.so")

    def __init__(self, directory):
        self.api = ctypes.CDLL(self.path)
        self.handle, self.writer = ctypes.c_void_p(), ctypes.c_void_p()
        equal(self.api.spool_open(directory.encode(), 1, ctypes.byref(self.handle)), 0)
        settings = (ctypes.c_char_p * 2)(b"fsync=never")
        equal(self.api.spool_writer_open(self.handle, settings, ctypes.byref(self.writer)), 0)

    def send(self, timestamp, key, value):
        fields = [text and text.encode() for text in (key, value)]
        spans = [n for f in fields for n in (ctypes.cast(f, ctypes.c_void_p).value or 0, len(f or ""))]
        record = struct.pack("PNPNPNqPiq", *spans, 0, 0, timestamp, 0, 0, 0)
        return self.api.spool_append(self.writer, b"t", 0, record) == 0 and self.api.spool_flush(self.writer) == 0

    def close(self):
        equal(self.api.spool_writer_close(self.writer), 0)
        self.api.spool_close(self.handle)
        return ""


class Broker:
    def __init__(self, directory):
        self.server = Server(directory, "-c", "log.retention.check.interval.ms=50", "-c", "log.cleaner.backoff.ms=100")
        self.client = Client(self.server)

    def send(self, timestamp, key, value):
        record = (timestamp, key and key.encode(), value and value.encode())
        return self.client.produce("t", batch(0, [record]), acks=1)[0] == 0

    def close(self):
        self.client.socket.close()
        return self.server.end()[2].decode()
