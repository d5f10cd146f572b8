#!/usr/bin/env python3
# ctest: slow
"""--from, --until and --during. search_model.py has the seeded model."""

import os
from datetime import UTC, datetime

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

MARCH = int(datetime(2026, 3, 1, tzinfo=UTC).timestamp())
HOUR = 3600


def load(run, topic, seconds, more=""):
    run(f"produce {topic} -F '%T %v\\n' --config-topic retention.ms=-1 {more}",
        text="".join(f"{MARCH + s}000 {s}\n" for s in seconds))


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


def test_times_select_and_positions_do_not(root):
    start, end = f"@{MARCH + 10}", f"@{MARCH + 20}"
    for run in Shell(root), Shell(root, served=True):
        load(run, "t", [5, 12, 7, 25, 15, 30])
        for command in "consume t", "replay t --speed max":
            for options, want in ((f"--from {start} --until {end}", "12 15"), (f"--during {start}..{end}", "12 15"),
                                  (f"--from {start}", "12 25 15 30"), (f"--until {end}", "5 12 7 15"),
                                  (f"--until {end} --last 1", "15"), (f"--from 2 --until {end}", "7 15"),
                                  (f"--from {start} --until 4", "12 25"), (f"-o {start} --until {end}", "12 7 15"),
                                  (f"-o {start}:{end}", "12 7"), ("--from 1 --until 3", "12 7")):
                equal((command, options, run(f"{command} {options}"), run.said), (command, options, want.split(), ""))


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


if __name__ == "__main__":
    main(globals())
