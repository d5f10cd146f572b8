#!/usr/bin/env python3
"""Tiered storage against SeaweedFS, which checks signatures. Skipped unless $SPOOL_SEAWEEDFS names `weed`."""

import os
import sys

import search_path  # noqa: F401
import s3_scenarios
from s3 import FaultProxy, SeaweedFS
from s3_scenarios import Bucket
from tiered import run_tests

test_round_trip = s3_scenarios.test_round_trip
test_killed_during_upload = s3_scenarios.test_killed_during_upload


def test_wrong_secret(root, s3, proxy):
    log = Bucket(root, s3, proxy).log.add_segments(0, 1)
    log.env["AWS_SECRET_ACCESS_KEY"] = "wrong"
    log.fails(7, "SignatureDoesNotMatch", "consume", "t")


if not os.environ.get("SPOOL_SEAWEEDFS"):
    print("SKIP: SPOOL_SEAWEEDFS is not set; sh tests/ci.sh optional runs this test")
    sys.exit(77)
with SeaweedFS() as server, FaultProxy(server.endpoint) as in_front:
    run_tests(globals(), server, in_front)
