#!/usr/bin/env python3
"""What past records, producers and groups cost a broker and reset-offsets.

    age.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. soak.py watches memory and disk over time.
"""

import contextlib
import functools
import os
import resource
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import run

CLIENTS = 16


def cpu_seconds(server):
    threads = Path(f"/proc/{server.process.pid}/task").iterdir()
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


class Age(run.Bench):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        os.environ["SPOOL"] = self.spool
        sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))

    def log(self, lines):
        root = self.fresh("log")
        Path(f"{root}.in").write_text(("x" * 99 + "\n") * lines)
        self.seconds([self.spool, "-q", "-d", root, "produce", "t", "-z", "none"], f"{root}.in")
        return root

    @staticmethod
    @contextlib.contextmanager
    def broker(root):
        from harness import Server
        server = Server(root)
        try:
            yield server
        finally:
            server.end()

    def commit(self, offsets, *where):
        """Resets one group to each offset, and returns the command's CPU time."""
        plan = self.fresh("plan")
        Path(plan).write_text("".join(f"g{n},t,0,{offset}\n" for n, offset in enumerate(offsets)))
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        self.seconds([self.spool, "-q", "reset-offsets", "--all-groups", "--from-file", plan, "-y", *where])
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before

    def producers(self, name):
        """The broker's CPU time after 100,000 finished transactional producers, and that of a fresh broker."""
        from harness import batch, equal
        from raw_producer import Producer

        def transact(server, ids, commit=True):
            client = Producer(server)
            for n in ids:
                client.name = f"job-{n}"
                equal((client.init(), client.add("t"), client.write("t", [b"v"])[0], client.end(commit)), (0,) * 4)

        def append(server, count):
            client = Producer(server)
            equal(client.init(), 0)
            for n in range(count):
                equal(client.produce("t", batch([b"v"], client.producer, client.epoch, n), acks=1)[0], 0)

        def abort(server, count):
            transact(server, range(count), commit=False)

        def microseconds(work, server, count):
            def measure():
                before = cpu_seconds(server)
                work(server, count)
                return (cpu_seconds(server) - before) * 1e6 / count
            return measure

        with self.broker(self.log(1)) as old, self.broker(self.log(1)) as fresh:
            past = range(12_000 if self.quick else 100_000)
            with ThreadPoolExecutor(CLIENTS) as pool:
                list(pool.map(lambda k: transact(old, past[k::CLIENTS]), range(CLIENTS)))
            for work, count in (append, 1000), (abort, 50):
                costs = self.turns(3 * self.runs, microseconds(work, old, count), microseconds(work, fresh, count))
                yield self.row(f"{name}-{work.__name__}", "us", *costs, "ratio", 1.2)

    def start(self, name):
        """The bytes that a start reads for groups all over a log, and the size of that log and of the commits."""
        def bytes_read():
            with self.broker(root) as server:
                return int(Path(f"/proc/{server.process.pid}/io").read_text().split()[1])

        lines = 200_000
        root = self.log(lines)
        without_groups = bytes_read()
        self.commit((1 + n * 7919 % lines for n in range(200 if self.quick else 3000)), "-d", root)
        stored = sum(path.stat().st_size for path in Path(root).glob("*/*.log"))
        yield self.row(name, "kB", (bytes_read() - without_groups) / 1e3, stored / 1e3, "ratio", 1.1)

    def restart(self, name):
        """A restarted broker's first request, and a local one-line produce, on ten times the data."""
        from harness import Client, batch, equal

        def first_request(root):
            with self.broker(root) as server:
                self.serial += 1
                client, records = Client(server), batch([b"v"], self.serial, 0, 0)
                start = time.perf_counter()
                equal(client.produce("t", records, acks=1)[0], 0)
                return (time.perf_counter() - start) * 1e3

        def produce(root):
            return self.seconds([self.spool, "-q", "-d", root, "produce", "t", "--value", "v"]) * 1e3

        lines = 100_000 if self.quick else 500_000
        roots = self.log(10 * lines), self.log(lines)
        for what, cost, limit in ("first-request", first_request, 2), ("produce", produce, 1.2):
            costs = self.turns(31, *(functools.partial(cost, root) for root in roots))
            yield self.row(f"{name}-{what}", "ms", *costs, "ratio", limit)

    def reset(self, name):
        """The CPU time for 2,000 groups and for 500."""
        def cost(how, groups):
            root = self.log(1)
            if how == "directory":
                return self.commit([1] * groups, "-d", root)
            with self.broker(root) as server:
                where = ("-d", root) if how == "served" else ("-b", f"127.0.0.1:{server.port}")
                return self.commit([1] * groups, *where) + cpu_seconds(server)

        few = 100 if self.quick else 500
        for how in "directory", "served", "network":
            yield self.row(f"{name}-{how}", "ms", cost(how, 4 * few) * 1e3, cost(how, few) * 1e3, "ratio", 5)

    def compressed(self, name):
        """The memory of a broker whose partitions have each had a compressed batch, and of a local follower."""
        root, count = self.log(8000), 200
        with self.broker(root) as server:
            remote = [self.spool, "-q", "-b", f"127.0.0.1:{server.port}"]
            self.seconds([*remote, "topics", "create", "wide", "-p", str(count)])
            for partition in range(count):
                self.seconds([*remote, "produce", "wide", "-p", str(partition), "-z", "zstd", "-X",
                              "batch.size=1000000", f"{root}.in"])
            pages = int(Path(f"/proc/{server.process.pid}/statm").read_text().split()[1])
        yield self.row(f"{name}-broker", "MB", pages * resource.getpagesize() / run.MB, 0, "most", 64)
        used = self.peak([self.spool, "-d", root, "consume", "wide", "-f", "-c", str(8000 * count)])
        yield self.row(f"{name}-follower", "MB", used / run.MB, 0, "most", 64)

    CASES = (("producers", producers), ("start", start), ("restart", restart), ("reset", reset),
             ("compressed", compressed))


if __name__ == "__main__":
    sys.exit(run.main(Age))
