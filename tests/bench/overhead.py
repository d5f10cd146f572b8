#!/usr/bin/env python3
"""The CPU cost of short commands, transactions and pacing, beside the same work without them.

    overhead.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs sqlite3 and the tools of pipelines.py. The cluster is
the one at $BENCH_BROKERS, or else spool serve; its own CPU time is not counted. Every case checks
its result.
"""

import contextlib
import os
import resource
import shlex
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pipelines
import run

ROW = '{"id":1,"text":"one line"}'
INSERT = f"insert into t values('{ROW}');\n"


class Overhead(pipelines.Pipelines):
    def cpu_ms(self, line, stdin=None, stdout=None):
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        self.seconds(shlex.split(line), stdin=stdin, stdout=stdout)
        return (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])) * 1e3

    def memory(self, name, line, stdin=None):
        used = self.peak(shlex.split(line), stdin=stdin)
        return self.row(name + "-memory", "MB", used / run.MB, 0, "most", 64)

    def file_of(self, text):
        path = self.fresh("text")
        Path(path).write_text(text, encoding="ascii")
        return path

    def check(self, topic, expected):
        self.cpu_ms(f"spool consume {topic}", stdout=self.out)
        self.same(self.out, expected)

    def short(self, name):
        """On a topic and a table that begin with 1,000 rows. Both sync what they write."""
        if not shutil.which("sqlite3"):
            raise SystemExit("overhead.py: sqlite3 is not installed")
        sqlite, count = f"{shutil.which('sqlite3')} {self.fresh('db')}", 4 * self.pairs
        line = self.file_of(ROW + "\n")
        self.cpu_ms(sqlite, self.file_of(f"begin; create table t(v); {INSERT * 1000} commit;"))
        self.cpu_ms("spool produce short -q", self.file_of((ROW + "\n") * 1000))
        for case, ours, sql in (
                ("-produce", "spool produce short", INSERT),
                ("-consume", "spool consume short -n 1",
                 "select v from t order by rowid desc limit 1;")):
            times = self.turns(count, partial(self.cpu_ms, ours, line, self.out),
                               partial(self.cpu_ms, sqlite, self.file_of(sql), self.expected))
            # Both take about 4 ms, a third of it to start a process. The ratio varies from 0.9 to 1.4.
            yield self.row(name + case, "ms", *times, "ratio", 1.5)
            if case == "-produce":
                yield self.row(f"{name}{case}-target", "ms", *times, "ratio", 1.15)
            self.same(self.out, self.expected)
            yield self.memory(name + case, ours, line)
        self.check("short", self.file_of((ROW + "\n") * (1002 + count)))

    def into_target(self, name, ours, reference):
        """Both commands store all lines in topic t of a new directory."""
        def timed(line):
            self.clean(self.path("state"))
            return self.cpu_ms(line)

        other, mine = self.turns(self.runs, partial(timed, reference), partial(timed, ours))
        yield self.row(name, "ms", mine, other, "ratio")
        self.check(f"t -d {self.target}", self.lines())
        self.clean(self.path("state"))
        yield self.memory(name, ours)

    def batch(self, name):
        """split starts the same shell as spool."""
        produce = f"spool produce t -q -d {self.target}"
        for mode, shell in ("pipe", "bash"), ("exec", "sh"):
            split = f"SHELL={shutil.which(shell)} split -l 10000 --filter=cat {self.lines()}"
            reference = f"sh -c '{split} | {produce}'"
            ours = (f"{produce} {self.lines()} --resume {self.path('state')} "
                    f"--batch 10000 --{mode} cat")
            yield from self.into_target(f"{name}-{mode}", ours, reference)

    def overdue(self, name):
        """All records have one timestamp, so none of them has to wait."""
        self.cpu_ms("spool produce overdue -q --timestamp 1700000000000", self.lines())
        replay = f"spool replay overdue -q --to-dir {self.target} --to-topic t --stream --exec cat"
        yield from self.into_target(name, replay, replay + " --speed max")

    def grep(self, name):
        consume, pattern = f"spool consume -q -d {self.log()}", "/products/4711/"
        self.cpu_ms(f"{consume} t -g copy --to results --stream --exec cat")
        ours, reference = (f"{consume} {topic} --grep {pattern}" for topic in ("results", "t"))
        times = self.turns(4 * self.runs, partial(self.cpu_ms, ours, stdout=self.out),
                           partial(self.cpu_ms, reference, stdout=self.expected))
        yield self.row(name, "ms", *times, "ratio")
        self.cpu_ms(f"grep {pattern}", self.lines(), self.expected)
        self.same(self.out, self.expected)
        yield self.memory(name, ours)

    @contextlib.contextmanager
    def cluster(self, partitions, keys=""):
        """Yields -b, a topic with 45% of the lines, their file, and a maker of empty topics."""
        with contextlib.ExitStack() as stack:
            brokers = os.environ.get("BENCH_BROKERS")
            if not brokers:
                server = stack.enter_context(subprocess.Popen(
                    [self.spool, "serve", "-q", "-d", self.fresh("served"), "--listen",
                     "127.0.0.1:0", "--print-address"], stdout=subprocess.PIPE, text=True))
                stack.callback(server.kill)
                brokers = server.stdout.readline().strip().removeprefix("BROKERS=")
            at = f"-q -b {brokers}"

            def create():
                topic = os.path.basename(self.fresh(f"overhead-{os.getpid()}"))
                self.cpu_ms(f"spool topics create {topic} -p {partitions} {at}")
                stack.callback(self.cpu_ms, f"spool topics delete {topic} -y {at}")
                return topic

            source, lines = create(), self.fresh("lines")
            self.cpu_ms(f"head -n {self.lines_count * 45 // 100}", self.lines(), lines)
            self.cpu_ms(f"spool produce {source} {at} {keys}", lines)
            yield at, source, lines, create

    def stream(self, name):
        with self.cluster(1) as (at, source, lines, create):
            targets = []

            def ours():
                targets.append(to := create())
                return f"spool consume {source} {at} -g {to} --to {to} --stream --exec cat"

            def pipe():
                return f"sh -c 'spool consume {source} {at} | cat | spool produce {create()} {at}'"

            times = self.turns(self.runs, lambda: self.cpu_ms(ours()), lambda: self.cpu_ms(pipe()))
            # The floor is 1.3, as for a stage on a local directory.
            yield self.row(name, "ms", *times, "ratio", 1.6)
            self.check(f"{targets[-1]} {at}", lines)
            yield self.memory(name, ours())

    def wide_stream(self, name):
        for partitions in 16, 200:
            with self.cluster(partitions, "--key-from .id") as (at, source, lines, create):
                to = create()
                ours = f"spool consume {source} {at} -g {to} --to {to} --stream --exec cat"
                yield self.memory(f"{name}-{partitions}", ours)
                self.cpu_ms(f"sh -c 'spool consume {to} {at} | sort'", stdout=self.out)
                self.cpu_ms("sort", lines, self.expected)
                self.same(self.out, self.expected)

    CASES = (("short", short), ("batch", batch), ("overdue", overdue), ("grep", grep),
             ("stream", stream), ("wide-stream", wide_stream))


if __name__ == "__main__":
    sys.exit(run.main(Overhead))
