#!/usr/bin/env python3
"""Searches, merges and compaction, each beside the neighbour that it should keep up with.

    search.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. The where cases need two idle cores. Every case checks its result.
"""

import json
import os
import shutil
import sys
import time
from functools import partial
from pathlib import Path

import cliffs
import run

FIELDS = {"id": "long", "at": "long", "user": "string", "state": "string", "amount": "int", "url": "string"}


def event(n):
    """About 100 bytes. One in a thousand is a timeout, and has the amount 999."""
    state = "timeout" if n % 1000 == 999 else "ok"
    return (f'{{"id":{n},"at":{1_700_000_000_000 + n},"user":"u{n * 7919 % 10007}","state":"{state}",'
            f'"amount":{n % 1000},"url":"/p/{n * 2654435761 % 10**8}"}}\n')


class Search(cliffs.Cliffs):
    def load(self, *options, copies=1):
        """The command that reads a new topic of events, which replaces the previous one of that size."""
        path, log = self.path("events"), self.path(f"log{copies}")
        if not os.path.exists(path):
            with open(path, "w", encoding="ascii") as f:
                f.writelines(map(event, range(self.lines_count)))
        shutil.rmtree(log, ignore_errors=True)
        for _ in range(copies):
            self.seconds([self.spool, "-q", "-d", log, "produce", "t", path, *options])
        return [self.spool, "-d", log, "consume", "t"]

    def wall_ms(self, argv):
        return self.seconds(argv) * 1e3

    def memory(self, name, argv, limit=64):
        """Leaves the output in the file "out"."""
        if self.compiled("peak"):
            yield self.row(f"{name}-memory", "MB", self.peak(argv, stdout=self.path("out")) / run.MB, 0, "most", limit)
        else:
            self.seconds(argv, stdout=self.path("out"))

    def expect_timeouts(self, last=0):
        got = Path(self.path("out")).read_text().splitlines(keepends=True)
        if sorted(got) != sorted(map(event, range(999, self.lines_count, 1000)[-last:])):
            raise SystemExit("search.py: other records have matched")

    def last(self, name):
        """Recent matches in 2 GB, against 200 MB."""
        commands = [[*self.load(copies=copies), "--last", "10", "--grep", "timeout"] for copies in (10, 1)]
        yield self.row(name, "ms", *self.turns(self.pairs, *(partial(self.wall_ms, c) for c in commands)), "ratio", 1.5)
        yield from self.memory(name, commands[0])
        self.expect_timeouts(10)
        shutil.rmtree(self.path("log10"))

    def redrive(self, name):
        """The last matches of eight partitions after one old record was sent again, against before."""
        before = self.load("--partitions", "8", "--key-from", ".id", "--timestamp-from", ".at")
        spool = [self.spool, "-d", shutil.copytree(before[2], self.path("redriven"))]
        self.seconds([*spool, "produce", "t", "--value", event(0), "--key-from", ".id", "--timestamp-from", ".at"])
        commands = [[*c, "--last", "20", "--grep", "timeout"] for c in ([*spool, "consume", "t"], before)]
        yield self.row(name, "ms", *self.turns(self.pairs, *(partial(self.wall_ms, c) for c in commands)), "ratio", 1.5)
        yield from self.memory(name, commands[0])
        self.expect_timeouts(20)

    def auto_times(self, name):
        """CPU time of --timestamp-format auto, against --timestamp-from on the same lines."""
        path, log, first = self.path("timed"), self.path("timed-log"), 1_700_000_000
        with open(path, "w", encoding="ascii") as f:
            f.writelines(time.strftime(f'{{"host":"10.0.{n % 250}.7","level":"info","at":"%FT%T.250Z","n":{n}}}\n',
                                       time.gmtime(first + n // 100)) for n in range(self.lines_count))

        def load(*options):
            shutil.rmtree(log, ignore_errors=True)
            ms = self.cpu_ms([self.spool, "-q", "-d", log, "produce", "t", path, *options])
            self.shell_seconds(f'[ "$(spool consume t -c 1 -F %T)" = {first}250 ]', SPOOL_DIR=log)
            return ms

        runs = partial(load, "--timestamp-format", "auto"), partial(load, "--timestamp-from", ".at")
        yield self.row(name, "ms", *self.turns(self.runs, *runs), "ratio", 1.2)

    def cursor(self, name):
        """CPU time of a million rows with a cursor, without the command's, against a transaction from a file."""
        path, job, count = self.path("rows"), self.path("job"), self.lines_count // 2
        Path(path).write_text("".join(map(event, range(count))))

        def fresh(*options):
            shutil.rmtree(job, ignore_errors=True)
            os.mkdir(job)
            return [self.spool, "-d", f"{job}/log", "produce", "t", "--resume", f"{job}/state", "--key-from", ".id",
                    *options]

        def with_cursor():
            total = self.cpu_ms(fresh(*options))
            return total - 1e3 * sum(float(t[2:-1]) for t in Path(job, "times").read_text().split())

        options = "--cursor-from", ".id", "--", "sh", "-c", 'cat "$0" && times >"$1/times"', path, job
        runs = with_cursor, lambda: self.cpu_ms(fresh("--transaction", path))
        yield self.row(name, "ms", *self.turns(self.runs, *runs), "ratio", 1.5)
        yield from self.memory(name, fresh(*options))
        self.seconds([self.spool, "-d", f"{job}/log", "consume", "t"], stdout=self.path("out"))
        self.same(self.path("out"), path)

    def where_command(self, name):
        if name == "where-segments":
            consume = self.load("-z", "zstd", "--timestamp-from", ".at", "--config-topic",
                                f"segment.ms={self.lines_count // 150}")
        elif name == "where-partitions":
            consume = self.load("--partitions", "48", "--key-from", ".id")
        else:
            schema = ["--value-schema", self.path("event.avsc")]
            Path(schema[1]).write_text(json.dumps({
                "type": "record", "name": "Event", "fields": [{"name": k, "type": v} for k, v in FIELDS.items()]}))
            consume = self.load(*schema) + schema
        return [*consume, "--where", ".amount > 998"]

    def where(self, name):
        """Two cores against one."""
        cores = sorted(os.sched_getaffinity(0))
        if len(cores) < 2:
            raise SystemExit(f"search.py: {name} needs two cores")
        consume = self.where_command(name)
        runs = (partial(self.wall_ms, ["taskset", "-c", ",".join(map(str, cores[:n])), *consume]) for n in (2, 1))
        # The floor is 0.55, but two virtual cores have given up to 0.72. Without threads the ratio is 1.
        yield self.row(name, "ms", *self.turns(self.runs, *runs), "ratio")
        yield from self.memory(name, consume)
        self.expect_timeouts()

    def grep(self, name):
        """CPU time against one literal."""
        grep = [*self.load(), "--grep"]
        for kind, more in ("alternatives", ["timeout|refused"]), ("ignore-case", ["TimeOut", "-i"]):
            times = self.turns(self.runs, partial(self.cpu_ms, grep + more), partial(self.cpu_ms, [*grep, "timeout"]))
            yield self.row(f"{name}-{kind}", "ms", *times, "ratio")
            yield from self.memory(f"{name}-{kind}", grep + more)
            self.expect_timeouts()

    def grep_file(self, name):
        """CPU time of 1,000 patterns, against one alternation."""
        patterns = ["timeout", *(f"order-{n * 7919}" for n in range(999))]
        Path(self.path("patterns")).write_text("\n".join(patterns))
        consume = self.load()
        commands = [*consume, "--grep-file", self.path("patterns")], [*consume, "--grep", "|".join(patterns)]
        yield self.row(name, "ms", *self.turns(self.runs, *(partial(self.cpu_ms, c) for c in commands)), "ratio", 1.2)
        yield from self.memory(name, commands[0])
        self.expect_timeouts()

    def by_time(self, name):
        """CPU time on 1,000 partitions, against a plain read."""
        consume = self.load("--partitions", "1000", "--key-from", ".id", "--timestamp-from", ".at")
        merge = [*consume, "--by-time"]
        times = self.turns(self.runs, partial(self.cpu_ms, merge), partial(self.cpu_ms, consume))
        yield self.row(name, "ms", *times, "ratio")
        yield from self.memory(name, merge, 160)
        self.same(self.path("out"), self.path("events"))

    def compact(self, name):
        """CPU time for 5 million keys against 500,000, with two records each."""
        log, keys = self.path("compacted"), self.lines_count * 5 // 2
        spool = [self.spool, "-q", "-d", log]

        def prepared(count):
            shutil.rmtree(log, ignore_errors=True)
            for value in "old", "new":
                self.shell_seconds(f"seq -f 'key%.0f:{value}-0123456789abcdef' {count} | "
                                   "spool -q produce t -K: --config-topic cleanup.policy=compact", SPOOL_DIR=log)
            return [*spool, "topics", "compact", "t"]

        yield self.row(name, "ms", self.cpu_ms(prepared(keys)), self.cpu_ms(prepared(keys // 10)), "ratio", 13)
        yield from self.memory(name, prepared(keys), 160)
        self.shell_seconds(f'[ "$(spool consume t | uniq -c | xargs)" = "{keys} new-0123456789abcdef" ]', SPOOL_DIR=log)

    CASES = (("last", last), ("redrive", redrive), ("auto-times", auto_times), ("cursor", cursor),
             ("where-segments", where), ("where-partitions", where), ("where-avro", where),
             ("grep", grep), ("grep-file", grep_file), ("by-time", by_time), ("compact", compact))


if __name__ == "__main__":
    sys.exit(run.main(Search))
