#!/usr/bin/env python3
# ctest: threads long slow
"""Tiered storage on S3, against moto behind a proxy: faults and transfer sizes."""

import search_path  # noqa: F401
import s3_scenarios
from s3 import FaultProxy, Moto, Request
from s3_scenarios import LARGE, LARGE_COUNT, Bucket
from tiered import Directory, lines, run_tests

test_round_trip = s3_scenarios.test_round_trip


def test_a_name_whose_first_address_refuses(root, s3, proxy):
    """libcurl tries ::1 for localhost, where nothing listens."""
    bucket = Bucket(root, s3, proxy)
    bucket.log.add_segments(0, 2)
    named = bucket.env | {"AWS_ENDPOINT_URL": proxy.endpoint.replace("127.0.0.1", "localhost")}
    restored = Directory(root / "restored", named)
    restored.run("topics", "restore", bucket.url)
    assert restored.run("consume", "t") == lines(0, 200)
    assert restored.path.stat().st_mode & 0o777 == 0o700, "a bucket's records are not known to be public"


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
