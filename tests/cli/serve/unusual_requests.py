#!/usr/bin/env python3
"""Well-formed requests with values that the popular clients never send get Kafka's answers."""

import struct

import search_path  # noqa: F401
from harness import Server, batch, crc32c, equal, eventually, main, spool, string, varint
from raw_producer import Producer
from wire_fields import compact

CORRUPT_MESSAGE, INVALID_TOPIC, INVALID_GROUP_ID, INVALID_REQUEST, INVALID_RECORD, FENCED = 2, 17, 24, 42, 87, 90
OUT_OF_ORDER = 45
ONE = struct.pack(">i", 1)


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


def test_a_producer_goes_on_after_a_lost_end_response(root):
    client = serve(root)
    equal((client.init(), client.write_new("t", [b"one"])[0]), (0, 0))
    stale = client.producer, client.epoch
    equal(client.end_new(True), 0)
    equal(init_producer(client, stale, client.name), (0, client.producer, client.epoch))
    equal((client.write_new("t", [b"two"])[0], client.end_new(True)), (0, 0))
    equal(init_producer(client, stale, client.name)[0], FENCED)
    eventually("both commits", lambda: spool(root, "consume", "t") == b"one\ntwo\n")


def test_a_transaction_starts_at_sequence_0(root):
    client = serve(root)
    equal(client.init(), 0)
    for sequence, value, error in (1, b"two", OUT_OF_ORDER), (0, b"one", 0), (1, b"two", 0):
        client.sequence["t", 0] = sequence
        equal(client.write_new("t", [value])[0], error)
    equal(client.end_new(True), 0)
    eventually("the commit", lambda: spool(root, "consume", "t") == b"one\ntwo\n")


def test_a_deletion_by_name_and_id_is_refused(root):
    client = serve(root)

    def delete(topic_id):
        reply = client.flexible(20, 6, b"\2" + compact("t") + topic_id + b"\0" + struct.pack(">i", 60_000) + b"\0")
        return struct.unpack_from(">h", reply, 23)[0]

    equal(delete(b"\1" * 16), INVALID_REQUEST)
    equal(client.metadata("t", make=False)[1], 0)
    equal(delete(bytes(16)), 0)


def test_malformed_batches_are_not_retriable(root):
    client, good = serve(root), batch([b"a", b"b"])

    def changed(at, data):
        out = good[:at] + data + good[at + len(data):]
        return out[:17] + struct.pack(">I", crc32c(out[21:])) + out[21:]

    minus_one = b"\xff" * 8
    for name, records in {"base offset": changed(0, minus_one), "codec": changed(22, b"\7"),
                          "last offset delta": changed(23, minus_one[:4]), "count": changed(60, b"\3"),
                          "offset delta": changed(len(good) - 5, varint(0)),
                          "epoch": batch([b"a"], producer=5, sequence=0)}.items():
        equal((name, client.produce("t", records)[0]), (name, INVALID_RECORD))
    for damaged in good[:-1], good[:30], good[:-2] + b"x\0":
        equal(client.produce("t", damaged)[0], CORRUPT_MESSAGE)
    equal(client.produce("t", good), (0, 0))


def test_empty_names(root):
    client = serve(root)
    for make in True, False:
        equal(client.metadata("", make)[1], INVALID_TOPIC)

    def fetch_offset(group, topic):
        """The offset, and the errors of the partition and of the group."""
        return struct.unpack(">q2xhh", client.ask(9, 3, string(group) + ONE + string(topic) + ONE + bytes(4))[-14:])

    equal(fetch_offset("g", ""), (-1, 0, 0))
    equal(fetch_offset("", "t")[2], INVALID_GROUP_ID)


if __name__ == "__main__":
    main(globals())
