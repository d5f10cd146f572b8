#!/usr/bin/env python3
"""Runs the main workloads on two binaries alternately, and skips those that OLD lacks.

Exits with status 1 if a workload is over the limit in three successive attempts. Each time is the best of several
samples, and a sample repeats the command for a second. With -b, each binary talks to its own broker. Use an idle
machine.
"""

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from checksums import crc32c  # noqa: E402

ATTEMPTS = 3
USAGE_STATUS = 2

# Lines of shell. $GROUP is a new group, and the topic "out" is deleted after each run.
WORKLOADS = {
    "produce": "spool produce out lines",
    "produce -K": "spool produce out fewer -K: --partitions 4",
    "produce -J": "spool produce out json -J",
    "produce --resume": "spool produce out lines --resume $GROUP.state",
    "produce --resume --pipe": "spool produce out lines --resume $GROUP.state --pipe cat",
    "produce --input csv": "spool produce out csv --input csv",
    "produce --input json": "spool produce out json --input json",
    "produce --transaction": "spool produce out lines --transaction",
    "produce --timestamp-from": "spool produce out json --timestamp-from .timestamp",
    "produce -z zstd": "spool produce out lines -z zstd",
    "produce --batch --exec": "spool produce out fewer --resume $GROUP.state --batch 10000 --exec cat",
    "produce a line x20": "for i in $(seq 20); do spool produce out --value v; done",
    "consume": "spool consume large",
    "consume -g": "spool consume large -g $GROUP",
    "consume -g -c 1": "spool consume large -g long-lived -c 1",
    "consume -J": "spool consume keyed -J",
    "consume -n": "spool consume keyed -n 20000",
    "consume --grep": "spool consume large --grep '77[0-4]7:'",
    "consume --where": "spool consume rows --where '.offset > 1000'",
    "consume --grep -i": "spool consume large -i --grep '77a|78b'",
    "consume -f -u": "spool consume keyed -f -u -c $(wc -l <fewer)",
    "consume --by-time": "spool consume keyed --by-time",
    "consume --last-per-key": "spool consume keyed --last-per-key",
    "consume Avro": "spool consume avro --value-schema row.avsc",
    "consume --jq": "spool consume rows --jq '{offset}'",
    "consume --csv": "spool consume rows --csv .offset,.value",
    "consume --exec": "spool consume keyed -g $GROUP -c 500 --exec cat",
    "consume --exec a|b": "spool consume keyed -g $GROUP -c 200 --exec 'cat | cat'",
    "consume --exec -j": "spool consume keyed -g $GROUP -c 500 -j 8 --exec true",
    "consume --stream": "spool consume keyed -g $GROUP --stream --exec cat --to out -q",
    "consume --tagged": "spool consume keyed -g $GROUP --stream --tagged --exec cat --to out -q",
    "consume --pipe": "spool consume large -g $GROUP --pipe cat --to out",
    "consume --to": "spool consume large -g $GROUP --to out",
    "replay": "spool replay keyed --speed max --to-topic out",
    "replay --resume": "spool replay large --speed max --to-topic out --resume $GROUP.state",
    "groups describe x10": "for i in $(seq 10); do spool groups describe described; done",
    "start-up x10": "for i in $(seq 10); do spool consume tiny; done",
}
# These run first, while both directories hold the same.
LOCAL_WORKLOADS = {
    "topics verify": "spool topics verify large",
    "topics backup, restore": "spool topics backup b -q; spool topics restore b -d r -q; rm -r b r",
    "serve: start and stop": "spool serve -q -d $HOME/idle --listen 127.0.0.1:0 --stdin-eof-exits </dev/null",
}
SCHEMA = '{"type":"record","name":"Row","fields":[{"name":"key","type":"string"},{"name":"text","type":"string"}]}'


def repeat_first_move(history, size):
    """A history of about `size` bytes. Each copy gets its own number, because spool cuts a history by numbers."""
    head, *lines = history.splitlines(keepends=True)
    fields = [line.rstrip(b"\n").split(b" ", 2) for line in lines]
    entries = [entry for _, number, entry in fields if number == fields[0][1]]
    out, number = bytearray(head), 0
    while len(out) < size:
        number += 1
        for entry in entries:
            covered = b"%d %s" % (number, entry)
            out += b"%08x %s\n" % (crc32c(covered), covered)
    return bytes(out)


class Installation:
    """A binary with its own log directory, which serve() puts behind a broker."""

    def __init__(self, binary, root):
        self.root = root
        home = tempfile.mkdtemp(dir=root)
        os.symlink(os.path.abspath(binary), f"{home}/spool")
        os.mkdir(f"{home}/log")
        self.environment = {"PATH": f"{home}:{os.environ['PATH']}", "HOME": home, "SPOOL_DIR": f"{home}/log"}

    def time(self, command):
        started = time.perf_counter()
        subprocess.run(["sh", "-ec", command], cwd=self.root, stdout=subprocess.DEVNULL, check=True,
                       env=self.environment | {"GROUP": f"g{time.monotonic_ns()}"})
        return time.perf_counter() - started

    def sample(self, command, seconds=1.0):
        """The mean time of as many runs as fill `seconds`."""
        times = []
        while sum(times) <= seconds:
            times.append(self.time(command))
            self.time("spool topics delete out --if-exists -y -q")
        return sum(times) / len(times)

    def fill_history(self):
        """Gives the group "long-lived" 1.8 MB of history, by repeating its first run, if spool keeps one."""
        for _ in range(2):
            self.time("spool consume large -g long-lived -c 1")
        for folder, _, names in os.walk(self.environment["HOME"]):
            for path in (Path(folder, name) for name in names if name.startswith("spool.history.")):
                path.write_bytes(repeat_first_move(path.read_bytes(), 1_800_000))

    def lacks(self, command):
        try:
            self.sample(f"exec 2>/dev/null; {command}", 0)
        except subprocess.CalledProcessError as error:
            return error.returncode == USAGE_STATUS
        return False

    @contextlib.contextmanager
    def start(self, command):
        with subprocess.Popen(["sh", "-c", f"exec {command}"], cwd=self.root, env=self.environment, bufsize=0,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
            try:
                yield child
            finally:
                child.terminate()

    @contextlib.contextmanager
    def serve(self):
        local = dict(self.environment)
        with self.start("spool serve -q --listen 127.0.0.1:0 --print-address --stdin-eof-exits") as broker:
            del self.environment["SPOOL_DIR"]
            self.environment["SPOOL_BOOTSTRAP_SERVER"] = broker.stdout.readline().decode().strip().split("=")[1]
            yield broker
        self.environment = local


def measure(name, rounds, *runs):
    """Times two (installation, command) pairs, prints a row, and returns the second time over the first."""
    times = [], []
    for turn in range(rounds):
        for side in turn % 2, 1 - turn % 2:
            installation, command = runs[side]
            times[side].append(installation.sample(command))
    first, second = map(min, times)
    print(f"{name:28}{first * 1000:9.1f} ms{second * 1000:9.1f} ms{second / first:8.2f}", flush=True)
    return second / first


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", metavar="OLD")
    parser.add_argument("new", metavar="NEW")
    parser.add_argument("--records", type=int, default=1_000_000, help="100-byte records (default 1000000)")
    parser.add_argument("--rounds", type=int, default=3, help="samples per binary and attempt (default 3)")
    parser.add_argument("--only", default="", metavar="TEXT", help="only workloads whose name contains TEXT")
    parser.add_argument("--limit", type=float, default=1.25, help="the highest ratio that passes (default 1.25)")
    options = parser.parse_args()
    for binary in options.old, options.new:
        if not os.access(binary, os.X_OK):
            parser.error(f"{binary} is not executable")
    ratios = {}
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        with open(f"{root}/lines", "w") as lines:
            lines.writelines(f"{n % 9973:04}:{n * 2654435761:.<94}\n" for n in range(options.records))
        old, new = Installation(options.old, root), Installation(options.new, root)
        for installation in old, new:
            installation.time(f"head -n {options.records // 5} lines >fewer; spool produce large lines; "
                              "spool produce keyed fewer -K: --partitions 4; spool produce tiny --value x; "
                              f"spool consume large -J -c {options.records // 5} >json; "
                              "spool produce rows json; { echo key,text; tr : , <fewer; } >csv; "
                              f"echo '{SCHEMA}' >row.avsc; spool produce avro csv --input csv --value-schema row.avsc; "
                              "spool consume keyed -g described")

        def run_workloads(workloads, suffix):
            for workload, command in workloads.items():
                if options.only not in (name := workload + suffix):
                    continue
                if "long-lived" in command:
                    old.fill_history()
                    new.fill_history()
                new.sample(command, 0)  # warms up, and shows that the command is valid
                if old.lacks(command):
                    print(f"{name:28}{'skipped':>12}")
                    continue
                for _ in range(ATTEMPTS):
                    ratios[name] = measure(name, options.rounds, (old, command), (new, command))
                    if ratios[name] <= options.limit:
                        break

        print(f"{'':28}{'OLD':>12}{'NEW':>12}{'ratio':>8}")
        run_workloads(LOCAL_WORKLOADS | WORKLOADS, "")
        with old.serve(), new.serve():
            run_workloads(WORKLOADS, " -b")
            if options.only in "produce -b":
                print(f"\n{'NEW only, no limit':28}{'native':>12}{'librdkafka':>12}{'ratio':>8}")
                produce = WORKLOADS["produce"]
                measure("produce -b", options.rounds, (new, produce), (new, f"SPOOL_NATIVE_CLIENT=minimal {produce}"))
    if not ratios:
        parser.error(f"no workload of both binaries has '{options.only}' in its name")
    if slower := [name for name, ratio in ratios.items() if ratio > options.limit]:
        sys.exit(f"FAIL: ratio above {options.limit:.2f}: {', '.join(slower)}")


if __name__ == "__main__":
    main()
