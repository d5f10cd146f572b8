#!/usr/bin/env python3
"""The manual's recipes for state, databases and files, and a program in produce and replay, while
two processes, their programs and the broker are killed at random.

    recipes.py [KILLS [BOOTSTRAP]]

Each record must count once. Without BOOTSTRAP, a `spool serve` comes and goes on the directory.
$SPOOL is the program. PostgreSQL listens only on a socket in the test's folder."""

import collections
import contextlib
import gzip
import json
import os
import pathlib
import random
import re
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../support"))
from postgres import TOOLS, postgres

SPOOL = os.environ["SPOOL"]
KILLS = int(sys.argv[1]) if sys.argv[1:] else 8
WHERE = ["-b", sys.argv[2], "-X", "session.timeout.ms=6000"] if sys.argv[2:] else ["-d", "d"]
RETRIES = ["--retries", "50", "--retry-delay", "10ms"]
COUNT = pathlib.Path(__file__).resolve().parents[1] / "support/count_with_state.py"
MANUAL = "".join((pathlib.Path(__file__).parents[2] / page).read_text().replace("\n> ", "\n")
                 for page in ("man/spool-pipelines.7.md", "tests/support/old_recipes.md"))


def output(*argv, text=None):
    return subprocess.run(argv, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout


def children(pid):
    with contextlib.suppress(OSError):
        return [int(word) for word in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    return []


def torment(name, *options):
    """Returns the keys and values that were produced."""
    consume = [SPOOL, *WHERE, "consume", name, "-g", name, "-J", *RETRIES]

    def command(who, *more):
        return [*consume, *more, *["-X", f"group.instance.id={who}"] * ("-b" in WHERE), *options]

    def feed(text):
        output(SPOOL, *WHERE, "produce", name, "-K:", "--partitions", "4", text=text)

    return kill_at_random(name, command, feed)


def kill_at_random(name, command, feed):
    said = pathlib.Path(name + ".said").open("ab")  # noqa: SIM115

    def start(who):
        argv = command(who, "-f") if who < 2 else [SPOOL, *WHERE, "serve", "--listen", "127.0.0.1:0"]
        return subprocess.Popen(argv, stdout=said, stderr=said)

    sent, running = [], {}
    try:
        for _ in range(KILLS):
            more = [(random.choice("abcdefgh"), str(len(sent) + n)) for n in range(300)]
            feed("".join(f"{k}:{v}\n" for k, v in more))
            sent += more
            for who in range(2 if "-b" in WHERE else 3):
                if (who not in running or running[who].poll() is not None) and random.random() < (0.8, 0.8, 0.3)[who]:
                    running[who] = start(who)
            time.sleep(random.uniform(0, 2.0 if "-b" in WHERE else 0.4))
            if not running:
                continue
            victim = random.choice(list(running.values()))
            # The first two children of a member are spool's own.
            programs = children(victim.pid)[2:] if random.random() < 0.3 else []
            for pid in (programs or [victim.pid]) if victim.poll() is None else []:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
    finally:
        for process in running.values():
            process.kill()
            process.wait()
        said.close()
    for who in range(2):
        subprocess.run(command(who), check=True)
    print(f"{name}: {len(sent)} records, {KILLS} kills", flush=True)
    return sorted(sent)


def pairs(lines):
    return sorted((record["key"], record["value"]) for record in map(json.loads, lines))


def whole_job():
    """A file goes through two programs, each of which appends its process id."""
    def command(who, *more):
        job = (["produce", "loaded", "job.log", "-K:"] if who == 0 else
               ["replay", "loaded", "--to-topic", "shipped", "--speed", "max"])
        return [SPOOL, *WHERE, *job, *more, "--resume", f"{who}.state", *RETRIES, "--stream",
                "--exec", 'exec sed -u "s/$/ $$/"']

    def feed(text):
        with open("job.log", "a", encoding="ascii") as log:
            log.write(text)

    output(SPOOL, *WHERE, "topics", "create", "loaded", "-p", "4")
    sent = kill_at_random("job", command, feed)
    results = pairs(output(SPOOL, *WHERE, "consume", "shipped", "-J").splitlines())
    assert sorted((key, value.rsplit(" ", 2)[0]) for key, value in results) == sent


def count():
    sent = torment("clicks", "--stream", "--to", "counts", "--state", "counts.state",
                   "--run", sys.executable, str(COUNT))
    totals = collections.Counter(key for key, _ in sent)
    wanted = sorted((key, str(n + 1)) for key, total in totals.items() for n in range(total))
    assert pairs(output(SPOOL, *WHERE, "consume", "counts", "-J").splitlines()) == wanted


def batches(name, *program):
    return torment(name, "--batch", "70", "--commit", "each", "--offsets-from", " ".join(program) + " positions",
                   "--run", *program)


def sqlite():
    sent = batches("lite", sys.executable, "to-sqlite.py", "records")
    with contextlib.closing(sqlite3.connect("shop.db")) as db:
        assert pairs(line for line, in db.execute("select record from records")) == sent


def files():
    sent = batches("files", "sh", "archive.sh")
    texts = (gzip.decompress(path.read_bytes()) for path in pathlib.Path("archive").rglob("*.gz"))
    assert pairs(b"".join(texts).splitlines()) == sent


def postgresql():
    if TOOLS is None:
        assert not os.environ.get("CI"), "PostgreSQL is not installed"
        print("skipped: PostgreSQL is not installed")
        return
    with postgres():
        sent = batches("pg", "sh", "to-postgres.sh", "records")
        assert pairs(output("psql", "-XAtc", "table records").splitlines()) == sent


def main():
    random.seed(int(os.environ.get("SPOOL_SEED", "1")))
    with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
        os.chdir(root)
        for name, text in re.findall(r"^(?:\$ )?cat >([^\s/]+) <<'EOF'\n(.*?)^EOF", MANUAL, re.M | re.S):
            pathlib.Path(name).write_text(text)
        for recipe in whole_job, count, sqlite, files, postgresql:
            recipe()


if __name__ == "__main__":
    main()
