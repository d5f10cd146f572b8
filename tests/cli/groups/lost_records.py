#!/usr/bin/env python3
# ctest: slow
"""Records that were deleted unread fail the one run that finds them, after it has done its work."""

import os

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

JOBS = ("consume t -g print", "consume t -g program --exec cat", "consume t -g stage --to out",
        "consume t --offsets-file offsets", "replay t --speed max --resume state --to-topic copy")


def both(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    return Shell(root), Shell(root, served=True)


def test_a_loss_counts_only_within_the_range(root):
    for run in both(root):
        run("produce t", text="".join(f"{n}\n" for n in range(10)))
        for job in JOBS:
            run(f"{job} -o 0:3")
        counted = "replay t --to-topic counted --resume counted -c 3"
        run(counted)
        run("topics trim t -o 6 -y")
        for job in *(f"{job} -o 0:3" for job in JOBS), "consume t -g print -o 0:3 --reset error", counted:
            equal((job, run(job), run.said), (job, [], ""))
        for end, lost in (4, "3 to 3"), (8, "4 to 5"):
            for job in JOBS:
                run(f"{job} -o 0:{end}", 1)
                assert f"offsets {lost} were deleted" in run.said, run.said
        for topic in "out", "copy":
            equal(run(f"consume {topic}"), list("01267"))


def test_a_count_commits_past_markers(root):
    for run in both(root):
        for text in "a\nb\n", "c\n":
            run("produce t --transaction", text=text)
        for job in JOBS:
            run(f"{job} -c 2")
        run("topics trim t -o 3 -y")
        for job in JOBS:
            equal((job, run(f"{job} -c 3"), run.said), (job, [] if "--to" in job else ["c"], ""))
        # A gap of one offset is a loss if it had a record.
        run("produce t", text="d\n")
        run("topics trim t -o end -y")
        run(JOBS[0], 1)


def test_a_replay_that_ends_before_its_position_has_nothing_to_do(root):
    for run in both(root):
        run("produce t --timestamp-from .", text="".join(f"{1577836800000 + i * 3600000}\n" for i in range(6)))
        job = "replay t --to-topic copy --resume state"
        run(job)
        for end in "--until 2", "-o 1:3", "--until 2020-01-01T02:00Z", "-f --until 2", "":
            run(f"{job} {end}")
            equal((end, run.said, len(run("consume copy"))), (end, "", 6))


def test_a_loss_fails_once(root):
    for run in both(root):
        run("produce t --partitions 2 -p 0 --value a")
        for job in *JOBS, "consume t -g follower":
            run(job)
        equal(run("groups export print"), ["t,0,1", "t,1,0"])
        # The first loss has no record after it, and is in a partition that no job has read.
        for lost, kept in ("b\n", []), ("c\n", ["d"]):
            run("produce t -p 1", text=lost)
            run("topics trim t -p 1 -o end -y")
            run("produce t -p 1", text="".join(kept))
            for look in "--peek", "--commit never":
                equal(run(f"consume t -g print {look}"), kept)
            for job in JOBS:
                equal(run(job, 1), [] if "--to" in job else kept)
                assert "deleted" in run.said, run.said
                equal((run(job), run.said), ([], ""))
        for topic in "out", "copy":
            equal(sorted(run(f"consume {topic}")), ["a", "d"])
        equal(run("consume t -g follower -f -c 1", 1), ["d"])
        equal(run("consume t -g new -p 1 -o 0"), ["d"])


def test_a_failed_first_run_commits_its_starts(root):
    for run in both(root):
        run("produce t --partitions 2 -p 0 --value a")
        run("consume t -g g --exec false", 1)
        equal(run("groups export g"), ["t,0,0", "t,1,0"])


def test_a_first_run_on_an_empty_topic_commits_its_start(root):
    for run in both(root):
        run("topics create t")
        run("consume t -g g")
        run("produce t --value a")
        run("topics trim t -o end -y")
        run("consume t -g g", 1)


if __name__ == "__main__":
    main(globals())
