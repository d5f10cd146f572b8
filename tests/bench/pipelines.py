#!/usr/bin/env python3
"""Speed and memory of JSON pipelines on 2,000,000 lines, compared with jq, ripgrep and cat.

    pipelines.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs jq, rg, kcat and a C compiler. Outputs are removed before
each run, and every case checks its result.
"""

import os
import random
import re
import resource
import shlex
import shutil
import statistics
import subprocess
import sys
import time
from functools import partial
from pathlib import Path

import run


class Pipelines(run.Bench):
    def __init__(self, spool, quick, root):
        super().__init__(spool, quick, root)
        self.runs = 1 if quick else 5
        self.out = self.path("out")
        self.expected = self.path("expected")
        self.target = self.path("target")
        for tool in ("jq", "rg", "kcat", os.environ.get("CC", "cc")):
            if not shutil.which(tool):
                raise SystemExit(f"pipelines.py: {tool} is not installed")

    def lines(self):
        if self.lines_path is None:
            self.lines_path = self.path("lines")
            rng = random.Random(1)
            countries = ("DE", "US", "FR", "GB", "IN", "BR", "JP", "PL")
            with open(self.lines_path, "w", encoding="ascii") as f:
                for n in range(self.lines_count):
                    r = rng.getrandbits(48)
                    f.write(f'{{"id":{n},"user":{{"id":"u{r % 99991}"}},"at":{1700000000 + n},'
                            f'"country":"{countries[r % 8]}","amount":{r % 499},'
                            f'"url":"/products/{r % 9973}/view"}}\n')
                f.flush()
                os.fsync(f.fileno())
        return self.lines_path

    def consume(self, *options):
        return [self.spool, "-d", self.log(), "consume", "t", *options]

    def produce(self, *options):
        return [self.spool, "-d", self.target, "produce", "t", *options]

    def dump(self):
        path = self.path("dump")
        if not os.path.exists(path):
            self.seconds(self.consume("-J"), stdout=path)
            self.seconds(["sync", path])
        return path

    def clean(self, out):
        shutil.rmtree(self.target, ignore_errors=True)
        if os.path.exists(out):
            os.unlink(out)

    def compare(self, name, ours, reference, limit=None, stdin=None, memory_mb=32):
        """Yields the rows of a case, and leaves the last outputs for it to check."""
        def timed(argv, out):
            self.clean(out)
            return self.seconds(argv, stdin=stdin, stdout=out)

        if reference[0] == "jq":  # too slow to repeat
            mine, _ = self.turns(self.runs, lambda: timed(ours, self.out), None)
            other, measure = timed(reference, self.expected), "faster"
        else:
            mine, other = self.turns(self.runs, lambda: timed(ours, self.out),
                                     lambda: timed(reference, self.expected))
            measure = "ratio"
        yield self.row(name, "ms", mine * 1e3, other * 1e3, measure, limit)
        self.clean(self.out)
        used = self.peak(ours, stdin=stdin, stdout=self.out)
        yield self.row(name + "-memory", "MB", used / run.MB, 0, "most", memory_mb)

    def where(self, name):
        test = '.country == "DE" and .amount > 100'
        yield from self.compare(name, self.consume("--where", test, "-F", r"%v{.url}\n"),
                                ["jq", "-rc", f"select({test}) | .url", self.lines()])
        self.same(self.out, self.expected)

    def where_functions(self, name):
        test = 'select(.country | ascii_downcase == "de") | .url | (contains("7") and length > 5)'
        yield from self.compare(name, self.consume("--where", test, "-F", r"%v{.url}\n"),
                                ["jq", "-rc", f"select({test}) | .url", self.lines()])
        self.same(self.out, self.expected)

    def account(self, name):
        """Records are always counted, so compare.py against an older binary measures that part."""
        plain = self.consume("--where", ".amount > 100")
        yield from self.compare(name, ["sh", "-c", 'exec "$@" 2>/dev/null', "sh", *plain, "--summary", "--strict"],
                                ["sh", "-c", 'exec "$@"', "sh", *plain])
        self.same(self.out, self.expected)

    def grep(self, name):
        for kind, literal in (("rare", "products/1234"), ("common", '"country":"DE"')):
            yield from self.compare(f"{name}-{kind}", self.consume("--grep", literal),
                                    ["rg", literal, self.lines()])
            self.same(self.out, self.expected)

    def csv(self, name):
        yield from self.compare(name, self.consume("--csv", ".id,.user.id,.country,.amount"),
                                ["jq", "-r", "[.id,.user.id,.country,.amount] | @csv", self.lines()])
        # jq quotes every string, and prints no header.
        self.shell_seconds('tail -n +2 "$A" >"$A.rows" && tr -d \\" <"$B" >"$B.rows"', A=self.out, B=self.expected)
        self.same(self.out + ".rows", self.expected + ".rows")

    def last_per_key(self, name):
        """Each key has ten records."""
        keys = self.lines_count // 10
        log, keyed = self.fresh("log"), self.fresh("keyed")
        with open(self.lines(), encoding="ascii") as lines, open(keyed, "w", encoding="ascii") as f:
            f.writelines(f"user{n * 7919 % keys}|{line}" for n, line in enumerate(lines))
        self.seconds([self.spool, "-d", log, "produce", "t", "-K|", keyed])
        plain = [self.spool, "-d", log, "consume", "t"]
        yield from self.compare(name, [*plain, "--last-per-key"], plain)
        self.seconds(["tail", "-n", str(keys), self.lines()], stdout=self.expected)
        self.same(self.out, self.expected)
        many, one = (self.peak([*plain, "--last-per-key", *more], stdout=self.out) for more in ([], ["--key", "user1"]))
        yield self.row(name + "-per-key", "bytes", (many - one) / keys, 0, "most", 100)

    def consume_json(self, name):
        yield from self.compare(name, self.consume("-J"), ["cat", self.dump()])
        self.same(self.out, self.expected)

    def produce_json(self, name):
        yield from self.compare(name, self.produce("-J", "--fsync", "never"), ["cat"], stdin=self.dump())
        self.seconds([self.spool, "-d", self.target, "consume", "t"], stdout=self.out)
        self.same(self.out, self.lines())

    def keyed(self, name):
        """The key is the text before the first comma, which differs on every line."""
        argv = self.produce("-K", ",", "--partitions")
        # The floors are 6.5 to 8 and 34 MB: each partition has a batch, and files to create and sync.
        yield from self.compare(name, [*argv, "1000"], [*argv, "12"], 10, stdin=self.lines(), memory_mb=38)
        self.seconds([self.spool, "-d", self.target, "consume", "t", "-K", ","], stdout=self.out)
        if os.path.getsize(self.out) != os.path.getsize(self.lines()):
            raise SystemExit("pipelines.py: the partitions do not hold what was produced")

    def stream(self, name):
        group = 0

        def timed(script):
            nonlocal group
            group += 1
            subprocess.run([self.spool, "-q", "-d", self.log(), "topics", "delete", "out", "-y"], env=self.environ,
                           stderr=subprocess.DEVNULL, check=False)
            self.clean(self.expected)
            return self.shell_seconds(script, SPOOL_DIR=self.log(), G=f"g{group}", IN=self.lines(), OUT=self.expected)

        pipe = "spool consume t | cat | spool produce out"
        # The floor of --tagged is 2.4 to 3.1: each line is tagged and parsed by itself, and no function exceeds 5%.
        for tool, tags, reference in ("cat", "--tagged", pipe), ("jq -c .user", "", 'jq -c .user "$IN" >"$OUT"'):
            case = f"{name}-{tool.split()[0]}{tags[1:]}"
            ours = f"spool consume t -g $G --exec '{tool}' --stream {tags} --to out"
            other, mine = self.turns(min(self.runs, 5 if tool == "cat" else 2), partial(timed, reference),
                                     partial(timed, ours))
            yield self.row(case, "ms", mine * 1e3, other * 1e3, "ratio")
            self.seconds([self.spool, "-d", self.log(), "consume", "out"], stdout=self.out)
            self.seconds([*tool.split(), self.lines()], stdout=self.expected)
            self.same(self.out, self.expected)
            timed("true")  # A second group would be refused while the target has the results.
            used = self.peak(self.consume("-g", case, "--exec", tool, "--stream", *tags.split(), "--to", "out"))
            yield self.row(f"{case}-memory", "MB", used / run.MB, 0, "most", 64)

    def against_pipe(self, name, ours, reference, prepare, limits=(None, None)):
        """Yields the rows for time and for the CPU of all processes. `ours` runs last."""
        def timed(script):
            names = prepare()
            before = resource.getrusage(resource.RUSAGE_CHILDREN)
            seconds = self.shell_seconds(script, IN=self.lines(), **names)
            return seconds, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])

        turns = [(timed(reference), timed(ours)) for _ in range(min(self.runs, 3) if "jq" in ours else self.runs)]
        for column, (suffix, limit) in enumerate(zip(("", "-cpu"), limits, strict=True)):
            other, mine = (statistics.median(turn[side][column] for turn in turns) for side in (0, 1))
            yield self.row(name + suffix, "ms", mine * 1e3, other * 1e3, "ratio", limit)

    def route(self, name):
        """Routing by a field with --jq, against the same stage through jq."""
        topic = 'topic: (if .amount > 100 then "high" else "low" end)'
        stage = [self.spool, "-q", "-d", self.target, "consume", "t", "-g", "g", "-J", "--to", "high", "--to", "low"]
        ours = [*stage, "--jq", f"{{{topic}, value: .}}"]
        reference = [*stage, "--embed-json", "--stream", "--exec", f"jq -c '.value | {{{topic}, value: .}}'"]

        def prepare():
            self.clean(self.out)
            self.seconds(self.produce(self.lines()))
            return {}

        yield from self.against_pipe(name, shlex.join(ours), shlex.join(reference), prepare, (None, 0.2))
        prepare()
        yield self.row(name + "-memory", "MB", self.peak(ours) / run.MB, 0, "most", 64)
        for target, test in ("high", ".amount > 100"), ("low", ".amount <= 100"):
            self.seconds([self.spool, "-d", self.target, "consume", target], stdout=self.out)
            self.seconds(self.consume("--where", test), stdout=self.expected)
            self.same(self.out, self.expected)

    def produce_cat(self, name):
        state = self.path("state")

        def prepare():
            self.clean(state)
            return {"SPOOL_DIR": self.target}

        # The floors of --resume are 2.2 to 3.1, and 1.3 to 1.7 in CPU: results are synced to STATE.results, then to
        # the log. The `plain` row has the guarantee of its reference.
        for case, mode in ((f"{name}-stream", ["--resume", state, "--stream", "--exec"]),
                           (f"{name}-pipe", ["--resume", state, "--pipe"]), (f"{name}-plain", ["--pipe"])):
            ours = self.produce(self.lines(), "-q", *mode, "cat")
            yield from self.against_pipe(case, shlex.join(ours), 'cat "$IN" | cat | spool produce t', prepare,
                                         (3.5, 1.9))
            self.seconds([self.spool, "-d", self.target, "consume", "t"], stdout=self.out)
            self.same(self.out, self.lines())
            self.clean(self.out)
            prepare()
            yield self.row(f"{case}-memory", "MB", self.peak(ours) / run.MB, 0, "most", 64)

    def consume_cat(self, name):
        def prepare():
            self.seconds([self.spool, "-q", "-d", self.log(), "topics", "delete", "out", "-y", "--if-exists"])
            return {"SPOOL_DIR": self.log(), "G": os.path.basename(self.fresh("g"))}

        for mode in ("--stream --exec", "--pipe"):
            case = name + mode.split()[0][1:]
            # The floors are 1.5 to 1.95, and 1 to 1.3 in CPU: each commit waits for syncs, and the CPU time is
            # mostly the kernel's.
            yield from self.against_pipe(case, f"spool consume t -g $G --to out -q {mode} cat",
                                         "spool consume t | cat | spool produce out", prepare)
            self.seconds([self.spool, "-d", self.log(), "consume", "out"], stdout=self.out)
            self.same(self.out, self.lines())
            self.clean(self.out)
            prepare()
            used = self.peak(self.consume("-g", case, "--to", "out", "-q", *mode.split(), "cat"))
            yield self.row(f"{case}-memory", "MB", used / run.MB, 0, "most", 64)

    def ship(self, name):
        """From a file through jq to the cluster at $BENCH_BROKERS, or else to spool serve."""
        jq = "jq -c '.amount *= 2'"
        pipe = f'{jq} "$IN" | kcat -P -b $B -t $T -z gzip -Xcompression.level=1'  # spool's default codec
        self.shell_seconds(f'{jq} "$IN" >"$OUT" && sync "$OUT"', IN=self.lines(), OUT=self.expected)
        with subprocess.Popen([self.spool, "serve", "-d", self.fresh("served"), "--listen", "127.0.0.1:0",
                               "--print-address"], stdout=subprocess.PIPE, text=True) as server:
            own = server.stdout.readline().strip().removeprefix("BROKERS=")
            names = {"B": os.environ.get("BENCH_BROKERS", own)}

            def prepare():
                names["STATE"] = self.fresh("ship")
                names["T"] = f"{os.path.basename(names['STATE'])}-{os.getpid()}"
                self.shell_seconds("spool topics create $T -p 1 -b $B -q", **names)
                return names

            try:
                for case, more in (name, ""), (name + "-jobs", "--batch 30000 -j 2"):
                    ours = f'spool produce $T "$IN" --resume "$STATE" -b $B -q {more} --pipe "{jq}"'
                    yield from self.against_pipe(case, ours, pipe, prepare)
                    self.seconds([self.spool, "consume", names["T"], "-b", names["B"]], stdout=self.out)
                    self.same(self.out, self.expected)
                    prepare()
                    used = self.peak([self.spool, "produce", names["T"], self.lines(), "--resume", names["STATE"],
                                      "-b", names["B"], "-q", *more.split(), "--pipe", jq])
                    # With -j the floor is 92 MB, because both the jobs and the input queue hold the text.
                    yield self.row(f"{case}-memory", "MB", used / run.MB, 0, "most", 105 if more else 64)
            finally:
                server.kill()

    def produce_where(self, name):
        test = '.country == "DE" and .amount > 100'
        yield from self.compare(name, self.produce(self.lines(), "--where", test),
                                ["jq", "-c", f"select({test})", self.lines()], 4)
        self.seconds([self.spool, "-d", self.target, "consume", "t"], stdout=self.out)
        self.same(self.out, self.expected)

    def state(self, name):
        """A program that counts, beside the same script on a file."""
        count = os.path.join(os.path.dirname(__file__), "../support/count_with_state.py")
        log, keyed, dump = (self.fresh(word) for word in ("log", "keyed", "dump"))
        with open(self.lines(), encoding="ascii") as lines, open(keyed, "w", encoding="ascii") as f:
            f.writelines(f"{n % 8}|{line}" for n, line in enumerate(lines))
        spool = [self.spool, "-d", log]
        self.seconds([*spool, "produce", "t", "-K|", keyed])
        self.seconds([*spool, "consume", "t", "-J"], stdout=dump)
        other = self.shell_seconds('"$P" "$S" <"$IN" >"$OUT"', P=sys.executable, S=count, IN=dump, OUT=self.expected,
                                   SPOOL_STATE=os.devnull)
        mine = self.seconds([*spool, "consume", "t", "-g", "g", "-J", "--stream", "--to", "counts",
                             "--state", "counts.state", "--run", sys.executable, count])
        # The floor is 1.05 to 1.65: the script flushes each answer, which wakes spool. That takes nearly half of
        # the CPU time, so the result depends on the cost of system calls and on a free second core.
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")
        self.seconds([*spool, "consume", "counts", "--last-per-key"], stdout=self.out)
        with open(self.out, encoding="ascii") as f:
            if sum(map(int, f)) != self.lines_count:
                raise SystemExit("pipelines.py: the counts are wrong")

    def restore(self, name):
        """A command counts the lines of a state that has two records for each key."""
        keys = self.lines_count // 2
        log, keyed = self.fresh("log"), self.fresh("keyed")
        with open(keyed, "w", encoding="ascii") as f:
            f.writelines(f"user{n * 7919 % keys}|{n}\n" for n in range(self.lines_count))
        spool = [self.spool, "-d", log]
        self.seconds([*spool, "produce", "state", "-K|", keyed])
        job = [*spool, "consume", "t", "-g", "g", "-J", "--to", "out", "--state", "state",
               "--exec", 'printf \'{"value":%s}\\n\' "$(wc -l <"$SPOOL_STATE")"']

        def with_input(measure):
            self.seconds([*spool, "produce", "t", "--value", "1"])
            return measure(job)

        mine, other = self.turns(self.runs, partial(with_input, self.seconds),
                                 partial(self.seconds, [*spool, "consume", "state", "--last-per-key", "-J"],
                                         stdout=self.expected))
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")
        yield self.row(f"{name}-memory", "MB", with_input(self.peak) / run.MB, 0, "most", 64 + 100 * keys / run.MB)
        self.seconds([*spool, "consume", "out", "-n", "1"], stdout=self.out)
        with open(self.out, encoding="ascii") as f:
            if int(f.read()) != keys:
                raise SystemExit("pipelines.py: the state lacks keys")

    def stream_size(self, name):
        """The CPU of spool and cat for 20 records."""
        def cpu(size):
            log, line = self.fresh("log"), self.fresh("line")
            with open(line, "wb") as f:
                f.write((b"x" * size + b"\n") * 20)
            self.seconds([self.spool, "-d", log, "produce", "t", line])
            before = os.times()
            self.seconds([self.spool, "-d", log, "consume", "t", "-g", "g", "--stream", "--exec", "cat", "--to", "out"])
            return sum(os.times()[2:4]) - sum(before[2:4])

        # Both sizes stay below 16 MiB, above which a batch is read twice. Single runs give 8 to 13, where a
        # quadratic cost would give 100.
        size = 1 << (18 if self.quick else 20)
        yield self.row(name, "ms", cpu(10 * size) * 1e3, max(cpu(size), 0.01) * 1e3, "ratio", 17)

    def trickle(self, name):
        """The CPU time and the disk writes of a worker that gets 100 lines a second."""
        spool, lines = [self.spool, "-q", "-d", self.fresh("log")], 300 if self.quick else 2000
        self.seconds([*spool, "topics", "create", "t", "out"])

        def usage(pid):
            ticks = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]))
            written = int(re.search(r"^write_bytes: (\d+)", Path(f"/proc/{pid}/io").read_text(), re.M)[1])
            return time.perf_counter(), ticks / os.sysconf("SC_CLK_TCK"), written

        def feed(count):
            began = time.perf_counter()
            for n in range(count):
                time.sleep(max(began + n / 100 - time.perf_counter(), 0))
                producer.stdin.write(b"%09d %s\n" % (n, b"x" * 90))

        job = [*spool, "consume", "t", "-g", "g", "--stream", "--exec", "cat", "--to", "out"]
        with (subprocess.Popen([*spool, "produce", "t"], stdin=subprocess.PIPE, bufsize=0,
                               env=self.environ) as producer,
              subprocess.Popen([*job, "-f"], env=self.environ) as worker):
            try:
                feed(100)
                before = usage(worker.pid)
                feed(lines)
                seconds, cpu, written = (now - then for now, then in zip(usage(worker.pid), before, strict=True))
                done = self.seconds([*spool, "consume", "out", "-f", "-c", str(100 + lines), "--timeout", "60s"])
            finally:
                worker.terminate()
        if done > 5:
            raise SystemExit("pipelines.py: the worker has not kept up")
        # The floor is 2.6 to 4.4, by the machine: a line takes about 33 system calls, and most time is the kernel's.
        yield self.row(f"{name}-cpu", "%", 100 * cpu / seconds, 0, "most")
        yield self.row(f"{name}-written", "MB/s", written / seconds / run.MB, 0, "most", 0.2)

    def jobs(self, name):
        def timed(count, *options):
            return self.seconds(self.consume("-g", os.path.basename(self.fresh("g")), "-c", str(count), *options))

        count = 100 if self.quick else 1000
        mine, other = self.turns(
            self.runs, lambda: timed(count, "--exec", "cat", "--to", os.path.basename(self.fresh("results"))),
            partial(timed, count, "--exec", "cat"))
        yield self.row(f"{name}-to", "ms", mine * 1e3, other * 1e3, "ratio")
        mine, other = self.turns(self.runs, partial(timed, 80, "--exec", "sleep 0.1", "-j", "8"),
                                 partial(self.shell_seconds, "seq 80 | xargs -P8 -n1 sh -c 'sleep 0.1'"))
        yield self.row(f"{name}-parallel", "ms", mine * 1e3, other * 1e3, "ratio")

    CASES = (
        ("stream", stream),
        ("stream-size", stream_size),
        ("produce-cat", produce_cat),
        ("consume-cat", consume_cat),
        ("route", route),
        ("ship", ship),
        ("produce-where", produce_where),
        ("state", state),
        ("restore", restore),
        ("trickle", trickle),
        ("jobs", jobs),
        ("where", where),
        ("where-functions", where_functions),
        ("account", account),
        ("grep", grep),
        ("csv", csv),
        ("last-per-key", last_per_key),
        ("consume-json", consume_json),
        ("produce-json", produce_json),
        ("partitions", keyed),
    )


if __name__ == "__main__":
    sys.exit(run.main(Pipelines))
