#!/usr/bin/env python3
# ctest: slow
"""The folder of --to-file beside other processes: its lock, files that disappear, and a stop on a slow disk."""

import fcntl
import os
import shlex
import signal
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main
from shell import Shell

JOB = r"consume t -g t --to-file 'out/\(.)/n'"


def feed(run, numbers):
    run("produce t", text="".join(f"{n}\n" for n in numbers))


def stored(run):
    return sorted(int(n) for path in run.folder.glob("out/*/n.*") for n in path.read_text().split())


def staged(run):
    return sorted(run.folder.glob("out/.spool-files/*-*"))


def start_traced(run, *options):
    """Only the main thread, which writes the files, is traced. With -D, the process is that of spool."""
    job = subprocess.Popen(["strace", "-Do", run.folder / "trace", *options, SPOOL, *run.where, *shlex.split(JOB)],
                           cwd=run.folder, stderr=subprocess.PIPE, text=True,
                           env=os.environ | {"ASAN_OPTIONS": "detect_leaks=0"})
    Server.running.append(job)
    return job


def traced(run):
    return "".join(path.read_text() for path in run.folder.glob("trace"))


def test_lock_is_on_a_file(root):
    run = Shell(root)
    feed(run, [1])
    run(JOB)
    feed(run, [2])
    with open(run.folder / "out/.spool-files/lock", "wb") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        job = start_traced(run, "-Ze", "trace=fcntl")
        eventually("a refused lock", lambda: "EAGAIN" in traced(run))
        equal(stored(run), [1])
    equal((job.wait(PATIENCE), stored(run)), (0, [1, 2]))


def test_staged_file_disappears(root):
    """The job is paused before its commit, just after it, and once its first file is visible."""
    for index, (call, nth, is_lost) in enumerate((("/^mkdir", 1, False), ("/^rename", 1, False),
                                                  ("/^rename", 2, True))):
        (folder := Path(root, str(index))).mkdir()
        run = Shell(folder)
        feed(run, [0])
        run(JOB)
        feed(run, [1, 2, 3])
        job = start_traced(run, "-e", f"inject={call}:signal=STOP:when={nth}")
        eventually("the pause", lambda run=run: "stopped by" in traced(run))
        staged(run)[-1].unlink()
        job.send_signal(signal.SIGCONT)
        said = job.communicate(timeout=PATIENCE)[1]
        assert job.returncode == 1 and "has disappeared" in said, said
        equal("are missing" in said, is_lost)
        run(JOB)
        equal(stored(run), [0, 1, 2] if is_lost else [0, 1, 2, 3])


def test_stop_does_not_wait_for_all_files(root):
    """Each call takes 200 ms, so a whole commit would take over a minute."""
    for calls, has_begun in ("fdatasync", staged), ("/^rename", stored):
        (folder := Path(root, has_begun.__name__)).mkdir()
        run = Shell(folder)
        feed(run, range(400))
        job = start_traced(run, "-e", f"trace={calls}", "-e", f"inject={calls}:delay_exit=200000")
        eventually("the first file", lambda run=run, has_begun=has_begun: has_begun(run))
        job.terminate()
        equal((job.communicate(timeout=PATIENCE)[1], job.returncode), ("", -signal.SIGTERM))
        assert len(stored(run)) < 400
        run(JOB)
        equal((stored(run), staged(run), run.said), (list(range(400)), [], ""))


if __name__ == "__main__":
    main(globals())
