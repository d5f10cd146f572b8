#!/usr/bin/env python3
"""produce widens a busy pipe and pauses for a writer of small pieces, without losing or delaying a line."""

import contextlib
import fcntl
import os
import re
import shutil
import signal
import struct
import subprocess
import termios
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, eventually, main, spool, wait_idle

KIB = 1 << 10
# This much makes a pipe busy.
BULK = b"%01023d\n" % 0 * KIB
# A pause is a wait of at most 1 ms that does not watch standard input.
PAUSE = re.compile(r"poll\(\[(?!.*fd=0,).*\], \d+, (1\b|\{tv_sec=0, tv_nsec=1000000\})")


class Writer:
    """The writing end of the standard input of produce."""

    def __init__(self, child):
        self.child = child

    def capacity(self):
        return fcntl.fcntl(self.child.stdin, fcntl.F_GETPIPE_SZ)

    def unread(self):
        return struct.unpack("i", fcntl.ioctl(self.child.stdin, termios.FIONREAD, bytes(4)))[0]

    def write(self, text):
        self.child.stdin.write(text)
        self.child.stdin.flush()

    def deliver(self, text):
        """Returns once spool has read the text."""
        self.write(text)
        eventually("an empty pipe", lambda: self.unread() == 0)


@contextlib.contextmanager
def producing(log, *options, tracer=()):
    with subprocess.Popen([*tracer, SPOOL, "-d", log, "produce", "t", *options], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL) as child:
        yield Writer(child)


def test_only_a_busy_pipe_is_widened(root):
    with producing(root) as writer:
        before = writer.capacity()
        writer.deliver(b"a\nb\n")
        wait_idle(writer.child)
        equal(writer.capacity(), before)
        writer.deliver(BULK)
        wait_idle(writer.child)
        equal(writer.capacity(), max(before, 256 * KIB))


def test_a_pipe_is_never_narrowed(root):
    with producing(root) as writer:
        fcntl.fcntl(writer.child.stdin, fcntl.F_SETPIPE_SZ, 512 * KIB)
        writer.deliver(BULK * 2)
        wait_idle(writer.child)
        equal(writer.capacity(), 512 * KIB)


def test_a_signal_does_not_overtake_input_in_a_pause(root):
    """spool cannot tell when a signal came between the start of a pause and the next read, so any such time will do.
    The pipe holds more than one ordinary read."""
    late = b"".join(b"late %d\n" % n for n in range(30_000))
    for how in signal.SIGTERM, signal.SIGHUP:
        log = f"{root}/{how.name}"
        with producing(log) as writer:
            child = writer.child
            fcntl.fcntl(child.stdin, fcntl.F_SETPIPE_SZ, 512 * KIB)
            writer.deliver(BULK)
            writer.deliver(b"a\nb\n")
            wait_idle(child)
            child.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, child.pid, os.WSTOPPED | os.WNOWAIT)
            writer.write(late)
            child.send_signal(how)
            child.send_signal(signal.SIGCONT)
            equal(child.wait(PATIENCE), -how)
        equal(spool(log, "consume", "t").count(b"late"), 30_000)


def with_strace(test):
    def wrapped(root):
        if shutil.which("strace") and subprocess.call(["strace", "-o", os.devnull, "true"]) == 0:
            test(root)
        else:
            print("skipped: strace cannot trace")
    return wrapped


def pauses(root, piece, *options):
    """The number of pauses that follow ten writes of `piece` to a busy pipe."""
    trace = Path(root, "trace")
    # LeakSanitizer cannot work under strace.
    tracer = ["strace", "-o", trace, "-e", "trace=read,?poll,ppoll", "-E", "ASAN_OPTIONS=detect_leaks=0"]
    with producing(f"{root}/log", *options, tracer=tracer) as writer:
        writer.deliver(BULK)
        for _ in range(10):
            writer.deliver(piece)
    equal(writer.child.returncode, 0)
    return len(PAUSE.findall(trace.read_text().split('read(0, "piece', 1)[1]))


@with_strace
def test_small_pieces_start_a_pause(root):
    assert pauses(root, b"piece\npiece\n") > 0


@with_strace
def test_a_lone_line_starts_no_pause(root):
    equal(pauses(root, b"piece\n"), 0)


@with_strace
def test_a_writer_that_may_wait_for_output_meets_no_pause(root):
    for option in "--report", "-T":
        equal(pauses(root, b"piece\npiece\n", option), 0)


@with_strace
def test_input_for_a_program_meets_no_pause(root):
    """A program would not get the pipe's records after a signal."""
    equal(pauses(root, b"piece\npiece\n", "--batch", "5000", "--exec", "cat"), 0)


@with_strace
def test_a_large_file_is_read_no_further_after_a_signal(root):
    """The signal comes with the second read, by which time two threads store the file in bulk."""
    trace, file = Path(root, "trace"), Path(root, "in").resolve()
    file.write_bytes(BULK * 8)
    done = subprocess.run(["strace", "-o", trace, "-P", file, "-e", "trace=read", "-E", "ASAN_OPTIONS=detect_leaks=0",
                           "-e", "inject=read:signal=TERM:when=2", SPOOL, "-d", f"{root}/log", "produce", "t", file],
                          capture_output=True, check=False)
    equal((done.returncode, trace.read_text().count("read(")), (-signal.SIGTERM, 2))


if __name__ == "__main__":
    main(globals())
