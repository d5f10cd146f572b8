#!/usr/bin/env python3
# ctest: threads
"""Byte rate quotas: the admin APIs, and clients that ignore their throttle time."""

import select
import struct
import subprocess
import tempfile

import search_path  # noqa: F401
from harness import Client, batch
from secure_broker import SPOOL, TIMEOUT, Broker, string, until

PRODUCE, FETCH = "producer_byte_rate", "consumer_byte_rate"
USER, ANY_CLIENT = [("user", "ANONYMOUS")], [("client-id", None)]
UNSUPPORTED_VERSION, INVALID_REQUEST = 35, 42
RECORDS = batch([bytes(20_000)])


def nullable(text):
    return b"\xff\xff" if text is None else string(text)


def array(items):
    return struct.pack(">i", len(items)) + b"".join(items)


def alter(client, entity, key, rate, validate_only=False, times=1):
    entry = array([string(kind) + nullable(name) for kind, name in entity])
    entry += array([string(key) + struct.pack(">d?", rate or 0, rate is None)])
    return struct.unpack_from(">h", client.ask(49, 0, array([entry] * times) + bytes([validate_only])), 8)[0]


def describe(client, *components, strict=False):
    """Returns the error code, or the set of produce rates."""
    body = array([string(kind) + bytes([match]) + nullable(name) for kind, match, name in components])
    reply = client.ask(48, 0, body + bytes([strict]))
    rates = {struct.unpack_from(">d", rest)[0] for rest in reply.split(PRODUCE.encode())[1:]}
    return struct.unpack_from(">h", reply, 4)[0] or rates


def silent(*clients):
    return not select.select([client.socket for client in clients], [], [], 0.2)[0]


def test_admin(admin):
    for entity in [], [("ip", "127.0.0.1")], [("user", "")], USER * 2:
        assert alter(admin, entity, PRODUCE, 1) == INVALID_REQUEST
    assert alter(admin, USER, "request_percentage", 1) == alter(admin, USER, PRODUCE, 0) == INVALID_REQUEST
    assert alter(admin, USER, PRODUCE, 1, times=2) == INVALID_REQUEST
    assert alter(admin, USER, PRODUCE, 1, validate_only=True) == 0 and describe(admin) == set()
    entities = USER, ANY_CLIENT, ANY_CLIENT + USER, [("user", None)]
    for rate, entity in enumerate(entities, 1):
        assert alter(admin, entity, PRODUCE, rate) == 0
    assert describe(admin) == {1, 2, 3, 4}
    assert describe(admin, ("user", 0, "ANONYMOUS")) == {1, 3}
    assert describe(admin, ("user", 1, None)) == {4}
    assert describe(admin, ("user", 2, None), strict=True) == {1, 4}
    assert describe(admin, ("ip", 2, None)) == describe(admin, ("user", 0, "")) == set()
    assert describe(admin, ("user", 0, None)) == INVALID_REQUEST
    assert describe(admin, ("rack", 2, None)) == UNSUPPORTED_VERSION
    for entity in entities:
        assert alter(admin, entity, PRODUCE, None) == 0
    assert describe(admin) == set()


def test_produce(broker, admin, directory):
    assert alter(admin, USER, PRODUCE, 10) == 0
    first, second, body = Client(broker), Client(broker), admin.produce_body("t", RECORDS, 1)
    reply = first.ask(0, 3, body)
    assert first.produced("t", reply) == (0, 0) and 1_990_000 < struct.unpack(">i", reply[-4:])[0] < 2_020_000
    muted, delayed = first.send(18, 0, b""), second.send(0, 3, body)
    assert silent(first, second)
    subprocess.run([SPOOL, "produce", "-d", directory, "-t", "local"], input=b"exempt\n" * 300_000, check=True,
                   timeout=TIMEOUT)
    assert alter(admin, USER, PRODUCE, None) == 0
    assert first.receive(muted) and second.produced("t", second.receive(delayed)) == (0, 1)

    # Without acks, requests wait too, and are not lost when the client disconnects.
    assert alter(admin, ANY_CLIENT, PRODUCE, 10) == 0
    for _ in range(3):
        first.send(0, 3, admin.produce_body("t", RECORDS, 0))
    first.socket.close()
    until(lambda: admin.fetch("t", 0)[1] == 3)
    assert admin.fetch("t", 3, wait_ms=200) == (0, 3, b"")
    assert alter(admin, ANY_CLIENT, PRODUCE, None) == 0
    until(lambda: admin.fetch("t", 0)[1] == 5)


def test_fetch(broker, admin):
    client = Client(broker)
    assert alter(admin, ANY_CLIENT, FETCH, 1900) == 0
    reply = client.ask(1, 4, client.fetch_body("t", 0))
    assert 0 < struct.unpack_from(">i", reply)[0] <= 1000
    assert len(RECORDS) <= len(client.fetched("t", reply)[2]) <= 11 * 1900
    assert client.ask(18, 0, b"")  # the mute ends
    assert alter(admin, USER, FETCH, 10) == 0
    assert client.fetch("t", 1)[2]
    client.send(1, 4, client.fetch_body("t", 2))
    assert silent(client)
    return client


def main():
    with tempfile.TemporaryDirectory() as root, Broker(root, "--listen", "127.0.0.1:0") as broker:
        admin = Client(broker)
        until(lambda: admin.metadata("t")[1] == admin.metadata("local")[1] == 0)
        test_admin(admin)
        test_produce(broker, admin, root)
        muted = test_fetch(broker, admin)
    muted.socket.close()  # it did not hold up the shutdown


if __name__ == "__main__":
    main()
