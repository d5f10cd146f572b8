#!/usr/bin/env python3
# ctest: slow
"""A copy of a table keeps no outdated row, and a tombstone deletes the right row or is a bad record."""

import os
import re

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

COMPACT = "-c cleanup.policy=compact"


def put(run, topic, *rows):
    run(f"produce {topic} -K: --null-marker NULL", text="".join(f"{row}\n" for row in rows))


def records(run, topic):
    return run(f"consume {topic} -K: --null-marker NULL", None)


def keys(run, topic):
    return sorted(run(f"consume {topic} --last-per-key -F '%k\\n'"))


def people(run):
    run(f"topics create people {COMPACT}")
    put(run, "people", 'ana:{"mail":true}', 'bob:{"mail":true}', 'cy:{"mail":true}', 'eve:{"mail":false}',
        'ana:{"mail":false}', "cy:NULL")


def hinted_programs(said):
    return re.findall(r"with: ((?:-J )?--jq '[^']*')", said)


def test_a_filter_on_the_value_is_refused_and_its_hints_work(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root):
        people(run)
        filters = [("--where .mail", ""), ("--grep TRUE -i", ""), ("--grep false --invert-match", ""),
                   ("--where '$value != null and .mail' --grep mail", ""),
                   ("--where .mail", "--jq '{m: .mail}'"), ("--where .mail", "-J --jq '{value: .mail}'")]
        for n, (test, program) in enumerate(filters[:1] if run.server else filters):
            run(f"topics create keep{n} drop{n} {COMPACT}")
            for _ in range(2):
                run(f"consume people -g keep{n} --to keep{n} {test} {program}", 2)
            keeping, deleting = hinted_programs(run.said)
            assert "only writer" in run.said, run.said
            equal(records(run, f"keep{n}"), [])
            run(f"consume people -g keep{n} --to keep{n} {keeping}")
            equal((keeping, run.said, keys(run, f"keep{n}")), (keeping, "", ["ana", "bob"]))
            run(f"consume people -g drop{n} --to drop{n} {deleting}")
            equal((deleting, run.said, keys(run, f"drop{n}")), (deleting, "", ["bob"]))


def test_other_filters_and_begun_jobs_pass(root):
    run = Shell(root)
    people(run)
    run(f"topics create copy {COMPACT}")
    for n, options in enumerate((
            """--where '$key != "eve"'""", "--where '$value != null'", """--where 'select($key | test("a"))'""",
            """--where '$key as $k | IN($k; "ana", "bob") and $value != null'""", "--key ana",
            "--where '$timestamp / 1000 > now - 600'", "--where '.mail and $value != null' --key-from .mail",
            """--where .mail -J --jq '{key: ("p" + $key), value: .}'""")):
        run(f"consume people -g g{n} --to copy {options}")
        equal((options, run.said), (options, ""))
    for options in "--where 'def f: .mail; f'", "--where '$value | length > 3'", "--grep true --exec cat":
        run(f"consume people -g new --to copy {options}", 2)
    jobs = "consume people -g old --to late --where .mail", "replay people --to-topic late --where .mail --resume s"
    run("topics create late")
    for _ in range(2):
        for job in jobs:
            run(job + (" --speed max" if "replay" in job else ""))
        run(f"topics alter late {COMPACT} -y")


def test_a_filtered_replay_does_not_create_a_table(root):
    run = Shell(root)
    people(run)
    job = "replay people --to-topic copy --speed max --resume state"
    for _ in range(2):
        run(f"{job} --where .mail", 2)
    deleting, create = hinted_programs(run.said)[1], re.search(r"first run: spool (.*) -d log", run.said)[1]
    equal(run("topics list"), ["people"])
    run(create)
    run(f"{job} {deleting}")
    equal(keys(run, "copy"), ["bob"])
    assert "compact" in "".join(run("topics describe copy"))


def test_key_from_gives_a_tombstone_its_fallback(root):
    run = Shell(root)
    put(run, "in", '1:{"id":1}', "1:NULL")
    for n, (options, key) in enumerate((("'.id // $key'", "1"), ("""'"p\\(.id // $key)"'""", "p1"),
                                        ("'try .id catch $key'", "1"), ("'.id // $key' --where .id", "1"),
                                        ("'.id // $key' --exec cat", "1"))):
        run(f"consume in -g g{n} --to out{n} --key-from {options}")
        run(f"replay in --to-topic copy{n} --speed max --key-from {options}")
        for topic in f"out{n}", f"copy{n}":
            equal((options, records(run, topic)), (options, [f'{key}:{{"id":1}}', f"{key}:NULL"]))
    for n, key in enumerate((".id", '(.id? // "none") + $key')):
        run(f"consume in -o 1 -g bad{n} --to bad --key-from '{key}'", 5)
        run(f"consume in -o 1 -g dropped{n} --to bad --key-from '{key}' --where .id")
    equal(records(run, "bad"), [])


def test_a_tombstone_deletes_no_row_of_another_input(root):
    run = Shell(root)
    put(run, "shops", '1:{"t":"s"}')
    put(run, "users", '1:{"t":"u"}', "1:NULL")

    def stage(name, program, inputs, status):
        program = program.replace("@", name)
        run(f"consume {inputs} -g {name} -J --to {name}s --to {name}u --jq '{program}'", status)
        return [records(run, name + end) for end in "su"]

    for n, program in enumerate((
            '{topic: ("@" + .t), value: 0}', 'if .t == "s" then {topic: "@s", value: 0} else {value: 0} end',
            '(select(.t == "s") | {topic: "@s", value: 0}), (select(.t == "u") | {topic: "@u", value: 0})')):
        equal(stage(f"several{n}", program, "shops users", 5), [["1:0"], ["1:0"]])
        equal(stage(f"pattern{n}", program, "--include 'shops|users' --dead-letter dead", 0), [["1:0"], ["1:0"]])
        equal(stage(f"dropped{n}", program, "shops users --where '$value != null'", 0), [["1:0"], ["1:0"]])
        equal(stage(f"one{n}", program, "users", 0), [["1:NULL"], ["1:0", "1:NULL"]])
    equal(records(run, "dead"), ["1:NULL"] * 3)
    equal(stage("named", 'select(.t) | {topic: ("@" + $topic[:1]), value: 0}', "shops users", 0),
          [["1:0"], ["1:0", "1:NULL"]])
    equal(stage("both", 'select(.t) | {topic: "@s", value: 0}, {topic: "@u", value: 0}', "shops users", 0),
          [["1:0", "1:0", "1:NULL"]] * 2)


def test_a_command_must_answer_a_tombstone_of_several_inputs(root):
    run = Shell(root)
    put(run, "a", "1:x")
    put(run, "b", "1:NULL")
    silent = "--exec 'grep . || true'"
    run(f"consume a b -g g --to out {silent}", 5)
    assert "printed nothing for a tombstone" in run.said, run.said
    run(f"consume a b -g g --to out {silent} --dead-letter dead")
    equal((records(run, "out"), records(run, "dead")), (["1:x"], ["1:NULL"]))
    run(f"replay a b --to-topic copy --speed max {silent}", 5)
    for name, options, wanted in (("skip", f"a b {silent} --where '$value != null'", ["1:x"]),
                                  ("one", f"b {silent}", ["1:NULL"]), ("line", "a b --exec cat", ["1:NULL", "1:x"])):
        run(f"consume {options} -g {name} --to {name}")
        equal(sorted(records(run, name)), wanted)


def test_a_tombstone_that_a_command_cannot_see_is_bad(root):
    for run in Shell(root), Shell(root, served=True):
        run(f"topics create in a b c d {COMPACT}")
        put(run, "in", '1:{"id":1}', '2:{"id":2}', "1:NULL")
        for line in ("consume in -g a --to a --pipe 'jq -c .' --key-from .id", "consume in -g b --to b -K: --pipe cat",
                     "replay in --to-topic c -K: --batch 5 --exec cat",
                     "consume in -g d --to d -K: --stream --exec cat"):
            run(line, 5)
            assert "in-0 offset 2" in run.said and "tombstone" in run.said, run.said
        run("consume in -g a --to a -J --pipe 'jq -c .'")
        run("consume in -g b --to b -K: --null-marker NULL --pipe cat")
        run("consume in -g d --to d -K: --stream --exec cat --where '$value != null'")
        equal([keys(run, topic) for topic in "abd"], [["2"], ["2"], ["1", "2"]])
        run("consume in -g plain --to plain --pipe 'jq -c .' --key-from .id")


def test_the_hint_of_replay_skips_a_tombstone_without_a_key(root):
    run = Shell(root)
    put(run, "in", '1:{"id":1}', "1:NULL", '2:{"id":2}')
    job = "replay in --to-topic out --resume state --key-from .id"
    run(job, 5)
    run(re.search("to skip only .*, run: spool (.*)", run.said)[1].replace("-d log ", ""))
    run(job)
    equal(records(run, "out"), ['1:{"id":1}', '2:{"id":2}'])


def test_a_default_covers_only_its_own_field_of_a_row(root):
    run = Shell(root)
    put(run, "t", '1:{"a":"x"}')
    run("produce in", text="2\n")
    for program, wanted in (
            ('$t[.] as $r | [$r.a, ($r.b // "b")]', None), ('$t[.] as {$a, $b} | [$a, ($b // "b")]', None),
            ('def r: $t[.]; [r.a, (r.b // "b")]', None), ("$t[.] as $r | [$r.a, $r.b?]", None),
            ("$t[.] as $r | $r.a as $a | [$a, ($r.b // 1)]", None), ("try error catch $t[2].a", None),
            ('$t[.] as $r | [($r.a // "a"), ($r.b // "b")]', '["a","b"]'), ('$t[.] as {$a, $b} | $b // "b"', "b"),
            ("$t[.] as $r | if $r then $r.a else 0 end", "0"), ("$t[.]? as $r | [$r.a]", "[null]"),
            ('try $t[.].a catch "caught"', "caught"), ('(try $t[.].a catch "caught") // "d"', "caught"),
            ('try ($t[.].a // "d") catch "caught"', "d"), ("[try $t[.].a]", "[null]")):
        got = run(f"consume in --lookup t t --jq '{program}'", 0 if wanted else 5)
        equal((program, got), (program, [wanted] if wanted else []))
        assert wanted or "]?" in run.said, run.said


if __name__ == "__main__":
    main(globals())
