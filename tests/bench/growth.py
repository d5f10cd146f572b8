#!/usr/bin/env python3
"""How bytes read and system calls grow from N to 10 N transactions, commits, topics, groups and segments.

    growth.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs strace, and libspool.so beside PROGRAM.
"""

import ctypes
import os
import re
import subprocess
import sys
import time

import run

LOOKUP, FULL_READ = 1.5, 12
# These commands read a whole list, so their bytes grow faster than their system calls.
BYTE_LIMITS = {
    "commits-idle": 4.5,  # 3.7: the offsets log
    "groups-idle": 8.5,  # 7.4: the offsets log, with 170 bytes for each group
    "segments-tail": 6,  # 5.3: spool.times, with 14 bytes for each segment
    "segments-from": 6,  # the same
    # spool.topics is always read whole, so the case `catalogue` counts how often.
    "topics-tail": None,
    "topics-create": None,
}
START_MS = 1767225600000
SYNCS = "fsync,fdatasync"


class Record(ctypes.Structure):
    _fields_ = (("key", ctypes.c_char_p), ("key_size", ctypes.c_size_t), ("value", ctypes.c_char_p),
                ("value_size", ctypes.c_size_t), ("headers", ctypes.c_int64 * 2), ("timestamp", ctypes.c_int64),
                ("rest", ctypes.c_int64 * 3))


class Library:
    """Writes histories that would take a command each."""

    def __init__(self, spool, root):
        self.lib = ctypes.CDLL(os.path.join(os.path.dirname(spool), "libspool.so"))
        self.dir = self.open("open", root.encode(), 2)

    def call(self, name, *arguments):
        if getattr(self.lib, f"spool_{name}")(*arguments) != 0:
            raise SystemExit(f"growth.py: spool_{name} failed")

    def open(self, name, *arguments):
        handle = ctypes.c_void_p()
        self.call(name, *arguments, ctypes.byref(handle))
        return handle

    def handle(self, kind, *arguments, settings):
        words = (ctypes.c_char_p * (len(settings) + 1))(*(s.encode() for s in settings))
        return self.open(f"{kind}_open", self.dir, *arguments, words)

    def transactions(self, count, fsync="never", group=None):
        """One record each, into topic t. With a group, each also commits a record of topic in.

        Returns the timestamp of the last record.
        """
        writer = self.handle("writer", settings=["transactional=true", f"fsync={fsync}"])
        reader = self.handle("reader", b"in", -1, settings=[f"group={group}"]) if group else None
        for _ in range(count):
            now_ms = time.time_ns() // 10**6
            if reader:
                self.open("read", reader, 10_000)
            self.call("append", writer, b"t", 0, ctypes.byref(Record(None, 0, b"v" * 20, 20, timestamp=now_ms)))
            self.call("txn_commit", writer, reader)
        self.lib.spool_reader_close(reader)
        self.call("writer_close", writer)
        self.lib.spool_close(self.dir)
        return now_ms


class Growth(run.Bench):
    last_ms, input = 0, None

    def command(self, root, line, text=None):
        subprocess.run([self.spool, "-q", "-d", root, *line.split()], input=text, text=True, check=True,
                       env=self.environ, stdout=subprocess.DEVNULL)

    def calls(self, argv, kinds):
        """The lines of strace. The waits of threads and event loops are left out, since they depend on timing."""
        trace = self.path("trace")
        self.seconds(["strace", "-f", "-qq", "-s0", "-o", trace, "-e", f"trace={kinds}", *argv], self.input)
        with open(trace, encoding="utf-8") as lines:
            return [line for line in lines if " = " in line and not re.search(r"poll|mmap|EAGAIN", line)]

    def cost(self, root, line):
        calls = self.calls([self.spool, "-q", "-d", root, *line.split()], "%file,%desc")
        reads = (re.search(r"\b(?:read|pread64)\b.* = (\d+)$", call) for call in calls)
        return sum(int(found[1]) for found in reads if found) / 1e3, len(calls)

    def compare(self, name, n, make, commands):
        costs = []
        for size in n, 10 * n:
            make(root := self.fresh(name), size)
            costs.append([self.cost(root, line() if callable(line) else line) for _, line, _ in commands])
        for (what, _, limit), small, large in zip(commands, *costs, strict=True):
            yield self.row(f"{name}-{what}-bytes", "kB", large[0], small[0], "ratio",
                           BYTE_LIMITS.get(f"{name}-{what}", limit))
            yield self.row(f"{name}-{what}-calls", "", large[1], small[1], "ratio", limit)

    def lookups(self):
        return [("tail", "consume t -n 1", LOOKUP),
                ("from", lambda: f"consume t --from @{self.last_ms} -c 1", LOOKUP),
                ("idle", "consume t -g idle", LOOKUP),
                ("produce", "produce t --value v", LOOKUP),
                ("read", "consume t", FULL_READ)]

    def idle_group(self, root):
        self.command(root, "reset-offsets -g idle -t t --to-latest --execute")

    def history(self, name):
        def make(root, n):
            self.last_ms = Library(self.spool, root).transactions(n)
            self.idle_group(root)
        yield from self.compare(name, 2000 if self.quick else 10_000, make,
                                [("describe", "topics describe t", LOOKUP), *self.lookups()])

    def commits(self, name):
        def make(root, n):
            self.command(root, "produce in", "v\n" * n)
            Library(self.spool, root).transactions(n, group="g")
        yield from self.compare(name, 700 if self.quick else 7000, make, [("idle", "consume in -g g", LOOKUP)])

    def segments(self, name):
        def make(root, n):
            self.command(root, "topics create t -c segment.ms=1")
            lines = "".join(f'{{"value":"{"v" * 99}","timestamp":{START_MS + i}}}\n' for i in range(n))
            self.command(root, "produce t -J --batch-bytes 1 --fsync record", lines)
            self.last_ms = START_MS + n - 1
            self.idle_group(root)
        yield from self.compare(name, 60 if self.quick else 400, make, self.lookups())

    def topics(self, name):
        def make(root, n):
            with open(f"{root}.in", "w", encoding="ascii") as f:
                f.writelines(f"t{i} v\n" for i in range(n))
            self.input = f"{root}.in"
        yield from self.compare(name, 30 if self.quick else 300, make, [
            ("create", r"produce -F %t\x20%v\n", FULL_READ),
            ("read", "consume --include t.*", FULL_READ),
            ("group", "consume --include t.* -g g", FULL_READ),
            ("describe", "groups describe g", FULL_READ),
            ("tail", "consume t1 -n 1", LOOKUP)])

    def catalogue(self, name):
        """The bytes that a command reads, as a multiple of the size of spool.topics."""
        root = self.fresh(name)
        self.command(root, "topics create " + " ".join(f"t{i}" for i in range(1000)))
        size = os.path.getsize(os.path.join(root, "spool.topics")) / 1e3
        for what, line in ("create", "produce new --value v"), ("tail", "consume new -n 1"):
            yield self.row(f"{name}-{what}", "kB", self.cost(root, line)[0], size, "ratio", LOOKUP)

    def groups(self, name):
        def make(root, n):
            self.command(root, "produce t", "v\n")
            self.command(root, "reset-offsets --all-groups --from-file - --execute",
                         "".join(f"g{i},t,0,1\n" for i in range(n)))
        yield from self.compare(name, 20 if self.quick else 100, make, [
            ("idle", "consume t -g g1", LOOKUP), ("list", "groups list", FULL_READ)])

    def tail(self, name):
        """-n 1 on 500 MB that begin and end with a transaction, and on the same without."""
        roots = self.fresh("transactional"), self.fresh("plain")
        for root, option in zip(roots, ("--transaction", ""), strict=True):
            self.command(root, f"produce t --value first {option}")
            for _ in range(1 if self.quick else 4):
                self.command(root, f"produce t --fsync never {self.lines()}")
            self.command(root, f"produce t --value last {option}")
        mine, other = self.turns(51, *(
            lambda root=root: self.seconds([self.spool, "-d", root, "consume", "t", "-n", "1"]) for root in roots))
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio", 1.5)

    def syncs(self, name):
        """Of one more transaction of one record, through the library."""
        def count(n):
            code = f"import growth; growth.Library({self.spool!r}, {self.fresh(name)!r}).transactions({n}, 'batch')"
            return len(self.calls(["env", f"PYTHONPATH={os.path.dirname(os.path.abspath(__file__))}", sys.executable,
                                   "-Bc", code], SYNCS))
        yield self.row(name, "", (count(110) - count(10)) / 100, 0, "most", 3)

    CASES = (("history", history), ("commits", commits), ("segments", segments), ("topics", topics),
             ("catalogue", catalogue), ("groups", groups), ("tail", tail), ("syncs", syncs))


if __name__ == "__main__":
    sys.exit(run.main(Growth))
