#!/usr/bin/env python3
# ctest: slow seeded
"""Invariant: a key stays in one partition, whichever client placed it, and whatever dump it comes from."""

import os
import random

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
COMPACT = "--config-topic cleanup.policy=compact"


def keys(first, end):
    return "".join(f"k{n}:v\n" for n in range(first, end))


def places(run, topic):
    return set(run(f"consume {topic} -F '%k %p\\n'"))


def split_keys(run, topic):
    found = places(run, topic)
    return len(found) - len({line.split()[0] for line in found})


def test_the_keys_of_a_topic_choose_the_hash(root):
    for run in each_backend(root):
        run("produce t -K: --partitions 3 --partitioner crc32", text=keys(0, 100))
        run("produce source -K:", text=keys(0, 100))
        run.append("in", keys(0, 100))
        for line in ("produce t in -K:", "produce t in -K: --resume state", "produce t in -K: --pipe cat",
                     "produce t -k k1 --tombstone", "replay source --to-topic t --speed max",
                     "replay source --to-topic t --speed max --resume copy", "consume source -g g --to t"):
            run(line)
            said = run.said
            equal((line, said, split_keys(run, "t")), (line, "", 0))
        for n, (config, choice) in enumerate((("", "--partitioner murmur2"),
                                              (COMPACT, "-X partitioner=murmur2_random"))):
            if "-X" not in choice or "-b" in run.where:
                run(f"produce u{n} in -K: --partitions 3 {config} --partitioner crc32")
                run(f"produce u{n} in -K: {choice}")
                assert split_keys(run, f"u{n}") > 0, choice


def test_a_target_that_may_not_be_read_keeps_murmur2(root):
    run = Shell(root)
    run("produce t -K: --partitions 3 --partitioner crc32", text=keys(0, 100))
    run("produce hashed -K: --partitions 3", text=keys(100, 150))
    run("serve acls create --allow-principal User:* --operation write --topic t")
    server = Server(run.folder / "log", "-c",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    run.where = ["-b", server.address]
    run("produce t -K:", text=keys(100, 150))
    equal(run.said, "")
    run.where = ["-d", "log"]
    equal(places(run, "hashed") - places(run, "t"), set())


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
    for run in each_backend(root):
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


def dump(run, topic, name):
    (run.folder / name).write_text("".join(line + "\n" for line in run(f"consume {topic} -J")))


def test_dumps_go_into_any_partition_count(root):
    rng = random.Random(SEED)
    for run in each_backend(root):
        for count in 1, 2, 3, 6:
            run(f"produce hashed{count} -K: --partitions {count}", text=keys(0, 100))
            dump(run, f"hashed{count}", f"dump{count}")
        for n, way in enumerate(("", "", "", "--resume s3", "--resume s4 --transaction", "--exec cat --batch 50",
                                 "--resume s6 --jq '$value'")):
            before, after = rng.sample((1, 2, 3, 6), 2)
            if rng.random() < 0.5:
                run(f"topics create t{n} -p {after}")
                run(f"produce t{n} dump{before} -J {way}")
            else:
                run(f"produce t{n} dump{before} -J {way} --partitions {after}")
            equal((SEED, way, before, after, places(run, f"t{n}") ^ places(run, f"hashed{after}")),
                  (SEED, way, before, after, set()))


def test_dumps_that_keep_their_partitions(root):
    run = Shell(root)
    run("produce grown -K: --partitions 2", text=keys(0, 100))
    dump(run, "grown", "dump")
    wanted = places(run, "grown")
    run("topics alter grown -p 4 -q")
    run("produce grown dump -J")
    equal(places(run, "grown"), wanted)
    run("produce crc -K: --partitions 2 --partitioner crc32", text=keys(0, 100))
    run("produce few -K: --partitions 2", text=keys(0, 9))
    for topic in "crc", "few":
        dump(run, topic, "dump")
        run(f"produce {topic}2 dump -J --partitions 4")
        equal(places(run, f"{topic}2"), places(run, topic))
    run.append("chosen", "".join(f'{{"partition":0,"key":"k{n}","value":""}}\n' for n in range(20)))
    run("produce chosen chosen -J --partitions 4")
    equal(len(run("consume chosen -p 0")), 20)


def test_keys_of_a_pipe_do_not_wrap(root):
    run = Shell(root)
    keyed, keyless = '{"partition":3,"key":"k","value":"v"}\n', '{"partition":3,"value":"v"}\n'
    run("produce keyed -J --partitions 2", 5, keyed)
    assert "--partitioner" in run.said, run.said
    run("produce single -J", text=keyed)
    run("produce keyless -J --partitions 2", text=keyless)
    equal(run("consume single keyless -F '%t %p\\n'"), ["single 0", "keyless 1"])


def test_a_begun_file_keeps_its_placement(root):
    run = Shell(root)
    run("produce wide -K: --partitions 4", text=keys(0, 100))
    run("produce hashed -K: --partitions 3", text=keys(0, 100))
    dump(run, "wide", "dump")
    run("produce t dump -J --partitions 3 --resume state -c 5")
    assert " by-key:0 " in (run.folder / "state").read_text()
    run("produce t dump -J --partitions 3 --resume state")
    equal(places(run, "t"), places(run, "hashed"))


if __name__ == "__main__":
    main(globals())
