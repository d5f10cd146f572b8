#!/usr/bin/env python3
# ctest: threads slow
"""What the next owner of a queue's partition inherits, after a rebalance or a kill."""

import os
import signal
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main
from shell import Shell, each_backend

SLOWS_DOWN = "one job at a time"
GATED_JOB = 'cat >>$WORKER.jobs; until [ -e $WORKER.go ]; do sleep 0.05; done; exit 75'
# The first job of each partition holds up the commit of the others.
RETRIED_JOB = '[ $SPOOL_OFFSET != 0 ] || [ -e $WORKER.go ] || exit 75; cat >>$WORKER.jobs'


class Worker:
    def __init__(self, run, name, job, more="", machine="one"):
        self.run, self.name = run, name
        os.environ.update(WORKER=name, XDG_STATE_HOME=str(run.folder / machine))
        run.append(f"{name}.jobs", "")
        more += " -X heartbeat.interval.ms=100" * (run.where[0] == "-b")
        line = f"consume t -f -g g -j 4 --retry-on 75 --retry-delay 1h --exec '{job}' {more}"
        self.said = run.start(line, f"{name}.said").read_text
        self.process = Server.running[-1]

    def jobs(self):
        return len((self.run.folder / f"{self.name}.jobs").read_text().split())

    def await_jobs(self, count):
        eventually(f"{count} jobs of {self.name}", lambda: self.jobs() >= count)

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        self.process.wait(PATIENCE)


def queue(run, partitions=2):
    for partition in range(partitions):
        run(f"produce t --partitions {partitions} -p {partition}", text="1\n2\n3\n4\n")
    return run


def test_handover_is_no_crash(root):
    for run in map(queue, each_backend(root)):
        previous = None
        for name in "abcd":
            worker = Worker(run, name, GATED_JOB, "--dead-letter dead")
            worker.await_jobs(4)
            run.append(f"{name}.go", "")
            if previous:
                previous.end()
                assert SLOWS_DOWN not in previous.said(), previous.said()
            previous = worker


def test_handover_does_not_add_to_a_kill(root):
    run = queue(Shell(root))
    for name in "abc":
        worker = Worker(run, name, GATED_JOB, "--dead-letter dead -j 8")
        worker.await_jobs(4 if name == "c" else 8)
        run.append(f"{name}.go", "")
        if name == "a":
            worker.end(signal.SIGKILL)


def test_second_kill_slows_down(root):
    run = queue(Shell(root), partitions=1)
    for name, jobs in ("a", 4), ("b", 4), ("c", 1):
        worker = Worker(run, name, GATED_JOB, "--dead-letter dead")
        worker.await_jobs(jobs)
        worker.end(signal.SIGKILL)
        equal((worker.jobs(), SLOWS_DOWN in worker.said()), (jobs, jobs == 1))


def test_fatal_record_becomes_a_dead_letter(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root):
        queue(run, partitions=1)
        line = [SPOOL, *run.where, "consume", "t", "-g", "g", "-j", "4", "--to", "out", "--dead-letter", "dead",
                "--exec", "read n; [ $n != 3 ] || { kill -9 $PPID; exit 1; }; echo $n",
                *["-Xgroup.instance.id=one"] * run.remote]
        for _ in range(15):
            done = subprocess.run(line, cwd=run.folder, capture_output=True, timeout=PATIENCE, check=False)
            if done.returncode != -signal.SIGKILL:
                break
        assert done.returncode == 0, done
        equal((run("consume out"), run("consume dead")), (["1", "2", "4"], ["3"]))


def hand_over_finished_jobs(root, machine):
    run = queue(Shell(root, served=True))
    first = Worker(run, "a", RETRIED_JOB)
    first.await_jobs(6)
    run.append("b.go", "")
    second = Worker(run, "b", RETRIED_JOB, machine=machine)
    eventually("a finished partition", lambda: any(line.endswith(",4") for line in run("groups export g")))
    return first, second


def test_finished_jobs_stay_on_their_machine(root):
    first, second = hand_over_finished_jobs(root, "two")
    eventually("the warning", lambda: "another member without 3 finished jobs" in first.said())
    first.end()
    equal(["warning" in line for line in first.said().splitlines() if "another member" in line], [True])
    assert "3 finished jobs will run again if" in first.said() and second.jobs() >= 4, first.said()


def test_finished_jobs_are_taken_over(root):
    first, second = hand_over_finished_jobs(root, "one")
    equal(second.jobs(), 1)
    first.end()
    assert "another member" not in first.said() and "3 finished jobs will run again if" in first.said(), first.said()


if __name__ == "__main__":
    main(globals())
