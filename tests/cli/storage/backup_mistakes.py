#!/usr/bin/env python3
"""A backup keeps its copy of a topic that begins to compact, or that a trim empties of unread records."""

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

TEN = "".join(f"k:{n}\n" for n in range(10))


def back_up(run, status):
    """Returns how many records the copy has afterwards."""
    run("topics backup saved", status)
    said, where, run.where = run.said, run.where, ["-d", "saved"]
    count = len(run("consume t"))
    run.said, run.where = said, where
    return count


def filled(root, options="", served=False):
    run = Shell(root, served, local=True)
    run(f"produce t -K: {options}", text=TEN)
    equal(back_up(run, 0), 10)
    return run


def test_compaction_is_undone_in_time(root):
    for served in False, True:
        run = filled(root, served=served)
        run("topics alter t -c cleanup.policy=compact -y")
        equal([back_up(run, 4), back_up(run, 4)], [10, 10])
        assert "topics alter t -c cleanup.policy=delete" in run.said, run.said
        run("topics alter t -c cleanup.policy=delete -y")
        equal(back_up(run, 0), 10)


def test_compaction_is_undone_too_late(root):
    run = filled(root)
    for command in "alter t -c cleanup.policy=compact -y", "compact t", "alter t -c cleanup.policy=delete -y":
        run(f"topics {command}")
    equal([back_up(run, 4), back_up(run, 4)], [10, 10])
    assert "topics restore" in run.said, run.said
    run("topics backup saved -y")
    equal(back_up(run, 0), 1)


def test_steady_compaction_is_followed(root):
    run = filled(root, "--config-topic cleanup.policy=compact")
    run("topics compact t")
    equal(back_up(run, 0), 1)


def test_a_trim_of_unread_records(root):
    for served in False, True:
        run = filled(root, served=served)
        run("consume t -g g -c 9")
        run("topics trim t -o end -y")
        equal(back_up(run, 4), 10)
        assert "no group has read offsets 9 to 9 of t-0" in run.said, run.said
        run("produce t --value later")
        run("consume t -g g", None)
        equal(back_up(run, 4), 10)
        run("topics backup saved -y")
        equal(back_up(run, 0), 1)


def test_a_partial_trim_is_followed(root):
    run = filled(root, "--partitions 2 -p 0")
    run("produce t -p 1 --value other")
    equal(back_up(run, 0), 11)
    run("topics trim t -p 0 -o end -y")
    equal(back_up(run, 0), 1)


def test_a_queue_that_ends_in_a_marker_is_followed(root):
    run = filled(root, "--transaction")
    run("reset-offsets -g g -t t --to-offset 10 --execute")
    run("topics trim t -o end -y")
    equal(back_up(run, 0), 0)


def test_expired_records_are_followed(root):
    run = filled(root, "--timestamp 30d")
    run("topics alter t -c retention.ms=1d -y")
    run("topics backup saved -y")
    run("topics trim t -o end -y")
    equal(back_up(run, 0), 0)


if __name__ == "__main__":
    main(globals())
