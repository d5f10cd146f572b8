#!/usr/bin/env python3
"""A broker deletes records only by a limit that was set."""

import json

import search_path  # noqa: F401
from harness import eventually
from hints import broker, main, run, values

OFTEN = ("-c", "log.retention.check.interval.ms=20")


def log_start(topic):
    """Returns the log start offset. Polling with consume would fail if retention deleted records meanwhile."""
    return json.loads(run(f"spool topics describe {topic} -J -d served").out)[0]["start_offset"]


def records_stay():
    with broker(*OFTEN) as address:
        for topic in "kept", "limited":
            assert not run(f"seq 3 | spool produce {topic} --timestamp 30d -b {address}").err
        for where in f"-b {address}", "-d served":
            described = json.loads(run(f"spool topics describe kept -J {where}").out)[0]
            assert described["effective_configs"]["retention.ms"] == {"value": "-1", "source": "default"}, described
        # A check takes the topics by name, so it has passed the other one too.
        run(f"spool topics alter limited -c retention.ms=7d -y -b {address}")
        eventually("retention", lambda: log_start("limited") == 3)
    assert not run("spool produce kept --value 4 -d served").err
    assert len(values("kept", "-d served")) == 4
    with broker(*OFTEN, "-c", "log.retention.hours=168"):
        eventually("Kafka's week", lambda: log_start("kept") == 3)
    assert values("kept", "-d served") == ["4"]


main(records_stay)
