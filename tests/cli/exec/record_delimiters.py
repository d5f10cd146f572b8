#!/usr/bin/env python3
# ctest: slow
"""On its way through a command to a target, a record is not cut at a delimiter."""

import itertools
import json

import search_path  # noqa: F401
from harness import equal
from hints import broker, main, run, stops, values

MODES = ("--pipe", "--batch 9 --pipe", "--batch 9 --exec", "--stream --exec")
JOBS = ("consume {0} -g {1} --to {1}", "replay {0} --speed max --to-topic {1} --resume {1}")
names = (f"t{n}" for n in itertools.count())


def topic_with(*records, where=""):
    name = next(names)
    run(f"spool produce {name} -J {where}", "".join(json.dumps({"key": k, "value": v}) + "\n" for k, v in records))
    return name


def records_of(topic, where=""):
    return [(r["key"], r["value"]) for r in map(json.loads, values(topic, f"-J {where}"))]


def cut_value_stops_until_json():
    records = [(None, "a"), (None, "b\nc")]
    with broker() as address:
        for where in "", f"-b {address}":
            source = topic_with(*records, where=where)
            for job, mode in itertools.product(JOBS, MODES):
                target = next(names)
                line = f"spool {job.format(source, target)} {where}"
                stopped = stops(f"{line} {mode} cat", status=5)
                assert "offset 1" in stopped.err, stopped
                run(f"{line} {stopped.option('-J')} {mode} cat")
                equal((line, mode, records_of(target, where)), (line, mode, records))


def cut_record_is_dead_lettered():
    for options, bad, modes in (("-K:", ("k:1", "v"), ("--exec", *MODES[1:])), ("-K:", ("k\n1", "v"), ["--exec"]),
                                ("-K::", ("k:", "v"), ["--exec"]), ("-K:", ("k", "\n"), MODES[1:]),
                                ("-K: -D ';;'", ("k", "v;"), [MODES[1]]), ("-K: -D,", ("k", "[1,2]"), [MODES[1]])):
        source = topic_with(("a", "1"), bad, ("b", "2:3"))
        for job, mode in itertools.product(JOBS, modes):
            target = next(names)
            run(f"spool {job.format(source, target)} {options} --dead-letter {target}.dlq {mode} cat")
            equal((mode, records_of(target), records_of(f"{target}.dlq")), (mode, [("a", "1"), ("b", "2:3")], [bad]))


def json_and_final_newline_pass():
    source = topic_with(("a", '{\r\n "id": 12345678901234567890123\n}'), ("b", "line\n"))
    for job, mode in itertools.product(JOBS, MODES):
        target = next(names)
        equal(run(f"spool {job.format(source, target)} -q -K: {mode} cat").err, "")
        equal(records_of(target), [("a", '{   "id": 12345678901234567890123 }'), ("b", "line")])


def whole_or_printed_records_pass():
    source = topic_with(("k:1", "b\nc"))
    equal(values(source, "-g printed -K: --pipe cat"), ["k:1:b", "c"])
    run(f"spool consume {source} -g single --to out --exec 'paste -sd,'")
    run(f"spool consume {source} -g null --to out -0 --pipe cat")
    equal(records_of("out"), [("k:1", "b,c"), (None, "b\nc")])


main(cut_value_stops_until_json, cut_record_is_dead_lettered, json_and_final_newline_pass,
     whole_or_printed_records_pass)
