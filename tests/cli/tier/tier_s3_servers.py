#!/usr/bin/env python3
# ctest: threads slow
"""S3 servers that check signatures, throttle, are slow, fail for single objects or list strangely."""

import itertools
import os
import socket
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import Client, Server, values
from s3 import ACCESS_KEY, SECRET_KEY, FaultProxy, Moto, Request
from s3_scenarios import LARGE, Bucket
from tiered import TIERED, Directory, lines, run_tests

KAFKA_STORAGE_ERROR = 56


def test_signatures_match_botocore(root, s3, proxy):
    from botocore.auth import S3SigV4Auth
    from botocore.awsrequest import AWSRequest
    from botocore.credentials import Credentials

    bucket, results = Bucket(root, s3, proxy, "a+b c/ä%2F=~"), {}

    def check(request):
        fields = dict(field.split("=") for field in request.headers["Authorization"].partition(" ")[2].split(", "))
        signed = AWSRequest(request.method, proxy.endpoint + request.path.partition("?")[0], params=request.query,
                            headers={name: request.headers[name] for name in fields["SignedHeaders"].split(";")})
        signed.context["timestamp"] = request.headers["x-amz-date"]
        signer = S3SigV4Auth(Credentials(ACCESS_KEY, SECRET_KEY), "s3", "us-east-1")
        expected = signer.signature(signer.string_to_sign(signed, signer.canonical_request(signed)), signed)
        results.setdefault(request.operation, set()).add(
            fields["Signature"] == expected and "x-amz-security-token" in signed.headers)
        request.small_pages()

    proxy.fault = check
    bucket.log.env["AWS_SESSION_TOKEN"] = "a+token/="
    bucket.log.run("produce", "t", stdin=LARGE)
    bucket.log.run("topics", "offload", "--roll")
    bucket.log.run("topics", "trim", "t", "-o", "end", "-y")
    bucket.log.run("topics", "delete", "t", "-y")
    assert len(results) == 9 and all(result == {True} for result in results.values()), results


def test_throttling(root, s3, proxy):
    log = Bucket(root, s3, proxy).log.add_segments(0, 1)
    end, codes = time.monotonic() + 3, itertools.cycle([(400, "ThrottlingException"), (503, "SlowDown")])
    proxy.fault = lambda request: time.monotonic() < end and request.error(*next(codes))
    assert log.run("consume", "t") == lines(0, 100)


def test_slow_upload(root, s3, proxy):
    """The send buffer takes longer to drain than the timeout allows."""
    class Slow(Request):
        def read_body(self, length):
            pieces = []
            for at in range(0, length, 20_000):
                pieces.append(self.rfile.read(min(20_000, length - at)))
                time.sleep(len(pieces[-1]) / 800_000)
            return b"".join(pieces)

    bucket = Bucket(root, s3, proxy)
    with FaultProxy(s3.endpoint) as slow:
        slow.RequestHandlerClass = Slow
        slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        bucket.log.env.update(AWS_ENDPOINT_URL=slow.endpoint, SPOOL_S3_TIMEOUT_MS="2000")
        bucket.log.run("produce", "t", stdin=lines(0, 3000, 1000))
        bucket.log.run("topics", "offload", "--roll")
        bucket.check(lines(0, 3000, 1000))
        assert sum(method == "PUT" and path.endswith(".log") for method, path in slow.requests) == 1


def test_one_failing_object(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    log = bucket.log.add_segments(0, 1)
    log.run("topics", "create", "fine", *TIERED)
    log.add_segments(0, 2, topic="fine")
    os.environ.update(bucket.env, AWS_MAX_ATTEMPTS="3")
    server = Server(str(log.path))
    for offset, error in (0, (403, "InvalidObjectState")), (100, (500, "InternalError")):
        proxy.fault = lambda request, error=error: "/t/" in request.key and request.error(*error)
        assert Client(server).fetch("t", 0, wait_ms=60_000)[0] == KAFKA_STORAGE_ERROR
        error, _, records = Client(server).fetch("fine", offset, wait_ms=60_000)[:3]
        assert error == 0 and values(records)[0][0] == offset
    assert server.end()[0] == 0


def test_no_listing_of_uploads(root, s3, proxy):
    bucket = Bucket(root, s3, proxy)
    for n, error in enumerate([(404, "NoSuchUpload"), (501, "NotImplemented"), (405, "MethodNotAllowed"), (200, "")]):
        proxy.fault = lambda r, error=error: r.operation == "ListMultipartUploads" and r.error(*error)
        bucket.log.run("topics", "tier", bucket.url)
        bucket.log.add_segments(100 * n, 1)
    bucket.check(lines(0, 400))


def test_listings_take_bounded_memory(root, s3, proxy):
    bucket, pages = Bucket(root, s3, proxy), itertools.count()
    log = Directory(root / "restored", {**bucket.env, "AWS_MAX_ATTEMPTS": "1"})

    def page(request, entries, token, more=True):
        request.respond(200, {}, f"<R><IsTruncated>{str(more).lower()}</IsTruncated><NextContinuationToken>{token}"
                                 f"</NextContinuationToken>{entries}</R>".encode())

    def strangers(request):
        """100 MB of keys."""
        n = next(pages)
        if n == 100:
            pid = children[0].pid
            peaks.append(int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]))
        page(request, "".join(f"<Contents><Key>a/b/{n}-{i:0990}</Key><Size>1</Size></Contents>" for i in range(1000)),
             n, n < 100)

    proxy.fault, children, peaks = strangers, [], []
    with log.start("topics", "restore", bucket.url, stderr=subprocess.PIPE) as child:
        children.append(child)
        assert "no offloaded topics" in child.stderr.read()
    assert os.environ.get("SPOOL_SANITIZE") or peaks[0] < 60_000, peaks
    proxy.fault = lambda request: page(request, "<a/>" * 300_000, 0, more=False)
    log.fails(7, "malformed", "topics", "restore", bucket.url)
    proxy.fault = lambda request: page(request, "", next(pages) % 3)
    log.fails(7, "repeats a page", "topics", "restore", bucket.url)


if __name__ == "__main__":
    try:
        with Moto() as moto, FaultProxy(moto.endpoint) as in_front:
            run_tests(globals(), moto, in_front)
    finally:
        for process in Server.running:
            process.kill()
