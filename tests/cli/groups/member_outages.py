#!/usr/bin/env python3
# ctest: threads long slow
"""A member of a cluster's group survives what Kafka calls transient, but gives way to its successor."""

import os
import re
import shlex
import signal
import struct
import subprocess
import threading
import time
from pathlib import Path

import search_path  # noqa: F401
from fault_proxy import FaultProxy, First, Request, drop_request
from harness import PATIENCE, SLOW, SPOOL, Server, equal, eventually, main, spool

OFFSET_COMMIT, OFFSET_FETCH, HEARTBEAT, DESCRIBE_GROUPS = 8, 9, 12, 15
REBALANCE_IN_PROGRESS, STALE_MEMBER_EPOCH = 27, 113
SESSION_S = 3
FOLLOW = "consume in -g g -f -Xheartbeat.interval.ms=100 -Xreconnect.backoff.max.ms=100"
STATIC = f"{FOLLOW} -Xgroup.instance.id=one -Xsession.timeout.ms={SESSION_S * 1000}"
GATED = "--exec 'touch began; while [ -e hold ]; do sleep 0.05; done; cat'"


class Cluster:
    def __init__(self, root):
        self.root, self.log, self.count = Path(root), f"{root}/log", 0
        os.environ["XDG_STATE_HOME"] = root
        spool(self.log, "topics", "create", "in", "out")
        (self.root / "properties").write_text("group.min.session.timeout.ms=1000\n")
        self.proxy = FaultProxy()
        self.serve()

    def serve(self):
        self.server = Server(self.log, "--advertise", self.proxy.address, "--properties", self.root / "properties")
        self.proxy.broker_port = self.server.port
        self.proxy.fault = Request.forward

    def stop(self):
        self.proxy.broker_port = 0  # another test may get the port
        self.proxy.fault = drop_request
        self.server.end()

    def start(self, line):
        out, err = (self.root / f"{len(Server.running)}.{name}" for name in ("out", "err"))
        with out.open("w") as stdout, err.open("w") as stderr:
            job = subprocess.Popen([SPOOL, *shlex.split(line), "-b", self.proxy.address], cwd=self.root, stdout=stdout,
                                   stderr=stderr)
        Server.running.append(job)
        job.printed, job.said = out.read_text, err.read_text
        return job

    def produce(self):
        self.count += 1
        spool(self.log, "produce", "in", "--value", str(self.count))

    def feed(self, job):
        """Adds a record, and waits until the job has committed it."""
        def is_committed():
            assert job.poll() is None, job.said()
            return subprocess.run([SPOOL, "groups", "export", "g", "-d", self.log], capture_output=True, text=True,
                                  check=False).stdout == f"in,0,{self.count}\n"
        self.produce()
        eventually("the commit", is_committed)

    def hold_job(self):
        """Returns the file that keeps a GATED job running."""
        (self.root / "began").unlink(missing_ok=True)
        (self.root / "hold").touch()
        self.produce()
        eventually("the job", (self.root / "began").exists)
        return self.root / "hold"

    def check_exact(self):
        want = [b"%d" % n for n in range(1, self.count + 1)]
        eventually("each result once", lambda: spool(self.log, "consume", "out").split() == want)


def check_outage(root, more):
    cluster = Cluster(root)
    job = cluster.start(f"{STATIC} {GATED} {more}")
    cluster.feed(job)
    hold = cluster.hold_job()
    cluster.stop()
    hold.unlink()
    time.sleep(SESSION_S + 2)
    cluster.serve()
    cluster.feed(job)
    return cluster


def test_static_stage_rejoins(root):
    check_outage(root, "--to out").check_exact()


def test_static_worker_rejoins(root):
    check_outage(root, "-Xpartition.assignment.strategy=cooperative-sticky")


def test_paused_member_rejoins_once_it_sees_the_members(root):
    def hide_members(request):
        if request.key != DESCRIBE_GROUPS:
            return request.forward()
        asked.append(request)
        return drop_request(request)

    cluster, asked = Cluster(root), []
    job = cluster.start(STATIC)
    cluster.feed(job)
    job.send_signal(signal.SIGSTOP)
    time.sleep(SESSION_S + 1)
    cluster.proxy.fault = hide_members
    job.send_signal(signal.SIGCONT)
    eventually("a question", lambda: asked)
    cluster.produce()
    eventually("more questions", lambda: len(asked) > 3)
    equal(job.printed(), "1\n")
    cluster.proxy.fault = Request.forward
    cluster.feed(job)
    equal(job.printed(), "1\n2\n3\n")


def check_replaced(root, more, pause_s):
    cluster = Cluster(root)
    old = cluster.start(f"{STATIC} {GATED} {more}")
    cluster.feed(old)
    hold = cluster.hold_job()
    old.send_signal(signal.SIGSTOP)
    hold.unlink()
    successor = cluster.start(f"{STATIC} {GATED} {more}")
    cluster.feed(successor)
    time.sleep(pause_s)
    old.send_signal(signal.SIGCONT)
    eventually("an exit", lambda: old.poll() is not None or successor.poll() is not None)
    assert old.poll() == 1 and "fenced" in old.said(), (old.poll(), old.said(), successor.said())
    cluster.feed(successor)
    return cluster


def test_replaced_stage_exits(root):
    check_replaced(root, "--to out", SESSION_S + 1).check_exact()


def test_replaced_worker_exits(root):
    check_replaced(root, "", SESSION_S + 1)


def test_replaced_stage_exits_within_its_session(root):
    check_replaced(root, "--to out -Xsession.timeout.ms=45000", 0).check_exact()


def with_error(request, error, tagged_fields):
    """The broker's response, with another error code as its last field."""
    return request.forward()[:-2 - tagged_fields] + struct.pack(">h", error) + bytes(tagged_fields)


def test_stale_member_epoch(root):
    cluster = Cluster(root)
    cluster.proxy.fault = First(lambda r: with_error(r, STALE_MEMBER_EPOCH, 3 * (r.version >= 8)), [OFFSET_COMMIT], 2)
    cluster.produce()
    job = cluster.start("consume in -g g")
    equal((job.wait(PATIENCE), job.printed()), (0, "1\n"))
    assert cluster.proxy.fault.seen and "commit" not in job.said(), job.said()


def check_commit_timeout(root, more):
    cluster = Cluster(root)
    (cluster.root / "hold").touch()
    cluster.produce()
    job = cluster.start(f"consume in -g g --timeout {3 * SLOW}s {GATED} {more}")
    eventually("the job", (cluster.root / "began").exists)
    cluster.server.freeze()
    (cluster.root / "hold").unlink()
    assert job.wait(40 * SLOW) > 0 and "cannot commit" in job.said(), job.said()


def test_commit_obeys_timeout(root):
    check_commit_timeout(root, "")


def test_commit_of_a_follower_obeys_timeout(root):
    check_commit_timeout(root, "-f")


def deny_offset(root, times):
    """Makes a member rejoin, and answers so many of its OffsetFetch requests with "no offset"."""
    def deny(request):
        denied.set()
        return request.forward().replace(struct.pack(">iq", 0, 1), struct.pack(">iq", 0, -1))

    cluster, denied = Cluster(root), threading.Event()
    job = cluster.start(FOLLOW)
    cluster.feed(job)
    faults = {HEARTBEAT: First(lambda r: with_error(r, REBALANCE_IN_PROGRESS, int(r.version >= 4))),
              OFFSET_FETCH: First(deny, times=times)}
    cluster.proxy.fault = lambda request: faults.get(request.key, Request.forward)(request)
    assert denied.wait(PATIENCE)
    cluster.feed(job)
    return job.printed().split(), "warning: in-0: the committed offset is gone" in job.said()


def test_briefly_denied_offset(root):
    equal(deny_offset(root, 2), (["1", "2"], False))


def test_lost_offset(root):
    equal(deny_offset(root, 1000), (["1", "1", "2"], True))


def test_unit_of_the_manual(root):
    cluster = Cluster(root)
    page = (Path(__file__).resolve().parents[3] / "man/spool-pipelines.7.md").read_text().replace("\\\n", "")
    line = re.search(r"ExecStart=spool (.*)", page.split("spool-stage.service")[1])[1]
    line = line.replace("/etc/spool/", "").replace("%H", "host")
    (cluster.root / "client.properties").write_text(f"bootstrap.servers={cluster.proxy.address}\n"
                                                    "session.timeout.ms=1800000\n")  # no restart may wait for it
    spool(cluster.log, "topics", "create", "orders", "paid")
    paid = []
    for stop in signal.SIGKILL, signal.SIGTERM, signal.SIGTERM:
        paid.append(b'{"paid":true,"n":%d}' % len(paid))
        spool(cluster.log, "produce", "orders", input=paid[-1] + b'\n{"paid":false}\n')
        Server.running.append(job := subprocess.Popen([SPOOL, *shlex.split(line)], cwd=root))
        eventually("each paid order once", lambda: spool(cluster.log, "consume", "paid").split() == paid)
        job.send_signal(stop)
        equal(job.wait(PATIENCE), -stop)


if __name__ == "__main__":
    main(globals())
