#!/usr/bin/env python3
"""Every node denies a request before it would redirect the client to a coordinator."""

import contextlib
import struct
import tempfile

import search_path  # noqa: F401
from ports import free_ports
from secure_broker import Broker, Client, plain_users, string, until

NOT_COORDINATOR, GROUP_DENIED, TXN_DENIED = 16, 30, 53
ONE = struct.pack(">i", 1)
GROUP = string("g")
PARTITION = ONE + string("t") + ONE + bytes(4)
PRODUCER = string("x") + bytes(10)
# API key, version, body, position of the error code in the response, expected denial
REQUESTS = {
    "Heartbeat": (12, 0, GROUP + ONE + string("m"), 0, GROUP_DENIED),
    "DescribeGroups": (15, 0, ONE + GROUP, 4, GROUP_DENIED),
    "DeleteGroups": (42, 0, ONE + GROUP, -2, GROUP_DENIED),
    "OffsetFetch v1": (9, 1, GROUP + PARTITION, -2, GROUP_DENIED),
    "OffsetFetch v2": (9, 2, GROUP + PARTITION, -2, GROUP_DENIED),
    "OffsetFetch v8": (9, 8, b"\0\2\2g\0\0\0\0", -4, GROUP_DENIED),
    "AddPartitionsToTxn": (24, 0, PRODUCER + PARTITION, -2, TXN_DENIED),
    "EndTxn": (26, 0, PRODUCER + b"\0", -2, TXN_DENIED),
    "DescribeTransactions": (65, 0, b"\0\2\2x\0", 6, TXN_DENIED),
}
PROPERTIES = {
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users({"admin": "pw", "bob": "pw"}),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:admin",
}


def ask(broker, user, *request):
    """Retries while the node is catching up and closes connections."""
    replies = []

    def attempt():
        with contextlib.suppress(ConnectionError):
            client = Client(broker.port)
            assert client.login(user, "pw") == 0
            replies.append(client.ask(*request))
        return replies

    until(attempt)
    return replies[0]


def errors(user, key, version, body, position):
    return {struct.unpack_from(">h", ask(broker, user, key, version, body), position)[0] for broker in brokers}


def find_coordinators(user):
    return errors(user, 10, 1, GROUP + b"\0", 4) | errors(user, 10, 1, string("x") + b"\1", 4)


def internal_topics():
    return ask(brokers[0], "admin", 3, 0, bytes(4)).count(b"\0\x12__consumer_offsets")


with tempfile.TemporaryDirectory() as root, contextlib.ExitStack() as stack:
    peers = ",".join(f"{node}@127.0.0.1:{port}" for node, port in enumerate(free_ports(3), 1))
    brokers = [stack.enter_context(Broker(f"{root}/{node}", "--node-id", node, "--peers", peers, properties=PROPERTIES))
               for node in "123"]
    assert find_coordinators("bob") == {GROUP_DENIED, TXN_DENIED}
    assert not internal_topics()
    until(lambda: find_coordinators("admin") == {0})
    until(internal_topics)
    for name, (*request, denial) in REQUESTS.items():
        until(lambda request=request: NOT_COORDINATOR in errors("admin", *request))
        assert errors("bob", *request) == {denial}, name
