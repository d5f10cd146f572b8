#!/usr/bin/env python3
# ctest: threads slow
"""What a cluster refuses: a record, a batch size, a codec, or transactions."""

import base64
import itertools
import json
import os
import pathlib
import random
import re
import struct
import sys
import threading
import time
from unittest import mock

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, Server, equal, main, spool
from proxied_broker import serve
from remote_commands import BY_LIBRDKAFKA, lines, run

GZIP_MAGIC = b"\x1f\x8b\x08\0"
REQUEST_TIMED_OUT, MESSAGE_TOO_LARGE, TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_FOR_MESSAGE_FORMAT = 7, 10, 29, 43
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def broker(root, *acls):
    """A broker on ROOT/hub that allows only `acls`, if there are any."""
    for acl in acls:
        spool(f"{root}/hub", "serve", "acls", "create", "--allow-principal", "ANONYMOUS", *acl.split())
    return f"127.0.0.1:{Server(f'{root}/hub', *(['-c', AUTHORIZER] if acls else [])).port}"


def with_wrong_clocks(rng, count, wrong):
    """JSON records; a broker refuses the timestamps of those whose numbers are `wrong`."""
    now = int(time.time() * 1000)
    return b"".join(json.dumps({"key": str(rng.random()), "value": str(n),
                                "timestamp": now + (86_400_000 if n in wrong else 0)}).encode() + b"\n"
                    for n in range(count))


def numbers(directory, topic):
    return sorted(int(line) for line in spool(directory, "consume", topic).split())


def test_a_refused_record_is_named_and_loses_no_other(root):
    address, hub = broker(root), f"{root}/hub"
    for seed, client in enumerate([[], [], BY_LIBRDKAFKA]):
        rng = random.Random(seed)
        count = rng.randrange(100, 3000)
        wrong = sorted(rng.sample(range(count), 3))
        good = [n for n in range(count) if n not in wrong]
        text = pathlib.Path(root, f"input{seed}")
        text.write_bytes(with_wrong_clocks(rng, count, wrong))
        source, plain, loaded, copied = (f"{name}{seed}" for name in ("source", "plain", "loaded", "copied"))
        spool(hub, "topics", "create", plain)
        spool(hub, "topics", "create", loaded, copied, "-p", str(1 + 2 * seed))
        spool(root, "produce", source, "-J", text)

        status, _, err = run(address, "produce", plain, "-J", text, *client)
        assert status == 5 and b"record %d: " % (wrong[0] + 1) in err, err
        equal(numbers(hub, plain), list(range(wrong[0])))

        load = ["produce", loaded, "-J", text, "--resume", f"{root}/{loaded}.state", *client]
        status, _, err = run(address, *load)
        assert status == 5 and b"line %d: " % (wrong[0] + 1) in err, err
        equal(numbers(hub, loaded), list(range(wrong[0])))
        equal(run(address, *load, "--on-bad", "skip")[0], 0)
        equal(numbers(hub, loaded), good)

        copy = ["replay", source, "--speed", "max", "--to-topic", copied, "--to-bootstrap-server", address,
                "--resume", f"{root}/{copied}.state", *client]
        spool(root, *copy, status=5)
        equal(numbers(hub, copied), list(range(wrong[0])))
        spool(root, *copy, "--dead-letter", f"dead{seed}")
        equal(numbers(hub, copied), good)
        letters = spool(root, "consume", f"dead{seed}", "-F", "%s %h\n").splitlines()
        for letter, n in zip(letters, wrong, strict=True):
            assert letter.startswith(b"%d " % n) and b"spool.dlq.offset=%d," % n in letter, letter


@mock.patch.dict(os.environ, SPOOL_NATIVE_CLIENT="off")
def test_librdkafka_alone_gets_a_job_past_refused_records(root):
    address, hub, text, wrong = broker(root), f"{root}/hub", pathlib.Path(root, "input"), [203, 411]
    text.write_bytes(with_wrong_clocks(random.Random(0), 600, wrong))
    good = [n for n in range(600) if n not in wrong]
    spool(hub, "topics", "create", "loaded", "copied", "-p", "2")
    load = ["produce", "loaded", "-J", text, "--resume", f"{root}/load"]
    status, _, err = run(address, *load)
    assert status == 5 and b"line 204: " in err, err
    equal(numbers(hub, "loaded"), good[:203])
    equal(run(address, *load, "--on-bad", "skip")[0], 0)
    equal(numbers(hub, "loaded"), good)
    spool(root, "produce", "source", "-J", text)
    spool(root, "replay", "source", "--speed", "max", "--to-topic", "copied", "--to-bootstrap-server", address,
          "--resume", f"{root}/copy", "--dead-letter", "dead")
    equal((numbers(hub, "copied"), numbers(root, "dead")), (good, wrong))


@mock.patch.dict(os.environ, SPOOL_NATIVE_CLIENT="off")
def test_librdkafka_alone_adapts_a_job_to_the_codec_and_sizes(root):
    proxy, _ = serve(root)
    proxy.fault = lambda request: (
        faults.refuse_produce(request, UNSUPPORTED_FOR_MESSAGE_FORMAT) if GZIP_MAGIC in request.body else
        request.forward())
    pathlib.Path(root, "small").write_bytes(lines(5000))
    status, _, err = run(proxy.address, "produce", "plain", f"{root}/small", "--resume", f"{root}/plain")
    assert status == 0 and spool(root, "consume", "plain") == lines(5000), err
    proxy.fault = lambda request: (
        faults.refuse_produce(request, MESSAGE_TOO_LARGE) if len(request.body) > 9000 else request.forward())
    text, good = pathlib.Path(root, "input"), lines(5000) + b"b" * 2_000_000 + b"\n"
    text.write_bytes(good + base64.b64encode(random.Random(0).randbytes(20_000)) + b"\nlast\n")
    status, _, err = run(proxy.address, "produce", "t", text, "--resume", f"{root}/state", "--on-bad", "skip")
    assert status == 0 and spool(root, "consume", "t") == good + b"last\n", err


def test_the_advice_for_a_refused_result_of_a_pipe_works(root):
    """The user may not read the topic's limit, so only the broker finds the large result."""
    hub, text = f"{root}/hub", pathlib.Path(root, "input")
    spool(hub, "topics", "create", "t")
    address = broker(root, "--operation write --topic *", "--operation write --transactional-id *")
    text.write_bytes(lines(5) + base64.b64encode(random.Random(0).randbytes(1_500_000)) + b"\n" + lines(5, 8))
    load = ["produce", "t", text, "--resume", f"{root}/state", "--pipe", "cat"]
    status, _, err = run(address, *load)
    assert status == 5 and b"--on-bad skip" in err and b"same command again" not in err, err
    equal(run(address, *load, "--on-bad", "skip")[0], 0)
    equal(spool(hub, "consume", "t"), lines(8))


def test_a_refused_result_is_stored_once_the_topic_accepts_it(root):
    hub, text, count = f"{root}/hub", pathlib.Path(root, "input"), 200_000
    proxy, _ = serve(hub)
    text.write_bytes(with_wrong_clocks(random.Random(0), count, [count - 1]))
    load = ["produce", "t", "-J", text, "--resume", f"{root}/state", "--pipe", "cat"]
    equal(run(proxy.address, *load)[0], 5)
    status, _, err = run(proxy.address, *load)
    assert status == 5 and b"message.timestamp.after.max.ms" in err, err
    equal(spool(hub, "consume", "t"), b"")
    spool(hub, "topics", "alter", "t", "-c", "message.timestamp.after.max.ms=100000000")
    equal(run(proxy.address, *load)[0], 0)
    assert numbers(hub, "t") == list(range(count))


def test_skipping_refused_records_does_not_resend_the_first_ones_each_time(root):
    hub, text, wrong = f"{root}/hub", pathlib.Path(root, "input"), range(5, 100, 10)
    proxy, _ = serve(hub)
    text.write_bytes(with_wrong_clocks(random.Random(0), 100, wrong).replace(b'"0"', b'"00000000"'))
    for topic, how in ("skipped", ["--on-bad", "skip"]), ("lettered", ["--dead-letter", "dead"]):
        status, _, err = run(proxy.address, "produce", topic, "-J", text, "--resume", f"{root}/{topic}.state", *how)
        assert status == 0, err
        equal(numbers(hub, topic), [n for n in range(100) if n not in wrong])
        # Once in the transaction that the first refusal aborted, and once for good.
        equal(spool(hub, "consume", topic, "--isolation-level", "read_uncommitted").split().count(b"00000000"), 2)
    equal(len(spool(hub, "consume", "dead", "-F", r"\n")), len(wrong))


def test_every_refused_record_is_counted_in_whatever_order_it_is_refused(root):
    address, hub, text, wrong = broker(root), f"{root}/hub", pathlib.Path(root, "input"), range(2, 14)
    text.write_bytes(with_wrong_clocks(random.Random(0), 30, wrong))
    for topic, how in ("skipped", ["--on-bad", "skip"]), ("dead_lettered", ["--dead-letter", "dead"]):
        spool(hub, "topics", "create", topic, "-p", "3")
        status, _, err = run(address, "produce", topic, "-J", text, "--resume", f"{root}/{topic}", "--summary", *how)
        summary = json.loads(err.splitlines()[-1])
        equal((status, summary[topic], summary["written"], len(numbers(hub, topic))), (0, 12, 18, 18))


def test_the_broker_judges_sizes_that_may_not_be_described(root):
    hub = f"{root}/hub"
    spool(hub, "topics", "create", "low", "-c", "max.message.bytes=5000")
    spool(hub, "topics", "create", "high", "-c", "max.message.bytes=9000000")
    address = broker(root, "--producer --topic low,high", "--operation all --transactional-id t "
                     "--resource-pattern-type prefixed")
    rng = random.Random(0)
    for (topic, sizes), client in itertools.product([("low", [60] * 5000), ("high", [10, 2_000_000, 10])],
                                                    [[], BY_LIBRDKAFKA]):
        before = spool(hub, "consume", topic)
        text = b"".join(base64.b64encode(rng.randbytes(size)) + b"\n" for size in sizes)
        equal(run(address, "produce", topic, *client, stdin=text)[::2], (0, b""))
        equal(spool(hub, "consume", topic), before + text)
    pathlib.Path(root, "short").write_bytes(short := lines(20_000))
    equal(run(address, "produce", "low", f"{root}/short", "--resume", f"{root}/state", *BY_LIBRDKAFKA,
              "-X", "transactional.id=t", "-z", "none")[0], 0)
    equal(spool(hub, "consume", "low", "-n", "20000"), short)
    equal(run(address, "produce", "low", "--transaction", "-X", "transactional.id=t", stdin=short)[0], 0)
    equal(spool(hub, "consume", "low", "-n", "40000"), short * 2)
    for client in [], BY_LIBRDKAFKA:
        status, _, err = run(address, "produce", "low", *client, stdin=text)
        assert status == 5 and b"record 2: low-0" in err and b"MESSAGE_TOO_LARGE" in err, err


def test_a_record_is_judged_after_compression(root):
    address, text = broker(root), pathlib.Path(root, "input")
    text.write_bytes(b"a\n" + b"b" * 3_000_000 + b"\nc\n")
    for n, how in enumerate([[], BY_LIBRDKAFKA, ["--transaction"], [*BY_LIBRDKAFKA, "--transaction"],
                             [*BY_LIBRDKAFKA, "--resume", f"{root}/state"]]):
        status, _, err = run(address, "produce", f"t{n}", text, *how)
        assert status == 0, (how, err)
        equal(spool(f"{root}/hub", "consume", f"t{n}"), text.read_bytes())


def test_refusals_leave_a_prefix_in_each_partition(root):
    """Whatever is refused while batches are in flight, no record is skipped, repeated or reordered."""
    hub, seeds = f"{root}/hub", range(int(os.environ.get("SPOOL_REFUSAL_SEEDS", "10")))
    spool(hub, "topics", "create", *(f"t{seed}" for seed in seeds), "-p", "3", "-c", "max.message.bytes=9000")
    address = broker(root, "--producer --topic t --resource-pattern-type prefixed")
    for seed in seeds:
        rng = random.Random(seed)
        count, now = rng.randrange(1000, 6000), int(time.time() * 1000)
        places = [rng.randrange(3) for _ in range(count)]
        wide = rng.randrange(count)  # from here on, batches are too large
        guilty = rng.randrange(count) if seed % 2 else count
        values = [f"{n}.{rng.randbytes(12_000 if n == guilty else 100 * (n > wide)).hex()}" for n in range(count)]
        text = "".join(json.dumps({"partition": p, "key": f"k{n}", "value": values[n], "headers": {"h": str(n)},
                                   "timestamp": now - n}) + "\n" for n, p in enumerate(places)).encode()
        how = [[], ["--report", *BY_LIBRDKAFKA, "-Xbatch.num.messages=200"],
               [*BY_LIBRDKAFKA, "-Xbatch.num.messages=120", "-Xlinger.ms=0"], ["--report", "-Xlinger.ms=0"],
               ["--acks", "1"]][seed % 5]
        status, out, err = run(address, "produce", f"t{seed}", "-J", "--summary", *how, stdin=text)
        assert status == 0 if guilty == count else status == 5 and b"record %d: " % (guilty + 1) in err, (seed, err)
        stored = 0
        for partition in range(3):
            own = [n for n in range(count) if places[n] == partition]
            got = spool(hub, "consume", f"t{seed}", "-p", str(partition), "-F", "%k %h %T %s\n").decode().splitlines()
            assert got == [f"k{n} h={n} {now - n} {values[n]}" for n in own[:len(got)]], (seed, partition)
            assert len(got) >= sum(n < guilty for n in own), (seed, partition)
            stored += len(got)
        equal(json.loads(err.splitlines()[-1])["written"], stored)
        equal(out.count(b"\n"), guilty if "--report" in how else 0)


def test_a_batch_whose_response_is_cut_off_is_not_sent_again(root):
    """Partition 0 is refused while 1 is stored but unanswered, and the request for 2 is half written."""
    proxy, _ = serve(root)
    spool(root, "topics", "create", "t", "-p", "3")
    requests, ended = itertools.count(), threading.Event()

    def fault(request):
        # librdkafka may also begin with partition 2, whose lone record must not be the refused one.
        turn = next(requests) if request.key == faults.PRODUCE and len(request.body) < 400_000 else None
        response = faults.refuse_produce(request, MESSAGE_TOO_LARGE) if turn == 0 else request.forward()
        if turn == 1:
            ended.wait(3 * SLOW)  # the delay of the response
        return response
    proxy.fault = fault
    text = "".join(json.dumps({"partition": n // 2, "value": str(n) + " " * (400_000 if n > 3 else 0)}) + "\n"
                   for n in range(6))
    status, _, err = run(proxy.address, "produce", "t", "-J", "-z", "none", "-Xsocket.send.buffer.bytes=4096",
                         *BY_LIBRDKAFKA, stdin=text.encode())
    ended.set()
    got = numbers(root, "t")
    equal(got, sorted(set(got)))
    assert got == list(range(6)) if status == 0 else b"was not sent again" in err, (got, err)


def test_an_overtaken_batch_is_not_sent_again(root):
    address, text = broker(root), with_wrong_clocks(random.Random(0), 5000, [2000])
    status, _, err = run(address, "produce", "t", "-J", "--acks", "1", "-Xbatch.num.messages=30", *BY_LIBRDKAFKA,
                         stdin=text)
    got = [int(line) for line in spool(f"{root}/hub", "consume", "t").split()]
    equal((status, got), (5, sorted(set(got))))
    assert b"later records were stored" in err if got[-1] > 2000 else got == list(range(2000)), err


def test_a_batch_is_not_sent_again_after_a_broker_forgot_the_producer(root):
    """Such a broker accepts any sequence number, so the batch after a refused one can be stored."""
    proxy, _ = serve(root)

    def attempt(topic, how, answer):
        requests, refused, overtaken = itertools.count(), [], threading.Event()

        def fault(request):
            if request.key != faults.PRODUCE:
                return request.forward()
            first = int(re.search(rb"<(\d+)>", request.body)[1])
            if next(requests) == 3:
                refused.append(first)
                return faults.refuse_produce(request, MESSAGE_TOO_LARGE)
            if first in refused:
                refused.append(first)  # sent again
            if len(refused) == 1:
                overtaken.set()
                return faults.drop_request(request) if answer is None else faults.refuse_produce(request, answer)
            return request.forward()
        proxy.fault = fault
        text = b"".join(b"<%d>%s\n" % (n, b"x" * 400) for n in range(40))
        status, _, err = run(proxy.address, "produce", topic, "-z", "none", "-Xbatch.size=1000", *how, stdin=text)
        if overtaken.is_set():
            assert status == 5 and b"was not sent again" in err, (how, answer, status, err)
            equal(spool(root, "consume", topic).splitlines(), text.splitlines()[:refused[0]])
        return overtaken.is_set()
    for n, (how, answer) in enumerate([([], 0), (["-k", "key"], 0), ([], None), ([], REQUEST_TIMED_OUT)]):
        # On a busy machine the next batch may not be in flight yet.
        assert any(attempt(f"t{n}.{turn}", BY_LIBRDKAFKA + how, answer) for turn in range(10)), n


def test_a_broker_without_zstd_gets_gzip(root):
    def before_kafka_2_1(request):
        response = bytearray(request.forward())
        if request.key == faults.API_VERSIONS and request.version == 0:
            assert struct.unpack_from(">h", response, 10)[0] == faults.PRODUCE
            struct.pack_into(">h", response, 14, 6)
        return bytes(response)
    proxy, _ = serve(root)
    proxy.fault = before_kafka_2_1
    equal(run(proxy.address, "produce", "t", stdin=lines(1000))[0], 0)
    equal(spool(root, "consume", "t"), lines(1000))
    segment = next(pathlib.Path(root, "t-0").glob("*.log")).read_bytes()
    equal(segment[22] & 7, 1)


def test_transactions_by_prefix_or_not_at_all(root):
    hub, text = f"{root}/hub", pathlib.Path(root, "input")
    topics = [f"{name}{n}" for name in ("least", "prefix") for n in range(2)]
    spool(hub, "topics", "create", *topics)
    address = broker(root, "--producer --topic " + ",".join(topics),
                     "--operation all --transactional-id shop. --resource-pattern-type prefixed")
    for n, client in enumerate([[], BY_LIBRDKAFKA]):
        for topic, how in (f"least{n}", ["--at-least-once"]), (f"prefix{n}", ["-X", "transactional.id=shop.a"]):
            load = ["produce", topic, text, "--resume", f"{root}/{topic}.state", *client]
            text.write_bytes(lines(5))
            status, _, err = run(address, *load)
            assert status == 1 and b"--at-least-once" in err and b"transactional.id" in err, err
            for count in 5, 9, 9:
                text.write_bytes(lines(count))
                status, _, err = run(address, *load, *how)
                assert status == 0, err
                equal(spool(hub, "consume", topic), lines(count))
            text.write_bytes(lines(12))
            equal(run(address, *load, "-X", "transactional.id=shop.a")[0], 0)
            equal(spool(hub, "consume", topic), lines(12))


def test_a_copy_at_least_once_needs_no_transactions(root):
    hub = f"{root}/hub"
    spool(hub, "topics", "create", "t")
    copy = ["replay", "t", "--speed", "max", "--to-bootstrap-server", broker(root, "--producer --topic t"),
            "--resume", f"{root}/state"]
    for rounds in 1, 2:
        spool(root, "produce", "t", input=lines(5))
        spool(root, *copy, status=1)
        spool(root, *copy, "--at-least-once")
        equal(spool(hub, "consume", "t"), lines(5) * rounds)


def test_every_writer_leaves_a_refused_codec(root):
    proxy, _ = serve(root)
    proxy.fault = lambda request: (faults.refuse_produce(request, UNSUPPORTED_FOR_MESSAGE_FORMAT)
                                   if GZIP_MAGIC in request.body else request.forward())
    ways = [[], ["--transaction"], ["--report"], ["--acks", "1"], BY_LIBRDKAFKA, ["--transaction", *BY_LIBRDKAFKA]]
    for how in ways:
        status, _, err = run(proxy.address, "produce", "t", "--summary", *how, stdin=lines(1000))
        assert status == 0 and json.loads(err)["written"] == 1000, (how, err)
    equal(run(proxy.address, "consume", "t", "-g", "g", "--to", "copy")[0], 0)
    equal(spool(root, "consume", "copy"), lines(1000) * len(ways))
    status, _, err = run(proxy.address, "produce", "t", "-z", "gzip", *BY_LIBRDKAFKA, stdin=lines(1000))
    assert status != 0 and b"compression" in err, err


def test_dead_letters_of_a_failed_transaction_are_not_counted(root):
    hub, text = f"{root}/hub", pathlib.Path(root, "input")
    proxy, _ = serve(hub)
    proxy.fault = lambda request: (faults.refuse_produce(request, TOPIC_AUTHORIZATION_FAILED)
                                   if request.key == faults.PRODUCE else request.forward())
    text.write_text("no key\n")
    status, _, err = run(proxy.address, "produce", "t", text, "-K:", "--dead-letter", "dead", "--summary",
                         "--resume", f"{root}/state")
    summary = json.loads(err.splitlines()[-1])
    equal((status, summary["dead_lettered"], summary["pending"]), (1, 0, 1))


if __name__ == "__main__":
    sys.exit(main(globals()))
