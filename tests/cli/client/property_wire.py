#!/usr/bin/env python3
# ctest: slow
"""Each property that the native client honours has the same effect on the wire as in librdkafka.

cluster_links.py does that for socket.keepalive.enable, and client_configs.py for TLS and logins.
"""

import contextlib
import functools
import itertools
import os
import random
import select
import socket
import struct
import subprocess
import sys
import threading
import time
from types import SimpleNamespace

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, SPOOL, Server, equal, main, spool
from protocol_numbers import CODECS, INIT_PRODUCER_ID, REQUEST_TIMED_OUT
from remote_commands import lines
from secure_broker import until
from wire_fields import Fields

# The last versions whose fields have fixed widths.
VERSIONS = {faults.PRODUCE: 7, faults.FETCH: 11, INIT_PRODUCER_ID: 1}


def decode_produce(request):
    fields = Fields(request.body)
    out = SimpleNamespace(size=len(request.frame), id=fields.sized(), acks=fields.take("h"), timeout=fields.take("i"),
                          batches=[], connection=request.client, time=request.time)
    for _ in range(fields.take("i")):
        fields.sized()
        for _ in range(fields.take("i")):
            partition, data = fields.take("i"), fields.sized("i")
            attributes, producer, count = Fields(data).take("21xh20xq6xi")
            out.batches.append(SimpleNamespace(partition=partition, size=len(data), codec=CODECS[attributes & 7],
                                               producer=producer, count=count))
    return out


class Wire:
    """A broker with the topic t, behind a proxy that records the requests of one of the clients."""

    def __init__(self, root, native):
        self.root, self.native, self.requests, self.fault = root, native, [], faults.Request.forward
        spool(root, "topics", "create", "t")
        self.proxy = faults.FaultProxy()
        self.proxy.broker_port = Server(root, "--advertise", self.proxy.address).port
        self.proxy.fault = self.record

    def record(self, request):
        request.time = time.monotonic()
        self.requests.append(request)
        response = bytearray(self.fault(request))
        if request.key == faults.API_VERSIONS and response[4:6] == b"\0\0":
            first, size, count = (7, 7, response[6] - 1) if request.version >= 3 else (10, 6, response[9])
            for at in range(first, first + size * count, size):
                key, _, last = struct.unpack_from(">hhh", response, at)
                struct.pack_into(">h", response, at + 4, VERSIONS.get(key, last))
        return response

    @contextlib.contextmanager
    def start(self, *argv):
        self.requests = []
        env = {**os.environ, "SPOOL_NATIVE_CLIENT": "auto" if self.native else "off"}
        with subprocess.Popen([SPOOL, *argv, "-v", "-b", self.proxy.address], env=env, bufsize=0,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    def finish(self, process, text=b"", succeeds=True):
        out, err = process.communicate(text, timeout=25 * SLOW)  # less than the default timeouts
        assert process.returncode in ((0,) if succeeds else (7, 124)), (process.returncode, err)
        assert (b"with the native client" if self.native else b"with librdkafka") in err, err
        return out

    def run(self, *argv, text=b"x\n", succeeds=True):
        with self.start(*argv) as process:
            return self.finish(process, text, succeeds)

    def of(self, key):
        return [request for request in self.requests if request.key == key]

    def produced(self):
        return [decode_produce(request) for request in self.of(faults.PRODUCE)]

    def produce(self, *argv, topic="t", **how):
        self.run("produce", topic, *argv, **how)
        return self.produced()

    def batches(self, *argv, **how):
        return [batch for request in self.produce(*argv, **how) for batch in request.batches]


def with_both_clients(test):
    @functools.wraps(test)
    def both(root):
        for native in False, True:
            print(test.__name__, "native" if native else "librdkafka", flush=True)
            test(Wire(f"{root}/{native}", native))
    return both


def store(producer):
    """Returns the partition of one more record, for a producer with --report."""
    producer.stdin.write(b"x\n")
    report = producer.stdout.readline()
    assert report, producer.stderr.read()
    return int(report.split()[0])


def refuse(request):
    return faults.refuse_produce(request, REQUEST_TIMED_OUT)


def stay_silent(request):
    while request.client.recv(1 << 16):
        pass
    raise faults.Disconnect


@with_both_clients
def test_fields_of_produce_requests(wire):
    (sent,) = wire.produce("-Xclient.id=me", "-Xacks=1", "-Xrequest.timeout.ms=23456")
    equal((sent.acks, sent.timeout, sent.batches[0].producer), (1, 23456, -1))
    equal({Fields(request.frame[8:]).sized() for request in wire.requests}, {b"me"})
    for idempotent in True, False:
        (sent,) = wire.produce("-Xacks=all", f"-Xenable.idempotence={idempotent}")
        equal((sent.acks, sent.batches[0].producer >= 0), (-1, idempotent))
    (sent,) = wire.produce("--transaction", "-Xtransactional.id=app", "-Xtransaction.timeout.ms=34567")
    fields = Fields(wire.of(INIT_PRODUCER_ID)[0].body)
    equal((sent.id[:4], fields.sized(), fields.take("i")), (b"app-", sent.id, 34567))


@with_both_clients
def test_batching(wire):
    rng = random.Random(1)
    words = [rng.randbytes(3).hex() for _ in range(50)]
    text = "".join(" ".join(rng.choices(words, k=200)) + "\n" for _ in range(20)).encode()
    for codec in CODECS:
        equal({batch.codec for batch in wire.batches(f"-Xcompression.type={codec}", text=text)}, {codec})
    for codec, name, *levels in [("gzip", "level", 2, 9), ("gzip", "gzip.level", 2, 9), ("lz4", "lz4.level", 1, 17),
                                 ("zstd", "zstd.level", 1, 19)]:
        fast, small = (sum(batch.size for batch in wire.batches(
            f"-Xcompression.type={codec}", f"-Xcompression.{name}={level}", text=text)) for level in levels)
        assert small < 0.95 * fast, (name, small, fast)
    assert 2500 < max(batch.size for batch in wire.batches("-Xbatch.size=3000", "-znone", text=lines(3000))) < 3100
    keyed = b"k:v\n" * 1000
    assert len(wire.batches("-K:", "-Xlinger.ms=0", text=keyed)) > len(
        wire.batches("-K:", "-Xlinger.ms=20000", text=keyed))
    spool(wire.root, "topics", "create", "wide", "-p12")
    for name, partition in ("consistent", 3), ("murmur2", 4):
        equal(wire.batches("-K:", f"-Xpartitioner={name}", topic="wide", text=b"a:1\n")[0].partition, partition)


@with_both_clients
def test_only_a_single_record_exceeds_max_request_size(wire):
    rng = random.Random(2)
    for n, (limit, how) in enumerate(itertools.product([1000, 20_000], [
            ["-znone"], ["-zlz4", "-Xbatch.size=500000"], ["-zsnappy", "--partitioner=rr"], ["--transaction"]])):
        sizes = [rng.randrange(1, limit // rng.choice([2, 20, 100])) for _ in range(200)]
        sizes[100] = 3 * limit
        records = [rng.randbytes(size).replace(b"\n", b" ") for size in sizes]
        topic = str(n) * 100
        spool(wire.root, "topics", "create", topic, "-p8")
        sent = wire.produce(f"-Xmax.request.size={limit}", *how, topic=topic, text=b"\n".join(records) + b"\n")
        equal((how, [[batch.count for batch in request.batches] for request in sent if request.size > limit]),
              (how, [[1]]))
        assert len(sent) < len(records)
        equal(sorted(spool(wire.root, "consume", topic).split(b"\n")[:-1]), sorted(records))


@with_both_clients
def test_retries(wire):
    wire.fault = faults.First(refuse, {faults.PRODUCE}, sys.maxsize)
    for retries in 0, 2:
        equal(len(wire.produce(f"-Xretries={retries}", "-Xacks=1", succeeds=False)), retries + 1)
    first, second = wire.produce("-Xretries=1", "-Xacks=1", "-Xretry.backoff.ms=700", succeeds=False)
    assert second.time - first.time > 0.5  # a busy machine only adds to it
    wire.produce("-Xdelivery.timeout.ms=500", succeeds=False)
    if wire.native:  # librdkafka has it from 2.3
        equal(len(wire.produce("-Xretries=1", "-Xretry.backoff.ms=300000", "-Xretry.backoff.max.ms=1",
                               succeeds=False)), 2)


@with_both_clients
def test_requests_in_flight(wire):
    followed = threading.Event()

    def look_ahead(request):
        if request.key == faults.PRODUCE and select.select([request.client], [], [], 0.02)[0]:
            followed.set()
        return request.forward()

    wire.fault = look_ahead
    spool(wire.root, "topics", "alter", "t", "--partitions=3")
    for most in 1, 5:
        wire.produce(f"-Xmax.in.flight={most}", "-Xbatch.size=2000", "-znone", "--partitioner=rr", text=lines(4000))
        equal(followed.is_set(), most > 1)


@with_both_clients
def test_reopening_a_closed_connection_is_no_retry(wire):
    with wire.start("produce", "t", "--report", "-Xretries=0") as producer:
        for _ in range(3):
            store(producer)
            connection = wire.produced()[-1].connection
            connection.shutdown(socket.SHUT_WR)
            # librdkafka watches an idle connection, and the native client looks before it writes.
            until(lambda connection=connection: wire.native or connection.fileno() < 0)
        wire.finish(producer)
    equal(spool(wire.root, "consume", "t"), b"x\n" * 3)
    if wire.native:  # a request that was written may have been stored
        wire.fault = faults.First(faults.drop_response, {faults.PRODUCE})
        equal(len(wire.produce("-Xretries=0", succeeds=False)), 1)


@with_both_clients
def test_idle_connections_and_old_metadata_are_replaced(wire):
    def reconnected():
        store(producer)
        time.sleep(1.5)  # librdkafka looks once a second
        return len({request.connection for request in wire.produced()}) > 1

    with wire.start("produce", "t", "--report", "-Xconnections.max.idle.ms=400") as producer:
        until(reconnected)
        wire.finish(producer)
    with wire.start("produce", "t", "--report", "--partitioner=rr", "-Xmetadata.max.age.ms=200") as producer:
        store(producer)
        spool(wire.root, "topics", "alter", "t", "--partitions=2")
        until(lambda: store(producer) == 1)
        wire.finish(producer)


@with_both_clients
def test_timeouts_end_a_silent_connection(wire):
    wire.produce()
    wire.fault = faults.First(stay_silent, {faults.FETCH})
    equal(wire.run("consume", "t", "-Xsocket.timeout.ms=1500"), b"x\n")
    assert len({request.client for request in wire.of(faults.FETCH)}) > 1
    wire.fault = faults.delay(2.5, {faults.API_VERSIONS})
    equal(wire.produce("-Xsocket.connection.setup.timeout.ms=1000", succeeds=False), [])


@with_both_clients
def test_fields_of_fetch_requests(wire):
    wire.produce()
    for committed, level in enumerate(["read_uncommitted", "read_committed"]):
        equal(wire.run("consume", "t", "-f", "-c1", "-Xfetch.max.wait.ms=33", "-Xfetch.min.bytes=7",
                       "-Xfetch.max.bytes=4000", "-Xmax.partition.fetch.bytes=3000", f"-Xisolation.level={level}"),
              b"x\n")
        equal(Fields(wire.of(faults.FETCH)[-1].body).take("4xiiib43xi"), (33, 7, 4000, committed, 3000))
    for policy, expected in ("earliest", b"x\n"), ("latest", b""):
        equal(wire.run("consume", "t", f"--offsets-file={wire.root}.{policy}", f"-Xauto.offset.reset={policy}"),
              expected)


if __name__ == "__main__":
    sys.exit(main(globals()))
