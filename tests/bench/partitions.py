#!/usr/bin/env python3
"""What ten times as many partitions cost a cluster of three nodes, in CPU time of all nodes together.

    partitions.py [--spool PROGRAM] [--quick] [--json]

One partition is written to, and the others are idle. The row `new` needs no cluster: it is the elapsed time of a
load into 1,000 new partitions of a directory, against 12. Prints lines as run.py does."""

import argparse
import json
import os
import sys
import tempfile
import time
from pathlib import Path

import run

# The floor of `idle` is 1.9 to 2.7: the ISR check and the high watermark checkpoint lock every partition.
LIMITS = (("idle", "ms", 3.2), ("record", "ms", 2), ("record-delay", "ms", 2), ("restart", "ms", 12))
RECORDS = 200


def cpu_ms(cluster):
    threads = (path for s in cluster.servers.values() for path in Path(f"/proc/{s.process.pid}/task").iterdir())
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e6


def measure(count, idle_seconds):
    from harness import Client, batch, equal, eventually
    from nodes import nodes

    def wait_healthy():
        eventually("all replicas", lambda: time.sleep(1) or all(
            text in cluster.remote("topics", "describe", "--cluster", status=None).stdout
            for text in ("NODES: 1,2,3", "UNDER-REPLICATED: 0", "OFFLINE: 0")))

    # The scrub has a rate of its own, whatever the number of partitions.
    with nodes("-c", "log.scrub.bytes.per.second=0") as cluster:
        cluster.remote("topics", "create", "t", "-p", str(count))
        wait_healthy()
        cluster.write(0)
        time.sleep(3)
        before = cpu_ms(cluster)
        time.sleep(idle_seconds)
        idle = (cpu_ms(cluster) - before) / idle_seconds

        client = Client(cluster.leading("t"))
        before, began = cpu_ms(cluster), time.monotonic()
        for _ in range(RECORDS):
            equal(client.produce("t", batch([b"x"]))[0], 0)
        record, delay = (cpu_ms(cluster) - before) / RECORDS, (time.monotonic() - began) * 1e3 / RECORDS

        stopped = cluster.servers.pop(2)
        before = cpu_ms(cluster)
        cluster.servers[2] = stopped
        cluster.restart(2)
        wait_healthy()
        return idle, record, delay, cpu_ms(cluster) - before


def new_partitions(bench):
    lines = bench.path("keyed")
    with open(lines, "w", encoding="ascii") as f:
        f.writelines(f"k{n}:{n:080}\n" for n in range(bench.lines_count))

    def load(count):
        # The directories stay, because many freed inodes would slow down the next creation.
        return 1e3 * bench.seconds([bench.spool, "-q", "-d", bench.fresh("log"), "produce", "t", lines, "-K:",
                                    "--partitions", str(count)])

    bench.row("partitions-new", "ms", *bench.turns(3, lambda: load(1000), lambda: load(12)), "ratio", 4)


def main():
    parser = argparse.ArgumentParser(usage="partitions.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    os.environ["SPOOL"] = os.path.abspath(args.spool)
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))
    few, many = (measure(count // 10, 1) if args.quick else measure(count, 30) for count in (1000, 10000))
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        bench = run.Bench(os.environ["SPOOL"], args.quick, root)
        for (name, unit, limit), ours, reference in zip(LIMITS, many, few, strict=True):
            bench.row(f"partitions-{name}", unit, ours, reference, "ratio", limit)
        new_partitions(bench)
        for row in bench.rows:
            print(json.dumps(row), flush=True) if args.json else run.show(row)


if __name__ == "__main__":
    main()
