#!/usr/bin/env python3
# ctest: threads long slow
"""Three nodes under an acks=all load. Each round damages a segment of one replica and then moves
leadership. Nothing acknowledged is lost, and the replicas end up identical by themselves.

SPOOL_SEED and SPOOL_ROUNDS choose other and longer runs.
"""

import contextlib
import itertools
import os
import random
import struct
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from harness import SLOW, Client, batch, equal, eventually, string, values
from nodes import delete_segment, nodes
from raw_producer import Producer
from raw_requests import commit_body, create, elect, error_of, latest, move, partitions
from replica_cluster import NODES

OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
TOPICS = ("t", "txn", OFFSETS, TRANSACTIONS)
GROUPS = 40


def flip(path, rng):
    with open(path, "r+b") as segment:
        data = segment.read()
        # Half of the flips hit a header, most of which no CRC covers.
        starts = [0]
        while (end := starts[-1] + 12 + struct.unpack_from(">i", data, starts[-1] + 8)[0]) + 61 <= len(data):
            starts.append(end)
        at = rng.choice(starts) + rng.randrange(17) if rng.random() < 0.5 else rng.randrange(len(data))
        segment.seek(at)
        segment.write(bytes([data[at] ^ 1 << rng.randrange(8)]))
    return at


def truncate(path, rng):
    size = rng.choice((0, rng.randrange(path.stat().st_size)))
    os.truncate(path, size)
    return size


def delete(path, _):
    delete_segment(path)


class Load:
    """Records, transactions and offset commits. Remembers what was acknowledged."""

    def __init__(self, cluster):
        self.cluster, self.stop, self.until = cluster, threading.Event(), 0
        self.records, self.commits, self.committed, self.aborted = {}, {}, set(), set()

    def go_on(self):
        """The load pauses unless this is called, so that slow rounds do not make the logs long."""
        self.until = time.monotonic() + 0.5 * SLOW
        return self

    def run(self, step):
        numbers = itertools.count()
        while not self.stop.wait(0.01):
            if time.monotonic() < self.until:
                with contextlib.suppress(OSError):
                    step(next(numbers))

    def leader(self, topic):
        leader = partitions(self.cluster.servers[1], topic).get(0, (0, -1))[1]
        return self.cluster.servers.get(leader, self.cluster.servers[1])

    def produce(self, number):
        value = b"%d " % number * 20
        error, offset = Client(self.leader("t")).produce("t", batch([value]))
        if error == 0:
            equal(self.records.setdefault(offset, value), value)

    def commit(self, number):
        # Most groups commit rarely, so that their offsets are in old segments.
        group = f"g{number // 10 % GROUPS if number % 10 == 0 else 0}"
        if error_of(Client(self.leader(OFFSETS)).ask(8, 7, commit_body("t", number, group))) == 0:
            self.commits[group] = number

    def transact(self, number):
        coordinator, writer = Producer(self.leader(TRANSACTIONS)), Producer(self.leader("txn"))
        if coordinator.init() != 0 or coordinator.add("txn") != 0:
            return
        writer.producer, writer.epoch = coordinator.producer, coordinator.epoch
        commit = writer.write("txn", [b"%d" % number])[0] == 0 and number % 3 != 0
        if coordinator.end(commit) == 0:
            (self.committed if commit else self.aborted).add(number)


def healed(cluster, topic):
    """The files are intact, and equal up to the shortest log unless they are compacted."""
    if any(cluster.spool(node, "topics", "verify", topic, status=None).returncode for node in NODES):
        return False
    logs = [cluster.log_bytes(node, topic) for node in NODES]
    shortest = min(map(len, logs))
    return (topic.startswith("__") or len({log[:shortest] for log in logs}) == 1) and all(
        cluster.metric(node, "spool_damaged_partitions") == 0 for node in NODES)


def read_all(cluster, topic):
    """As a consumer does: again after an error, and never past one."""
    found = {}
    end = eventually("the end", lambda: [e for e in [latest(Client(cluster.leading(topic)), topic)] if e[0] == 0])[0][1]
    offset = 0

    def fetch():
        nonlocal offset
        _, _, records = Client(cluster.leading(topic)).fetch(topic, offset)
        for base, batch_values in values(records):
            equal(base, offset)
            found.update(enumerate(batch_values, base))
            offset = base + len(batch_values)
        return offset >= end
    eventually(f"all of {topic}", fetch)
    return found


def committed_offset(cluster, group):
    reply = Client(cluster.leading(OFFSETS)).ask(
        9, 5, string(group) + struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0))
    return error_of(reply) == 0 and [struct.unpack_from(">q", reply, 19)[0]]


def check(cluster, load):
    records, commits = dict(load.records), dict(load.commits)
    found = read_all(cluster, "t")
    equal({offset: found.get(offset) for offset in records}, records)
    for group, offset in commits.items():
        stored = eventually("the coordinator", lambda g=group: committed_offset(cluster, g))[0]
        assert stored >= offset, f"group {group} has offset {stored} instead of {offset}"


def damage(cluster, topic, node, rng):
    with contextlib.suppress(OSError, IndexError, ValueError, struct.error):  # compacted meanwhile
        segments = [path for path in cluster.segments(node, topic) if path.stat().st_size > 61]
        path, harm = rng.choice((segments[0], segments[-1], rng.choice(segments))), rng.choice((flip, truncate, delete))
        print(f"{harm.__name__} {path.relative_to(cluster.root)} {harm(path, rng)}", flush=True)
        return True
    return False


def lead_with(cluster, topic, node):
    order = sorted(NODES, key=lambda n: n != node)
    move(cluster.servers[1], topic, order)
    elect(cluster.servers[1], topic)


def play(cluster, load, rng, rounds):
    for _ in range(rounds):
        wanted = len(load.records) + 10
        eventually("progress", lambda w=wanted: len(load.go_on().records) >= w)
        topic, node = rng.choice(("t", *TOPICS)), rng.choice(NODES)
        eventually("a segment", lambda t=topic, n=node: damage(cluster, t, n, rng))
        lead_with(cluster, topic, rng.choice((node, rng.choice(NODES))))
        check(cluster, load.go_on())
        eventually(f"the repair of {topic}", lambda t=topic: healed(cluster, t))
        cluster.all_in_sync(topic)


def main():
    seed, rounds = int(os.environ.get("SPOOL_SEED", "1")), int(os.environ.get("SPOOL_ROUNDS", "12"))
    print(f"seed {seed}")
    with nodes("-c", "log.roll.ms=400", "-c", "log.scrub.interval.ms=200",
               "-c", "log.cleaner.backoff.ms=500") as cluster, ThreadPoolExecutor(3) as pool:
        for topic in ("t", "txn"):
            equal(create(cluster.servers[1], topic, 3), 0)
        for key_type, topic in enumerate((OFFSETS, TRANSACTIONS)):
            Client(cluster.servers[1]).ask(10, 1, string("any") + bytes([key_type]))
            cluster.all_in_sync(topic)
            cluster.spool(1, "topics", "alter", topic, "-c", "segment.ms=400", "-y")
        load = Load(cluster)
        workers = [pool.submit(load.run, step) for step in (load.produce, load.commit, load.transact)]
        try:
            eventually("every kind of load", lambda: load.go_on().records and load.commits and load.aborted)
            play(cluster, load, random.Random(seed), rounds)
        finally:
            load.stop.set()
        for worker in workers:
            worker.result()
        check(cluster, load)
        for topic in ("t", "txn"):
            eventually("identical replicas", lambda t=topic: len({cluster.log_bytes(n, t) for n in NODES}) == 1)

        def visible(node):
            return set(map(int, cluster.spool(node, "consume", "txn").stdout.split()))
        for node in NODES:
            eventually("the committed transactions", lambda n=node: load.committed <= visible(n))
            equal(visible(node) & load.aborted, set())
        print(f"{rounds} rounds: {len(load.records)} records, {len(load.committed)} transactions, "
              f"{sum(cluster.metric(node, 'spool_repairs_total') for node in NODES):.0f} repairs")


if __name__ == "__main__":
    sys.exit(main())
