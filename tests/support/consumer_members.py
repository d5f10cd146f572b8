"""librdkafka consumers in a group with group.protocol=consumer, and checks of their assignments and offsets."""

import os
import subprocess

from secure_broker import SPOOL, TIMEOUT, until

import venv_packages  # noqa: F401
from confluent_kafka import Consumer, KafkaException, TopicPartition

HEARTBEAT_MS = 500 if os.environ.get("SPOOL_SANITIZE") else 200  # also librdkafka's timeout for a heartbeat
FAST = ("-c", f"group.consumer.min.heartbeat.interval.ms={HEARTBEAT_MS}",
        "-c", f"group.consumer.heartbeat.interval.ms={HEARTBEAT_MS}")


def spool(*args, status=0, stdin=""):
    done = subprocess.run([SPOOL, *args], input=stdin, capture_output=True, text=True, timeout=TIMEOUT)
    assert done.returncode == status, (args, done)
    return done.stdout


def error_of(call):
    try:
        call()
    except KafkaException as e:
        return e.args[0].code()
    return None


class Member:
    def __init__(self, address, group, topics=("t",), config=None):
        self.consumer = Consumer({"bootstrap.servers": address, "group.id": group, "group.protocol": "consumer",
                                  "client.id": "python", "auto.offset.reset": "earliest", "enable.auto.commit": False,
                                  "reconnect.backoff.max.ms": 100, "fetch.wait.max.ms": 50, "log_level": 0,
                                  **(config or {})})
        self.errors, self.revocations = [], 0
        self.consumer.subscribe(list(topics), on_revoke=self.revoked)
        self.close = self.consumer.close

    def revoked(self, _, partitions):
        self.revocations += len(partitions)

    def poll(self):
        """Returns the assignment."""
        while (message := self.consumer.poll(0)) is not None:
            if message.error():
                self.errors.append(message.error())
        return {(p.topic, p.partition) for p in self.consumer.assignment()}

    def commit(self, offset):
        offsets = [TopicPartition(*p, offset) for p in self.poll()]
        until(lambda: error_of(lambda: self.consumer.commit(offsets=offsets, asynchronous=False)) is None)

    def wait_for_error(self, text):
        until(lambda: (self.poll(), any(text in e.str() for e in self.errors))[1])


def balanced(members, each):
    """Waits until every member owns `each` partitions, and returns the assignments."""
    def check():
        owned[:] = [m.poll() for m in members]
        assert len(set().union(*owned)) == sum(map(len, owned)), owned
        return all(len(o) == each for o in owned)
    owned = []
    until(check)
    return owned


def committed(where, group):
    return [int(line.split(",")[2]) for line in spool("groups", "export", group, *where).split()]
