"""Requests about topics, replicas and committed offsets, which tests send without a client library."""

import struct

from harness import Client, equal, string
from protocol_numbers import OFFSET_COMMIT
from wire_fields import compact


def metadata(server, topic, make=False):
    """Brokers, controller, error and {partition: (error, leader, isr)} by Metadata version 4."""
    reply = Client(server).ask(3, 4, struct.pack(">i", 1) + string(topic) + bytes([make]))
    at = 4

    def take(form):
        nonlocal at
        found = struct.unpack_from(">" + form, reply, at)
        at += struct.calcsize(">" + form)
        return found[0]

    def skip_string():
        nonlocal at
        size = take("h")
        at += max(size, 0)

    def numbers():
        return [take("i") for _ in range(take("i"))]

    brokers = []
    for _ in range(take("i")):
        brokers.append(take("i"))
        skip_string(), take("i"), skip_string()
    skip_string()
    controller = take("i")
    equal(take("i"), 1)
    problem = take("h")
    skip_string(), take("b")
    out = {}
    for _ in range(take("i")):
        error, number, leader = take("h"), take("i"), take("i")
        numbers()  # replicas
        out[number] = (error, leader, numbers())
    return brokers, controller, problem, out


def partitions(server, topic, make=False):
    """As above; nothing where nobody answers."""
    try:
        return metadata(server, topic, make)[3]
    except (OSError, AssertionError):
        return {}


def create(server, topic, replicas=-1, assignment=None, only_check=False):
    """CreateTopics version 2: the error."""
    body = struct.pack(">i", 1) + string(topic)
    body += struct.pack(">ih", 1 if assignment is None else -1, replicas)
    body += struct.pack(">i", 0 if assignment is None else 1)
    if assignment is not None:
        body += struct.pack(">ii%di" % len(assignment), 0, len(assignment), *assignment)
    reply = Client(server).ask(19, 2, body + struct.pack(">iib", 0, 30000, only_check))
    return struct.unpack_from(">h", reply, 4 + 4 + 2 + len(topic))[0]


def epoch_end(server, topic, epoch):
    """OffsetForLeaderEpoch version 2, of partition 0: where the epoch ends; nothing on an error."""
    reply = Client(server).ask(23, 2, struct.pack(">i", 1) + string(topic) +
                               struct.pack(">iiii", 1, 0, -1, epoch))
    error, _, found, end = struct.unpack(">hiiq", reply[-18:])
    return (found, end) if error == 0 else None


def latest(client, topic):
    """ListOffsets version 1, of partition 0: (error, offset)."""
    reply = client.ask(2, 1, struct.pack(">ii", -1, 1) + string(topic) +
                       struct.pack(">iiq", 1, 0, -1))
    error, _, offset = struct.unpack(">hqq", reply[-18:])
    return error, offset


def move(server, topic, nodes):
    """AlterPartitionReassignments version 0, of partition 0."""
    body = b"\0" + struct.pack(">i", 30000) + b"\2" + compact(topic) + b"\2" + struct.pack(">i", 0)
    body += bytes([len(nodes) + 1]) + struct.pack(">%di" % len(nodes), *nodes) + b"\0\0\0"
    reply = Client(server).ask(45, 0, body)
    equal(reply[1 + 4:1 + 4 + 2], b"\0\0")


def move_without_resizing(server, topic, nodes):
    """AlterPartitionReassignments version 1, of partition 0: the partition's error."""
    body = b"\0" + struct.pack(">i?", 30000, False) + b"\2" + compact(topic) + b"\2" + struct.pack(">i", 0)
    body += bytes([len(nodes) + 1]) + struct.pack(f">{len(nodes)}i", *nodes) + b"\0\0\0"
    reply = Client(server).ask(45, 1, body)
    return struct.unpack_from(">h", reply, reply.index(compact(topic)) + len(compact(topic)) + 1 + 4)[0]


def elect(server, topic):
    """ElectLeaders version 0, of partition 0: the error."""
    reply = Client(server).ask(43, 0, struct.pack(">i", 1) + string(topic) +
                               struct.pack(">iii", 1, 0, 30000))
    return struct.unpack_from(">h", reply, 4 + 4 + 2 + len(topic) + 4 + 4)[0]


def commit_body(topic, offset, group="g", partition=0):
    """OffsetCommit version 7, by nobody in particular; what ends its reply is the error."""
    return (string(group) + struct.pack(">i", -1) + string("") + struct.pack(">hi", -1, 1) +
            string(topic) + struct.pack(">iiqi", 1, partition, offset, -1) + string(""))


def error_of(reply):
    return struct.unpack(">h", reply[-2:])[0]


def commit(client, group, topic, metadata, partition=0, offset=0):
    reply = client.ask(OFFSET_COMMIT, 7, string(group) + struct.pack(">ihhi", -1, 0, -1, 1) + string(topic) +
                       struct.pack(">iiqi", 1, partition, offset, -1) + string(metadata))
    equal(reply[-2:], b"\0\0")
