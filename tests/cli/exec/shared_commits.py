#!/usr/bin/env python3
# ctest: slow
"""Files under --jq and dead letters in a backlog share transactions. Files under --exec do not."""

import gzip
import json

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

LOAD = "produce t '*.json' --resume state --transaction"


def transactions(run, topic):
    """Each marker takes an offset."""
    offsets = run(rf"consume {topic} -F '%o\n'")
    return int(offsets[-1]) + 2 - len(offsets)


def write_files(run, bad=()):
    """Returns the lines of the good files."""
    good = []
    for n in range(60):
        lines = [str(2 * n), '"bad"' if n in bad else str(2 * n + 1)]
        run.append(f"{n:02}.json", "".join(line + "\n" for line in lines))
        good += [] if n in bad else lines
    return good


def test_files_share_a_transaction_under_jq(root):
    for run in each_backend(root):
        good = write_files(run)
        run(f"{LOAD} --jq '. + 0'")
        equal(run("consume t"), good)
        assert transactions(run, "t") < 30


def test_bad_files_leave_the_others_whole(root):
    for run in each_backend(root):
        good = write_files(run, bad=(20, 21, 45))
        for _ in range(2):
            run(f"{LOAD} --jq '. + 0'", 5)
            equal([n for n in range(60) if f"{n:02}.json" in run.said], [20, 21, 45])
            equal(run("consume t"), good)


def test_a_restart_counts_the_other_files_once(root):
    run = Shell(root)
    good = write_files(run)
    run.append("05.json", '"bad"\n')
    (run.folder / "20a.json").write_bytes(gzip.compress(b"1\n")[:-12])
    for n, how in enumerate(("--dead-letter dead", "--on-bad skip")):
        run(f"produce t{n} '*.json' --resume state{n} --transaction --summary {how} "
            "--grep '^[^3]' --jq 'select(. % 10 != 0)'", 5)
        kept = [line for line in good if line[0] != "3" and line[-1] != "0"]
        counts = json.loads(run.said.splitlines()[-1])
        equal([counts[name] for name in ("read", "written", "processed", "filtered")],
              [len(good) + 1, len(kept), len(kept), len(good) - len(kept)])
        equal((counts["dead_lettered"] + counts["skipped"], run(f"consume t{n}")), (1, kept))


def test_a_bad_file_repeats_no_side_effect(root):
    run = Shell(root)
    good = write_files(run, bad=(20,))
    run(f"{LOAD} --exec 'tee -a calls | grep -v bad'", 1)
    equal(run("consume t"), good)
    equal((run.folder / "calls").read_text().split(), [*good[:40], "40", '"bad"', *good[40:]])


def test_dead_letters_share_commits_in_a_backlog(root):
    jobs = [str(n) for n in range(200)]
    for run in each_backend(root):
        run("produce t", text="\n".join(jobs))
        run("consume t -g g --dead-letter dead --exec false")
        equal(run("consume dead"), jobs)
        assert transactions(run, "dead") < 100


if __name__ == "__main__":
    main(globals())
