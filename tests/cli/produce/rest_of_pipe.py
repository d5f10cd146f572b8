#!/usr/bin/env python3
# ctest: slow
"""produce and a signal. Invariant: every line that was written before the signal is stored, in order.

With an external program, --rate or --transaction, the unread lines stay in the pipe. $SPOOL_SEED chooses the writes."""

import ctypes
import fcntl
import gzip
import itertools
import os
import random
import select
import signal
import socket
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main, spool, wait_idle

SEED = int(os.environ.get("SPOOL_SEED", "1"))
SIGNALS = signal.SIGTERM, signal.SIGHUP
KIB = 1 << 10


def lines(first, count):
    return b"".join(b"line %d\n" % n for n in range(first, first + count))


def start(root, topic, *options, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL):
    """Returns once produce waits for input."""
    spool(root, "topics", "create", topic)
    place = () if "-b" in options else ("-d", root)
    child = subprocess.Popen([SPOOL, "produce", topic, *place, *options], stdin=stdin, stdout=stdout,
                             stderr=subprocess.PIPE)
    Server.running.append(child)
    wait_idle(child)
    return child


def wait_for_a_record(root, topic):
    eventually("the first line", lambda: spool(root, "consume", topic))


def expect_lines(root, topic, count):
    stored = spool(root, "consume", topic)
    equal(stored.count(b"\n"), count)
    assert stored == lines(0, count), "other lines are stored"


def interrupt(child, how):
    """Returns what produce wrote to stderr. The signal goes to the main thread, which might read on
    while another thread handles it."""
    equal(ctypes.CDLL(None).tgkill(child.pid, child.pid, how), 0)
    child.send_signal(signal.SIGCONT)
    said = child.communicate(timeout=PATIENCE)[1]
    equal(child.returncode, -how)
    return said


def write_unread(child, fd, text):
    """Writes `text` while produce is stopped, so that the next signal overtakes it."""
    child.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WNOWAIT)
    equal(os.write(fd, text), len(text))


def test_a_signal_does_not_overtake_the_input(root):
    """The pipe holds more than one ordinary read."""
    for n, options in enumerate(((), ("-T",), ("--report",), ("--linger", "1s"), ("--record-start", "^line"))):
        source, sink = os.pipe()
        fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, 512 * KIB)
        child = start(root, f"t{n}", *options, stdin=source)
        write_unread(child, sink, lines(0, 30_000))
        equal(interrupt(child, SIGNALS[n % 2]), b"")
        expect_lines(root, f"t{n}", 30_000)


def test_a_stalled_reader_of_stdout_costs_no_line(root):
    for n, (place, option) in enumerate(itertools.product(((), ("-b", Server(root).address)), ("-T", "--report"))):
        source, sink = os.pipe()
        stalled, stdout = os.pipe()
        fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, 1024 * KIB)
        child = start(root, f"t{n}", *place, option, stdin=source, stdout=stdout)
        os.write(sink, lines(0, 90_000))
        assert select.select([stalled], [], [], PATIENCE)[0], "no output"
        wait_idle(child)
        assert b"stdout is blocked" in interrupt(child, signal.SIGTERM)
        expect_lines(root, f"t{n}", 90_000)


def test_a_socket_is_read_like_a_pipe(root):
    source, sink = socket.socketpair()
    child = start(root, "t", stdin=source)
    write_unread(child, sink.fileno(), lines(0, 100))
    equal(interrupt(child, signal.SIGTERM), b"")
    expect_lines(root, "t", 100)


def test_an_unfinished_line_is_reported(root):
    source, sink = os.pipe()
    child = start(root, "t", stdin=source)
    write_unread(child, sink, b"whole\nhalf")
    assert b"the last 4 bytes read had no final delimiter" in interrupt(child, signal.SIGTERM)
    equal(spool(root, "consume", "t"), b"whole\n")


def test_a_compressed_pipe_is_read_too(root):
    fifo = f"{root}/fifo"
    os.mkfifo(fifo)
    sink = os.open(fifo, os.O_RDWR)
    child = start(f"{root}/log", "t", fifo)
    write_unread(child, sink, gzip.compress(lines(0, 5000), mtime=0))
    interrupt(child, signal.SIGTERM)
    expect_lines(f"{root}/log", "t", 5000)


def test_a_writer_may_flush_as_it_exits(root):
    for n, options in enumerate(((), ("--jq", "."), ("--record-start", "."))):
        source, sink = os.pipe()
        child = start(root, f"t{n}", *options, stdin=source)
        child.send_signal(signal.SIGTERM)
        wait_idle(child, main_only=True)
        os.write(sink, b"1\n2\n3")
        os.close(sink)
        assert b"the last 1 byte read" in child.communicate(timeout=PATIENCE)[1]
        equal((options, spool(root, "consume", f"t{n}")), (options, b"1\n2\n"))


def test_a_magic_number_may_come_in_pieces(root):
    child = start(root, "t", stdin=subprocess.PIPE)
    packed = gzip.compress("line 0\n".encode("utf-16"))
    for byte in packed[:3]:
        os.write(child.stdin.fileno(), bytes([byte]))
        wait_idle(child)
    equal(child.communicate(packed[3:], timeout=PATIENCE)[1], b"")
    expect_lines(root, "t", 1)


def test_lines_that_would_not_be_stored_stay_in_the_pipe(root):
    for n, options in enumerate((("--exec", "cat"), ("--rate", "5"), ("--transaction",))):
        source, sink = os.pipe()
        child = start(root, f"t{n}", *options, stdin=source)
        write_unread(child, sink, lines(0, 100))
        interrupt(child, signal.SIGTERM)
        os.close(sink)
        equal((spool(root, "consume", f"t{n}"), os.read(source, 64 * KIB)), (b"", lines(0, 100)))


def test_a_signal_after_random_writes(root):
    rng = random.Random(SEED)
    remote = "-b", Server(root).address
    for n in range(12):
        source, sink = os.pipe()
        child = start(root, f"t{n}", *(remote if n % 2 else ()), stdin=source)
        with open(sink, "wb") as writer:
            writer.write(lines(0, 1))
            writer.flush()
            wait_for_a_record(root, f"t{n}")
            written = 1
            for _ in range(rng.randint(1, 20)):
                count = rng.choice((1, 2, 100, 20_000))
                writer.write(lines(written, count))
                writer.flush()
                written += count
            equal(interrupt(child, rng.choice(SIGNALS)), b"")
        expect_lines(root, f"t{n}", written)


if __name__ == "__main__":
    main(globals())
