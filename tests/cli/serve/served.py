#!/usr/bin/env python3
# ctest: threads long slow
"""Local commands on a directory that `spool serve` has: they print and return what they do without a
server, and go on when one comes, ends or is killed."""

import os
import re
import resource
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

import search_path  # noqa: F401
from diagnostics import without_torn_batches
from harness import SLOW, SPOOL, Server, equal, eventually, main, spool, wait_idle
from ports import free_ports


def run(directory, argv, stdin=b""):
    done = subprocess.run([SPOOL, *argv, "-d", directory], input=stdin, capture_output=True,
                          check=False, timeout=60 * SLOW)
    err = done.stderr.replace(directory.encode(), b"DIR")
    # How much was read when a record was found to be too long.
    return done.returncode, done.stdout, re.sub(rb"[0-9]+ bytes or more", b"N bytes or more", err)


LINES = b"".join(b"k%d:value %d\n" % (n % 7, n) for n in range(2000))
LARGE = b"x" * 3_000_000 + b"\n"

# What changes nothing but by what the commands before have done, so that both directories say the
# same; with the status that is wanted.
SAME = [
    (0, "topics create a b -p 3", b""),
    (4, "topics create a", b""),
    (0, "topics create a --if-not-exists", b""),
    (2, "topics create a/b", b""),
    (2, "topics create c -c no.such=1", b""),
    (0, "topics create small -c max.message.bytes=2000", b""),
    (0, "topics create stamped -c message.timestamp.type=LogAppendTime", b""),
    (0, "topics create keyed -c cleanup.policy=compact", b""),
    (0, "produce a -K:", LINES),
    (0, "produce a -p 1 --report", b"x\ny\n\nz"),
    (0, "produce b -p 0 --report --fsync record", b"1\n2\n3\n"),
    (0, "produce b -p 0 --report --fsync never --batch-bytes 100 -z lz4", LINES),
    (0, "produce new --report=%t/%p/%o/%v\\n", b"made\nby produce\n"),
    (0, "produce new --timestamp 2100-01-01 --value late", b""),
    (3, "produce --no-create missing", b"x\n"),
    (3, "produce a -p 7", b"x\n"),
    (0, "produce new", LARGE),
    (5, "produce new --max-record-bytes 1M", LARGE),
    (5, "produce small", b"fits\n" + b"x" * 3000 + b"\n"),
    (0, "produce small --report", LINES),
    (5, "produce keyed", b"without a key\n"),
    (0, "produce keyed -K:", LINES),
    (0, "produce stamped --report", b"1\n"),
    (0, "topics list", b""),
    (0, "topics offsets a b new small", b""),
    (0, "consume a -p 0,1,2 -F %p/%o/%k/%v\\n", b""),
    (0, "consume b -F %o/%v\\n", b""),
    (0, "consume small", b""),
    (0, "replay a --to-topic copy --speed max", b""),
    (0, "consume copy -F %p/%o/%k/%v\\n", b""),
    (0, "replay b --to-topic resumed --speed max --resume RESUME -c 1000", b""),
    (0, "replay b --to-topic resumed --speed max --resume RESUME", b""),
    (0, "consume resumed -F %p/%o/%v\\n", b""),
    (0, "topics alter b -p 5 -c retention.ms=1000000 --dry-run -q", b""),
    (0, "topics alter b -p 5 -c segment.bytes=2000000", b""),
    (2, "topics alter b -p 4", b""),
    (3, "topics alter missing -p 4", b""),
    (0, "topics alter b --delete-config segment.bytes", b""),
    (0, "produce b -p 4 --report", b"in a new one\n"),
    (0, "topics trim b -p 0 -o 1000 --dry-run", b""),
    (0, "topics trim b -p 0 -o 1000 -y", b""),
    (1, "topics trim b -p 0 -o 10 -y", b""),
    (0, "topics offsets b --at start", b""),
    (0, "topics delete a --dry-run --format text", b""),
    (2, "topics delete a", b""),
    (0, "topics delete a -y", b""),
    (3, "topics delete a -y", b""),
    (0, "topics delete a -y --if-exists", b""),
    (3, "consume a", b""),
    (0, "produce a --report", b"made again\n"),
    (0, "topics verify", b""),
]


def configs(directory):
    """Topics with partitions and configs, but without ids and times."""
    with open(os.path.join(directory, "spool.topics"), encoding="ascii") as catalogue:
        words = [line.split() for line in catalogue if line.startswith("topic ")]
    return [(w[1], w[3], w[5:]) for w in words]


def test_same_as_without_a_server(root):
    plain, served = os.path.join(root, "plain"), os.path.join(root, "served")
    server = Server(served)
    different = []
    for status, command, stdin in SAME:
        words = command.split()
        wanted = run(plain, [w.replace("RESUME", plain + ".resume") for w in words], stdin)
        got = run(served, [w.replace("RESUME", served + ".resume") for w in words], stdin)
        if wanted[0] != status:
            different.append(f"{command}: wanted {status}, got {wanted!r:.2000}")
        if got != wanted:
            different.append(f"{command}: {got!r:.2000}\nand without a server {wanted!r:.2000}")
    assert not different, "\n".join(different)
    equal(configs(served), configs(plain))
    assert dict((c[0], c[2]) for c in configs(served))["new"] == [
        "dense", "delete.retention.ms=+9000000000000000000", "retention.ms=-1"]
    # What needs the directory to itself.
    for command in (["topics", "compact", "keyed"], ["topics", "repair", "b", "-y"],
                    ["replay", "new", "--verbatim", "--to-topic", "other"]):
        status, _, err = run(served, command)
        broker = f"in use by the broker at 127.0.0.1:{server.port} (pid {server.process.pid})\nhint: "
        assert status == 4 and broker.encode() in err, (command, status, err)
    # Said once, not for each partition.
    status, _, err = run(served, ["topics", "repair", "-y"])
    equal((status, err.count(b"is in use by the broker at")), (4, 1))
    equal(server.end(), (0, b"", b""))


def test_reading(root):
    """Commands that only read say the same while a server has the directory and when it has gone."""
    log = os.path.join(root, "log")
    server = Server(log)
    spool(log, "produce", "t", "-K:", "--partitions", "2", input=LINES)
    commands = ["topics list --format json", "topics describe", "topics verify", "topics dump t",
                "topics offsets t --at start", "consume t -n 3", "consume t -J -c 500",
                "consume t -o @1h", "replay t --speed max"]
    before = [run(log, command.split()) for command in commands]
    equal(server.end(), (0, b"", b""))
    for command, said in zip(commands, before):
        equal((said[0], said[2]), (0, b""))
        equal(run(log, command.split()), said)


def test_into_a_served_directory(root):
    source, target = os.path.join(root, "source"), os.path.join(root, "target")
    spool(source, "produce", "t", input=LINES)
    server = Server(target)
    spool(source, "replay", "t", "--to-dir", target, "--speed", "max")
    status, _, err = run(source, ["replay", "t", "--to-dir", target, "--verbatim"])
    equal(status, 4)
    assert b"is in use by the broker at" in err, err
    equal(server.end(), (0, b"", b""))
    equal(spool(target, "consume", "t"), LINES)


def test_a_follower_waits_out_the_full_disk_of_a_server(root):
    log, source, said = (os.path.join(root, name) for name in ("log", "input", "stderr"))
    server = Server(log)
    with open(source, "wb", buffering=0) as lines, open(said, "w+b") as err:
        lines.write(b"first\n")
        follower = subprocess.Popen([SPOOL, "-d", log, "produce", "t", "-f", "--resume", os.path.join(root, "job"),
                                     source], stderr=err)
        try:
            eventually("the first record", lambda: run(log, ["consume", "t"])[1])
            limits = resource.getrlimit(resource.RLIMIT_FSIZE)
            resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (4096, limits[1]))
            lines.write(LINES)
            eventually("a message", lambda: os.path.getsize(said))
            assert b"trying again" in os.pread(err.fileno(), 4096, 0)
            resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, limits)
            eventually("each record once", lambda: run(log, ["consume", "t"])[1] == b"first\n" + LINES)
        finally:
            follower.terminate()
        equal(follower.wait(60 * SLOW), -signal.SIGTERM)
    equal(server.end()[0], 0)


def test_permissions(root):
    """Who may write to the directory's files may use the socket."""
    for mode, wanted in ((0o700, 0o600), (0o770, 0o660), (0o755, 0o644)):
        log = os.path.join(root, f"log{mode:o}")
        os.mkdir(log)
        os.chmod(log, mode)
        server = Server(log)
        equal(os.stat(os.path.join(log, "spool.sock")).st_mode & 0o777, wanted)
        equal(server.end()[0], 0)
        assert not os.path.exists(os.path.join(log, "spool.sock"))


def test_long_name(root):
    log = os.path.join(root, "d" * 200, "log")
    server = Server(log)
    equal(run(log, ["produce", "t", "--report"], b"x\n"), (0, b"0 0\n", b""))
    equal(server.end()[0], 0)


class Between:
    """Stands between commands and a server, and hands its replies through reply()."""

    def __init__(self, directory, server):
        self.name = os.path.join(directory, "spool.sock")
        self.server = server
        os.rename(self.name, self.name + ".server")
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(self.name)
        self.listener.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        try:
            while True:
                threading.Thread(target=self.carry, args=self.listener.accept()[:1], daemon=True).start()
        except OSError:
            pass

    def carry(self, command):
        def frame(end):
            head = end.recv(4, socket.MSG_WAITALL)
            return head + end.recv(struct.unpack(">i", head)[0], socket.MSG_WAITALL)

        with command, socket.socket(socket.AF_UNIX) as behind:
            behind.connect(self.name + ".server")
            try:
                while True:
                    request = frame(command)
                    key, = struct.unpack(">h", request[4:6])
                    self.asked(key)
                    behind.sendall(request)
                    command.sendall(self.reply(key, frame(behind)))
            except (OSError, struct.error):
                pass

    def asked(self, key):
        pass

    def reply(self, _, frame):
        return frame

    def kill(self):
        self.server.end(signal.SIGKILL)
        self.listener.shutdown(socket.SHUT_RDWR)
        os.unlink(self.name)
        raise OSError


class SilentEnd(Between):
    """The server dies when it has ended a transaction, and before anybody hears of that."""

    def reply(self, key, frame):
        if key == 26:
            self.kill()
        return frame


class DiesOf(Between):
    """The server dies when it is asked for something."""

    def __init__(self, directory, server, key):
        self.key = key
        super().__init__(directory, server)

    def asked(self, key):
        if key == self.key:
            self.kill()


class Elsewhere(Between):
    """The server says of groups that another node keeps them: NOT_COORDINATOR to who joins, or says
    that it is alive."""

    is_on = False
    said = 0

    def reply(self, key, frame):
        if not self.is_on or key not in (11, 12):
            return frame
        self.said += 1
        return frame[:13] + struct.pack(">h", 16) + frame[15:]


class LateEnd(Between):
    """Says that a transaction has ended when it is let."""

    def __init__(self, directory, server):
        self.ended, self.free = threading.Event(), threading.Event()
        super().__init__(directory, server)

    def reply(self, key, frame):
        if key == 26:
            self.ended.set()
            self.free.wait()
        return frame


def test_a_signal_while_a_transaction_ends(root):
    unknown = (b"spool: the server at unix:DIR/spool.sock does not answer\n"
               b"spool: the broker did not confirm the commit: either all records are stored or none\n")
    stored = b"spool: the signal came during the commit, so all records are stored\n"
    for answered, said in ((True, stored), (False, unknown)):
        directory = os.path.join(root, f"log{answered}")
        server = Server(directory)
        late = LateEnd(directory, server)
        writing = subprocess.Popen([SPOOL, "-d", directory, "produce", "t", "--transaction"],
                                   stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        writing.stdin.write(b"1\n2\n")
        writing.stdin.close()
        assert late.ended.wait(60 * SLOW)
        writing.send_signal(signal.SIGTERM)
        if answered:
            wait_idle(writing)
            late.free.set()
        err = writing.stderr.read().replace(directory.encode(), b"DIR")
        equal((writing.wait(60 * SLOW), err), (-signal.SIGTERM, said))
        late.free.set()
        equal(run(directory, ["consume", "t"]), (0, b"1\n2\n", b""))
        equal(server.end()[0], 0)


def test_a_transaction_ends_without_reply(root):
    """It is not written again, whoever has the directory then."""
    for again in (False, True):
        directory = os.path.join(root, f"log{again}")
        equal(run(directory, ["topics", "create", "t", "-p", "3"]), (0, b"", b""))
        SilentEnd(directory, Server(directory))
        writing = subprocess.Popen([SPOOL, "-d", directory, "produce", "t", "--transaction",
                                    "--partitioner", "rr"], stdin=subprocess.PIPE)
        lines = b"".join(b"%d\n" % n for n in range(60))
        writing.stdin.write(lines)
        writing.stdin.close()
        server = None
        if again:
            while os.path.exists(os.path.join(directory, "spool.sock")):
                time.sleep(0.001)
            server = Server(directory)
        equal(writing.wait(60 * SLOW), 0)
        status, out, err = run(directory, ["consume", "t"])
        equal((status, sorted(out.splitlines()), err), (0, sorted(lines.splitlines()), b""))
        if server:
            equal(server.end()[0], 0)


def test_another_node_keeps_the_group(root):
    """Members stop reading then; where that passes they go on."""
    def until_committed(log, offset):
        while run(log, ["groups", "export", "g"])[1] != b"t,0,%d\n" % offset:
            time.sleep(0.01)

    for lasts in False, True:
        log = os.path.join(root, f"log{lasts}")
        between = Elsewhere(log, Server(log))
        spool(log, "produce", "t", input=b"1\n")
        reader = subprocess.Popen([SPOOL, "consume", "-d", log, "t", "-f", "-g", "g"],
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        equal(reader.stdout.readline(), b"1\n")
        until_committed(log, 1)
        between.is_on = True
        while not between.said:
            time.sleep(0.01)
        if lasts:
            equal(reader.communicate(timeout=60 * SLOW),
                  (b"", b"spool: another node is the coordinator of group 'g', which only a Kafka client or a "
                        b"newly started spool command can reach\n"))
            equal(reader.returncode, 4)
        else:
            between.is_on = False
            spool(log, "produce", "t", input=b"2\n")
            equal(reader.stdout.readline(), b"2\n")
            until_committed(log, 2)
            reader.terminate()
            equal(reader.communicate(timeout=60 * SLOW), (b"", b""))
        equal(between.server.end()[0], 0)


def test_a_server_dies_of_a_question_about_a_group(root):
    """The command does without it what it wanted."""
    reset = ["reset-offsets", "-g", "g", "-t", "t", "--to-earliest", "--execute", "--force"]
    for key, command, said, offset in ((8, reset, None, 0),  # OffsetCommit
                                       (15, ["consume", "t", "-p", "0", "-g", "g"], b"2\n", 2)):
        log = os.path.join(root, f"log{key}")
        spool(log, "produce", "t", input=b"1\n")
        spool(log, "consume", "t", "-g", "g")
        spool(log, "produce", "t", input=b"2\n")
        DiesOf(log, Server(log), key)
        status, out, err = run(log, command)
        equal((status, err), (0, b""))
        equal(out if said else None, said)
        equal(run(log, ["groups", "export", "g"]), (0, b"t,0,%d\n" % offset, b""))


class Node:
    """A cluster of one node, with topic t."""

    def __init__(self, log):
        self.log = log
        self.port, = free_ports(1)
        self.start()
        while run(log, ["topics", "create", "t"])[0]:  # it does not count itself at once
            time.sleep(0.01)

    def start(self):
        self.server = Server(self.log, "--node-id", "1", "--peers", f"1@127.0.0.1:{self.port}")


def test_coordinators_of_a_new_cluster(root):
    """Nobody has asked for them before."""
    for name, first in (("txn", ["produce", "t", "--transaction"]), ("plain", ["produce", "t"])):
        log = os.path.join(root, name)
        node = Node(log)
        equal(run(log, first, b"1\n2\n"), (0, b"", b""))
        member = ["-p", "0"] if name == "txn" else []
        equal(run(log, ["consume", "t", "-g", "g", *member]), (0, b"1\n2\n", b""))
        end = 3 if name == "txn" else 2  # a marker is the last one
        equal(run(log, ["groups", "export", "g"]), (0, b"t,0,%d\n" % end, b""))
        equal(node.server.end()[0], 0)


def test_a_member_beside_a_node_that_restarts(root):
    """It need not wait until the session has lapsed that the node knows of, which takes 45 s."""
    log = os.path.join(root, "log")
    node = Node(log)
    spool(log, "produce", "t", input=b"0\n")
    reader = subprocess.Popen([SPOOL, "consume", "-d", log, "t", "-f", "-g", "g"],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    Server.running.append(reader)
    equal(reader.stdout.readline(), b"0\n")
    for how, first, away in ((signal.SIGTERM, 1, 0.5), (signal.SIGKILL, 3, 0)):
        spool(log, "produce", "t", input=b"%d\n" % first)
        select.select([reader.stdout], [], [])
        node.server.end(how)
        # Taken, and so to be committed, while nobody can.
        equal(reader.stdout.readline(), b"%d\n" % first)
        time.sleep(away)
        node.start()
        started = time.monotonic()
        spool(log, "produce", "t", input=b"%d\n" % (first + 1))
        equal(reader.stdout.readline(), b"%d\n" % (first + 1))
        assert time.monotonic() - started < 20 * SLOW, "it waited for itself"
    reader.terminate()
    equal(reader.communicate(timeout=60 * SLOW), (b"", b""))
    equal(run(log, ["groups", "export", "g"]), (0, b"t,0,5\n", b""))
    equal(node.server.end()[0], 0)


class Writer:
    """Writes numbered lines into `spool produce`, as `tail -f` would."""

    def __init__(self, log, *more):
        self.process = subprocess.Popen([SPOOL, "produce", "-d", log, *more],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE)
        self.lines = 0
        self.stop = False
        self.output = b""
        self.threads = [threading.Thread(target=self.write), threading.Thread(target=self.read)]
        for thread in self.threads:
            thread.start()

    def write(self):
        while not self.stop:
            for _ in range(50):
                self.process.stdin.write(b"%d\n" % self.lines)
                self.lines += 1
            self.process.stdin.flush()
            time.sleep(0.0005)
        self.process.stdin.close()

    def read(self):
        self.output = self.process.stdout.read()

    def end(self):
        self.stop = True
        for thread in self.threads:
            thread.join()
        err = self.process.stderr.read()
        status = self.process.wait()
        self.process.stdout.close()
        self.process.stderr.close()
        equal((status, without_torn_batches(err)), (0, b""))


def test_servers_come_and_go(root):
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "plain", "reports", "small", "three", "-p", "1")
    spool(log, "topics", "alter", "three", "-p", "3")
    writers = {
        "plain": Writer(log, "plain"),
        "reports": Writer(log, "reports", "--report"),
        "small": Writer(log, "small", "--batch-bytes", "200", "--fsync", "never"),
        "three": Writer(log, "three", "--partitioner", "rr", "-z", "lz4"),
    }
    try:
        for turn in range(10):
            time.sleep(0.05)
            server = Server(log)
            time.sleep(0.05 * (turn % 4))
            how = signal.SIGKILL if turn % 3 else signal.SIGTERM
            equal(server.end(how)[0], -9 if turn % 3 else 0)
            if turn % 2:  # at once: the commands find another server where the one was
                Server(log).end(signal.SIGKILL)
    finally:
        for writer in writers.values():
            writer.stop = True
    for topic, writer in writers.items():
        writer.end()
        stored = [int(line) for line in spool(log, "consume", topic).split()]
        if topic == "three":
            for partition in "012":
                part = [int(n) for n in spool(log, "consume", topic, "-p", partition).split()]
                equal(part, sorted(part))
            stored.sort()
        assert stored == list(range(writer.lines)), (
            topic, writer.lines, len(stored), next((i for i, n in enumerate(stored) if i != n), 0))
        assert writer.lines > 500
    equal(writers["reports"].output,
          b"".join(b"0 %d\n" % n for n in range(writers["reports"].lines)))
    spool(log, "topics", "verify")


def test_a_writer_beside_a_node_that_restarts(root):
    """Nobody else may write to the directory of a cluster's node: it waits for the next one."""
    log = os.path.join(root, "log")
    node = Node(log)
    writer = Writer(log, "t")
    try:
        eventually("the first record", lambda: run(log, ["consume", "t", "-c", "1"])[1])
        for how, away in ((signal.SIGTERM, 0.8), (signal.SIGKILL, 0), (signal.SIGKILL, 0.8)):
            time.sleep(0.3)
            node.server.end(how)
            time.sleep(away)
            node.start()
    finally:
        writer.stop = True
    writer.end()
    equal([int(line) for line in spool(log, "consume", "t").split()], list(range(writer.lines)))
    equal(node.server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
