#!/usr/bin/env python3
# ctest: threads long sample slow
"""Partitions that have few replicas, or get others: one that was away begins where its leader's log
does, over a slow link too, what was agreed on is read without the other one, a leader that could
not begin is tried again or leaves it to another one, and nothing is left where a partition is no
more."""

import os
import pathlib
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Client, batch, equal, eventually, string, values
from raw_producer import Producer
from raw_requests import commit_body, create, elect, error_of, latest, move, partitions
from replica_cluster import Cluster, clean_up

NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE = 6, 78
NOT_NOW = (14, 15, 16)  # a coordinator that loads, that there is none, and another node


class Relay:
    """Passes on what comes for a port; the answers with so many bytes a second at most."""
    def __init__(self, port, speed):
        self.to, self.speed = port, speed
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                here = self.listener.accept()[0]
                there = socket.socket()
                there.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                there.connect(("127.0.0.1", self.to))
            except OSError:
                return
            for ends in ((here, there, None), (there, here, self.speed)):
                threading.Thread(target=self.pass_on, args=ends, daemon=True).start()

    @staticmethod
    def pass_on(source, sink, speed):
        try:
            while data := source.recv(16384):
                sink.sendall(data)
                time.sleep(len(data) / speed if speed else 0)
            sink.shutdown(socket.SHUT_RDWR)
        except OSError:
            source.close()


def log_dirs(server):
    """DescribeLogDirs version 1: the topics that the node has partitions of."""
    reply = Client(server).ask(35, 1, struct.pack(">i", -1))
    at = 4 + 4 + 2
    at += 2 + struct.unpack_from(">h", reply, at)[0]
    out = set()
    count, at = struct.unpack_from(">i", reply, at)[0], at + 4
    for _ in range(count):
        size = struct.unpack_from(">h", reply, at)[0]
        out.add(reply[at + 2:at + 2 + size].decode())
        at += 2 + size
        at += 4 + struct.unpack_from(">i", reply, at)[0] * 21
    return out


def earliest(server, topic):
    """ListOffsets version 1: (error, offset)."""
    reply = Client(server).ask(2, 1, struct.pack(">ii", -1, 1) + string(topic) +
                               struct.pack(">iiq", 1, 0, -2))
    error, _, offset = struct.unpack(">hqq", reply[-18:])
    return error, offset


def isr(cluster, topic):
    some = next(iter(cluster.servers.values()))
    return sorted(partitions(some, topic).get(0, (0, 0, []))[2])


def test_begins_where_its_leader_does(cluster):
    """All records were removed while a node was away, and then it leads."""
    for topic, emptied in (("kept", False), ("emptied", True)):
        equal(create(cluster.servers[1], topic, assignment=[2, 3, 1]), 0)
        for number in range(10):
            if number == 5:
                cluster.kill(3)
            equal(cluster.write(number, topic), number)
        eventually("two in sync", lambda t=topic: isr(cluster, t) == [1, 2])
        reply = Client(cluster.servers[2]).ask(
            21, 0, struct.pack(">i", 1) + string(topic) + struct.pack(">iiqi", 1, 0, 10, 10000))
        equal(struct.unpack(">qh", reply[-10:]), (10, 0))
        if emptied:
            shutil.rmtree(cluster.directory(3))
        cluster.start(3)
        cluster.all_in_sync(topic)
        cluster.kill(2)
        equal(cluster.leader(topic, but=2), 3)
        equal(cluster.write(10, topic), 10)
        cluster.start(2)
        cluster.all_in_sync(topic)
        equal(cluster.read_from(topic, 10), {10: b"10"})


def test_copies_over_a_slow_link(cluster):
    """Each batch takes longer than a leader may be silent."""
    equal(create(cluster.servers[1], "slow", assignment=[2, 3]), 0)
    cluster.kill(3)
    client = Client(cluster.servers[2])
    for number in range(2):
        equal(client.produce("slow", batch([b"x" * 1_000_000]), acks=1), (0, number))
    port = cluster.ports[2]
    relay = Relay(port, 300_000)
    cluster.ports[2] = relay.port
    cluster.start(3)
    cluster.ports[2] = port
    eventually("both in sync", lambda: isr(cluster, "slow") == [2, 3])
    relay.listener.close()
    equal(cluster.servers.pop(3).end()[0], 0)
    cluster.start(3)


def test_reads_without_the_other_one(cluster):
    """The leader of two replicas dies while somebody writes: the other one may have records of
    which it does not know whether they count. Those before are read."""
    topics = [f"two{n}" for n in range(6)]
    ends = {}
    for topic in topics:
        equal(create(cluster.servers[1], topic, assignment=[2, 3]), 0)
        for number in range(5):
            ends[topic] = cluster.write(number, topic) + 1  # an unconfirmed write is repeated
    checkpoint = pathlib.Path(cluster.directory(3), "replication-offset-checkpoint")
    eventually("the follower's high watermarks", lambda: checkpoint.exists() and
               {f"{topic} 0 {end}" for topic, end in ends.items()} <=
               set(checkpoint.read_text().splitlines()))
    writer = Client(cluster.servers[2])
    for number in range(300):
        for topic in topics:
            writer.send(0, 3, writer.produce_body(topic, batch([b"%d" % number]), 1))
    cluster.kill(2)
    for topic in topics:
        equal(cluster.leader(topic, but=2), 3)
        client = Client(cluster.servers[3])
        eventually("the start", lambda t=topic: earliest(cluster.servers[3], t) == (0, 0))
        error, high, records = client.fetch(topic, 0)
        equal((error, high >= 5, values(records)[0]), (0, True, (0, [b"0"])))
        # What is said of the end is what holds.
        error, end, _ = client.fetch(topic, high)
        assert error == OFFSET_NOT_AVAILABLE or (error, end) == (0, high), (error, high, end)
    cluster.start(2)
    for topic in topics:
        eventually("both in sync", lambda t=topic: isr(cluster, t) == [2, 3])


def test_deletes_while_somebody_waits(cluster):
    """A record that waits for another node's disk is answered when its topic goes."""
    equal(create(cluster.servers[1], "gone", assignment=[2, 3]), 0)
    equal(cluster.write(0, "gone"), 0)
    eventually("both in sync", lambda: isr(cluster, "gone") == [2, 3])
    leader = Client(cluster.servers[2])
    cluster.servers[3].freeze()
    try:
        waits = leader.send(0, 3, leader.produce_body("gone", batch([b"late"]), -1))
        reply = Client(cluster.servers[1]).ask(
            20, 1, struct.pack(">i", 1) + string("gone") + struct.pack(">i", 30000))
        equal(struct.unpack(">h", reply[-2:])[0], 0)
        equal(leader.produced("gone", leader.receive(waits)), (6, -1))
    finally:
        os.kill(cluster.servers[3].process.pid, signal.SIGCONT)


def test_tries_again_to_lead(cluster):
    """For some time the next leader cannot write down its epoch."""
    equal(create(cluster.servers[1], "again", assignment=[2, 3]), 0)
    equal(cluster.write(0, "again"), 0)
    eventually("both in sync", lambda: isr(cluster, "again") == [2, 3])
    epochs = os.path.join(cluster.directory(3), "again-0", "leader-epoch-checkpoint")
    os.rename(epochs, epochs + ".aside")
    os.mkdir(epochs)
    cluster.kill(2)
    equal(cluster.leader("again", but=2), 3)
    client = Client(cluster.servers[3])
    for _ in range(3):
        equal(client.produce("again", batch([b"no"]), acks=1), (6, -1))
        time.sleep(0.5)
    os.rmdir(epochs)
    os.rename(epochs + ".aside", epochs)
    eventually("a leader that works",
               lambda: client.produce("again", batch([b"yes"]), acks=1) == (0, 1))
    cluster.start(2)
    eventually("both in sync", lambda: isr(cluster, "again") == [2, 3])


def test_leaves_it_to_another_one(cluster):
    """The first replica is to lead again, and cannot."""
    equal(create(cluster.servers[1], "left", assignment=[3, 2]), 0)
    equal(cluster.write(0, "left"), 0)
    cluster.kill(3)
    equal(cluster.leader("left", but=3), 2)
    cluster.start(3)
    eventually("both in sync", lambda: isr(cluster, "left") == [2, 3])
    epochs = os.path.join(cluster.directory(3), "left-0", "leader-epoch-checkpoint")
    os.rename(epochs, epochs + ".aside")
    os.mkdir(epochs)
    equal(elect(cluster.servers[1], "left"), 0)
    client = Client(cluster.servers[2])
    eventually("the one before", lambda: client.produce("left", batch([b"1"]), acks=1) == (0, 1))
    equal(cluster.leader("left"), 2)
    os.rmdir(epochs)
    os.rename(epochs + ".aside", epochs)
    equal(cluster.write(2, "left"), 2)  # both have it
    equal(elect(cluster.servers[1], "left"), 0)
    equal(cluster.leader("left", but=2), 3)
    equal(cluster.write(3, "left"), 3)


def test_leaves_nothing_behind(cluster):
    """A partition moves from node 1 to node 2, and back."""
    equal(create(cluster.servers[1], "moved", assignment=[1]), 0)
    for number in range(5):
        equal(cluster.write(number, "moved"), number)
    folders = {n: os.path.join(cluster.directory(n), "moved-0") for n in (1, 2, 3)}

    def has():
        return [n for n in folders if os.path.exists(folders[n])]

    def left():
        return [name for n in folders for name in os.listdir(cluster.directory(n))
                if name.startswith("moved-0.")]

    for node in (2, 1):
        move(cluster.servers[3], "moved", [node])
        eventually("the move", lambda n=node: (has(), left()) == ([n], []))
        equal([n for n in folders if "moved" in log_dirs(cluster.servers[n])], [node])
        equal(list(cluster.read("moved")), list(range(5)))
    # What a process that died was about to remove.
    cluster.kill(2)
    name = os.path.join(cluster.directory(2), "moved-0.0123-delete")
    shutil.copytree(folders[1], name)
    cluster.start(2)
    eventually("nothing left", lambda: left() == [])


def test_copies_gaps(cluster):
    """A node that begins with an empty disk when a topic is not compacted any more."""

    def spool(*arguments, given=None):
        return subprocess.run([SPOOL, *arguments], input=given, stdout=subprocess.PIPE,
                              check=True, timeout=20 * SLOW).stdout

    def compacted():
        return spool("consume", *there, "gaps", "-F", "%o %v\\n") == b"0 0\n2 2\n3 3\n"

    there = "-b", f"127.0.0.1:{cluster.servers[3].port}"
    cluster.kill(1)
    cluster.start(1, "-c", "log.retention.check.interval.ms=100")
    equal(create(cluster.servers[3], "gaps", assignment=[1]), 0)
    spool("topics", "alter", *there, "gaps", "-c", "cleanup.policy=compact", "-y",
          "-c", "max.compaction.lag.ms=1", "-c", "min.cleanable.dirty.ratio=0")
    spool("produce", *there, "gaps", "-K:", "--batch-bytes", "1", given=b"a:0\nb:1\nb:2\nc:3\n")
    eventually("a compaction", compacted)
    spool("topics", "alter", *there, "gaps", "-c", "cleanup.policy=delete")
    cluster.kill(2)
    shutil.rmtree(cluster.directory(2))
    cluster.start(2)
    eventually("the move", lambda: partitions(cluster.servers[2], "gaps"))
    move(cluster.servers[3], "gaps", [2, 1])
    eventually("both in sync", lambda: isr(cluster, "gaps") == [1, 2])
    equal(elect(cluster.servers[3], "gaps"), 0)
    equal(cluster.leader("gaps", but=1), 2)
    assert compacted()


def test_what_a_group_has_read(cluster):
    """Nobody is told that it has read nothing, while its coordinator moves; and one that hears from
    no other node tells nothing, for it may have been replaced."""
    offsets = "__consumer_offsets"
    equal(create(cluster.servers[1], "read", 3), 0)
    equal(cluster.write(0, "read"), 0)
    clients = {node: Client(server) for node, server in cluster.servers.items()}
    clients[1].ask(10, 0, string("g"))  # FindCoordinator makes the topic of offsets
    eventually("a commit", lambda: 0 in [
        error_of(c.ask(8, 7, commit_body("read", 1))) for c in clients.values()])

    def knows(node):
        reply = clients[node].ask(9, 5, string("g") + struct.pack(">i", 1) + string("read") +
                                  struct.pack(">ii", 1, 0))
        if error_of(reply) in NOT_NOW:
            return False
        equal((error_of(reply), struct.unpack_from(">q", reply, 4 + 4 + 2 + 4 + 4 + 4)[0]), (0, 1))
        return True

    for nodes in [[1, 2], [2, 3], [3, 1]] * 3:
        move(cluster.servers[1], offsets, nodes)
        eventually("the move", lambda n=nodes: [k for k in clients if knows(k)] == n[:1])
    move(cluster.servers[1], offsets, [3, 1, 2])
    eventually("all in sync", lambda: isr(cluster, offsets) == [1, 2, 3])
    others = [cluster.servers[node].process.pid for node in (1, 2)]
    for pid in others:
        os.kill(pid, signal.SIGSTOP)
    try:
        eventually("silence", lambda: not knows(3))
    finally:
        for pid in others:
            os.kill(pid, signal.SIGCONT)
    eventually("a coordinator", lambda: any(knows(node) for node in clients))


def test_goes_on_while_a_producer_id_is_awaited(cluster):
    """Without a majority nobody gives new ones, and a record of a transaction waits too: when there
    is one again, partitions do not wait for either."""
    transactions = "__transaction_state"
    some = Producer(cluster.servers[1], "some")
    some.ask(10, 1, string(some.name) + b"\1")  # FindCoordinator makes the topic
    equal(create(cluster.servers[1], "goes-on", assignment=[1, 2, 3]), 0)
    cluster.leader(transactions)
    move(cluster.servers[1], transactions, [1])
    eventually("the move", lambda: cluster.leader(transactions) == 1)
    move(cluster.servers[1], transactions, [1, 2, 3])
    for topic in (transactions, "goes-on"):
        cluster.all_in_sync(topic)
    eventually("a producer", lambda: some.init() == 0)
    while (some.producer - (1 << 48)) % 1000 != 999:  # until none is left that node 1 may give
        reply = some.ask(22, 1, struct.pack(">hi", -1, 0))
        some.producer = struct.unpack(">ihqh", reply)[2]
    equal(some.init(), 0)
    equal(cluster.write(0, "goes-on"), 0)
    cluster.kill(3)
    cluster.servers[2].freeze()
    try:
        some.send(24, 0, string(some.name) + some.who() + struct.pack(">i", 1) +
                  string("goes-on") + struct.pack(">ii", 1, 0))
        Client(cluster.servers[1]).send(22, 1, string("other") + struct.pack(">i", 60000))
        eventually("the end of node 1's session",
                   lambda: latest(Client(cluster.servers[1]), transactions)[0] == NOT_LEADER_OR_FOLLOWER)
    finally:
        os.kill(cluster.servers[2].process.pid, signal.SIGCONT)
    began = time.monotonic()
    cluster.write(1, "goes-on")
    took = time.monotonic() - began
    assert took < 10 * SLOW, f"it waited for a producer id, for {took} s"
    cluster.start(3)


def main():
    root = tempfile.mkdtemp(prefix="spool-moved.")
    try:
        cluster = Cluster(root)
        for node in (1, 2, 3):
            cluster.start(node)
        eventually("three nodes", lambda: create(cluster.servers[1], "t", 3) in (0, 36))
        for test in (test_begins_where_its_leader_does, test_copies_over_a_slow_link,
                     test_reads_without_the_other_one, test_deletes_while_somebody_waits,
                     test_tries_again_to_lead, test_leaves_it_to_another_one,
                     test_leaves_nothing_behind, test_copies_gaps,
                     test_what_a_group_has_read, test_goes_on_while_a_producer_id_is_awaited):
            if not sys.argv[1:] or test.__name__ in sys.argv[1:]:
                test(cluster)
        for node in (1, 2, 3):
            equal(cluster.servers.pop(node).end()[0], 0)
    finally:
        clean_up(root)


if __name__ == "__main__":
    sys.exit(main())
