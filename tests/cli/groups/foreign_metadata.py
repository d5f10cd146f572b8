#!/usr/bin/env python3
# ctest: slow
"""A plain consumer and a reset leave no commit metadata that the group's own application cannot decode."""

import base64
import re
import struct
import subprocess

import search_path  # noqa: F401
from fault_proxy import FaultProxy
from harness import SPOOL, Client, Server, equal, eventually, main, spool, string
from protocol_numbers import OFFSET_FETCH
from raw_requests import commit
from text_commands import caller
from wire_fields import Fields


def stream_time(version, time, more=b""):
    return base64.b64encode(struct.pack(">bq", version, time) + more).decode()


UNKNOWN_TIME = stream_time(1, -1)
# For each group: its metadata in one partition, the commands that follow, and then the metadata of all partitions.
CASES = {
    "streams1": (stream_time(1, 1700000000000), ["consume t --exec cat"], UNKNOWN_TIME),
    "streams2": (stream_time(2, 1700000000000, bytes(4)), ["consume t -o end"], UNKNOWN_TIME),
    "twice": (stream_time(2, -1, bytes(4)), ["consume t -p 1 -c 1", "consume t"], UNKNOWN_TIME),
    "other": ('{"checkpoint": 7}', ["consume t --exec cat"], ""),
    "stage": ("checkpoint", ["consume t --to out"], "spool.to=out spool.stage=02cc5d05 spool.at="),
    "empty": ("", ["consume t"], "spool.at="),
    "ours": ("spool.at=1", ["consume t -p 1 -c 1", "consume t"], "spool.at="),
    "copied": (base64.b64encode(b"spool replay").decode(), ["consume t"], "spool.at="),
    "reset": ("", ["consume t", "reset-offsets -t t --to-earliest -y"], base64.b64encode(b"spool moved").decode()),
}


def committed(server, group):
    """The offset and the metadata of each partition of the group's only topic, without spool's times and marks."""
    fields = Fields(Client(server).ask(OFFSET_FETCH, 2, string(group) + struct.pack(">i", -1)))
    equal((fields.take("i"), fields.sized()), (1, b"t"))
    rows = [(fields.take("4xq"), fields.sized().decode(), fields.take("h")) for _ in range(fields.take("i"))]
    return [(offset, re.sub(r"(?<=spool.at=)\d+( spool.by=.*)?", "", metadata)) for offset, metadata, _ in rows]


def fill(root, partitions=3):
    spool(root, "produce", "t", "--partitions", str(partitions), "--partitioner", "rr", input=b"x\n" * 2 * partitions)


def check(root, way):
    fill(root)
    server = Server(root)
    for group, (metadata, _, _) in CASES.items():
        commit(Client(server), group, "t", metadata, partition=1)
    if way == "directory":
        server.end()
    call = caller("-b", server.address) if way == "cluster" else caller("-d", root)
    for group, (_, commands, _) in CASES.items():
        for command in commands:
            call(command, "-g", group)
    if way == "directory":
        server = Server(root)
    for group, (_, _, wanted) in CASES.items():
        equal((group, committed(server, group)), (group, [(0 if group == "reset" else 2, wanted)] * 3))


def test_directory(root):
    check(root, "directory")


def test_served_directory(root):
    check(root, "served")


def test_cluster(root):
    check(root, "cluster")


def test_later_commits_need_no_further_requests(root):
    partitions, keys = 20, []
    fill(root, partitions)
    proxy = FaultProxy()
    server = Server(root, "--advertise", proxy.address)
    proxy.broker_port = server.port
    proxy.fault = lambda request: keys.append(request.key) or request.forward()
    commit(Client(server), "g", "t", "checkpoint", partition=7)
    Server.running.append(subprocess.Popen([SPOOL, "consume", "t", "-g", "g", "-fq", "-b", proxy.address],
                                           stdout=subprocess.DEVNULL))
    for end in 2, 4, 6:
        eventually("a commit without a note", lambda end=end: committed(server, "g") == [(end, "")] * partitions)
        fill(root, partitions)
    assert keys.count(OFFSET_FETCH) < partitions / 4, keys


if __name__ == "__main__":
    main(globals())
