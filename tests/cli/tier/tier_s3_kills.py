#!/usr/bin/env python3
# ctest: long slow
"""Killing an upload or a deletion after each of its S3 requests loses nothing and leaves no objects behind."""

import itertools

import search_path  # noqa: F401
import s3_scenarios
from s3 import FaultProxy, Moto
from s3_scenarios import Bucket, killed_after
from tiered import Directory, all_deleted, lines, run_tests

test_killed_during_upload = s3_scenarios.test_killed_during_upload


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
                assert all_deleted(bucket.keys())
            if not killed:
                assert step > 2
                break


if __name__ == "__main__":
    with Moto() as server, FaultProxy(server.endpoint) as in_front:
        run_tests(globals(), server, in_front)
