"""A transactional producer that sends each request on demand, and a reader of what it has committed."""

import struct

from harness import Client, batch, equal, spool, string
from wire_fields import compact, uvarint

TRANSACTIONAL = 16


class Producer(Client):
    """One transactional producer; `epoch` and `producer` are as it was told last."""

    def __init__(self, server, name="tx"):
        super().__init__(server)
        self.name = name
        self.producer = self.epoch = -1
        self.sequence = {}

    def flexible(self, key, version, body):
        self.correlation += 1
        frame = (struct.pack(">hhi", key, version, self.correlation) + string("test") + b"\0" +
                 body)
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        return self.receive(self.correlation)[1:]

    def init(self, timeout_ms=60000):
        reply = self.ask(22, 1, string(self.name) + struct.pack(">i", timeout_ms))
        _, error, producer, epoch = struct.unpack(">ihqh", reply)
        if error == 0:
            self.producer, self.epoch, self.sequence = producer, epoch, {}
        return error

    def who(self):
        return struct.pack(">qh", self.producer, self.epoch)

    def records(self, topic, texts, partition):
        at = (topic, partition)
        records = batch(texts, self.producer, self.epoch, self.sequence.get(at, 0),
                        attributes=TRANSACTIONAL)
        self.sequence[at] = self.sequence.get(at, 0) + len(texts)
        return records

    def add(self, topic, partitions=(0,)):
        reply = self.ask(24, 0, string(self.name) + self.who() + struct.pack(">i", 1) +
                         string(topic) + struct.pack(f">i{len(partitions)}i", len(partitions),
                                                     *partitions))
        return struct.unpack(">h", reply[-2:])[0]

    def write(self, topic, texts, partition=0):
        """The older way: version 3."""
        records = self.records(topic, texts, partition)
        body = (string(self.name) + struct.pack(">hii", -1, 10000, 1) + string(topic) +
                struct.pack(">iii", 1, partition, len(records)) + records)
        return self.produced(topic, self.ask(0, 3, body))

    def end(self, commit):
        reply = self.ask(26, 1, string(self.name) + self.who() + bytes([commit]))
        return struct.unpack(">ih", reply)[1]

    def write_new(self, topic, texts, partition=0):
        """The newer way: version 12 adds the partition."""
        records = self.records(topic, texts, partition)
        body = (compact(self.name) + struct.pack(">hi", -1, 10000) + b"\2" + compact(topic) +
                b"\2" + struct.pack(">i", partition) + uvarint(len(records) + 1) + records +
                b"\0\0\0")
        reply = self.flexible(0, 12, body)
        at = 1 + 1 + len(topic) + 1
        _, error, base = struct.unpack(">ihq", reply[at:at + 14])
        return error, base

    def end_new(self, commit):
        """The newer way: version 5 raises the epoch."""
        reply = self.flexible(26, 5, compact(self.name) + self.who() + bytes([commit]) + b"\0")
        _, error, producer, epoch = struct.unpack(">ihqh", reply[:16])
        if error == 0:
            self.producer, self.epoch, self.sequence = producer, epoch, {}
        return error

    def committed(self, topic, offset=0, wait_ms=0):
        """What read_committed is sent: high watermark, last stable offset, aborted, records."""
        body = (struct.pack(">iiiib", -1, wait_ms, 1, 1 << 20, 1) + struct.pack(">i", 1) +
                string(topic) + struct.pack(">iiqi", 1, 0, offset, 1 << 20))
        reply = self.ask(1, 4, body)
        at = 4 + 4 + 2 + len(topic) + 4
        _, error, high, stable, count = struct.unpack(">ihqqi", reply[at:at + 26])
        equal(error, 0)
        at += 26
        aborted = [struct.unpack(">qq", reply[at + 16 * i:at + 16 * i + 16]) for i in range(count)]
        return high, stable, aborted, reply[at + 16 * count + 4:]

    def latest(self, topic, committed):
        reply = self.ask(2, 2, struct.pack(">ibi", -1, committed, 1) + string(topic) +
                         struct.pack(">iiq", 1, 0, -1))
        return struct.unpack(">q", reply[-8:])[0]

    def commit_offset(self, group, topic, offset):
        reply = self.ask(28, 0, string(self.name) + string(group) + self.who() +
                         struct.pack(">i", 1) + string(topic) + struct.pack(">iiq", 1, 0, offset) +
                         string("m"))
        return struct.unpack(">h", reply[-2:])[0]

    def add_group(self, group):
        reply = self.ask(25, 0, string(self.name) + self.who() + string(group))
        return struct.unpack(">ih", reply)[1]

    def commit_offset_new(self, group, topic, offset):
        reply = self.flexible(28, 5, compact(self.name) + compact(group) + self.who() +
                              struct.pack(">i", -1) + b"\1\0\2" + compact(topic) + b"\2" +
                              struct.pack(">iqi", 0, offset, -1) + b"\1\0\0\0")
        return struct.unpack(">h", reply[-5:-3])[0]

    def offset_of(self, group, topic, stable=True):
        reply = self.flexible(9, 7, compact(group) + b"\2" + compact(topic) + b"\2" +
                              struct.pack(">i", 0) + b"\0" + bytes([stable]) + b"\0")
        at = 4 + 1 + 1 + len(topic) + 1 + 4
        offset = struct.unpack(">q", reply[at:at + 8])[0]
        return offset, struct.unpack(">h", reply[-7:-5])[0]


def read(log, topic="t"):
    return spool(log, "consume", topic, "--isolation-level", "read_committed").split()
