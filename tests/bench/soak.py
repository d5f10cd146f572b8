#!/usr/bin/env python3
"""Whether the memory, disk and descriptors of three nodes level off under short-lived clients.

    soak.py [--spool PROGRAM] [--minutes N] [--rate JOBS_PER_SECOND]

Each job has its own connections, transactional ID and group; some also create and delete a topic. Expiry and
segment times are a minute or less. Prints each node's medians every minute, and exits with 1 if the last third of the
run needs more than the second, beyond a small allowance. Under 10 minutes the nodes are still warming up.

glibc's caches and arenas of some forty threads are still filling after 30 minutes, which would hide a small leak.
So the nodes run without them, unless GLIBC_TUNABLES is set, even to nothing.
"""

import argparse
import contextlib
import os
import re
import signal
import statistics
import struct
import sys
import time
from pathlib import Path

CONFIGS = ("transactional.id.expiration.ms=20000", "offsets.retention.minutes=1", "log.roll.ms=15000",
           "offsets.retention.check.interval.ms=5000", "log.retention.check.interval.ms=5000",
           "log.cleaner.delete.retention.ms=10000", "log.cleaner.min.cleanable.ratio=0.1")
# The growth that is allowed beyond 5%. The metadata log is left out: Raft bounds it by a count of entries, which a
# run does not reach.
ALLOWANCES = {"memory-kB": 0, "disk-kB": 16, "files": 6, "descriptors": 6}
COLUMNS = (*ALLOWANCES, "metadata-kB")
GROUPS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"


def sample(cluster, node):
    """In the order of COLUMNS."""
    process = Path(f"/proc/{cluster.servers[node].process.pid}")
    data, metadata = [], []
    for folder, _, names in os.walk(cluster.directory(node)):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                (metadata if name.startswith("spool.quorum") else data).append(Path(folder, name).stat().st_size)
    return (int(re.search(r"RssAnon:\s*(\d+)", (process / "status").read_text())[1]), sum(data) / 1e3, len(data),
            len(os.listdir(process / "fd")), sum(metadata) / 1e3)


def medians(samples, node):
    return dict(zip(COLUMNS, map(statistics.median, zip(*(s[node] for s in samples), strict=True)), strict=True))


def join_and_leave(client, group):
    from harness import equal, string
    subscription = struct.pack(">hi", 0, 1) + string("t") + struct.pack(">i", -1)
    reply = client.ask(11, 0, string(group) + struct.pack(">i", 10_000) + string("") + string("consumer") +
                       struct.pack(">i", 1) + string("range") + struct.pack(">i", len(subscription)) + subscription)
    equal(reply[:2], b"\0\0")
    generation, leader = reply[2:6], reply[13:15 + struct.unpack(">h", reply[13:15])[0]]
    equal(client.ask(14, 0, string(group) + generation + leader + struct.pack(">i", 0))[:2], b"\0\0")
    equal(client.ask(13, 0, string(group) + leader), b"\0\0")


def job(leaders, n):
    """Alternates between the two transaction protocols, and aborts one transaction in five."""
    from harness import equal, string
    from raw_producer import Producer
    from raw_requests import create
    name = f"job-{n:020}"
    coordinator, writer, member = (Producer(leaders[topic], name) for topic in (TRANSACTIONS, "t", GROUPS))
    equal(coordinator.init(), 0)
    for client in writer, member:
        client.producer, client.epoch = coordinator.producer, coordinator.epoch
    join_and_leave(member, name)
    if n % 2:
        errors = [coordinator.add("t"), writer.write("t", [b"v"])[0], coordinator.add_group(name),
                  member.commit_offset(name, "t", 0), coordinator.end(n % 5 > 0)]
    else:
        errors = [writer.write_new("t", [b"v"])[0], member.commit_offset_new(name, "t", 0),
                  coordinator.end_new(n % 5 > 0)]
    assert not any(errors), errors
    if n % 200 == 0:
        equal(create(leaders["t"], name), 0)
        equal(writer.ask(20, 1, struct.pack(">i", 1) + string(name) + struct.pack(">i", 30_000))[-2:], b"\0\0")


def soak(cluster, minutes, rate):
    """Returns the samples, and the share of the jobs that failed, as they do when a leader changes."""
    samples, leaders, jobs, failed = [], None, 0, 0
    began = time.monotonic()
    for minute in range(1, minutes + 1):
        first = len(samples)
        while (now := time.monotonic()) < began + 60 * minute:
            jobs += 1
            try:
                leaders = leaders or {topic: cluster.leading(topic) for topic in (TRANSACTIONS, "t", GROUPS)}
                job(leaders, jobs)
            except (AssertionError, OSError) as error:
                print(f"job {jobs} failed: {error}", flush=True)
                leaders, failed = None, failed + 1
            if now >= began + 2 * len(samples):
                samples.append({node: sample(cluster, node) for node in cluster.servers})
            time.sleep(max(0, began + jobs / rate - time.monotonic()))
        latest = [medians(samples[first:], node) for node in cluster.servers]
        print(f"minute {minute:2}  jobs {jobs:5}",
              *(f"{column} " + "/".join(f"{m[column]:.0f}" for m in latest) for column in COLUMNS),
              sep="  ", flush=True)
    return samples, failed / jobs


def main():
    parser = argparse.ArgumentParser(usage="soak.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--minutes", type=int, default=30)
    parser.add_argument("--rate", type=float, default=4)
    args = parser.parse_args()
    if args.minutes < 1 or args.rate < 1:
        parser.error("--minutes and --rate must be at least 1")
    os.environ["SPOOL"] = os.path.abspath(args.spool)
    os.environ.setdefault("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0:glibc.malloc.arena_max=1")
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    from nodes import nodes

    with nodes(*(f"-c{config}" for config in CONFIGS)) as cluster:
        cluster.remote("topics", "create", "t", "-c", "retention.ms=30000")
        cluster.remote("produce", "t", "--transaction", stdin="v\n")
        cluster.remote("consume", "t", "-g", "first")
        for node, topic in enumerate((TRANSACTIONS, "t", GROUPS), 1):
            cluster.lead(topic, node)
        samples, failed = soak(cluster, args.minutes, args.rate)
    faults = [f"{failed:.0%} of the jobs failed"] if failed > 0.05 else []
    third = len(samples) // 3
    for node in samples[0]:
        before, after = medians(samples[third:-third], node), medians(samples[-third:], node)
        for column, allowance in ALLOWANCES.items():
            print(line := f"node {node}: {column} went from {before[column]:.0f} to {after[column]:.0f}")
            if after[column] > 1.05 * before[column] + allowance:
                faults.append(line)
    print("FAIL: " + "; ".join(faults) if faults else "PASS: memory, disk and descriptors level off")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
