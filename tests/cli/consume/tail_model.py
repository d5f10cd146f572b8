#!/usr/bin/env python3
# ctest: slow
"""-n agrees with tail(1) on one partition, and with a merge of their tails on several, whatever the timestamps."""

import heapq
import json
import random
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main, spool


def model(partitions, count):
    return [value for _, value in heapq.merge(*(records[-count:] for records in partitions))][-count:]


def test_random_timestamps_and_gaps(root):
    topics = {}
    for seed in range(6):
        rng = random.Random(seed)
        name, width = f"t{seed}", (1, 1, 2, 3, 7, 40)[seed]
        spool(root, "topics", "create", name, "-p", str(width), "-c", "segment.bytes=1048576")
        partitions = topics[name] = [[] for _ in range(width)]
        for load in range(4):
            rows = []
            for n in range(rng.choice((1, 30, 4000))):
                partition = min(rng.randrange(width), rng.randrange(width)) if load % 2 else 0
                time = 1700000000000 + (rng.choice((0, 10**6)) * load + rng.randrange(50)) * width + partition
                partitions[partition].append((time, f"{load}.{n}"))
                rows.append(json.dumps({"partition": partition, "ts": time, "payload": f"{load}.{n}"}) + "\n")
            spool(root, "produce", name, "-J", "--transaction", input="".join(rows).encode())

    def check(*how):
        for name, partitions in topics.items():
            for count in 1, 3, 31, 3999, 4100:
                got = subprocess.check_output([SPOOL, "consume", name, "-n", str(count), *how], text=True).split()
                equal((name, count, got), (name, count, model(partitions, count)))

    check("-d", root)
    server = Server(root)
    check("-b", f"127.0.0.1:{server.port}")
    server.end()


def test_more_than_one_block(root):
    lines = [b"%d\n" % n for n in range(300_000)]
    spool(root, "produce", "t", input=b"".join(lines[:200_000]))
    spool(root, "produce", "t", "--timestamp", "1h", input=b"".join(lines[200_000:]))
    for count in 3, 65_536, 250_000:
        assert spool(root, "consume", "t", "-n", str(count)) == b"".join(lines[-count:]), count


if __name__ == "__main__":
    sys.exit(main(globals()))
