"""A tiered topic in an S3 bucket, and the tests that run against each kind of S3 server."""

import itertools
import os
import signal
import subprocess

from s3 import SECRET_KEY
from tiered import Directory, all_deleted, files_in, lines

LARGE_COUNT = 9000  # 9 MB, which takes two parts of a multipart upload
LARGE = lines(0, LARGE_COUNT, 1000)


class Bucket:
    def __init__(self, root, s3, proxy, prefix="a/b"):
        proxy.fault = None
        self.s3, self.name, self.prefix = s3, s3.bucket(), prefix
        self.url = f"s3://{self.name}/{prefix}"
        self.env = {**s3.env, "AWS_ENDPOINT_URL": proxy.endpoint}
        self.log = Directory(root / self.name, self.env).create(self.url, "-c", "segment.bytes=100M")

    def keys(self):
        found = self.s3.client.list_objects_v2(Bucket=self.name).get("Contents", [])
        return [entry["Key"].removeprefix(self.prefix + "/") for entry in found]

    def uploads(self):
        return self.s3.client.list_multipart_uploads(Bucket=self.name).get("Uploads", [])

    def check(self, text):
        assert self.log.run("consume", "t") == text
        assert len(self.log.local_segments()) == 1 and not self.uploads()
        self.log.check_objects(self.keys())


def test_round_trip(root, s3, proxy):
    bucket = Bucket(root, s3, proxy, "odd+ prefix%ä&=")
    three_parts = lines(0, 20_000, 1000)
    bucket.log.run("produce", "t", stdin=three_parts)
    bucket.log.run("topics", "offload", "--roll")
    bucket.log.add_segments(20_000, 2).run("topics", "verify")
    bucket.check(three_parts + lines(20_000, 20_200))
    assert not any(SECRET_KEY.encode() in data for data in files_in(bucket.log.path).values())

    proxy.bytes_down = 0
    assert bucket.log.run("consume", "t", "-o", 12_345, "-c", 1) == lines(12_345, 12_346, 1000)
    assert proxy.bytes_down < 5_000_000, proxy.bytes_down

    restored = Directory(root / "restored", bucket.env)
    restored.run("topics", "restore", bucket.url)
    assert restored.run("consume", "t", "-o", 20_000) == lines(20_000, 20_200)
    bucket.log.run("topics", "delete", "t", "-y")
    assert all_deleted(bucket.keys())
    restored.run("topics", "restore", bucket.url, "t")
    assert not any(key.startswith("spool.deleted/") for key in bucket.keys())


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
