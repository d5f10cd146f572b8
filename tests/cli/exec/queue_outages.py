#!/usr/bin/env python3
# ctest: slow
"""Every good job of a queue runs once its service is back, whatever bad jobs, outages and restarts came before."""

import os
import random
import signal

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
CALL = ('read n kind; echo $n >>tried; [ $kind != slow ] || sleep 0.1; '
        '[ $kind = good ] && [ ! -e down ] || exit 75; echo $n >>done')


class Queue:
    """Its bad jobs are retried for ever."""

    def __init__(self, root, partitions, delay):
        os.mkdir(root)
        self.run, self.jobs, self.good, self.delay = Shell(root), 0, set(), delay
        self.run(f"topics create t -p {partitions}")
        self.run.append("tried", "")
        self.run.append("done", "")
        self.start()

    def start(self):
        self.said = self.run.start(f"consume t -g g -f -j 2 --retry-on 75 --retry-delay {self.delay} --exec '{CALL}'",
                                   "said")
        self.worker = Server.running[-1]

    def stop(self, how=signal.SIGTERM):
        self.worker.send_signal(how)
        self.worker.wait()

    def load(self, kinds):
        jobs = list(enumerate(kinds, self.jobs))
        self.jobs += len(jobs)
        self.good |= {str(n) for n, kind in jobs if kind == "good"}
        self.run("produce t --partitioner rr", text="".join(f"{n} {kind}\n" for n, kind in jobs))

    def lines(self, name):
        return (self.run.folder / name).read_text().split()

    def await_good_jobs(self):
        eventually(f"the good jobs of seed {SEED}", lambda: self.good <= set(self.lines("done")))


def test_a_restart_is_no_outage(root):
    queue = Queue(f"{root}/q", 1, "1h")
    queue.load((["bad"] + ["good"] * 5) * 10)
    queue.await_good_jobs()
    queue.stop()
    queue.start()
    queue.load(["good"] * 5)
    queue.await_good_jobs()
    assert "outage" not in queue.said.read_text()


def test_a_row_of_bad_jobs_is_passed(root):
    queue = Queue(f"{root}/q", 1, "5ms")
    queue.load(["bad"] * 10)
    eventually("the trials", lambda: len(set(queue.lines("tried"))) == 10)
    queue.load(["bad", "good"])
    queue.await_good_jobs()
    equal(queue.said.read_text().count("assuming an outage"), 1)


def test_retries_that_are_always_due_take_turns_with_new_jobs(root):
    """A slow job fails after longer than its longest retry delay, so some retry could always run."""
    for partitions in 1, 9:
        queue = Queue(f"{root}/{partitions}", partitions, "1ms")
        queue.load(["slow", "good"] * 8)
        queue.await_good_jobs()
        queue.load(["good"] * 4)
        queue.await_good_jobs()
        queue.stop()


def test_any_history(root):
    rand = random.Random(SEED)
    for partitions in 1, rand.randint(2, 6), rand.randint(7, 24):
        queue = Queue(f"{root}/{partitions}", partitions, "20ms")
        for _ in range(3):
            is_down = rand.random() < 0.5
            if is_down:
                queue.run.append("down", "")
            before = len(queue.lines("tried"))
            queue.load(rand.choices(["good", "bad"], [5, 1], k=30))
            eventually("some attempts", lambda queue=queue, before=before: len(queue.lines("tried")) > before + 10)
            if rand.random() < 0.6:
                queue.stop(rand.choice([signal.SIGTERM, signal.SIGKILL]))
                queue.start()
            if is_down:
                (queue.run.folder / "down").unlink()
            queue.await_good_jobs()
        queue.stop()


main(globals())
