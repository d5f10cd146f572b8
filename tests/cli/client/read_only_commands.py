#!/usr/bin/env python3
# ctest: slow
"""Read-only commands and dry runs send no request that changes a cluster, with either client."""

import os
import subprocess

import search_path  # noqa: F401
from fault_proxy import METADATA, FaultProxy
from harness import PATIENCE, SPOOL, Server, equal, main, spool

# Every other API counts as a change, so a new one has to be classified here.
READS = {
    1: "Fetch", 2: "ListOffsets", 9: "OffsetFetch", 10: "FindCoordinator", 15: "DescribeGroups", 16: "ListGroups",
    18: "ApiVersions", 23: "OffsetForLeaderEpoch", 29: "DescribeAcls", 32: "DescribeConfigs", 35: "DescribeLogDirs",
    46: "ListPartitionReassignments", 48: "DescribeClientQuotas", 50: "DescribeUserScramCredentials",
    55: "DescribeQuorum", 60: "DescribeCluster", 61: "DescribeProducers", 65: "DescribeTransactions",
    66: "ListTransactions", 69: "ConsumerGroupDescribe", 75: "DescribeTopicPartitions",
}
# The APIs whose last field is validate_only, with their first flexible versions: CreateTopics, AlterConfigs,
# CreatePartitions, IncrementalAlterConfigs and AlterClientQuotas.
VALIDATING = {19: 5, 33: 2, 37: 2, 44: 1, 49: 1}

COMMANDS = """
consume t
consume t -n 1
consume t --from 1h
consume t --last-per-key
consume t -f -c 1
consume --include t.*
consume t --exec true
consume t --offsets-file offsets
consume t -g g --peek
consume t -g new --peek --last 1
consume t -g g --commit never
consume t -g g --commit never -o beginning
consume t -g g --commit never -p 0
consume t -g new --commit never --reset latest
replay t
replay t --to-dir copy
topics list --long
topics describe t
topics describe --cluster
topics offsets t
topics create new --dry-run
topics alter t -p 3 --dry-run
topics alter t -c retention.ms=1 --dry-run
topics trim t -o 1 --dry-run
topics delete t --dry-run
topics reassign t
topics reassign --leaders-only
topics reassign --status
topics reassign --cancel
groups list
groups describe g --long
groups describe g --members
groups export g
reset-offsets -g g -t t --to-earliest
reset-offsets -g g -t t --to-latest --dry-run
reset-offsets -g new -t t --to-group g --export
serve acls list
serve acls create --allow-principal app --operation write --topic t --dry-run
serve acls delete --topic t --dry-run
serve quotas list
serve quotas alter --user app -c producer_byte_rate=1M --dry-run
serve users list
serve users delete app --dry-run
""".strip().splitlines()

ON_MISSING_TOPIC = """
consume typo
consume typo -X allow.auto.create.topics=true
consume typo -g g --commit never
replay typo --to-dir copy
topics describe typo
topics offsets typo
topics alter typo -p 3 --dry-run
topics trim typo -o 1 --dry-run
topics delete typo --dry-run
topics reassign typo
reset-offsets -g g -t typo --to-earliest
""".strip().splitlines()


def may_create_topics(request):
    version, body = request.version, request.body
    names_topics = body[1] > 1 if version >= 9 else int.from_bytes(body[:4], "big", signed=True) > 0
    bytes_after_flag = (version >= 8) + (8 <= version <= 10) + (version >= 9)
    return names_topics and (version < 4 or body[-1 - bytes_after_flag] != 0)


def changes_cluster(request):
    if request.key == METADATA:
        return may_create_topics(request)
    if request.key in VALIDATING:
        return request.body[-2 if request.version >= VALIDATING[request.key] else -1] != 1
    return request.key not in READS


def check_commands(root, client):
    log = root + "/log"
    spool(log, "produce", "t", "-K:", "--partitions", "2", "--partitioner", "rr", input=b"a:1\nb:2\nc:3\nd:4\n")
    spool(log, "consume", "t", "-g", "g", "-c", "1")
    proxy = FaultProxy()
    proxy.broker_port = Server(
        log, "--advertise", proxy.address, "-c", "super.users=User:ANONYMOUS",
        "-c", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer").port

    def changes_by(command, status, env):
        requests = []

        def record(request):
            requests.append(request)
            return request.forward()

        proxy.fault = record
        done = subprocess.run([SPOOL, *command.split(), "-b", proxy.address], input="text\n", text=True, cwd=root,
                              capture_output=True, timeout=PATIENCE, env=os.environ | env | {"XDG_STATE_HOME": root})
        needs_native = done.returncode == 2 and "SPOOL_NATIVE_CLIENT is off" in done.stderr
        assert done.returncode == status or needs_native, (command, done.returncode, done.stderr)
        return {request.key for request in requests if changes_cluster(request)}

    # Real changes are noticed, and give the dry runs something to delete.
    for command, key in (("topics create other", 19), ("produce other", 0), ("topics alter other -p 2", 37),
                         ("topics alter other -c retention.ms=-1", 44), ("serve users create app", 51),
                         ("serve acls create --allow-principal app --operation read --topic t", 30)):
        assert key in changes_by(command, 0, {}), command
    for commands, status in (COMMANDS, 0), (ON_MISSING_TOPIC, 3):
        equal({command: keys for command in commands if (keys := changes_by(command, status, client))}, {})


def test_native_client(root):
    check_commands(root, {})


def test_librdkafka(root):
    """Only what librdkafka cannot do is left to the native client."""
    check_commands(root, {"SPOOL_NATIVE_CLIENT": "minimal"})


def test_librdkafka_alone(root):
    check_commands(root, {"SPOOL_NATIVE_CLIENT": "off"})


if __name__ == "__main__":
    main(globals())
