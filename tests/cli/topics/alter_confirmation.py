#!/usr/bin/env python3
# ctest: slow
"""topics alter asks before it harms stored records, and only then."""

import search_path  # noqa: F401
from harness import on_terminal
from hints import broker, main, run, stops, values

HARMFUL = {"size": "-c retention.bytes=10", "age": "-c retention.ms=1d", "keyless": "-c cleanup.policy=compact",
           "table": "-p 2"}
HARMLESS = {"size": "-c retention.bytes=10G -p 2", "age": "-c retention.ms=30d", "keyless": "-c segment.ms=1h",
            "table": "-c cleanup.policy=delete -p 2", "empty": "-c retention.bytes=10 -c retention.ms=1 -p 2"}


def check(where):
    run(f"seq -f %0100g 5000 | spool produce size -z none --batch-bytes 16k {where}")
    run(f"seq 5 | spool produce age --timestamp 3d {where} && seq 5 | spool produce keyless {where}")
    run(f"spool topics create table empty -c cleanup.policy=compact,delete {where}")
    run(f"echo k:v | spool produce table -K: {where}")
    describe = f"spool topics describe {where}"
    before = run(describe).out
    for topic, change in HARMFUL.items():
        for quiet in "", "-q":
            refused = stops(f"spool topics alter empty {topic} {change} {where} {quiet}", status=2)
            assert f"topic '{topic}' needs --yes" in refused.err, refused
        refused.rerun("--dry-run")
    assert run(describe).out == before, "no topic is altered, not even the empty one"
    assert "--yes" not in stops(f"spool topics alter age -c retention.ms=1d -c segment.bytes=1 {where}", status=2).err
    for topic, change in HARMLESS.items():
        assert not run(f"spool topics alter {topic} {change} -q {where}").err
    run(f"spool topics alter age {HARMFUL['age']} -y {where}")
    assert "retention.ms=86400000" in run(f"spool topics describe age {where}").out


def directory():
    check("")


def served_directory():
    with broker():
        check("-d served")


def cluster():
    with broker() as address:
        check(f"-b {address}")


def broker_defaults():
    with broker("-c", "log.retention.hours=24", "-c", "log.cleanup.policy=compact,delete") as address:
        run("echo k:v | spool produce t -K: --timestamp 3d -d served")
        for where in "-d served", f"-b {address}":
            for change in "--delete-config retention.ms", "-p 2":
                assert "needs --yes" in stops(f"spool topics alter t {change} {where}", status=2).err


def terminal():
    run("seq -f %0100g 5000 | spool produce t -z none --batch-bytes 16k")
    for answer, expected in (b"n\n", 1), (b"y\n", 0):
        status, shown = on_terminal("log", "topics", "alter", "t", "-c", "retention.bytes=10", typed=answer)
        assert status == expected and shown.index("to 10 bytes") < shown.index("records of topic 't'? [y/N]"), shown
        assert (len(values("t")) == 5000) == (expected == 1)


main(directory, served_directory, cluster, broker_defaults, terminal)
