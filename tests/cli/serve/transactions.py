#!/usr/bin/env python3
# ctest: threads sample
"""Transactions of clients of `spool serve`, asked byte by byte: the older way, in which a producer
adds its partitions itself and keeps its epoch, and the newer one, in which the broker does and the
epoch rises with each end. Whatever dies, readers see all of a transaction or nothing."""

import os
import random
import resource
import signal
import struct
import sys
import time
from pathlib import Path

import search_path  # noqa: F401
from checksums import crc32c
from harness import SLOW, Server, batch, equal, eventually, main, spool, string, values
from raw_producer import Producer, read
from side_files import version_1
from wire_fields import compact


def records_of(data):
    """Of the batches that hold records, not markers."""
    out = b""
    while data:
        size = 12 + struct.unpack(">i", data[8:12])[0]
        if not data[22] & 32:
            out += data[:size]
        data = data[size:]
    return values(out)


def test_the_older_way(root):
    log = os.path.join(root, "log")
    server = Server(log)
    p = Producer(server)
    equal(p.metadata("t")[1], 0)
    equal(p.add("t"), 49)  # INVALID_PRODUCER_ID_MAPPING
    equal(p.init(0), 50)  # INVALID_TRANSACTION_TIMEOUT
    equal(p.init(), 0)
    equal(p.write("t", [b"a"])[0], 48)  # INVALID_TXN_STATE
    p.sequence = {}
    equal(p.add("nowhere"), 3)
    equal(p.add("t"), 0)
    equal(p.write("t", [b"a", b"b"]), (0, 0))
    equal(p.committed("t"), (2, 0, [], b""))
    equal((p.latest("t", 0), p.latest("t", 1)), (2, 0))
    equal(p.produce("t", batch([b"of nobody"])), (0, 2))
    equal(read(log), [])
    equal(p.end(True), 0)
    equal(p.end(True), 0)
    equal(p.end(False), 48)
    high, stable, aborted, records = p.committed("t")
    equal((high, stable, aborted, records_of(records)[0]), (4, 4, [], (0, [b"a", b"b"])))
    equal(p.add("t"), 0)
    equal(p.write("t", [b"c"]), (0, 4))
    equal(p.end(False), 0)
    equal(p.committed("t")[:3], (6, 6, [(p.producer, 4)]))
    equal(p.write("t", [b"late"])[0], 48)
    equal(read(log), [b"a", b"b", b"of", b"nobody"])
    equal(server.end()[0], 0)
    # All of it is in the log.
    server = Server(log)
    q = Producer(server)
    equal(q.committed("t")[:3], (6, 6, [(p.producer, 4)]))
    equal(server.end()[0], 0)
    assert b"damage" not in spool(log, "topics", "verify")


def test_the_newer_way(root):
    log = os.path.join(root, "log")
    server = Server(log)
    p = Producer(server)
    equal(p.metadata("t")[1], 0)
    equal(p.init(), 0)
    old = Producer(server)
    old.producer, old.epoch = p.producer, p.epoch
    equal(p.write_new("t", [b"a"]), (0, 0))
    equal(p.write_new("t", [b"b"]), (0, 1))
    equal(p.end_new(True), 0)
    equal((p.producer, p.epoch), (old.producer, old.epoch + 1))
    # What is late belongs to no transaction; who did not hear of the end asks again.
    old.sequence = {("t", 0): 2}
    equal(old.write_new("t", [b"late"])[0], 47)
    equal(old.end_new(False), 48)
    equal(old.end_new(True), 0)
    equal(old.epoch, p.epoch)
    equal(p.write_new("t", [b"c"]), (0, 3))
    equal(p.end_new(False), 0)
    equal(p.committed("t")[:3], (5, 5, [(p.producer, 3)]))
    # Another one with the same name ends what is open.
    equal(p.write_new("t", [b"d"]), (0, 5))
    other = Producer(server)
    equal(other.init(), 0)
    equal(p.write_new("t", [b"e"])[0], 47)
    equal(p.end_new(True), 90)  # PRODUCER_FENCED
    equal(other.write_new("t", [b"f"])[0], 0)
    equal(other.end_new(True), 0)
    equal(read(log), [b"a", b"b", b"f"])
    equal(server.end()[0], 0)


def test_time_out(root):
    log = os.path.join(root, "log")
    server = Server(log)
    p, reader = Producer(server), Producer(server)
    equal(p.metadata("t")[1], 0)
    equal(p.init(700), 0)
    equal(p.write_new("t", [b"a"]), (0, 0))
    equal(reader.produce("t", batch([b"b"])), (0, 1))
    # A reader that waits hears of it.
    high, stable, aborted, records = reader.committed("t", wait_ms=60000)
    equal((high, stable, aborted, len(records_of(records))), (3, 3, [(p.producer, 0)], 2))
    equal(p.write_new("t", [b"c"])[0], 47)
    equal(p.end_new(True), 90)
    # The producer's own abort returns the epoch for its next transaction.
    equal(p.end_new(False), 0)
    equal(read(log), [b"b"])
    equal(p.write_new("t", [b"d"]), (0, 3))
    equal(server.end()[0], 0)


def test_offsets(root):
    log = os.path.join(root, "log")
    server = Server(log)
    p = Producer(server)
    equal(p.metadata("t")[1], 0)
    equal(p.produce("t", batch([b"%d" % n for n in range(9)])), (0, 0))
    equal(p.init(), 0)
    equal(p.commit_offset("g", "t", 3), 48)
    equal(p.add_group("g"), 0)
    equal(p.commit_offset("g", "t", 3), 0)
    equal(p.offset_of("g", "t"), (-1, 88))  # UNSTABLE_OFFSET_COMMIT
    equal(p.offset_of("g", "t", False), (-1, 0))
    equal(p.end(True), 0)
    equal(p.offset_of("g", "t"), (3, 0))
    equal(p.commit_offset_new("g", "t", 5), 0)
    equal(p.offset_of("g", "t", False), (3, 0))
    equal(p.end_new(False), 0)
    equal(p.offset_of("g", "t"), (3, 0))
    equal(p.commit_offset_new("g", "t", 6), 0)
    equal(server.end(signal.SIGKILL)[0], -9)
    server = Server(log)
    again = Producer(server)
    equal(again.offset_of("g", "t"), (-1, 88))
    again.producer, again.epoch = p.producer, p.epoch
    equal(again.end_new(True), 0)
    equal(again.offset_of("g", "t"), (6, 0))
    equal(server.end()[0], 0)


def test_killed(root):
    """Three partitions get one record each in every transaction; the server dies at any moment, and
    the producer asks again for what it was not told."""
    log = os.path.join(root, "log")
    topics = ["a", "b", "c"]
    server = Server(log)
    p = Producer(server)
    for topic in topics:
        equal(p.metadata(topic)[1], 0)
    equal(p.init(), 0)
    chance = random.Random(5)
    committed = []
    for turn in range(12):
        commit = turn % 3 != 2
        text = b"%d" % turn
        for topic in topics:
            equal(p.write_new(topic, [text])[0], 0)
        if turn % 4 == 1:  # between writing and ending
            equal(server.end(signal.SIGKILL)[0], -9)
            server = Server(log)
            q = Producer(server)
            q.producer, q.epoch, q.sequence = p.producer, p.epoch, p.sequence
            p = q
            equal(p.write_new("a", [b"more" + text])[0], 0)
            if commit:
                committed.append(b"more" + text)
        body = compact(p.name) + p.who() + bytes([commit]) + b"\0"
        frame = struct.pack(">hhi", 26, 5, 1 << 20) + string("test") + b"\0" + body
        p.socket.sendall(struct.pack(">i", len(frame)) + frame)
        time.sleep(chance.random() * 0.006 * SLOW)
        equal(server.end(signal.SIGKILL)[0], -9)
        server = Server(log)
        q = Producer(server)
        q.producer, q.epoch = p.producer, p.epoch
        equal(q.end_new(commit), 0)
        equal(q.epoch, p.epoch + 1)
        p = q
        if commit:
            committed.append(text)
    equal(server.end()[0], 0)
    equal(sorted(read(log, "a")), sorted(committed))
    for topic in topics[1:]:
        equal(read(log, topic), [c for c in committed if not c.startswith(b"more")])
    assert b"damage" not in spool(log, "topics", "verify")


def aborted_from(client, offset):
    """Collects the aborted transactions of topic t; each fetch lists only those that it returns."""
    end = client.latest("t", False)
    return sorted({entry for at in range(offset, end) for entry in client.committed("t", at)[2]})


def test_many_segments(root):
    """What was aborted in segments that ended is known after a restart, and to whoever checks."""
    log = os.path.join(root, "log")
    equal(spool(log, "topics", "create", "t", "-c", "segment.bytes=1048576"), b"")
    server = Server(log)
    p = Producer(server)
    equal(p.init(), 0)
    aborted = []
    for turn in range(18):
        base = p.write_new("t", [b"%d-" % turn + b"x" * 300000])[1]
        if turn % 3 == 0:
            aborted.append((p.producer, base))
        equal(p.end_new(turn % 3 != 0), 0)
    files = os.listdir(os.path.join(log, "t-0"))
    assert sum(name.endswith(".snapshot") for name in files) == 2, files
    active = max(Path(log, "t-0").glob("*.log")).stem
    sums = [f"{int(index.stem)} {crc32c(index.read_bytes())}"
            for index in sorted(Path(log, "t-0").glob("*.txnindex")) if index.stem < active]
    assert sums, files
    equal(Path(log, "t-0", "spool.aborted").read_text(), version_1("aborted", int(active), *sums))
    for how in (signal.SIGTERM, signal.SIGKILL):
        equal(aborted_from(p, 0), aborted)
        equal(aborted_from(p, 20), [a for a in aborted if a[1] >= 19])
        server.end(how)
        assert b"damage" not in spool(log, "topics", "verify")
        server = Server(log)
        q = Producer(server)
        q.producer, q.epoch = p.producer, p.epoch
        p = q
    for name in files:
        if name.endswith((".txnindex", ".snapshot")):
            os.unlink(os.path.join(log, "t-0", name))
    server.end(signal.SIGKILL)
    server = Server(log)
    equal(aborted_from(Producer(server), 0), aborted)
    equal(server.end()[0], 0)


def test_commit_after_a_topic_was_deleted(root):
    spool(root, "topics", "create", "kept", "gone")
    producer = Producer(Server(root))
    equal(producer.init(), 0)
    for topic in "gone", "kept":
        equal(producer.write_new(topic, [b"a"]), (0, 0))
    spool(root, "topics", "delete", "gone", "-y")
    equal(producer.end_new(True), 0)
    eventually("the end of the transaction", lambda: producer.init() == 0)
    equal(spool(root, "consume", "kept"), b"a\n")
    equal(spool(root, "topics", "list"), b"kept\n")


def test_commit_in_the_last_epoch_gives_a_new_producer_id(root):
    spool(root, "topics", "create", "t")
    server = Server(root)
    first = Producer(server)
    equal(first.init(), 0)
    equal(server.end()[0], 0)
    # The state log has one batch. Its epoch becomes the last but one.
    (log,) = (path for path in Path(root).glob("__transaction_state-*/*.log") if path.stat().st_size)
    data = bytearray(log.read_bytes())
    struct.pack_into(">qh", data, data.index(first.who() + struct.pack(">i", 60000)), first.producer, 32765)
    struct.pack_into(">I", data, 17, crc32c(data[21:]))
    log.write_bytes(data)

    producer = Producer(Server(root))
    equal((producer.init(), producer.producer, producer.epoch), (0, first.producer, 32766))
    equal(producer.write_new("t", [b"last"]), (0, 0))
    equal((producer.end_new(True), producer.epoch), (0, 0))
    assert producer.producer != first.producer
    equal(producer.write_new("t", [b"next"]), (0, 2))
    equal(producer.end_new(True), 0)
    eventually("both commits", lambda: spool(root, "consume", "t") == b"last\nnext\n")


def test_trim_within_a_segment_keeps_aborted_records_hidden(root):
    spool(root, "produce", "t", input=(b"x" * 999 + b"\n") * 8000)
    server = Server(root)
    producer = Producer(server)
    equal(producer.init(), 0)
    for value, commit in (b"trimmed", False), (b"a", True), (b"aborted", False), (b"b", True):
        equal(producer.write_new("t", [value])[0], 0)
        equal(producer.end_new(commit), 0)
    eventually("the last marker", lambda: producer.latest("t", True) == 8008)
    equal(server.end()[0], 0)
    spool(root, "topics", "trim", "t", "-o", "8002", "-y")
    equal(min(int(path.stem) for path in Path(root).glob("t-0/*.log")), 8002)
    equal(spool(root, "consume", "t"), b"a\nb\n")
    equal(Producer(Server(root)).committed("t", 8002)[2], [(producer.producer, 8004)])


def test_commit_that_cannot_be_stored_is_refused(root):
    spool(root, "topics", "create", "t")
    server = Server(root)
    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("t", [b"refused"]), (0, 0))
    limits = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (1, limits[1]))
    equal(producer.end_new(True), 15)  # COORDINATOR_NOT_AVAILABLE
    equal(producer.latest("t", True), 0)
    resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, limits)

    # The transaction is still open, so the producer can abort it.
    equal(producer.end_new(False), 0)
    equal(producer.write_new("t", [b"next"]), (0, 2))
    equal(producer.end_new(True), 0)
    eventually("the last marker", lambda: producer.latest("t", True) == 4)
    status, _, err = server.end()
    assert status == 0 and b"cannot store the state of transactional id 'tx'" in err, (status, err)
    equal(spool(root, "consume", "t"), b"next\n")


if __name__ == "__main__":
    sys.exit(main(globals()))
