#!/usr/bin/env python3
# ctest: threads long slow
"""Tiered storage on S3, against moto behind a proxy: faults and transfer sizes."""

import search_path  # noqa: F401
from s3 import SECRET_KEY, FaultProxy, Moto, Request
from tiered import Directory, files_in, lines, run_tests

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
    assert bucket.keys() == ["spool.store"]
    restored.fails(6, "is missing", "consume", "t")


def test_a_name_whose_first_address_refuses(root, s3, proxy):
    """libcurl tries ::1 for localhost, where nothing listens."""
    bucket = Bucket(root, s3, proxy)
    bucket.log.add_segments(0, 2)
    named = bucket.env | {"AWS_ENDPOINT_URL": proxy.endpoint.replace("127.0.0.1", "localhost")}
    restored = Directory(root / "restored", named)
    restored.run("topics", "restore", bucket.url)
    assert restored.run("consume", "t") == lines(0, 200)


def test_paged_listings(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    proxy.fault = Request.small_pages
    bucket.log.add_segments(0, 4)
    folder = bucket.log.manifest()[0][2].rpartition("-")[0].rpartition("/")[0]
    for n in range(5):
        s3.client.create_multipart_upload(Bucket=bucket.name, Key=f"a/b/{folder}/1-{'A' * 22}/{n:020}.log")
    Directory(root / "restored", bucket.env).run("topics", "restore", bucket.url)
    bucket.log.run("topics", "trim", "t", "-o", 300, "-y")
    bucket.check(lines(300, 400))


def test_each_request_fails_once(root, s3, proxy):
    faults = [lambda r: r.error(503, "SlowDown"), Request.drop_response, Request.short_body, Request.corrupt,
              lambda r: r.error(200 if r.operation == "CompleteMultipartUpload" else 500)]
    for fault in faults:
        bucket, seen = Bucket(root, s3, proxy), set()

        def once(request, fault=fault, seen=seen):
            identity = request.operation, request.key, request.query.get("partNumber"), request.headers["Range"]
            if identity not in seen and (fault is not Request.corrupt or request.method == "PUT"):
                seen.add(identity)
                fault(request)

        bucket.log.run("produce", "t", stdin=LARGE)
        proxy.fault = once
        bucket.log.run("topics", "offload", "--roll")
        assert bucket.log.run("consume", "t", "-o", LARGE_COUNT - 1000) == lines(LARGE_COUNT - 1000, LARGE_COUNT, 1000)
        proxy.fault = None
        bucket.log.run("topics", "verify")
        assert not bucket.uploads()
        bucket.log.check_objects(bucket.keys())


def test_lasting_faults(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    log = bucket.log.add_segments(0, 1)
    log.env.update(AWS_MAX_ATTEMPTS="2", SPOOL_S3_TIMEOUT_MS="300")
    log.run("consume", "t", "-g", "g", "-c", 5)
    faults = [Request.error, Request.hang, Request.short_body, lambda r: r.error(403, "AccessDenied"),
              lambda r: r.error(404, "NoSuchBucket")]
    for n, fault in enumerate(faults):
        proxy.fault = fault
        log.run("produce", "t", "-q", stdin=lines(100 + n, 101 + n))
        log.fails(7, bucket.name, "topics", "offload", "--roll")
        assert log.fails(7, bucket.name, "consume", "t", "-g", "g") == ""
        assert log.run("consume", "t", "-o", 100) == lines(100, 101 + n)
    proxy.fault = lambda request: request.corrupt() if request.key.endswith(".log") else None
    assert log.call("topics", "offload").returncode != 0 and log.local_segments()[0] == 100
    proxy.fault = None
    del log.env["SPOOL_S3_TIMEOUT_MS"]
    log.run("topics", "offload")
    assert log.run("consume", "t", "-g", "g") == lines(5, 105)
    bucket.check(lines(0, 105))


def test_failed_upload_does_not_wait_for_its_abort(root, s3, proxy):
    def fault(request):
        if request.operation == "UploadPart":
            request.error(403, "AccessDenied")
        elif request.operation == "AbortMultipartUpload":
            request.hang()

    bucket = Bucket(root, s3, proxy)
    bucket.log.env["SPOOL_S3_TIMEOUT_MS"] = "600000"  # longer than the test waits for a command
    bucket.log.run("produce", "t", stdin=LARGE)
    proxy.fault = fault
    bucket.log.fails(7, "AccessDenied", "topics", "offload", "--roll")
    assert bucket.uploads() and bucket.log.local_segments()[0] == 0
    proxy.fault = None
    bucket.log.run("topics", "offload")
    bucket.check(LARGE)


if __name__ == "__main__":
    with Moto() as server, FaultProxy(server.endpoint) as in_front:
        run_tests(globals(), server, in_front)
