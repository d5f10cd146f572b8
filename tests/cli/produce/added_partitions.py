#!/usr/bin/env python3
# ctest: threads long slow
"""Every running writer uses the partitions that its topic gains, and stores each record once."""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, spool

KEYS = 24
# The names in capitals are files and directories of a Job.
WRITERS = {
    "pipe": "produce t -K:",
    "program": "produce t -K: --stream --exec cat",
    "follow": "produce t INPUT -K: -f",
    "resume": "produce t INPUT -K: -f --resume STATE",
    "resume-pipe": "produce t INPUT -K: -f --resume STATE --pipe cat",
    "deliveries": "produce t INPUT -K: -f --resume STATE --transaction --settle 0s",
    "replay": "replay in -f --speed max --to-topic t --resume STATE",
    "group": "consume in -f -g g --to t",
}


class Job:
    """A writer of topic `t`, which has two partitions at first. Records are numbered, and share KEYS keys."""

    def __init__(self, root, writer, backend):
        self.root = pathlib.Path(root, f"{writer}.{backend}")
        self.log, self.input = str(self.root / "log"), self.root / "input"
        spool(self.log, "topics", "create", "t", "-p", "2")
        spool(self.log, "topics", "create", "in")
        self.input.touch()
        self.where = ["-d", self.log]
        if backend != "directory":
            self.where = ["-b", f"127.0.0.1:{Server(self.log).port}", "-Xmetadata.max.age.ms=200"]
        self.env = {**os.environ, "SPOOL_NATIVE_CLIENT": "off" if backend == "librdkafka" else "auto"}
        names = {"INPUT": self.input, "STATE": self.root / "state"}
        self.argv = [names.get(word, word) for word in WRITERS[writer].split()]
        self.count = 0

    @contextlib.contextmanager
    def running(self, *more):
        with open(self.root / "err", "ab") as err, subprocess.Popen(
                [SPOOL, *self.argv, *self.where, *more], stdin=subprocess.PIPE, stderr=err, bufsize=0,
                env=self.env) as self.process:
            try:
                yield
            finally:
                self.process.kill()

    def feed(self, count=KEYS):
        text = b"".join(b"k%d:%d\n" % (n % KEYS, n) for n in range(self.count, self.count + count))
        self.count += count
        if "in" in self.argv:
            spool(self.log, "produce", "in", "-K:", input=text)
        elif self.input in self.argv:
            with open(self.input, "ab") as file:
                file.write(text)
        else:
            self.process.stdin.write(text)

    def rows(self, topic="t"):
        """(number, partition), by number."""
        return sorted(tuple(map(int, row.split()))
                      for row in spool(self.log, "consume", topic, "-F", "%s %p\n").splitlines())

    def await_stored(self, count):
        def stored():
            assert self.process.poll() is None, (self.root.name, (self.root / "err").read_text())
            return len(self.rows()) >= count
        eventually(f"{count} records of {self.root.name}", stored)

    def grow(self, partitions):
        spool(self.log, "topics", "alter", "t", "-p", str(partitions))

    def await_spread(self, partitions):
        """Until the keys go where a new producer sends them."""
        topic = f"fresh{partitions}"
        spool(self.log, "produce", topic, "-K:", "--partitions", str(partitions),
              input=b"".join(b"k%d:%d\n" % (n, n) for n in range(KEYS)))
        wanted = self.rows(topic)

        def spread():
            self.feed()
            self.await_stored(self.count)
            return sorted((n % KEYS, p) for n, p in self.rows()[-KEYS:]) == wanted
        eventually(f"{self.root.name} to use {partitions} partitions", spread)
        equal([n for n, _ in self.rows()], list(range(self.count)))


def for_each(test, ways):
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda way: test(*way), ways))


def test_a_running_writer_follows(root):
    def follow(writer, backend):
        job = Job(root, writer, backend)
        with job.running():
            job.await_spread(2)
            job.grow(5)
            job.await_spread(5)
        assert "topic 't' now has 5 partitions" in (job.root / "err").read_text(), job.root.name
    for_each(follow, [*itertools.product(WRITERS, ["directory", "cluster"]),
                      *itertools.product(["pipe", "resume", "group"], ["librdkafka"])])


def test_a_killed_writer_follows_after_what_it_had_stored(root):
    """Its last records are beyond the checkpoint, in the partitions that it knew."""
    def kill(writer, backend):
        job, rng = Job(root, writer, backend), random.Random(writer + backend)
        for partitions in 3, 4, 6:
            with job.running(*(["--rate", "400"] if writer == "resume" else [])):
                job.feed(KEYS * 40)
                job.await_stored(job.count - rng.randrange(KEYS * 40))
                if rng.random() < 0.5:
                    job.grow(partitions)
            job.grow(partitions)
        with job.running():
            job.await_spread(6)
    for_each(kill, itertools.product(["resume", "replay"], ["directory", "cluster"]))


def test_a_copy_keeps_the_partitions_of_its_source(root):
    job = Job(root, "replay", "directory")
    spool(job.log, "topics", "alter", "in", "-p", "2")
    with job.running():
        job.await_spread(2)
        job.grow(5)
        eventually("the notice", lambda: job.feed() or "5 partitions" in (job.root / "err").read_text())
        job.feed()
        job.await_stored(job.count)
        equal(job.rows(), job.rows("in"))


def test_a_replay_adds_partitions_only_to_keep_their_numbers(root):
    def replay(name, sources, first, later, partitions):
        log = f"{root}/{name}"
        spool(log, "topics", "create", "in", "other", "t", "-p", "2")
        for options in first, later or first:
            spool(log, "produce", "in", "-K:", input=b"".join(b"k%d:%d\n" % (n, n) for n in range(KEYS)))
            spool(log, "replay", *sources, "--speed", "max", "--to-topic", "t", "--resume", f"{log}.state", *options)
            spool(log, "topics", "alter", "in", "-p", "3")
        places = set(spool(log, "consume", "t", "-F", "%p %k\n").splitlines())
        equal((name, len({place.split()[0] for place in places})), (name, partitions))
        assert partitions == 3 or len(places) == KEYS, (name, places)
    for_each(replay, [("copy", ["in"], [], None, 3),
                      ("values", ["in"], ["--jq", ". + 1"], None, 3),
                      ("pinned", ["in"], ["-J", "--jq", "{value: .}", "--partitions", "keep"], None, 3),
                      ("key-from", ["in"], ["--key-from", "."], None, 2),
                      ("jq", ["in"], ["-J", "--jq", "{key: tostring, value: .}"], None, 2),
                      ("command", ["in"], ["-K:", "--pipe", "sed s/k/new/"], None, 2),
                      ("hash", ["in"], [], ["--partitions", "hash"], 2),
                      ("merge", ["in", "other"], [], None, 2)])


def test_a_following_replay_with_a_program_moves_no_key(root):
    for name, program in ("new", ["--key-from", f". % {KEYS}"]), ("same", ["-J", "--jq", "{value: .}"]):
        job = Job(f"{root}/{name}", "replay", "directory")
        for partitions in 2, 3:
            spool(job.log, "topics", "alter", "in", "-p", str(partitions))
            with job.running(*program):
                job.feed()
                job.await_stored(job.count)
        equal(len({(n % KEYS, partition) for n, partition in job.rows()}), KEYS)


if __name__ == "__main__":
    sys.exit(main(globals()))
