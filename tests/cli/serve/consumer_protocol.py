#!/usr/bin/env python3
# ctest: threads
"""Clients with group.protocol=consumer (KIP-848) on one broker, and spool's commands on their groups."""

import signal
import subprocess
import tempfile

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from confluent_kafka import ConsumerGroupType, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from consumer_members import FAST, Member, balanced, committed, error_of, spool
from ports import free_ports
from secure_broker import SPOOL, Broker, until


def administration(address, local):
    admin = AdminClient({"bootstrap.servers": address})
    a, b = (Member(address, "g", config={"group.remote.assignor": "range"}) for _ in range(2))
    balanced([a, b], 3)
    a.commit(1), b.commit(1)
    group = admin.describe_consumer_groups(["g"])["g"].result()
    assert (group.type, group.partition_assignor) == (ConsumerGroupType.CONSUMER, "range")
    assert [len(m.target_assignment.topic_partitions) for m in group.members] == [3, 3]
    for kind, names in (ConsumerGroupType.CONSUMER, ["g"]), (ConsumerGroupType.CLASSIC, []):
        assert [g.group_id for g in admin.list_consumer_groups(types={kind}).result().valid] == names
    assert error_of(admin.delete_consumer_groups(["g"])["g"].result) == KafkaError.NON_EMPTY_GROUP
    reset = ("reset-offsets", "-g", "g", "-t", "t", "--execute", "--to-offset")
    remote = ("-b", address)
    for where in local, remote:
        members = spool("groups", "describe", "g", "--members", *where)
        assert "0,1,2" in members and "3,4,5" in members, members
        spool(*reset, "0", *where, status=4)
    a.close(), b.close()
    for offset, where in (2, local), (0, remote):
        spool(*reset, str(offset), *where)
        assert committed(where, "g") == [offset] * 6
    spool("groups", "delete", "g", *local)
    assert not admin.list_consumer_groups().result().valid


def transactions(address, local):
    a = Member(address, "txn")
    balanced([a], 6)
    metadata = a.consumer.consumer_group_metadata()
    producer = Producer({"bootstrap.servers": address, "transactional.id": "x", "log_level": 0})
    producer.init_transactions()

    def commit(offset):
        producer.begin_transaction()
        producer.send_offsets_to_transaction([TopicPartition("t", 0, offset)], metadata)
        producer.commit_transaction()
    commit(1)
    a.close()
    assert error_of(lambda: commit(2)) == KafkaError.UNKNOWN_MEMBER_ID
    producer.abort_transaction()
    assert committed(local, "txn") == [1]


def regex(address, local):
    for topic in "log-1", "log-1x":
        spool("topics", "create", topic, *local)
    a, bad = Member(address, "regex", [r"^log-\d+"]), Member(address, "bad", [r"^(log)\1"])
    assert balanced([a], 1) == [{("log-1", 0)}]
    spool("topics", "create", "log-22", *local)
    assert balanced([a], 2) == [{("log-1", 0), ("log-22", 0)}]
    bad.wait_for_error("regular expression")
    a.close(), bad.close()
    for topic in "alt-Y", "alt-n":
        spool("topics", "create", topic, *local)
    either = Member(address, "alternatives", [r"^alt-(y|[Yy]|[]|[:digit:]]|\||n|[Nn])"])
    assert balanced([either], 2) == [{("alt-Y", 0), ("alt-n", 0)}]
    either.close()


def migration(address, local):
    admin = AdminClient({"bootstrap.servers": address})

    def kind():
        return admin.describe_consumer_groups(["mixed"])["mixed"].result().type
    classic = Member(address, "mixed", config={"group.protocol": "classic", "heartbeat.interval.ms": 100})
    balanced([classic], 6)
    new = Member(address, "mixed")
    balanced([classic, new], 3)
    assert kind() == ConsumerGroupType.CONSUMER
    with subprocess.Popen([SPOOL, "consume", "t", "-g", "mixed", "-f", "--commit", "written", *local],
                          stdout=subprocess.DEVNULL) as process:
        try:
            balanced([classic, new], 2)
            classic.commit(2), new.commit(2)
            until(lambda: balanced([classic, new], 2) and committed(local, "mixed") == [2] * 6)
        finally:
            process.terminate()
    new.close()
    balanced([classic], 6)
    assert kind() == ConsumerGroupType.CLASSIC
    classic.close()


def restart(start, address, local):
    static = {"group.instance.id": "b"}
    broker = start()
    a, b = Member(address, "durable"), Member(address, "durable", config=static)
    before = balanced([a, b], 3), a.revocations
    b.close()
    broker.stop(signal.SIGKILL)
    with start():
        b = Member(address, "durable", config=static)
        balanced([a, b], 3)
        a.commit(1), b.commit(1)
        assert (balanced([a, b], 3), a.revocations) == before
        a.close(), b.close()
    # The static member is still stored, but without a broker it holds nothing.
    assert spool("consume", "t", "-g", "durable", *local).split() == ["second"] * 6
    spool("reset-offsets", "-g", "durable", "-t", "t", "--to-earliest", "--execute", *local)
    assert committed(local, "durable") == [0] * 6
    with start():
        spool("reset-offsets", "-g", "durable", "-t", "t", "--to-offset", "1", "--execute", "--force", *local)
        assert spool("consume", "t", "-g", "durable", *local).split() == ["second"] * 6


def authorization(address, local):
    def acl(verb, *resource):
        spool("serve", "acls", verb, "--allow-principal", "User:ANONYMOUS", "--operation", "Read", *resource, *local)
    acl("create", "--group", "acl")
    acl("create", "--topic", "log-22")
    a, denied = Member(address, "acl", ["^log-.*"]), Member(address, "acl")
    assert balanced([a], 1) == [{("log-22", 0)}]
    denied.wait_for_error("authorization failed")
    admin = AdminClient({"bootstrap.servers": address})
    [member] = admin.describe_consumer_groups(["acl"])["acl"].result().members
    assert [p.topic for p in member.target_assignment.topic_partitions] == ["log-22"]
    acl("delete", "--yes", "--topic", "log-22")
    assert error_of(admin.describe_consumer_groups(["acl"])["acl"].result) == KafkaError.TOPIC_AUTHORIZATION_FAILED
    a.close(), denied.close()


def main(directory):
    address, local = f"127.0.0.1:{free_ports(1)[0]}", ("-d", directory)

    def start(*flags):
        return Broker(directory, "--listen", address, *FAST, *flags)
    spool("topics", "create", "t", "-p", "6", *local)
    for partition in range(6):
        spool("produce", "t", "-p", str(partition), *local, stdin="first\nsecond\n")
    with start():
        for test in administration, transactions, regex, migration:
            test(address, local)
    restart(start, address, local)
    with start("-c", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"):
        authorization(address, local)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        main(root + "/data")
