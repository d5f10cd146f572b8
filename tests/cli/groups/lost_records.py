#!/usr/bin/env python3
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
        equal(run("consume t -g follower -f -c 1"), ["d"])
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
