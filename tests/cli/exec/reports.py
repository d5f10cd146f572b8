#!/usr/bin/env python3
# ctest: slow threads
"""Measures give flat rows with the right names and numbers, and --unique passes each value once."""

import json
import os
import re

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell


def shell(root, *rows, zone="UTC", options=""):
    """The topic t has the rows."""
    os.environ.update(XDG_STATE_HOME=root, TZ=zone, SPOOL_TEST_CORES="2")
    run = Shell(root)
    put(run, *rows, options=options)
    return run


def put(run, *rows, options=""):
    run(f"produce t {options}", text="".join(f"{row}\n" for row in rows))


def hinted(run, pattern):
    return re.search(pattern + r".*?write (--.*)", run.said)[1]


def test_columns_are_named_after_their_paths(root):
    run = shell(root, '{"u":{"id":1},"eur":0.1}', '{"u":{"id":1},"eur":"0.2"}', '{"u":{"id":2},"eur":null}')
    equal(run("consume t --count"), ['{"count":3}'])
    equal(run("consume t --group-by .u.id --sum .eur --median m=.eur --p99.9 .eur --distinct .eur --csv"),
          ["u_id,count,eur_sum,m,eur_p99_9,eur_distinct", "1,2,0.3,0.15,0.2,2", "2,1,,,,0"])
    equal(run("consume t --by user=.u.id --reduce '$state + 1'"), ['{"user":1,"value":2}', '{"user":2,"value":1}'])
    for options in "--sum .eur --sum '.eur // 0'", "--p101 .eur", "--window 5mo", "--unique id=.u":
        equal(run(f"consume t {options}", 2), [])


def test_a_period_of_whole_days_is_a_local_date(root):
    run = shell(root, "{}", zone="Europe/Berlin", options="--timestamp 2026-02-28T23:30:00Z")
    for length, period in (("1h", "2026-03-01T00:00:00+01:00"), ("1d", "2026-03-01"), ("7d", "2026-02-23"),
                           ("1mo", "2026-03-01"), ("3mo", "2026-01-01"), ("1y", "2026-01-01")):
        equal(run(f"consume t --window {length} --count"), [f'{{"period":"{period}","count":1}}'])
    equal(run("consume t --window day=1d"), ['{"day":"2026-03-01","count":1}'])
    equal(run("consume t --window 1d"), ['{"window":"2026-03-01T00:00:00+01:00","value":1}'])


def test_each_element_of_a_key_counts(root):
    run = shell(root, '{"tags":["a","b","a"],"n":1}', '{"tags":[],"n":2}', '{"tags":["b"],"n":4}')
    equal(run("consume t --by '.tags[]' --sum .n --csv --no-header"), ["a,2,2", "b,2,5"])
    equal(run("consume t --by '.tags[]' --reduce '$state + [.n]' --jq .value"), ["[1,1]", "[1,4]"])
    equal(run("consume t --by 'a=.tags[]' --by 'b=.tags[]'", 5), [])


def test_a_number_and_its_string_are_one_part_of_a_key(root):
    run = shell(root, '{"a":"1","b":2}', '{"a":1,"b":"2"}', '{"a":"1,2","b":3}', '{"a":1,"b":"2,3"}')
    job = "consume t --by .a,.b -g g --to out"
    run(job)
    put(run, '{"a":1.0,"b":2}')
    run(job)
    wanted = ['{"key":["1",2],"value":3}', '{"key":["1,2",3],"value":1}', '{"key":[1,"2,3"],"value":1}']
    equal(sorted(run("consume out --last-per-key")), wanted)
    equal(sorted(run("consume t --by .a,.b")), wanted)
    equal(len(run("consume t --unique .a,.b")), 3)


def test_a_missing_field_stops_a_measure_until_a_hint_is_followed(root):
    run = shell(root, '{"p":{"eur":1}}', '{"p":{"Eur":2}}', '{"p":{}}')
    job = "consume t -g g --to out "
    run(job + "--sum .p.eur", 5)
    assert "offset 1" in run.said and "did you mean .Eur?" in run.said and "skip" not in run.said, run.said
    run(job + hinted(run, "new name").replace(".NAME", ".p.Eur"), 5)
    run(job + hinted(run, "optional"))
    equal(run("consume out --last-per-key"), ['{"count":3,"p_eur_sum":3}'])


def test_a_later_run_warns_if_all_its_records_lack_a_summed_field(root):
    run = shell(root, '{"eur":1}')
    jobs = {"--stats .eur": True, "--reduce '$state + .eur'": True, "--stats .eur?": False,
            "--reduce '$state + .eur?'": False}
    for missing in 0, 99, 100:
        put(run, *['{"amount":1}'] * missing)
        for n, (options, warns) in enumerate(jobs.items()):
            run(f"consume t -g g{n} --to out{n} {options}")
            warning = "warning" in run.said and "no record has .eur" in run.said
            equal((options, missing, bool(run.said), warning), (options, missing, *[warns and missing == 100] * 2))
    run("consume t -g g1 --to out1 --reduce '$state + .eur?'")
    equal(run.said, "")


def test_min_and_max_compare_times_as_instants(root):
    times = ["2026-01-30T10:00:00+02:00", "2026-01-30T08:30:00.000002Z", "2026-01-30T08:30:00.000001Z", "1969-07-20"]
    run = shell(root, *(json.dumps({"k": n // 3, "at": at}) for n, at in enumerate(times)))
    job = "consume t --by .k --min .at --max .at -g g --to out"
    run(job)
    put(run, '{"k":1,"at":"1912-06-23"}')
    run(job)
    equal(sorted(run("consume out --last-per-key --csv --no-header")),
          [f"0,3,{times[0]},{times[1]}", "1,2,1912-06-23,1969-07-20"])
    put(run, '{"k":2,"at":5}')
    run(job, 5)
    assert "a number, but earlier ones are times" in run.said, run.said
    equal(run("consume t --sum .at --max .at", 5), [])


def test_a_job_says_once_that_it_estimates(root):
    run = shell(root, *range(4096))
    job = "consume t --distinct . --p50 . -g g --to out"
    for numbers, messages in ((), 0), (range(4096, 4200), 1), (range(4200, 4300), 0):
        put(run, *numbers)
        run(job)
        equal(run.said.count("estimate"), messages)
    rows = [json.loads(row) for row in run("consume out")]
    equal(rows[0], {"count": 4096, "distinct": 4096, "p50": 2047})
    assert all(0.98 * row["count"] < row["distinct"] <= row["count"] for row in rows), rows


def test_an_empty_id_is_no_duplicate(root):
    rows = ['{ "id": "p", "n": 1.50 }', '{"id":"","n":2}', '{"id":"p","n":3}', '{"id":"","n":4}', '{"n":5}']
    run = shell(root, *rows)
    job = "consume t -g g --to out "
    run(job + "--unique .id", 5)
    run(job + hinted(run, "a key of its own"))
    equal(run("consume out"), rows[:2] + rows[3:])
    equal(run("consume t --jq 'select($state == null)'", 2), [])


if __name__ == "__main__":
    main(globals())
