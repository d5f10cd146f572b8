#!/usr/bin/env python3
# ctest: long slow
"""Random copies, filters, other writers, compaction and trimming: a group that --groups has moved skips nothing,
and reads a record again only after a message.

SPOOL_SEED is the first of SPOOL_ROUNDS seeds.
"""

import concurrent.futures
import itertools
import os
import random
import subprocess
import tempfile

import search_path  # noqa: F401
from secure_broker import SPOOL, TIMEOUT, Broker

FIRST = int(os.environ.get("SPOOL_SEED", "1"))
ROUNDS = int(os.environ.get("SPOOL_ROUNDS", "2" if os.environ.get("SPOOL_SANITIZE") else "6"))
STEPS = 24
PARTITIONS = "16"  # leaves each the fewest ranges, so that they are merged


def spool(*args, text=""):
    done = subprocess.run([SPOOL, *args], input=text, text=True, capture_output=True, timeout=3 * TIMEOUT)
    assert done.returncode == 0, f"{args}: {done.stderr}"
    return done


def records(topic, where, *more):
    lines = spool("consume", topic, "-q", *where, "-F", "%o %v\n", *more).stdout.splitlines()
    return [(int(offset), value) for offset, value in map(str.split, lines)]


def check(seed, cluster):
    rng = random.Random(seed)
    topic, here = f"t{seed}", ("-d", f"source{seed}")
    there, to = (cluster, "--to-bootstrap-server") if seed % 2 else (("-d", f"target{seed}"), "--to-dir")
    compacts = [rng.random() < 0.3, not seed % 2 and rng.random() < 0.3]
    for where in here, there:
        spool("topics", "create", topic, *where, "-p", PARTITIONS)
    filters = rng.choice([[()], [("--grep", "[02468]$")], [(), ("--grep", "[0-4]$")]])
    changes_rarely = rng.random() < 0.5
    shared, trimmed = rng.random() < 0.4, rng.random() < 0.3
    numbers, offsets = itertools.count(), {}

    def produce(where, prefix):
        lines = "".join(f"{rng.randrange(30)}:{prefix}{next(numbers)}\n" for _ in range(rng.randrange(1, 9)))
        spool("produce", topic, *where, "-K:", "-p", "0", *["--transaction"] * (rng.random() < 0.3), text=lines)

    def copy(*more):
        return spool("replay", topic, *here, "--speed", "max", "--resume", f"{topic}.state", to, there[1],
                     *(filters[step * len(filters) // STEPS] if changes_rarely else rng.choice(filters)), *more).stderr

    step = 0
    copy()
    # Only a job that has begun may filter between compacted topics.
    for where in itertools.compress((here, there), compacts):
        spool("topics", "alter", topic, *where, "-c", "cleanup.policy=compact,delete", "-y")
    for step in range(STEPS):
        produce(here, "v")
        offsets.update((value, offset) for offset, value in records(topic, here))
        copy()
        if shared and rng.random() < 0.1:
            produce(there, "other")
        for where, compact in zip((here, there), compacts, strict=True):
            if compact and rng.random() < 0.2:
                spool("topics", "compact", topic, *where)
            if trimmed and rng.random() < 0.05:
                spool("topics", "trim", topic, *where, "-p", "0", "-y", "-o", "-20")
        if step % 4 != 3:
            continue
        group, position = f"{topic}-{step}", rng.choice(records(topic, here))[0]
        spool("reset-offsets", *here, "-g", group, "-t", topic + ":0", "--to-offset", str(position), "--execute")
        said = copy("--groups", group)
        stored = [value for _, value in records(topic, there)]
        wanted = [value for value in stored if offsets.get(value, position) >= position]
        got = [value for _, value in records(topic, there, "-g", group, "--commit", "never")]
        assert set(wanted) <= set(got), f"seed {seed}, step {step}: skips {set(wanted) - set(got)}"
        assert got == wanted or group in said, f"seed {seed}, step {step}: repeats in silence"
        plain = len(filters) == 1 and not (shared or trimmed or any(compacts))
        assert not plain or (got == wanted and not said), f"seed {seed}, step {step}: {said}"


def main():
    with tempfile.TemporaryDirectory(prefix="spool-test.") as folder:
        os.chdir(folder)
        for name in "SPOOL_DIR", "SPOOL_BOOTSTRAP_SERVER", "SPOOL_PROFILE":
            os.environ.pop(name, None)
        os.environ["SPOOL_CONFIG"] = os.devnull
        with Broker("hub", "--listen", "127.0.0.1:0") as broker, concurrent.futures.ThreadPoolExecutor(2) as pool:
            cluster = ("-b", f"127.0.0.1:{broker.port}")
            list(pool.map(check, range(FIRST, FIRST + ROUNDS), itertools.repeat(cluster)))


if __name__ == "__main__":
    main()
