#!/usr/bin/env python3
# ctest: threads long slow
"""What hosted services and unsteady clusters do: missing APIs, passing errors, late acknowledgements,
and a node that has just left."""

import base64
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import socket
import struct
import subprocess
import sys

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SPOOL, Server, equal, eventually, main, spool
from nodes import nodes
from protocol_numbers import ADD_PARTITIONS, DESCRIBE_CONFIGS, END_TXN, INIT_PRODUCER_ID
from proxied_broker import serve, without
from remote_commands import lines, run

DESCRIBE_TRANSACTIONS = 65
UNKNOWN_SERVER_ERROR, CORRUPT_MESSAGE, POLICY_VIOLATION = -1, 2, 44
OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_ID_MAPPING = 45, 49
PASSING = [UNKNOWN_SERVER_ERROR, CORRUPT_MESSAGE, POLICY_VIOLATION]
LOST_PRODUCER = [OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_ID_MAPPING]
LIBRDKAFKA_ONLY = {**os.environ, "SPOOL_NATIVE_CLIENT": "off"}


@contextlib.contextmanager
def running(err, *argv, env=None):
    with open(err, "wb") as file, subprocess.Popen([SPOOL, *argv], stderr=file, env=env) as process:
        def wait(what, check):
            eventually(what, lambda: process.poll() is not None or check())
            assert process.poll() is None, (argv, pathlib.Path(err).read_text())
        try:
            yield wait
        finally:
            process.kill()


def test_a_cluster_without_transactions(root):
    hub, text = f"{root}/hub", pathlib.Path(root, "input")
    proxy, _ = serve(hub)
    proxy.fault = without(ADD_PARTITIONS, END_TXN)
    text.write_bytes(lines(5))
    spool(hub, "topics", "create", "t", "copy")
    load = ["produce", "t", text, "--resume", f"{root}/state"]
    status, _, err = run(proxy.address, *load)
    assert status == 1 and b"has no transactions" in err and b"--at-least-once" in err, (status, err)
    equal(run(proxy.address, *load, "--at-least-once")[0], 0)
    for argv in ["produce", "t", text, "--transaction"], ["consume", "t", "-g", "g", "--to", "copy"]:
        status, _, err = run(proxy.address, *argv)
        assert status == 1 and b"has no transactions" in err, (argv, status, err)
    equal(spool(hub, "consume", "t"), lines(5))
    spool(root, "produce", "copy", text)
    with running(f"{root}/err", "replay", "copy", "-d", root, "-f", "--to-bootstrap-server", proxy.address) as wait:
        wait("the copy", lambda: spool(hub, "consume", "copy") == lines(5))
    assert "may duplicate records" in pathlib.Path(root, "err").read_text()


def test_a_shared_topic_without_describe_transactions(root):
    proxy, _ = serve(f"{root}/hub")
    proxy.fault = without(DESCRIBE_TRANSACTIONS)
    text, said = pathlib.Path(root, "input"), b""
    for n in range(4):
        equal(run(proxy.address, "produce", "t", "--transaction", stdin=lines(3))[0], 0)
        with text.open("ab") as file:
            file.write(lines(n, n + 1))
        status, _, err = run(proxy.address, "produce", "t", text, "--resume", f"{root}/state")
        equal(status, 0)
        said += err
    assert said.count(b"cannot tell who") == 1 and b"warning: cannot tell" not in said, said


def test_a_slow_target_is_no_warning(root):
    """The quota makes the copy last longer than spool waits before it warns."""
    address = Server(root).address
    spool(root, "produce", "t", input=base64.encodebytes(random.Random(1).randbytes(15_000_000)))
    subprocess.run([SPOOL, "serve", "quotas", "alter", "--client-id", "slow", "-c", "producer_byte_rate=800k",
                    "-b", address], check=True)
    for group in "abc":  # a busy machine may cause a real stall
        status, _, err = run(address, "consume", "t", "-g", group, "--to", group, "-q", "-Xclient.id=slow")
        equal(status, 0)
        if not err:
            break
    equal(err, b"")


def test_a_refused_transaction_timeout_is_named(root):
    address = f"127.0.0.1:{Server(root, '-c', 'transaction.max.timeout.ms=10000').port}"
    text = pathlib.Path(root, "input")
    text.write_bytes(lines(5))
    for topic, argv in (("a", ["produce", "a", text, "--resume", f"{root}/state"]),
                        ("b", ["produce", "b", text, "--transaction"]),
                        ("c", ["consume", "a", "-g", "g", "--to", "c"])):
        status, _, err = run(address, *argv)
        assert status == 1 and b"-X transaction.timeout.ms=" in err, (argv, status, err)
        equal(run(address, *argv, "-Xtransaction.timeout.ms=10000")[0], 0)
        equal(spool(root, "consume", topic), lines(5))


def test_no_describe_configs_and_trailing_bytes(root):
    hub = f"{root}/hub"
    proxy, _ = serve(hub)
    spool(hub, "topics", "create", "t")
    lacking = without(DESCRIBE_CONFIGS)
    proxy.fault = lambda request: lacking(request) + bytes(3)
    for argv in (["produce", "t"], ["topics", "describe", "t"], ["consume", "t", "-g", "g", "--to", "copy"],
                 ["replay", "t", "--speed", "max", "--to-dir", f"{root}/copy"],
                 ["replay", "t", "--verbatim", "--to-dir", f"{root}/clone"]):
        status, _, err = run(proxy.address, *argv, stdin=lines(5))
        assert status == 0, (argv, status, err)
    for directory, topic in (hub, "copy"), (f"{root}/copy", "t"), (f"{root}/clone", "t"):
        equal(spool(directory, "consume", topic), lines(5))


class Follower:
    """A command that follows a file or a topic into topic `t` of a broker of its own."""

    def __init__(self, root, how):
        os.mkdir(root)
        self.root, self.hub, self.count = root, f"{root}/hub", 0
        self.proxy, _ = serve(self.hub)
        self.text, self.err = pathlib.Path(root, "input"), pathlib.Path(root, "err")
        self.text.touch()
        for directory in self.hub, root:
            spool(directory, "topics", "create", "t")
        resume = ["--resume", f"{root}/state"]
        load = ["produce", "t", self.text, "-f", "-b", self.proxy.address]
        self.argv = {"plain": load, "resume": load + resume, "least": [*load, *resume, "--at-least-once"],
                     "replay": ["replay", "t", "-f", "-d", root, "--to-bootstrap-server", self.proxy.address]}[how]

    def feed(self):
        self.count += 1
        with open(self.text, "ab") as file:
            file.write(line := lines(self.count - 1, self.count))
        spool(self.root, "produce", "t", input=line)

    def stored(self):
        """Without the repeats of --at-least-once, where an error may come before the last record's checkpoint."""
        text = spool(self.hub, "consume", "t")
        return b"".join(dict.fromkeys(text.splitlines(keepends=True))) if "--at-least-once" in self.argv else text

    def has_all(self):
        return self.stored() == lines(self.count)


def refusing(code, times):
    turns = itertools.count()
    return lambda request: (faults.refuse_produce(request, code)
                            if request.key == faults.PRODUCE and next(turns) < times else request.forward())


def test_a_follower_outlasts_errors_and_names_one_that_persists(root):
    def follow(how, env=None):
        job = Follower(f"{root}/{how}{env is None}", how)
        with running(job.err, *job.argv, env=env) as wait:
            job.feed()
            wait("the first record", job.has_all)
            for code in PASSING + LOST_PRODUCER:
                job.proxy.fault = refusing(code, 1)
                job.feed()
                wait(f"the record after error {code} with {job.argv}", job.has_all)
            if how == "plain":
                assert "may have lost" in job.err.read_text(), job.err.read_text()
        with running(job.err, *job.argv, env=env) as wait:
            if how in ("plain", "replay"):  # they start over
                wait("the repeats", lambda: spool(job.hub, "consume", "t") == lines(job.count) * 2)
            before = job.stored()
            job.proxy.fault = refusing(POLICY_VIOLATION, 10**9)
            job.feed()
            wait(f"the error's name with {job.argv}", lambda: "POLICY_VIOLATION" in job.err.read_text())
            job.proxy.fault = faults.Request.forward
            wait("the last record", lambda: job.stored() == before + lines(job.count - 1, job.count))
    ways = [("plain",), ("resume",), ("least",), ("replay",), ("resume", LIBRDKAFKA_ONLY), ("least", LIBRDKAFKA_ONLY),
            ("plain", LIBRDKAFKA_ONLY)]
    with concurrent.futures.ThreadPoolExecutor(len(ways)) as pool:
        list(pool.map(lambda way: follow(*way), ways))


def test_a_lost_producer_repeats_no_record_and_keeps_their_order(root):
    """Other batches are in flight when the broker refuses one, at seeded moments."""
    count, text = 60_000, pathlib.Path(root, "input")
    text.write_text("".join(f"{n % 7}:{n}\n" for n in range(count)))

    def follow(seed, env):
        hub, rng = f"{root}/hub{seed}", random.Random(seed)
        proxy, _ = serve(hub)
        spool(hub, "topics", "create", "t", "-p", "3" if env else "1")  # one partition in each request
        errors, turns = {turn: rng.choice(LOST_PRODUCER) for turn in rng.sample(range(6, 40), 3)}, itertools.count()
        proxy.fault = lambda request: (faults.refuse_produce(request, code) if request.key == faults.PRODUCE and
                                       (code := errors.pop(next(turns), None)) else request.forward())
        with running(f"{hub}.err", "produce", "t", text, "-f", "-K:", "-X", "batch.size=8000", "-b", proxy.address,
                     env=env) as wait:
            wait(f"all records with seed {seed}", lambda: len(spool(hub, "consume", "t", "-F", "x")) >= count)
        equal(errors, {})
        stored = [line.split(b":") for line in spool(hub, "consume", "t", "-K:").splitlines()]
        for key in range(7):
            equal([int(value) for k, value in stored if int(k) == key], list(range(key, count, 7)))
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        list(pool.map(follow, range(3), [None, LIBRDKAFKA_ONLY, LIBRDKAFKA_ONLY]))


def test_a_lost_producer_is_reported_after_another_error(root):
    job, codes = Follower(f"{root}/job", "plain"), [OUT_OF_ORDER_SEQUENCE_NUMBER, POLICY_VIOLATION]
    job.proxy.fault = lambda request: (faults.refuse_produce(request, codes.pop())
                                       if request.key == faults.PRODUCE and codes else request.forward())
    with running(job.err, *job.argv, env=LIBRDKAFKA_ONLY) as wait:
        job.feed()
        wait("the record", job.has_all)
    assert "may have lost" in job.err.read_text(), job.err.read_text()


def test_a_follower_outlasts_an_error_of_its_coordinator(root):
    def lose_outcome(request):
        response = bytearray(request.forward())
        struct.pack_into(">h", response, 9, UNKNOWN_SERVER_ERROR)  # after the header and the throttle time
        return bytes(response)

    job = Follower(f"{root}/job", "resume")
    job.proxy.fault = faults.First(lose_outcome, [INIT_PRODUCER_ID, END_TXN], times=2)
    with running(job.err, *job.argv) as wait:
        for _ in range(3):
            job.feed()
            wait("the record", job.has_all)


def test_any_other_command_gives_up_on_such_an_error(root):
    proxy, _ = serve(root)
    proxy.fault = refusing(POLICY_VIOLATION, 1)
    equal(run(proxy.address, "produce", "t", stdin=lines(5))[0], 0)
    proxy.fault = refusing(POLICY_VIOLATION, 10**9)
    status, _, err = run(proxy.address, "produce", "t", stdin=lines(5))
    assert status == 1 and b"POLICY_VIOLATION" in err, (status, err)
    equal(spool(root, "consume", "t"), lines(5))


def test_late_acknowledgements_leave_batches_large(root):
    proxy, _ = serve(root)
    late, requests = faults.delay(2, [faults.PRODUCE]), []

    def count(request):
        requests.append(request.key)
        return late(request)
    proxy.fault = count
    text = pathlib.Path(root, "input")
    text.write_bytes(lines(100_000))
    equal(run(proxy.address, "produce", "t", text)[0], 0)
    equal(spool(root, "consume", "t"), text.read_bytes())
    assert requests.count(faults.PRODUCE) <= 22, requests


def test_groups_are_listed_without_a_node_that_has_left(root):
    with nodes(root=root) as cluster:
        cluster.remote("produce", "t", stdin="1\n")
        cluster.remote("consume", "t", "-g", "g")
        cluster.lead("__consumer_offsets", 1)
        cluster.stop(3)
        # For some seconds the others still list the node. This stands in for a host that is silent.
        with socket.create_server(("127.0.0.1", cluster.clients[3])):
            equal(run(cluster.address(1), "groups", "list", "--timeout", "3s"), (0, b"g\n", b""))


if __name__ == "__main__":
    sys.exit(main(globals()))
