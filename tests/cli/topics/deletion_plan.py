#!/usr/bin/env python3
# ctest: long slow
"""Each dry run of trim, alter and compact equals its run, and both equal what left the disk.

The test writes and decodes the segment files itself. SPOOL_SEED and SPOOL_ROUNDS choose the logs.
"""

import os
import random
import sys

import search_path  # noqa: F401
from generated_topics import DAY, NOW, Topic
from harness import Server, equal, main


def check_seed(root, seed):
    rng = random.Random(seed)
    topic = Topic(root, f"seed{seed}").generate(rng, leave_open=True)
    days, sized, compacted = 10, False, False
    for step in [*rng.sample(["trim", "trim", "age", "age", "size", "policy", "compact"], 5), "compact", "compact"]:
        before, _, size = topic.read()
        if step == "trim":
            topic.trim(rng)
        elif step == "age":
            days -= rng.randint(1, 4)
            equal(topic.change("alter", "-y", "-c", f"retention.ms={days}d")[0], [])
        elif step == "size":
            sized, limit = True, rng.randrange(150_000, 400_000)
            gone, _ = topic.change("alter", "-y", "-c", f"retention.bytes={limit}")
            equal(gone, before[:len(gone)])
            assert topic.read()[2] >= min(size, limit) - (128 << 10), seed
        elif step == "policy":
            compacted = True
            equal(topic.change("alter", "-y", "-c", "cleanup.policy=compact,delete")[0], [])
        else:
            gone, _ = topic.change("compact")
            cutoff = NOW - days * DAY if days < 10 else -1
            young = min((r.offset for r in before if r.time >= cutoff), default=1 << 62)
            latest = {r.key: r for r in before}
            for r in gone:
                obsolete = compacted and (r.key is None or r.tombstone or latest[r.key] != r)
                assert sized or obsolete or r.offset < young, (seed, r)
    topic.topics("verify")
    shown = topic.spool("consume", topic.name, "-F", "%o\n").stdout.split()
    records, stable, _ = topic.read()
    equal(list(map(int, shown)), [r.offset for r in records if r.offset < stable])


def test_dry_runs_equal_runs(root):
    first = int(os.environ.get("SPOOL_SEED", "1"))
    for seed in range(first, first + int(os.environ.get("SPOOL_ROUNDS", "12"))):
        check_seed(f"{root}/{seed}", seed)


def test_through_a_broker(root):
    rng = random.Random(1)
    topics = [Topic(root, f"t{n}").generate(rng, leave_open=False) for n in range(4)]
    server = Server(root, "-c", "log.retention.hours=168")
    for topic in topics[::2]:
        topic.where = ["-b", f"127.0.0.1:{server.port}"]
    for topic in topics:
        topic.trim(rng)
        topic.trim(rng)
        gone, said = topic.change("alter", "-y", "--delete-config", "retention.ms")
        assert not gone and "shortens retention.ms from unlimited to 7d" in said, said


def test_more_keys_than_one_pass_holds(root):
    topic = Topic(root, "t")
    topic.topics("create", "-c", "cleanup.policy=compact", "-c", "delete.retention.ms=0")
    keys = [*range(1000), *range(5_400_000), *range(500, 2500)]
    topic.spool("produce", "t", "-K:", "-Z", stdin="tombstone:\n" + "".join(f"{k}:v\n" for k in keys))
    assert "would delete 3000 records" in topic.topics("compact", "--dry-run").stderr
    assert "deleted 3000 records" in topic.topics("compact", "-v").stderr
    equal(topic.spool("consume", "t").stdout.count("\n"), 5_400_001)


if __name__ == "__main__":
    sys.exit(main(globals()))
