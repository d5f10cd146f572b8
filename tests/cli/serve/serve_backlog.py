#!/usr/bin/env python3
"""A consumer that has read a large backlog is told once, without waiting, that it has reached the end."""

import os
import sys
import time

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, main

BATCHES = 6


def test_end_of_backlog(root):
    server = Server(os.path.join(root, "log"))
    reader, other = Client(server), Client(server)
    equal(other.metadata("t")[1], 0)
    records = batch([bytes(800_000)])
    for offset in range(BATCHES):
        equal(other.produce("t", records), (0, offset))

    def read_from(start):
        for offset in range(start, BATCHES):
            assert reader.fetch("t", offset, bytes_max=1)[2]

    def waits(client, **more):
        started = time.monotonic()
        equal(client.fetch("t", BATCHES, wait_ms=200, **more), (0, BATCHES, b""))
        return time.monotonic() - started >= 0.19  # load can only make it longer

    read_from(1)
    assert waits(reader), "the backlog was below the threshold"
    read_from(0)
    assert waits(other), "the backlog was another connection's"
    assert waits(reader, min_bytes=2), "the consumer asked for larger responses"
    equal(reader.fetch("t", BATCHES, wait_ms=3_600_000), (0, BATCHES, b""))
    assert waits(reader), "only one response is early"


if __name__ == "__main__":
    sys.exit(main(globals()))
