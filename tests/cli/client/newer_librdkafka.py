#!/usr/bin/env python3
"""What only newer versions of librdkafka have: telemetry (KIP-714) and the consumer protocol (KIP-848).

If the installed version is too old, the one in the package confluent-kafka is used."""

import ctypes
import os
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
from consumer_members import FAST
from fault_proxy import FaultProxy
from harness import SLOW, SPOOL, Server, equal, eventually, main, spool
from text_commands import run, run_ok
from venv_packages import PACKAGES

JOIN_GROUP, INIT_PRODUCER_ID, CONSUMER_GROUP_HEARTBEAT = 11, 22, 68
OLDEST = 0x02080000
PROTOCOL = "-Xgroup.protocol=consumer"


def fill(root, first, end):
    spool(root, "produce", "t", "--partitions", "4", "--partitioner", "rr",
          input=b"".join(b"%d\n" % n for n in range(first, end)))


def numbers(text):
    return sorted(map(int, text.split()))


def test_telemetry_is_off_by_default(root):
    fill(root, 0, 4)
    address = Server(root).address
    for command in ["consume", "t", "-g", "g"], ["groups", "describe", "g"], ["produce", "t", "--value", "x"]:
        for given, wanted in ([], "false"), (["-Xenable.metrics.push=true"], "true"):
            said = run_ok(*command, "-b", address, "-v", "-Xdebug=conf", *given, SPOOL_NATIVE_CLIENT="off").stderr
            assert said.count(f"enable.metrics.push = {wanted}") == said.count("Client configuration") > 0, said


def test_the_consumer_protocol(root):
    fill(root, 0, 8)
    proxy, keys = FaultProxy(), set()
    proxy.broker_port = Server(root, "--advertise", proxy.address, *FAST).port
    proxy.fault = lambda request: keys.add(request.key) or request.forward()
    for group, more in ("plain", []), ("short", ["-Xmax.poll.interval.ms=30000"]), ("program", ["--exec", "cat"]):
        for wanted in range(8), []:
            done = run_ok("consume", "t", "-g", group, "-b", proxy.address, PROTOCOL, *more)
            equal((numbers(done.stdout), done.stderr), (list(wanted), ""))
    for _ in range(2):
        run_ok("consume", "t", "-g", "stage", "--to", "out", "-b", proxy.address, PROTOCOL)
    equal(numbers(spool(root, "consume", "out")), list(range(8)))
    equal(keys & {JOIN_GROUP, CONSUMER_GROUP_HEARTBEAT}, {CONSUMER_GROUP_HEARTBEAT})


def test_members_of_the_consumer_protocol_rebalance(root):
    fill(root, 0, 8)
    address = Server(root, *FAST).address

    def join():
        Server.running.append(subprocess.Popen([SPOOL, "consume", "t", "-g", "g", "-fq", "--to", "out", "-b", address,
                                                PROTOCOL]))
        return Server.running[-1]

    def shares():
        rows = run_ok("groups", "describe", "--members", "--format", "csv", "-b", address).stdout.splitlines()
        return [int(row.split(",")[5]) for row in rows[1:]]

    def check(wanted, end):
        eventually(f"the shares {wanted}", lambda: shares() == wanted)
        fill(root, end - 8, end)
        run_ok("groups", "describe", "g", "--until-caught-up", "-b", address)
        eventually("each record once", lambda: numbers(spool(root, "consume", "out")) == list(range(end)))

    first = join()
    check([4], 16)
    join()
    check([2, 2], 24)
    first.terminate()
    check([4], 32)


def test_a_static_member_waits_for_its_id(root):
    fill(root, 0, 4)
    session = [f"-cgroup.consumer.{name}.timeout.ms={4000 * min(SLOW, 3)}" for name in ("session", "min.session")]
    proxy, initialized = FaultProxy(), set()
    proxy.broker_port = Server(root, "--advertise", proxy.address, *FAST, *session).port

    def note_init(request):
        if request.key == INIT_PRODUCER_ID:
            initialized.update(name for name in (b"first", b"second") if name in request.frame)
        return request.forward()

    def join(name):
        Server.running.append(subprocess.Popen(
            [SPOOL, "consume", "t", "-g", "g", "-f", "--to", "out", "-b", proxy.address, PROTOCOL,
             "-Xgroup.instance.id=one", f"-Xclient.id=spool-{name}"], stderr=subprocess.PIPE))
        return Server.running[-1]

    def check(end):
        fill(root, end - 4, end)
        eventually("each record once", lambda: numbers(spool(root, "consume", "out")) == list(range(end)))

    proxy.fault = note_init
    spool(root, "topics", "create", "out", "-p", "4")
    first = join("first")
    check(8)
    second = join("second")
    assert b"to release group.instance.id=one" in second.stderr.readline()
    check(12)
    equal(initialized, {b"first"})
    first.kill()
    check(16)
    equal(initialized, {b"first", b"second"})


def test_a_wait_for_an_instance_id_is_reported_once(root):
    fill(root, 0, 4)
    member = ["consume", "t", "-g", "g", "-b", Server(root, *FAST).address, PROTOCOL, "-Xgroup.instance.id=one"]
    Server.running.append(subprocess.Popen([SPOOL, *member, "-f"], stdout=subprocess.PIPE))
    assert Server.running[-1].stdout.readline()
    # Any other wait for partitions is reported after 10 seconds.
    said = run(*member, "--timeout", "12s", status=124).stderr
    equal((said.count("to release group.instance.id=one"), "to assign partitions" in said), (1, False))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as libraries:
        if ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < OLDEST:
            Path(libraries, "librdkafka.so.1").symlink_to(next(PACKAGES.glob("confluent_kafka.libs/librdkafka*")))
            os.environ["LD_LIBRARY_PATH"] = libraries
        main(globals())
