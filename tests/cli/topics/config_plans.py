#!/usr/bin/env python3
# ctest: slow
"""Whatever a change of any topic config deletes, its dry run has counted: in a directory and with -b."""

import json
import random
import re
import shutil

import search_path  # noqa: F401
from generated_topics import CONTROL, NOW, TRANSACTIONAL, Topic, batch
from harness import Server, equal
from tiered import Directory, run_tests, until

# For each config, the changes that are most likely to delete something.
CHANGES = {
    "cleanup.policy": ["compact", "delete", "compact,delete"],
    "compression.gzip.level": ["1"],
    "compression.lz4.level": ["1"],
    "compression.type": ["zstd"],
    "compression.zstd.level": ["1"],
    "delete.retention.ms": ["0"],
    "file.delete.delay.ms": ["0"],
    "flush.messages": ["1"],
    "flush.ms": ["0"],
    "follower.replication.throttled.replicas": ["*"],
    "index.interval.bytes": ["0"],
    "leader.replication.throttled.replicas": ["*"],
    "local.retention.bytes": ["0"],
    "local.retention.ms": ["0"],
    "max.compaction.lag.ms": ["4d"],
    "max.message.bytes": ["1000"],
    "message.timestamp.after.max.ms": ["0"],
    "message.timestamp.before.max.ms": ["0"],
    "message.timestamp.type": ["LogAppendTime"],
    "min.cleanable.dirty.ratio": ["0"],
    "min.compaction.lag.ms": ["0"],
    "min.insync.replicas": ["2"],
    "preallocate": ["true"],
    "remote.log.copy.disable": ["true"],
    "remote.log.delete.on.disable": ["true"],
    "remote.storage.enable": ["false"],
    "retention.bytes": ["200000"],
    "retention.ms": ["2d"],
    "segment.bytes": ["1M"],
    "segment.index.bytes": ["16"],
    "segment.jitter.ms": ["1"],
    "segment.ms": ["1"],
    "unclean.leader.election.enable": ["true"],
}
# None of these topics loses a record as it is.
TOPICS = {
    "plain": [],
    "lagging": ["cleanup.policy=compact", "min.compaction.lag.ms=4d", "retention.ms=2d"],
    "tombstones": ["cleanup.policy=compact"],
    "tiered": ["remote.storage.enable=true", "local.retention.bytes=0", "remote.log.delete.on.disable=true"],
}
IDLE = ("-c", "log.cleaner.enable=false", "-c", "log.retention.check.interval.ms=3600000")


def offsets(log, topic):
    return set(log.run("consume", topic, "-F", r"%o\n").split())


def plan(log, *argv, server=None):
    """The counts by topic, which must be the same in JSON and on stderr."""
    client = Topic(log.path, "")
    if server:
        client.where = ["-b", f"127.0.0.1:{server.port}"]
    done = client.spool("topics", *argv, "--dry-run", "--format", "jsonl")
    out = {}
    for row in map(json.loads, done.stdout.splitlines()):
        said = re.findall(rf" {row['topic']}-0: .*?delete (\d+) record", done.stderr)
        out[row["topic"]] = sum(map(int, said))
        assert out[row["topic"]] == row.get("records", 0) + row.get("records_later", 0), (argv, done)
    return out


def fill(root):
    log = Directory(root / "log")
    log.run("topics", "tier", f"file://{root}/store")
    for topic, configs in TOPICS.items():
        log.run("topics", "create", topic, *(f"-c{c}" for c in configs))
        for part, age in enumerate(("3d", "3d", "1d", "1d")):
            keys = [n if topic == "tombstones" else n % 70 for n in range(part * 50, part * 50 + 50)]
            log.run("produce", topic, "-K:", "-Z", "--timestamp", age, *["--transaction"] * (part > 1),
                    stdin="".join(f"{key}:{'v' * 3000 if key % 9 else ''}\n" for key in keys))
            if topic == "tiered" and part < 3:
                log.run("topics", "offload", topic, "--roll")
    return log


def changes():
    for config, values in CHANGES.items():
        for value in values:
            # A tiered topic cannot be compacted.
            yield f"-c{config}={value}", [t for t in TOPICS if t != "tiered" or "compact" not in value]
    yield "--delete-config=min.compaction.lag.ms", list(TOPICS)


def test_every_config(root):
    log = fill(root)
    equal(set(log.describe("plain")["effective_configs"]), set(CHANGES))
    server = Server(shutil.copytree(log.path, root / "served"), *IDLE)
    deleting = set()
    for change, topics in changes():
        copy = Directory(shutil.copytree(log.path, root / "copy"))  # which never deletes the original's objects
        planned = plan(copy, "alter", *topics, change)
        copy.run("topics", "alter", *topics, change, "-y")
        for _ in range(2):  # the second run deletes tombstones
            copy.run("topics", "compact", *topics)
        left = copy.run("consume", *topics, "-F", r"%t\n").split()
        gone = {topic: 200 - left.count(topic) for topic in topics}
        equal((change, planned), (change, gone))
        remote = plan(log, "alter", *topics, change, server=server)
        if change.startswith("-cretention.bytes"):  # a client does not see where segments end
            assert all(gone[t] <= remote[t] <= (180 if gone[t] else 0) for t in topics), (gone, remote)
        else:
            equal((change, remote), (change, gone))
        deleting |= {topic for topic in topics if gone[topic]}
        shutil.rmtree(copy.path)
    equal(deleting, set(TOPICS))
    equal(plan(log, "delete", *TOPICS), dict.fromkeys(TOPICS, 200))
    equal(plan(log, "delete", *TOPICS, server=server), dict.fromkeys(TOPICS, 200))


def test_changes_that_make_a_broker_delete(root):
    log = fill(root)
    rows = {"tiered": "remote.storage.enable=false", "lag": "max.compaction.lag.ms=1", "roll": "segment.ms=1",
            "ratio": "min.cleanable.dirty.ratio=0"}
    for topic in "lag", "roll", "ratio":
        log.run("topics", "create", topic, "-ccleanup.policy=compact",
                *(("-cmin.cleanable.dirty.ratio=1", "-csegment.ms=1") if topic == "ratio" else ()))
        log.run("produce", topic, "-K:", "--timestamp", "1h", stdin="a:1\nb:1\na:2\na:3\n")
    server = Server(log.path, "-c", "log.cleaner.backoff.ms=50", "-c", "log.retention.check.interval.ms=50")
    for topic, change in rows.items():
        before, count = offsets(log, topic), 150 if topic == "tiered" else 2
        for where in None, server:
            equal(plan(log, "alter", topic, "-c", change, server=where), {topic: count})
        log.run("topics", "alter", topic, "-c", change, "-y")
        log.run("produce", topic, "-K:", stdin="new:1\n")
        until(change, lambda t=topic, b=before, n=count: len(b - offsets(log, t)) == n)


def test_transactions(root):
    """Aborted records do not count, even after the start of an open transaction."""
    rng, log = random.Random(1), Directory(root)
    topics = [Topic(root, f"t{n}").generate(rng, leave_open=False) for n in range(4)]
    end, record = log.describe("t0")["end_offset"], [(NOW, b"1", b"v")]
    with open(max(topics[0].folder.glob("*.log")), "ab") as segment:
        segment.write(batch(end, record, TRANSACTIONAL, 900) + batch(end + 1, record, TRANSACTIONAL, 901) +
                      batch(end + 2, [(NOW, bytes(4), bytes(6))], TRANSACTIONAL | CONTROL, 901) +
                      batch(end + 3, record))
    equal(topics[0].read()[1], end)
    records = {topic.name: len(topic.read()[0]) for topic in topics}
    change = ("alter", *records, "-ccleanup.policy=compact", "-cmin.compaction.lag.ms=0")
    server = Server(root, *IDLE)
    equal(plan(log, "delete", *records), records)
    equal(plan(log, "delete", *records, server=server), records)
    equal(plan(log, *change, server=server), plan(log, *change))


def test_json_lists_what_only_retention_deletes(root):
    log = Directory(root)
    for topic, policy in ("plain", "delete"), ("both", "compact,delete"):
        log.run("produce", topic, "-K:", "--timestamp", "3d", stdin="a:1\nb:2\n")
        log.run("topics", "alter", topic, "-cretention.ms=1d", "-y", f"-ccleanup.policy={policy}")
        for how in [], ["--if-due"]:
            equal(plan(log, "compact", topic, *how), {topic: 2})


if __name__ == "__main__":
    try:
        run_tests(globals())
    finally:
        for process in Server.running:
            process.kill()
