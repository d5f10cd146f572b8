#!/usr/bin/env python3
# ctest: slow
"""The choice of a client, and what the native client makes of everyday producer properties."""

import itertools
import json
import pathlib
import random
import re
import struct
import subprocess
import sys

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SPOOL, Server, equal, main, spool
from protocol_numbers import CODECS, END_TXN, INIT_PRODUCER_ID, REQUEST_TIMED_OUT
from proxied_broker import serve
from remote_commands import BY_LIBRDKAFKA, lines, run

EVERYDAY = ["-Xcompression.type=lz4", "-Xlinger.ms=5", "-Xbatch.size=65536", "-Xenable.idempotence=true",
            "-Xretries=10", "-Xacks=all", "-Xretry.backoff.ms=10", "-Xfetch.max.bytes=2000000",
            "-Xmax.partition.fetch.bytes=100000", "-Xisolation.level=read_committed"]


def client_for(address, role, *argv):
    status, _, err = run(address, *argv, "-v", stdin=b"x\n")
    assert status == 0, (argv, err)
    chosen = set(re.findall(role + r" with (?:the )?(native|librdkafka)", err.decode()))
    assert len(chosen) == 1, (argv, err)
    return chosen.pop()


def batches(directory, topic):
    """The size, codec, producer id and record count of each stored batch of records."""
    log, at, out = next(pathlib.Path(directory, f"{topic}-0").glob("*.log")).read_bytes(), 0, []
    while at < len(log):
        length, attributes, producer, count = struct.unpack_from(">8xi9xh20xq6xi", log, at)
        if not attributes & 32:
            out.append((length + 12, CODECS[attributes & 7], producer, count))
        at += length + 12
    return out


def test_everyday_options_do_not_change_the_client(root):
    address, text = f"127.0.0.1:{Server(root).port}", pathlib.Path(root, "input")
    text.write_bytes(lines(3))
    for how in (EVERYDAY, ["--report"], ["--transaction"], ["--linger", "1s"], ["--acks", "1"], ["-Xclient.rack=a"],
                ["-Xenable.idempotence=false"], [text, "--resume", f"{root}/state", *EVERYDAY]):
        equal((how, client_for(address, "sending", "produce", "t", *how)), (how, "native"))
    for how in EVERYDAY, ["-Xacks=0"]:
        equal((how, client_for(address, "fetching", "consume", "t", *how)), (how, "native"))
    for how in BY_LIBRDKAFKA, ["--acks", "0"]:
        equal((how, client_for(address, "sending", "produce", "t", *how)), (how, "librdkafka"))
    equal(client_for(address, "fetching", "consume", "t", "-Xclient.rack=a"), "librdkafka")


def test_an_invalid_value_is_reported_whatever_its_role(root):
    address = f"127.0.0.1:{Server(root).port}"
    spool(root, "produce", "t", input=lines(1))
    for command, wrong in itertools.product(["produce", "consume"], [
            "linger.ms=soon", "fetch.min.bytes=-1", "compression.type=rar", "enable.idempotence=maybe", "lingre.ms=1"]):
        status, _, err = run(address, command, "t", "-X", wrong, stdin=b"x\n")
        assert status == 2 and wrong.split("=")[0].encode() in err, (command, wrong, err)
    status, _, err = run(address, "produce", "t", "-Xbatch.size=1MB", "-Xclient.id=1st", "-Xlinger.ms=0.5", stdin=b"x")
    equal((status, re.findall(rb"property (.*) counts as (\d+)", err)), (0, [(b"batch.size=1MB", b"1")]))


def test_properties_shape_the_stored_batches(root):
    address, text = f"127.0.0.1:{Server(root).port}", lines(20_000)

    def stored(topic, *how):
        equal(run(address, "produce", topic, *how, stdin=text)[::2], (0, b""))
        equal(spool(root, "consume", topic), text)
        return batches(root, topic)

    for codec, more in itertools.product(CODECS, [[], ["--transaction"]]):
        got = stored(codec + "".join(more), f"-Xcompression.type={codec.upper()}", "-Xcompression.level=12", *more)
        equal({batch[1] for batch in got}, {codec})
    equal({batch[1] for batch in stored("option", "-Xcompression.type=gzip", "-z", "lz4")}, {"lz4"})
    for more in [], ["--transaction"]:
        assert max(stored("small" + "".join(more), "-Xbatch.size=2000", "-z", "none", *more))[0] < 2100
    for n, how in enumerate(["-Xenable.idempotence=false", "-Xacks=1", "-Xretries=0"]):
        equal({batch[2] for batch in stored(f"plain{n}", how)}, {-1})
    assert stored("idempotent")[0][2] >= 0


def test_a_transaction_overrides_weaker_properties_with_a_warning(root):
    address = f"127.0.0.1:{Server(root).port}"
    status, _, err = run(address, "produce", "t", "--transaction", "-Xacks=1", "-Xretries=0", "-Xpartitioner=fnv1a",
                         stdin=lines(3))
    equal((status, sorted(re.findall(rb"ignoring property (\w+)", err))), (0, [b"acks", b"partitioner", b"retries"]))
    equal(spool(root, "consume", "t"), lines(3))


def test_retries_are_counted(root):
    proxy, _ = serve(root)

    def attempt(topic, error, times, retries):
        proxy.fault = faults.First(lambda request: faults.refuse_produce(request, error), {faults.PRODUCE}, times)
        status, _, err = run(proxy.address, "produce", topic, f"-Xretries={retries}", stdin=lines(3))
        equal(spool(root, "consume", topic), lines(3) if status == 0 else b"")
        assert status == 0 or b"retries=%d" % retries in err, err
        return status == 0

    equal([attempt(f"t{n}", REQUEST_TIMED_OUT, 2, n) for n in range(3)], [False, False, True])
    assert attempt("moved", faults.NOT_LEADER_OR_FOLLOWER, 2, 0)


def test_reports_are_in_input_order_and_name_the_stored_offsets(root):
    address = f"127.0.0.1:{Server(root).port}"
    for seed, how in enumerate([[], ["--acks", "1"], ["-Xlinger.ms=0", "-Xbatch.size=3000"]]):
        rng, topic = random.Random(seed), f"t{seed}"
        spool(root, "topics", "create", topic, "-p", "5", "-c",
              "message.timestamp.type=" + ("LogAppendTime" if seed else "CreateTime"))
        # One partition gets a single record, whose batch never fills.
        text = "".join(json.dumps({"partition": rng.randrange(4) if n != 3 else 4, "key": f"k{n}", "value": str(n),
                                   "headers": {"h": str(-n)}}) + "\n" for n in range(5000)).encode()
        form = "%s %p %o %k %h %T\n"
        status, out, err = run(address, "produce", topic, "-J", f"--report={form}", *how, stdin=text)
        assert status == 0, err
        stored = spool(root, "consume", topic, "-F", form).splitlines()
        equal(out.splitlines(), sorted(stored, key=lambda line: int(line.split()[0])))
    status, out, _ = run(address, "produce", "lines", "--report", stdin=lines(50_000))
    equal((status, out), (0, b"".join(b"0 %d\n" % n for n in range(50_000))))


def test_a_report_does_not_wait_for_more_input(root):
    address = f"127.0.0.1:{Server(root).port}"
    with subprocess.Popen([SPOOL, "produce", "t", "-b", address, "--report", "-Xlinger.ms=900000"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as producer:
        for n in range(3):
            producer.stdin.write(b"x\n")
            equal(producer.stdout.readline(), b"0 %d\n" % n)


def test_a_transaction_survives_lost_responses_and_refused_sizes(root):
    proxy, _ = serve(root)
    rng = random.Random(0)
    text = b"".join(rng.randbytes(50).hex().encode() + b"\n" for _ in range(20_000))
    for key in faults.PRODUCE, INIT_PRODUCER_ID, END_TXN:
        proxy.fault = faults.First(faults.drop_response, {key})
        equal(run(proxy.address, "produce", f"t{key}", "--transaction", stdin=text)[0], 0)
        equal(spool(root, "consume", f"t{key}"), text)
    # By then the link is known, and the held batches are sent as they are.
    requests, message_too_large = itertools.count(), 10
    proxy.fault = lambda request: (faults.refuse_produce(request, message_too_large) if request.key == faults.PRODUCE
                                   and len(request.body) > 100_000 and next(requests) >= 0 else request.forward())
    equal(run(proxy.address, "produce", "halved", "--transaction", stdin=text)[0], 0)
    equal(spool(root, "consume", "halved"), text)
    assert next(requests) > 0


def test_a_checkpoint_overrides_acks(root):
    address, text = f"127.0.0.1:{Server(root).port}", pathlib.Path(root, "input")
    text.write_bytes(lines(100))
    for acks in "0", "1":
        status, _, err = run(address, "produce", f"t{acks}", text, "--resume", f"{root}/state{acks}",
                             "--at-least-once", f"-Xacks={acks}")
        assert status == 0 and b"ignoring property acks" in err, err
        equal(spool(root, "consume", f"t{acks}"), lines(100))


def test_commits_are_not_counted_on_a_broker_that_keeps_the_first_timeout(root):
    proxy, _ = serve(root + "/hub")
    first = []

    def keep_timeout(request):
        if found := request.key == INIT_PRODUCER_ID and re.search(rb"spool-[\w-]{22}-t", request.frame):
            first.append(request.frame[found.end():found.end() + 4])
            request.frame = request.frame[:found.end()] + first[0] + request.frame[found.end() + 4:]
        return request.forward()

    proxy.fault = keep_timeout
    text, state = pathlib.Path(root, "input"), pathlib.Path(root, "state")
    load = ["produce", "t", text, "--resume", state]
    for count in 2, 2, 4, 4, 6:
        text.write_bytes(lines(count))
        outdated = state.read_bytes() if count == 6 else None
        equal(run(proxy.address, *load)[::2], (0, b""))
    assert len(set(first)) > 1
    state.write_bytes(outdated)
    status, _, err = run(proxy.address, *load)
    assert status == 4 and b"later run" in err, err
    equal(spool(root + "/hub", "consume", "t"), lines(6))


if __name__ == "__main__":
    sys.exit(main(globals()))
