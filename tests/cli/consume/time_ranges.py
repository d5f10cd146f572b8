#!/usr/bin/env python3
# ctest: slow
"""--from, --until and --during. search_model.py has the seeded model."""

import os
import time
from datetime import UTC, datetime
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, Server, equal, main
from shell import Shell, each_backend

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
                       ("today -g g", "moves with the clock"), ("today --until 1h", "together")):
        run(f"consume t --during {text}", 2)
        assert said in run.said, (text, run.said)


def test_times_select_and_positions_do_not(root):
    start, end = f"@{MARCH + 10}", f"@{MARCH + 20}"
    for run in each_backend(root):
        load(run, "t", [5, 12, 7, 25, 15, 30])
        for command in "consume t", "replay t --speed max":
            for options, want in ((f"--from {start} --until {end}", "12 15"), (f"--during {start}..{end}", "12 15"),
                                  (f"--from {start}", "12 25 15 30"), (f"--until {end}", "5 12 7 15"),
                                  (f"--until {end} --last 1", "15"), (f"--from 2 --until {end}", "7 15"),
                                  (f"--from {start} --until 4", "12 25"), (f"-o {start} --until {end}", "12 7 15"),
                                  (f"-o {start}:{end}", "12 7"), ("--from 1 --until 3", "12 7")):
                equal((command, options, run(f"{command} {options}"), run.said), (command, options, want.split(), ""))


def jobs(name):
    """Commands that keep their position, each with a function that runs it and returns its new records."""
    def printed(run, line, status=0):
        return run(line, status)

    def stored(topic):
        def new_records(run, line, status=0):
            before = len(run(f"consume {topic}", None))
            run(line, status)
            said, records = run.said, run(f"consume {topic}", None)[before:]
            run.said = said
            return records
        return new_records

    return ((f"consume t -g {name}", printed), (f"consume t --offsets-file {name}", printed),
            (f"consume t -g {name}.stage --to {name}.out", stored(f"{name}.out")),
            (f"replay t --speed max --resume {name}.state --to-topic {name}.copy", stored(f"{name}.copy")))


def test_a_job_belongs_to_its_period(root):
    period = f"--from @{MARCH + 2} --until @{MARCH + 4}"
    for run in each_backend(root):
        for seconds, want in ((1, 2, 900, 0), ["2"]), ((901, 3), ["3"]):
            load(run, "t", seconds)
            for job, records in jobs("day"):
                equal((job, records(run, f"{job} {period}"), run.said), (job, want, ""))
        for job, records in jobs("day"):
            for other in f"--from @{MARCH + 2}", f"--during @{MARCH + 2}..+3s", "":
                equal(records(run, f"{job} {other}", 4), [])
            run(f"{job} --during {run.said.split('--during ')[1].split()[0]}")
        for job, records in jobs("all"):
            equal(records(run, f"{job} --until 1"), ["1"])
            for _ in range(2):
                run(f"{job} {period}", 4)
            equal(records(run, job), ["2", "900", "0", "901", "3"])
        for job, _ in jobs("moving"):
            run(f"{job} --from @{MARCH} --until 1h", 2)
            assert "-o @TIME with --until" in run.said, run.said
            run(f"{job} --during {run.said.split('--during ')[1].split()[0]}")
        run("reset-offsets -g day -t t --to-earliest -y")
        run("consume t -g day", 4)
        equal(run(f"consume t -g day {period}"), ["2", "3"])
        run(f"replay t --verbatim --to-dir copy {period}", 2)


def test_a_single_time_skips_nothing_for_a_job(root):
    for run in each_backend(root):
        verbatim = "replay t --verbatim --to-dir copy"
        load(run, "t", [1, 20, 2])
        for job, records in jobs("pauses"):
            equal([records(run, f"{job} --until @{MARCH + 10}"), records(run, job)], [["1"], ["20", "2"]])
        for job, records in jobs("starts"):
            equal(records(run, f"{job} --from @{MARCH + 10}"), ["20", "2"])
        run(f"{verbatim} --from @{MARCH + 10}")
        load(run, "t", [3, 40])
        for job, records in jobs("starts"):
            equal(records(run, f"{job} --from @{MARCH + 30}"), ["3", "40"])
        run(f"{verbatim} --from @{MARCH + 30}")
        equal(run.said, "")
        run.where = ["-d", "copy"]
        equal(run("consume t"), ["20", "2", "3", "40"])


def test_a_resumed_replay_copies_an_added_partition_from_its_start(root):
    run, job = Shell(root), f"replay t --speed max --resume state --to-topic copy --from @{MARCH + 10}"
    load(run, "t", [1, 20])
    run(job)
    run("topics alter t -p 2")
    load(run, "t", [2], "-p 1")
    run(job)
    equal(sorted(run("consume copy")), ["2", "20"])


def test_the_saved_forms_of_a_period(root):
    """The resume file is of a job that took its two times as positions. It is at offset 2, and names no topic ID."""
    run, period = Shell(root), f"--from @{MARCH + 2} --until @{MARCH + 4}"
    load(run, "t", [1, 2, 9, 3])
    run.append("state", Path(__file__).with_suffix(".state").read_text(encoding="utf-8"))
    job = "replay t --speed max --to-topic copy --resume state"
    run(f"{job} {period}")
    equal(run("consume copy"), ["3"])
    run(job, 4)
    run.append("offsets", "# t spool.period=1772323202000:1772323204000\nt 0 2\n")
    run("consume t --offsets-file offsets", 4)
    equal(run(f"consume t --offsets-file offsets {period}"), ["3"])


def test_following(root):
    for run in each_backend(root):
        load(run, "t", [1, 20, 2, 30])
        equal(run(f"consume t -f --from @{MARCH + 10} -c 3"), ["20", "2", "30"])
        equal(run(f"consume t -f --until @{MARCH + 25}"), ["1", "20", "2"])
        equal(run(f"consume t -f --during @{MARCH + 2}..+1h"), ["20", "2", "30"])
        end = int(time.time()) + 4
        lines = (f"consume t -f --until @{end}", f"consume t -f -o @:{end}", f"consume t -f -g g --until @{end}",
                 f"replay t -f --resume state --to-topic copy --until @{end}")
        outputs = [run.start(line, f"out{n}") for n, line in enumerate(lines)]
        for follower in Server.running[-len(lines):]:
            equal(follower.wait(PATIENCE), 0)
            assert time.time() >= end
        equal([path.read_text().split() for path in outputs[:3]] + [run("consume copy")], [["1", "20", "2", "30"]] * 4)


if __name__ == "__main__":
    main(globals())
