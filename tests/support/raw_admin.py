"""Administers a broker without spool's commands: by admin requests, and through its HTTP endpoints."""

import struct
import urllib.request

from harness import SLOW, Client, equal, string
from wire_fields import nullable

TOPIC, BROKER = 2, 4
SET, DELETE, APPEND = 0, 1, 2
FROM_TOPIC, FROM_ALL, FROM_START, FROM_DEFAULT = 1, 3, 4, 5


class Admin(Client):
    def create_on(self, topic, node):
        reply = self.ask(19, 2, struct.pack(">i", 1) + string(topic) +
                         struct.pack(">ihiiiiiib", -1, -1, 1, 0, 1, node, 0, 10000, 0))
        return struct.unpack_from(">h", reply, 10 + len(topic))[0]

    def create_partitions(self, topic, count):
        reply = self.ask(37, 0, struct.pack(">i", 1) + string(topic) +
                         struct.pack(">iiib", count, -1, 10000, 0))
        return struct.unpack(">h", reply[10 + len(topic):12 + len(topic)])[0]

    def delete_records(self, topic, offset, partition=0):
        reply = self.ask(21, 0, struct.pack(">i", 1) + string(topic) +
                         struct.pack(">iiqi", 1, partition, offset, 10000))
        _, low, error = struct.unpack(">iqh", reply[-14:])
        return error, low

    def alter(self, kind, name, *changes):
        """IncrementalAlterConfigs version 0: (operation, config, value) each."""
        body = struct.pack(">ib", 1, kind) + string(name) + struct.pack(">i", len(changes))
        for operation, config, value in changes:
            body += string(config) + struct.pack(">b", operation) + nullable(value)
        reply = self.ask(44, 0, body + b"\0")
        return struct.unpack(">h", reply[8:10])[0]

    def configs(self, kind, name):
        """DescribeConfigs version 1: {config: (value, source)}."""
        reply = self.ask(32, 1, struct.pack(">ib", 1, kind) + string(name) +
                         struct.pack(">ib", -1, 0))
        at = 8

        def text():
            nonlocal at
            size = struct.unpack(">h", reply[at:at + 2])[0]
            at += 2 + max(size, 0)
            return None if size < 0 else reply[at - size:at].decode()
        equal(struct.unpack(">h", reply[at:at + 2])[0], 0)
        at += 2
        text()
        at += 1
        equal(text(), name)
        count = struct.unpack(">i", reply[at:at + 4])[0]
        at += 4
        out = {}
        for _ in range(count):
            config, value = text(), text()
            out[config] = value, reply[at + 1]
            at += 3 + 4
        equal(at, len(reply))
        return out

    def first_offset(self, topic):
        reply = self.ask(2, 1, struct.pack(">ii", -1, 1) + string(topic) +
                         struct.pack(">iiq", 1, 0, -2))
        return struct.unpack(">q", reply[-8:])[0]


def get(port, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=20 * SLOW) as reply:
        return reply.read().decode()
