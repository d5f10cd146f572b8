#!/usr/bin/env python3
# ctest: slow
"""Producer snapshots spare a broker the replay of its logs, and change none of its answers."""

import shutil
import signal
import struct
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, main, spool, string

MB = 1 << 20
LINES = (b"x" * 1023 + b"\n") * 1024
SMALL_BATCHES = ("-z", "none", "--batch-bytes", "16k")
OUT_OF_ORDER, FENCED = 45, 47


class Broker(Server):
    def __init__(self, root):
        super().__init__(root)
        self.client = Client(self)

    def send(self, sequence, producer=7, epoch=1):
        return self.client.produce("t", batch([b"v"], producer, epoch, sequence))

    def bytes_read(self):
        return int(Path(f"/proc/{self.process.pid}/io").read_text().split()[1])

    def stop(self, read_at_most=None):
        assert read_at_most is None or self.bytes_read() < read_at_most, self.bytes_read()
        equal(self.end()[0], 0)


def create(root, segment_bytes=MB):
    spool(root, "topics", "create", "t", "-c", f"segment.bytes={segment_bytes}")


def fill(root, megabytes, *options):
    spool(root, "produce", "t", *SMALL_BATCHES, *options, input=LINES * megabytes)


def offsets(root, suffix):
    return sorted(int(path.stem) for path in Path(root, "t-0").glob(f"*.{suffix}"))


def file_at(root, offset, suffix):
    return Path(root, "t-0", f"{offset:020}.{suffix}")


def serve_sequences(root, sequences, producer=7):
    broker = Broker(root)
    answers = [broker.send(sequence, producer) for sequence in sequences]
    broker.stop()
    return answers


def test_many_small_segments_pass_the_producers_on_and_are_pruned_now_and_then(root):
    spool(root, "topics", "create", "t", "-c", "segment.ms=1")
    stored = serve_sequences(root, [0])
    now_ms = int(time.time() * 1000)
    spool(root, "produce", "t", "-F", r"%T %v\n", "--batch-bytes", "1", "--fsync", "never",
          input=b"".join(b"%d v\n" % (now_ms + 10 * n) for n in range(1, 301)))
    snapshots, segments = offsets(root, "snapshot"), offsets(root, "log")
    equal(len(segments), 301)
    assert 2 < len(snapshots) < 100, snapshots
    equal(snapshots, segments[-len(snapshots):])
    equal(serve_sequences(root, [0, 1]), [*stored, (0, 301)])


def test_a_clean_stop_spares_the_replay(root):
    create(root, 4 * MB)
    broker = Broker(root)
    fill(root, 11)
    stored = [broker.send(sequence) for sequence in range(6)]
    broker.stop()
    end = stored[-1][1] + 1
    equal(offsets(root, "snapshot"), [*offsets(root, "log")[-2:], end])

    broker = Broker(root)
    equal(broker.send(5), stored[5])
    equal((broker.send(9)[0], broker.send(6, epoch=0)[0]), (OUT_OF_ORDER, FENCED))
    equal(broker.send(6), (0, end))
    assert broker.bytes_read() < MB
    equal([broker.send(sequence) for sequence in range(2, 6)], stored[2:])
    replayed = broker.bytes_read()
    equal(broker.send(1)[0], OUT_OF_ORDER)
    broker.stop(read_at_most=replayed + MB)
    equal(offsets(root, "snapshot"), [*offsets(root, "log")[-2:], end + 1])
    spool(root, "topics", "verify")


def test_clients_without_producer_ids(root):
    create(root, 4 * MB)
    serve_sequences(root, [0])
    broker = Broker(root)
    earlier, latest = (batch([b"x" * 50_000], at=time.time_ns() // 10**6 + ms) for ms in (0, 1))
    for records in [earlier] * 229 + [latest]:
        equal(broker.client.produce("t", records, acks=1)[0], 0)
    broker.stop()
    broker = Broker(root)
    equal((broker.send(0), broker.send(1)), ((0, 0), (0, 231)))
    broker.stop(read_at_most=MB)


def test_local_writers_carry_the_producers_on(root):
    create(root)
    broker = Broker(root)
    equal((broker.send(0), broker.send(1)), ((0, 0), (0, 1)))
    broker.end(signal.SIGKILL)
    for _ in range(3):
        fill(root, 3)
    equal(offsets(root, "snapshot"), offsets(root, "log")[-2:])
    broker = Broker(root)
    equal((broker.send(1), broker.send(3)[0], broker.send(2)[0]), ((0, 1), OUT_OF_ORDER, 0))
    broker.stop(read_at_most=2 * MB)


def test_a_resumed_load(root):
    log, source = f"{root}/log", Path(root, "in")

    def load(text):
        with source.open("ab") as out:
            out.write(text)
        spool(log, "produce", "t", source, *SMALL_BATCHES, "--resume", f"{root}/state")

    def snapshots():
        return [file_at(log, base, "snapshot") for base in offsets(log, "log")[-2:]]

    create(log)
    load(LINES * 5)
    local = [path.read_bytes() for path in snapshots()]
    equal([len(text) for text in local], [10 + 46] * 2)
    for path in snapshots():
        path.unlink()
    serve_sequences(log, [0])
    equal([path.read_bytes() for path in snapshots()], local)
    broker = Broker(log)
    load(b"more\n")
    broker.stop(read_at_most=MB)
    equal(spool(log, "consume", "t", "-n", "2"), b"v\nmore\n")


def test_a_local_writer_does_not_make_up_for_missing_snapshots(root):
    create(root)
    serve_sequences(root, [0])
    fill(root, 2)
    for offset in offsets(root, "snapshot"):
        file_at(root, offset, "snapshot").unlink()
    fill(root, 2)
    equal(offsets(root, "snapshot"), [])
    equal(serve_sequences(root, [0]), [(0, 0)])


def test_a_damaged_snapshot(root):
    create(root)
    stored = serve_sequences(root, range(3))
    file_at(root, 3, "snapshot").write_bytes(bytes(56))
    equal(serve_sequences(root, range(3)), stored)
    spool(root, "topics", "verify")


def test_a_snapshot_of_other_records(root):
    for producer in 7, 8:
        create(f"{root}/{producer}")
        stored = serve_sequences(f"{root}/{producer}", range(3), producer)
    shutil.copy(file_at(f"{root}/8", 3, "snapshot"), f"{root}/7/t-0")
    equal(serve_sequences(f"{root}/7", range(3)), stored)


def test_an_older_copy_is_put_over_the_log(root):
    log = f"{root}/log"
    create(log)
    serve_sequences(log, [0])
    shutil.copytree(f"{log}/t-0", f"{root}/copy")
    serve_sequences(log, [1, 2])
    shutil.copytree(f"{root}/copy", f"{log}/t-0", dirs_exist_ok=True)
    spool(log, "produce", "t", input=b"a\nb\n")
    equal(offsets(log, "snapshot"), [1])
    equal(serve_sequences(log, [1]), [(0, 3)])


def test_a_batch_that_repair_dropped_is_no_duplicate(root):
    create(root)
    serve_sequences(root, [0, 1])
    segment = file_at(root, 0, "log")
    last_byte = segment.stat().st_size - 1
    fill(root, 3)
    with segment.open("r+b") as out:
        out.seek(last_byte)
        out.write(b"?")
    spool(root, "topics", "repair", "t", "--yes")
    equal(serve_sequences(root, [1]), [(0, 2 + 3 * 1024)])


def test_transactions_are_replayed_once(root):
    def transact(client, name, commit):
        """Leaves the transaction open if `commit` is None."""
        who = client.ask(22, 1, string(name) + struct.pack(">i", 600_000))[6:]
        client.ask(24, 1, string(name) + who + struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0))
        producer, epoch = struct.unpack(">qh", who)
        records = batch([b"v"], producer, epoch, 0, attributes=16)
        error, base = client.produced("t", client.ask(0, 3, string(name) + client.produce_body("t", records, -1)[2:]))
        equal(error, 0)
        if commit is not None:
            equal(client.ask(26, 1, string(name) + who + bytes([commit]))[4:], b"\0\0")
        return producer, base

    def stable_and_aborted(client, offset):
        body = client.fetch_body("t", offset)
        reply = client.ask(1, 4, body[:16] + b"\1" + body[17:])
        stable, count = struct.unpack_from(">qi", reply, 29)
        return stable, [struct.unpack_from(">qq", reply, 41 + 16 * i) for i in range(count)]

    create(root, 4 * MB)
    fill(root, 7, "--transaction")
    broker = Broker(root)
    aborted = [transact(broker.client, "first", False)]
    broker.stop()
    broker = Broker(root)
    aborted.append(transact(broker.client, "second", False))
    _, stable = transact(broker.client, "third", None)
    broker.end(signal.SIGKILL)
    for limit in MB, MB, None:
        if limit is None:
            file_at(root, offsets(root, "log")[-1], "txnindex").unlink()
        broker = Broker(root)
        equal(stable_and_aborted(broker.client, aborted[0][1]), (stable, aborted))
        broker.stop(read_at_most=limit)
    spool(root, "topics", "verify")


if __name__ == "__main__":
    main(globals())
