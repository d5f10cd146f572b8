#!/usr/bin/env python3
"""The cost of security: SASL_SSL against Apache Kafka, 10,000 ACLs against one, and a plaintext listener against
an older build. Needs kcat and openssl. Prints rows as run.py does; each is a median of alternating runs."""

import argparse
import contextlib
import ctypes
import json
import os
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
os.environ.setdefault("SPOOL", "build/release/spool")
import run
from broker import Broker, Served, resident_mb
from ports import free_ports
from secure_broker import SPOOL, Client, certificate, plain_users, string

LITERAL, PREFIXED = 3, 4


def cpu_ms(pid):
    """Finer than the clock ticks in /proc, which cannot show 5%."""
    clock = ctypes.c_int()
    assert ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) == 0
    return time.clock_gettime(clock.value) * 1e3


def start_secure(bench, stack, kafka=None):
    directory, (port, controller, internal) = bench.fresh("secure"), free_ports(3)
    properties = {
        "listeners": f"SASL_SSL://127.0.0.1:{port}",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": bench.path("keystore"),
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config": plain_users({"admin": "bench", "app": "bench"}),
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin;User:ANONYMOUS",
    }
    if kafka:
        properties["listeners"] += f",CONTROLLER://127.0.0.1:{controller},PLAINTEXT://127.0.0.1:{internal}"
        properties |= {
            "listener.security.protocol.map": "SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": directory,
            "controller.quorum.voters": f"1@127.0.0.1:{controller}", "controller.listener.names": "CONTROLLER",
            "log.segment.delete.delay.ms": 0,
        }
    file, log = Path(directory + ".properties"), Path(directory + ".log")
    file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
    command = [bench.spool, "serve", "-d", directory, "--properties", file]
    with log.open("w") as out:
        if kafka:
            subprocess.run([kafka, "kafka.tools.StorageTool", "format", "-t", "b" * 21 + "A", "-c", file],
                           stdout=out, check=True)
            command = [kafka, "kafka.Kafka", file]
        process = stack.enter_context(subprocess.Popen(command, stdout=out, stderr=out))
    stack.callback(process.kill)
    broker, deadline = Broker(f"127.0.0.1:{port}", process.pid), time.monotonic() + 120
    while process.poll() is None and time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            broker.admin = Client(port, bench.path("broker"))
            assert broker.admin.login("admin", "bench") == 0
            allow(broker, [("app", "bench-", PREFIXED)])
            return broker
        time.sleep(0.2)
    raise SystemExit("security.py: the broker did not start:\n" + log.read_text())


def allow(broker, grants):
    """Allows all operations for each (user, topic, pattern type)."""
    acls = [b"\2" + string(topic) + bytes([pattern]) + string("User:" + user) + string("*") + b"\2\3"
            for user, topic, pattern in grants]
    reply = broker.admin.ask(30, 1, struct.pack(">i", len(acls)) + b"".join(acls))
    assert reply[8:] in (b"\0\0\xff\xff" * len(acls), bytes(4 * len(acls))), reply[:200]


def transfer(bench, broker, settings):
    """Produces and fetches all lines, and returns the milliseconds that each step took."""
    topic, one, timeout = os.path.basename(bench.fresh("bench")), struct.pack(">i", 1), struct.pack(">i", 15_000)
    broker.admin.ask(19, 2, one + string(topic) + struct.pack(">ihii", 1, 1, 0, 0) + timeout + b"\0")
    time.sleep(0.1)  # Kafka answers before the partition has its leader
    kcat = ["kcat", "-q", "-Xlog_level=3", "-b", broker.address, "-t", topic, *(f"-X{s}" for s in settings)]
    # When its queue is full, librdkafka pauses for up to a second.
    steps = {"produce": ["-P", "-Xacks=all", "-Xqueue.buffering.max.messages=10000000", "-l", bench.path("input")],
             "fetch": ["-C", "-o0", f"-c{bench.lines_count}", "-Xqueued.min.messages=10000000",
                       "-Xqueued.max.messages.kbytes=2000000", "-Xfetch.wait.max.ms=10"]}
    costs = {}
    for step, flags in steps.items():
        before = cpu_ms(broker.pid)
        costs[step + "-time"] = bench.seconds(kcat + flags) * 1e3
        costs[step + "-cpu"] = cpu_ms(broker.pid) - before
    broker.admin.ask(20, 1, one + string(topic) + timeout)
    return costs


def medians(bench, pair, measure, warmups):
    """Yields each name that `measure` returns, with its median for both of `pair`."""
    warmups, runs = (0, 1) if bench.quick else (warmups, 9)
    results = [], []
    for n in range(warmups + runs):
        for side in n % 2, 1 - n % 2:
            results[side].append(measure(pair[side]))
    for name in results[0][0]:
        yield name, *(statistics.median(result[name] for result in side[warmups:]) for side in results)


def cases(bench, args):
    def compare(prefix, pair, settings, limit=None, warmups=1):
        for name, ours, theirs in medians(bench, pair, lambda broker: transfer(bench, broker, settings), warmups):
            yield bench.row(f"{prefix}-{name}", "ms", ours, theirs, "ratio", limit)

    def start_idle(program):
        server = Served(program, bench.fresh("idle"))
        time.sleep(0.1)
        costs = {("plaintext-ready", "ms"): server.ready * 1e3, ("plaintext-idle", "MB"): resident_mb(server.pid)}
        server.end()
        return costs

    login = ["security.protocol=SASL_SSL", "sasl.mechanism=PLAIN", "sasl.username=app", "sasl.password=bench",
             "ssl.ca.location=" + bench.path("broker.pem")]
    if args.kafka:
        with contextlib.ExitStack() as stack:
            pair = start_secure(bench, stack), start_secure(bench, stack, args.kafka)
            # Producing takes 1.0 to 1.1 of Kafka's time and half its CPU time, and only spool syncs.
            yield from compare("sasl-ssl", pair, login, warmups=10)
    with contextlib.ExitStack() as stack:
        pair = start_secure(bench, stack), start_secure(bench, stack)
        # The client's own ACLs on similar names, and other users' ACLs on the client's topics.
        for pattern in LITERAL, PREFIXED:
            allow(pair[0], [("app", f"bench-{n}x", pattern) for n in range(4000)])
        allow(pair[0], [(f"user{n}", "bench-", PREFIXED) for n in range(2000)])
        # Each request is authorized, so they are as small as Java's default batch. The rows give 1.01 to 1.07.
        yield from compare("acls", pair, [*login, "batch.size=16384", "max.partition.fetch.bytes=16384"], 1.15)
    if args.baseline:
        programs = bench.spool, os.path.abspath(args.baseline)
        for (name, unit), ours, theirs in medians(bench, programs, start_idle, 1):
            yield bench.row(name, unit, ours, theirs, "ratio", 1.1)
        with contextlib.ExitStack() as stack:
            pair = [Served(program, bench.fresh("plain")) for program in programs]
            for server in pair:
                stack.callback(server.end)
                server.admin = Client(server.port)
            yield from compare("plaintext", pair, [], 1.05)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--spool", default=SPOOL)
    parser.add_argument("--kafka", metavar="PROGRAM", help="Kafka's bin/kafka-run-class.sh")
    parser.add_argument("--baseline", metavar="PROGRAM", help="an older spool")
    parser.add_argument("--quick", action="store_true", help="only show that the benchmark works")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    os.environ.setdefault("KAFKA_HEAP_OPTS", "-Xms1G -Xmx1G")
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        bench = run.Bench(os.path.abspath(args.spool), args.quick, root)
        bench.lines_count = 2000 if args.quick else 200_000
        Path(root, "input").write_bytes((b"x" * 1000 + b"\n") * bench.lines_count)
        name = certificate(bench.path("broker"))
        Path(root, "keystore").write_text(Path(name + ".key").read_text() + Path(name + ".pem").read_text())
        for row in cases(bench, args):
            print(json.dumps(row), flush=True) if args.json else run.show(row)


if __name__ == "__main__":
    main()
