#!/usr/bin/env python3
# ctest: threads sample
"""`spool serve`, asked byte by byte: what clients of a broker see, and what stays after it was
killed."""

import gzip
import os
import signal
import socket
import struct
import subprocess
import sys
import time

import search_path  # noqa: F401
from checksums import crc32c
from harness import SLOW, SPOOL, Client, Server, batch, equal, main, spool, string, values, wait_idle


def test_produce_and_fetch(root):
    log = os.path.join(root, "log")
    server = Server(log)
    c = Client(server)
    equal(c.produce("t", batch([b"x"]))[0], 3)  # UNKNOWN_TOPIC_OR_PARTITION
    equal(c.metadata("t", make=False), (1, 3))
    equal(c.metadata("t"), (1, 0))
    equal(c.metadata("not/a/name"), (1, 17))
    equal(c.produce("t", batch([b"a", b"b"])), (0, 0))
    equal(c.produce("t", batch([b"c"]), acks=1), (0, 2))
    equal(c.produce("t", batch([b"d"]), partition=4)[0], 3)
    equal(c.produce("t", batch([b"d"]), acks=7)[0], 21)
    broken = bytearray(batch([b"d"]))
    broken[-2] ^= 1
    equal(c.produce("t", bytes(broken))[0], 2)
    equal(c.produce("t", batch([b"d"]) + batch([b"e"]))[0], 87)
    equal(c.produce("t", batch([b"x" * 1100000]))[0], 10)
    equal(c.produce("t", batch([b"d"], at=int(time.time() * 1000) + 7_200_000))[0], 32)
    error, high, records = c.fetch("t", 0)
    equal((error, high, values(records)), (0, 3, [(0, [b"a", b"b"]), (2, [b"c"])]))
    equal(values(c.fetch("t", 1, bytes_max=1)[2]), [(0, [b"a", b"b"])])
    equal(c.fetch("t", 4)[0], 1)
    equal(c.fetch("t", 3), (0, 3, b""))
    # Nothing is said of acks=0, and what follows is answered.
    c.send(0, 3, c.produce_body("t", batch([b"d"]), 0))
    equal(values(c.fetch("t", 3)[2]), [(3, [b"d"])])
    equal(spool(log, "consume", "t"), b"a\nb\nc\nd\n")
    second = subprocess.run([SPOOL, "serve", "-d", log, "--listen", "127.0.0.1:0"],
                            capture_output=True, check=False)
    equal(second.returncode, 4)
    equal(server.end(), (0, b"", b""))
    assert not os.path.exists(os.path.join(log, "spool.server"))
    equal(spool(log, "produce", "t", input=b"e\n"), b"")
    equal(spool(log, "consume", "t"), b"a\nb\nc\nd\ne\n")
    assert b"damage" not in spool(log, "topics", "verify")


def test_waiting(root):
    server = Server(os.path.join(root, "log"))
    a, b = Client(server), Client(server)
    equal(a.metadata("t")[1], 0)
    equal(a.produce("t", batch([b"1"])), (0, 0))
    started = time.monotonic()
    equal(a.fetch("t", 1, wait_ms=200), (0, 1, b""))
    assert time.monotonic() - started >= 0.19
    # A waiting fetch sees an append by another connection, but not a later one of its own.
    first = a.send(1, 4, a.fetch_body("t", 1, wait_ms=200))
    second = a.send(0, 3, a.produce_body("t", batch([b"3"]), 1))
    third = a.send(1, 4, a.fetch_body("t", 1, wait_ms=60000, min_bytes=2))
    equal(a.fetched("t", a.receive(first)), (0, 1, b""))
    equal(a.produced("t", a.receive(second)), (0, 1))
    equal(values(a.fetched("t", a.receive(third))[2]), [(1, [b"3"])])
    waiting = a.send(1, 4, a.fetch_body("t", 2, wait_ms=60000))
    equal(b.produce("t", batch([b"4"])), (0, 2))
    equal(values(a.fetched("t", a.receive(waiting))[2]), [(2, [b"4"])])
    # A server that is stopped does not wait for it, and answers.
    waiting = a.send(1, 4, a.fetch_body("t", 3, wait_ms=60000 * SLOW))
    equal(server.end()[0], 0)
    equal(a.fetched("t", a.receive(waiting)), (0, 3, b""))


def test_sends_and_leaves(root):
    """What came before the end of a connection counts, also where something has to wait first: here
    the first record, for the partition to be opened."""
    server = Server(os.path.join(root, "log"))
    a, b = Client(server), Client(server)
    equal(a.metadata("t")[1], 0)
    frames = b""
    for n in range(500):
        frame = struct.pack(">hhi", 0, 3, n) + string("test")
        frame += a.produce_body("t", batch([b"%d" % n]), 0)
        frames += struct.pack(">i", len(frame)) + frame
    a.socket.sendall(frames)
    a.socket.close()
    until = time.monotonic() + 20 * SLOW
    found = []
    while len(found) < 500 and time.monotonic() < until:
        found = [v for _, more in values(b.fetch("t", 0)[2]) for v in more]
    equal(found, [b"%d" % n for n in range(500)])
    equal(server.end()[0], 0)


def test_sessions(root):
    server = Server(os.path.join(root, "log"))
    c, other = Client(server), Client(server)
    for topic in ("a", "b", "c"):
        equal(c.metadata(topic)[1], 0)
        equal(c.produce(topic, batch([topic.encode()])), (0, 0))
    error, session, rows = c.session_fetch(0, 0, {"a": 0, "b": 1, "c": 1})
    equal((error, rows), (0, {"a": (0, 1, [(0, [b"a"])]), "b": (0, 1, []), "c": (0, 1, [])}))
    assert session != 0
    # From now on only what changed is asked for and told.
    equal(c.session_fetch(session, 1, {"a": 1}), (0, session, {}))
    equal(other.produce("b", batch([b"more"])), (0, 1))
    equal(c.session_fetch(session, 2, {}), (0, session, {"b": (0, 2, [(1, [b"more"])])}))
    equal(c.session_fetch(session, 3, {"b": 2}, ["c"]), (0, session, {}))
    equal(other.produce("c", batch([b"unseen"])), (0, 1))
    equal(c.session_fetch(session, 4, {}), (0, session, {}))
    # An epoch that is not the next one, another connection's session, and the end of it.
    equal(c.session_fetch(session, 4, {}), (71, 0, {}))
    equal(other.session_fetch(session, 5, {}), (70, 0, {}))
    equal(c.session_fetch(session, -1, {"a": 0}), (0, 0, {"a": (0, 1, [(0, [b"a"])])}))
    equal(c.session_fetch(session, 5, {}), (70, 0, {}))
    equal(server.end()[0], 0)


def test_idempotence(root):
    log = os.path.join(root, "log")
    server = Server(log)
    c = Client(server)
    equal(c.metadata("t")[1], 0)
    reply = c.ask(22, 0, struct.pack(">hi", -1, 60000))
    _, error, producer, epoch = struct.unpack(">ihqh", reply)
    equal((error, epoch), (0, 0))
    for n in range(7):
        equal(c.produce("t", batch([b"%d" % n], producer, 0, n)), (0, n))
    for n in range(2, 7):
        equal(c.produce("t", batch([b"%d" % n], producer, 0, n)), (0, n))
    equal(c.produce("t", batch([b"9"], producer, 0, 9))[0], 45)
    equal(server.end(signal.SIGKILL)[0], -9)
    server = Server(log)
    c = Client(server)
    for n in range(2, 7):
        equal(c.produce("t", batch([b"%d" % n], producer, 0, n)), (0, n))
    equal(c.produce("t", batch([b"7"], producer, 0, 7)), (0, 7))
    equal(c.produce("t", batch([b"0"], producer, 1, 0)), (0, 8))
    equal(c.produce("t", batch([b"8"], producer, 0, 8))[0], 47)
    reply = c.ask(22, 0, struct.pack(">hi", -1, 60000))
    assert struct.unpack(">ihqh", reply)[2] > producer, "an id was given twice"
    equal(server.end()[0], 0)
    equal(spool(log, "consume", "t"), b"0\n1\n2\n3\n4\n5\n6\n7\n0\n")


def test_idempotence_after_trim(root):
    """Who wrote is known longer than what was written."""
    log = os.path.join(root, "log")
    for how in (signal.SIGTERM, signal.SIGKILL):
        server = Server(log)
        c = Client(server)
        topic = f"t{how.value}"
        equal(c.metadata(topic)[1], 0)
        producer = struct.unpack(">ihqh", c.ask(22, 0, struct.pack(">hi", -1, 60000)))[2]
        equal(c.produce(topic, batch([b"0"], producer, 0, 0)), (0, 0))
        spool(log, "topics", "trim", topic, "--offset", "end", "-y")
        equal(c.produce(topic, batch([b"0"], producer, 0, 0)), (0, 0))
        server.end(how)
        server = Server(log)
        c = Client(server)
        equal(c.produce(topic, batch([b"0"], producer, 0, 0)), (0, 0))
        equal(c.produce(topic, batch([b"1"], producer, 0, 1)), (0, 1))
        server.end()
        equal(spool(log, "consume", topic), b"1\n")


def test_told_of_errors(root):
    """Who waits for no reply hears of an error by the end of the connection, and who waits for records
    of a topic hears at once that it is deleted."""
    log = os.path.join(root, "log")
    server = Server(log)
    c = Client(server)
    c.metadata("t")
    c.send(0, 3, c.produce_body("t", batch([b"0"]), 0))
    equal(c.fetch("t", 0, wait_ms=10000)[1], 1)
    c.send(0, 3, c.produce_body("none", batch([b"0"]), 0))
    equal(c.socket.recv(1), b"")

    c = Client(server)
    waiting = c.send(1, 4, c.fetch_body("t", 1, wait_ms=60000 * SLOW))
    wait_idle(server.process)
    spool(log, "topics", "delete", "t", "-y")
    equal(c.fetched("t", c.receive(waiting))[0], 3)
    server.end()


def test_reading_makes_no_folders(root):
    log = os.path.join(root, "log")
    server = Server(log)
    spool(log, "topics", "create", "t", "-p", "3")
    c = Client(server)
    reply = c.ask(2, 1, struct.pack(">ii", -1, 1) + string("t") + struct.pack(">iiq", 1, 0, -1))
    equal(struct.unpack(">hqq", reply[-18:]), (0, -1, 0))
    equal(c.fetch("t", 0), (0, 0, b""))
    equal([name for name in os.listdir(log) if name.startswith("t-")], [])
    equal(c.produce("t", batch([b"0"])), (0, 0))
    equal(c.fetch("t", 0)[1], 1)
    server.end()
    equal([name for name in os.listdir(log) if name.startswith("t-")], ["t-0"])


def test_versions(root):
    server = Server(os.path.join(root, "log"))
    c = Client(server)
    reply = c.ask(18, 0, b"")
    error, count = struct.unpack(">hi", reply[:6])
    told = {k: (low, high) for k, low, high in struct.iter_unpack(">hhh", reply[6:6 + 6 * count])}
    equal((error, told[0], told[1], told[18]), (0, (0, 13), (4, 18), (0, 4)))
    # Version 3 is asked by clients that fail at a feature whose lowest level is 0: there it is only
    # among those that are on.
    who = b"\0\2x\2y\0"
    equal([c.ask(18, v, who).count(b"transaction.version") for v in (3, 4)], [1, 2])
    # A version that nobody has is answered in version 0.
    reply = c.ask(18, 99, who)
    equal(struct.unpack(">hi", reply[:6]), (35, 1))
    # ShareGroupHeartbeat is offered and refused: some clients look for another node for ever where
    # it is not offered.
    equal((told[68], told[69], told[76]), ((0, 1), (0, 1), (1, 1)))
    reply = c.ask(76, 1, b"\0\2g\2m" + struct.pack(">i", 0) + b"\0\2\2t\0")
    equal(struct.unpack(">bih", reply[:7]), (0, 0, 35))
    # Who wants to log in is told that nobody can: SaslHandshake, ILLEGAL_SASL_STATE.
    equal(c.ask(17, 1, string("PLAIN")), struct.pack(">hi", 34, 0))
    # What is not served, or no request at all, ends the connection and nothing else.
    for junk in (struct.pack(">hhi", 38, 0, 1) + string("x") + string("PLAIN"), b"\xff" * 40, b""):
        other = Client(server)
        other.socket.sendall(struct.pack(">i", len(junk)) + junk)
        equal(other.socket.recv(1), b"")
    node = struct.pack(">i4BQ", 21, 0, 0, 1, 0, 0) + b"spool-peer" + struct.pack(">hiib", 1, 4, -1, 0)
    # They come again and again, and are spoken of once.
    for lost in (b"GET / HTTP/1.1\r\n\r\n", b"\x16\x03\1\0\xc8\1", node) * 3:
        other = Client(server)
        other.socket.sendall(lost)
        equal(other.socket.recv(1), b"")
    equal(c.metadata("t")[1], 0)
    status, _, log = server.end()
    equal((status, [log.count(what) for what in
                    (b"client sent HTTP", b"client uses TLS", b"a cluster node connected")]),
          (0, [1, 1, 1]))


def test_without_the_newest_time(root):
    """sarama left it out for years, and brokers work it out."""
    server = Server(os.path.join(root, "log"))
    c = Client(server)
    equal(c.metadata("t")[1], 0)
    at = int(time.time() * 1000)
    large = bytes(5000000)
    for offset, (attributes, value) in enumerate(((0, b"a"), (1, b"b"), (1, large))):
        records = batch([value], at=at, attributes=attributes, newest=-1)
        equal(c.produce("t", records), (0, offset))
        equal(struct.unpack(">qq", c.fetch("t", offset)[2][27:43]), (at, at))
    equal(server.end()[0], 0)
    equal(spool(os.path.join(root, "log"), "consume", "t"), b"a\nb\n" + large + b"\n")


def test_packs_anew(root):
    """What is stored has the topic's compression, however it was sent."""
    log = os.path.join(root, "log")
    for topic, how in (("packed", "gzip"), ("plain", "uncompressed"), ("any", "producer")):
        spool(log, "topics", "create", topic, "-c", f"compression.type={how}")
    server = Server(log)
    c = Client(server)
    sent = [b"x" * 10000, b"y"]

    def stored(topic, offset=0):
        error, end, records = c.fetch(topic, offset)
        equal((error, end, struct.unpack(">I", records[17:21])[0]),
              (0, offset + 2, crc32c(records[21:])))
        return records

    equal(c.produce("packed", batch(sent, producer=1, epoch=0, sequence=0)), (0, 0))
    packed = stored("packed")
    equal((packed[22], struct.unpack(">qhii", packed[43:61])), (1, (1, 0, 0, 2)))
    equal(gzip.decompress(packed[61:]), batch(sent)[61:])
    # The same again is not stored again, and what follows is.
    equal(c.produce("packed", batch(sent, producer=1, epoch=0, sequence=0)), (0, 0))
    equal(c.produce("packed", batch(sent, producer=1, epoch=0, sequence=2)), (0, 2))
    stored("packed", 2)
    for topic, attributes, block in (("any", 1, packed[61:]), ("plain", 0, batch(sent)[61:])):
        equal(c.produce(topic, packed), (0, 0))
        records = stored(topic)
        equal((records[22], records[61:]), (attributes, block))
    equal(server.end()[0], 0)


def test_killed_under_load(root):
    log = os.path.join(root, "log")
    acknowledged = []
    for turn in range(5):
        server = Server(log)
        c = Client(server)
        equal(c.metadata("t")[1], 0)
        in_flight = []
        stop = time.monotonic() + 0.2 * SLOW
        n = 0
        while time.monotonic() < stop or n < 20:
            value = b"%d.%d" % (turn, n)
            in_flight.append((c.send(0, 3, c.produce_body("t", batch([value]), -1)), value))
            n += 1
            if len(in_flight) == 5:
                correlation, value = in_flight.pop(0)
                error, base = c.produced("t", c.receive(correlation))
                equal(error, 0)
                acknowledged.append((base, value))
        equal(server.end(signal.SIGKILL)[0], -9)
    stored = spool(log, "consume", "t", "-F", "%o %v\n").splitlines()
    there = dict(line.split(b" ", 1) for line in stored)
    equal([int(o) for o in there], list(range(len(there))))
    for base, value in acknowledged:
        equal(there.get(b"%d" % base), value)
    assert len(acknowledged) > 20


def test_ends_with_stdin(root):
    process = subprocess.Popen([SPOOL, "serve", "-d", os.path.join(root, "log"), "--listen",
                                "127.0.0.1:0", "--stdin-eof-exits", "--print-address"],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert process.stdout.readline().startswith(b"BROKERS=")
    process.stdin.close()
    equal(process.wait(timeout=20 * SLOW), 0)
    process.stdout.close()
    for argv in (["--listen", "nowhere"], ["-c", "no.such=1"], ["word"], ["--ready-fd", "77"],
                 ["-c", "num.partitions=0"]):
        done = subprocess.run([SPOOL, "serve", "-d", os.path.join(root, "log"), *argv],
                              capture_output=True, check=False)
        equal(done.returncode, 2)


def test_socket_in_the_way(root):
    """One that a killed server left is replaced, and nothing else."""
    log, name = os.path.join(root, "log"), os.path.join(root, "here")
    argv = [SPOOL, "serve", "-d", log, "--listen", "unix:" + name, "--stdin-eof-exits"]
    with open(name, "w", encoding="ascii") as out:
        out.write("precious")
    done = subprocess.run(argv, capture_output=True, check=False, timeout=20 * SLOW)
    equal(done.returncode, 4)
    with open(name, encoding="ascii") as out:
        equal(out.read(), "precious")
    os.unlink(name)
    with socket.socket(socket.AF_UNIX) as left:
        left.bind(name)
    equal(subprocess.run(argv, stdin=subprocess.DEVNULL, check=False,
                         timeout=20 * SLOW).returncode, 0)
    equal(os.path.exists(name), False)


def test_runs_soon_when_woken(root):
    """The threads that a reply passes have short turns, and are as nice as they were."""
    process = subprocess.Popen(["nice", "-n", "3", SPOOL, "serve", "-d", os.path.join(root, "log"),
                                "--listen", "127.0.0.1:0", "--print-address"],
                               stdout=subprocess.PIPE)
    Server.running.append(process)
    assert process.stdout.readline().startswith(b"BROKERS=")
    threads = f"/proc/{process.pid}/task"
    equal({os.getpriority(os.PRIO_PROCESS, int(tid)) for tid in os.listdir(threads)},
          {min(os.getpriority(os.PRIO_PROCESS, 0) + 3, 19)})
    release = tuple(int(n) for n in os.uname().release.split(".")[:2])
    if release < (6, 12) or not os.path.exists("/proc/self/sched"):
        return
    until = time.monotonic() + 20 * SLOW
    turns = []
    while 100_000 not in turns:
        assert time.monotonic() < until, turns
        turns = []
        for tid in os.listdir(threads):
            with open(f"{threads}/{tid}/sched", encoding="ascii") as f:
                turns += [int(line.split()[-1]) for line in f if line.startswith("se.slice ")]


if __name__ == "__main__":
    sys.exit(main(globals()))
