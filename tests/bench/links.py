#!/usr/bin/env python3
"""Requests, time, CPU and memory of commands with -b, on loopback and 30 ms away, compared with kcat.

    links.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py; --only runs single rows. The requests of each API go to stderr. The cluster
is the warm one on loopback at $BENCH_BOOTSTRAP or $BENCH_BROKERS, where topics are created and deleted; or a new one
of the `start` script beside $SPOOL_KAFKA, as in tests/kafka; or else spool serve. Needs kcat, strace and a C compiler.
The `baseline` rows compare with the binary at $SPOOL_OLD, and are left out without it. Their limits are for commit
3a6517a, which does not confirm transaction markers.
"""

import atexit
import contextlib
import functools
import json
import os
import random
import resource
import select
import shlex
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import run

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from relay import Relay

ROUND_TRIP = 0.03
# Over so slow a link, a short command's time gives the number of its round trips.
LONG_ROUND_TRIP = 0.25
# The floor is 43, for --resume: 21 Produce requests, and most of the rest for two transactions.
REQUESTS_MAX = 48
MEMORY_MB_MAX = 64
# kcat would stop fetching for up to a second when its queue is full, and wait 500 ms at the end.
KCAT_CONSUME = ["-C", "-e", "-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=2000000",
                "-Xfetch.wait.max.ms=10"]
# kcat sends no input until it has read so much more, so shorter lines would wait for the next ones.
KCAT_READ_BYTES = 1024
# After so many seconds a follower commits a line at once.
PAUSE = 0.4
# Seconds between the lines of a steady flow.
FLOW_GAP = 0.01
# spool's own defaults, so that both sides of a row have the same codec.
DEFAULT_CODEC = "gzip"
KCAT_PRODUCE = ["-P", "-Xcompression.level=1", "-Xenable.idempotence=true", "-Xpartitioner=murmur2_random"]
EVERYDAY = ["-Xlinger.ms=5", "-Xbatch.size=200000", "-Xenable.idempotence=true",
            "-Xretries=10", "-Xacks=all", "-Xfetch.max.bytes=52428800"]
STREAM_CAT = ["--stream", "--exec", "cat"]
BASELINE_RATIO_MAX = 1.2


@functools.cache
def kafka_servers():
    launcher = os.environ.get("SPOOL_KAFKA")
    given = os.environ.get("BENCH_BOOTSTRAP") or os.environ.get("BENCH_BROKERS")
    if given or not launcher:
        return given
    data = tempfile.mkdtemp(prefix="spool-bench-kafka.")
    atexit.register(shutil.rmtree, data, ignore_errors=True)
    environ = {**os.environ, "KAFKA_DATA": data}
    atexit.register(subprocess.call, [Path(launcher).with_name("stop")], env=environ)
    servers = subprocess.check_output([Path(launcher).with_name("start")], env=environ, text=True).strip()
    return servers


def children_cpu():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def peak_mb(processes):
    """The largest peak memory among running processes."""
    return max(int(Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0])
               for process in processes) * 1024 / run.MB


def piped(*commands):
    return ["sh", "-c", " | ".join(map(shlex.join, commands))]


def line_delay(file, reader):
    """Appends a line to the file, and returns the seconds until the process `reader` prints it."""
    began = time.perf_counter()
    with file.open("ab") as out:
        out.write(b"line\n")
    if not select.select([reader.stdout], [], [], 60)[0] or reader.stdout.readline() != b"line\n":
        raise SystemExit("links.py: a line did not arrive")
    return time.perf_counter() - began


def with_baseline(case):
    """Gives a case this binary and the earlier one."""
    def wrapped(self, name):
        if old := os.environ.get("SPOOL_OLD"):
            yield from case(self, name, (self.spool, os.path.abspath(old)))
        else:
            print(f"{name}: left out, because SPOOL_OLD is not set", file=sys.stderr)
    return wrapped


def on_cluster(case):
    """Gives a case a cluster, and removes what it has created."""
    def wrapped(self, name):
        with contextlib.ExitStack() as self.stack:
            self.servers = kafka_servers()
            if self.servers:
                self.stack.callback(self.clean_up)
            else:
                server = self.start([self.spool, "serve", "-q", "-d", self.fresh("served"), "--listen", "127.0.0.1:0",
                                     "--print-address"])
                self.servers = server.stdout.readline().decode().strip().removeprefix("BROKERS=")
            yield from case(self, name)
    return wrapped


class Links(run.Bench):
    def __init__(self, *args):
        super().__init__(*args)
        self.runs = 1 if self.quick else 5
        self.partitions = 20 if self.quick else 200
        self.distant_records = 2_000 if self.quick else 200_000
        self.bulk_records = 10 * self.distant_records
        self.prefix = os.path.basename(self.root).replace(".", "-").replace("_", "-")
        self.stack = self.servers = None

    def start(self, argv):
        process = self.stack.enter_context(subprocess.Popen(
            argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, bufsize=0, env=self.environ,
            start_new_session=True))
        self.stack.callback(self.stop, process)
        return process

    @staticmethod
    def stop(process):
        if process.returncode is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def clean_up(self):
        subprocess.run(self.ours("topics", "delete", "-y", "--if-exists", "--regex", self.prefix + "-.*"),
                       env=self.environ, stdout=subprocess.DEVNULL, check=True)

    def ours(self, *words, relay=None, program=None):
        return [program or self.spool, "-q", "-b", relay.address if relay else self.servers, *map(str, words)]

    def kcat(self, *words, relay=None):
        return ["kcat", "-q", "-b", relay.address if relay else self.servers, *map(str, words)]

    def new_name(self):
        return os.path.basename(self.fresh(self.prefix))

    def topics(self, count, partitions):
        names = [self.new_name() for _ in range(count)]
        self.seconds(self.ours("topics", "create", *names, "-p", partitions))
        for _ in range(600):  # Kafka answers before the partitions have leaders
            done = subprocess.run(self.ours("topics", "describe", *names, "--format", "jsonl"), env=self.environ,
                                  capture_output=True, check=False)
            if done.returncode == 0 and all(json.loads(row)["end_offset"] == 0 for row in done.stdout.splitlines()):
                return names
            time.sleep(0.1)
        raise SystemExit(f"links.py: the new topics have no leaders: {done.stderr.decode()}")

    def topic(self, partitions=None):
        return self.topics(1, partitions or self.partitions)[0]

    def keyed(self, records):
        """A file of lines that each begin with their key and a space."""
        path = self.path(f"keyed-{records}")
        if not os.path.exists(path):
            self.seconds(["head", "-n", str(records), self.lines()], stdout=path)
        return path

    def json_lines(self, records):
        """A file of orders, with repeated names and random values."""
        path, draw = self.path(f"orders-{records}"), random.Random(1)
        if os.path.exists(path):
            return path
        with open(path, "w", encoding="ascii") as out:
            for n in range(records):
                order = {"id": n, "user": f"user-{draw.randrange(100_000)}", "trace": f"{draw.getrandbits(64):016x}",
                         "country": draw.choice(["DE", "FR", "JP", "US"]), "amount": draw.randrange(50_000) / 100}
                print(json.dumps(order), file=out)
        return path

    def filled(self, records):
        topic = self.topic()
        self.seconds(self.ours("produce", topic, "-K", " ", self.keyed(records)))
        return topic

    def printing(self, argv, lines):
        """Wall time of a program that must print so many lines."""
        took = self.seconds(argv, stdout=self.path("out"))
        if (printed := Path(self.path("out")).read_bytes().count(b"\n")) != lines:
            raise SystemExit(f"links.py: {printed} lines instead of {lines} from: {' '.join(argv)[:300]}")
        return took

    def cpu_seconds(self, argv, lines):
        before = children_cpu()
        self.printing(argv, lines)
        return children_cpu() - before

    def ratio(self, name, count, ours, reference, limit=None):
        mine, other = self.turns(count, ours, reference)
        return self.row(name, "ms", mine * 1e3, other * 1e3, "ratio", limit)

    def relay(self):
        return self.stack.enter_context(Relay(self.servers, ROUND_TRIP))

    def requests(self, name, relay, measure):
        relay.requests.clear()
        took = measure()
        print(f"{name}: {took * 1e3:.0f} ms, {dict(relay.requests.most_common())}", file=sys.stderr)
        marker_checks = relay.requests["EndTxn"]  # a DescribeProducers follows each
        return self.row(f"{name}-requests", "req", relay.requests.total(), 0, "most", REQUESTS_MAX + marker_checks)

    def keyed_produce(self, name, records, relay=None, resume=False, codec=None):
        topic, file, copies = self.topic(), self.keyed(records), []
        how = ["-z", codec] if codec else []

        def produce(argv):
            copies.append(records)
            return self.seconds(argv)

        def ours():
            state = ["--resume", self.fresh("state"), "--resend-doubtful"] if resume else []
            return produce(self.ours("produce", topic, "-K", " ", file, *how, *state, relay=relay))

        theirs = self.kcat(*KCAT_PRODUCE, "-z", codec or DEFAULT_CODEC, "-t", topic, "-K", " ", "-l", file, relay=relay)
        if relay:
            yield self.requests(name, relay, ours)
        yield self.ratio(f"{name}-time", self.runs, ours, lambda: produce(theirs), 1)
        self.printing(self.ours("consume", topic, "-F", r"\n"), sum(copies))

    @on_cluster
    def distant_produce(self, name):
        yield from self.keyed_produce(name, self.distant_records, self.relay())

    @on_cluster
    def distant_resume(self, name):
        yield from self.keyed_produce(name, self.distant_records, self.relay(), resume=True)

    @on_cluster
    def distant_consume(self, name):
        topic, relay = self.filled(self.distant_records), self.relay()

        def ours():
            return self.printing(self.ours("consume", topic, relay=relay), self.distant_records)

        theirs = self.kcat(*KCAT_CONSUME, "-t", topic, relay=relay)
        yield self.requests(name, relay, ours)
        yield self.ratio(f"{name}-time", self.runs, ours, lambda: self.printing(theirs, self.distant_records), 1)

    @on_cluster
    def distant_tail(self, name):
        topic, relay = self.filled(self.distant_records), self.relay()
        yield self.requests(name, relay, lambda: self.printing(self.ours("consume", topic, "-n", 10, relay=relay), 10))

    @on_cluster
    def round_trips(self, name):
        """The successive round trips of `consume -n 1`, including TCP's handshakes."""
        topic, relay = self.topic(1), self.relay()
        self.seconds(self.ours("produce", topic, self.keyed(1000)))
        argv = self.ours("consume", topic, "-n", 1, relay=relay)

        def took(delay):
            relay.delay = delay
            return self.printing(argv, 1)

        far, near = self.turns(self.runs, lambda: took(LONG_ROUND_TRIP), lambda: took(0))
        yield self.row(name, "trip", round((far - near) / LONG_ROUND_TRIP), 0, "most", 6)
        yield self.row(f"{name}-memory", "MB", self.peak(argv) / run.MB, 0, "most", MEMORY_MB_MAX)

    @on_cluster
    def distant_from(self, name):
        topic, relay = self.filled(self.distant_records), self.relay()
        argv = self.ours("consume", topic, "--from", "1h", relay=relay)
        yield self.requests(name, relay, lambda: self.printing(argv, self.distant_records))

    @on_cluster
    def distant_reset(self, name):
        topic, group, relay = self.filled(self.distant_records), self.new_name(), self.relay()
        reset = ("reset-offsets", "-g", group, "-t", topic, "--execute")
        self.seconds(self.ours(*reset, "--to-latest"))
        argv = self.ours(*reset, "--by-duration", "1h", relay=relay)
        yield self.requests(name, relay, lambda: self.printing(argv, self.partitions + 1))

    @on_cluster
    def keyed_zstd(self, name):
        yield from self.keyed_produce(name, self.bulk_records, codec="zstd")

    @on_cluster
    def default_codec(self, name):
        """JSON lines with the default codec: CPU against zstd, and time against kcat with the same codec."""
        records = self.bulk_records // 2
        file, written = self.json_lines(records), []

        def topic(codec):
            written.append((self.topic(1), codec))
            return written[-1][0]

        def default():
            return self.ours("produce", topic(DEFAULT_CODEC), file)

        def zstd():
            return self.ours("produce", topic("zstd"), file, "-z", "zstd")

        def kcat():
            return self.kcat(*KCAT_PRODUCE, "-z", DEFAULT_CODEC, "-t", topic(DEFAULT_CODEC), "-l", file)

        yield self.ratio(f"{name}-cpu", self.runs, lambda: self.cpu_seconds(default(), 0),
                         lambda: self.cpu_seconds(zstd(), 0))
        yield self.ratio(f"{name}-time", self.runs, lambda: self.seconds(default()), lambda: self.seconds(kcat()))
        for target, codec in written:
            self.printing(self.ours("consume", target, "-F", r"%a{compression}\n"), records)
            # A batch that does not shrink may be sent uncompressed.
            if (stored := statistics.mode(Path(self.path("out")).read_text().split())) != codec:
                raise SystemExit(f"links.py: {name} has measured {stored} instead of {codec}")

    @on_cluster
    def everyday_cpu(self, name):
        """Everyday options against none. Each pair has the same codec, which is most of the work."""
        def cpu(*how):
            return self.cpu_seconds(self.ours("produce", self.topic(1), self.keyed(self.bulk_records), *how), 0)

        for row, how in ("properties", EVERYDAY), ("transaction", ["--transaction"]):
            yield self.ratio(f"{name}-{row}", self.runs, lambda how=how: cpu(*how), cpu)

    @on_cluster
    def follow_cpu(self, name):
        records = self.bulk_records
        argv = self.ours("consume", self.filled(records))
        yield self.ratio(name, self.runs, lambda: self.cpu_seconds([*argv, "-f", "-c", str(records)], records),
                         lambda: self.cpu_seconds(argv, records))

    def tenfold(self, name, prepare):
        """CPU with ten times the topics. `prepare` returns a command for some topics, and its lines of output."""
        topics = self.topics(50 if self.quick else 1000, 1)
        many, few = prepare(topics), prepare(topics[:len(topics) // 10])
        return self.ratio(name, self.runs, lambda: self.cpu_seconds(*many), lambda: self.cpu_seconds(*few), 12)

    @on_cluster
    def topics_groups(self, name):
        def prepare(topics):
            group = self.new_name()
            self.seconds(self.ours("reset-offsets", "-g", group, *(f"-t{topic}" for topic in topics), "--to-earliest",
                                   "--execute"))
            return self.ours("groups", "describe", group, "--format", "jsonl"), len(topics)

        yield self.tenfold(name, prepare)

    @on_cluster
    def topics_json(self, name):
        def prepare(topics):
            file = Path(self.fresh("json"))
            file.write_text("".join(json.dumps({"topic": topic, "value": "x"}) + "\n" for topic in topics))
            return ["sh", "-c", f"exec {shlex.join(self.ours('produce', '-J'))} <{shlex.quote(str(file))}"], 0

        yield self.tenfold(name, prepare)

    def memory(self, name, argv, target):
        used = self.peak(argv)
        self.printing(self.ours("consume", target, "-F", r"\n"), self.bulk_records)
        return self.row(name, "MB", used / run.MB, 0, "most", MEMORY_MB_MAX)

    @on_cluster
    def memory_replay(self, name):
        source, target = self.filled(self.bulk_records), self.topic()
        yield self.memory(name, self.ours("replay", source, "-f", "-c", self.bulk_records, "--to-topic", target,
                                          "--resume", self.fresh("state")), target)

    @on_cluster
    def memory_stream(self, name):
        source, target = self.filled(self.bulk_records), self.topic()
        yield self.memory(name, self.ours("consume", source, "-g", self.new_name(), "--stream", "--exec", "cat",
                                          "--to", target), target)

    def copying(self, file, measure, command):
        """Measures `command(topic)`, which must fill a new topic with the lines of the file."""
        target = self.topic(1)
        result = measure(command(target))
        self.seconds(self.ours("consume", target), stdout=self.path("out"))
        self.same(self.path("out"), file)
        os.unlink(self.path("out"))
        return result

    def stages(self, codec, variants):
        """consume --to against kcat | cat | kcat, on JSON lines in one partition. `variants` maps each name to its
        options and limits. The CPU time is that of all processes but the broker."""
        source, file = self.topic(1), self.json_lines(self.bulk_records)
        self.seconds(self.ours("produce", source, file))

        def stage(how, target):
            return self.ours("consume", source, "-g", self.new_name(), "--to", target, *how)

        def pipe(target):
            return piped(self.kcat(*KCAT_CONSUME, "-t", source), ["cat"],
                         self.kcat(*KCAT_PRODUCE, "-z", codec, "-t", target))

        def costs(argv):
            before = children_cpu()
            return {"time": self.seconds(argv), "cpu": children_cpu() - before}

        sides = {name: functools.partial(stage, how) for name, (how, _) in variants.items()} | {"kcat": pipe}
        turns = [{side: self.copying(file, costs, command) for side, command in sides.items()}
                 for _ in range(self.runs + 1)][1:]  # the first warms up
        for name, (_, limits) in variants.items():
            for cost, limit in limits.items():
                mine, other = (statistics.median(turn[side][cost] for turn in turns) for side in (name, "kcat"))
                yield self.row(f"{name}-{cost}", "ms", mine * 1e3, other * 1e3, "ratio", limit)
            used = self.copying(file, self.peak, sides[name])
            yield self.row(f"{name}-memory", "MB", used / run.MB, 0, "most", MEMORY_MB_MAX)

    @on_cluster
    def stage_gzip(self, name):
        yield from self.stages(DEFAULT_CODEC, {name: (STREAM_CAT, {"time": 0.5, "cpu": 0.3}),
                                               f"{name}-pipe": (["--pipe", "cat"], {"time": 0.65})})

    @on_cluster
    def stage_zstd(self, name):
        yield from self.stages("zstd", {name: ([*STREAM_CAT, "-Xcompression.type=zstd"], {"time": 1})})

    @on_cluster
    @with_baseline
    def baseline_load(self, name, programs):
        file = self.json_lines(self.bulk_records)

        def load(measure, program):
            return self.copying(file, measure, lambda target: self.ours(
                "produce", target, file, "--resume", self.fresh("state"), program=program))

        sides = (functools.partial(load, self.seconds, program) for program in programs)
        yield self.ratio(f"{name}-time", self.runs, *sides, BASELINE_RATIO_MAX)
        yield self.row(f"{name}-memory", "MB", load(self.peak, self.spool) / run.MB, 0, "most", MEMORY_MB_MAX)

    def single_delays(self, name, programs, commands):
        """The delay of single lines from a file to a consumer, through `commands(program, file, target)`."""
        def prepare(program):
            file, target = Path(self.fresh("followed")), self.topic(1)
            file.touch()
            processes = [self.start(argv) for argv in commands(program, file, target)]
            reader = self.start(self.kcat("-C", "-u", "-t", target, "-o", "beginning"))

            def delay():
                time.sleep(PAUSE / 2)  # the other side's turn is the other half
                return line_delay(file, reader)

            return delay, processes

        (ours, processes), (theirs, _) = map(prepare, programs)
        yield self.ratio(f"{name}-delay", self.pairs, ours, theirs, BASELINE_RATIO_MAX)
        yield self.row(f"{name}-memory", "MB", peak_mb(processes), 0, "most", MEMORY_MB_MAX)

    @on_cluster
    @with_baseline
    def baseline_stage(self, name, programs):
        def commands(program, file, target):
            source = self.topic(1)
            return [self.ours("produce", source, file, "-f"),
                    self.ours("consume", source, "-f", "-g", self.new_name(), *STREAM_CAT, "--to", target,
                              program=program)]

        yield from self.single_delays(name, programs, commands)

    @on_cluster
    @with_baseline
    def baseline_resume(self, name, programs):
        yield from self.single_delays(name, programs, lambda program, file, target: [
            self.ours("produce", target, file, "-f", "--resume", self.fresh("state"), program=program)])

    @on_cluster
    def one_line(self, name):
        topic, line = self.topic(), self.keyed(1)
        theirs = self.kcat("-P", "-z", DEFAULT_CODEC, "-Xcompression.level=1", "-t", topic)
        yield self.ratio(name, self.pairs, lambda: self.seconds(self.ours("produce", topic), stdin=line),
                         lambda: self.seconds(theirs, stdin=line))

    def pipeline_delay(self, stages, gap):
        """Appends a line to a file every `gap` seconds. Returns the median milliseconds until a consumer of the
        last stage's topic prints one, and the largest peak memory of a stage in MB."""
        file, topics = Path(self.fresh("followed")), self.topics(2, 1)
        file.touch()
        processes = [self.start(argv) for argv in stages(str(file), *topics)]
        reader = self.start(self.kcat("-C", "-u", "-t", topics[len(processes) - 1], "-o", "beginning"))
        warm_up, count = round(8 / gap), max(round(12 / gap), 100) // (10 if self.quick else 1)
        written, delays, rest = [], [], b""
        with file.open("ab", buffering=0) as out:
            due = time.perf_counter()
            deadline = due + 120 + (warm_up + count) * gap
            while len(delays) < warm_up + count:
                if time.perf_counter() > deadline:
                    raise SystemExit(f"links.py: only {len(delays)} lines came through the pipeline")
                if time.perf_counter() >= due:
                    written.append(time.perf_counter())
                    out.write(b"%09d %s\n" % (len(written) - 1, b"x" * (KCAT_READ_BYTES - 11)))
                    due += gap
                if select.select([reader.stdout], [], [], max(due - time.perf_counter(), 0))[0]:
                    *lines, rest = (rest + reader.stdout.read(1 << 16)).split(b"\n")
                    delays += [time.perf_counter() - written[int(line[:9])] for line in lines]
        memory = peak_mb(processes)
        for process in *processes, reader:
            self.stop(process)
        return statistics.median(delays[warm_up:]) * 1e3, memory

    def two_stages(self, file, first, second, *how):
        return [self.ours("produce", first, file, "-f", "--resume", self.fresh("state"), *how),
                self.ours("consume", first, "-f", "-g", self.new_name(), "--stream", "--exec", "cat", "--to", second,
                          *how)]

    def kcat_pipes(self, file, first, second):
        return [piped(["tail", "-f", "-n+1", file], self.kcat("-P", "-t", first)),
                piped(self.kcat("-C", "-u", "-t", first, "-o", "beginning"), ["cat"], self.kcat("-P", "-t", second))]

    def plain_pipes(self, file, first, second):
        return [piped(["tail", "-f", "-n+1", file], self.ours("produce", first)),
                piped(self.ours("consume", first, "-f", "-u"), ["cat"], self.ours("produce", second))]

    def delay_rows(self, name, gap, ours, reference, limit, plain=None):
        """`plain` does the work of `ours` without transactions, as the reference does."""
        delay, memory = self.pipeline_delay(ours, gap)
        other, _ = self.pipeline_delay(reference, gap)
        yield self.row(name, "ms", delay, other, "ratio", limit)
        if plain:
            yield self.row(f"{name}-plain", "ms", self.pipeline_delay(plain, gap)[0], other, "ratio", limit)
        yield self.row(f"{name}-memory", "MB", memory, 0, "most", MEMORY_MB_MAX)

    @on_cluster
    def worker_delay(self, name):
        yield from self.delay_rows(name, PAUSE, self.two_stages, self.kcat_pipes, 2, self.plain_pipes)

    @on_cluster
    def flow_stages(self, name):
        """Two stages against the first alone."""
        yield from self.delay_rows(name, FLOW_GAP, self.two_stages, lambda *ends: self.two_stages(*ends)[:1], 1.4)

    @on_cluster
    def flow_interval(self, name):
        yield from self.delay_rows(name, FLOW_GAP, self.two_stages,
                                   lambda *ends: self.two_stages(*ends, "--linger", "250ms"), 0.65)

    @on_cluster
    def flow_linger(self, name):
        yield from self.delay_rows(name, FLOW_GAP, lambda *ends: self.two_stages(*ends, "--linger", 0),
                                   self.kcat_pipes, 3.5)

    @on_cluster
    def resume_syncs(self, name):
        """Syncs for each commit of a follower, from its second line on. A few more replace the resume file."""
        topic, file, trace = self.topic(1), Path(self.fresh("followed")), Path(self.fresh("trace"))
        file.touch()
        self.start(["strace", "-f", "--seccomp-bpf", "-o", trace, "-e", "trace=fsync,fdatasync",
                    *self.ours("produce", topic, file, "-f", "--resume", self.fresh("state"))])
        reader = self.start(self.ours("consume", topic, "-f"))

        def syncs_after_a_line():
            line_delay(file, reader)
            time.sleep(PAUSE)
            return trace.read_text().count("sync(")

        syncs = [syncs_after_a_line() for _ in range(6 if self.quick else 200)]
        # The floor is 3: two for the resume file, and one for the input, which must survive a power failure.
        yield self.row(name, "sync", (syncs[-1] - syncs[0]) / (len(syncs) - 1), 0, "most", 3.02)

    CASES = (("distant-produce", distant_produce), ("distant-resume", distant_resume),
             ("distant-consume", distant_consume), ("distant-tail", distant_tail), ("distant-from", distant_from),
             ("distant-reset", distant_reset), ("keyed-zstd", keyed_zstd), ("follow-cpu", follow_cpu),
             ("default-codec", default_codec), ("everyday-cpu", everyday_cpu),
             ("topics-groups", topics_groups), ("topics-json", topics_json), ("memory-replay", memory_replay),
             ("memory-stream", memory_stream), ("stage-gzip", stage_gzip), ("stage-zstd", stage_zstd),
             ("baseline-load", baseline_load), ("baseline-stage", baseline_stage),
             ("baseline-resume", baseline_resume), ("one-line", one_line), ("worker-delay", worker_delay),
             ("flow-stages", flow_stages), ("flow-interval", flow_interval), ("flow-linger", flow_linger),
             ("resume-syncs", resume_syncs), ("round-trips", round_trips))


if __name__ == "__main__":
    sys.exit(run.main(Links))
