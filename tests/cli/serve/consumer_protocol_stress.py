#!/usr/bin/env python3
# ctest: long slow
"""50 members of a KIP-848 group join, leave and are killed while records arrive. No partition has
two owners, and no record is skipped. Usage: consumer_protocol_stress.py [ROUNDS [SEED]]

Every member is a process that appends its events to one file, which orders them."""

import multiprocessing
import os
import random
import signal
import sys
import tempfile
from collections import Counter

import search_path  # noqa: F401
from consumer_members import spool
from secure_broker import Broker, until

import venv_packages  # noqa: F401
from confluent_kafka import Consumer

MEMBERS, PARTITIONS, RECORDS_PER_ROUND = 50, 100, 500
SESSION_MS = 20_000  # a member that stalls for longer shares its partitions with their next owner
# Also librdkafka's timeout for a heartbeat. socket.max.fails=0 keeps the connection then: finding the
# coordinator again can outlast the session on a loaded machine.
HEARTBEAT_MS = 2000
PATIENCE = 200


class History:
    def __init__(self, path):
        self.fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        self.reader, self.partial = open(path), ""
        self.owners, self.killed, self.values = {}, set(), set()

    def append(self, event, pid, numbers=()):
        os.write(self.fd, (" ".join(map(str, (event, pid, *numbers))) + "\n").encode())

    def check(self):
        """Applies the new events, and returns the number of partitions of each owner."""
        *lines, self.partial = (self.partial + self.reader.read()).split("\n")
        for event, *fields in map(str.split, lines):
            pid, *numbers = map(int, fields)
            if event == "read":
                assert pid in self.killed or self.owners.get(numbers[0]) == pid, (event, fields)
                self.values.add(numbers[1])
            elif event == "killed" or pid in self.killed:
                self.killed.add(pid)
                self.owners = {p: owner for p, owner in self.owners.items() if owner != pid}
            elif event == "assigned":
                taken = {p: self.owners[p] for p in numbers if p in self.owners}
                assert not taken, f"{pid} was assigned partitions that have owners: {taken}"
                self.owners.update(dict.fromkeys(numbers, pid))
            else:
                assert all(self.owners.pop(p) == pid for p in numbers), (event, fields)
        return Counter(self.owners.values())


def member(address, history):
    def report(event):
        return lambda _, partitions: history.append(event, os.getpid(), [p.partition for p in partitions])
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    consumer = Consumer({"bootstrap.servers": address, "group.id": "g", "group.protocol": "consumer",
                         "auto.offset.reset": "earliest", "auto.commit.interval.ms": 1000,
                         "enable.auto.offset.store": False, "socket.max.fails": 0, "log_level": 0})
    consumer.subscribe(["t"], on_assign=report("assigned"), on_revoke=report("revoked"), on_lost=report("lost"))
    while not signal.sigpending():
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            history.append("read", os.getpid(), [message.partition(), int(message.value())])
            consumer.store_offsets(message)
    consumer.close()


def churn(address, history, rounds=3, seed=1):
    rng, members = random.Random(seed), []

    def fill():
        while len(members) < MEMBERS:
            members.append(multiprocessing.get_context("fork").Process(target=member, args=(address, history)))
            members[-1].start()
    for first in range(0, rounds * RECORDS_PER_ROUND, RECORDS_PER_ROUND):
        fill()
        until(lambda: sum(m.pid in history.check() for m in members) >= MEMBERS - 5, PATIENCE)
        spool("produce", "t", "-K", ":", "-b", address,
              stdin="".join(f"{n}:{n}\n" for n in range(first, first + RECORDS_PER_ROUND)))
        rng.shuffle(members)
        for _ in range(8):
            victim = members.pop()
            if victim.pid in history.check() and rng.random() < 0.6:
                victim.terminate()
            else:
                history.append("killed", victim.pid)
                victim.kill()
    fill()
    until(lambda: history.check() == {m.pid: PARTITIONS // MEMBERS for m in members}, PATIENCE)
    until(lambda: history.check() and history.values == set(range(rounds * RECORDS_PER_ROUND)), PATIENCE)


with tempfile.TemporaryDirectory() as root:
    spool("topics", "create", "t", "-p", str(PARTITIONS), "-d", root + "/data")
    timeouts = {f"group.consumer.{bound}{name}.ms": value for bound in ("", "min.")
                for name, value in (("session.timeout", SESSION_MS), ("heartbeat.interval", HEARTBEAT_MS))}
    with Broker(root + "/data", "--listen", "127.0.0.1:0", properties=timeouts) as broker:
        try:
            churn(f"127.0.0.1:{broker.port}", History(root + "/history"), *map(int, sys.argv[1:]))
        finally:
            for child in multiprocessing.active_children():
                child.kill()
