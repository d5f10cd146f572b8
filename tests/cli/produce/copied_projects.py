#!/usr/bin/env python3
"""A copy of a project with its own log directory is a job of its own, and never disturbs the original."""

import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell


def project(root, name, original=None):
    Path(root, name).mkdir()
    run = Shell(Path(root, name))
    if original:
        shutil.copytree(original.folder, run.folder, symlinks=True, dirs_exist_ok=True)
    return run


def test_both_continue_in_their_own_files(root):
    jobs = "produce t 'app.log*' --resume jobs/load", "replay t --to-topic copy --resume jobs/copy"
    live = project(root, "live")
    (live.folder / "jobs").mkdir()
    live.append("app.log.1", "1\n")
    live.append("app.log", "2\n")
    for job in jobs:
        live(job)
    staging = project(root, "staging", live)
    for line in "34":
        for run, mark in (staging, "s"), (live, "l"):
            run.append("app.log", f"{mark}{line}\n")
            for job in jobs:
                run(job)
                # The copy says once that it skips the stored text of its files.
                assert "warning" not in run.said if (mark, line) == ("s", "3") else not run.said, run.said
    equal(staging("consume copy"), ["1", "2", "s3", "s4"])
    equal(live("consume copy"), ["1", "2", "l3", "l4"])


def test_a_copy_is_refused_for_the_directory_of_the_original(root):
    live = project(root, "live")
    live.append("in", "1\n")
    job = "produce t in --resume state"
    live(job)
    staging = project(root, "staging", live)
    staging.append("in", "2\n")
    before = sorted(staging.folder.iterdir())
    for directory in live.folder / "log", Path(root, "moved"):
        (live.folder / "log").rename(directory)
        live.where = staging.where = ["-d", str(directory)]
        live(job)
        staging(job, 4)
        assert f"run it in {live.folder}\n" in staging.said and "use --resume" not in staging.said, staging.said
        equal(sorted(staging.folder.iterdir()), before)
    equal(live("consume t"), ["1"])


def test_after_takes_only_the_files_of_the_copy(root):
    live = project(root, "live")
    Path(root, "shared").mkdir()
    (live.folder / "link").symlink_to(Path(root, "shared"))
    (live.folder / "inbox").mkdir()
    job = "produce t '{}/*' --settle 0s --after delete --resume state"
    live.append("inbox/a", "1\n")
    live(job.format("inbox"))
    for name in "inbox/b", "link/c":
        live.append(name, "2\n")
    staging = project(root, "staging", live)
    for folder in "link", f"{root}/shared", live.folder / "inbox":
        staging(job.format(folder), 4)
        assert "--after would take" in staging.said, staging.said
    staging(job.format("inbox"))
    equal((staging.said, staging("consume t")), ("", ["1", "2"]))
    equal([(run.folder / name).exists() for run in (live, staging) for name in ("inbox/b", "link/c")],
          [True, True, False, True])


if __name__ == "__main__":
    main(globals())
