#!/usr/bin/env python3
# ctest: seeded slow
"""Invariant: if --key-from reads a command's results, the records of a new key are in timestamp order.

SPOOL_SEED chooses the partitions and the keys.
"""

import json
import os
import random
import re

import search_path  # noqa: F401
from harness import equal, eventually, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
RECORDS = 300
REKEY = "--key-from .user"


def shells(root):
    os.environ["XDG_STATE_HOME"] = root
    return Shell(root), Shell(root, served=True)


def load(run, topic):
    rng = random.Random(SEED)
    run(f"topics create {topic} -p 4")
    run(f"produce {topic} -J", text="".join(
        json.dumps({"partition": rng.randrange(4), "timestamp": 1772323200000 + n * 1000, "key": str(n),
                    "value": json.dumps({"n": n, "user": rng.randrange(5)})}) + "\n" for n in range(RECORDS)))


def expect_order(run, topic, what, missing=()):
    wanted = [n for n in range(RECORDS) if n not in missing]
    eventually(what, lambda: len(run(f"consume {topic}", None)) >= len(wanted))
    got = [json.loads(line) for line in run(f"consume {topic}")]
    equal((SEED, what, sorted(r["n"] for r in got)), (SEED, what, wanted))
    for user in range(5):
        own = [r["n"] for r in got if r["user"] == user]
        equal((SEED, what, own), (SEED, what, sorted(own)))


def test_pipe_and_stream_get_their_backlog_by_time(root):
    for run in shells(root):
        load(run, "in")
        # The last two commands end or fail once, so that records are read again.
        for n, (program, missing) in enumerate((
                ("--pipe cat", ()), ("--stream --exec cat", ()), ("--stream --exec cat -j 3", ()),
                ("--stream --tagged --exec cat -j 3", ()), ("--stream --exec 'head -n 70'", ()),
                ("""--stream --exec "sed -u '/: 1[05]0,/Q1'" --dead-letter dead --retries 1 --retry-delay 20ms""",
                 (100, 150)))):
            for m, job in enumerate(("consume in -g @ --to @", "replay in --speed max --to-topic @ --resume @")):
                for follow in "", "-f":
                    name = f"out{n}{m}{follow}"
                    run(f"topics create {name} -c retention.ms=-1")
                    line = f"{job.replace('@', name)} {REKEY} {program}"
                    if follow:
                        run.start(f"{line.replace('--speed max', '')} -f --timeout 10s", f"{name}.log")
                    else:
                        run(line)
                    expect_order(run, name, line + follow, missing)


def test_a_pipe_has_one_ordered_run_for_each_target(root):
    run = Shell(root)
    load(run, "a")
    load(run, "b")
    for name, pace in ("once", "--speed max"), ("followed", "-f --timeout 2s"):
        run(f"replay a b --to-dir {name} {pace} {REKEY} --pipe 'echo >>{name}.runs; cat'", None)
        equal((run.folder / f"{name}.runs").read_text(), "\n\n")
        run.where = ["-d", name]
        for topic in "a", "b":
            expect_order(run, topic, name)
        run.where = ["-d", "log"]


def test_other_commands_need_a_second_stage(root):
    for run in shells(root):
        load(run, "in")
        for n, program in enumerate(("--exec cat", "--exec cat --batch 50 -J")):
            run(f"topics create out{n} -c cleanup.policy=compact -c min.compaction.lag.ms={10**13}")
            run(f"replay in --speed max --to-topic out{n} {REKEY} {program}", 2)
            run(f"consume in -g g{n} --to out{n} {REKEY} {program}", 2)
            equal("keep their timestamps, with -J" in run.said, "--batch" in program)
            create, second = re.findall(r": spool (.*) -[bd] \S+$", run.said, re.MULTILINE)
            assert " -p 4" in create, create
            run(create + " -c retention.ms=-1")
            run(f"consume in -g g{n} --to out{n}.unkeyed {program}")
            run(second)
            expect_order(run, f"out{n}", program)
        run(f"consume in -p 0 -c 1 -g single --to out0 {REKEY} --exec cat")
        begun = f"consume in -c 1 -g begun --to plain {REKEY} --exec cat"
        run(begun)
        run("topics alter plain -c cleanup.policy=compact -y")
        run(begun)


if __name__ == "__main__":
    main(globals())
