#!/usr/bin/env python3
# ctest: threads long slow
"""replay -f forwards each record once and in order while it is killed and either end restarts.

$SPOOL_KILLS and $SPOOL_OUTAGE (seconds) scale it up. With $SPOOL_KAFKA_TOOLS, the folder of Kafka's `start` and
`stop` (see ../kafka/common.sh), it forwards to Apache Kafka instead.
"""

import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time

import search_path  # noqa: F401
from ports import free_ports
from secure_broker import SPOOL, Broker

SEED = int(os.environ.get("SPOOL_SEED", "1"))
KILLS = int(os.environ.get("SPOOL_KILLS", "6"))
OUTAGE = float(os.environ.get("SPOOL_OUTAGE", "0"))
KAFKA_TOOLS = os.environ.get("SPOOL_KAFKA_TOOLS")
RECORD = "%p %k %T %h %v\n"


def spool(*args):
    return subprocess.run([SPOOL, *args], check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout


def until(condition, what):
    deadline = time.monotonic() + 180
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what()}"
        time.sleep(0.05)


class Served:
    def __init__(self, directory):
        self.directory = directory
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self.start()

    def start(self):
        self.broker = Broker(self.directory, "--listen", self.address)

    def stop(self, how=signal.SIGKILL):
        self.broker.stop(how)


class Kafka:
    def __init__(self):
        self.address = subprocess.check_output([f"{KAFKA_TOOLS}/start"], text=True).strip()

    def start(self):
        subprocess.run([f"{KAFKA_TOOLS}/start", "--keep"], check=True, stdout=subprocess.DEVNULL)

    def stop(self, _how=None):
        subprocess.run([f"{KAFKA_TOOLS}/stop"], check=True)


class Writer(threading.Thread):
    """Appends to a directory until it is told to stop."""

    def __init__(self, directory, topic):
        super().__init__(daemon=True)
        self.process = subprocess.Popen([SPOOL, "produce", "-d", directory, topic, "-J"], stdin=subprocess.PIPE,
                                        text=True)
        self.done = threading.Event()
        self.start()

    def run(self):
        n = 0
        while not self.done.wait(0.01):
            for _ in range(10):
                n += 1
                print(json.dumps({"key": f"k{n % 97}", "value": str(n), "headers": [{"key": "n", "value": str(n)}]}),
                      file=self.process.stdin)
            self.process.stdin.flush()

    def finish(self):
        self.done.set()
        self.join()
        self.process.stdin.close()
        assert self.process.wait() == 0


class Forwarder:
    def __init__(self, args, environment):
        self.log = tempfile.NamedTemporaryFile()
        self.process = subprocess.Popen([SPOOL, "replay", *args], stderr=self.log, env={**os.environ, **environment})

    def said(self):
        with open(self.log.name) as file:
            return file.read().splitlines()

    def stop(self, how):
        self.process.send_signal(how)
        assert self.process.wait(120) == -how, self.said()


def by_partition(topic, where):
    return sorted(spool("consume", "-q", topic, *where, "-F", RECORD).splitlines(), key=lambda line: line.split()[0])


def check(topic, source, target, flaky, rng, kills, **environment):
    """`source` and `target` are a directory or a server; `flaky` is the server that restarts."""
    directory = source if isinstance(source, str) else "remote"
    here = ["-d", source] if isinstance(source, str) else ["-b", source.address]
    there = ["-d", target] if isinstance(target, str) else ["-b", target.address]
    args = [topic, *here, "-f", "--resume", topic + ".state",
            "--to-dir" if isinstance(target, str) else "--to-bootstrap-server", there[1]]
    spool("topics", "create", topic, "-p", "3", *here)
    writer = Writer(directory, topic)

    def position():
        rows = subprocess.run([SPOOL, "replay", *args, "--backlog", "-J", "-q"], capture_output=True, text=True)
        return sum(json.loads(row)["POSITION"] for row in rows.stdout.splitlines())

    def await_progress():
        before = position()
        until(lambda: position() > before or forwarder.process.poll() is not None, forwarder.said)

    forwarder = Forwarder(args, environment)
    try:
        for kill in range(kills):
            if kill % 3 == 0:
                await_progress()
            time.sleep(rng.random() * 0.3)  # the moment of the kill
            if kill % (25 if KAFKA_TOOLS else 5) == 2:
                flaky.stop(rng.choice([signal.SIGKILL, signal.SIGTERM]))
                flaky.start()
                await_progress()
            forwarder.stop(signal.SIGKILL)
            forwarder = Forwarder(args, environment)

        await_progress()
        flaky.stop()
        until(forwarder.said, lambda: "the outage is not reported")
        time.sleep(OUTAGE)
        assert len(forwarder.said()) == 1, forwarder.said()
        flaky.start()
        until(lambda: any("forwarding again" in line for line in forwarder.said()), forwarder.said)
        writer.finish()
        wanted = by_partition(topic, here)
        until(lambda: len(by_partition(topic, there)) >= len(wanted), forwarder.said)
        forwarder.stop(signal.SIGTERM)
        assert by_partition(topic, there) == wanted, f"{topic}: the target differs (SPOOL_SEED={SEED})"
        print(f"{topic}: {len(wanted)} records, {kills} kills, {forwarder.said()}")
    finally:
        forwarder.process.kill()
        writer.process.kill()


def start_during_outage(server):
    """-o end is where the log ended at the start, however late the target is reached."""
    spool("produce", "late", "-d", "edge", "--value", "before")
    server.stop()
    forwarder = Forwarder(["late", "-d", "edge", "-f", "-o", "end", "--resume", "late.state",
                           "--to-bootstrap-server", server.address], {})
    try:
        until(forwarder.said, lambda: "the outage is not reported")
        spool("produce", "late", "-d", "edge", "--value", "during")
        server.start()
        until(lambda: any("forwarding again" in line for line in forwarder.said()), forwarder.said)
        assert spool("consume", "late", "-b", server.address, "-f", "-c", "1") == "during\n"
    finally:
        forwarder.process.kill()


def main():
    rng = random.Random(SEED)
    with tempfile.TemporaryDirectory(prefix="spool-test.") as folder:
        os.chdir(folder)
        for name in "SPOOL_DIR", "SPOOL_BOOTSTRAP_SERVER", "SPOOL_PROFILE":
            os.environ.pop(name, None)
        os.environ["SPOOL_CONFIG"] = os.devnull
        os.mkdir("edge")
        server = Kafka() if KAFKA_TOOLS else Served("remote")
        try:
            check("up", "edge", server, server, rng, KILLS)
            check("up-by-librdkafka", "edge", server, server, rng, max(KILLS // 10, 1), SPOOL_NATIVE_CLIENT="minimal")
            start_during_outage(server)
            if not KAFKA_TOOLS:
                check("down", server, "edge", server, rng, KILLS // 2)
                other = Served("other")
                check("across", server, other, other, rng, KILLS // 6)
                other.stop()
        finally:
            server.stop()
    return 0


if __name__ == "__main__":
    sys.exit(main())
