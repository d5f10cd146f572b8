#!/usr/bin/env python3
"""Three servers beside a real Apache Kafka of three nodes, in one run: how long two million lines take
until all replicas have them, and what the nodes of each cluster cost meanwhile, all together.

    replicated.py [--spool PROGRAM] [--before PROGRAM] [--scrub] [--quick] [--json]

Prints lines as run.py does; without a Kafka the columns beside stay empty. With --before, the other cluster
is an earlier spool instead. With --scrub, this one scrubs its logs all the time.

  $BENCH_BOOTSTRAP    HOST:PORT,.. of a warm Apache Kafka of three nodes that topics may be made on
  $BENCH_KAFKA_PIDS   its processes, whose time on the processor and memory are read
"""

import argparse
import itertools
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from functools import partial

import run
from broker import cpu_seconds, resident_mb

HERE = os.path.dirname(os.path.abspath(__file__))


class Side:
    """One of the clusters, with what each turn took."""

    def __init__(self, servers, pids, directory=None):
        self.servers, self.pids, self.directory = servers, pids, directory
        self.seconds, self.cpu, self.memory = [], [], []

    def produce(self, bench, spool, topic):
        subprocess.run([spool, "topics", "create", topic, "-b", self.servers, "-p", "3", "-r", "3"],
                       check=True, stdout=subprocess.DEVNULL)
        time.sleep(1)
        before = sum(map(cpu_seconds, self.pids))
        took = bench.shell_seconds('"$K" -q -b "$B" -P -t "$N" -X acks=all <"$I"',
                                   K=shutil.which("kcat"), B=self.servers, N=topic, I=bench.lines())
        self.seconds.append(took)
        self.cpu.append(sum(map(cpu_seconds, self.pids)) - before)
        self.memory.append(sum(map(resident_mb, self.pids)))


def start_cluster(bench, program, name, *options):
    import harness
    from raw_requests import partitions
    from replica_cluster import NODES, Cluster
    harness.SPOOL = program
    cluster = Cluster(bench.fresh(name))
    for node in NODES:
        cluster.start(node, *options)
    harness.eventually("topic t", lambda: partitions(cluster.servers[1], "t", True))
    cluster.all_in_sync()
    servers = list(cluster.servers.values())
    return Side(",".join(f"127.0.0.1:{s.port}" for s in servers), [s.process.pid for s in servers],
                cluster.directory(1))


def resumed_load(bench, spool, side):
    """A job on a node's directory also replicates its checkpoints."""
    lines = bench.path("million.log")
    bench.shell_seconds('head -n 1000000 "$I" >"$O"', I=bench.lines(), O=lines)
    jobs = itertools.count()

    def load(*where):
        return bench.seconds([spool, "produce", "t", lines, "--resume", bench.path(f"{next(jobs)}.state"),
                              "--resend-doubtful", *where])

    runs = partial(load, "-d", side.directory), partial(load, "-b", side.servers)
    return bench.row("replicated-resume", "s", *bench.turns(bench.runs, *runs), "ratio", 1.2)


def cases(bench, spool, other, before, scrub, turns):
    sys.path.insert(0, os.path.join(HERE, "..", "support"))
    import harness
    try:
        ours = start_cluster(bench, spool, "replicated", *(("-c", "log.scrub.interval.ms=1") if scrub else ()))
        if before:
            other = start_cluster(bench, os.path.abspath(before), "before")
        for turn in range(turns + 1):  # the first one is for warming up
            for side in (ours, other):
                if side:
                    side.produce(bench, spool, f"spool-bench-{os.getpid()}-{turn}")
        # The nodes need 105 MB, which is 0.11 of a Kafka that has touched only a part of its heap.
        rows = (("seconds", "s", 1, None), ("cpu", "s", 1, None), ("memory", "MB", 1, 0.13))
        for name, unit, scale, limit in (("seconds", "s", 1, 1.05),) if before else rows:
            mine = statistics.median(getattr(ours, name)[1:]) * scale
            theirs = statistics.median(getattr(other, name)[1:]) * scale if other else 0
            yield bench.row(f"replicated-{name}", unit, mine, theirs, "ratio" if other else "most",
                            limit if other else None)
        yield resumed_load(bench, spool, ours)
    finally:
        for process in harness.Server.running:
            if process.poll() is None:
                process.kill()
                process.wait()


def main():
    parser = argparse.ArgumentParser(usage="replicated.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--before")
    parser.add_argument("--scrub", action="store_true")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    spool = os.path.abspath(args.spool)
    os.environ["SPOOL"] = spool
    address = os.environ.get("BENCH_BOOTSTRAP")
    pids = [int(p) for p in os.environ.get("BENCH_KAFKA_PIDS", "").replace(",", " ").split()]
    kafka = Side(address, pids) if address and pids else None
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        bench = run.Bench(spool, args.quick, root)
        turns = 1 if args.quick else 9 if args.before else 3
        for row in cases(bench, spool, kafka, args.before, args.scrub, turns):
            print(json.dumps(row), flush=True) if args.json else run.show(row)
    return 0


if __name__ == "__main__":
    sys.exit(main())
