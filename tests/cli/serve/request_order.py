#!/usr/bin/env python3
# ctest: threads
"""The requests of a connection take effect in order, even if the client awaits no response."""

import socket
import struct
import sys

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, eventually, main, string, values
from raw_requests import commit_body

TOPIC = struct.pack(">i", 1) + string("t")
CREATE = 19, 2, TOPIC + struct.pack(">ihiiib", 1, 1, 0, 0, 60000, 0)
DELETE = 20, 1, TOPIC + struct.pack(">i", 60000)


def send_together(client, *requests):
    client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    sent = [client.send(*request) for request in requests]
    client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
    return sent


def ask_together(client, *requests):
    return [client.receive(sent) for sent in send_together(client, *requests)]


def produce(client, value, acks=-1):
    return 0, 3, client.produce_body("t", batch([value]), acks)


def test_life_of_a_topic(root):
    client = Client(Server(root + "/log"))
    life = (CREATE, produce(client, b"a"), produce(client, b"b"),
            (21, 0, TOPIC + struct.pack(">iiqi", 1, 0, 1, 60000)),  # DeleteRecords
            (2, 1, struct.pack(">i", -1) + TOPIC + struct.pack(">iiq", 1, 0, -2)),  # ListOffsets
            (8, 7, commit_body("t", 2)),
            (42, 0, struct.pack(">i", 1) + string("g")),  # DeleteGroups
            produce(client, b"c"), DELETE)
    replies = ask_together(client, *life * 3)
    while replies:
        created, a, b, trimmed, start, committed, group_deleted, c, deleted, *replies = replies
        equal([r[-2:] for r in (created[:13], trimmed, committed, group_deleted, deleted)], [bytes(2)] * 5)
        equal([client.produced("t", r) for r in (a, b, c)], [(0, 0), (0, 1), (0, 2)])
        equal(start[-8:], struct.pack(">q", 1))


def test_fetches_of_one_session(root):
    client = Client(Server(root + "/log"))
    client.ask(*CREATE)
    session = client.session_fetch(0, 0, {"t": 0})[1]
    fetches = [(1, 7, struct.pack(">iiiibiiii", -1, 20, 1, 1000, 0, session, epoch, 0, 0)) for epoch in (1, 2, 3)]
    equal([struct.unpack_from(">hi", r, 4) for r in ask_together(client, *fetches)], [(0, session)] * 3)


def test_waiting_requests_outlast_their_client(root):
    server = Server(root + "/log")
    client, reader = Client(server), Client(server)
    client.ask(*CREATE)
    send_together(client, (1, 4, client.fetch_body("t", 0, wait_ms=100)), DELETE, CREATE, produce(client, b"a", 0))
    client.socket.close()
    eventually("the record", lambda: values(reader.fetch("t", 0)[2]) == [(0, [b"a"])])


if __name__ == "__main__":
    sys.exit(main(globals()))
