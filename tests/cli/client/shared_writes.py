#!/usr/bin/env python3
# ctest: threads sample slow
"""What the writing commands leave on a cluster that others share: codecs, topics and transactions."""

import base64
import os
import pathlib
import random
import re
import shlex
import signal
import struct
import subprocess
import threading

import search_path  # noqa: F401

import fault_proxy as faults
from harness import PATIENCE, SPOOL, Server, equal, eventually, main, on_terminal, spool

CREATE_TOPICS, INIT_PRODUCER_ID, POLICY_VIOLATION = 19, 22, 44
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
SMALL = b"paid " * 100 + b"\n"
WRITERS = ["produce {t} input", "produce {t} input --transaction", "produce {t} input --resume {t}.state",
           "produce {t} input --resume {t}.state --transaction --complete",
           "produce {t} input --resume {t}.state --at-least-once", "produce {t} input --resume {t}.state --pipe cat",
           "replay in --speed max --to-topic {t}", "replay in --speed max --to-topic {t} --resume {t}.state",
           "consume in -g {t} --to {t}"]


def run(root, address, words, status=0, client="auto"):
    """Returns stderr."""
    done = subprocess.run([SPOOL, *shlex.split(words), "-b", address], cwd=root, capture_output=True, text=True,
                          env=os.environ | {"SPOOL_NATIVE_CLIENT": client}, check=False)
    assert done.returncode == status, (client, done)
    return done.stderr


def behind_proxy(log):
    proxy = faults.FaultProxy()
    proxy.broker_port = Server(log, "--advertise", proxy.address).port
    return proxy


def put_input(root, text):
    pathlib.Path(root, "input").write_bytes(text)
    spool(root + "/log", "produce", "in", "-z", "zstd", input=text)
    return root + "/log"


def only_for_zstd(copies):
    """Its repeats are beyond gzip's window of 32 KiB."""
    return base64.b64encode(random.Random(0).randbytes(30_000)) * copies + b"\n"


def codecs(log, topic):
    return spool(log, "consume", topic, "-F", "%a{compression} ").decode().split()


def each_writer(root, text):
    log = put_input(root, text)
    address = Server(log).address
    for client in "auto", "minimal", "off":
        for n, words in enumerate(WRITERS):
            topic = f"{client}{n}"
            spool(log, "topics", "create", topic, "-c", "max.message.bytes=100000")
            said = run(root, address, words.format(t=topic) + " -q", client=client)
            eventually(topic, lambda topic=topic: spool(log, "consume", topic) == text)
            yield client, words, said, codecs(log, topic)


def test_every_writer_uses_gzip_also_for_a_large_record(root):
    for client, words, said, used in each_writer(root, SMALL + b"large " * 400_000 + b"\n" + SMALL):
        equal((client, words, "zstd" in said, used), (client, words, False, ["gzip"] * 3))


def test_only_a_record_that_needs_zstd_gets_it(root):
    for client, words, said, used in each_writer(root, SMALL + only_for_zstd(8) * 2 + SMALL):
        equal((client, words, said.count("only with zstd"), used[1:3]), (client, words, 1, ["zstd"] * 2))
        in_librdkafka_transaction = "consume" in words or (client != "auto" and re.search("resume|transaction", words))
        assert in_librdkafka_transaction or used[::3] == ["gzip"] * 2, (client, words, used)


def test_a_stage_returns_to_gzip(root):
    log = put_input(root, only_for_zstd(8))
    spool(log, "topics", "create", "out", "-c", "max.message.bytes=100000")
    Server.running.append(subprocess.Popen(
        [SPOOL, "consume", "in", "-g", "g", "--to", "out", "-f", "-b", Server(log).address], stderr=subprocess.DEVNULL))
    eventually("the large record", lambda: codecs(log, "out"))
    spool(log, "produce", "in", input=SMALL)
    equal(eventually("the small record", lambda: codecs(log, "out")[1:]), ["gzip"])


def test_a_hidden_limit_and_a_chosen_codec(root):
    log = put_input(root, only_for_zstd(50))
    spool(log, "topics", "create", "t")
    spool(log, "serve", "acls", "create", "--allow-principal", "ANONYMOUS", "--operation", "write", "--topic", "t")
    address = Server(log, "-c", AUTHORIZER).address
    for client in "auto", "off":
        assert "only with zstd" in run(root, address, "produce t input", client=client)
        run(root, address, "produce t input -z gzip", status=5, client=client)
        equal(run(root, address, "produce t input -q -X compression.type=zstd", client=client), "")
    equal(codecs(log, "t"), ["zstd"] * 4)


def test_new_topics_are_reported_or_forbidden(root):
    log = put_input(root, SMALL)
    address = Server(log, "-c", "auto.create.topics.enable=false").address
    pathlib.Path(root, "config").write_text("allow.auto.create.topics=false\n")
    for n, words in enumerate(["produce {t} input", "replay in --speed max --to-topic {t}",
                               "consume in -g {t} --to {t}",
                               "consume in -g {t} --exec true --dead-letter {t}", "produce t0 input --dead-letter {t}",
                               "replay in --speed max --to-topic t0 --dead-letter {t}"]):
        command = words.format(t=f"t{n}") + " -q"
        assert f"topics create t{n}" in run(root, address, command + " -X allow.auto.create.topics=false", status=3)
        assert f"created topic 't{n}', although" in run(root, address, command + " --command-config config")
        equal(run(root, address, command + " -X allow.auto.create.topics=false"), "")
    equal(run(root, address, "produce asked input --partitions 2"), "")
    _, shown = on_terminal(root, "produce", "shown", "--value", "x", "--partitions", "3",
                           "--config-topic", "retention.ms=9000000", "-b", address)
    assert re.search(r"created topic 'shown'.*3\s+partitions,\s+retention.ms=9000000", shown, re.DOTALL), shown


def test_the_hint_for_a_policy_works(root):
    proxy, asked = behind_proxy(put_input(root, SMALL)), []

    def refuse_unlimited_retention(request):
        if request.key != CREATE_TOPICS or b"retention.ms" not in request.body:
            return request.forward()
        asked.append(request)
        name = request.body[4:6 + request.body[5]]
        return request.correlation + struct.pack(">ii", 0, 1) + name + struct.pack(">hh", POLICY_VIOLATION, -1)

    proxy.fault = refuse_unlimited_retention
    job = "consume in -g g --exec false --dead-letter failed"
    said = run(root, proxy.address, job, status=1)
    equal(len(asked), 3)
    subprocess.run([SPOOL, *shlex.split(re.search("run: spool (.*)", said)[1])], check=True)
    run(root, proxy.address, job)
    equal(spool(root + "/log", "consume", "failed"), SMALL)


def test_a_copy_says_that_it_turns_retention_off(root):
    address = Server(root + "/log", "-c", "log.retention.hours=72").address
    run(root, address, "produce default --value x")
    run(root, address, "produce own --value x --config-topic retention.ms=9000000")
    for target in "--to-topic copy-{t}", "--to-dir copy", "--to-dir verbatim --verbatim":
        copy = "replay {t} --speed max " + target
        assert "-c retention.ms=259200000" in run(root, address, copy.format(t="default"))
        for topic in "default", "own":
            assert "retention" not in run(root, address, copy.format(t=topic))


def test_a_failed_copy_says_what_a_rerun_would_repeat(root):
    log = put_input(root, SMALL + only_for_zstd(1))
    spool(log, "topics", "create", "t", "-c", "max.message.bytes=10000")
    assert "1 record was stored" in run(root, Server(log).address, "replay in --speed max --to-topic t", status=5)
    equal(spool(log, "consume", "t"), SMALL)


def test_a_signal_stops_a_transaction_and_tells_of_aborted_records(root):
    log, count = root + "/log", 600_000
    pathlib.Path(root, "input").write_bytes(base64.encodebytes(random.Random(0).randbytes(57 * count)))
    proxy = behind_proxy(log)
    for client in "auto", "off":
        sending, signalled = threading.Event(), threading.Event()

        def hold_responses(request, sending=sending, signalled=signalled):
            response = request.forward()
            if request.key == faults.PRODUCE:
                sending.set()
                signalled.wait()
            return response

        proxy.fault = hold_responses
        with subprocess.Popen([SPOOL, "produce", client, root + "/input", "--transaction", "-b", proxy.address],
                              stderr=subprocess.PIPE, env=os.environ | {"SPOOL_NATIVE_CLIENT": client}) as load:
            assert sending.wait(PATIENCE)
            load.terminate()
            signalled.set()
            assert b"isolation.level=read_committed" in load.stderr.read()
        equal(load.returncode, -signal.SIGTERM)
        equal(spool(log, "consume", client), b"")
        assert 0 < spool(log, "consume", client, "--isolation-level", "read_uncommitted").count(b"\n") < count / 2


def test_transactional_ids_name_the_topic_or_group(root):
    proxy, requests = behind_proxy(put_input(root, SMALL)), []
    proxy.fault = lambda request: requests.append(request) or request.forward()
    for words, pattern in [("produce a input --transaction", rb"app-spool-[\w-]{22}-a"),
                           ("produce b input --resume b", rb"app-spool-[\w-]{22}-b"),
                           ("replay in --speed max --to-topic c --resume c", rb"app-spool-replay-[\w-]{22}-c"),
                           ("consume in -g billing --to d", rb"app-spool-[\w-]{22}-billing")]:
        requests.clear()
        run(root, proxy.address, words + " -X transactional.id=app")
        assert re.search(pattern, next(r.body for r in requests if r.key == INIT_PRODUCER_ID)), words


def test_keys_cause_a_fetch_unless_a_partitioner_is_named(root):
    proxy, keys = behind_proxy(root + "/log"), set()
    proxy.fault = lambda request: keys.add(request.key) or request.forward()
    pathlib.Path(root, "input").write_text("".join(f"k{n}:v\n" for n in range(20)))
    for n, (policy, more, fetches) in enumerate((("delete", "", True), ("compact", "", True),
                                                 ("compact", "--partitioner murmur2", False))):
        run(root, proxy.address, f"produce t{n} input -K: --partitions 2 --config-topic cleanup.policy={policy}")
        keys.clear()
        run(root, proxy.address, f"produce t{n} input -K: {more}")
        equal((policy, more, faults.FETCH in keys), (policy, more, fetches))


if __name__ == "__main__":
    main(globals())
