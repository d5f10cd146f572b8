#!/usr/bin/env python3
# ctest: threads long slow
"""Every follower commits at once after a pause, up to ten times a second in a flow, and whenever work waits."""

import collections
import contextlib
import itertools
import signal
import subprocess
import sys
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SLOW, SPOOL, equal, eventually, main, spool
from proxied_broker import serve

OFFSET_COMMIT = 8
STREAM = ["--stream", "--exec", "cat"]
# A command's start takes so many commits at most, as for the first run of --stream.
STARTUP_COMMITS = 4


class Place:
    """A directory, or a broker behind a proxy that counts requests."""

    def __init__(self, root, remote):
        self.root, self.log, self.requests = Path(root), f"{root}/log-{remote}", collections.Counter()
        self.remote, self.where = remote, ["-d", self.log]
        if remote:
            proxy, _ = serve(self.log)
            proxy.fault = self.count
            self.where = ["-b", proxy.address]

    def count(self, request):
        self.requests[request.key] += 1
        return request.forward()


class Follower:
    """`argv` has IN, OUT, FILE, STATE and GROUP in place of its names."""

    serial = itertools.count()

    def __init__(self, place, argv):
        n = next(self.serial)
        self.place, self.source, self.target, self.group = place, f"in{n}", f"out{n}", f"g{n}"
        self.file = place.root / f"file{n}" if "FILE" in argv else None
        self.lines = []
        names = {"IN": self.source, "OUT": self.target, "FILE": self.file, "STATE": place.root / f"state{n}",
                 "GROUP": self.group}
        self.argv = [SPOOL, *place.where, *(str(names.get(word, word)) for word in argv)]
        spool(place.log, "topics", "create", self.source, self.target)
        if self.file:
            self.file.touch()

    @contextlib.contextmanager
    def running(self):
        with subprocess.Popen(self.argv, stdout=subprocess.DEVNULL) as process:
            try:
                yield process
            finally:
                process.kill()

    def feed(self, count=1):
        """With pauses in which the follower catches up."""
        with (self.file.open("ab") if self.file else contextlib.nullcontext()) as file:
            for _ in range(count):
                self.lines.append(b"line %d\n" % len(self.lines))
                if file:
                    file.write(self.lines[-1])
                    file.flush()
                else:
                    spool(self.place.log, "produce", self.source, input=self.lines[-1])
                time.sleep(0.02)

    def stored(self):
        return spool(self.place.log, "consume", self.target)

    def wait_until_stored(self):
        eventually(f"the records of {self.argv}", lambda: self.stored() == b"".join(self.lines))

    def transactions(self):
        """Each marker takes an offset."""
        offsets = spool(self.place.log, "consume", self.target, "-F", r"%o\n").split()
        return int(offsets[-1]) + 2 - len(offsets)


WORKERS = [["consume", "IN", "-f", "-g", "GROUP", "--to", "OUT", *how]
           for how in ([], ["--exec", "cat"], STREAM, ["--tagged", *STREAM])]
SHIPPERS = [["produce", "OUT", "FILE", "-f", "--resume", "STATE"],
            ["produce", "OUT", "FILE", "-f", "--resume", "STATE", *STREAM],
            ["replay", "IN", "-f", "--to-topic", "OUT", "--resume", "STATE"]]


def transactional(root):
    for remote in False, True:
        place = Place(root, remote)
        for argv in WORKERS + (SHIPPERS if remote else []):
            yield place, argv


def test_a_flow_takes_ten_transactions_a_second(root):
    for place, argv in transactional(root):
        follower = Follower(place, [*argv, *["-Xlinger.ms=0"] * place.remote])
        with follower.running():
            follower.feed()
            follower.wait_until_stored()
            began = time.monotonic()
            follower.feed(40)
            follower.wait_until_stored()
            most = 10 * (time.monotonic() - began) + STARTUP_COMMITS
        assert follower.transactions() <= most, (follower.argv, follower.transactions(), most)


def test_a_stage_without_linger_does_not_speed_up_the_next(root):
    for place, argv in transactional(root):
        first = Follower(place, [*argv, "--linger", "0"])
        second = Follower(place, ["consume", first.target, "-f", "-g", "GROUP", "--to", "OUT"])
        second.lines = first.lines
        with first.running(), second.running():
            first.feed()
            second.wait_until_stored()
            began = time.monotonic()
            first.feed(20)
            second.wait_until_stored()
            most = 10 * (time.monotonic() - began) + STARTUP_COMMITS
        assert second.transactions() <= most, (first.argv, second.transactions(), most)


def test_a_flow_takes_four_offset_commits_a_second(root):
    place = Place(root, True)
    for linger, rate in ([], 4), (["--linger", "1s"], 1):
        follower = Follower(place, ["consume", "IN", "-f", "-g", "GROUP", *linger])
        place.requests.clear()
        with follower.running():
            follower.feed()
            eventually("a commit", lambda: place.requests[OFFSET_COMMIT] > 0)
            began, before = time.monotonic(), place.requests[OFFSET_COMMIT]
            follower.feed(100)
            commits = place.requests[OFFSET_COMMIT] - before
            assert commits <= rate * (time.monotonic() - began) + 1, (linger, commits)


def test_linger_delays_all_but_the_first_commit(root):
    for place, argv in transactional(root):
        follower = Follower(place, [*argv, "--linger", "1h"])
        follower.feed()
        with follower.running() as process:
            follower.wait_until_stored()
            follower.feed(20)
            equal((follower.argv, follower.stored()), (follower.argv, follower.lines[0]))
            process.terminate()
            assert process.wait(30 * SLOW) in (0, -signal.SIGTERM), follower.argv
        # The end of the input is not timed.
        subprocess.run([word for word in follower.argv if word != "-f"], check=True, timeout=60 * SLOW)
        equal(follower.stored(), b"".join(follower.lines))


def test_lingering_results_are_idle_time(root):
    place = Place(root, False)
    for argv in WORKERS:
        follower = Follower(place, [*argv, "--linger", "1h", "--timeout", f"{min(2 * SLOW, 8)}s"])
        follower.feed()
        with follower.running() as process:
            follower.wait_until_stored()
            follower.feed(2)
            process.wait(60 * SLOW)
        equal(follower.stored(), b"".join(follower.lines))


def test_a_rebalance_does_not_linger(root):
    place = Place(root, False)
    for argv in WORKERS:
        follower = Follower(place, [*argv, "--linger", "1h"])
        follower.feed()
        with follower.running():
            follower.wait_until_stored()
            follower.feed(5)
            # In a directory, a member with -p takes the partition from its owner.
            spool(place.log, "consume", follower.source, "-g", follower.group, "-p", "0", "--to", follower.target,
                  timeout=60 * SLOW)
            equal(follower.stored(), b"".join(follower.lines))


def test_answers_that_linger_outlast_their_command(root):
    follower = Follower(Place(root, False), [
        "consume", "IN", "-f", "-g", "GROUP", "--to", "OUT", "--linger", "1h", "--stream", "--exec",
        f'while read -r line; do echo "$line"; [ "$line" != "line 1" ] || {{ sleep {2 * SLOW}; exit 9; }}; done'])
    follower.feed()
    with follower.running() as process:
        follower.wait_until_stored()
        follower.feed()
        follower.wait_until_stored()
        equal(process.poll(), None)


def test_a_delivery_does_not_linger(root):
    place, folder = Place(root, True), Path(root, "drop")
    folder.mkdir()
    follower = Follower(place, ["produce", "OUT", f"{folder}/*", "-f", "--resume", "STATE", "--transaction",
                                "--settle", "0s", "--linger", "1h"])
    with follower.running():
        for n in range(3):
            follower.lines.append(b"file %d\n" % n)
            Path(root, "draft").write_bytes(follower.lines[-1])
            Path(root, "draft").rename(folder / str(n))
            follower.wait_until_stored()


def test_linger_needs_timed_commits(root):
    spool(root, "produce", "t", input=b"x\n")
    for how in ([], ["--exec", "cat"], ["-g", "g", "--commit", "end"],
                ["-g", "g", "--commit", "each", "--exec", "cat"]):
        spool(root, "consume", "t", "--linger", "1s", *how, status=2)
    spool(root, "replay", "t", "--linger", "1s", status=2)


if __name__ == "__main__":
    sys.exit(main(globals()))
