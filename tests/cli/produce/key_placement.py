#!/usr/bin/env python3
# ctest: seeded
"""Invariant: a key stays in one partition, whichever client placed it, and whatever dump it comes from."""

import os

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
COMPACT = "--config-topic cleanup.policy=compact"


def keys(first, end):
    return "".join(f"k{n}:v\n" for n in range(first, end))


def places(run, topic):
    return set(run(f"consume {topic} -F '%k %p\\n'"))


def split_keys(run, topic):
    found = places(run, topic)
    return len(found) - len({line.split()[0] for line in found})


def test_the_keys_of_a_compacted_topic_choose_the_hash(root):
    for run in Shell(root), Shell(root, served=True):
        run(f"produce t -K: --partitions 3 {COMPACT} --partitioner crc32", text=keys(0, 100))
        run("produce source -K:", text=keys(0, 100))
        run.append("in", keys(0, 100))
        for line in ("produce t in -K:", "produce t in -K: --resume state", "produce t in -K: --pipe cat",
                     "produce t -k k1 --tombstone", "replay source --to-topic t --speed max",
                     "replay source --to-topic t --speed max --resume copy", "consume source -g g --to t"):
            run(line)
            said = run.said
            equal((line, said, split_keys(run, "t")), (line, "", 0))
        for n, (config, choice) in enumerate((("", ""), (COMPACT, "--partitioner murmur2"),
                                              (COMPACT, "-X partitioner=murmur2_random"))):
            if "-X" not in choice or "-b" in run.where:
                run(f"produce u{n} in -K: --partitions 3 {config} --partitioner crc32")
                run(f"produce u{n} in -K: {choice}")
                assert split_keys(run, f"u{n}") > 0, choice


def test_the_evidence_for_crc32(root):
    run = Shell(root)
    for name in "crc32", "murmur2":
        run(f"produce {name} -K: --partitions 3 --partitioner {name}", text=keys(0, 100))
    crc32, murmur2 = places(run, "crc32"), places(run, "murmur2")
    telling = [line.split()[0] + ":v\n" for line in sorted(crc32 - murmur2)]
    for count, other, wanted in (9, "", murmur2), (10, "", crc32), (40, telling[-1], murmur2):
        run(f"produce t{count} -K: --partitions 3 {COMPACT} --partitioner crc32", text="".join(telling[:count]) * 3)
        run(f"produce t{count} -K: --partitioner murmur2", text=other)
        (placed,) = run(f"produce t{count} -K: --report='%k %p'", text=telling[-2])
        assert placed in wanted, (count, placed)


def test_a_job_keeps_its_hash(root):
    for run in Shell(root), Shell(root, served=True):
        for topic, before, after in ("a", "crc32", "murmur2"), ("b", "murmur2", "crc32"):
            job = f"produce {topic} {topic}.in -K: --resume {topic}.state"
            run(f"topics create {topic} -p 3 -c cleanup.policy=compact,delete")
            run.append(f"{topic}.in", "")
            run(job)  # It has not begun, since it stores nothing.
            run(f"produce {topic} -K: --partitioner {before}", text=keys(0, 50))
            wanted = places(run, topic)
            for _ in range(2):
                run.append(f"{topic}.in", keys(0, 50))
                run(job)
                equal(wanted - places(run, topic), set())
                equal(split_keys(run, topic), 0)
                run(f"topics trim {topic} -o end -y -q")
                run(f"produce {topic} -K: --partitioner {after}", text=keys(100, 150))


if __name__ == "__main__":
    main(globals())
