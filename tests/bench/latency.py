#!/usr/bin/env python3
"""Checks that commands respond promptly. $SPOOL is the binary. Use an idle machine.

Each row divides a median time by a reference: a comparable operation in the same run, or the interval that the
manual promises. Exits with status 1 if a ratio is above its limit.
"""

import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from compare import Installation

NO_INOTIFY = """unshare -Ur sh -c 'echo 0 >/proc/sys/user/max_inotify_instances && exec "$@"' sh"""


def median(measure, *arguments):
    return statistics.median(measure(*arguments) for _ in range(3))


def follow(spool, wrapper=""):
    """The time from a producer's stdin to a follower's stdout."""
    with (spool.start(f"{wrapper} spool consume live -f -n 1") as consumer,
          spool.start("spool produce live") as producer):
        assert consumer.stdout.readline()
        times = []
        for _ in range(20):
            started = time.perf_counter()
            producer.stdin.write(b"x\n")
            assert consumer.stdout.readline()
            times.append(time.perf_counter() - started)
    return statistics.median(times)


def terminate(spool, command):
    with spool.start(command) as child:
        assert child.stdout.readline()
        time.sleep(0.2)  # let the pipe fill
        started = time.perf_counter()
    return time.perf_counter() - started


def start_broker(spool):
    started = time.perf_counter()
    with spool.serve():
        return time.perf_counter() - started


def stop_broker(spool, client):
    with spool.serve() as broker, spool.start(client) as child:
        assert child.stdout.readline()
        started = time.perf_counter()
        broker.terminate()
        broker.wait()
        return time.perf_counter() - started


def pace_error(spool, timestamps, speed, to_topic):
    """The largest deviation from the schedule, taking each record's best of three runs."""
    runs = []
    for run in range(3):
        command = f"spool replay paced --speed {speed}"
        if to_topic:
            spool.time(f"{command} --to-topic copy{speed}-{run} --timestamps now")
            command = f"spool consume copy{speed}-{run} -F '%T\\n'"
        with spool.start(command) as child:
            times = [int(line) / 1000 if to_topic else time.perf_counter() for line in child.stdout]
        runs.append([abs(at - times[0] - (due - timestamps[0]) / 1000 / speed)
                     for at, due in zip(times, timestamps, strict=True)])
    return max(map(min, *runs, strict=True))


def rows(spool):
    """Yields (name, seconds, reference seconds, limit)."""
    def run(command):
        return median(spool.time, command)

    timestamps = [1767225600000 + 2 * n * n for n in range(20)]
    Path(spool.root, "paced").write_text("".join(json.dumps({"timestamp": t, "value": "x"}) + "\n" for t in timestamps))
    spool.time("spool produce paced paced -J; seq 2000000 | spool produce large --partitions 2 --partitioner rr; "
               "head -c 70000000 /dev/zero >huge; seq 100000 >lines; spool topics create -d many $(seq -f t%.0f 500)")
    round_trip = run("spool produce live --value x; spool consume live")
    yield "follow / produce, then consume", follow(spool), round_trip, 3
    if subprocess.call(f"{NO_INOTIFY} true", shell=True, stderr=subprocess.DEVNULL) == 0:
        yield "follow without inotify / poll interval", follow(spool, NO_INOTIFY), 0.05, 4
    else:
        print("SKIP: follow without inotify needs user namespaces")
    yield "consume | head / | cat", run("spool consume large -J | head -n 1"), run("spool consume large -J | cat"), 0.25
    yield "reject a long record / buffer it", run("spool produce long huge 2>&1 || [ $? = 5 ]"), run("sort huge"), 5
    yield ("complete 500 topics / list them", run("spool __complete prefix -d many consume ''"),
           run("spool topics list -d many"), 3)
    for command in "replay paced --speed 0.001", "consume large", "produce reported lines --report 2>/dev/null":
        yield f"SIGTERM to {command.split()[0]} / grace period", median(terminate, spool, f"spool {command}"), 1, 3
    for speed in 0.5, 1, 10:
        for to_topic in False, True:
            yield (f"replay --speed {speed}{' --to-topic' * to_topic}: error / 5 ms",
                   pace_error(spool, timestamps, speed, to_topic), 0.005, 1)
    alone = median(start_broker, spool)
    with spool.start("spool consume live -f -g g -q") as member, spool.start("spool produce live -q"):
        assert member.stdout.readline()
        yield "broker start with local clients / without", median(start_broker, spool), alone, 20
    yield ("broker stop with a follower / without", median(stop_broker, spool, "spool consume live -f -q"),
           median(stop_broker, spool, "echo"), 20)
    tail = "spool consume large -n 100000"
    local = run(tail)
    with spool.serve() as broker:
        yield "consume -n with -b / on a directory", run(tail), local, 50
        broker.send_signal(signal.SIGSTOP)
        try:
            yield "complete from a stalled broker / timeout", run("spool __complete all consume ''"), 0.3, 5
        finally:
            broker.send_signal(signal.SIGCONT)


def main():
    failed = False
    with tempfile.TemporaryDirectory(prefix="spool-bench.") as root:
        for name, seconds, reference, limit in rows(Installation(os.environ["SPOOL"], root)):
            ratio = seconds / reference
            failed |= ratio > limit
            print(f"{name:46}{seconds * 1000:9.1f} ms{ratio:8.2f}  limit {limit}{'  FAIL' * (ratio > limit)}")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
