#!/usr/bin/env python3
# ctest: threads
"""What a cluster refuses: a record, a batch size, a codec, or transactions."""

import base64
import json
import pathlib
import random
import struct
import sys
import time

import search_path  # noqa: F401
from cluster_faults import faults, serve
from cluster_reading import BY_LIBRDKAFKA, lines, run
from serve import Server, equal, main, spool

ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
TOPIC_AUTHORIZATION_FAILED, UNSUPPORTED_FOR_MESSAGE_FORMAT = 29, 43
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

        status, _, err = run(address, "produce", plain, "-J", text)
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


def test_the_broker_judges_sizes_that_may_not_be_described(root):
    hub = f"{root}/hub"
    spool(hub, "topics", "create", "low", "-c", "max.message.bytes=5000")
    spool(hub, "topics", "create", "high", "-c", "max.message.bytes=9000000")
    address = broker(root, "--producer --topic low,high", "--operation all --transactional-id t "
                     "--resource-pattern-type prefixed")
    rng = random.Random(0)
    for topic, sizes in ("low", [60] * 5000), ("high", [10, 2_000_000, 10]):
        text = b"".join(base64.b64encode(rng.randbytes(size)) + b"\n" for size in sizes)
        equal(run(address, "produce", topic, stdin=text)[0], 0)
        equal(spool(hub, "consume", topic), text)
    pathlib.Path(root, "short").write_bytes(short := lines(20_000))
    equal(run(address, "produce", "low", f"{root}/short", "--resume", f"{root}/state", *BY_LIBRDKAFKA,
              "-X", "transactional.id=t", "-z", "none")[0], 0)
    equal(spool(hub, "consume", "low", "-n", "20000"), short)
    equal(run(address, "produce", "low", "--transaction", "-X", "transactional.id=t", stdin=short)[0], 0)
    equal(spool(hub, "consume", "low", "-n", "40000"), short * 2)
    status, _, err = run(address, "produce", "low", stdin=text)
    assert status == 5 and b"record 2: low-0" in err and b"MESSAGE_TOO_LARGE" in err, err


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


def test_a_transaction_leaves_a_refused_codec(root):
    proxy, _ = serve(root)
    proxy.fault = lambda request: (faults.refuse_produce(request, UNSUPPORTED_FOR_MESSAGE_FORMAT)
                                   if ZSTD_MAGIC in request.body else request.forward())
    equal(run(proxy.address, "produce", "t", "--transaction", stdin=lines(1000))[::2], (0, b""))
    equal(run(proxy.address, "consume", "t", "-g", "g", "--to", "copy")[0], 0)
    equal(spool(root, "consume", "copy"), lines(1000))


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
