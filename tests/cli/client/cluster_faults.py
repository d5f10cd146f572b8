#!/usr/bin/env python3
# ctest: long slow
"""Every -b command gives the right result through a slow, throttling or disconnecting broker."""

import concurrent.futures
import pathlib
import struct
import subprocess
import sys

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, equal, main, spool
from proxied_broker import serve
from raw_producer import Producer
from remote_commands import BY_LIBRDKAFKA, lines, run, start

# A group waits for a member whose join or leave was lost until its session times out.
JOIN_GROUP, LEAVE_GROUP = 11, 13
DROPPABLE = set(range(100)) - {JOIN_GROUP, LEAVE_GROUP}
UNKNOWN_PRODUCER_ID = 59
REFUSALS = {faults.PRODUCE: faults.refuse_produce, faults.FETCH: faults.throttle_fetch,
            faults.LIST_OFFSETS: faults.refuse_list_offsets}
FAULTS = {
    "delay": lambda: faults.delay(0.03),
    "refuse": lambda: faults.First(lambda r: REFUSALS[r.key](r), REFUSALS, times=2),
    "drop_request": lambda: faults.First(faults.drop_request, DROPPABLE),
    "drop_response": lambda: faults.First(faults.drop_response, DROPPABLE),
}


def every_command(root, name):
    log = f"{root}/{name}"
    proxy, server = serve(log)

    def remote(*argv, stdin=b""):
        proxy.fault = FAULTS[name]()
        status, out, err = run(proxy.address, *argv, stdin=stdin)
        assert status == 0, (name, argv, status, err)
        return out

    remote("topics", "create", "t")
    remote("produce", "t", stdin=lines(5))
    remote("produce", "t", "--transaction", stdin=lines(5, 9))
    for how in [], BY_LIBRDKAFKA, ["-n", "9"], ["-g", "joined"]:
        equal(remote("consume", "t", *how), lines(9))
    equal(remote("topics", "list"), b"t\n")
    equal(remote("topics", "offsets", "t"), spool(log, "topics", "offsets", "t"))
    equal(remote("groups", "list"), b"joined\n")
    # Another group: a dropped connection can take the LeaveGroup request with it.
    remote("reset-offsets", "-g", "g", "-t", "t", "--to-offset", "4", "--execute")
    equal(remote("groups", "export", "g"), b"t,0,4\n")
    assert b"4" in remote("groups", "describe", "g").split()
    remote("groups", "delete", "g")
    equal(spool(log, "groups", "list"), b"joined\n")
    remote("replay", "t", "--verbatim", "--to-dir", log + ".copy")
    equal(spool(log + ".copy", "consume", "t"), lines(9))
    remote("replay", "t", "--to-topic", "u", "--speed", "max")
    equal(spool(log, "consume", "u"), lines(9))
    remote("topics", "trim", "t", "-o", "3", "-y")
    equal(spool(log, "consume", "t"), lines(3, 9))
    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("u", [b"open"])[0], 0)
    remote("topics", "abort", "u", "-y")
    assert producer.write_new("u", [b"fenced"])[0] != 0
    remote("topics", "alter", "u", "-p", "2", "-c", "segment.ms=765432")
    assert b"765432" in remote("topics", "describe", "u")
    remote("topics", "delete", "u", "-y")
    equal(spool(log, "topics", "list"), b"t\n")


def test_every_command(root):
    with concurrent.futures.ThreadPoolExecutor(len(FAULTS)) as pool:
        list(pool.map(lambda name: every_command(root, name), FAULTS))


def test_a_producer_that_the_broker_forgot_stores_each_record_once(root):
    proxy, _ = serve(root + "/log")
    requests = []

    def forget_at_the_third(request):
        if request.key == faults.PRODUCE:
            requests.append(request)
            if len(requests) == 3:
                return faults.refuse_produce(request, UNKNOWN_PRODUCER_ID)
        return request.forward()

    proxy.fault = forget_at_the_third
    data = b"".join(b"%0200d\n" % n for n in range(3000))
    status, _, err = run(proxy.address, "produce", "t", "-X", "batch.size=50000", "-z", "none", stdin=data)
    assert status == 0 and len(requests) > 3, (status, len(requests), err)
    assert spool(root + "/log", "consume", "t") == data


def test_no_batch_overtakes_a_refused_first_batch(root):
    proxy, _ = serve(root + "/log")
    data = b"".join(b"%0200d\n" % n for n in range(15_000))
    pathlib.Path(root, "input").write_bytes(data)
    for n, how in enumerate([[], ["-X", "batch.size=50000"], ["-k", "key"], ["--acks", "1"],
                             ["-X", "batch.size=50000", *BY_LIBRDKAFKA], ["--acks", "1", *BY_LIBRDKAFKA]]):
        proxy.fault = faults.First(faults.refuse_produce, {faults.PRODUCE})
        equal(run(proxy.address, "produce", f"t{n}", root + "/input", *how)[0], 0)
        assert proxy.fault.seen
        assert spool(root + "/log", "consume", f"t{n}") == data, how


def test_produce_needs_no_right_to_describe_configs(root):
    describe_configs, topic_resource, topic_authorization_failed = 32, 2, 29

    def deny(request):
        if request.version >= 4:
            return request.correlation + struct.pack(
                ">bibhbbb1sbbb", 0, 0, 2, topic_authorization_failed, 0, topic_resource, 2, b"t", 1, 0, 0)
        return request.correlation + struct.pack(
            ">iihhbh1si", 0, 1, topic_authorization_failed, -1, topic_resource, 1, b"t", 0)

    proxy, _ = serve(root)
    proxy.fault = faults.First(deny, {describe_configs}, times=100)
    for data in lines(3), lines(3, 6):  # the first run creates the topic
        equal(run(proxy.address, "produce", "t", stdin=data)[0], 0)
    assert proxy.fault.seen
    equal(spool(root, "consume", "t"), lines(6))


def test_group_commands_wait_for_the_coordinator(root):
    offset_commit, offset_fetch = 8, 9

    def refuse(request):
        """Sets the last error code of the response, which only tagged fields follow."""
        response = bytearray(request.forward())
        if request.key == offset_fetch:
            tags = (request.version >= 6) + (request.version >= 8)
        else:
            tags = 3 * (request.version >= 8)
        struct.pack_into(">h", response, len(response) - tags - 2, error)
        return bytes(response)

    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(20))
    for error in 14, 15, 16:  # loading, not available, not the coordinator
        proxy.fault = faults.First(refuse, {offset_commit, offset_fetch})
        status, _, err = run(proxy.address, "reset-offsets", "-g", "g", "-t", "t",
                             "--to-offset", str(error), "--execute")
        assert status == 0, (error, status, err)
        proxy.fault = faults.First(refuse, {offset_fetch})
        equal(run(proxy.address, "groups", "export", "g")[:2], (0, b"t,0,%d\n" % error))
        assert proxy.fault.seen


def test_a_forwarder_outlasts_a_source_without_a_leader(root):
    proxy, _ = serve(root + "/log")
    spool(root + "/log", "produce", "t", input=lines(2))
    proxy.fault = faults.First(lambda r: faults.refuse_list_offsets(r, faults.NOT_LEADER_OR_FOLLOWER),
                               {faults.LIST_OFFSETS}, times=sys.maxsize)
    with start(proxy.address, "replay", "t", "-f", "-c", "2", "--to-dir", root + "/copy") as forwarder:
        try:
            # The command has seen the error only when its clients have given up.
            assert any(line.endswith(b"; trying again\n") for line in forwarder.stderr)
            proxy.fault = faults.Request.forward
            equal(forwarder.wait(60 * SLOW), 0)
        finally:
            forwarder.kill()
    equal(spool(root + "/copy", "consume", "t"), lines(2))


def test_follow_prints_all_that_the_process_wrote(root):
    proxy, _ = serve(root)
    proxy.fault = faults.delay(0.3, {faults.FETCH})
    spool(root, "produce", "t", input=lines(1))
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as writer:
        follow = ["consume", "t", "-f", "--pid", str(writer.pid)]
        readers = [start(proxy.address, *follow, *how)
                   for how in ([], ["-g", "g"], ["-g", "jobs", "--exec", "cat"])]
        for reader in readers:
            equal(reader.stdout.readline(), lines(1))
        spool(root, "produce", "t", input=lines(1, 9))
    for reader in readers:
        equal((reader.communicate(timeout=60 * SLOW)[0], reader.returncode), (lines(1, 9), 0))
    equal(spool(root, "groups", "export", "g"), b"t,0,9\n")
    equal(run(proxy.address, *follow, "-g", "late")[:2], (0, lines(9)))


if __name__ == "__main__":
    sys.exit(main(globals()))
