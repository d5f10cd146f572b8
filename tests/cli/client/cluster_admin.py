#!/usr/bin/env python3
# ctest: slow
"""topics, groups and reset-offsets agree on a directory and with -b, and need few access rights."""

import json
import struct
import subprocess
import sys

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, SPOOL, equal, main, spool, string
from proxied_broker import serve
from raw_producer import Producer
from remote_commands import lines, run

OFFSET_COMMIT, OFFSET_FETCH, DESCRIBE_GROUPS, LIST_GROUPS = 8, 9, 15, 16
GROUP_AUTHORIZATION_FAILED = 30
OPERATIONS_NOT_REQUESTED = struct.pack(">i", -2**31)


def both(log, proxy, *argv):
    """The status and stdout, which must be the same in both modes."""
    local = subprocess.run([SPOOL, "-d", log, *argv], capture_output=True, timeout=60 * SLOW)
    status, out, err = run(proxy.address, *argv)
    assert (status, out) == (local.returncode, local.stdout), (status, out, err, local)
    return status, out


def describe_as_dead(group, error):
    def fault(request):
        if request.key != DESCRIBE_GROUPS or group.encode() not in request.body:
            return request.forward()
        if request.version >= 5:
            name = bytes([len(group) + 1]) + group.encode()
            return (request.correlation + struct.pack(">xiBh", 0, 2, error) + name +
                    b"\5Dead\1\1\1" + OPERATIONS_NOT_REQUESTED + bytes(2))
        return (request.correlation + bytes(4 * (request.version >= 1)) +
                struct.pack(">ih", 1, error) + string(group) + string("Dead") +
                bytes(8) + (OPERATIONS_NOT_REQUESTED if request.version >= 3 else b""))
    return fault


def test_markers_and_aborted_records_are_not_waited_for(root):
    proxy, server = serve(root)

    def status(*check):
        return both(root, proxy, "groups", "describe", "g", *check)[0]

    spool(root, "produce", "t", "--transaction", input=lines(3))
    for offset, behind in ("2", 1), ("3", 0):
        spool(root, "reset-offsets", "-g", "g", "-t", "t", "--to-offset", offset, "--execute")
        equal(status("--max-lag", "0"), behind)
    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("t", [b"open"])[0], 0)
    equal(status("--max-lag", "0"), 1)
    described = run(proxy.address, "topics", "describe", "t", "--format", "jsonl")[1]
    equal(json.loads(described)["open_transactions"], 1)
    spool(root, "topics", "abort", "t", "-y")
    equal(status("--until-caught-up"), 0)
    spool(root, "produce", "t", input=lines(1))
    equal(status("--max-lag", "0"), 1)


def test_the_cluster_validates_configs(root):
    proxy, _ = serve(root)
    spool(root, "topics", "create", "a", "b")
    sent = []
    proxy.fault = lambda request: sent.append(request.body) or request.forward()
    for action in ["create", "c", "d"], ["alter", "a", "b"]:
        sent.clear()
        equal(both(root, proxy, "topics", *action, "-c", "vendor.setting=1")[0], 2)
        assert any(b"vendor.setting" in body for body in sent), action


def test_a_forbidden_group_hides_no_other(root):
    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(1))
    spool(root, "reset-offsets", "-g", "open", "-g", "hidden", "-t", "t", "--to-latest",
          "--execute")
    proxy.fault = describe_as_dead("hidden", GROUP_AUTHORIZATION_FAILED)
    equal(run(proxy.address, "groups", "list"), (0, b"hidden\nopen\n", b""))
    status, out, _ = run(proxy.address, "groups", "list", "--format", "json")
    equal((status, {g["group"]: g["state"] for g in json.loads(out)}),
          (0, {"open": "Empty", "hidden": None}))
    for names, expected in ([], 1), (["hidden", "open"], 1), (["--regex", "o.*"], 0):
        status, out, err = run(proxy.address, "groups", "describe", *names)
        equal((status, b"open" in out, b"hidden" in err), (expected, True, bool(expected)))


def test_lag_needs_no_right_to_read(root):
    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(3))
    spool(root, "reset-offsets", "-g", "g", "-t", "t", "--to-earliest", "--execute")
    proxy.fault = faults.First(faults.Request.forward, {faults.FETCH})
    equal(both(root, proxy, "groups", "describe", "g", "--max-lag", "3")[0], 0)
    equal(proxy.fault.seen, {})


def test_reading_without_a_group_needs_no_coordinator(root):
    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(3))
    find_coordinator = 10
    proxy.fault = faults.First(faults.Request.forward, {find_coordinator})
    for how in ["--exec", "cat"], ["--offsets-file", f"{root}/offsets"]:
        equal(run(proxy.address, "consume", "t", *how), (0, lines(3), b""))
    equal(proxy.fault.seen, {})


def test_a_consumer_protocol_group_is_active(root):
    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(1))
    proxy.fault = describe_as_dead("live", 0)
    with subprocess.Popen([SPOOL, "-d", root, "consume", "t", "-g", "live", "-f"],
                          stdout=subprocess.PIPE) as member:
        try:
            equal(member.stdout.readline(), lines(1))
            for action in ["list"], ["describe", "live"]:
                out = run(proxy.address, "groups", *action, "--state", "--format", "jsonl")[1]
                equal((json.loads(out)["state"], json.loads(out)["members"]), ("Stable", None))
            reset = ["reset-offsets", "-g", "live", "-t", "t", "--to-earliest", "--execute"]
            equal(both(root, proxy, *reset)[0], 4)
        finally:
            member.kill()


def test_a_streams_group_is_listed_and_checked_for_lag(root):
    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(3))
    spool(root, "reset-offsets", "-g", "wordcount", "-t", "t", "--to-earliest", "--execute")

    def like_kafka(request):
        if request.key != LIST_GROUPS:
            return describe_as_dead("wordcount", 0)(request)
        equal(request.version, 5)
        groups = (b"wordcount", b"streams", state, b"streams"), (b"workers", b"connect", b"Stable", b"classic")
        rows = [b"".join(bytes([len(field) + 1]) + field for field in group) + b"\0" for group in groups]
        return request.correlation + struct.pack(">xihB", 0, 0, len(rows) + 1) + b"".join(rows) + b"\0"

    proxy.fault = like_kafka
    for state in b"Empty", b"Stable":
        equal(run(proxy.address, "groups", "list"), (0, b"wordcount\n", b""))
        assert state in run(proxy.address, "groups", "list", "--state")[1]
        for chosen in [], ["wordcount"], ["-t", "t"]:
            equal([run(proxy.address, "groups", "describe", *chosen, "--max-lag", n)[0] for n in "23"], [1, 0])
    equal(run(proxy.address, "reset-offsets", "-g", "wordcount", "-t", "t", "--to-latest", "--execute")[0], 4)


def test_copy_keeps_commit_metadata(root):
    proxy, server = serve(root)
    spool(root, "produce", "t", input=lines(1))
    client = Producer(server)
    partition = struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0)
    client.ask(OFFSET_COMMIT, 7, string("a") + struct.pack(">ihh", -1, 0, -1) + partition +
               struct.pack(">qi", 1, -1) + string("checkpoint"))
    equal(run(proxy.address, "groups", "copy", "a", "b"), (0, b"", b""))
    assert b"checkpoint" in client.ask(OFFSET_FETCH, 5, string("b") + partition)


if __name__ == "__main__":
    sys.exit(main(globals()))
