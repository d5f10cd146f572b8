#!/usr/bin/env python3
"""Reading a 2 GB topic from S3 on loopback, compared with curl fetching the same objects.

    tiered.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs curl, a C compiler and the packages of tests/setup.sh. The server is
SeaweedFS if $SPOOL_SEAWEEDFS names `weed`, and otherwise moto, which reads a whole object for each range.
"""

import os
import sys
from pathlib import Path

import run

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from s3 import FaultProxy, Moto, SeaweedFS  # noqa: E402


class Tiered(run.Bench):
    def cold(self, _):
        weed = os.environ.get("SPOOL_SEAWEEDFS")
        with (SeaweedFS if weed else Moto)() as s3, FaultProxy(s3.endpoint) as proxy:
            self.environ.update(s3.env)
            bucket, spool = s3.bucket(), [self.spool, "-d", self.path("tiered")]
            copies = 2 if self.quick else 13
            self.seconds([*spool, "topics", "tier", f"s3://{bucket}"])
            self.seconds([*spool, "topics", "create", "t", "-c", "remote.storage.enable=true",
                          "-c", "local.retention.bytes=0", "-c", f"segment.bytes={'1G' if weed else '4M'}"])
            self.seconds([*spool, "produce", "t", *[self.lines()] * copies])
            self.seconds([*spool, "topics", "offload", "--roll"])
            listed = s3.client.get_paginator("list_objects_v2").paginate(Bucket=bucket).search("Contents[].Key")
            curl = ["curl", "--silent", "--fail", "--aws-sigv4", "aws:amz:us-east-1:s3",
                    "--user", f"{s3.env['AWS_ACCESS_KEY_ID']}:{s3.env['AWS_SECRET_ACCESS_KEY']}",
                    "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                    *(f"{s3.endpoint}/{bucket}/{key}" for key in listed if key.endswith(".log"))]
            consume = [*spool, "consume", "t"]
            ours, theirs = self.turns(3, lambda: self.seconds(consume), lambda: self.seconds(curl))
            yield self.row("cold-read", "ms", ours * 1e3, theirs * 1e3, "ratio")
            out = self.path("out")
            yield self.row("cold-memory", "MB", self.peak(consume, stdout=out) / run.MB, 0, "most", 64)
            if os.path.getsize(out) != copies * os.path.getsize(self.lines()):
                raise SystemExit("tiered.py: the topic was not read completely")
            self.environ["AWS_ENDPOINT_URL"] = proxy.endpoint
            self.seconds([*consume, "-o", str(copies * self.lines_count // 3), "-c", "1"])
            yield self.row("cold-record", "MB", proxy.bytes_down / run.MB, 0, "most", 5)

    CASES = (("cold", cold),)


if __name__ == "__main__":
    sys.exit(run.main(Tiered))
