#!/usr/bin/env python3
# ctest: long slow
"""Killing an upload or a deletion after each of its S3 requests loses nothing and leaves no objects behind."""

import itertools
import os
import signal
import subprocess

import search_path  # noqa: F401
from tier_s3 import LARGE, LARGE_COUNT, Bucket

# isort: split
from s3 import FaultProxy, Moto
from tiered import Directory, lines, run_tests


def killed_after(step, proxy, log, *argv):
    """Kills the command once its request number `step` has taken effect. False if it needed fewer."""
    count = itertools.count()

    def kill(request):
        if next(count) == step:
            request.upstream()
            os.kill(child.pid, signal.SIGKILL)
            request.drop()

    with log.start(*argv, stdout=subprocess.DEVNULL) as child:
        proxy.fault = kill
    proxy.fault = None
    assert child.returncode in (0, -signal.SIGKILL), child.returncode
    return child.returncode != 0


def test_killed_during_upload(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    for step in itertools.count():
        start = bucket.log.describe()["end_offset"]
        bucket.log.run("produce", "t", stdin=LARGE)
        killed = killed_after(step, proxy, bucket.log, "topics", "offload", "--roll")
        last = ["consume", "t", "-o", start + LARGE_COUNT - 1]
        assert bucket.log.run(*last) == lines(LARGE_COUNT - 1, LARGE_COUNT, 1000)
        bucket.log.run("topics", "offload")
        bucket.log.run("topics", "trim", "t", "-o", start, "-y")
        bucket.check(LARGE)
        if not killed:
            assert step > 6
            return


def test_killed_during_deletion(root, s3, proxy):
    for command, rest in (["trim", "t", "-o", 100], lines(100, 200)), (["delete", "t"], None):
        for step in itertools.count():
            bucket = Bucket(root, s3, proxy)
            killed = killed_after(step, proxy, bucket.log.add_segments(0, 2), "topics", *command, "-y")
            # Whatever the store's manifest lists can be read.
            restored = Directory(root / f"restored-{bucket.name}", bucket.env)
            if restored.call("topics", "restore", bucket.url).returncode != 3:
                assert restored.run("consume", "t") in (lines(0, 200), rest)
            bucket.log.run("topics", "offload")
            if rest:
                bucket.check(rest)
            else:
                assert bucket.keys() == ["spool.store"]
            if not killed:
                assert step > 3
                break


if __name__ == "__main__":
    with Moto() as server, FaultProxy(server.endpoint) as in_front:
        run_tests(globals(), server, in_front)
