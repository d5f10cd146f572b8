#!/usr/bin/env python3
# ctest: long slow
"""What produce and replay to a cluster do by a signal while its answers are late, or never come: what
was read is stored, nothing is said to be lost that is there, and a resumed replay lacks nothing."""

import fcntl
import os
import signal
import socket
import struct
import subprocess
import sys
import termios
import threading
import time

import search_path  # noqa: F401
from harness import SLOW, SPOOL, equal, main, spool, wait_idle
from remote_commands import BY_LIBRDKAFKA
from tls_front import Front, frame_of, send, start

PRODUCE, END_TXN = 0, 26


class Holding(Front):
    """Forwards, but for one kind of request, or the answers to it, which wait for let_go()."""

    def __init__(self):
        super().__init__()
        self.held = self.answers = None
        self.holds, self.free = threading.Event(), threading.Event()

    def hold(self, key, answers=False):
        self.held, self.answers = key, answers
        self.holds.clear()
        self.free.clear()

    def let_go(self):
        self.held = None
        self.free.set()

    def wait_if(self, key, answer):
        if key == self.held and answer == self.answers:
            self.holds.set()
            self.free.wait()

    def serve(self, connection):
        behind = socket.create_connection(("127.0.0.1", self.port))
        keys = {}
        threading.Thread(target=self.forward, args=(behind, connection, keys, True), daemon=True).start()
        self.forward(connection, behind, keys, False)

    def forward(self, one, other, keys, answers):
        try:
            while frame := frame_of(one):
                if answers:
                    key = keys.pop(struct.unpack(">i", frame[:4])[0])
                else:
                    key, _, correlation = struct.unpack(">hhi", frame[:8])
                    keys[correlation] = key
                self.wait_if(key, answers)
                # Whoever has gone meanwhile has sent nothing.
                if not answers and gone(one):
                    break
                send(other, frame)
        except OSError:
            pass
        for end in (one, other):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


def gone(connection):
    try:
        return connection.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT) == b""
    except BlockingIOError:
        return False


def begin(*argv):
    return subprocess.Popen([SPOOL, *argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)


def end(process):
    out, err = process.communicate(timeout=60 * SLOW)
    return process.returncode, out, err


def test_lines_that_wait_for_each_other(root):
    """Long lines go another way than many short ones: after a signal both have time to be stored."""
    log = os.path.join(root, "log")
    front = Front()
    server = start(root, front)
    spool(log, "topics", "create", "t", "-c", "max.message.bytes=80000")
    process = begin("produce", "t", "-b", front.address)
    short = b"".join(b"%d\n" % n for n in range(8000))
    equal(os.write(process.stdin.fileno(), short), len(short))
    while spool(log, "consume", "t") != short:
        time.sleep(0.02)
    server.freeze()
    lines = short + b"x" * 12000 + b"\nlast\n"
    equal(os.write(process.stdin.fileno(), lines), len(lines))
    while struct.unpack("i", fcntl.ioctl(process.stdin, termios.FIONREAD, b"\0" * 4))[0]:
        time.sleep(0.02)
    wait_idle(process)
    process.send_signal(signal.SIGTERM)
    time.sleep(1)
    os.kill(server.process.pid, signal.SIGCONT)
    equal(end(process), (-signal.SIGTERM, b"", b""))
    equal(spool(log, "consume", "t"), short + lines)
    equal(server.end()[0], 0)


class HoldingNth(Holding):
    """Holds a request by its position among all requests, whatever its kind."""

    passes = 0

    def wait_if(self, key, answer):
        if answer:
            return
        self.passes -= 1
        if self.passes == -1:
            self.holds.set()
            self.free.wait()


def test_a_signal_during_the_setup_blames_no_server(root):
    front = HoldingNth()
    server = start(root, front)
    for passes in range(10):
        front.hold(None)
        front.passes = passes
        process = begin("produce", f"t{passes}", "-b", front.address, "-f", __file__)
        assert front.holds.wait(60 * SLOW)
        process.send_signal(signal.SIGTERM)
        timer = threading.Timer(0.2, front.let_go)
        timer.start()
        status, _, err = end(process)
        timer.join()
        equal((passes, status, b"the server at" in err), (passes, -signal.SIGTERM, False))
    equal(server.end()[0], 0)


def test_transaction(root):
    """A signal aborts it until the commit is sent. Then it is committed, whether or not somebody waits."""
    log = os.path.join(root, "log")
    front = Holding()
    server = start(root, front)
    lines = b"".join(b"%d\n" % n for n in range(100))
    unknown = b"spool: the cluster did not confirm the commit: either all records are stored or none\n"
    stored = b"spool: the signal came during the commit, so all records are stored\n"
    aborted = (b"spool: none of 100 records is committed, but the log may have them as aborted records\n"
               b"hint: consumers skip aborted records only with isolation.level=read_committed\n")
    for topic, key, late, said, *how in (
            ("late", END_TXN, 1, stored), ("never", END_TXN, 60 * SLOW, unknown), ("early", PRODUCE, 1, aborted),
            ("librdkafka", PRODUCE, 1, aborted, *BY_LIBRDKAFKA)):
        front.hold(key, answers=True)
        process = begin("produce", topic, "--transaction", "-b", front.address, *how)
        process.stdin.write(lines)
        process.stdin.close()
        process.stdin = None
        assert front.holds.wait(60 * SLOW)
        process.send_signal(signal.SIGTERM)
        timer = threading.Timer(late, front.let_go)
        timer.start()
        equal(end(process), (-signal.SIGTERM, b"", said))
        timer.cancel()
        front.let_go()
        spool(log, "produce", topic, "--value", "next")  # which an open transaction would hide
        equal(spool(log, "consume", topic), (lines if key == END_TXN else b"") + b"next\n")
    equal(server.end()[0], 0)


def test_resumed_replay(root):
    """A commit that nobody has acknowledged is not noted as done."""
    source, log = os.path.join(root, "source"), os.path.join(root, "log")
    front = Holding()
    server = start(root, front)
    for value, at in (("1", "2026-01-01T00:00:00Z"), ("2", "2026-01-01T00:00:00Z"),
                      ("3", "2026-01-01T01:00:00Z")):
        spool(source, "produce", "t", "--value", value, "--timestamp", at)
    cut = b"the open transaction is aborted"
    for name, key, answers, late, status, said in (
            ("late", END_TXN, True, 1, -signal.SIGTERM, b""),
            ("committed", END_TXN, True, 60 * SLOW, -signal.SIGTERM, b""),
            ("open", END_TXN, False, 60 * SLOW, -signal.SIGTERM, b""),
            ("unacknowledged", PRODUCE, False, 60 * SLOW, 7, cut)):
        spool(log, "topics", "create", name, "-c", "retention.ms=-1")
        argv = ["replay", "t", "-d", source, "--to-bootstrap-server", front.address, "--to-topic", name,
                "--resume", os.path.join(root, name)]
        front.hold(key, answers)
        process = begin(*argv, "--speed", "1")
        assert front.holds.wait(60 * SLOW)
        process.send_signal(signal.SIGTERM)
        timer = threading.Timer(late, front.let_go)
        timer.start()
        got, out, err = end(process)
        err = b"".join(line for line in err.splitlines() if b"--speed max" not in line)
        equal((name, got, out, said in err, bool(err)), (name, status, b"", True, bool(said)))
        timer.cancel()
        front.let_go()
        equal(end(begin(*argv, "--speed", "max")), (0, b"", b""))
        equal((name, spool(log, "consume", name)), (name, b"1\n2\n3\n"))
    equal(server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
