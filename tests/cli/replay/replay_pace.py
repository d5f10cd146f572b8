#!/usr/bin/env python3
# ctest: slow
"""replay merges partitions and topics by time and emits no record early; its output is visible
while it waits; signals, a reader that leaves and --timeout end a wait.

$SPOOL names the program."""
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time

SPOOL = os.path.abspath(os.environ["SPOOL"])
START = 1767225600000
PATIENCE = 60
DAY = 24 * 3600 * 1000


def fail(text):
    print("FAIL:", text)
    sys.exit(1)


def spool(*arguments, stdin=None, status=0):
    done = subprocess.run([SPOOL, *arguments], input=stdin, capture_output=True, timeout=PATIENCE)
    if done.returncode != status:
        fail(f"{arguments}: status {done.returncode}: {done.stderr.decode()}")
    return done


def produce(topic, times, partitions):
    spool("topics", "create", topic, "-p", str(partitions))
    lines = [json.dumps({"partition": i % partitions, "timestamp": t, "value": str(t)})
             for i, t in enumerate(times)]
    spool("produce", topic, "-J", stdin=("\n".join(lines) + "\n").encode())


def check_not_early(name, times, speed, started_ms, got_ms):
    """Load can only delay a record. bench/latency.py measures by how much."""
    for timestamp, got in zip(times, got_ms, strict=True):
        early = (timestamp - times[0]) / speed - (got - started_ms)
        if early > 5:
            fail(f"{name}: a record came {early:.1f} ms early")


def arrivals(arguments):
    child = subprocess.Popen([SPOOL, "replay", *arguments], stdout=subprocess.PIPE, bufsize=0)
    values, times = [], []
    left = b""
    while piece := os.read(child.stdout.fileno(), 65536):
        now = time.monotonic() * 1000
        *lines, left = (left + piece).split(b"\n")
        values += [int(line) for line in lines]
        times += [now] * len(lines)
    if child.wait(PATIENCE) != 0:
        fail(f"{arguments}: status {child.returncode}")
    return values, times


def pace(speed, span_ms, rng):
    """Irregular gaps, some records at one time, over two topics of two partitions."""
    times = [START]
    while times[-1] < START + span_ms:
        times.append(times[-1] + rng.choice([0, 3, 7, 20, 45, 130]) * span_ms // 1000)
    one, two = f"one-{span_ms}", f"two-{span_ms}"
    produce(one, times[0::2], 2)
    produce(two, times[1::2], 2)
    name = f"--speed {speed}"
    started = time.monotonic() * 1000
    values, came = arrivals([one, two, "--speed", str(speed)])
    if values != times:
        fail(f"{name}: other records, or another order, than by time")
    check_not_early(name, times, speed, started, came)
    # In a target topic, the timestamps say when the records were appended.
    target = f"to-{span_ms}"
    started = time.time() * 1000
    spool("replay", one, two, "--to-topic", target, "--timestamps", "now", "--speed", str(speed))
    rows = spool("consume", target, "-F", "%T %v\n").stdout.split()
    got = sorted(zip(map(int, rows[1::2]), map(int, rows[0::2])))
    if [value for value, _ in got] != times:
        fail(f"{name}: other records in the target")
    check_not_early(f"{name} to a topic", times, speed, started, [at for _, at in got])


def wait_for(what, condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > end:
            fail(f"{what}: not within {PATIENCE} s")
        time.sleep(0.02)


def values(topic):
    return spool("consume", topic).stdout.split()


def interrupted(which):
    """One record now, the next one in a day."""
    target = f"target-{which.name}"
    child = subprocess.Popen([SPOOL, "replay", "far", "--speed", "1", "--to-topic", target, "--resume",
                              f"{target}.resume"], stderr=subprocess.PIPE)
    wait_for("the first record is there", lambda: os.path.exists(
        os.path.join(os.environ["SPOOL_DIR"], f"{target}-0")) and len(values(target)) == 1)
    child.send_signal(which)
    child.wait(PATIENCE)
    if child.returncode != -which:
        fail(f"{which.name}: status {child.returncode}")
    if (said := child.stderr.read()).count(b"\n") != 2 * said.count(b"--speed max"):
        fail(f"{which.name} said {said!r}")
    # It goes on with the second one, which is the first of that run.
    spool("replay", "far", "--speed", "1", "--to-topic", target, "--resume", f"{target}.resume")
    if len(values(target)) != 2:
        fail(f"{which.name}: {values(target)}")


def shows_progress():
    """A replay that never waits may end before its first progress line."""
    with open("progress", "w+b") as said, subprocess.Popen(
            [SPOOL, "replay", "far", "--speed", "1", "--progress", "always", "--to-topic", "shown"],
            stderr=said) as child:
        try:
            wait_for("a progress line", lambda: b" records, " in os.pread(said.fileno(), 4096, 0))
        finally:
            child.terminate()


def reader_leaves():
    child = subprocess.Popen([SPOOL, "replay", "far", "-q"], stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE)
    child.stdout.readline()
    child.stdout.close()
    child.wait(PATIENCE)
    if child.returncode != -signal.SIGPIPE or child.stderr.read():
        fail(f"the reader left: status {child.returncode}")


def times_out():
    for extra in [], ["--speed", "1", "--to-topic", "late"]:
        done = spool("replay", "far", "--timeout", "200ms", "-q", *extra, status=124)
        if done.stderr != b"spool: no record for 200 ms\n":
            fail(f"--timeout said {done.stderr!r}")
    if len(values("late")) != 1:
        fail("--timeout: the first record is not stored")


def odd_times():
    """Times that go back wait for nothing."""
    lines = [json.dumps({"timestamp": t, "value": str(i)})
             for i, t in enumerate([START, START - DAY, START + 50, START + 20, START + 60])]
    spool("produce", "odd", "-J", stdin=("\n".join(lines) + "\n").encode())
    if spool("replay", "odd").stdout.split() != [b"%d" % i for i in range(5)]:
        fail("odd times: another order")


def main():
    rng = random.Random(7)
    with tempfile.TemporaryDirectory(prefix="spool-test.") as folder:
        os.chdir(folder)
        os.environ["SPOOL_DIR"] = os.path.join(folder, "log")
        produce("far", [START, START + DAY], 1)
        for which in signal.SIGINT, signal.SIGTERM:
            interrupted(which)
        reader_leaves()
        times_out()
        odd_times()
        shows_progress()
        pace(1, 1500, rng)
        pace(10, 15000, rng)
        pace(0.5, 600, rng)


main()
