#!/usr/bin/env python3
# ctest: threads sample
"""consume prints the right totals and the right results of $state, or says why it cannot."""

import json
import os
from collections import Counter
from datetime import datetime, timezone

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell


def shell(root, zone="UTC"):
    os.environ.update(XDG_STATE_HOME=root, TZ=zone)
    return Shell(root)


def put(run, topic, *rows, options=""):
    run(f"produce {topic} {options}", text="".join(f"{row}\n" for row in rows))


def test_equal_numbers_are_one_key_and_keys_are_sorted_by_value(root):
    run = shell(root)
    keys = ["10", "9", "1", "1.0", "1e0", '"1"', "-0", "0", "-2.50", '"b"', '"a10"', '"a9"', "true", "[10]", "[9,1]"]
    put(run, "t", *(f'{{"k":{key}}}' for key in keys))
    equal(run("""consume t --by .k --jq '"\\(.key | tojson)=\\(.value)"'"""),
          ["true=1", "-2.5=1", "0=2", "1=4", "9=1", "10=1", '"a10"=1', '"a9"=1', '"b"=1', "[9,1]=1", "[10]=1"])
    put(run, "pairs", '{"a":"x","b":10}', '{"a":"x","b":9.0}', '{"a":"x","b":9}')
    equal(run("consume pairs --by .a --by .b"), ['{"key":["x",9],"value":2}', '{"key":["x",10],"value":1}'])


def test_reduce_adds_decimals_exactly(root):
    run = shell(root)
    put(run, "t", *['{"v":0.1,"cell":"0.10"}'] * 10)
    for program, total in (("$state + .v", "1"), ("($state // 1) - .v", "0"), ("$state + (.cell | tonumber)", "1"),
                           ("$state + ([.v, .v, .v] | add)", "3"), ("{s: ($state.s + .v)}", '{"s":1}'),
                           ("$state + 9223372036854775807", "92233720368547758070")):
        equal((program, run(f"consume t --reduce '{program}'"), run.said), (program, [f'{{"value":{total}}}'], ""))


def test_appending_gives_the_same_array_as_any_other_program(root):
    run = shell(root)
    values = ["1.50", '"a\\u00e9\\n"', "null", "[]", "[[1],2]", '{"x": [1e3]}']
    put(run, "t", *(f'{{"k":{n % 2},"v":{values[n % 5 + n % 2]}}}' for n in range(600)))
    for part in ".v", ".v | arrays[]", ".v, .k", "empty", "$state | length":
        equal(run(f"consume t --by .k --reduce '$state + [{part}]'"),
              run(f"consume t --by .k --reduce '($state // []) + [{part}]'"))


def test_an_array_is_continued_up_to_the_limit_of_a_state(root):
    run = shell(root)
    job = "consume t -g g --reduce '$state + [.]' --to out"
    # With its brackets and commas, this array takes one byte less than 512 KiB.
    numbers = [1_000_000 + n for n in range(65_535)] + [10_000]
    for part in numbers[:100], numbers[100:]:
        put(run, "t", *part)
        run(job)
    put(run, "t", 0)
    run(job, 5)
    assert "512 KiB" in run.said, run.said
    equal(json.loads(run("consume out --last-per-key")[0]), {"value": numbers})


def test_a_minimum_that_would_stay_null_is_an_error(root):
    run = shell(root)
    put(run, "t", '{"v":3}', '{"v":1}', '{"v":2}')
    for program in ("if $state < .v then $state else .v end", "if .v > $state then $state else .v end",
                    "if $state > .v then .v else $state end", "{m: (if $state.m <= .v then $state.m else .v end)}"):
        equal(run(f"consume t --reduce '{program}'", 5), [])
        assert "[$state, .v] | min" in run.said, run.said
    for program, total in (("if $state == null then .v elif $state < .v then $state else .v end", 1),
                           ("if $state > .v then $state else .v end", 3), ("[$state, .v] | min", 1)):
        equal(run(f"consume t --reduce '{program}'"), [f'{{"value":{total}}}'])
    for options, hint in (("--reduce '$state.n += 1'", "{n: ($state.n + 1)}"),
                          ("--arg state x --reduce '$state + 1'", "another name")):
        run(f"consume t {options}", 2)
        assert hint in run.said, run.said


def test_a_field_that_no_record_has_is_reported(root):
    run = shell(root)
    put(run, "t", '{"shop":"a","user":"u","price":1}', '{"shop":"a"}')
    for n, options in enumerate(("--stats .prise", "--by .shop --by .prise", "--reduce '$state + .prise'",
                                 "--reduce '{n: ($state.n + 1), s: ($state.s + .prise)}'")):
        for storing in ("", f"-g g{n} --to out{n}"):
            run(f"consume t {options} {storing}")
            equal(run.said.count("no record has .prise (did you mean .price?)"), 1)
    run("consume t --by .shop --by .user --stats .price")
    equal(run.said, "")


def test_a_backlog_is_merged_by_the_time_in_the_value(root):
    run = shell(root)
    run("topics create t -p 2")
    # The records' own timestamps would put partition 0 first.
    for partition, seconds in ((0, (1, 4, 5)), (1, (2, 3, 6))):
        put(run, "t", *(f'{{"n":{n},"at":{1700000000 + n}}}' for n in seconds),
            options=f"-p {partition} --timestamp @{1800000000 + partition}")
    job = "consume t --timestamp-from .at --reduce '$state + [.n]'"
    equal(run(job), ['{"value":[1,2,3,4,5,6]}'])
    run(f"{job} --within 1h --jq '$state[-1]' -g g --to out")
    equal(sorted(run("consume out -F '%T %v\\n'")), [f"{1700000000 + n}000 {n}" for n in range(1, 7)])
    run(f"{job} -g all --to all")
    equal(run("consume all"), ['{"value":[1,2,3,4,5,6]}'])


def test_days_follow_the_clock_when_it_changes(root):
    run = shell(root)

    def windows(zone, first, hours, length):
        os.environ["TZ"] = zone
        topic = f"{zone.replace('/', '-')}-{first}-{length}"
        start = int(datetime.fromisoformat(first).replace(tzinfo=timezone.utc).timestamp())
        put(run, topic, *range(start, start + hours * 3600, 3600))
        return run(f"""consume {topic} --timestamp-from . --window {length} --jq '"\\(.window) \\(.value)"'""")

    equal(windows("Europe/Berlin", "2026-03-28T23", 47, "1d"),
          ["2026-03-29T00:00:00+01:00 23", "2026-03-30T00:00:00+02:00 24"])
    equal(windows("Europe/Berlin", "2026-10-24T22", 49, "1d"),
          ["2026-10-25T00:00:00+02:00 25", "2026-10-26T00:00:00+01:00 24"])
    equal(windows("Europe/Berlin", "2026-10-25T00", 2, "1h"),
          ["2026-10-25T02:00:00+02:00 1", "2026-10-25T02:00:00+01:00 1"])
    equal(windows("Europe/Berlin", "2026-10-18T22", 170, "7d"),
          ["2026-10-19T00:00:00+02:00 169", "2026-10-26T00:00:00+01:00 1"])
    # Santiago skips a midnight, and Havana repeats one.
    equal(windows("America/Santiago", "2024-09-08T04", 23, "1d"), ["2024-09-08T01:00:00-03:00 23"])
    equal(windows("America/Havana", "2024-11-03T04", 25, "1d"), ["2024-11-03T00:00:00-04:00 25"])


def test_other_cores_give_the_same_totals_and_errors(root):
    run = shell(root)
    spellings = ('{"k":%d,"v":0.5}', '{"v":"0.5", "k":%d.0}', '{"k":0,"x":{"k":1},"k":%d,"v":5e-1}')
    put(run, "t", *(spellings[n % 3] % (n % 7) for n in range(6000)))
    counts = Counter(n % 7 for n in range(6000))
    os.environ["SPOOL_TEST_CORES"] = "3"
    run("consume t --by .k --stats .v -g g --to out")
    for lines in (run("consume t --by .k --stats .v"), run("consume out --last-per-key")):
        equal({row["key"]: row["value"]["sum"] for row in map(json.loads, lines)},
              {key: n / 2 for key, n in counts.items()})
    put(run, "t", '{"k":1,"v":1,}', '{"k":1,"v":1}')
    equal(run("consume t --by .k --stats .v", 5), [])
    assert "t-0 offset 6000" in run.said, run.said
    equal(run("consume t --by .k --on-bad skip --jq 'select(.key == 1) | .value'", None), [str(counts[1] + 1)])
    del os.environ["SPOOL_TEST_CORES"]


def test_csv_has_a_column_for_each_part_of_a_total(root):
    run = shell(root)
    put(run, "t", '{"k":"a","v":1}', '{"k":"a","v":2}')
    equal(run("consume t --by .k --csv '*'"), ["k,count", "a,2"])
    equal(run("consume t --by .k --stats .v --csv '*' --no-header"), ["a,2,3,1,2,1.5"])


if __name__ == "__main__":
    main(globals())
