#!/usr/bin/env python3
"""Jobs count a broker's defaults alike with -d and -b, but a local command deletes nothing by them."""

import time

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell, each_backend

WEEK = ("-c", "log.retention.hours=168")
OLD = 1_600_000_000_000


def follow_the_broker(run, *topics):
    run(f"topics create {' '.join(topics)}")
    run(f"topics alter {' '.join(topics)} --delete-config retention.ms -y")


def add_old_record(run):
    run(f"produce in --config-topic retention.ms=-1 -k k --value v --timestamp {OLD}")


def is_renewed(run, topic):
    stamp, = map(int, run(rf"consume {topic} -F '%T\n'"))
    assert stamp == OLD or abs(stamp / 1000 - time.time()) < 3600, stamp
    return stamp != OLD


def test_old_records_do_not_expire_on_arrival(root):
    for run in each_backend(root, *WEEK):
        served = run.server is not None
        follow_the_broker(run, "dead", "out", "state", "load")
        add_old_record(run)
        run("consume in -g fails --exec false --dead-letter dead")
        run("consume in -g copies --exec cat --to out")
        equal((is_renewed(run, "dead"), is_renewed(run, "out")), (served, served))
        run("consume in -g counts -J --state state --to counts --exec true", 4 if served else 0)
        for preview in "--dry-run", "":
            run(f"produce load --value v --timestamp {OLD} {preview}", 5 if served else 0)


def test_a_follower_notices_a_new_broker(root):
    run = Shell(root)
    follow_the_broker(run, "dead")
    add_old_record(run)
    run.start("consume in -g g -f --exec false --dead-letter dead", "said")
    eventually("the first dead letter", lambda: run("consume dead"))
    Server(run.folder / "log", *WEEK)

    def gets_the_current_time():
        add_old_record(run)
        return any(int(stamp) != OLD for stamp in run(r"consume dead -F '%T\n'"))

    eventually("a renewed dead letter", gets_the_current_time)


def test_a_writer_that_outlives_the_broker_deletes_nothing(root):
    run = Shell(root, served=True, local=True, broker=("-c", "log.retention.bytes=1", "-c", "log.roll.ms=1",
                                                       "-c", "log.retention.check.interval.ms=3600000"))
    run("topics create t -c segment.bytes=1048576")
    run.append("in", "first\n")
    run.start("produce t in -f --resume state", "said")
    eventually("the first record", lambda: run("consume t"))
    run.server.end()
    run.append("in", ("x" * 1000 + "\n") * 3000 + "last\n")
    eventually("the last record", lambda: run("consume t --tail 1") == ["last"])
    equal(len(run("consume t")), 3002)


if __name__ == "__main__":
    main(globals())
