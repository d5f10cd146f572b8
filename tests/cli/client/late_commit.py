#!/usr/bin/env python3
# ctest: threads
"""A commit that is under way while its topic is deleted and created again skips no record of the new topic."""

import subprocess
import threading
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main
from protocol_numbers import OFFSET_COMMIT, TXN_OFFSET_COMMIT
from proxied_broker import serve

NEW = ["new1", "new2", "new3", "new4"]


class Reloaded:
    """A broker whose topic `t` is reloaded just before the first commit beyond its start arrives."""

    def __init__(self, root, *options):
        self.root, self.options = root, options
        self.proxy, _ = serve(f"{root}/log")
        self.armed, self.reloaded = threading.Event(), threading.Event()
        self.run("topics", "create", "t")
        self.proxy.fault = self.on_request

    def run(self, *argv, lines=()):
        done = subprocess.run([SPOOL, *argv, "-b", self.proxy.address], input="".join(f"{x}\n" for x in lines),
                              capture_output=True, text=True, check=False, timeout=PATIENCE)
        assert done.returncode == 0, done
        return done.stdout.split()

    def on_request(self, request):
        if request.key in (OFFSET_COMMIT, TXN_OFFSET_COMMIT) and self.armed.is_set():
            self.armed.clear()
            self.run("topics", "delete", "t", "-y")
            self.run("produce", "t", lines=NEW)
            self.reloaded.set()
        return request.forward()

    def start(self, *more):
        with Path(self.root, "job.out").open("w") as out, Path(self.root, "job.err").open("w") as err:
            job = subprocess.Popen([SPOOL, "consume", "t", "-b", self.proxy.address, "-g", "g", *self.options, *more],
                                   stdout=out, stderr=err)
        Server.running.append(job)
        return job

    def follow_into_reload(self, *more):
        job = self.start("-f", *more)
        eventually("the first commit", lambda: subprocess.run(
            [SPOOL, "groups", "export", "g", "-b", self.proxy.address], capture_output=True, check=False).stdout)
        self.armed.set()
        self.run("produce", "t", lines=["old1", "old2"])
        assert self.reloaded.wait(PATIENCE)
        return job

    def printed(self):
        return Path(self.root, "job.out").read_text().split()

    def said(self):
        return Path(self.root, "job.err").read_text()


def check_next_run(root, *options):
    broker = Reloaded(root, *options)
    equal(broker.follow_into_reload().wait(PATIENCE), 3)
    assert "warning" not in broker.said(), broker.said()
    equal(broker.run("consume", "t", "-g", "g", *options), NEW)


def check_retry(root, *options):
    broker = Reloaded(root, *options)
    broker.follow_into_reload("--retry")
    eventually("the last record", lambda: NEW[-1] in broker.printed())
    equal(broker.printed(), ["old1", "old2", *NEW])
    equal(broker.said(), "spool: topic 't' was deleted\n")


def test_member(root):
    check_next_run(root)


def test_chosen_partition(root):
    check_next_run(root, "-p", "0")


def test_member_that_goes_on(root):
    check_retry(root)


def test_chosen_partition_that_goes_on(root):
    check_retry(root, "-p", "0")


def test_last_commit_of_a_run(root):
    broker = Reloaded(root)
    broker.run("consume", "t", "-g", "g")
    broker.run("produce", "t", lines=["old1", "old2"])
    broker.armed.set()
    equal(broker.start().wait(PATIENCE), 3)
    equal(broker.run("consume", "t", "-g", "g"), NEW)


def test_member_that_cannot_leave_warns(root):
    """The broker keeps the offsets of a group while it has a member, and a static one stays after its exit."""
    broker = Reloaded(root, "-X", "group.instance.id=one")
    equal(broker.follow_into_reload().wait(PATIENCE), 3)
    assert "has an offset of the deleted topic 't'" in broker.said(), broker.said()
    assert "-g g -t t --to-earliest" in broker.said(), broker.said()


def test_stage(root):
    broker = Reloaded(root, "--to", "out")
    equal(broker.follow_into_reload().wait(PATIENCE), 3)
    broker.run("consume", "t", "-g", "g", "--to", "out")
    equal(broker.run("consume", "out"), ["old1", "old2", *NEW])


if __name__ == "__main__":
    main(globals())
