#!/usr/bin/env python3
# ctest: slow seeded
"""--key-from never leaves a deleted row in a compacted target with status 0."""

import itertools
import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ROWS = '1:{"id":1,"mail":"a@x","eu":true}\n2:{"id":2,"mail":"b@x","eu":true}\n'
MISSES = "may not delete its row"
KEYLESS = "a tombstone has no value"
numbers = itertools.count()


def new_jobs(run, source="in"):
    """Yields a compacted target, and the start of a command that fills it: first by consume, then by replay."""
    for job in "consume {0} -g {1} --to {1}", "replay {0} --speed max --resume {1}.state --to-topic {1}":
        target = f"out{next(numbers)}"
        run(f"topics create {target} -p 2 -c cleanup.policy=compact")
        yield target, job.format(source, target)


def ids(run, topic):
    return sorted(map(int, run(f"consume {topic} --last-per-key --jq .id")))


def test_where_drops_no_tombstone(root):
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS + "1:\n")
    for program in "--key-from .id", "--key-from .id --exec cat", "-J --jq '{key: .id | tostring, value: .}'":
        for _, job in new_jobs(run):
            run(f"{job} --where .eu {program}", 5)
            assert KEYLESS in run.said, run.said
        for target, job in new_jobs(run):
            run(f"{job} --where '.eu and $value != null' {program}")
            equal((run.said, ids(run, target)), ("", [1, 2]))
    run("consume in -g log --to log --where .eu --key-from .id")
    equal((run.said, len(run("consume log"))), ("", 2))


def test_a_mismatch_of_an_earlier_run_counts(root):
    for run in each_backend(root):
        run("produce in -K: -Z --partitions 3", text=ROWS)
        jobs = [(target, f"{job} --key-from '.mail // $key' {program}")
                for program in ("", "-J --stream --exec cat") for target, job in new_jobs(run)]
        for _, job in jobs:
            run(job)
            equal(run.said, "")
        run("produce in -K: -Z", text="1:\n")
        for target, job in jobs:
            run(job, 5)
            assert MISSES in run.said, run.said
            run(f"{job} --dead-letter {target}.dead")
            equal(run(rf"consume {target}.dead -F '%k %V\n'"), ["1 -1"])


def test_each_kind_of_program(root):
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS + "1:\n")
    for program in ("--jq .", "-J --jq '{value: .}'", "-j 4 --exec cat", "--where .eu --exec cat", "-J --pipe cat",
                    "-J --batch 9 --exec cat", "-J --stream --exec cat"):
        target, job = next(new_jobs(run))
        run(f"{job} --key-from '.mail // $key' {program}", 5)
        assert MISSES in run.said, (program, run.said)
        target, job = next(new_jobs(run))
        run(f"{job} --key-from '.id // $key' {program}")
        equal((program, run.said, ids(run, target)), (program, "", [2]))


def test_skipped_tombstones_are_counted(root):
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS + "1:\n")
    for key in ".mail", ".mail // $key":
        _, job = next(new_jobs(run))
        run(f"{job} --key-from '{key}' --where .eu --on-bad skip --summary")
        equal((key, json.loads(run.said.splitlines()[-1])["skipped"]), (key, 1))


def test_a_fallback_that_is_added_later(root):
    """The error for a tombstone without a key suggests one, which is right only for some fields."""
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS + "1:\n")
    run("produce objects -K '|' -Z", text='{"id":1}|{"id":1}\n{"id":2}|{"id":2}\n{"id":1}|\n')
    for source, field, fallback, status in (("in", ".id", "$key", 0), ("in", ".mail", "$key", 5),
                                            ("objects", ".id", "($key | fromjson | .id)", 0)):
        for target, job in new_jobs(run, source):
            run(f"{job} --key-from {field}", 5)
            if job.startswith("consume"):
                run(f"reset-offsets -g {target} --all-topics --to-current --execute")
            run(f"{job} --key-from '{field} // {fallback}'", status)
            equal((job, field, MISSES in run.said, ids(run, target)),
                  (job, field, status != 0, [1, 2] if status else [2]))


def test_the_saved_words(root):
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS)
    for key, word in (".mail", "old"), (".mail // $key", "tombstone"):
        (group, stage), (target, replay) = new_jobs(run)
        run(f"{stage} --key-from '{key}'")
        run(f"{replay} --key-from '{key}'")
        assert f"note other-keys {target} {word}\n" in (run.folder / f"{target}.state").read_text()
        commits = b"".join(path.read_bytes() for path in run.folder.glob("log/__consumer_offsets-*/*.log"))
        assert f" spool.other-keys={word} ".encode() in commits, group


def test_a_backup_keeps_the_mismatch_and_a_rebuild_clears_it(root):
    run = Shell(root)
    run("produce in -K: -Z", text=ROWS)
    target, job = next(new_jobs(run))
    run(f"{job} --key-from '.mail // $key'")
    run("topics backup saved")
    os.rename(run.folder / "log", run.folder / "lost")
    run("topics restore saved")
    run("produce in -K: -Z", text="1:\n")
    run(f"{job} --key-from '.mail // $key'", 5)
    run(run.said.split("plan a rebuild; run: spool ")[1].splitlines()[0].removesuffix(" -d log") + " --execute")
    run(f"{job} --key-from '$key'")
    equal(ids(run, target), [2])


def test_a_job_that_succeeds_has_no_deleted_row(root):
    """Invariant: after each run with status 0, the target has exactly the rows of the source."""
    rng = random.Random(SEED)
    run = Shell(root)
    for trial in range(4):
        source, rows = f"in{trial}", set()
        run(f"topics create {source} -p 3")
        jobs = dict(new_jobs(run, source))
        # In half of the trials, some rows have a name that differs from their key.
        names = [f"x{n}" if trial % 2 and rng.random() < 0.5 else str(n) for n in range(6)]
        for _ in range(4):
            text = ""
            for n in rng.choices(range(6), k=4):
                text += f"{n}:\n" if n in rows else f"{n}:{json.dumps({'id': n, 'name': names[n]})}\n"
                rows ^= {n}
            run(f"produce {source} -K: -Z", text=text)
            for target, job in jobs.items():
                run(f"{job} --key-from '.name // $key' --where '.id >= 0'", None if trial % 2 else 0)
                assert MISSES in run.said or (run.said, ids(run, target)) == ("", sorted(rows)), (SEED, job, run.said)


if __name__ == "__main__":
    main(globals())
