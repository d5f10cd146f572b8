#!/usr/bin/env python3
# ctest: threads slow
"""A stored --jq gives the same records, messages and counts on eight threads as on one."""

import json
import os
import random
import shlex
import shutil
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
COUNT = 5000  # the first 1,000 stay on one thread
FRAMING = "-K '|' -Z -H h=1 --timestamp 1767225600"
JOBS = {"produce": f"produce out in {FRAMING}", "resume": f"produce out in {FRAMING} --resume state",
        "consume": "consume in -g g --to out", "replay": "replay in --speed max --to-topic out --resume state"}
PROGRAM = "--jq '.pad as $pad | .items[] | {n: (. + 1), key: $key, pad: $pad}'"
FAILS_LATE = '{"items":[1,"x"]}'
SEVERAL = "--jq '. as $n | range($n % 3) | [$n, .]'"


def prepare(root, special, partitions=1):
    """Writes the file and the topic "in". `special` replaces values, by their numbers."""
    rand, run = random.Random(SEED), Shell(root)
    values = ["" if rand.random() < 0.02 else json.dumps({"items": [n] * rand.randrange(4), "pad": "x" * (n % 90)})
              for n in range(COUNT)]
    run.append("in", "".join(f"k{n}|{special.get(n, value)}\n" for n, value in enumerate(values)))
    run(f"topics create in out dlq -p {partitions} -c retention.ms=-1")
    run(f"produce in in {FRAMING}")
    return run


def outcomes(run, cores, job, program, steps):
    """Runs the steps in a copy of the folder, which has the same path each time."""
    os.environ["SPOOL_TEST_CORES"] = str(cores)
    original, seen = run.folder, []
    run.folder = shutil.copytree(original, original.with_name("copy"))
    for options, status in steps:
        run(f"{job} {program} {options} --summary", status)
        *messages, last = run.said.splitlines()
        seen += [*messages, json.loads(last)]
        for topic in "out", "dlq":
            # Offsets depend on the number of commits.
            seen += sorted(run(rf"consume {topic} -F '%p %k %V %v %h{' %T' * (topic == 'out')}\n'"), key=lambda r: r[0])
    shutil.rmtree(run.folder)
    run.folder = original
    return seen


def compare(run, *steps, jobs=JOBS, program=PROGRAM):
    """Each step has options and the status that they must give. It continues the previous one.

    A job is a name in JOBS, or a command."""
    for name in jobs:
        one, eight = (outcomes(run, cores, JOBS.get(name, name), program, steps) for cores in (1, 8))
        assert len(one) > 2000, (name, one[:5])
        for want, got in zip(one, eight, strict=True):
            assert got == want, f"{name} {steps}: wanted {want!r:.500}, got {got!r:.500}"


def test_results_and_tombstones(root):
    large_record = json.dumps({"items": [1], "pad": "x" * 70000})
    large_results = json.dumps({"items": list(range(400)), "pad": "x" * 1000})
    compare(prepare(root, {2000: large_record, 3000: large_results}, partitions=3), ("", 0))


def test_a_failure_stops_at_its_record(root):
    run = prepare(root, {2500: FAILS_LATE, 2503: "not JSON", COUNT - 1: FAILS_LATE})
    compare(run, ("", 5), ("--dead-letter dlq", 0))


def test_a_failure_of_the_last_record(root):
    run = prepare(root, {COUNT - 1: FAILS_LATE})
    compare(run, ("", 5), jobs=["resume", "consume", "replay"])
    compare(run, ("", 5), ("-c 4000", 0), jobs=["produce"])  # the first step stores nothing


def test_dead_letters_and_skipped_records(root):
    rand = random.Random(SEED)
    run = prepare(root, {n: rand.choice([FAILS_LATE, "not JSON", "7"]) for n in rand.sample(range(COUNT), 8)})
    compare(run, ("--dead-letter dlq", 0))
    compare(run, ("--on-bad skip", 0))


def test_max_failures(root):
    run = prepare(root, dict.fromkeys([1500, 1501, 3000, 3001, 3002], FAILS_LATE))
    compare(run, ("--dead-letter dlq --max-failures 3", 1), ("--dead-letter dlq --max-failures 4", 0))


def test_a_count_ends_before_a_failure(root):
    run = prepare(root, {2345: FAILS_LATE, 3500: FAILS_LATE})
    compare(run, ("-c 2345", 0), ("-c 2000 --dead-letter dlq", 0), jobs=["consume"])
    compare(run, ("-c 2345", 0), ("-c 2400", 5), jobs=["replay in --speed max --to-topic out"])


def test_a_filter_before_a_failure(root):
    compare(prepare(root, {3000: FAILS_LATE}), ("--where '.items | length > 1'", 5), jobs=["consume", "replay"])


def test_a_filter_on_the_threads(root):
    where = "--where '.items | length > 1'"
    run = prepare(root, {2500: "not JSON", 2501: FAILS_LATE, 4000: "7", COUNT - 1: "not JSON"}, partitions=2)
    compare(run, (where, 5), (f"{where} --dead-letter dlq --max-failures 2", 0), jobs=["consume"])
    compare(run, (f"{where} --on-bad skip", 0), (where, 0), jobs=["consume"])


def follow(run, job):
    argv = [SPOOL, *run.where, *shlex.split(f"{job} {SEVERAL} -f -q --linger 0")]
    Server.running.append(subprocess.Popen(argv, cwd=run.folder, env=os.environ | {"SPOOL_TEST_CORES": "8"}))
    return Server.running[-1]


def numbers(turn):
    """They give as many results. The blanks spread them over several batches and commits."""
    return "".join(f"{n:<200}\n" for n in range(turn * 9000, (turn + 1) * 9000))


def results(values):
    return [f"[{n},{i}]" for n in map(int, values) for i in range(n % 3)]


def test_kills_leave_each_result_once(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        jobs = {"p": "produce p in --resume p.state", "r": "replay in --speed max --to-topic r --resume r.state"}
        # A killed member of a cluster's group would hold its partitions until its session ends.
        if "-d" in run.where:
            jobs["c"] = "consume in -g g --to c"
        run("topics create p r c")
        for turn in range(3):
            run.append("in", numbers(turn))
            run("produce in", text=numbers(turn))
            for target, job in jobs.items():
                child = follow(run, job)
                line = turn * 9000 + rand.randrange(1000, 6000)
                run(f"consume {target} -f -c {line} --timeout {PATIENCE}s --isolation-level read_uncommitted")
                child.kill()
                equal(child.wait(), -9)
        for target, job in jobs.items():
            run(f"{job} {SEVERAL}")
            assert run(f"consume {target}") == results(range(27000)), (target, run.where)


def rebalance(run, job):
    turns = iter(range(10**6))

    def feed_until(members):
        def balanced():
            run("produce in --key-from .", text=numbers(next(turns)))
            owners = {row["consumer_id"] for row in json.loads("".join(run("groups describe g -J")))}
            return len(owners) == members and None not in owners
        eventually(f"{members} members with partitions", balanced)

    run("topics create in out -p 4")
    run("produce in --key-from .", text=numbers(next(turns)))
    run(f"{job} {SEVERAL} -c 1")
    first = follow(run, job)
    feed_until(1)
    second = follow(run, job)
    feed_until(2)
    first.terminate()
    feed_until(1)
    second.terminate()
    equal([first.wait(PATIENCE), second.wait(PATIENCE)], [-15, -15])
    run(f"{job} {SEVERAL}")
    for partition in range(4):
        assert run(f"consume out -p {partition}") == results(run(f"consume in -p {partition}")), partition


def test_rebalances_leave_each_result_once(root):
    rebalance(Shell(root), JOBS["consume"])
    rebalance(Shell(root, True), JOBS["consume"] + " -X heartbeat.interval.ms=100")


if __name__ == "__main__":
    main(globals())
