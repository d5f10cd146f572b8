#!/usr/bin/env python3
# ctest: slow
"""Runs generated command sequences on a directory, on a served directory, with -b, and with -b without the
native fast paths. On the directories, some steps use libspool. Stdout, exit status and committed offsets must
match. $SPOOL is the binary to test."""

import argparse
import contextlib
import ctypes.util
import difflib
import fcntl
import json
import os
import re
import secrets
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

sys.dont_write_bytecode = True
import search_path  # noqa: E402, F401
from command_generator import Step, generate  # noqa: E402

HANG_SECONDS = 90
SEEDS_PER_BROKER = 40  # commands get slower as topics accumulate
NAMES = {"P": "", "A": "a", "B": "b", "OUT": "out", "G": "g", "H": "h"}
PAD = "0" * 300


def by_partition(text):
    """Order is defined only within a partition. Each line starts with its topic and partition."""
    return "".join(sorted(text.splitlines(True), key=lambda line: re.split("[ ,]", line)[:2]))


def sorted_lines(text):
    """Order is defined only within a partition, and these lines do not name theirs."""
    return "".join(sorted(text.splitlines(True)))


def metadata(text):
    rows = [json.loads(line) for line in text.splitlines()]
    for row in rows:
        if row.get("topic_id"):
            row["topic_id"] = "random"
        if configs := row.get("effective_configs"):  # a broker has defaults of its own, as for max.message.bytes
            row["effective_configs"] = {name: c for name, c in configs.items() if c["source"] == "topic"}
        for field in (
            "leader", "replicas", "isr", "replication_factor",  # a directory has no brokers
            "segments", "bytes", "open_transactions",  # read from the log files; sizes also depend on batching
            "generation",  # counts the rebalances of a broker, and DescribeGroups does not return it
        ):
            row.pop(field, None)
    return "".join(json.dumps(row) + "\n" for row in rows)


NORMALISERS = {"exact": str, "by_partition": by_partition, "sorted_lines": sorted_lines, "metadata": metadata}


@dataclass
class Mode:
    name: str
    environment: dict
    external: bool = False


class Session:
    """The working directory, topics and groups of one sequence in one mode."""

    def __init__(self, root, mode):
        self.mode = mode
        self.prefix = f"diff{secrets.token_hex(5)}-"
        self.directory = root / self.prefix
        self.directory.mkdir()
        self.environment = mode.environment | {name: self.prefix + suffix for name, suffix in NAMES.items()}
        self.stderr = ""

    def shell(self, command):
        # Appending keeps the output of parallel --exec commands from overlapping.
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            fcntl.fcntl(out, fcntl.F_SETFL, os.O_APPEND)
            status = subprocess.call(["timeout", "-sKILL", str(HANG_SECONDS), "sh", "-c", command], cwd=self.directory,
                                     env=self.environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err)
            stdout, stderr = self.read(out), self.read(err)
        self.stderr += stderr
        if status not in (*range(8), 124) or re.search("Sanitizer|runtime error: ", stderr):
            raise ChildProcessError(f"crashed or hung (status {status})")
        return status, stdout

    def read(self, file):
        file.seek(0)
        return file.read().decode(errors="backslashreplace").replace(self.prefix, "").replace(PAD, "$PAD")

    def run(self, step):
        self.stderr = ""
        status, stdout = self.shell(step.command)
        if step.writes and self.mode.external:
            time.sleep(0.5)  # Kafka applies metadata changes and writes transaction markers after it responds
        return {"status": str(status), "stdout": NORMALISERS[step.output](stdout),
                "offsets": self.shell(step.offsets)[1] if step.offsets else ""}


def compare(root, modes, steps):
    """Returns a report of the first step whose result differs from that of the first mode, or None."""
    sessions = [Session(root, mode) for mode in modes]
    try:
        for index, step in enumerate(steps):
            if report := compare_step(sessions, step):
                report += [f"  stderr, {s.mode.name}: {s.stderr.strip()[:2000]}" for s in sessions if s.stderr]
                names = " ".join(f"{name}={suffix}" for name, suffix in NAMES.items())
                commands = [f"{names} PAD=$(printf %0{len(PAD)}d 0)"]
                commands += [f"({s.command})" if "exit $s" in s.command else s.command
                             for s in steps[:index + 1]]
                return "\n".join(report + [f"  $ {command}" for command in [*commands, step.offsets] if command])
        return None
    finally:
        for session in sessions:
            if session.mode.external:
                session.shell('spool groups delete $G $H; spool topics delete --regex "^$P.*" -y')


def compare_step(sessions, step):
    results = []
    for session in sessions:
        try:
            results.append(session.run(step))
        except (ChildProcessError, json.JSONDecodeError) as error:
            return [f"{session.mode.name}: {error}: {step.command}"]
    report = []
    for aspect, expected in results[0].items():
        others = {}
        for session, result in zip(sessions, results, strict=True):
            if result[aspect] != expected:
                others.setdefault(result[aspect], []).append(session.mode.name)
        for actual, names in others.items():
            report.append(f"different {aspect} in {', '.join(names)} (+): {step.command}")
            diff = difflib.unified_diff(expected.split("\n"), actual.split("\n"), n=0, lineterm="")
            report += [f"  {line!r}" for line in list(diff)[2:] if not line.startswith("@@")][:12]
    return report


@contextlib.contextmanager
def deployment(kafka):
    """Starts a broker, and yields a temporary directory and the modes to compare."""
    with tempfile.TemporaryDirectory(prefix="spool-test.") as name:
        root = Path(name)
        for directory in "bin", "plain", "served":
            (root / directory).mkdir()
        (root / "bin/spool").symlink_to(os.path.abspath(os.environ["SPOOL"]))
        base = {key: value for key, value in os.environ.items() if not key.startswith(("SPOOL_", "XDG_"))}
        base.update(PATH=f"{root}/bin:{base['PATH']}", HOME=name, TZ="UTC", LC_ALL="C.UTF-8", PAD=PAD)
        serve = ["spool", "serve", "-q", "-d", root / "served", "--listen", "127.0.0.1:0", "--print-address",
                 "--stdin-eof-exits"]
        with subprocess.Popen(serve, env=base, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as broker:
            address = broker.stdout.readline().strip().removeprefix("BROKERS=")
            assert address, "the broker did not start"
            cluster = base | {"SPOOL_BOOTSTRAP_SERVER": kafka or address, "LIBRARY": "spool"}
            base["LIBRARY"] = str((root / "bin/spool").resolve().with_name("spool_library_consume"))
            yield root, [Mode("directory", base | {"SPOOL_DIR": f"{root}/plain"}),
                         Mode("served", base | {"SPOOL_DIR": f"{root}/served"}),
                         Mode("-b", cluster, bool(kafka)),
                         Mode("-b minimal", cluster | {"SPOOL_NATIVE_CLIENT": "minimal"}, bool(kafka))]
        assert broker.returncode == 0, f"the broker exited with status {broker.returncode}"


def check_planted_differences():
    """Wraps the binary so that consume misbehaves in one mode. Exactly that difference must be reported."""
    steps = [Step("seq 3 | spool produce $A"),
             Step("spool consume $A -g $G -J | cut -d, -f1-3", "by_partition", "spool groups export $G"),
             Step("spool consume $A -c 0")]
    plants = {"stdout": '"$real" "$@" | tac', "status": '"$real" "$@"; exit 1',
              "offsets": '"$real" "$@" --commit never'}
    with deployment(None) as (root, modes):
        for mode, (aspect, plant) in zip(modes[1:], plants.items(), strict=True):
            wrapper = root / aspect / "spool"
            wrapper.parent.mkdir()
            wrapper.write_text(f'#!/bin/sh\nreal=$HOME/bin/spool\n[ "$1" = consume ] || exec "$real" "$@"\n{plant}\n')
            wrapper.chmod(0o755)
            path = f"{wrapper.parent}:{mode.environment['PATH']}"
            report = compare(root, [modes[0], replace(mode, environment=mode.environment | {"PATH": path})], steps)
            found = re.findall(r"^different (\w+) in (.*) \(\+\)", report or "", re.MULTILINE)
            assert found == [(aspect, mode.name)], f"planted a difference in {aspect}, but the report is: {report}"


def seed_range(text):
    first, _, last = text.partition("-")
    seeds = range(int(first), int(last or first) + 1)
    if not seeds:
        raise ValueError(text)
    return seeds


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=seed_range, metavar="A-B", help="one seed or an inclusive range",
                        default="1-8" if os.environ.get("SPOOL_SANITIZE") else "1-40")
    parser.add_argument("--steps", type=int, default=6, help="minimum commands per seed (default 6)")
    parser.add_argument("--jobs", type=int, default=3, help="seeds to run at a time (default 3)")
    parser.add_argument("--kafka", metavar="HOST:PORT", help="a test cluster for the -b modes")
    parser.add_argument("--keep-going", action="store_true", help="continue after a seed fails")
    options = parser.parse_args()
    if "SPOOL" not in os.environ:
        parser.error("set SPOOL to the path of the binary to test")
    if not ctypes.util.find_library("rdkafka"):
        print("SKIP: needs librdkafka")
        return 77
    check_planted_differences()
    passed, failed = [], []

    def run_seed(root, modes, seed):
        if failed and not options.keep_going:
            return
        report = compare(root, modes, generate(seed, options.steps))
        (failed if report else passed).append(seed)
        if report:
            print(f"FAIL: --seeds {seed} --steps {options.steps}\n{report}\n", flush=True)

    for start in range(0, len(options.seeds), SEEDS_PER_BROKER):
        with deployment(options.kafka) as (root, modes), ThreadPoolExecutor(options.jobs) as pool:
            seeds = options.seeds[start:start + SEEDS_PER_BROKER]
            for future in [pool.submit(run_seed, root, modes, seed) for seed in seeds]:
                future.result()
        if failed and not options.keep_going:
            break
    print(f"{len(passed)} seeds passed, {len(failed)} failed", sorted(failed) or "")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
