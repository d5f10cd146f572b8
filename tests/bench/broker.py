#!/usr/bin/env python3
"""`spool serve` beside a real Apache Kafka, in one run: what a broker costs while kcat produces and
fetches two million lines, how long a record takes from one client to another, how soon a server is
there and what it takes when nobody asks.

    broker.py [--spool PROGRAM] [--quick] [--json]

Prints lines as run.py does; without a Kafka the columns beside stay empty.

`serve-produce-bare` is beside bare_broker.c, which receives, looks at the CRC, writes, syncs, answers
and can do nothing else; needs kcat, a C compiler and libisal-dev. `bare-produce-cpu` puts that one
beside Kafka: no broker that syncs can do better.

  $BENCH_BOOTSTRAP   HOST:PORT of a warm Apache Kafka of one node that topics may be made on
  $BENCH_KAFKA_PID   its process, whose time on the processor is read
"""

import argparse
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

import run

HERE = os.path.dirname(os.path.abspath(__file__))
TICKS = os.sysconf("SC_CLK_TCK")


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat", encoding="ascii") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


def resident_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS")) * 1024 / run.MB


class Broker:
    """One that listens at HOST:PORT with a process to look at."""

    def __init__(self, address, pid):
        self.address, self.pid = address, int(pid) if pid else None
        self.port = int(address.rsplit(":", 1)[1])


class Served(Broker):
    def __init__(self, spool, directory, *more):
        start = time.perf_counter()
        self.process = subprocess.Popen([spool, "serve", "-d", directory, "--listen", "127.0.0.1:0",
                                         "--print-address", *more], stdout=subprocess.PIPE)
        line = self.process.stdout.readline().decode()
        self.ready = time.perf_counter() - start
        super().__init__(line.strip().split("=", 1)[1], self.process.pid)

    def end(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait()
        self.process.stdout.close()


class Bare(Broker):
    """What costs least; `real` answers all that isn't a produce request, and must advertise it."""

    def __init__(self, bench):
        program = bench.path("bin", "bare_broker")
        subprocess.run([os.environ.get("CC", "cc"), "-O2", "-o", program,
                        os.path.join(HERE, "bare_broker.c"), "-lisal", "-pthread"], check=True)
        self.process = subprocess.Popen([program, bench.path("bare")], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        port = self.process.stdout.readline().strip()
        super().__init__(f"127.0.0.1:{port}", self.process.pid)
        self.real = Served(bench.spool, bench.fresh("behind"), "--advertise", self.address)
        self.process.stdin.write(f"{self.real.port}\n")
        self.process.stdin.flush()

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.process.stdout.close()
        self.real.end()


def kcat_costs(bench, brokers, topic, runs):
    """For each broker the medians of its processor time for producing and for fetching all lines.
    They take turns, so that a busy machine slows all."""
    costs = [([], []) for _ in brokers]
    kcat = shutil.which("kcat")
    for n in range(runs + 1):  # the first one is for warming up
        name = f"{topic}-{n}"
        for broker, (put, got) in zip(brokers, costs):
            # The first touch of memory costs a virtual machine several times the write to it: each
            # one gets pages that were in use a moment ago.
            bench.shell_seconds('cat "$I" "$I" >"$O"; rm "$O"', I=bench.lines(),
                                O=bench.path("pages"))
            before = cpu_seconds(broker.pid)
            bench.shell_seconds('"$K" -q -b "$B" -P -t "$N" -X acks=all <"$I"', K=kcat,
                                B=broker.address, N=name, I=bench.lines())
            middle = cpu_seconds(broker.pid)
            bench.shell_seconds('"$K" -q -b "$B" -C -t "$N" -o beginning -e >/dev/null', K=kcat,
                                B=broker.address, N=name)
            if n > 0:
                put.append(middle - before)
                got.append(cpu_seconds(broker.pid) - middle)
    return [(statistics.median(put), statistics.median(got)) for put, got in costs]


def latencies(broker, topic, count):
    """Seconds from sending a record, with acks=all, until another client has it, ascending."""
    sys.path.insert(0, os.path.join(HERE, "..", "support"))
    import harness  # the small client of the tests

    writer, reader = harness.Client(broker), harness.Client(broker)
    until = time.monotonic() + 20
    while writer.metadata(topic)[1] != 0:
        assert time.monotonic() < until, "the topic is not made"
        time.sleep(0.1)
    sent, took = {}, []

    def read():
        offset = 0
        while offset < count:
            _, _, records = reader.fetch(topic, offset, wait_ms=1000)
            now = time.perf_counter()
            for base, found in harness.values(records):
                for value in found:
                    took.append(now - sent[value])
                offset = base + len(found)

    thread = threading.Thread(target=read)
    thread.start()
    for n in range(count):
        value = b"%d" % n
        records = harness.batch([value])
        sent[value] = time.perf_counter()
        error, _ = writer.produce(topic, records)
        assert error == 0, error
        time.sleep(0.001)
    thread.join()
    skip = count // 10  # while it warms up
    return sorted(took[skip:])


def cases(bench, spool, kafka, quick):
    topic = f"spool-bench-{os.getpid()}"
    ready, idle = [], []
    for _ in range(3 if quick else 10):
        server = Served(spool, bench.fresh("ready"))
        ready.append(server.ready)
        time.sleep(0.1)
        idle.append(resident_mb(server.pid))
        server.end()
    yield bench.row("serve-ready", "ms", statistics.median(ready) * 1e3, 0, "most")
    yield bench.row("serve-idle-memory", "MB", statistics.median(idle), 0, "most", 12.0)

    def beside(name, unit, ours, theirs):
        if theirs is None:
            return bench.row(name, unit, ours, 0, "most")
        return bench.row(name, unit, ours, theirs, "ratio")

    server = Served(spool, bench.fresh("served"))
    try:
        if shutil.which("kcat"):
            bare = Bare(bench)
            try:
                brokers = [server, bare] + ([kafka] if kafka and kafka.pid else [])
                ours, least, theirs = (kcat_costs(bench, brokers, topic, 1 if quick else 5)
                                       + [(None, None)])[:3]
            finally:
                bare.end()
            yield beside("serve-produce-bare", "ms", ours[0] * 1e3, least[0] * 1e3)
            # The bare broker takes 0.19 to 0.22 of Kafka's time and spool 0.31 to 0.37, nearly all
            # of it in the same system calls.
            if theirs[0]:
                yield beside("bare-produce-cpu", "ms", least[0] * 1e3, theirs[0] * 1e3)
            yield beside("serve-produce-cpu", "ms", ours[0] * 1e3,
                         theirs[0] and theirs[0] * 1e3)
            yield beside("serve-fetch-cpu", "ms", ours[1] * 1e3, theirs[1] and theirs[1] * 1e3)
        count = 300 if quick else 5000
        mine = latencies(server, topic, count)
        other = latencies(kafka, topic, count) if kafka else None
        for name, part in (("p50", 0.5), ("p99", 0.99)):
            at = int(len(mine) * part)
            yield beside(f"serve-latency-{name}", "ms", mine[at] * 1e3, other and other[at] * 1e3)
    finally:
        server.end()


def main():
    parser = argparse.ArgumentParser(usage="broker.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    spool = os.path.abspath(args.spool)
    os.environ["SPOOL"] = spool
    address = os.environ.get("BENCH_BOOTSTRAP")
    kafka = Broker(address, os.environ.get("BENCH_KAFKA_PID")) if address else None
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        bench = run.Bench(spool, args.quick, root)
        for row in cases(bench, spool, kafka, args.quick):
            print(json.dumps(row), flush=True) if args.json else run.show(row)
    return 0


if __name__ == "__main__":
    sys.exit(main())
