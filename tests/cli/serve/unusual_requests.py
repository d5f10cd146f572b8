#!/usr/bin/env python3
"""Well-formed requests with values that the popular clients never send get Kafka's answers."""

import struct

import search_path  # noqa: F401
from harness import Server, batch, equal, main, spool
from transactions import Producer, compact


def init_producer(client, known, transactional_id=None):
    """InitProducerId v4. Returns the error, the producer ID and the epoch."""
    name = compact(transactional_id) if transactional_id else b"\0"
    reply = client.flexible(22, 4, name + struct.pack(">iqh", 60_000, *known) + b"\0")
    return struct.unpack_from(">hqh", reply, 4)


def serve(root):
    spool(root, "topics", "create", "t")
    return Producer(Server(root))


def test_idempotent_producers_never_share_an_id(root):
    client, ids = serve(root), []
    for n in range(6):
        error, producer, epoch = init_producer(client, (0, 0) if n < 3 else (ids[0], 0))
        equal((error, epoch), (0, 0))
        equal(client.produce("t", batch([b"%d" % n], producer, epoch, 0)), (0, n))
        ids.append(producer)
    equal(len(set(ids)), 6)
    equal(spool(root, "consume", "t"), b"0\n1\n2\n3\n4\n5\n")


if __name__ == "__main__":
    main(globals())
