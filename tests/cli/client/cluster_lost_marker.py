#!/usr/bin/env python3
# ctest: slow
"""A cluster confirms a commit without writing its marker, as in KAFKA-20734. The native client ends the transaction
again. If librdkafka sends, the job's next run aborts those records by taking an epoch, and must report their loss."""

import os
import signal
import struct
import subprocess
import threading
from pathlib import Path

import search_path  # noqa: F401
from fault_proxy import FaultProxy, Request
from harness import PATIENCE, SPOOL, Server, equal, eventually, main, spool

ADD_PARTITIONS, ADD_OFFSETS, END_TXN = 24, 25, 26
LOAD = ["produce", "out", "input", "--resume", "state"]
STAGE = ["consume", "in", "-g", "g", "--to", "out"]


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


class Cluster:
    """Writes no marker until a transaction has been opened again `repairs` times."""

    def __init__(self, root, repairs):
        self.root, self.log, self.repairs = root, f"{root}/log", repairs
        self.skipped, self.ended = threading.Event(), False
        Path(root, "input").write_text("a\nb\n")
        spool(self.log, "topics", "create", "in", "out")
        spool(self.log, "produce", "in", f"{root}/input")
        self.proxy = FaultProxy()
        self.proxy.broker_port = Server(self.log, "--advertise", self.proxy.address).port
        self.proxy.fault = self.handle

    def handle(self, request):
        if request.key in (ADD_PARTITIONS, ADD_OFFSETS) and self.ended:
            self.ended = False
            self.repairs -= 1
        if request.key != END_TXN or self.repairs <= 0:
            return request.forward()
        self.ended = True
        self.skipped.set()
        return confirm_without_marker(request)

    def run(self, *command, stop=None):
        job = subprocess.Popen([SPOOL, *command, "-b", self.proxy.address], cwd=self.root, text=True,
                               stderr=subprocess.PIPE)
        Server.running.append(job)
        if stop:
            assert self.skipped.wait(PATIENCE)
            job.send_signal(stop)
        said = job.communicate(timeout=PATIENCE)[1]
        return job.returncode, said

    def check_repaired(self, *command, stored=b"a\nb\n"):
        status, said = self.run(*command)
        assert status == 0 and said.count("ending it again") == 1, (status, said)
        equal(spool(self.log, "consume", "out"), stored)


def test_load_is_repaired(root):
    cluster = Cluster(root, repairs=2)
    cluster.check_repaired(*LOAD)
    equal(cluster.run(*LOAD), (0, ""))


def test_transaction_is_repaired(root):
    Cluster(root, repairs=1).check_repaired("produce", "out", "input", "--transaction")


def test_stage_is_repaired(root):
    Cluster(root, repairs=1).check_repaired(*STAGE)


def test_offsets_alone_are_repaired(root):
    cluster = Cluster(root, repairs=1)
    cluster.check_repaired(*STAGE, "--pipe", "sed d", stored=b"")
    equal(spool(cluster.log, "consume", "in", "-g", "g", "--peek"), b"")


def test_next_run_repairs_after_a_timeout(root):
    cluster = Cluster(root, repairs=1000)
    status, said = cluster.run(*LOAD, "--timeout", "3s")
    assert status > 0 and "without writing its marker" in said, (status, said)
    cluster.repairs = 1
    cluster.check_repaired(*LOAD)


def test_stopped_stage_warns(root):
    status, said = Cluster(root, repairs=1000).run(*STAGE, "-f", stop=signal.SIGTERM)
    assert status != 0 and "is committed, but a partition may still have it open" in said, (status, said)


def test_next_run_of_a_static_stage_repairs(root):
    cluster, stage = Cluster(root, repairs=1000), [*STAGE, "-Xgroup.instance.id=one"]
    said = cluster.run(*stage, "-f", stop=signal.SIGTERM)[1]
    assert "the next run with this group.instance.id completes it" in said, said
    cluster.repairs = 0
    equal(cluster.run(*stage)[0], 0)
    equal(spool(cluster.log, "consume", "out"), b"a\nb\n")


def test_librdkafka_sends(root):
    check(root, "replay", SPOOL_NATIVE_CLIENT="minimal")


def test_only_librdkafka(root):
    check(root, "produce", SPOOL_NATIVE_CLIENT="off")


if __name__ == "__main__":
    main(globals())
