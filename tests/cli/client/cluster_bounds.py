#!/usr/bin/env python3
# ctest: threads
"""A reader asks for the start, the end and the stable end in one round trip, and retries them together."""

import collections
import itertools
import socket
import struct
import sys
import tempfile

import search_path  # noqa: F401
import fault_proxy as faults
from harness import equal, eventually, main, spool
from proxied_broker import serve
from raw_producer import Producer
from remote_commands import lines, run

BOUNDS = ["start", "end", "stable end"]


def bound_of(request):
    if struct.pack(">q", -2) in request.body:
        return "start"
    isolation_level = request.body[4 + (request.version >= 6)]
    return "stable end" if isolation_level else "end"


class Lookups:
    """Notes the ListOffsets requests of each connection, and applies `fault` to the first that asks for `bound`."""

    def __init__(self, bound, fault):
        self.bound, self.fault = bound, fault
        self.by_connection = collections.defaultdict(list)

    def __call__(self, request):
        if request.key != faults.LIST_OFFSETS:
            return request.forward()
        self.by_connection[request.client].append(bound_of(request))
        if bound_of(request) != self.bound:
            return request.forward()
        self.bound = None
        return self.fault(request)


def test_no_request_waits_for_a_response(root):
    def answer_once_all_have_arrived(request):
        size = (len(wanted) - 1) * (4 + len(request.frame))
        eventually("the other requests", lambda: len(request.client.recv(size, socket.MSG_PEEK)) in (0, size))
        return request.forward()

    proxy, server = serve(root)
    spool(root, "produce", "t", input=lines(3))
    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("t", [b"open"])[0], 0)
    for how, wanted, last in ([], BOUNDS, b"2\n"), (["--isolation-level=read_uncommitted"], BOUNDS[:2], b"open\n"):
        proxy.fault = Lookups("start", answer_once_all_have_arrived)
        equal(run(proxy.address, "consume", "t", "-n", "1", *how)[:2], (0, last))
        equal(list(proxy.fault.by_connection.values()), [wanted])


def test_a_failure_of_any_request_repeats_all(root):
    def change_the_log_and_fail(request):
        spool(root, "produce", topic, input=lines(3, 6))
        spool(root, "topics", "trim", topic, "-o", "4", "-y", "-q")
        return fault(request)

    proxy, _ = serve(root)
    for fault in faults.refuse_list_offsets, faults.drop_response:
        for n, bound in enumerate(BOUNDS):
            topic = f"{fault.__name__}{n}"
            spool(root, "produce", topic, input=lines(3))
            proxy.fault = Lookups(bound, change_the_log_and_fail)
            equal(run(proxy.address, "consume", topic), (0, lines(4, 6), b""))
            failed, *retries = proxy.fault.by_connection.values()
            equal((failed[:n + 1], retries), (BOUNDS[:n + 1], [BOUNDS]))


def test_a_verbatim_copy_ends_where_the_first_lookup_did(root):
    def grow_before_later_lookups(request):
        if request.key == faults.LIST_OFFSETS and bound_of(request) == "start" and next(lookups) > 0:
            spool(root, "produce", "t", input=b"late\n")
        return request.forward()

    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(3))
    lookups, proxy.fault = itertools.count(), grow_before_later_lookups
    with tempfile.TemporaryDirectory() as copy:
        equal(run(proxy.address, "replay", "t", "--verbatim", "--to-dir", copy, "-q"), (0, b"", b""))
        equal(spool(copy, "consume", "t"), lines(3))
    assert b"late" in spool(root, "consume", "t")


if __name__ == "__main__":
    sys.exit(main(globals()))
