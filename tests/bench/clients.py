#!/usr/bin/env python3
"""Throughput as standard clients see it, against Apache Kafka clusters that this script starts and warms up:
Kafka's ProducerPerformance (acks=all, 100-byte records) and kcat -C -e. Prints rows as run.py does."""

import argparse
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
import run
from ports import free_ports

# By default librdkafka stops fetching for up to a second whenever 100,000 records are queued, and learns of the end
# of a partition from a fetch that waits for 500 ms.
NO_PAUSES = ["-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=2000000", "-Xfetch.wait.max.ms=10"]
READS = {"consume": [], "fetch": NO_PAUSES}
# On two cores the clients set the pace, so the floor of a read is 1 to 1.15. That of a write is 1.5, because spool
# waits for the disk and Kafka does not. librdkafka's pauses put `consume` anywhere from 0.7 to 1.6.
LIMITS = {"first": 1.7, "produce": 1.7}
ROWS = ["create", "first", *READS, "produce", "flush", "memory"]


def output(*command):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, timeout=900)
    if done.returncode != 0:
        raise SystemExit(f"clients.py: {' '.join(done.args)} failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def spool_command(args, directory, node, port, voters):
    cluster = ["--node-id", str(node), "--peers", ",".join(voters)] if len(voters) > 1 else []
    return [args.spool, "serve", "-d", directory, "--listen", f"127.0.0.1:{port}", *cluster]


def kafka_command(args, directory, node, port, voters):
    properties = {
        "process.roles": "broker,controller", "node.id": node, "log.dirs": directory,
        "listeners": f"PLAINTEXT://127.0.0.1:{port},CONTROLLER://{voters[node - 1].split('@')[1]}",
        "controller.quorum.voters": ",".join(voters), "controller.listener.names": "CONTROLLER",
    }
    file = Path(directory + ".properties")
    file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    output(args.kafka, "kafka.tools.StorageTool", "format", "-t", "b" * 21 + "A", "-c", file)
    return [args.kafka, "kafka.Kafka", file]


class Cluster:
    def __init__(self, bench, args, stack, nodes, command):
        self.bench, self.args, self.processes = bench, args, []
        ports, log = free_ports(2 * nodes), Path(bench.fresh("log"))
        self.servers = ",".join(f"127.0.0.1:{port}" for port in ports[:nodes])
        voters = [f"{node}@127.0.0.1:{port}" for node, port in enumerate(ports[nodes:], 1)]
        with log.open("w") as out:
            for node, port in enumerate(ports[:nodes], 1):
                argv = command(args, bench.fresh("node"), node, port, voters)
                self.processes.append(stack.enter_context(subprocess.Popen(argv, stdout=out, stderr=out)))
                stack.callback(self.processes[-1].kill)
        deadline = time.monotonic() + 180
        while f" {nodes} brokers:" not in subprocess.getoutput(f"kcat -L -m1 -b {self.servers}"):
            if time.monotonic() > deadline or any(process.poll() is not None for process in self.processes):
                raise SystemExit("clients.py: the cluster did not start:\n" + log.read_text())
            time.sleep(0.2)

    def create(self, topic, partitions):
        """Milliseconds until every partition answers fetches."""
        nodes, start = len(self.processes), time.perf_counter()
        output(self.args.spool, "topics", "create", topic, "-b", self.servers, "-p", partitions, "-r", nodes,
               "-c", f"min.insync.replicas={min(nodes, 2)}")
        for _ in range(100):  # Kafka answers before all brokers know the topic
            time.sleep(0.1)
            with contextlib.suppress(SystemExit):
                self.consume(topic, 0, NO_PAUSES)
                return (time.perf_counter() - start) * 1e3
        raise SystemExit(f"clients.py: {topic} cannot be read")

    def produce(self, topic):
        """Milliseconds by the tool's own clock, which excludes the start of the JVM."""
        os.sync()  # or this run pays for writing back the previous one
        text = output(self.args.kafka, "org.apache.kafka.tools.ProducerPerformance", "--topic", topic,
                      "--num-records", self.args.records, "--record-size", 100, "--throughput", -1,
                      "--producer-props", f"bootstrap.servers={self.servers}", "acks=all")
        total = re.search(rf"^{self.args.records} records sent, ([\d.]+) records/sec.*99th", text, re.MULTILINE)
        if not total:
            raise SystemExit("clients.py: not all records were acknowledged:\n" + text[-2000:])
        return self.args.records / float(total[1]) * 1e3

    def consume(self, topic, records, flags):
        """Milliseconds until kcat exits."""
        file = self.bench.path("consumed")
        seconds = self.bench.seconds(["kcat", "-q", "-C", "-e", "-b", self.servers, "-t", topic, *flags], stdout=file)
        assert os.path.getsize(file) == records * 101, f"kcat did not print the {records} records of {topic}"
        os.remove(file)
        return seconds * 1e3

    def peak_mb(self):
        statuses = (Path(f"/proc/{process.pid}/status").read_text() for process in self.processes)
        return sum(int(re.search(r"VmHWM:\s*(\d+)", status)[1]) for status in statuses) * 1024 / run.MB


def medians(pair, rounds, measure, *arguments):
    results = [], []
    for n in range(rounds):
        for side in n % 2, 1 - n % 2:
            results[side].append(measure(pair[side], *arguments))
    return [statistics.median(side) for side in results]


def cases(args, pair, partitions):
    """Yields each row's name with the results of spool and Kafka."""
    topic, kafka = f"bench-{partitions}", pair[1]
    yield "create", medians(pair, 1, Cluster.create, topic, partitions)
    yield "first", medians(pair, 1, Cluster.produce, topic)
    for name, flags in READS.items():
        if name in args.only:
            yield name, medians(pair, args.rounds, Cluster.consume, topic, args.records, flags)
    if "produce" in args.only or "flush" in args.only:
        ours, theirs = medians(pair, args.rounds, Cluster.produce, topic)
        yield "produce", (ours, theirs)
        if "flush" in args.only:
            output(args.spool, "topics", "alter", topic, "-b", kafka.servers, "-c", "flush.messages=1")
            yield "flush", (ours, kafka.produce(topic))
    yield "memory", [cluster.peak_mb() for cluster in pair]


def rows(args, nodes):
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root, contextlib.ExitStack() as stack:
        bench = run.Bench(args.spool, args.quick, root)
        pair = [Cluster(bench, args, stack, nodes, command) for command in (spool_command, kafka_command)]
        kafka = pair[1]
        for n in range(args.warmups):
            kafka.create(f"warmup-{n}", 12)
            kafka.produce(f"warmup-{n}")
            kafka.consume(f"warmup-{n}", args.records, NO_PAUSES)
        for partitions in args.partitions:
            for name, results in cases(args, pair, partitions):
                if name in args.only:
                    unit, limit = ("MB", 0.1) if name == "memory" else ("ms", LIMITS.get(name))
                    yield bench.row(f"{name}-{nodes}x{partitions}", unit, *results, "ratio", limit)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--spool", type=os.path.abspath, default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--kafka", metavar="PROGRAM", required=True, help="Kafka's bin/kafka-run-class.sh")
    parser.add_argument("--nodes", type=int, nargs="+", choices=[1, 3], default=[1, 3])
    parser.add_argument("--partitions", type=int, nargs="+", default=[1, 100, 1000])
    parser.add_argument("--only", nargs="+", choices=ROWS, default=ROWS)
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--warmups", type=int, default=3, help="runs that warm up Kafka's JIT compiler")
    parser.add_argument("--quick", action="store_true", help="only show that the benchmark works")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    if min(args.records, args.rounds, *args.partitions) < 1:
        parser.error("--records, --rounds and --partitions must be positive")
    if args.quick:
        args.records, args.rounds, args.warmups, args.partitions = 2000, 1, 0, args.partitions[:1]
    os.environ.setdefault("KAFKA_HEAP_OPTS", "-Xms1G -Xmx1G")
    for nodes in args.nodes:
        for row in rows(args, nodes):
            print(json.dumps(row), flush=True) if args.json else run.show(row)


if __name__ == "__main__":
    main()
