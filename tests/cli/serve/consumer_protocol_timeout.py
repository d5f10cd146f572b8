#!/usr/bin/env python3
"""A KIP-848 group converges although the heartbeats that carry its new assignments time out."""

import struct
import tempfile

import search_path  # noqa: F401
from consumer_members import FAST, Member, balanced, spool
from fault_proxy import Disconnect, FaultProxy
from secure_broker import Broker

CONSUMER_GROUP_HEARTBEAT = 68
# How a response ends that assigns one half of the topic.
to_withhold = {struct.pack(">b3i3x", 4, *half) for half in ((0, 1, 2), (3, 4, 5))}


def withhold(request):
    response = request.forward()
    if request.key != CONSUMER_GROUP_HEARTBEAT or response[-16:] not in to_withhold:
        return response
    to_withhold.discard(response[-16:])
    while request.client.recv(4096):  # until the client gives up
        pass
    raise Disconnect


with tempfile.TemporaryDirectory() as root:
    spool("topics", "create", "t", "-p", "6", "-d", root)
    proxy = FaultProxy()
    with Broker(root, "--listen", "127.0.0.1:0", "--advertise", proxy.address, *FAST) as broker:
        proxy.broker_port, proxy.fault = broker.port, withhold
        members = []
        for each in 6, 3:
            members.append(Member(proxy.address, "g"))
            balanced(members, each)
        assert not to_withhold
        for member in members:
            member.close()
