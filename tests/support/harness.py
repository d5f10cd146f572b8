"""What the Python tests share: a broker, a Kafka client, and ways to run spool and the tests.

    import search_path  # noqa: F401
    from harness import equal, main, spool

    def test_round_trip(root):
        spool(root, "produce", "t", input=b"a\\n")
        equal(spool(root, "consume", "t"), b"a\\n")

    if __name__ == "__main__":
        main(globals())

The client has its own encoder, so that it cannot share a mistake with the program."""

import contextlib
import gzip
import os
import pty
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

from checksums import crc32c
from ports import free_ports

SPOOL = os.environ["SPOOL"]
SLOW = 10 if os.environ.get("SPOOL_SANITIZE") else 1
PATIENCE = 60 * SLOW  # seconds


def varint(n):
    n = (n << 1) ^ (n >> 63)
    out = b""
    while n > 0x7F:
        out += bytes([n & 0x7F | 0x80])
        n >>= 7
    return out + bytes([n])


def batch(values, producer=-1, epoch=-1, sequence=-1, at=None, attributes=0, newest=None):
    """Each of `values` is bytes, or a pair of key and value."""
    at = int(time.time() * 1000) if at is None else at
    records = b""
    for i, item in enumerate(values):
        key, value = (varint(len(item[0])) + item[0], item[1]) if isinstance(item, tuple) else (varint(-1), item)
        body = b"\0" + varint(0) + varint(i) + key + varint(len(value)) + value + varint(0)
        records += varint(len(body)) + body
    if attributes & 7 == 1:
        records = gzip.compress(records)
    tail = struct.pack(">hiqqqhii", attributes, len(values) - 1, at, at if newest is None else newest,
                       producer, epoch, sequence, len(values)) + records
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail


def string(text):
    raw = text.encode()
    return struct.pack(">h", len(raw)) + raw


def wait_idle(process, main_only=False):
    """Waits until all threads of spool wait for an event, not for a CPU or the disk."""
    def states():
        threads = f"/proc/{process.pid}/task"
        for tid in [process.pid] if main_only else os.listdir(threads):
            with contextlib.suppress(OSError), open(f"{threads}/{tid}/stat", encoding="ascii") as f:
                yield f.read().rsplit(") ", 1)[1][0]

    end, looks = time.monotonic() + 60 * SLOW, 0
    while looks < 3 and process.poll() is None:
        assert time.monotonic() < end, "never idle"
        looks = looks + 1 if set(states()) == {"S"} else looks if main_only else 0
        time.sleep(0.02)


class Server:
    """`spool serve` on a port that stays reserved after it has ended, so that no other test's server can
    answer there. Each process in `running` is killed when its test ends."""

    running = []

    def __init__(self, directory, *more):
        self.port, = free_ports(1)
        self.address = f"127.0.0.1:{self.port}"
        self.process = subprocess.Popen(
            [SPOOL, "serve", "-d", directory, "--listen", self.address, "--print-address", *more],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        Server.running.append(self.process)
        line = self.process.stdout.readline().decode()
        assert line.startswith(f"BROKERS={self.address}"), (line, self.process.stderr.read())
        # GCC's thread sanitizer loses a signal that comes while the main thread is not waiting yet.
        if os.environ.get("SPOOL_SANITIZE") == "thread":
            wait_idle(self.process, main_only=True)

    def freeze(self):
        """Sends SIGSTOP and waits for it to take effect: until then, threads still serve requests."""
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        out, err = self.process.communicate(timeout=20 * SLOW)
        return self.process.returncode, out, err


class Client:
    def __init__(self, server):
        self.socket = socket.create_connection(("127.0.0.1", server.port))
        self.socket.settimeout(20 * SLOW)
        self.correlation = 0

    def send(self, key, version, body):
        self.correlation += 1
        frame = struct.pack(">hhi", key, version, self.correlation) + string("test") + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)
        return self.correlation

    def bytes(self, n):
        out = b""
        while len(out) < n:
            more = self.socket.recv(n - len(out))
            assert more, "the server closed the connection"
            out += more
        return out

    def receive(self, correlation):
        frame = self.bytes(struct.unpack(">i", self.bytes(4))[0])
        assert struct.unpack(">i", frame[:4])[0] == correlation, "a reply to something else"
        return frame[4:]

    def ask(self, key, version, body):
        return self.receive(self.send(key, version, body))

    # Produce version 3, Fetch version 4, Metadata version 4: neither is flexible.
    def produce_body(self, topic, records, acks, partition=0):
        return (struct.pack(">hhii", -1, acks, 10000, 1) + string(topic) +
                struct.pack(">iii", 1, partition, len(records)) + records)

    @staticmethod
    def produced(topic, reply):
        at = 4 + 2 + len(topic) + 4
        _, error, base = struct.unpack(">ihq", reply[at:at + 14])
        return error, base

    def produce(self, topic, records, acks=-1, partition=0):
        return self.produced(topic, self.ask(0, 3, self.produce_body(topic, records, acks,
                                                                     partition)))

    def fetch_body(self, topic, offset, wait_ms=0, min_bytes=1, bytes_max=1 << 20):
        return (struct.pack(">iiiib", -1, wait_ms, min_bytes, bytes_max, 0) +
                struct.pack(">i", 1) + string(topic) +
                struct.pack(">iiqi", 1, 0, offset, bytes_max))

    @staticmethod
    def fetched(topic, reply):
        at = 4 + 4 + 2 + len(topic) + 4
        _, error, high, _, aborted = struct.unpack(">ihqqi", reply[at:at + 26])
        assert aborted in (-1, 0)
        size = struct.unpack(">i", reply[at + 26:at + 30])[0]
        assert len(reply) == at + 30 + size
        return error, high, reply[at + 30:]

    def fetch(self, topic, offset, **more):
        return self.fetched(topic, self.ask(1, 4, self.fetch_body(topic, offset, **more)))

    def session_fetch(self, session, epoch, topics, forgotten=(), wait_ms=0):
        """Fetch version 7: (error, session, {topic: (error, end, values)}) of partition 0 each."""
        body = struct.pack(">iiiibii", -1, wait_ms, 1, 1 << 20, 0, session, epoch)
        body += struct.pack(">i", len(topics))
        for topic, offset in topics.items():
            body += string(topic) + struct.pack(">iiqqi", 1, 0, offset, -1, 1 << 20)
        body += struct.pack(">i", len(forgotten))
        for topic in forgotten:
            body += string(topic) + struct.pack(">ii", 1, 0)
        reply = self.ask(1, 7, body)
        _, error, session, count = struct.unpack(">ihii", reply[:14])
        rows, at = {}, 14
        for _ in range(count):
            size = struct.unpack(">h", reply[at:at + 2])[0]
            topic = reply[at + 2:at + 2 + size].decode()
            at += 2 + size
            _, _, bad, end, _, _, aborted = struct.unpack(">iihqqqi", reply[at:at + 38])
            assert aborted in (-1, 0)
            size = struct.unpack(">i", reply[at + 38:at + 42])[0]
            rows[topic] = (bad, end, values(reply[at + 42:at + 42 + size]))
            at += 42 + size
        assert at == len(reply)
        return error, session, rows

    def metadata(self, topic, make=True):
        reply = self.ask(3, 4, struct.pack(">i", 1) + string(topic) + bytes([make]))
        at = 4 + 4  # throttle time, count of brokers
        node, host = struct.unpack(">ih", reply[at:at + 6])
        at += 6 + host + 4
        at += 2 + max(struct.unpack(">h", reply[at:at + 2])[0], 0)  # rack
        at += 2 + max(struct.unpack(">h", reply[at:at + 2])[0], 0)  # cluster id
        at += 4 + 4  # controller, count of topics
        error = struct.unpack(">h", reply[at:at + 2])[0]
        return node, error


def values(records):
    """Of batches that are not compressed; (base offset, values) each. A cut one at the end is left
    out."""
    out = []
    while len(records) >= 61:
        base, length = struct.unpack(">qi", records[:12])
        if len(records) < 12 + length:
            break
        whole, records = records[:12 + length], records[12 + length:]
        assert struct.unpack(">I", whole[17:21])[0] == crc32c(whole[21:])
        found, at = [], 61
        for _ in range(struct.unpack(">i", whole[57:61])[0]):
            def number(whole=whole):
                nonlocal at
                n = shift = 0
                while True:
                    byte = whole[at]
                    at += 1
                    n |= (byte & 0x7F) << shift
                    shift += 7
                    if byte < 0x80:
                        return (n >> 1) ^ -(n & 1)
            number()
            at += 1
            number(), number()
            assert number() == -1
            size = number()
            found.append(whole[at:at + size])
            at += size
            assert number() == 0
        out.append((base, found))
    return out


def spool(directory, *argv, status=0, **more):
    """Runs a command on a log directory, checks its exit status, and returns its stdout."""
    done = subprocess.run([SPOOL, argv[0], "-d", directory, *argv[1:]], capture_output=True,
                          check=False, **more)
    assert done.returncode == status, (argv, done.returncode, done.stderr)
    return done.stdout


def equal(got, want):
    assert got == want, f"wanted {want!r}, got {got!r}"


def on_terminal(root, *argv, typed=None):
    """The status, and all that an 80-column terminal shows."""
    ours, theirs = pty.openpty()
    with subprocess.Popen([SPOOL, *argv], stdin=subprocess.DEVNULL if typed is None else theirs, stdout=theirs,
                          stderr=theirs, env=os.environ | {"SPOOL_DIR": root, "NO_COLOR": "1"}) as child:
        os.close(theirs)
        for at in range(0, len(typed or b""), 512):
            os.write(ours, typed[at:at + 512])
        shown = b""
        with contextlib.suppress(OSError):  # the other end is closed
            while piece := os.read(ours, 65536):
                shown += piece
    os.close(ours)
    return child.returncode, shown.decode().replace("\r\n", "\n")


def eventually(what, check):
    """Waits until check() returns a true value, and returns that."""
    end = time.monotonic() + PATIENCE
    while True:
        found = check()
        if found:
            return found
        assert time.monotonic() < end, f"not in time: {what}"
        time.sleep(0.02)


def run(name, test):
    root = tempfile.mkdtemp(prefix="spool-serve.")
    try:
        test(root)
    except BaseException:
        print(f"FAIL: {name}")
        raise
    finally:
        for process in Server.running:
            process.kill()  # one that has ended hears nothing
            process.communicate()
        Server.running.clear()
        shutil.rmtree(root, ignore_errors=True)


def main(namespace):
    """Runs the test_* functions that the command line names, or all, each with a new directory."""
    tests = {name: test for name, test in namespace.items() if name.startswith("test_")}
    for name in sys.argv[1:]:
        if name not in tests:
            sys.exit("\n  ".join([f"{sys.argv[0]}: no test is named {name!r}; the tests are:", *tests]))
    for name in sys.argv[1:] or tests:
        run(name, tests[name])
