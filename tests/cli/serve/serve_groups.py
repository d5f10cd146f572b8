#!/usr/bin/env python3
# ctest: threads slow
"""Groups on a directory that `spool serve` has: the commands do what they do without a server, and
a member goes on when a server comes, ends or is killed. No record is skipped, and none is printed
twice that was committed."""

import collections
import os
import re
import resource
import signal
import struct
import subprocess
import sys
import time

import search_path  # noqa: F401
from diagnostics import without_torn_batches
from harness import SLOW, SPOOL, Client, Server, batch, equal, eventually, run, spool, string
from raw_requests import commit_body, error_of

PATIENCE = 30 * SLOW


class Member:
    """`spool consume -f`, into a file."""

    def __init__(self, root, name, *argv):
        self.path = os.path.join(root, name)
        with open(self.path, "wb") as out, open(self.path + ".err", "wb") as err:
            self.process = subprocess.Popen(
                [SPOOL, "consume", "-d", os.path.join(root, "log"), *argv], stdout=out, stderr=err)
        Server.running.append(self.process)  # ended with the servers

    def lines(self):
        with open(self.path, "rb") as out:
            return out.read().split()

    def said(self):
        with open(self.path + ".err", "rb") as err:
            return err.read()

    def end(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        return self.process.wait(timeout=PATIENCE)


class Writer:
    """Numbers, in turn to each partition, over the network while there is a server."""

    def __init__(self, log, partitions):
        self.log = log
        self.partitions = partitions
        self.written = 0

    def write(self, count, server=None):
        numbers = range(self.written, self.written + count)
        self.written += count
        if server is None:
            spool(self.log, "produce", "t", "--partitioner", "rr",
                  input=b"".join(b"%d\n" % n for n in numbers))
            return
        client = Client(server)
        for p in range(self.partitions):
            mine = [b"%d" % n for n in numbers if n % self.partitions == p]
            if mine:
                equal(client.produce("t", batch(mine), partition=p)[0], 0)

    def all(self):
        return [b"%d" % n for n in range(self.written)]


def members(log, group="g"):
    """Lines of `groups describe --members`: client, partitions."""
    out = subprocess.run([SPOOL, "groups", "-d", log, "describe", group, "--members", "--format",
                          "tsv"], capture_output=True, check=False).stdout.splitlines()[1:]
    return sorted(int(line.split(b"\t")[5]) for line in out)


def caught_up(log, group="g"):
    spool(log, "groups", "describe", group, "-t", "t", "--until-caught-up", "--timeout",
          f"{PATIENCE}s")


def each_once(found, writer):
    counts = collections.Counter(found)
    missing = [n for n in writer.all() if n not in counts]
    equal(missing, [])
    equal([n for n, count in counts.items() if count > 1], [])


def test_one_member_across_servers(root):
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t", "-p", "3")
    writer = Writer(log, 3)
    member = Member(root, "a", "t", "-g", "g", "-f")
    writer.write(30)
    eventually("the first records", lambda: len(member.lines()) == 30)
    for how in (signal.SIGTERM, signal.SIGKILL, signal.SIGKILL, *[signal.SIGTERM] * 5):
        server = Server(log)
        writer.write(30, server)
        eventually("records over the network", lambda: len(member.lines()) >= writer.written)
        eventually("the member in its group", lambda: members(log) == [3])
        writer.write(30, server)
        server.end(how)
        writer.write(30)
        eventually("records without a server", lambda: len(member.lines()) >= writer.written)
    # One that is gone before the member has looked.
    for _ in range(3):
        Server(log).end(signal.SIGKILL)
        writer.write(9)
    eventually("the last records", lambda: len(member.lines()) >= writer.written)
    caught_up(log)
    equal((member.end(), without_torn_batches(member.said())), (-signal.SIGTERM, b""))
    each_once(member.lines(), writer)
    equal(spool(log, "consume", "t", "-g", "g"), b"")


def test_old_groups_go(root):
    """A group without members and offsets is forgotten; one with offsets is not."""
    log = os.path.join(root, "log")
    server = Server(log, "-c", "offsets.retention.check.interval.ms=100")
    spool(log, "produce", "t", input=b"1\n")

    def names():
        reply = Client(server).ask(16, 0, b"")
        return [name for name in (b"kept", b"empty") if name in reply]

    spool(log, "consume", "t", "-g", "kept")
    spool(log, "consume", "t", "-g", "empty", "--commit", "never", "-f", "-c", "1")
    eventually("the empty one gone", lambda: names() == [b"kept"])
    time.sleep(0.3)
    equal(names(), [b"kept"])
    equal(spool(log, "consume", "t", "-g", "kept"), b"")
    server.end()


def test_members_across_servers(root):
    """Several share; whoever has a partition last has committed what it printed."""
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t", "-p", "6")
    writer = Writer(log, 6)
    all_of_them = [Member(root, name, "t", "-g", "g", "-f") for name in "abc"]

    def printed():
        return [line for m in all_of_them for line in m.lines()]

    eventually("shares", lambda: members(log) == [2, 2, 2])
    writer.write(60)
    for how in (signal.SIGTERM, signal.SIGKILL):
        server = Server(log)
        writer.write(60, server)
        eventually("shares by the server", lambda: members(log) == [2, 2, 2])
        eventually("records over the network", lambda: len(printed()) >= writer.written)
        server.end(how)
        writer.write(60)
        eventually("shares without a server", lambda: members(log) == [2, 2, 2])
        eventually("records without a server", lambda: len(printed()) >= writer.written)
    server = Server(log)
    eventually("shares by the server", lambda: members(log) == [2, 2, 2])
    # Nobody waits for a session to lapse when a process here dies.
    caught_up(log)
    all_of_them[0].end(signal.SIGKILL)
    eventually("what the dead one had", lambda: members(log) == [3, 3])
    writer.write(60, server)
    eventually("the last records", lambda: len(printed()) >= writer.written)
    caught_up(log)
    for m in all_of_them[1:]:
        equal((m.end(), without_torn_batches(m.said())), (-signal.SIGTERM, b""))
    equal(members(log), [])
    status, out, err = server.end()
    equal((status, out, without_torn_batches(err)), (0, b"", b""))
    each_once(printed(), writer)


def text_at(raw, at):
    size = struct.unpack(">h", raw[at:at + 2])[0]
    return raw[at + 2:at + 2 + max(size, 0)].decode(), at + 2 + max(size, 0)


class NetworkMember:
    """A consumer of the classic protocol, in versions before the flexible ones; never leads."""

    def __init__(self, server, topic, group="g", assignor="range"):
        self.client, self.topic, self.group, self.assignor = Client(server), topic, group, assignor
        self.member, self.generation = "", -1

    def enter(self):
        """Who leads the group."""
        metadata = struct.pack(">hi", 0, 1) + string(self.topic) + struct.pack(">i", -1)
        while True:
            reply = self.client.ask(11, 5, string(self.group) + struct.pack(">ii", 60000, 60000) +
                                    string(self.member) + struct.pack(">h", -1) +
                                    string("consumer") + struct.pack(">i", 1) + string(self.assignor) +
                                    struct.pack(">i", len(metadata)) + metadata)
            _, error, self.generation = struct.unpack(">ihi", reply[:10])
            protocol, at = text_at(reply, 10)
            leader, at = text_at(reply, at)
            self.member, at = text_at(reply, at)
            if error == 79:  # MEMBER_ID_REQUIRED
                continue
            equal((error, protocol), (0, self.assignor))
            return leader

    def join(self):
        while True:
            assert self.enter() != self.member
            reply = self.client.ask(14, 3, string(self.group) +
                                    struct.pack(">i", self.generation) + string(self.member) +
                                    struct.pack(">hi", -1, 0))
            _, error, size = struct.unpack(">ihi", reply[:10])
            if error == 27:  # REBALANCE_IN_PROGRESS
                continue
            equal(error, 0)
            return self.partitions(reply[10:10 + size])

    def partitions(self, assignment):
        if struct.unpack(">hi", assignment[:6])[1] == 0:
            return []
        topic, at = text_at(assignment, 6)
        equal(topic, self.topic)
        count = struct.unpack(">i", assignment[at:at + 4])[0]
        return list(struct.unpack(f">{count}i", assignment[at + 4:at + 4 + 4 * count]))

    def commit(self, partition, offset):
        reply = self.client.ask(8, 7, string(self.group) + struct.pack(">i", self.generation) +
                                string(self.member) + struct.pack(">hi", -1, 1) +
                                string(self.topic) +
                                struct.pack(">iiqi", 1, partition, offset, -1) + string(""))
        return struct.unpack(">h", reply[-2:])[0]

    def leave(self):
        reply = self.client.ask(13, 2, string(self.group) + string(self.member))
        equal(struct.unpack(">ih", reply), (0, 0))


def test_described_while_it_shares_out(root):
    """What a member reads is not known before all have joined."""
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"1\n")
    spool(log, "consume", "t", "-g", "g")
    server = Server(log)
    leader = NetworkMember(server, "t")
    equal(leader.enter(), leader.member)
    equal(spool(log, "groups", "describe", "--format", "csv").splitlines()[1],
          b"g,t,0,1,0,1,0,,,")
    equal(spool(log, "groups", "list", "--format", "csv").splitlines()[1],
          b"g,CompletingRebalance,1,-1,1")
    equal(server.end(), (0, b"", b""))


def test_beside_a_member_of_the_network(root):
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t", "-p", "4")
    server = Server(log)
    writer = Writer(log, 4)
    a = Member(root, "a", "t", "-g", "g", "-f")
    eventually("all for one", lambda: members(log) == [4])
    other = NetworkMember(server, "t")
    equal(other.join(), [2, 3])  # its id comes behind spool-PID
    eventually("shares", lambda: members(log) == [2, 2])
    rows = spool(log, "groups", "describe", "g", "--members", "--format", "csv").splitlines()
    equal([row.split(b",")[2:5] for row in rows if b",test," in row],
          [[b"127.0.0.1", b"test", b""]])
    refused = subprocess.run([SPOOL, "reset-offsets", "-d", log, "-g", "g", "-t", "t",
                              "--to-earliest", "--execute"], capture_output=True, check=False)
    equal(refused.returncode, 4)
    for name in (b"process %d" % a.process.pid, b"test at 127.0.0.1", b"nothing was changed"):
        assert name in refused.stderr, refused.stderr
    spool(log, "groups", "delete", "g", status=4)
    alone = subprocess.run([SPOOL, "consume", "-d", log, "t", "-g", "g", "-p", "1", "--commit", "written"],
                           capture_output=True, check=False)
    equal((alone.returncode, alone.stdout), (4, b""))
    assert b"chosen partitions cannot join them" in alone.stderr, alone.stderr
    writer.write(40, server)
    mine = [n for n in writer.all() if int(n) % 4 < 2]
    eventually("its own share", lambda: len(a.lines()) >= len(mine))
    equal(sorted(a.lines()), sorted(mine))
    equal((other.commit(2, 10), other.commit(3, 4)), (0, 0))
    other.leave()
    # It goes on where the other one has committed.
    eventually("the rest", lambda: len(a.lines()) >= len(mine) + 6)
    rest = [n for n in writer.all() if int(n) % 4 == 3][4:]
    equal(sorted(a.lines()), sorted(mine + rest))
    caught_up(log)
    equal((a.end(), a.said()), (-signal.SIGTERM, b""))
    equal(server.end(), (0, b"", b""))


def test_commits_in_order(root):
    """A commit counts more than an earlier one of its connection, also when that waits for a disk
    and this one would not."""
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t", "-p", "2")
    server = Server(log)
    client = Client(server)
    assert client.produce("t", batch([b"%d" % n for n in range(1000)])) == (0, 0)

    def commit(offsets):
        rows = b"".join(struct.pack(">iqi", p, at, -1) + string("") for p, at in offsets)
        return client.send(8, 7, string("g") + struct.pack(">i", -1) + string("") +
                           struct.pack(">hi", -1, 1) + string("t") +
                           struct.pack(">i", len(offsets)) + rows)

    def committed():
        reply = client.ask(9, 5, string("g") + struct.pack(">i", 1) + string("t") +
                           struct.pack(">ii", 1, 0))
        return struct.unpack_from(">q", reply, 4 + 4 + 2 + 1 + 4 + 4)[0]

    for n in range(1, 100):
        equal(client.produce("t", batch([b"new"]), acks=1, partition=1), (0, n - 1))
        earlier, later = commit([(0, n), (1, n)]), commit([(0, n + 1)])
        for sent in (earlier, later):
            equal(client.receive(sent)[-2:], b"\0\0")
        equal(committed(), n + 1)
    equal(server.end(), (0, b"", b""))


def delete_group(client):
    return error_of(client.ask(42, 0, struct.pack(">i", 1) + string("g")))


def groups_listed(client):
    reply = client.ask(16, 0, b"")
    names, at = [], 6
    for _ in range(struct.unpack(">i", reply[2:6])[0]):
        name, at = text_at(reply, at)
        names.append(name)
        at = text_at(reply, at)[1]
    return names


def committed_offset(client):
    reply = client.ask(9, 5, string("g") + struct.pack(">i", 1) + string("t") +
                       struct.pack(">ii", 1, 0))
    return struct.unpack_from(">q", reply, 4 + 4 + 2 + 1 + 4 + 4)[0]


def test_what_is_refused_makes_no_group(root):
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"1\n")
    server = Server(log, "-c", "offset.metadata.max.bytes=5")
    client = Client(server)
    equal(error_of(client.ask(8, 7, commit_body("unknown", 0))), 3)
    equal(error_of(client.ask(8, 7, commit_body("t", 0, group=""))), 24)
    # Of a transaction that nobody knows: too much metadata is told all the same.
    rows = b"".join(struct.pack(">iq", 0, 1) + string(text) for text in ("12345", "123456"))
    reply = client.ask(28, 0, string("nobody") + string("g") + struct.pack(">qhi", 7, 0, 1) +
                       string("t") + struct.pack(">i", 2) + rows)
    equal(struct.unpack(">ihih", reply[-12:]), (0, 49, 0, 12))
    equal(groups_listed(client), [])
    equal(error_of(client.ask(8, 7, commit_body("t", 1))), 0)
    equal(groups_listed(client), ["g"])
    equal(server.end(), (0, b"", b""))


def test_deleted_on_a_full_disk(root):
    """A group stays where its removal cannot be stored."""
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"1\n")
    server = Server(log)
    client = Client(server)
    equal(error_of(client.ask(8, 7, commit_body("t", 1))), 0)
    hard = resource.getrlimit(resource.RLIMIT_FSIZE)[1]
    resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (1, hard))
    for _ in range(2):
        equal(delete_group(client), 56)
        equal((groups_listed(client), committed_offset(client)), (["g"], 1))
    resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (hard, hard))
    equal(delete_group(client), 0)
    equal((groups_listed(client), committed_offset(client)), ([], -1))
    equal(delete_group(client), 69)
    server.end()


def test_topic_deleted_during_commits(root):
    """An offset that outlived its topic would skip the first records of the next one."""
    log = os.path.join(root, "log")
    server = Server(log)
    admin, *committers = [Client(server) for _ in range(41)]
    for _ in range(10):
        admin.metadata("t")
        equal(committed_offset(admin), -1)
        equal(admin.produce("t", batch([b"0"])), (0, 0))
        equal(error_of(admin.ask(8, 7, commit_body("t", 1))), 0)
        waiting = [(c, c.send(8, 7, commit_body("t", 1))) for _ in range(5) for c in committers]
        equal(error_of(admin.ask(20, 1, struct.pack(">i", 1) + string("t") + struct.pack(">i", 30000))), 0)
        for client, request in waiting:
            client.receive(request)
    server.end()


def test_deleted_during_a_commit(root):
    """Either comes first: a group is listed, and can be deleted, as long as it has an offset."""
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t")
    server = Server(log)
    commits, deletes = Client(server), Client(server)
    equal(commits.produce("t", batch([b"0"])), (0, 0))
    for n in range(1, 60):
        equal(error_of(commits.ask(8, 7, commit_body("t", n))), 0)
        equal(commits.produce("t", batch([b"new"]), acks=1), (0, n))
        waits = commits.send(8, 7, commit_body("t", n + 1))
        equal(delete_group(deletes), 0)
        equal(error_of(commits.receive(waits)), 0)
        left = committed_offset(deletes)
        assert left in (-1, n + 1), left
        equal(groups_listed(deletes), ["g"] if left > 0 else [])
        equal(delete_group(deletes), 0 if left > 0 else 69)
        equal((groups_listed(deletes), committed_offset(deletes)), ([], -1))
    equal(server.end(), (0, b"", b""))


def masked(text, pid):
    """What must differ: processes, times, and generations, which a server counts up."""
    if pid:
        # A column is as wide as the longest in it, and a pid has one to seven digits.
        text = re.sub(rb"   +", b"  ", text.replace(b"%d" % pid, b"PID"))
    text = re.sub(rb"(the reset time is) .*", rb"\1 TIME", text)
    text = re.sub(rb"\b1[0-9]{12}\b", b"TIME", text)
    return re.sub(rb"^([a-z]+,(?:Stable|Empty),[0-9]+),-?[0-9]+,", rb"\1,GENERATION,", text,
                  flags=re.M)


def groups_session(log, root, name):
    """Commands on two topics that are there, one after another: status, output and messages."""
    out = []

    def do(*argv, data=None, pid=0):
        done = subprocess.run([SPOOL, argv[0], "-d", log, *argv[1:]], input=data,
                              capture_output=True, check=False, timeout=PATIENCE)
        out.append((argv, done.returncode, masked(done.stdout, pid),
                    masked(done.stderr, pid).replace(log.encode(), b"DIR")))

    do("groups", "list")
    do("consume", "t", "-g", "g", "-c", "5", "-F", "%p %o %v\n")
    do("consume", "t", "-g", "g", "-c", "7")
    do("consume", "t", "u", "-g", "all")
    do("consume", "t", "u", "-g", "all")
    do("consume", "t", "-g", "one", "-p", "0", "-c", "3")
    do("consume", "t", "-g", "one", "-p", "0")
    do("consume", "u", "-g", "run", "--exec", "cat >/dev/null", "--batch", "2")
    do("consume", "u", "-g", "late", "--reset", "latest")
    do("consume", "u", "-g", "strict", "--reset", "error")
    do("consume", "u", "-g", "never", "--commit", "never")
    for action in (["list"], ["list", "--format", "csv"], ["describe"],
                   ["describe", "g", "--format", "csv"],
                   ["describe", "--state", "--format", "csv"], ["describe", "nobody"],
                   ["describe", "g", "--max-lag", "3"], ["export", "g"], ["export", "nobody"],
                   ["copy", "g", "two"], ["copy", "nobody", "two"], ["export", "two"]):
        do("groups", *action)
    reset = ["reset-offsets", "-g", "g"]
    do(*reset, "-t", "t", "--to-earliest")
    do("groups", "export", "g")
    for mode in (["--to-earliest"], ["--to-latest"], ["--to-offset", "3"], ["--shift-by", "-2"],
                 ["--to-offset", "99"], ["--to-offset", "99", "--strict"], ["--to-current"],
                 ["--to", "end-1"], ["--by-duration", "1h"],
                 ["--to-datetime", "2020-01-01T00:00:00Z"]):
        do(*reset, "-t", "t", *mode, "--execute")
        do("groups", "export", "g")
    do(*reset, "--undo", "--execute")
    do("groups", "export", "g")
    do(*reset, "--to-group", "all", "--execute")
    do(*reset, "--from-file", "-", "--execute", data=b"t,0,2\nu,0,1\n")
    do(*reset, "--from-file", "-", "--execute", data=b"t,9,2\n")
    do("groups", "export", "g")
    # A group that had none before has none after --undo.
    do("reset-offsets", "-g", "fresh", "-t", "t:1", "--to-offset", "2", "--execute")
    do("reset-offsets", "-g", "fresh", "--undo", "--execute")
    do("groups", "export", "fresh")
    do("groups", "delete-offsets", "all", "-t", "u")
    do("groups", "delete-offsets", "all", "-t", "u")
    do("groups", "export", "all")
    do("groups", "delete", "two", "nobody")
    do("groups", "delete", "two")
    do("groups", "list")

    member = Member(root, name, "-q", "t", "-g", "g", "-f", "-d", log)
    pid = member.process.pid
    eventually("the member", lambda: members(log) == [2])
    caught_up(log)
    for argv in (["groups", "describe", "g"], ["groups", "describe", "g", "--members"],
                 ["groups", "describe", "g", "--state", "--format", "csv"],
                 ["groups", "delete", "g"], ["groups", "copy", "all", "g"],
                 ["groups", "delete-offsets", "g", "-t", "t"],
                 [*reset, "-t", "t", "--to-earliest"],
                 [*reset, "-t", "t", "--to-earliest", "--execute"]):
        do(*argv, pid=pid)
    out.append((("member",), member.end(), b"\n".join(sorted(member.lines())), member.said()))
    do("groups", "describe", "g", "--state", "--format", "csv")
    return out


def test_the_same_as_without_a_server(root):
    sessions = []
    for name in ("plain", "log"):
        log = os.path.join(root, name)
        spool(log, "topics", "create", "t", "-p", "2")
        for p in (0, 1):
            spool(log, "produce", "t", "-p", f"{p}", input=b"".join(b"%d.%d\n" % (p, n)
                                                                  for n in range(10)))
        spool(log, "produce", "u", input=b"x\ny\nz\n")
        server = Server(log) if name == "log" else None
        sessions.append(groups_session(log, root, "member-" + name))
        if server:
            equal(server.end(), (0, b"", b""))
    for plain, served in zip(*sessions):
        equal(served, plain)
    # What the server has written counts without it.
    for name in ("plain", "log"):
        equal(spool(os.path.join(root, name), "groups", "export", "g"), b"t,0,10\nt,1,10\nu,0,1\n")


def test_force(root):
    """Members of a served group go on at the new offsets."""
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n1\n2\n")
    server = Server(log)
    member = Member(root, "a", "t", "-g", "g", "-f")
    eventually("the records", lambda: len(member.lines()) == 3)
    caught_up(log)
    done = subprocess.run([SPOOL, "reset-offsets", "-d", log, "-g", "g", "-t", "t", "--to-offset",
                           "1", "--force", "--execute"], capture_output=True, check=False)
    equal(done.returncode, 0)
    assert b"will rejoin at the new offsets" in done.stderr, done.stderr
    eventually("them again", lambda: len(member.lines()) == 5)
    caught_up(log)
    equal(member.lines(), [b"0", b"1", b"2", b"1", b"2"])
    equal(member.end(), -signal.SIGTERM)
    equal(server.end(), (0, b"", b""))


def force_to_start(log):
    subprocess.run([SPOOL, "reset-offsets", "-d", log, "-g", "g", "-t", "t", "--to-earliest",
                    "--force", "--execute"], capture_output=True, check=True)


def test_a_removed_member_cannot_undo_a_reset(root):
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n1\n2\n")
    server = Server(log)
    for reconnects in (False, True):
        member = NetworkMember(server, "t")
        member.enter()
        force_to_start(log)
        if reconnects:
            member.client = Client(server)
            equal(member.commit(0, 3), 25)  # UNKNOWN_MEMBER_ID
        member.member, member.generation = "", -1
        equal(member.commit(0, 3), 25)
        equal(spool(log, "groups", "export", "g"), b"t,0,0\n")
        equal(member.client.ask(8, 7, commit_body("t", 1, "other"))[-2:], b"\0\0")
        equal(NetworkMember(server, "t").commit(0, 1), 0)
        member.enter()
        member.leave()
        member.member, member.generation = "", -1
        equal(member.commit(0, 2), 0)


def test_idle_members_notice_a_reset_without_a_broker(root):
    """One of the two has no partition."""
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n")
    members = [Member(root, name, "t", "-g", "g", "-f") for name in "ab"]
    eventually("both members", lambda: b"g,Stable,2" in spool(log, "groups", "list", "--format", "csv"))
    caught_up(log)
    force_to_start(log)
    for member in members:
        equal(member.process.wait(timeout=PATIENCE), 4)
        equal(member.said().count(b"was reset by another process"), 1)
    equal(spool(log, "groups", "export", "g"), b"t,0,0\n")


def test_not_caught_up_while_members_join(root):
    log = os.path.join(root, "log")
    for topic in "tu":
        spool(log, "produce", topic, input=b"0\n")
    spool(log, "consume", "u", "-g", "old")
    server = Server(log)
    for group in ("new", "old"):
        NetworkMember(server, "t", group).enter()
        done = subprocess.run([SPOOL, "groups", "describe", group, "-d", log, "--until-caught-up",
                               "--timeout", "200ms"], capture_output=True, check=False)
        assert done.returncode == 124 and b"waiting for its assignment" in done.stderr, done


def test_leads_a_roundrobin_group(root):
    log = os.path.join(root, "log")
    spool(log, "topics", "create", "t", "-p", "4")
    spool(log, "produce", "t", input=b"0\n")
    server = Server(log)
    member = Member(root, "a", "t", "-g", "g", "-f")
    eventually("the record", member.lines)
    equal(NetworkMember(server, "t", assignor="roundrobin").join(), [1, 3])


def test_group_with_another_assignor(root):
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n")
    server = Server(log)
    other = NetworkMember(server, "t", assignor="cooperative-sticky")
    other.enter()
    for place, status in ((("-d", log), 4), (("-b", f"127.0.0.1:{server.port}"), 1)):
        done = subprocess.run([SPOOL, "consume", "t", "-g", "g", "--commit", "written", *place], capture_output=True,
                              check=False)
        assert done.returncode == status and b"strategy=cooperative-sticky" in done.stderr, done


def test_a_cooperative_member_is_stopped_before_its_assignment(root):
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n")
    server = Server(log)
    leader = NetworkMember(server, "t", assignor="cooperative-sticky")
    leader.enter()

    def is_in(state):
        return state in subprocess.check_output([SPOOL, "groups", "describe", "g", "--state", "-b", server.address])

    with subprocess.Popen([SPOOL, "consume", "t", "-g", "g", "-f", "--commit", "written", "-b", server.address,
                           "-Xclient.id=test", "-Xpartition.assignment.strategy=cooperative-sticky"]) as member:
        Server.running.append(member)
        eventually("the second member", lambda: is_in(b"PreparingRebalance"))
        equal(leader.enter(), leader.member)  # It never sends the assignment.
        eventually("the end of the joins", lambda: is_in(b"CompletingRebalance"))
        member.terminate()
    equal(member.returncode, -signal.SIGTERM)


def test_a_stopped_member(root):
    """Somebody set the offsets while it was stopped: it goes on there, and puts nothing back."""
    log = os.path.join(root, "log")
    spool(log, "produce", "t", input=b"0\n1\n2\n")
    member = Member(root, "a", "t", "-g", "g", "-f")
    eventually("the records", lambda: len(member.lines()) == 3)
    caught_up(log)
    member.process.send_signal(signal.SIGSTOP)
    server = Server(log)
    equal(NetworkMember(server, "t").commit(0, 1), 0)  # of no member
    equal(server.end(), (0, b"", b""))
    member.process.send_signal(signal.SIGCONT)
    spool(log, "produce", "t", input=b"3\n")
    eventually("them again", lambda: member.lines()[-3:] == [b"1", b"2", b"3"])
    caught_up(log)
    equal(member.lines(), [b"0", b"1", b"2", b"3", b"1", b"2", b"3"])
    equal(member.end(), -signal.SIGTERM)


def main():
    for name, test in list(globals().items()):
        if name.startswith("test_") and (len(sys.argv) < 2 or name in sys.argv[1:]):
            run(name, test)


if __name__ == "__main__":
    sys.exit(main())
