#!/usr/bin/env python3
"""A broker forgets past producers, without losing idempotence or fencing, and does not read its past again."""

import struct
import sys
from pathlib import Path

import search_path  # noqa: F401
from harness import Client, Server, batch, equal, eventually, main, spool
from raw_producer import Producer
from wire_fields import compact

LATEST_KEPT = 100


def bytes_read(server):
    return int(Path(f"/proc/{server.process.pid}/io").read_text().split()[1])


def count_producers(client, topic):
    """By DescribeProducers, in which each takes 37 bytes, and the rest fewer."""
    return len(client.flexible(61, 0, b"\2" + compact(topic) + b"\2" + struct.pack(">i", 0) + b"\0\0")) // 37


def test_finished_producers_expire_and_stay_fenced(root):
    spool(root, "topics", "create", "t")
    server = Server(root)
    unfinished, fenced, others = (Producer(server, name) for name in ("open", "fenced", "fenced"))
    equal((unfinished.init(900_000), unfinished.write_new("t", [b"x"])), (0, (0, 0)))
    equal((fenced.init(), fenced.write_new("t", [b"x"])[0], others.init()), (0, 0, 0))
    for n in range(LATEST_KEPT + 30):
        others.name = f"job{n}"
        equal((others.init(), others.write_new("t", [b"x"])[0], others.end_new(n % 2)), (0, 0, 0))
    equal(count_producers(others, "t"), LATEST_KEPT + 32)
    server.end()
    server = Server(root, "-c", "transactional.id.expiration.ms=1", "-c", "log.retention.check.interval.ms=50")
    for producer in unfinished, fenced:
        producer.socket = Client(server).socket
    eventually("expiry", lambda: count_producers(fenced, "t") < LATEST_KEPT + 15)  # markers can share a time
    assert fenced.write("t", [b"late"])[0] != 0
    assert fenced.write_new("t", [b"late"])[0] != 0
    unfinished.sequence = {}
    equal(unfinished.write_new("t", [b"x"]), (0, 0))
    equal(unfinished.latest("t", True), 0)


def test_old_timestamps_keep_idempotence(root):
    spool(root, "topics", "create", "t")
    for _ in range(2):
        server = Server(root)
        equal(Client(server).produce("t", batch([b"x"], 7, 0, 0, at=1000)), (0, 0))
        server.end()


def test_compaction_drops_expired_producers(root):
    spool(root, "topics", "create", "t")
    server = Server(root)
    client = Client(server)
    resumable = 1 << 62
    for producer in resumable, *range(2 * LATEST_KEPT):
        equal(client.produce("t", batch([b"keyless"], producer, 0, 0, at=1000), acks=1)[0], 0)
    server.end()
    spool(root, "topics", "alter", "t", "-c", "cleanup.policy=compact", "-y")
    spool(root, "topics", "compact", "t")
    log = b"".join(path.read_bytes() for path in sorted(Path(root, "t-0").glob("*.log")))
    equal([header[0] for header in struct.iter_unpack(">43xq10x", log)],
          [resumable, *range(LATEST_KEPT, 2 * LATEST_KEPT)])


def test_start_reads_a_batch_once_for_all_groups(root):
    spool(root, "produce", "t", "-z", "none", input=(b"x" * 999 + b"\n") * 2000)
    server = Server(root)
    without_groups = bytes_read(server)
    server.end()
    spool(root, "reset-offsets", "--all-groups", "--from-file", "-", "-y",
          input=b"".join(b"g%d,t,0,%d\n" % (n, 1 + n * 777 % 2000) for n in range(40)))
    more = bytes_read(Server(root)) - without_groups
    assert 1e6 < more < 3.5e6, more


def test_a_reader_of_commits_costs_no_replay(root):
    spool(root, "produce", "t", input=b"x\n")
    spool(root, "reset-offsets", "-t", "t", "--to-latest", "-y", *(f"-g{n:030000}" for n in range(30)))
    server = Server(root, "-c", "log.cleaner.enable=false")  # whose reads would count too
    producer = Producer(server)
    equal(producer.init(), 0)

    def bounds():
        return [producer.latest("__consumer_offsets", committed) for committed in (True, False)]

    def transact(end, commit):
        equal(producer.commit_offset_new("g", "t", 1), 0)
        eventually("the open transaction", lambda: bounds() == [end, end + 1])
        equal(producer.end_new(commit), 0)
        eventually("its marker", lambda: bounds() == [end + 2, end + 2])

    transact(30, True)
    before = bytes_read(server)
    for end in range(32, 42, 2):
        transact(end, end != 36)
    assert bytes_read(server) - before < 4e6, bytes_read(server) - before
    equal(producer.committed("__consumer_offsets", 30)[2], [(producer.producer, 36)])


def test_a_group_stays_while_it_commits_and_goes_after_an_abort(root):
    spool(root, "produce", "t", input=b"x\n")
    server = Server(root, "-c", "offsets.retention.minutes=60", "-c", "offsets.retention.check.interval.ms=100")
    slow, aborting = Producer(server, "slow"), Producer(server, "aborting")
    for producer in slow, aborting:
        equal((producer.init(900_000), producer.commit_offset_new(producer.name, "t", 1)), (0, 0))
    equal(aborting.end_new(False), 0)
    eventually("the expiry", lambda: b"aborting" not in slow.ask(16, 0, b""))
    equal(slow.end_new(True), 0)
    assert b"slow" in slow.ask(16, 0, b"")


if __name__ == "__main__":
    sys.exit(main(globals()))
