#!/usr/bin/env python3
# ctest: slow
"""The commands work on a broker that is neither spool's nor Apache's.

Usage: other_brokers.py [SERVERS]
Without SERVERS, the broker is librdkafka's mock cluster. ../../kafka/kfake.sh passes franz-go's.
"""

import os
import pathlib
import subprocess
import sys

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from harness import SLOW, SPOOL, equal, eventually, main, spool
from remote_commands import lines, run, start
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

PARTITIONS = 4  # of every topic of the mock cluster
SHORT_SESSION = "-Xsession.timeout.ms=6000"  # the mock takes that long for a second rebalance


class Given:
    aborts_at_a_new_epoch = describes_transactions = stores_transactional_offsets = True

    def __init__(self, servers):
        self.servers = servers

    def create(self, *topics):
        must("topics", "create", *topics, "-p", str(PARTITIONS))


class Mock:
    """It has no controller, no CreateTopics and no DescribeConfigs, and its Metadata has trailing bytes."""

    aborts_at_a_new_epoch = describes_transactions = stores_transactional_offsets = False

    def create(self, *topics):
        """Starts a new cluster: the mock draws producer IDs at random, and fails a producer whose ID is taken."""
        self.owner = Producer({"test.mock.num.brokers": 3, "log_level": 3})
        self.servers = ",".join(f"{b.host}:{b.port}" for b in self.owner.list_topics().brokers.values())
        for topic in topics:
            equal(len(self.owner.list_topics(topic).topics[topic].partitions), PARTITIONS)


def must(*argv, stdin=b""):
    status, out, err = run(broker.servers, *argv, stdin=stdin)
    assert status == 0, (argv, status, err)
    return out


def numbers(topic):
    """The committed values. Not by spool, which rejects the mock's transaction markers for their lack of a CRC."""
    consumer = Consumer({"bootstrap.servers": broker.servers, "group.id": "unused", "enable.auto.commit": False,
                         "enable.partition.eof": True, "fetch.wait.max.ms": 10, "log_level": 3})
    consumer.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in range(PARTITIONS)])
    values, ended = [], set()
    while len(ended) < PARTITIONS:
        message = consumer.poll(60 * SLOW)
        if message.error():
            equal(message.error().name(), "_PARTITION_EOF")
            ended.add(message.partition())
        else:
            values.append(int(message.value()))
    consumer.close()
    return sorted(values)


def keyed(*span):
    return b"".join(b"k%d:%d\n" % (n, n) for n in range(*span))


def test_produce_and_consume(root):
    broker.create("plain")
    must("produce", "plain", "-K:", stdin=keyed(3000))
    spool(root, "produce", "plain", "-K:", "--partitions", str(PARTITIONS), input=keyed(3000))
    rows = ["consume", "plain", "-F", "%p %o %k %s\n"]
    equal(sorted(must(*rows).splitlines()), sorted(spool(root, *rows).splitlines()))
    member = ["consume", "plain", "-g", "readers", SHORT_SESSION]
    equal(sorted(must(*member).split()), sorted(lines(3000).split()))
    equal(must(*member), b"")


def test_librdkafka_alone(_root):
    broker.create("alone")
    off = {**os.environ, "SPOOL_NATIVE_CLIENT": "off"}
    for argv, out in (["produce", "alone", "-p", "0"], b""), (["consume", "alone"], lines(100)):
        equal(subprocess.run([SPOOL, "-b", broker.servers, *argv], input=lines(100), stdout=subprocess.PIPE, env=off,
                             timeout=60 * SLOW, check=True).stdout, out)


def test_a_transaction(_root):
    broker.create("whole")
    must("produce", "whole", "-K:", "--transaction", stdin=keyed(3000))
    equal(run(broker.servers, "produce", "whole", "-K:", "--transaction", stdin=keyed(5) + b"no key\n")[0], 5)
    equal(numbers("whole"), list(range(3000)))


def test_resume_after_clean_exits(root):
    broker.create("resumed")
    text = pathlib.Path(root, "input")
    # So many commits show whether spool relies on the broker to store each new transaction timeout.
    for count in *range(1, 80 if broker.describes_transactions else 3), 3000, 3000:
        text.write_bytes(keyed(count))
        must("produce", "resumed", text, "-K:", "--resume", f"{root}/state")
    equal(numbers("resumed"), list(range(3000)))


def test_resume_after_kills(root):
    broker.create("killed")
    text = pathlib.Path(root, "input")
    text.write_bytes(keyed(3000))
    load = ["produce", "killed", text, "-K:", "--resume", f"{root}/state"]
    if not broker.aborts_at_a_new_epoch:  # then no client can take back the records of a killed run
        load.append("--at-least-once")
    for _ in range(3):
        before = len(numbers("killed"))
        with start(broker.servers, *load, "--rate", "100") as process:
            try:
                eventually("more records", lambda n=before: process.poll() is not None or len(numbers("killed")) > n)
                assert process.poll() is None, process.stderr.read()
            finally:
                process.kill()
    must(*load)
    got = numbers("killed")
    equal(got if broker.aborts_at_a_new_epoch else sorted(set(got)), list(range(3000)))


def test_a_group_with_a_target(_root):
    broker.create("in", "out")
    must("produce", "in", "-K:", stdin=keyed(1000))
    stage = ["consume", "in", "-g", "stage", "--to", "out"]
    must(*stage)
    equal(numbers("out"), list(range(1000)))
    if broker.stores_transactional_offsets:
        must("produce", "in", "-K:", stdin=keyed(1000, 2000))
        must(*stage)
        equal(numbers("out"), list(range(2000)))
        equal(must("groups", "list").split(), [b"readers", b"stage"])


def test_replay_in_both_directions(root):
    broker.create("copy", "source")
    for first in 0, 1000:
        spool(root, "produce", "copy", "-K:", input=keyed(first, first + 1000))
        spool(root, "replay", "copy", "--speed", "max", "--to-bootstrap-server", broker.servers,
              "--resume", f"{root}/up.state")
        equal(numbers("copy"), list(range(first + 1000)))
        must("produce", "source", "-K:", stdin=keyed(first, first + 1000))
        must("replay", "source", "--speed", "max", "--to-dir", f"{root}/back", "--resume", f"{root}/down.state")
        equal(sorted(spool(f"{root}/back", "consume", "source", "-K:").splitlines()),
              sorted(keyed(first + 1000).splitlines()))


if __name__ == "__main__":
    broker = Given(sys.argv.pop(1)) if sys.argv[1:] else Mock()
    sys.exit(main(globals()))
