#!/usr/bin/env python3
# ctest: threads long slow
"""Commands with -b meet silent brokers, a distant cluster, an old one, and what a killed run has left behind."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path
from unittest import mock

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, SPOOL, Server, equal, eventually, main, spool
from nodes import nodes
from proxied_broker import serve
from raw_producer import Producer
from raw_requests import create
from relay import Relay
from remote_commands import lines, run

OFFSET_FETCH, FIND_COORDINATOR, END_TXN = 9, 10, 26
COORDINATOR_NOT_AVAILABLE = 15
LIBRDKAFKA_ONLY = {**os.environ, "SPOOL_NATIVE_CLIENT": "off"}
# Any route makes librdkafka connect through the native client's proxy.
PROXIED = ["--connect-to", "unused.invalid=127.0.0.1"]
# Without them librdkafka would give up on a silent broker by itself, and a slow machine could not tell.
PATIENT = ["-Xsocket.timeout.ms=300000", "-Xrequest.timeout.ms=300000", "-Xapi.version.request.timeout.ms=300000",
           "-Xsocket.connection.setup.timeout.ms=300000", "-Xsession.timeout.ms=300000"]


@contextlib.contextmanager
def running(servers, *argv):
    with subprocess.Popen([SPOOL, "-b", servers, *argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                          env=LIBRDKAFKA_ONLY) as process:
        try:
            yield process
        finally:
            process.kill()


def next_line(process):
    assert select.select([process.stdout], [], [], 40 * SLOW)[0], f"no output from {process.args}"
    return process.stdout.readline()


def must(servers, *argv, stdin=b""):
    status, out, err = run(servers, *argv, stdin=stdin)
    assert status == 0, (argv, status, err)
    return out


def test_running_commands_leave_a_frozen_leader(root):
    with nodes(root=root) as cluster, contextlib.ExitStack() as stack:
        for topic in "in", "out":
            equal(create(cluster.servers[2], topic, assignment=[2, 1, 3]), 0)
        cluster.remote("produce", "in", stdin="before\n")
        producers, consumers = [], []
        # The frozen broker is also the only bootstrap server, once under another name.
        for n, (servers, *how) in enumerate(([cluster.address(2)], [cluster.address(2), *PROXIED],
                                             [f"localhost:{cluster.clients[2]}"])):
            def start(*argv, servers=servers, how=how):
                return stack.enter_context(running(servers, *argv, *how, *PATIENT))

            producers.append(start("produce", "out", "--report"))
            consumers += [start("consume", "in", "-f"), start("consume", "in", "-f", "-g", f"g{n}")]

        def exchange(line):
            for producer in producers:
                producer.stdin.write(line)
            for producer in producers:
                assert next_line(producer)
            for consumer in consumers:
                equal(next_line(consumer), line)

        def committed():
            return [run(cluster.address(1), "groups", "export", f"g{n}")[1] for n in range(3)]

        exchange(b"before\n")
        eventually("the first commits", lambda: committed() == [b"in,0,1\n"] * 3)
        cluster.servers[2].process.send_signal(signal.SIGSTOP)
        eventually("a new leader", lambda: b'"leader":2' not in cluster.spool(
            1, "topics", "describe", "in", "--format", "jsonl").stdout.encode())
        must(cluster.address(1), "produce", "in", stdin=b"after\n")
        exchange(b"after\n")
        eventually("the last commits", lambda: committed() == [b"in,0,2\n"] * 3)
        equal(must(cluster.address(1), "consume", "out"), b"before\n" * 3 + b"after\n" * 3)


def is_commit(end_txn):
    return end_txn.body[-1 if end_txn.version < 3 else -2]


def test_a_frozen_broker_does_not_outlast_the_timeout(root):
    text = Path(root, "input")
    text.write_bytes(lines(100_000))

    def freeze(n, frozen, *how):
        proxy, _ = serve(f"{root}/hub{n}")
        spool(f"{root}/hub{n}", "topics", "create", "t")
        reached, thawed = threading.Event(), threading.Event()

        def fault(request):
            if request.key != frozen or (frozen == END_TXN and not is_commit(request)):
                return request.forward()
            reached.set()
            thawed.wait()
            raise faults.Disconnect
        proxy.fault = fault
        load = ["produce", "t", text, *how, *([f"{root}/state{n}"] if "--resume" in how else [])]
        status, _, err = run(proxy.address, *load, "--timeout", "2s", "-Xrequest.timeout.ms=300000")
        assert status in (7, 124), (how, status, err)
        if "--transaction" in how and reached.is_set():  # a busy machine can time out earlier
            assert (b"none of" if frozen == faults.PRODUCE else b"all records are stored or none") in err, err
        proxy.fault = faults.Request.forward
        thawed.set()
        if "--resume" in how:
            must(proxy.address, *load)
            equal(must(proxy.address, "consume", "t"), text.read_bytes())

    ways = [(faults.PRODUCE,), (faults.PRODUCE, "--report"),
            *itertools.product([faults.PRODUCE, END_TXN], ["--resume", "--transaction"])]
    with concurrent.futures.ThreadPoolExecutor(len(ways)) as pool:
        list(pool.map(lambda n: freeze(n, *ways[n]), range(len(ways))))


def test_a_commit_that_is_confirmed_after_a_restart_is_counted(root):
    proxy, _ = serve(f"{root}/hub")
    spool(root, "produce", "t", input=lines(5))
    proxy.fault = faults.First(faults.drop_response, [END_TXN], times=3)
    must(proxy.address, "topics", "create", "t")
    done = subprocess.run([SPOOL, "-d", root, "replay", "t", "-f", "-c", "5", "--to-bootstrap-server", proxy.address,
                           "--resume", f"{root}/state", "-Xmessage.timeout.ms=1", "--summary"],
                          capture_output=True, timeout=60 * SLOW, check=False)
    assert done.returncode == 0 and json.loads(done.stderr.splitlines()[-1])["written"] == 5, done
    equal(must(proxy.address, "consume", "t"), lines(5))


def test_a_listed_broker_may_stay_silent(root):
    with nodes(root=root) as cluster, Relay(f"localhost:{cluster.clients[1]}") as relay:
        equal(create(cluster.servers[2], "t", assignment=[2, 1, 3]), 0)
        cluster.remote("produce", "t", stdin="first\n")
        with running(relay.address, "consume", "t", "-f", "-Xfetch.wait.max.ms=200000", *PATIENT) as consumer:
            equal(next_line(consumer), b"first\n")
            eventually("the fetch that waits", lambda: relay.requests["Fetch"] >= 2)
            before = relay.requests.copy()
            # The command itself asks every five seconds, and the watchdog every second.
            eventually("questions to the other brokers", lambda: relay.requests["Metadata"] >= before["Metadata"] + 6)
            equal(relay.requests["Fetch"], before["Fetch"])
            cluster.remote("produce", "t", stdin="second\n")
            equal(next_line(consumer), b"second\n")


def test_silent_bootstrap_servers(root):
    server = Server(root)
    spool(root, "produce", "t", input=lines(3))
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(12)]
        servers = ",".join(f"127.0.0.1:{port}" for port in [*ports, server.port])
        for how in [], PROXIED:
            with running(servers, "consume", "t", "-c", "1", *how, *PATIENT) as consumer:
                equal(next_line(consumer), b"0\n")
                equal(consumer.wait(20 * SLOW), 0)


def test_keep_alive_reaches_the_real_sockets(root):
    server = Server(root)
    spool(root, "produce", "t", input=lines(1))

    def probing():
        """For each idle connection to the server, whether a probe is due within a minute."""
        rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
        timers = [row[5].split(":") for row in rows if row[2].endswith(f":{server.port:04X}") and row[3] == "01"]
        return {kind == "02" and int(ticks, 16) <= 60 * os.sysconf("SC_CLK_TCK") for kind, ticks in timers
                if kind != "01"}

    for how in [], PROXIED:
        for enabled in True, False:
            off = [] if enabled else ["-Xsocket.keepalive.enable=false"]
            with running(f"127.0.0.1:{server.port}", "consume", "t", "-f", *how, *off) as consumer:
                equal(next_line(consumer), b"0\n")
                eventually(f"keep-alive {enabled} with {how}", lambda enabled=enabled: probing() == {enabled})


def test_offsets_of_a_broker_before_flexible_versions(root):
    def old(request):
        response = bytearray(request.forward())
        if request.key == faults.API_VERSIONS and response[4:6] == b"\0\0":
            first, size, count = ((7, 7, response[6] - 1) if request.version >= 3 else
                                  (10, 6, struct.unpack_from(">i", response, 6)[0]))
            for at in range(first, first + size * count, size):
                if struct.unpack_from(">h", response, at)[0] == OFFSET_FETCH:
                    struct.pack_into(">h", response, at + 4, 5)
        return bytes(response)

    proxy, _ = serve(root)
    proxy.fault = old
    for topic in "t", "unread":
        spool(root, "produce", topic, input=lines(100))
    spool(root, "reset-offsets", "-g", "g", "-t", "t", "--to-offset", "40", "--execute")
    equal(must(proxy.address, "groups", "export", "g"), b"t,0,40\n")
    equal([run(proxy.address, "groups", "describe", "g", "--max-lag", lag)[0] for lag in ("59", "60")], [1, 0])
    must(proxy.address, "reset-offsets", "-g", "g", "--all-topics", "--shift-by", "5", "--execute")
    status, _, err = run(proxy.address, "groups", "delete-offsets", "g", "-t", "t")
    assert status == 1 and b"needs Kafka 2.4" in err, (status, err)
    equal(spool(root, "groups", "export", "g"), b"t,0,45\n")


def test_a_coordinator_that_is_not_available_at_first(root):
    def unavailable(request):
        if request.version > 2:  # the native client's
            return request.forward()
        return request.correlation + struct.pack(">ihhihi", 0, COORDINATOR_NOT_AVAILABLE, -1, -1, 0, -1)

    proxy, _ = serve(root)
    spool(root, "produce", "t", input=lines(3))
    proxy.fault = faults.First(unavailable, {FIND_COORDINATOR}, times=5)
    # librdkafka 2.0 can leak its request for the coordinator when it has had to repeat that.
    with mock.patch.dict(os.environ, ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"):
        must(proxy.address, "reset-offsets", "-g", "g", "-t", "t", "--to-latest", "--execute")
    equal(spool(root, "groups", "export", "g"), b"t,0,3\n")


def test_many_groups_and_topics_take_few_round_trips(root):
    count, round_trip = 120, 0.1 * SLOW
    topics = [f"t{n:03}" for n in range(count)]
    spool(root, "produce", "-J", input="".join(json.dumps({"topic": t, "value": "x"}) + "\n" for t in topics).encode())
    plan = "".join(f"g{topic},{topic},0,0\n" for topic in topics).encode()
    spool(root, "reset-offsets", "--all-groups", "--from-file", "-", "--execute", input=plan)
    server = Server(root)
    everything = ["reset-offsets", "--all-groups", "--all-topics"]
    with Relay(f"127.0.0.1:{server.port}", round_trip) as relay:
        def distant(*argv):
            began = time.monotonic()
            out = must(relay.address, *argv, "--format", "jsonl")
            assert time.monotonic() - began < count * round_trip, f"{argv[:2]} took a round trip for each"
            return [json.loads(line) for line in out.splitlines()]

        def pick(rows, *names):
            return [tuple(row[name] for name in names) for row in rows]

        for argv in ["groups", "describe"], ["groups", "describe", *(f"g{topic}" for topic in topics)]:
            equal(pick(distant(*argv), "group", "topic", "lag"), [(f"g{topic}", topic, 1) for topic in topics])
        equal(pick(distant("groups", "list"), "group", "topics"), [(f"g{topic}", 1) for topic in topics])
        equal(pick(distant("topics", "describe", *topics), "topic", "end_offset", "open_transactions"),
              [(topic, 1, 0) for topic in topics])
        equal(pick(distant(*everything, "--to-latest", "--execute"), "old", "new"), [(0, 1)] * count)
        equal(pick(distant(*everything, "--undo"), "topic", "old", "new"), [(topic, 1, 0) for topic in topics])


def test_a_static_member_restarts_at_once(root):
    proxy, _ = serve(root)
    spool(root, "produce", "in", input=lines(5))
    stage = ["consume", "in", "-g", "g", "--exec", "cat", "--to", "out", "-Xgroup.instance.id=one",
             "-Xsession.timeout.ms=300000", "-Xtransaction.timeout.ms=300000"]
    open_transaction = threading.Event()

    def never_commit(request):
        if request.key != END_TXN:
            return request.forward()
        open_transaction.set()
        raise faults.Disconnect

    proxy.fault = never_commit
    with running(proxy.address, *stage):
        assert open_transaction.wait(60 * SLOW)
    proxy.fault = faults.Request.forward
    must(proxy.address, *stage)
    equal(spool(root, "consume", "out"), lines(5))
    equal(spool(root, "groups", "export", "g"), b"in,0,5\n")


def test_a_stage_commits_before_it_knows_the_link(root):
    proxy, _ = serve(root)
    rng = random.Random(1)
    text = b"".join(rng.randbytes(500).hex().encode() + b"\n" for _ in range(3000))
    spool(root, "produce", "in", input=text)
    sent = []

    def measure(request):
        if request.key == faults.PRODUCE:
            sent[-1] += len(request.body)
        elif request.key == END_TXN:
            sent.append(0)
        return request.forward()

    proxy.fault = measure
    # This one keeps 1 MB under way, as wide pipes may on a busy machine.
    hoarder = "dd bs=1M iflag=fullblock status=none"
    for n, how in enumerate(([], ["--stream", "--exec", "cat"], ["--stream", "--tagged", "--exec", "cat"],
                             ["--stream", "--exec", hoarder], ["--stream", "--tagged", "--exec", hoarder])):
        sent[:] = [0]
        must(proxy.address, "consume", "in", "-g", f"g{n}", "--to", f"out{n}", *how)
        equal(spool(root, "consume", f"out{n}"), text)
        assert all(size < 200_000 + 4 * sum(sent[:i]) for i, size in enumerate(sent)), (how, sent)


def test_lag_times_share_requests_and_see_open_transactions(root):
    count = 60
    spool(root, "produce", "t", "--partitions", str(count + 1), "-J",
          input=b"".join(b'{"partition":%d,"value":"x"}\n' % (n + 1) for n in range(count)))
    spool(root, "reset-offsets", "-g", "g", "-t", "t", "--to-earliest", "--execute")
    server = Server(root)
    producer = Producer(server)
    equal((producer.init(), producer.add("t"), producer.write("t", [b"open"])[0]), (0, 0, 0))
    describe = ["groups", "describe", "g", "--long", "--format", "jsonl"]
    with Relay(f"127.0.0.1:{server.port}", 0.1) as relay:
        for out in must(relay.address, *describe), spool(root, *describe):
            equal([json.loads(row)["lag_ms"] >= 0 for row in out.splitlines()], [True] * (count + 1))
        assert relay.requests["Fetch"] < count, relay.requests


def test_an_idle_connection_is_not_used_again(root):
    proxy, _ = serve(root)
    connections = []

    def note(request):
        if request.key == faults.PRODUCE:
            connections.append((request.version, request.broker))
        return request.forward()

    proxy.fault = note
    must(proxy.address, "produce", "t", stdin=lines(1))
    with subprocess.Popen([SPOOL, "-b", proxy.address, "produce", "t", "-Xconnections.max.idle.ms=200",
                           "-Xmetadata.max.age.ms=200", "--rate", "2"], stdin=subprocess.PIPE) as producer:
        producer.stdin.write(lines(1000))
        producer.stdin.flush()
        eventually("another connection", lambda: len(set(connections)) > 2)
        producer.kill()
    equal(len({version for version, _ in connections}), 1)  # of the same client


if __name__ == "__main__":
    sys.exit(main(globals()))
