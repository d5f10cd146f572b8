#!/usr/bin/env python3
"""A cluster confirms a commit without writing its marker, as in KAFKA-20734. The job's next run aborts those records
by taking an epoch, and must then report their loss."""

import os
import struct
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from fault_proxy import FaultProxy, Request
from harness import PATIENCE, SPOOL, Server, equal, eventually, main, spool

END_TXN = 26


def confirm_without_marker(request):
    if request.key != END_TXN:
        return request.forward()
    tags = b"\0" * (request.version >= 3)
    return request.correlation + tags + struct.pack(">ih", 0, 0) + tags


def check(root, command, **environment):
    proxy, target = FaultProxy(), f"{root}/target"
    proxy.broker_port = Server(target, "--advertise", proxy.address).port
    Path(root, "input").write_text("a\nb\n")
    spool(f"{root}/source", "produce", "t", f"{root}/input")
    source = {"produce": ["input", "-b"], "replay": ["-d", "source", "--to-bootstrap-server"]}[command]

    def job(*options, status=0):
        done = subprocess.run([SPOOL, command, "t", *source, proxy.address, "--resume", "state", *options], cwd=root,
                              env=os.environ | environment, capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == status, done
        return done.stderr

    proxy.fault = confirm_without_marker
    job()
    proxy.fault = Request.forward
    said = job(status=4)
    assert "the transaction of offset 1 is aborted" in said and "--resend-doubtful" in said, said
    job("--resend-doubtful")
    equal(eventually("the records", lambda: spool(target, "consume", "t")), b"a\nb\n")
    equal(job(), "")


def test_native_client(root):
    check(root, "produce")


def test_librdkafka_sends(root):
    check(root, "replay", SPOOL_NATIVE_CLIENT="minimal")


def test_only_librdkafka(root):
    check(root, "produce", SPOOL_NATIVE_CLIENT="off")


if __name__ == "__main__":
    main(globals())
