#!/usr/bin/env python3
# ctest: threads slow
"""Many partitions share their requests, and reading them gives what the directory has."""

import base64
import collections
import pathlib
import random
import sys
import time

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, equal, main, spool
from proxied_broker import serve
from remote_commands import run, start

REQUESTS_MAX = 40
DESCRIBE_GROUPS = 15


def keyed(rng, count, size):
    return b"".join(b"k%d %s\n" % (rng.randrange(10**6), base64.b64encode(rng.randbytes(rng.randrange(size))))
                    for _ in range(count))


def counting(proxy):
    """Returns a function that runs a command, and gives its output and its requests by API key."""
    def remote(*argv, stdin=b""):
        seen = collections.Counter()

        def count(request):
            seen[request.key] += 1
            return request.forward()
        proxy.fault = count
        status, out, err = run(proxy.address, *argv, stdin=stdin)
        assert status == 0, (argv, status, err)
        return out, seen
    return remote


def test_partitions_share_requests(root):
    remote = counting(serve(root)[0])
    text = pathlib.Path(root, "input")
    text.write_bytes(keyed(random.Random(1), 20_000, 100))
    spool(root, "topics", "create", "plain", "once", "-p", "200")
    for argv in (["produce", "plain", text, "-K", " "],
                 ["produce", "once", text, "-K", " ", "--resume", f"{root}/state", "-X", "request.timeout.ms=60000"]):
        seen = remote(*argv)[1]
        # On a loaded machine a load takes several transactions.
        assert seen[faults.PRODUCE] <= REQUESTS_MAX * SLOW and seen[faults.FETCH] == 0, (argv, seen)
    seen = remote(*argv)[1]  # it reads the last record of each partition
    assert 0 < seen[faults.FETCH] < seen.total() <= REQUESTS_MAX, seen
    for topic in "plain", "once":
        for how in [], ["-n", "10"], ["--from", "@1"], ["-c", "1"], ["--last-per-key"]:
            argv = ["consume", topic, "-F", "%p %o %k %s\n", *how]
            out, seen = remote(*argv)
            equal(out, spool(root, *argv))
            assert seen.total() <= REQUESTS_MAX, (argv, seen)
    equal(sorted(spool(root, "consume", "once", "-K", " ").splitlines()), sorted(text.read_bytes().splitlines()))


def test_reading_agrees_with_the_directory(root):
    """Batches of any size compete for the space of a response, beside transaction markers."""
    proxy, _ = serve(root)
    remote = counting(proxy)
    for seed in range(4):
        rng = random.Random(seed)
        topic, partitions = f"t{seed}", rng.choice([1, 5, 40])
        spool(root, "topics", "create", topic, "-p", str(partitions))
        for step in range(8):
            where = rng.choice([[], ["-p", str(rng.randrange(partitions))]])
            spool(root, "produce", topic, "-K", " ", "--timestamp", str(1767225600000 + rng.randrange(6) * 10 + step),
                  "-z", rng.choice(["none", "zstd"]), *where, *rng.choice([[], ["--transaction"]]),
                  input=keyed(rng, *rng.choice([(1, 10), (300, 100), (30, 100_000)])))
        shown = ["-F", "%p %o %S\n"]
        for argv in (["consume", topic], ["consume", topic, "-n", str(rng.randrange(1, 700))],
                     ["consume", topic, "--from", "@1767225600025"], ["consume", topic, "-o", "-3"],
                     ["replay", topic, "--speed", "max"]):
            equal(sorted(remote(*argv, *shown)[0].splitlines()), sorted(spool(root, *argv, *shown).splitlines()))
        wanted = spool(root, "consume", topic, *shown).splitlines()
        followed = remote("consume", topic, "-f", "-c", str(len(wanted)), *shown)[0].splitlines()
        equal(sorted(followed, key=lambda line: int(line.split()[0])), wanted)


def test_a_new_group_is_described_no_more_than_an_old_one(root):
    """librdkafka, which would ask whether the group exists, may hang if the broker lacks that request."""
    remote = counting(serve(root)[0])
    spool(root, "produce", "t", input=b"a\nb\n")
    spool(root, "consume", "t", "-g", "old", "-c", "1")
    for how in ["--peek"], []:
        (old, asked_of_old), (new, asked_of_new) = (remote("consume", "t", "-g", g, *how) for g in ("old", "new"))
        equal((old, new), (b"b\n", b"a\nb\n"))
        equal(asked_of_new[DESCRIBE_GROUPS], asked_of_old[DESCRIBE_GROUPS])


def test_an_idle_follower_waits_in_one_request(root):
    proxy, _ = serve(root)
    spool(root, "topics", "create", "t", "-p", "50")
    fetched_at = []

    def note(request):
        if request.key == faults.FETCH:
            fetched_at.append(time.monotonic())
        return request.forward()
    proxy.fault = note
    follower = start(proxy.address, "consume", "t", "-f", "-c", "1")
    deadline = time.monotonic() + 60 * SLOW
    while len(fetched_at) < 4:
        assert time.monotonic() < deadline, "the follower does not fetch"
        time.sleep(0.02)
    assert fetched_at[3] - fetched_at[0] > 1, fetched_at
    spool(root, "produce", "t", "-p", "49", input=b"late\n")
    equal(follower.communicate(timeout=60 * SLOW)[0], b"late\n")


if __name__ == "__main__":
    sys.exit(main(globals()))
