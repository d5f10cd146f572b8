#!/usr/bin/env python3
# ctest: slow
"""Terminals get whole names, local times and counts, and slips get the right spelling."""

import json
import os
import subprocess
from unittest import mock

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, on_terminal, spool


def locations(root):
    return ["-d", f"{root}/log"], ["-b", Server(f"{root}/hub").address]


def piped(*argv, status=0, stdin=""):
    done = subprocess.run([SPOOL, *argv], input=stdin, capture_output=True, text=True, check=False)
    assert done.returncode == status, done
    return done


def screen(root, *argv):
    status, shown = on_terminal(root, *argv)
    assert status == 0, shown
    return shown


def test_tables_keep_names_and_the_owner(root):
    group = "warehouse-" * 6 + "loader"
    topics = [f"{'eu.' * 9}{kind}{'.v2' * 9}" for kind in ("picked", "packed")]
    for at in locations(root):
        for topic in topics:
            piped(*at, "produce", topic, stdin="a\n")
        piped(*at, "consume", *topics, "-g", group)
        plan = screen(root, *at, "reset-offsets", "-g", group, "--all-topics", "--to-earliest")
        Server.running.append(subprocess.Popen([SPOOL, *at, "consume", *topics, "-g", group, "-fq"]))
        describe = [*at, "groups", "describe", group]
        owner = eventually("an owner", lambda d=describe: json.loads(piped(*d, "-J").stdout)[0]["consumer_id"])
        offsets, members = screen(root, *describe, "--long"), screen(root, *describe, "--members")
        for shown in plan, offsets:
            equal([line for line in shown.splitlines() if line.startswith(("GROUP", "TOPIC"))],
                  [f"GROUP: {group}", *(f"TOPIC: {topic}" for topic in sorted(topics))])
        assert (" spool " if "-b" in at else owner) in offsets and "\nALL TOPICS\n" in offsets, offsets
        assert "ALL TOPICS" not in screen(root, *describe, "-t", topics[0])
        assert all(name in members for name in (group, owner, min(topics))), members
        equal(piped(*describe).stdout.splitlines()[1].split()[:3], [group, min(topics), "0"])


def test_pretty_has_local_time_only_on_a_terminal(root):
    spool(root, "produce", "t", "--value", "x", "--timestamp", "2025-07-01T01:02:03.456Z")
    for zone, time in (("NST3:30NDT,M3.2.0,M11.1.0", "2025-06-30T22:32:03.456-02:30"),
                       ("UTC0", "2025-07-01T01:02:03.456+00:00")):
        with mock.patch.dict(os.environ, TZ=zone):
            equal(screen(root, "consume", "t", "--pretty"), f"{time}  partition 0  offset 0\n  x\n")
            equal(spool(root, "consume", "t", "--pretty").split()[0], b"2025-07-01T01:02:03.456Z")


def test_copies_end_with_a_count(root):
    for at in locations(root):
        piped(*at, "produce", "t", stdin="a\nb\nc\n")
        replay = [*at, "replay", "t", "--speed", "max"]
        stage = [*at, "consume", "t", "--to", "out", "-g"]
        for command, count in (([*replay, "--to-topic", "u", "--grep", "b"], "replayed 1 record"),
                               ([*at, "replay", "t", "--verbatim", "--to-dir", f"{root}/copy{at[0]}"],
                                "replayed 3 records"),
                               ([*stage, "copy"], "stored 3 records in topic 'out'"),
                               ([*stage, "twice", "--pipe", "sed p"], "stored 6 records in topic 'out'")):
            shown = screen(root, *command)
            assert shown.endswith(f"spool: {count}\n"), shown
        equal(screen(root, *replay), "a\nb\nc\n")
        equal(screen(root, *stage, "quiet", "--grep", "a", "-q"), "")
        equal(piped(*stage, "piped", "--grep", "b").stderr + piped(*replay).stderr, "")


def test_healthy_commands_add_no_needless_lines(root):
    spool(root, "produce", "t", input=b"a\nb\n")
    spool(root, "consume", "t", "-g", "g")
    for command, messages in (("reset-offsets -g g -t t --to 1h --execute", 0), ("consume t --during 1h..", 0),
                              ("consume t --key z*", 1), ("topics alter t -c retention.ms=7d", 1)):
        shown = screen(root, *command.split())
        assert shown.count("spool: ") + shown.count("hint: ") == messages, (command, shown)
    assert screen(root, "topics", "trim", "t", "-o", "1", "-y").endswith("deleted 1 record before offset 1\n")


def test_a_listing_calls_a_difference_of_offsets_offsets(root):
    """The transaction's marker takes the second offset."""
    at = ["-b", Server(root).address]
    piped(*at, "produce", "t", "--transaction", stdin="a\n")
    for where in at, ["-d", root]:
        listing = [*where, "topics", "list", "-l"]
        eventually("the marker", lambda listing=listing: json.loads(piped(*listing, "-J").stdout)[0]["offsets"] == 2)
        for shown in screen(root, *listing), piped(*listing).stdout, piped(*listing, "--format", "csv").stdout.upper():
            assert "OFFSETS" in shown and "RECORDS" not in shown, shown


def test_a_mistyped_topic_gets_a_suggestion(root):
    for at in locations(root):
        piped(*at, "produce", "orders", stdin="a\n")
        piped(*at, "consume", "orders", "-g", "g")
        for command in ("consume", "consume -g g", "replay", "produce --no-create --value x", "topics describe",
                        "topics offsets", "topics delete --yes", "topics trim -o 1 --yes",
                        "topics alter -c retention.ms=-1", "groups describe g -t",
                        "reset-offsets -g g --to-earliest -t"):
            said = piped(*at, *command.split(), "ordres", status=3).stderr
            assert said.count("(did you mean 'orders'?)") == 1, (at, command, said)
        assert "did you mean" not in piped(*at, "consume", "invoices", status=3).stderr


def test_describe_shows_retention_and_in_sync_replicas(root):
    at = ["-b", Server(root, "-c", "log.retention.hours=72").address]
    for topic, config, text in (("a", "segment.ms=600000", "3d00h"), ("b", "retention.ms=-1", "no time limit"),
                                ("c", "retention.bytes=2097152", "3d00h, at most 2.0 MiB per partition"),
                                ("d", "cleanup.policy=compact", "no time limit, compacted by key")):
        piped(*at, "topics", "create", topic, "-c", config)
        for where in at, []:
            equal(screen(root, *where, "topics", "describe", topic).splitlines()[1], f"RETENTION: {text}")
    describe = [*at, "topics", "describe", "a"]
    row, = json.loads(piped(*describe, "-J").stdout)
    equal(row["isr"], str(row["leader"]))
    assert "RETENTION" not in piped(*describe).stdout
    assert piped(*describe, "--format", "csv").stdout.splitlines()[0].endswith(",configs,open_transactions")


def test_a_header_name_in_a_format_is_reported(root):
    spool(root, "produce", "t", "--value", "x", "-H", "id=7")
    slip, right = (piped("-d", root, "consume", "t", "-F", form) for form in ("%h{id}", "%h{%k=%v }%h"))
    equal((slip.stdout, right.stdout, right.stderr), ("id", "id=7 id=7", ""))
    assert "%h{%k=%v }" in slip.stderr, slip


def test_a_stage_into_fewer_partitions_is_silent(root):
    for at in locations(root):
        piped(*at, "produce", "t", "--partitions", "3", "-p", "0", stdin="a\n")
        for group, options in ("new", "--stream --exec cat"), ("a", "--stream --exec /bin/cat"), ("b", ""):
            said = piped(*at, "consume", "t", "-g", group, "--to", f"{group}.out", *options.split()).stderr
            assert not said, (options, said)


if __name__ == "__main__":
    main(globals())
