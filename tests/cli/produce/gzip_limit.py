#!/usr/bin/env python3
# ctest: slow
"""A record that fits max.message.bytes at gzip's level 6, but not with the fast default, is still stored."""

import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

RECORD = " ".join(random.Random(1).choices(["offset", "log", "segment", "epoch", "record", "12345"], k=30000))
LINES = ["before", RECORD, "after"]


def stored(run, topic):
    return b"".join(path.read_bytes() for path in sorted(run.folder.glob(f"log/{topic}-0/*.log")))


def prepare(run):
    """Writes the file "in", and returns a limit between the record's two sizes."""
    run("produce fast -z gzip", text=RECORD)
    run("produce small -z gzip:6", text=RECORD)
    limit = len(stored(run, "small")) + 300
    assert limit < len(stored(run, "fast")), "the record must be too large for the fast gzip"
    run.append("in", "\n".join(LINES) + "\n")
    return limit


def expect_stored(run, topic, limit):
    assert run(f"consume {topic}") == LINES, topic
    log, batches = stored(run, topic), []
    while log:
        size = 12 + int.from_bytes(log[8:12], "big")
        batches.append((size, log[22] & 7))
        log = log[size:]
    size, codec = max(batches)
    assert size <= limit and codec == 1, (topic, limit, batches)


def test_each_writer_falls_back_to_level_6(root):
    jobs = ["produce {t} in", "produce {t} in --resume {t}.state", "produce {t} in --transaction",
            "produce {t} in --resume {t}.state --pipe cat", "replay in --speed max --to-topic {t}",
            "replay in --speed max --to-topic {t} --resume {t}.state", "consume in -g {t} --to {t}"]
    for run in each_backend(root):
        limit = prepare(run)
        run("produce in in -z none")
        for n, job in enumerate(jobs):
            run(f"topics create t{n} -c max.message.bytes={limit}")
            run(job.format(t=f"t{n}") + " -z gzip")
            expect_stored(run, f"t{n}", limit)


def test_replay_rewrites_a_level_6_batch(root):
    run = Shell(root)
    limit = prepare(run)
    run(f"topics create in out -c max.message.bytes={limit}")
    run("produce in in -z gzip:6")
    run("replay in --speed max --to-topic out --grep e")
    expect_stored(run, "out", limit)


def test_a_topic_with_gzip_as_its_compression_type(root):
    # The broker recompresses, and checks the size both before and after that.
    for run in each_backend(root):
        option = "-z zstd:19" if run.remote else ""
        limit = prepare(run)
        run(f"topics create t -c max.message.bytes={limit} -c compression.type=gzip")
        run(f"produce t in {option}")
        expect_stored(run, "t", limit)


def test_the_topic_can_keep_level_6(root):
    for run in each_backend(root):
        option = "-z none" if run.remote else ""
        limit = prepare(run)
        run("topics create t -c compression.type=gzip -c compression.gzip.level=6")
        run(f"produce t in {option}")
        expect_stored(run, "t", limit)


def test_a_record_too_large_at_level_6_is_refused(root):
    for run in each_backend(root):
        run(f"topics create t -c max.message.bytes={prepare(run) - 600}")
        run("produce t -z gzip", 5, text=RECORD)
        assert "max.message.bytes" in run.said, run.said
        equal(run("consume t"), [])


if __name__ == "__main__":
    main(globals())
