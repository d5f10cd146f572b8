#!/usr/bin/env python3
"""What a client of `spool serve` notices while others abuse the server.

    abuse.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

For each kind of abuse there are two servers: one that is abused, and one that never was. A client
produces a record with acks=all and fetches it, in turns: from the first while the abuse goes on, and
from the other while it is halted. Prints lines as run.py does: the 99th percentile of both, which
may be three times as long under abuse; and the most memory that the abused server had. It has to be
well afterwards.

Who abuses is another process, which gives way to the others: it stands for other machines.
The full disk needs root and unshare.
"""

import argparse
import contextlib
import json
import os
import random
import resource
import selectors
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

import broker
import run

HERE = os.path.dirname(os.path.abspath(__file__))
MIB = 1 << 20
RATIO_MAX = 3.0


def tools():
    """The small client of the tests; $SPOOL must be set."""
    sys.path.insert(0, os.path.join(HERE, "..", "support"))
    import gzip_bomb
    import harness
    return harness, gzip_bomb


class Abuse:
    """Each method goes on until the process is killed. It prints a line when it has begun, and then
    a dot for each time that it has done something."""

    def __init__(self, port):
        self.port = port
        self.harness, self.gzip_bomb = tools()
        self.dice = random.Random(4711)

    @staticmethod
    def ready():
        print("ready", flush=True)

    @staticmethod
    def did():
        os.write(1, b".")

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.port))

    def client(self):
        return self.harness.Client(self)

    def topic(self, name):
        client = self.client()
        until = time.monotonic() + 60
        while client.metadata(name)[1] != 0:
            assert time.monotonic() < until, "the topic is not made"
            time.sleep(0.1)
        return client

    def idle(self):
        kept = [self.connect() for _ in range(1000)]
        self.ready()
        while kept:
            self.did()
            time.sleep(1)

    def busy(self):
        """200 that ask for the next thing as soon as they are answered."""
        self.topic("busy")
        record = self.harness.batch([bytes(100)])
        clients = [self.client() for _ in range(200)]
        ready = selectors.DefaultSelector()
        for c in clients:
            ready.register(c.socket, selectors.EVENT_READ, c)

        def ask(c):
            c.send(0, 3, c.produce_body("busy", record, -1))

        for c in clients:
            ask(c)
        self.ready()
        while True:
            for key, _ in ready.select():
                key.data.receive(key.data.correlation)
                ask(key.data)
                self.did()

    def partitions(self):
        """All of a topic of 10,000 are written to and read, and everybody wants to know of them."""
        client = self.topic("many")
        record = self.harness.batch([bytes(100)])
        self.ready()
        while True:
            for partition in self.dice.sample(range(10_000), 10_000):
                error, _ = client.produce("many", record, acks=1, partition=partition)
                assert error == 0, error
                self.did()
                if partition % 100 == 0:
                    assert client.metadata("many")[1] == 0

    def garbage(self):
        self.ready()
        while True:
            for key in range(76):
                with self.connect() as s, contextlib.suppress(OSError):
                    frame = self.dice.randbytes(self.dice.randrange(1, 300))
                    if self.dice.random() < 0.7:
                        frame = (struct.pack(">hhi", key, self.dice.randrange(13), 1) +
                                 self.harness.string("x") + b"\0" + frame)
                        frame = struct.pack(">i", len(frame)) + frame
                    s.sendall(frame)
                    s.shutdown(socket.SHUT_WR)
                    while s.recv(65536):
                        pass
                self.did()

    def slow(self):
        """A byte a second."""
        frame = struct.pack(">hhi", 18, 0, 99) + self.harness.string("slow" * 100)
        frame = struct.pack(">i", len(frame)) + frame
        senders = [self.connect() for _ in range(100)]
        self.ready()
        while True:
            for byte in frame:
                for s in senders:
                    s.sendall(bytes([byte]))
                self.did()
                time.sleep(1)

    def deaf(self):
        """Asks for 8 MiB again and again, and reads nothing."""
        client = self.topic("large")
        record = self.harness.batch([bytes(1000000)])
        for _ in range(8):
            assert client.produce("large", record)[0] == 0
        body = client.fetch_body("large", 0, bytes_max=8 * MIB)
        self.ready()
        while True:
            clients = [self.client() for _ in range(20)]
            for c in clients:
                c.socket.setblocking(False)
                with contextlib.suppress(BlockingIOError):
                    for _ in range(2000):
                        c.send(1, 4, body)
                        c.send(3, 4, struct.pack(">i", -1) + b"\0")
                self.did()
            time.sleep(1)
            for c in clients:
                c.socket.close()

    def frame(self):
        """2 GB are announced; and as much as may be, of which a little comes."""
        promised = [self.connect() for _ in range(200)]
        for s in promised:
            s.sendall(struct.pack(">i", 100 << 20) + bytes(1000))
        self.ready()
        while promised:
            with self.connect() as s, contextlib.suppress(OSError):
                s.sendall(struct.pack(">i", 0x7FFFFFFF))
                assert s.recv(1) == b""
            self.did()

    def bomb(self):
        """Half a megabyte that becomes 300."""
        self.topic("bombs")
        evil = self.gzip_bomb.bomb(300)
        clients = [self.client() for _ in range(4)]
        self.ready()
        while True:
            sent = [c.send(0, 3, c.produce_body("bombs", evil, -1)) for c in clients]
            for c, correlation in zip(clients, sent):
                assert c.produced("bombs", c.receive(correlation))[0] != 0
                self.did()

    def join(self):
        """Ever more members, each with what it would like to be assigned."""
        string = self.harness.string
        join = (string("storm") + struct.pack(">ii", 60000, 60000) + string("") +
                string("consumer") + struct.pack(">i", 1) + string("range") +
                struct.pack(">i", 1000) + bytes(1000))
        self.ready()
        while True:
            clients = [self.client() for _ in range(100)]
            for c in clients:
                for _ in range(100):
                    c.send(11, 1, join)
                self.did()
            time.sleep(0.5)
            for c in clients:
                c.socket.close()

    def disk(self):
        """There is no room for a record: those who produce are told so."""
        client = self.topic("full")
        record = self.harness.batch([bytes(50000)])
        while client.produce("full", record)[0] == 0:
            pass
        self.ready()
        while True:
            assert client.produce("full", record)[0] != 0
            self.did()


CASES = {  # what the server is told, and most MB of memory that it may have
    "idle": ((), 64),
    "busy": ((), 64),
    "partitions": (("-c", "num.partitions=10000"), 192),
    "garbage": ((), 64),
    "slow": ((), 64),
    "deaf": ((), 64),
    "frame": ((), 64),
    "bomb": ((), 320),  # what one batch may give, and the rest
    "join": ((), 64),
    "disk": ((), 64),
}


def peak_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmHWM")) * 1024 / run.MB


class Other:
    """The client that has nothing to do with it."""

    def __init__(self, server):
        self.harness, _ = tools()
        self.client = self.harness.Client(server)
        until = time.monotonic() + 20
        while self.client.metadata("other")[1] != 0:
            assert time.monotonic() < until, "the topic is not made"
            time.sleep(0.1)
        self.record = self.harness.batch([bytes(100)])
        self.last = 0
        self.took = []

    def once(self, full=False):
        start = time.perf_counter()
        error, offset = self.client.produce("other", self.record)
        assert error == 0 or full, error
        self.last = offset if error == 0 else self.last
        error, _, records = self.client.fetch("other", self.last)
        assert error == 0 and records, error
        return time.perf_counter() - start

    def go_on(self, seconds, full=False):
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.took.append(self.once(full))
            time.sleep(0.001)

    def p99(self):
        return sorted(self.took)[int(len(self.took) * 0.99)]


def small_disk(path):
    os.mkdir(path)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "spool-bench", path], check=True)
    return path


def measure(bench, spool, name, quick):
    more, memory_max = CASES[name]
    where = small_disk if name == "disk" else lambda path: path
    quiet = broker.Served(spool, where(bench.fresh("quiet")))
    server = broker.Served(spool, where(bench.fresh("abused")), *more)
    abuser = None
    try:
        alone, beside = Other(quiet), Other(server)
        beside.once()
        said = bench.fresh("said")
        with open(said, "wb") as out:
            abuser = subprocess.Popen([sys.executable, os.path.abspath(__file__), "--abuse", name,
                                       str(server.port)], stdout=out,
                                      preexec_fn=lambda: os.nice(10))
        while os.path.getsize(said) <= len("ready\n"):
            assert abuser.poll() is None, f"{name}: the abuse did not begin"
            time.sleep(0.05)
        done = os.path.getsize(said)
        for _ in range(2 if quick else 12):
            beside.go_on(0.5 if quick else 1.5, name == "disk")
            assert abuser.poll() is None, f"{name}: the abuse has ended"
            abuser.send_signal(signal.SIGSTOP)
            time.sleep(0.2)
            alone.go_on(0.5 if quick else 1.5)
            abuser.send_signal(signal.SIGCONT)
        done = os.path.getsize(said) - done
        print(f"abuse.py: {name}: {done} times", file=sys.stderr)
        assert done > 0, f"{name}: nothing was measured, for the abuse did not get on"
        yield bench.row(f"abuse-{name}", "ms", beside.p99() * 1e3, alone.p99() * 1e3, "ratio",
                        RATIO_MAX)
        yield bench.row(f"abuse-{name}-memory", "MB", peak_mb(server.pid), 0, "most", memory_max)
        abuser.kill()
        abuser.wait()
        Other(server).once(name == "disk")
    finally:
        if abuser:
            abuser.kill()
            abuser.wait()
        for s in (server, quiet):
            s.end()
    assert server.process.returncode == 0, f"{name}: the server ended with an error"


def in_own_mounts(names):
    """Small file systems that are gone with this process; without them the full disk is left out."""
    if "disk" not in names or os.environ.get("ABUSE_MOUNTS"):
        return names
    if os.geteuid() == 0 and shutil.which("unshare"):
        os.environ["ABUSE_MOUNTS"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--propagation", "private", sys.executable,
                              os.path.abspath(__file__), *sys.argv[1:]])
    print("abuse.py: no root or no unshare: disk is left out", file=sys.stderr)
    return [n for n in names if n != "disk"]


def main():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 65536), most))
    if sys.argv[1:2] == ["--abuse"]:
        return getattr(Abuse(int(sys.argv[3])), sys.argv[2])()
    parser = argparse.ArgumentParser(usage="abuse.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--only", action="append", choices=list(CASES))
    parser.add_argument("--list", action="store_true")
    args = parser.parse_args()
    if args.list:
        print("\n".join(CASES))
        return 0
    spool = os.path.abspath(args.spool)
    os.environ["SPOOL"] = spool
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    over = False
    names = in_own_mounts(args.only or list(CASES))
    with tempfile.TemporaryDirectory(prefix="spool-bench.", ignore_cleanup_errors=True) as root:
        bench = run.Bench(spool, args.quick, root)
        for name in names:
            for row in measure(bench, spool, name, args.quick):
                print(json.dumps(row), flush=True) if args.json else run.show(row)
                over = over or not row["ok"]
    return 1 if args.check and over else 0


if __name__ == "__main__":
    sys.exit(main())
