#!/usr/bin/env python3
"""OffsetDelete deletes only offsets that no member uses, and only at the group's coordinator."""

import struct

import search_path  # noqa: F401
from harness import Client, Server, equal, eventually, main, spool, string
from nodes import PATIENT, nodes
from secure_broker import sized

UNKNOWN_TOPIC, NOT_COORDINATOR, INVALID_GROUP_ID = 3, 16, 24
NON_EMPTY_GROUP, GROUP_NOT_FOUND, SUBSCRIBED = 68, 69, 86
ONE = struct.pack(">i", 1)


def first_partition(topic):
    return ONE + string(topic) + ONE + bytes(4)


def delete(client, topic, group="g"):
    """The error of the request, or else that of the partition."""
    reply = client.ask(47, 0, string(group) + first_partition(topic))
    return int.from_bytes(reply[:2], "big") or int.from_bytes(reply[-2:], "big")


def committed(client):
    replies = (client.ask(9, 1, string("g") + first_partition(topic)) for topic in "ab")
    return [struct.unpack_from(">q", reply, len(first_partition("a")))[0] for reply in replies]


def subscription_to(topic, version=0):
    """With the fields of version 0."""
    return struct.pack(">h", version) + ONE + string(topic) + sized(b"")


def join_request(protocol_type, subscription):
    return (string("g") + struct.pack(">i", 600000) + string("") + string(protocol_type) + ONE + string("range") +
            sized(subscription))


def join(client, protocol_type, subscription=None):
    """Subscribes to topic a by default, and returns the generation and the member ID, both encoded."""
    reply = client.ask(11, 0, join_request(protocol_type, subscription or subscription_to("a")))
    equal(reply[:2], bytes(2))
    leader = reply[6 + len(string("range")):]
    return reply[2:6], leader[:2 + int.from_bytes(leader[:2], "big")]


def serve_group(root):
    for topic, records in ("a", b"1\n2\n"), ("b", b"1\n2\n3\n"):
        spool(root, "produce", topic, input=records)
        spool(root, "consume", topic, "-g", "g")
    server = Server(root, "-cgroup.initial.rebalance.delay.ms=0")
    client = Client(server)
    client.server = server
    eventually("the coordinator", lambda: committed(client) == [2, 3])
    return client


def test_subscribed_topics_keep_their_offsets(root):
    client = serve_group(root)
    generation, member = join(client, "consumer")
    equal(delete(client, "a"), SUBSCRIBED)
    equal(client.ask(14, 0, string("g") + generation + member + ONE + member + sized(b""))[:2], bytes(2))
    equal(delete(client, "a"), SUBSCRIBED)
    equal(committed(client), [2, 3])
    equal(delete(client, "b"), 0)
    equal(committed(client), [2, -1])
    equal(client.ask(13, 0, string("g") + member), bytes(2))
    equal(delete(client, "a"), 0)
    equal(committed(client), [-1, -1])


def test_a_rebalance_protects_only_subscribed_topics(root):
    client = serve_group(root)
    spool(root, "produce", "c", input=b"1\n")
    join(client, "consumer", subscription_to("a", version=1))
    equal([delete(client, topic) for topic in "ac"], [SUBSCRIBED, 0])
    rival = Client(client.server)
    rival.send(11, 0, join_request("consumer", subscription_to("c")))
    eventually("the second member", lambda: delete(client, "c") == SUBSCRIBED)
    equal([delete(client, topic) for topic in "ab"], [SUBSCRIBED, 0])
    equal(committed(client), [2, -1])


def test_a_malformed_subscription_protects_all_topics(root):
    client = serve_group(root)
    join(client, "consumer", bytes(3))
    equal(delete(client, "b"), SUBSCRIBED)


def test_refusals_delete_nothing(root):
    client = serve_group(root)
    equal(delete(client, "a", group=""), INVALID_GROUP_ID)
    equal(delete(client, "a", group="other"), GROUP_NOT_FOUND)
    equal(delete(client, "c"), UNKNOWN_TOPIC)
    join(client, "connect")
    equal(delete(client, "b"), NON_EMPTY_GROUP)
    equal(committed(client), [2, 3])


def test_only_the_coordinator_deletes(root):
    with nodes(*PATIENT, root=root) as cluster:
        for topic in "ab":
            cluster.remote("produce", topic, stdin="1\n2\n")
            cluster.remote("reset-offsets", "-g", "g", "-t", topic, "--to-latest", "--execute")
        clients = [Client(server) for server in cluster.servers.values()]
        (coordinator,) = eventually("the coordinator", lambda: [c for c in clients if committed(c) == [2, 2]])
        equal([delete(c, "a") for c in clients if c is not coordinator], [NOT_COORDINATOR] * 2)
        equal(delete(coordinator, "b"), 0)
        eventually("the deletion", lambda: committed(coordinator) == [2, -1])


if __name__ == "__main__":
    main(globals())
