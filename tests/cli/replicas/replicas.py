#!/usr/bin/env python3
# ctest: threads long slow
"""Three servers with the same topics: one is killed while somebody writes, and nothing that was
acknowledged is lost; it comes back and has everything again, also from an empty directory; with two
of three gone for good the third begins a new cluster with all records."""

import json
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Client, Server, batch, equal, eventually, string, wait_idle
from ports import free_ports
from raw_producer import Producer
from raw_requests import create, epoch_end, latest, metadata, partitions
from replica_cluster import NODES, Cluster, clean_up

INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT = 38, 39


def grow(server, topic, partitions):
    """CreatePartitions version 0: the error."""
    body = struct.pack(">i", 1) + string(topic) + struct.pack(">iiib", partitions, -1, 30000, False)
    reply = Client(server).ask(37, 0, body)
    return struct.unpack_from(">h", reply, 4 + 4 + 2 + len(topic))[0]


def test_describes_cluster(cluster):
    """By the directory of a member, while its server runs and after it."""
    def describe(node, *more):
        done = subprocess.run([SPOOL, "-d", cluster.directory(node), "topics", "describe",
                               "--cluster", *more], capture_output=True, text=True, timeout=60)
        equal(done.returncode, 0)
        expected = "only one copy of 'alone'" if node in cluster.servers else "out of date"
        assert not done.stderr or expected in done.stderr, done.stderr
        return done.stdout
    def when_in_sync():
        told = json.loads(describe(2, "--format", "jsonl"))
        return told if told["under_replicated_partitions"] == 0 else None
    told = eventually("all topics in sync", when_in_sync)
    equal((told["kind"], told["owner"], told["nodes"]), ("member", "server", "1,2,3"))
    assert told["controller"] in NODES, told
    equal(cluster.servers.pop(2).end()[0], 0)
    later = json.loads(describe(2, "--format", "jsonl"))
    equal({**told, "owner": "none", "nodes": "2", "controller": None, "offline_partitions": None,
           "under_replicated_partitions": None}, later)
    text = describe(2)
    assert "node 2 of a cluster" in text and told["cluster_id"] in text, text
    asked = string("default.replication.factor")
    reply = Client(cluster.servers[1]).ask(32, 1, struct.pack(">ib", 1, 4) + string("1") +
                                           struct.pack(">i", 1) + asked + b"\0")
    assert asked + string("3") in reply, reply
    cluster.start(2)
    cluster.all_in_sync()


def test_removes_node(cluster, node):
    """One that is gone for good gets no new partitions; one that nobody knows is an error."""
    def remove(number, *more):
        at = f"{NODES[0]}@127.0.0.1:{cluster.ports[NODES[0]]}"
        return subprocess.run([SPOOL, "serve", "--peers", at, "--remove-node", str(number), *more],
                              capture_output=True, text=True, timeout=60)
    unknown = remove(7)
    equal((unknown.returncode, unknown.stderr),
          (3, "spool: node 7 is not a member of the cluster\n"))
    equal(create(cluster.servers[node], "stranded", assignment=[node]), 0)
    cluster.leader("stranded")
    cluster.kill(node)
    refused = remove(node)
    equal((refused.returncode, "stranded-0" in refused.stderr), (4, True))
    equal(remove(node, "--force").returncode, 0)
    some = cluster.servers[NODES[0]]
    eventually("no more places", lambda: create(some, "no", 3, only_check=True) ==
               INVALID_REPLICATION_FACTOR)
    equal(create(some, "on-removed", assignment=[node]), INVALID_REPLICA_ASSIGNMENT)
    equal(create(some, "two", 2), 0)
    shutil.rmtree(cluster.directory(node))
    cluster.start(node)
    cluster.all_in_sync()


def refuses_writers(directory):
    """Records that only one node has would be lost when it comes back."""
    os.remove(os.path.join(directory, "spool.brokers"))  # so that no write can go to the others
    for argv, said in ((("produce", "t"), "node that is not running"),
                       (("topics", "create", "new"), "node that is not running"),
                       (("serve", "--listen", "127.0.0.1:0"), "start it with --peers")):
        done = subprocess.run([SPOOL, "-d", directory, *argv], input="lost\n", text=True,
                              stderr=subprocess.PIPE, timeout=60)
        equal((done.returncode, said in done.stderr or done.stderr), (4, True))


def test_known_everywhere(cluster):
    """A topic that was made by one node is known to the others when that is answered."""
    nodes = list(cluster.servers.values())
    for number in range(12):
        equal(create(nodes[number % 3], f"new{number}"), 0)
        equal([metadata(n, f"new{number}")[2] for n in nodes], [0, 0, 0])


def test_survives(cluster):
    cluster.start(1)
    # Who gets no controller that he can ask, or one that is no node, may wait for minutes.
    brokers, controller, _, _ = metadata(cluster.servers[1], "t")
    assert controller in brokers, (brokers, controller)
    for node in (2, 3):
        cluster.start(node)
    some = cluster.servers[1]
    eventually("topic t", lambda: partitions(some, "t", make=True))
    cluster.all_in_sync()
    test_known_everywhere(cluster)
    written = {}
    for number in range(50):
        written[cluster.write(number)] = b"%d" % number
    for round_ in range(2):
        dead = cluster.leader()
        cluster.kill(dead)
        refuses_writers(cluster.directory(dead))
        # A client that has read up to there, in the first epoch, goes on there.
        now = cluster.servers[cluster.leader(but=dead)]
        equal(eventually("an end", lambda: epoch_end(now, "t", 0)), (0, 50))
        other, = (s for s in cluster.servers.values() if s is not now)
        equal(epoch_end(other, "t", 0), None)
        for number in range(100 * round_ + 100, 100 * round_ + 150):
            written[cluster.write(number)] = b"%d" % number
        cluster.leader(but=dead)
        equal(create(next(iter(cluster.servers.values())), f"meanwhile{round_}"), 0)
        equal(grow(next(iter(cluster.servers.values())), "new0", 2 + round_), 0)
        if round_ == 1:
            shutil.rmtree(cluster.directory(dead))
        cluster.start(dead)
        equal(len(metadata(cluster.servers[dead], "new0")[3]), 2 + round_)
        equal(metadata(cluster.servers[dead], f"meanwhile{round_}")[2], 0)
        cluster.all_in_sync()
    found = cluster.read()
    equal({o: found.get(o) for o in written}, written)
    return written


class StuckProducer:
    """`spool produce -b` with many lines, while nobody can take them: a signal ends it in time."""

    def __init__(self, cluster):
        servers = ",".join(f"127.0.0.1:{s.port}" for s in cluster.servers.values())
        self.process = subprocess.Popen([SPOOL, "produce", "lines", "-b", servers],
                                        stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        Server.running.append(self.process)
        self.feed(1)
        eventually("the lines", lambda: cluster.end_of("lines") == 50000)

    def feed(self, times):
        try:
            for _ in range(times):
                self.process.stdin.write(b"one of many lines\n" * 50000)
            self.process.stdin.flush()
        except BrokenPipeError:
            pass

    def end(self):
        threading.Thread(target=self.feed, args=(20,), daemon=True).start()
        wait_idle(self.process)
        self.process.send_signal(signal.SIGTERM)

    def check(self):
        status = self.process.wait(15 * SLOW)
        equal(status, -signal.SIGTERM)
        said = self.process.stderr.read()
        assert b"spool: 50000 of " in said and b" records were acknowledged" in said, said


def test_only_the_leader_answers(cluster):
    """A follower deletes no records, and says of no epoch where it ended: it may lack some."""
    leader = cluster.leader()
    for node, server in cluster.servers.items():
        client = Client(server)
        wanted = 0 if node == leader else 6  # NOT_LEADER_OR_FOLLOWER
        reply = client.ask(21, 0, struct.pack(">i", 1) + string("t") + struct.pack(">iiqi", 1, 0, 0, 10000))
        equal((node, struct.unpack(">h", reply[-2:])[0]), (node, wanted))
        reply = client.ask(23, 2, struct.pack(">i", 1) + string("t") + struct.pack(">iiii", 1, 0, -1, 0))
        equal((node, struct.unpack_from(">h", reply, 4 + 4 + 2 + 1 + 4)[0]), (node, wanted))


def test_trims_everywhere(cluster):
    """What was removed does not come back with the next leader."""
    equal(create(cluster.servers[1], "trimmed"), 0)
    for number in range(10):
        cluster.write(number, "trimmed")
    cluster.all_in_sync("trimmed")
    leader = cluster.leader("trimmed")
    reply = Client(cluster.servers[leader]).ask(
        21, 0, struct.pack(">i", 1) + string("trimmed") + struct.pack(">iiqi", 1, 0, 6, 10000))
    equal(struct.unpack(">qh", reply[-10:]), (6, 0))
    cluster.kill(leader)
    now = Client(cluster.servers[cluster.leader("trimmed", but=leader)])
    equal(min(cluster.read_from("trimmed", 6)), 6)
    equal(now.fetch("trimmed", 5)[0], 1)  # OFFSET_OUT_OF_RANGE
    cluster.start(leader)
    cluster.all_in_sync("trimmed")


def test_describes_without_leader(cluster):
    """A partition whose only node is away hides nothing of the others."""
    equal(create(cluster.servers[1], "alone", assignment=[3]), 0)
    cluster.leader("alone")
    unwritten = subprocess.run([SPOOL, "-d", cluster.directory(3), "consume", "alone"],
                               capture_output=True, text=True, timeout=60 * SLOW)
    cluster.kill(3)
    some = f"127.0.0.1:{cluster.servers[1].port}"
    eventually("no leader", lambda: partitions(cluster.servers[1], "alone")[0][1] == -1)
    done = subprocess.run([SPOOL, "-b", some, "topics", "describe", "alone", "trimmed",
                           "--format", "jsonl"], capture_output=True, text=True, timeout=60 * SLOW)
    equal((done.returncode, done.stderr), (0, ""))
    local = subprocess.run([SPOOL, "-d", cluster.directory(1), "consume", "alone"],
                           capture_output=True, text=True, timeout=60 * SLOW)
    equal((local.returncode, f"no replica of alone-0\nhint: use -b {some} " in local.stderr or
           local.stderr), (0, True))
    equal((unwritten.returncode, unwritten.stderr), (0, ""))
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    equal([(r["topic"], r["leader"] is None, r["end_offset"] is None) for r in rows],
          [("alone", True, True), ("trimmed", False, False)])
    cluster.start(3)
    cluster.all_in_sync()


def test_reads_what_has_a_leader(cluster):
    """What is left of a topic is read on, and the rest when its node is back."""
    first = cluster.servers[1]
    equal(create(first, "apart", 1), 0)
    equal(grow(first, "apart", 3), 0)
    leaders = eventually("leaders", lambda: (
        lambda found: len(found) == 3 and all(p[1] > 0 for p in found.values()) and
        {number: p[1] for number, p in found.items()})(partitions(first, "apart")))
    equal(sorted(leaders.values()), [1, 2, 3])
    away = next(number for number, node in leaders.items() if node == 3)
    run = [SPOOL, "-b", f"127.0.0.1:{first.port}"]

    def write(number, value):
        subprocess.run([*run, "produce", "apart", "-p", str(number)], input=value, check=True,
                       timeout=60 * SLOW)

    for number in leaders:
        write(number, b"%d\n" % number)
    cluster.kill(3)
    eventually("no leader", lambda: partitions(first, "apart")[away][1] == -1)
    done = subprocess.run([*run, "topics", "offsets", "apart"], capture_output=True, text=True,
                          timeout=60 * SLOW)
    complaint = f"spool: apart-{away}: the partition has no leader at the moment"
    rest = [number for number in sorted(leaders) if number != away]
    equal((done.returncode, done.stdout, done.stderr),
          (1, "".join(f"apart {number} 1\n" for number in rest), complaint + "\n"))
    done = subprocess.run([*run, "consume", "apart", "-p", str(away)], capture_output=True,
                          timeout=60 * SLOW)
    equal((done.returncode, done.stdout), (7, b""))

    readers = [subprocess.Popen([*run, "consume", "apart", "-f", *more], stdout=subprocess.PIPE,
                                stderr=subprocess.PIPE, text=True)
               for more in ([], ["-g", "apart"], ["--offsets-file", cluster.root + "/apart"])]
    for reader in readers:
        equal(sorted(reader.stdout.readline() for _ in rest), [f"{number}\n" for number in rest])
    done = subprocess.run([*run, "groups", "describe", "apart", "--format", "jsonl"],
                          capture_output=True, text=True, timeout=60 * SLOW)
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    equal((done.returncode, done.stderr), (1, complaint + "\n"))
    equal([row["log_end_offset"] for row in rows],
          [None if number == away else 1 for number in sorted(leaders)])
    joined = cluster.requests("JoinGroup")
    cluster.start(3)
    eventually("a leader", lambda: partitions(first, "apart")[away][1] == 3)
    write(away, b"more\n")
    for reader in readers:
        equal([reader.stdout.readline() for _ in range(2)], [f"{away}\n", "more\n"])
        reader.terminate()
        equal((reader.communicate(timeout=60 * SLOW), reader.returncode),
              (("", complaint + "; reading starts once one is elected\n"), -signal.SIGTERM))
    equal(cluster.requests("JoinGroup"), joined)  # the group was not shared out anew
    subprocess.run([*run, "groups", "delete", "apart"], check=True, timeout=60 * SLOW)
    cluster.all_in_sync()


def test_local_commands(cluster):
    """A topic that they make is led by the node whose directory it is."""
    def run(node, *words, stdin=None):
        done = subprocess.run([SPOOL, "-d", cluster.directory(node), *words], input=stdin,
                              capture_output=True, text=True, timeout=60 * SLOW)
        equal(done.returncode, 0)
        assert not done.stderr if node in cluster.servers else "out of date" in done.stderr, done.stderr
        return done.stdout

    for node in NODES:
        run(node, "produce", f"local{node}", "--partitions", "2", "--partitioner", "rr",
            stdin="1\n2\n")
        equal(sorted(run(node, "consume", f"local{node}").split()), ["1", "2"])
        rows = [json.loads(line) for line in
                run(node, "topics", "describe", f"local{node}", "--format", "jsonl").splitlines()]
        equal([(row["leader"], len(row["replicas"].split(","))) for row in rows], [(node, 3)] * 2)
        equal("REPLICATION-FACTOR: 3 " in run(node, "topics", "describe", f"local{node}"), True)
        row = json.loads(run(node, "topics", "list", "--regex", f"local{node}", "--format",
                             "jsonl"))
        equal(row["replication_factor"], 3)
    equal(cluster.servers.pop(3).end()[0], 0)
    row = json.loads(run(3, "topics", "list", "--regex", "local3", "--format", "jsonl"))
    equal(row["replication_factor"], None)
    equal("REPLICATION-FACTOR: - " in run(3, "topics", "describe", "local3"), True)
    cluster.start(3)
    cluster.all_in_sync()


def test_one_process_a_node(cluster):
    """A slip in --node-id costs no other node its place."""
    port = cluster.ports[1]
    second = subprocess.run(
        [SPOOL, "serve", "-d", os.path.join(cluster.root, "second"), "--node-id", "3",
         "--listen", "127.0.0.1:0", "--join", f"127.0.0.1:{port}", "--peer-listen",
         f"127.0.0.1:{free_ports(1)[0]}"], capture_output=True, text=True, timeout=60 * SLOW)
    equal((second.returncode, "node 3 is already running" in second.stderr or second.stderr),
          (4, True))
    cluster.all_in_sync()


def test_counts_at_once(cluster):
    """A record that its leader has acknowledged alone counts for who asks next where the log
    ends."""
    for number in range(5):
        topic = f"alone{number}"
        equal(create(cluster.servers[1], topic), 0)
        client = Client(cluster.servers[cluster.leader(topic)])
        for n in range(3):
            equal(client.produce(topic, batch([b"x"]), acks=1), (0, n))
            asked = time.monotonic()
            told = latest(client, topic)
            if time.monotonic() - asked < 0.45:  # the leader waits half a second for its followers
                equal(told, (0, n + 1))


def test_metrics(cluster):
    """What a dashboard adds up over the nodes."""
    commit = (string("g") + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1) +
              string("read") + struct.pack(">iiq", 1, 0, 0) + string(""))

    def committed():
        # Who asks for the coordinator makes the topic that it needs.
        Client(cluster.servers[1]).ask(10, 0, string("g"))
        return any(Client(s).ask(8, 2, commit)[-2:] == b"\0\0" for s in cluster.servers.values())

    def values_of(pattern, nodes=NODES):
        out = []
        for port in (cluster.metrics[n] for n in nodes):
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=20 * SLOW) as r:
                out += re.findall(rf"^{pattern} (\d+)$", r.read().decode(), re.M)
        return out

    def lags():
        return values_of("kafka_consumergroup_lag{.*}")

    eventually("topic read", lambda: partitions(cluster.servers[1], "read", make=True))
    cluster.write(1, "read")
    eventually("a commit", committed)
    eventually("the lag", lambda: lags() == ["1"])
    time.sleep(0.5)
    equal(lags(), ["1"])
    # A node that is alone does not know who leads, and still has its records.
    cluster.all_in_sync("read")
    for node in NODES:
        cluster.kill(node)
    cluster.start(3)
    equal(values_of('kafka_log_log_logendoffset{topic="read",partition="0"}', [3]), ["1"])
    cluster.start(1)
    cluster.start(2)
    cluster.all_in_sync()


def test_names_the_coordinator(cluster):
    """A node that has just begun names the one of now: a client that is told of another one, or of
    none, asks again after a second."""
    node = cluster.leader("__consumer_offsets")
    equal(cluster.servers.pop(node).end()[0], 0)
    cluster.start(node)
    reply = Client(cluster.servers[node]).ask(10, 0, string("g"))
    equal(struct.unpack_from(">hi", reply), (0, cluster.leader("__consumer_offsets")))
    cluster.all_in_sync()


def test_admits_only_what_was_added(cluster):
    """A transactional batch that no transaction holds, such as one that comes late, would keep
    readers waiting for ever."""
    create(cluster.servers[cluster.leader("__consumer_offsets")], "late")
    to = Producer(cluster.servers[cluster.leader("late")])

    def begun():
        for server in cluster.servers.values():
            coordinator = Producer(server)
            coordinator.ask(10, 1, string(coordinator.name) + b"\1")  # who asks first has it made
            if coordinator.init() == 0:
                return coordinator
        return None
    coordinator = eventually("a coordinator", begun)
    to.producer, to.epoch = coordinator.producer, coordinator.epoch
    equal(to.write("late", [b"x"])[0], 48)  # INVALID_TXN_STATE
    equal(to.committed("late")[:2], (0, 0))
    equal(coordinator.add("late"), 0)
    to.sequence = {}
    equal(to.write("late", [b"y"]), (0, 0))
    equal(coordinator.end(True), 0)
    eventually("all is decided", lambda: to.committed("late")[:2] == (2, 2))


def test_new_cluster(cluster, written):
    """Two of three are lost with their disks."""
    stuck = StuckProducer(cluster)
    for node in (1, 2):
        cluster.kill(node)
        shutil.rmtree(cluster.directory(node))
    # What waits for the others does not keep it from stopping.
    stuck.end()
    late = Client(cluster.servers[3])
    late.send(0, 3, late.produce_body("t", batch([b"late"]), -1))
    equal(cluster.servers.pop(3).end()[0], 0)
    cluster.start(3, "--new-cluster", peers=(3,))
    found = cluster.read()
    equal({o: found.get(o) for o in written}, written)
    cluster.write(1000)
    stuck.check()
    # The option stays in the service's command line: the cluster is the same one, also once others
    # have joined.
    told = cluster.servers[3]
    equal(told.end()[0], 0)
    cluster.start(3, "--new-cluster", peers=(3,))
    cluster.write(1001)
    for node in (1, 2):
        cluster.start(node, peers=(3, node))
    eventually("three nodes", lambda: len(metadata(cluster.servers[3], "t")[0]) == 3)
    equal(create(cluster.servers[3], "again"), 0)
    eventually("three replicas", lambda: len(partitions(cluster.servers[3], "again")[0][2]) == 3)
    for node in (1, 2):
        equal(cluster.servers.pop(node).end()[0], 0)


def main():
    root = tempfile.mkdtemp(prefix="spool-replicas.")
    try:
        cluster = Cluster(root)
        written = test_survives(cluster)
        test_only_the_leader_answers(cluster)
        test_trims_everywhere(cluster)
        test_describes_without_leader(cluster)
        test_reads_what_has_a_leader(cluster)
        test_local_commands(cluster)
        test_one_process_a_node(cluster)
        test_counts_at_once(cluster)
        test_metrics(cluster)
        test_names_the_coordinator(cluster)
        test_admits_only_what_was_added(cluster)
        test_describes_cluster(cluster)
        test_removes_node(cluster, 3)
        test_new_cluster(cluster, written)
        equal(cluster.servers.pop(3).end()[0], 0)
    finally:
        clean_up(root)


if __name__ == "__main__":
    sys.exit(main())
