#!/usr/bin/env python3
# ctest: threads slow
"""A server that has the store's bucket name, but not the store, never gets segments or makes them count as lost."""

import shutil

import search_path  # noqa: F401
from harness import Server
from s3 import FaultProxy, Moto
from s3_scenarios import Bucket
from tiered import TIERED, Directory, all_deleted, files_in, lines, run_tests, until

WRONG = "AWS_ENDPOINT_URL or AWS_PROFILE may point to another server"


class OtherServer:
    """Another endpoint, where the bucket's name stands for another bucket."""

    def __init__(self, bucket):
        self.bucket, self.name, self.proxy = bucket, bucket.s3.bucket(), FaultProxy(bucket.s3.endpoint)
        self.proxy.fault = lambda r: setattr(r, "path", r.path.replace(bucket.name, self.name, 1))
        self.env = {**bucket.env, "AWS_ENDPOINT_URL": self.proxy.endpoint}
        self.log = Directory(bucket.log.path, self.env)

    def copy(self):
        for key in self.bucket.keys():
            key = f"{self.bucket.prefix}/{key}"
            self.bucket.s3.client.copy_object(Bucket=self.name, Key=key, CopySource=f"{self.bucket.name}/{key}")

    def refuses(self, message, *argv):
        self.proxy.requests.clear()
        done = self.log.call(*argv)
        assert done.returncode == 7, (argv, done)
        assert all(text in done.stderr for text in (message, self.proxy.endpoint, WRONG)), done.stderr
        assert {method for method, _ in self.proxy.requests} == {"GET"}, self.proxy.requests


def test_server_without_the_store(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    other = OtherServer(bucket)
    bucket.log.add_segments(0, 1).run("produce", "t", stdin=lines(100, 200))
    for argv in ["topics", "offload", "--roll"], ["consume", "t"], ["topics", "trim", "t", "-o", 1, "-y"]:
        other.refuses("has no spool.store", *argv)
    other.log.fails(4, other.proxy.endpoint, "topics", "tier", bucket.url)
    assert bucket.log.local_segments() == [100, 200]
    other.log.run("produce", "t", stdin="200\n")
    until("the background offload", lambda: WRONG in other.log.call("produce", "t", stdin="more\n").stderr)
    assert bucket.log.local_segments() == [100, 200]
    other.refuses("objects remain", "topics", "delete", "t", "-y")
    bucket.log.run("topics", "offload")
    assert all_deleted(bucket.keys())


def test_another_store_before_the_first_upload(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    other = OtherServer(bucket)
    Directory(root / "other", other.env).create(bucket.url)
    bucket.log.run("produce", "t", stdin=lines(0, 100))
    other.refuses("of another store", "topics", "offload", "--roll")
    bucket.log.run("topics", "offload")
    bucket.check(lines(0, 100))
    restored = Directory(root / "restored", bucket.env)
    restored.run("topics", "restore", bucket.url)
    other.log = Directory(restored.path, other.env)
    other.refuses("of another store", "consume", "t")


def test_stale_copy(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    other = OtherServer(bucket)
    bucket.log.add_segments(0, 1)
    other.copy()
    assert other.log.run("consume", "t") == lines(0, 100)
    bucket.log.add_segments(100, 1).run("topics", "create", "new", *TIERED)
    other.refuses("stale copy", "consume", "t")
    for topic in "t", "new":
        bucket.log.run("produce", topic, stdin="200\n")
        other.refuses("stale copy", "topics", "offload", topic, "--roll")
    (bucket.log.path / "t-0" / "spool.remote").rename(root / "manifest")
    assert "outdated manifest" in other.log.call("topics", "repair", "t", "-y").stderr
    (root / "manifest").rename(bucket.log.path / "t-0" / "spool.remote")
    bucket.log.run("topics", "offload")
    other.copy()
    bucket.log.run("topics", "trim", "t", "-o", 1, "-y")
    bucket.log.run("produce", "t", stdin="201\n")
    other.refuses("outdated manifest", "topics", "offload", "--roll")
    other.copy()
    other.log.run("topics", "offload")
    assert other.log.run("consume", "t") == lines(1, 202) and other.log.local_segments() == [202]


def test_store_without_an_id(root, *_):
    """As earlier releases wrote it. A restore records the absence of the ID."""
    url, store, log = f"file://{root}/store", root / "store", Directory(root / "log")
    Directory(root / "first").create(url).add_segments(0, 1)
    (store / "spool.store").write_text("spool store 1\n")
    log.run("topics", "restore", url, "--take-over")
    assert "\nstore " not in (log.path / "spool.tier").read_text()
    assert log.add_segments(100, 1).run("consume", "t") == lines(0, 200)
    store.rename(root / "real")
    Directory(root / "other").create(url)
    log.run("produce", "t", stdin="200\n")
    for argv in ["topics", "offload", "--roll"], ["consume", "t"]:
        log.fails(7, "another store or a stale copy", *argv)
    assert list(files_in(store)) == ["spool.store"]
    shutil.rmtree(store)
    (root / "real").rename(store)
    log.run("topics", "tier", url)
    assert f"\nstore {(store / 'spool.store').read_text().split()[-1]}\n" in (log.path / "spool.tier").read_text()
    assert log.add_segments(201, 1).run("consume", "t") == lines(0, 301)


def test_broker_and_lost_store(root, *_):
    url, log = f"file://{root}/store", Directory(root / "log")
    server = Server(str(log.path))
    log.create(url).add_segments(0, 1).run("produce", "t", stdin="100\n")
    log.run("topics", "offload")
    shutil.rmtree(root / "store")
    Directory(root / "other").create(url)
    log.fails(7, "of another store", "topics", "offload", "--roll")
    log.fails(4, "already offloaded", "topics", "tier", url)
    log.fails(7, "objects remain", "topics", "trim", "t", "-o", 100, "-y")
    log.run("topics", "tier", url)
    log.run("topics", "offload")
    assert log.run("consume", "t") == "100\n" and log.local_segments() == [101]
    assert server.end()[0] == 0


if __name__ == "__main__":
    try:
        with Moto() as moto, FaultProxy(moto.endpoint) as in_front:
            run_tests(globals(), moto, in_front)
    finally:
        for process in Server.running:
            process.kill()
