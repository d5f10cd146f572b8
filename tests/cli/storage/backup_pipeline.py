#!/usr/bin/env python3
# ctest: long slow
"""Backups of a running --state pipeline, with and without a broker. Some backups are killed, and so is the pipeline.
Each is restored and continued, and must then have the results that Python computes from its input.

SPOOL_BACKUPS sets their number, and SPOOL_SEED the kills.
"""

import collections
import contextlib
import itertools
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

SPOOL = os.path.abspath(os.environ["SPOOL"])
BACKUPS = int(os.environ.get("SPOOL_BACKUPS", "12"))
RANDOM = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
COUNTER = """
import json, os, sys
counts = {s["key"]: int(s["value"]) for s in map(json.loads, open(os.environ["SPOOL_STATE"]))}
for record in map(json.loads, sys.stdin):
    n = counts[record["key"]] = counts.get(record["key"], 0) + 1
    print(json.dumps([{"topic": "State", "value": n}, {"value": f"{record['value']}={n}"}]), flush=True)
"""
# Markers are written in the order of the names, so the offsets come between the state and the results.
JOB = ["consume", "in", "-g", "job", "-J", "--stream", "--to", "out", "--state", "State",
       "--exec", f"{sys.executable} -S counter.py"]


def spool(directory, *args):
    done = subprocess.run([SPOOL, "-d", directory, *args], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done
    return done


def records(directory, topic):
    done = spool(directory, "consume", topic, "-K:")
    assert not done.stderr, done.stderr
    return done.stdout.split()


def start(stack, *args, **pipes):
    child = stack.enter_context(subprocess.Popen([SPOOL, "-d", "log", *args], **pipes))
    stack.callback(child.kill)
    return child


def feed(pipe, stop):
    for n in itertools.count():
        if stop.wait(0.003):
            return
        os.write(pipe.fileno(), f"k{n % 17}:{n}\n".encode())


def check_restored(copy, exact=True):
    """Returns the number of inputs."""
    shutil.copytree(copy, "restored")
    spool("restored", "topics", "verify", "--internal")
    spool("restored", *JOB)
    counts, wanted = collections.Counter(), []
    for record in records("restored", "in"):
        key = record.split(":")[0]
        counts[key] += 1
        wanted.append(f"{record}={counts[key]}")
    got = records("restored", "out")
    if exact:
        assert sorted(got) == sorted(wanted), (copy, len(got), len(wanted), sorted(set(got) ^ set(wanted))[:10])
    else:
        assert {r.split("=")[0] for r in got} >= {r.split("=")[0] for r in wanted}, copy
    shutil.rmtree("restored")
    return len(wanted)


def await_results():
    """Returns during or just after a commit."""
    def size():
        return sum(path.stat().st_size for path in Path("log").glob("out-*/*.log"))

    before, deadline = size(), time.monotonic() + 100
    while size() == before:
        assert time.monotonic() < deadline, "the pipeline has stopped"
        time.sleep(0.0005)


def scenario(served):
    Path("counter.py").write_text(COUNTER, encoding="ascii")
    for topic in "in", "out":
        spool("log", "topics", "create", topic, "-p", "3")
    seen = collections.Counter()
    with contextlib.ExitStack() as stack:
        if served:
            broker = start(stack, "serve", "--listen", "127.0.0.1:0", "--print-address", stdout=subprocess.PIPE)
            address = broker.stdout.readline().decode().strip().removeprefix("BROKERS=")
        stop = threading.Event()
        load = start(stack, "produce", "in", "-K:", stdin=subprocess.PIPE)
        feeder = threading.Thread(target=feed, args=(load.stdin, stop))
        feeder.start()
        stack.callback(feeder.join)
        stack.callback(stop.set)
        job = start(stack, *JOB, "-f")
        while not spool("log", "consume", "out", "-c", "1").stdout:
            await_results()
        inputs, took = 0, 0
        for turn in range(BACKUPS // 2):
            await_results()
            writer = broker if served else job
            if turn % 3 == 1:  # at some step of the commit
                time.sleep(RANDOM.uniform(0, 0.006))
                writer.send_signal(signal.SIGSTOP if served else signal.SIGKILL)
            began = time.monotonic()
            backup = start(stack, "topics", "backup", "backup")
            if turn % 3 == 2:
                time.sleep(RANDOM.uniform(0, took))
                backup.kill()
            assert backup.wait() in (0, -signal.SIGKILL)
            took = time.monotonic() - began
            if turn % 3 == 1 and served:
                broker.send_signal(signal.SIGCONT)
            elif turn % 3 == 1:
                job.wait()
                job = start(stack, *JOB, "-f")
            seen["killed"] += backup.returncode != 0
            seen["within a transaction"] += "\nadded " in Path("backup/spool.backup").read_text(encoding="ascii")
            before, inputs = inputs, check_restored("backup")
            assert inputs >= max(before, 1)
            if turn % 3 == 0:
                command = ["replay", "in", "out", "State", "--verbatim", "--groups", "job", "--to-dir", "replayed"]
                where = ["-b", address] if served and turn % 2 else ["-d", "log"]
                said = subprocess.run([SPOOL, *command, *where], stderr=subprocess.PIPE, text=True, check=False)
                assert said.returncode == 0, said
                seen["replays that warned"] += "repeat" in said.stderr
                check_restored("replayed", exact="repeat" not in said.stderr)
    print(f"{BACKUPS // 2} backups {'with' if served else 'without'} a broker:", dict(seen))


def main():
    for name in "SPOOL_BOOTSTRAP_SERVER", "SPOOL_CONFIG", "SPOOL_PROFILE", "SPOOL_DIR":
        os.environ.pop(name, None)
    for served in False, True:
        with tempfile.TemporaryDirectory() as root, contextlib.chdir(root):
            os.environ.update(HOME=root, XDG_CONFIG_HOME=root, XDG_STATE_HOME=root)
            scenario(served)


if __name__ == "__main__":
    main()
