#!/usr/bin/env python3
# ctest: slow
"""--during, its limit on a cluster, and the notice of --from and --until. search_model.py has the seeded model."""

import os
from datetime import UTC, datetime

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

MARCH = int(datetime(2026, 3, 1, tzinfo=UTC).timestamp())
HOUR = 3600


def load(run, topic, seconds, more="", width=1):
    run(f"produce {topic} -F '%T %v\\n' --config-topic retention.ms=-1 {more}",
        text="".join(f"{MARCH + s}000 {s:<{width}}\n" for s in seconds))


def test_spellings(root):
    run, os.environ["TZ"] = Shell(root), "CET-1CEST,M3.5.0,M10.5.0/3"
    load(run, "t", range(30 * 24 * HOUR, 0, -HOUR))
    for text, hours in (("2026-03-28", 24), ("2026-03-29", 23), ("2026-03-02..2026-03-04", 48), ("..2026-03-02", 22),
                        ("2026-03-31..", 3), ("'2026-03-02 14:00..16:00'", 2), ("2026-03-02T14:00Z..+3h", 3)):
        equal((text, len(run(f"consume t --during {text}")), run.said), (text, hours, ""))
    for text, said in (("1h", "'1h..'"), ("1h..2h", "is empty"), ("..", "neither"), ("x..", "'x' is not a time"),
                       ("today -f", "together"), ("today -g g", "together"), ("today --until 1h", "together")):
        run(f"consume t --during {text}", 2)
        assert said in run.said, (text, run.said)


def test_limit_on_a_cluster(root):
    run = Shell(root, served=True)
    # Each record has half a megabyte. The one of second 6 restarts the count, so that 7 is found, but not 8.
    load(run, "t", [5, *range(100, 190), 6, *range(200, 290), 7, *range(300, 450), 8], "-z none", 500_000)
    query = f"t --during @{MARCH}..+10s -F '%o\\n'"
    for command, offsets, notice in (
            ("consume", "0 91 182", True), ("consume --by-time", "0 91 182", True), ("consume --last 1", "182", True),
            ("replay --speed max", "0 91 182", True), ("replay --last 1", "182", True), ("consume -c 2", "0 91", False),
            ("consume --exact-times", "0 91 182 333", False)):
        equal((command, run(f"{command} {query}"), run.said.count("--exact-times")), (command, offsets.split(), notice))
    run(f"replay t --during @{MARCH}..+10s --speed max --to-topic copy --resume state")
    equal(len(run("consume copy -F '%o\\n'")), 4)


def test_resumed_replay_keeps_its_range(root):
    for run in Shell(root), Shell(root, served=True):
        job, during = "replay t --speed max --to-topic copy --resume state", f"--during @{MARCH + 2}..+2s"
        for seconds in (1, 2, 900), (901, 3):
            load(run, "t", seconds)
            run(f"{job} {during}")
        for other in "", f"--during @{MARCH + 2}..":
            run(f"{job} {other}", 4)
        run(f"{job} --during {run.said.split('--during ')[1].split()[0]}")
        equal(run("consume copy"), ["2", "3"])
        run(f"{job}2 --during yesterday", 2)
        run(f"{job}2 {run.said.split('use ')[1].splitlines()[0]}")


def test_positions_speak_up_on_evidence(root):
    start, end = f"@{MARCH + 1000}", f"@{MARCH + 9000}"
    for run in Shell(root), Shell(root, served=True):
        for topic, seconds, notice in (
                ("ordered", [0, 1000, 9000, 9900], False), ("jitter", [1010, 990, 5000, 9010, 8990, 9900], False),
                ("within", [5000, 2000, 9000], False), ("stray", [5000, 990, 9000], True),
                ("pooled", [*range(1000, 8000), 990, *range(8000, 9500)], True), ("missed", [9000, 9900, 8990], True)):
            load(run, topic, seconds, width=1000)
            want = run(f"consume {topic} -o {start}:{end}")
            equal(run.said, "")
            for command in "consume", "replay --speed max":
                assert run(f"{command} {topic} --from {start} --until {end}") == want
                equal((topic, command, run.said.count("--during")), (topic, command, notice))
        equal(run(f"consume missed --during {run.said.split('--during ')[1].split()[0]} -F '%o'"), ["2"])
        run(f"consume missed -g g --until {end}")
        equal(run.said, "")


if __name__ == "__main__":
    main(globals())
