#!/usr/bin/env python3
# ctest: slow seeded
"""Tombstones follow their records through --jq and --exec, and results name their targets."""

import hashlib
import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))


def hashed(key):
    return hashlib.sha256(key.encode()).hexdigest()


# Each program, and where it puts the record of a topic and a key: (target, key) pairs.
ROUTES = {
    '{topic: (if $topic == "users" then "a" else "b" end), value: .}':
        lambda topic, key: [("a" if topic == "users" else "b", key)],
    'if $topic == "users" then {topic: "a", key: ($key | sha256), value: {n}} else {topic: "b", value: .} end':
        lambda topic, key: [("a", hashed(key)) if topic == "users" else ("b", key)],
    'select(.n >= 0 and $topic == "users") | {topic: "a", value: .}':
        lambda topic, key: [("a", key)] if topic == "users" else [],
    '($topic + $key) as $k | .n as $n | {topic: ("a", "b"), key: $k, value: {$n}}':
        lambda topic, key: [("a", topic + key), ("b", topic + key)],
    'def to($t): {topic: $t, key: "\\($topic)/\\($key)", value: .}; if .n < 0 then empty else to("a") end':
        lambda topic, key: [("a", f"{topic}/{key}")],
    '{value: .} + {topic: "a"} | .key = $topic + $key | select($key != "1")':
        lambda topic, key: [("a", topic + key)] if key != "1" else [],
    'try {topic: "a", key: ($topic + $key | sha256), value: .} catch empty | del(.value.kind)':
        lambda topic, key: [("a", hashed(topic + key))],
    '{topic: $topic, key: $key, value: .} | select(.topic == "users") | .topic = "b" | .key |= sha256':
        lambda topic, key: [("b", hashed(key))] if topic == "users" else [],
}
# The value may choose the target, so each input needs a job of its own.
VALUE_ROUTES = {
    '({topic: "a", key: ($topic + $key), value: .}? // {topic: "b", value: .}) | .value.kind = 1':
        lambda topic, key: [("a", topic + key)],
    # A key always has the same kind of value.
    '{topic: .kind, key: ($topic + $key), value: {n}}':
        lambda topic, key: [("ab"[int(key) % 2], topic + key)],
}


def table(run, topic):
    return {row["key"]: json.loads(row["value"])["n"]
            for row in map(json.loads, run(f"consume {topic} --last-per-key -J"))}


def test_targets_have_the_last_values_of_a_model(root):
    """Invariant: a key is in a target if and only if the last record that leads there is no deletion."""
    rand = random.Random(SEED)
    run = Shell(root)
    run("topics create users orders -p 2 -c cleanup.policy=compact")
    rows = {"users": {}, "orders": {}}
    for topic, live in rows.items():
        lines = []
        for n in range(60):
            key = str(rand.randrange(12))
            deletes = rand.random() < 0.4
            lines.append(f"{key}:" + ("" if deletes else json.dumps({"n": n, "kind": "ab"[int(key) % 2]})))
            live.pop(key, None) if deletes else live.update({key: n})
        run(f"produce {topic} -K: -Z", text="\n".join(lines))
    for n, (program, route) in enumerate((ROUTES | VALUE_ROUTES).items()):
        run("topics create a b -p 4 -c cleanup.policy=compact")
        for inputs in ["users orders"] if program in ROUTES else rows:
            run(f"consume {inputs} -g g{n} -J --to a --to b --jq '{program}'")
            equal((program, run.said), (program, ""))
        want = {"a": {}, "b": {}}
        for topic, live in rows.items():
            for key, value in live.items():
                for target, new_key in route(topic, key):
                    want[target][new_key] = value
        equal((SEED, program, {target: table(run, target) for target in want}), (SEED, program, want))
        run("topics delete a b -y")
        run(f"groups delete g{n} -y")


def test_a_key_from_the_value_is_not_guessed(root):
    run = Shell(root)
    run("produce in -K: -Z", text="k:\n")
    for n, (program, key) in enumerate([
            ("{key: .id, value: .}", None), ('{key: (.id // "none"), value: .}', None),
            ('if .id then {key: "x", value: .} else {key: "y", value: .} end', None),
            ("{key: .id, value: .} | with_entries(.)", None), ("{key: (.id // $key), value: .}", "k"),
            ('{key: ("p" + (.a // .b // $key | tostring)), value: .}', "pk"),
            ('select((.t // $key) == "x") | {value: .}', "k"),
            ("if .id then {key: $key, value: 1} else {value: 2} end", "k")]):
        run(f"consume in -g g{n} -J --to out{n} --jq '{program}'", 0 if key else 5)
        equal((program, run(f"consume out{n} -F '%k %V\\n'")), (program, [f"{key} -1"] if key else []))


def test_a_null_test_chooses_a_value(root):
    run = Shell(root)
    run("produce in -K: -Z", text="k:\n")
    for n, (program, want) in enumerate([
            ("select($value != null) | {value: .}", []),
            ("select(.n > 0 and null != $value) | {value: .}", []),
            ("select($value == null) | {value: $key}", ["k:k"]),
            ("if $value == null then {value: {gone: true}} else {value: .} end", ['k:{"gone":true}']),
            ("if .gone or $value == null then {value: 0} else {value: .} end", ["k:0"]),
            ("if $value == null then {value: (1, 1)} else {value: .} end", ["k:1", "k:1"]),
            ("{value: (if $value != null then . else 0 end)}", ["k:0"]),
            ("{key: $key} + {value: (if $value == null then 0 else . end)}", ["k:0"]),
            ("{value: .} | .value |= (if $value == null then 0 else . end)", ["k:0"]),
            ("($value == null) as $gone | if $gone | not then {value: .} else {value: 0} end", ["k:0"]),
            ("def gone: $value == null; def to($v): {value: $v}; to(if gone then 0 else . end)", ["k:0"]),
            ("if $value == null then .n as $n | {value: 0} else {value: .} end", ["k:0"]),
            ("{value: 1}, (select($value == null) | {value: 2})", ["k:NULL", "k:2"]),
            # The test does not choose the value, or the value or another condition is unknown.
            ("{value: {gone: ($value == null)}}", ["k:NULL"]),
            ('{key: "\\($value == null)", value: 1}', ["true:NULL"]),
            ('{key: (if $value == null then "a" else "b" end), value: 1}', ["a:NULL"]),
            ('(if $value == null then "a" else "b" end) as $k | {key: $k, value: 1}', ["a:NULL"]),
            ('if $key == "k" then {value: 1} else empty end', ["k:NULL"]),
            ("if $value == null then {value: {n}} else empty end", ["k:NULL"]),
            ("if $value == null then {value: $value} else empty end", ["k:NULL"]),
            ("select(.n > 0) | if $value == null then {value: 0} else {value: .} end", ["k:NULL"]),
            ("if $value == null and .n > 0 then {value: 0} else {value: .} end", ["k:NULL"])]):
        run(f"consume in -g g{n} -J --to out{n} --strict --jq '{program}'")
        equal((program, run(f"consume out{n} -K: --null-marker NULL")), (program, want))


def test_a_recursive_function_is_not_followed(root):
    run = Shell(root)
    run("produce in -K: -Z", text='k:{"a":{"b":1}}\nk:\n')
    run("consume in -g g -J --to out --jq 'def inner: if type != \"object\" then . elif .a then .a | inner "
        "elif .b then .b | inner elif .c then .c | inner else . end; "
        "def twice(f): f | f; twice(twice(.)) | {key: ($key + \"2\"), value: inner}'")
    equal(run("consume out -K: --null-marker NULL"), ["k2:1", "k2:NULL"])


def test_a_key_or_partition_from_the_value_makes_a_bad_record(root):
    run = Shell(root)
    run("produce in -K: -Z", text='k:\nk:{"id":"new","same":"k","p":0}\nk:\n')
    for n, fields in enumerate(["key: .id", "key: .same", "partition: .p"]):
        job = f"consume in -J --to out{n} --jq '{{{fields}, value: .}}'"
        run(f"{job} -g letters{n} --dead-letter letters{n}")
        equal((fields, len(run(f"consume letters{n} -J")), len(run(f"consume out{n} -J"))), (fields, 2, 1))
        run(f"groups delete letters{n} -y")
        run(f"{job} -g stops{n}", 5)
        assert "--where '$value != null'" in run.said, run.said
        run(f"{job} -g hint{n} --where '$value != null'")
        run(f"{job} -g where{n} --where '.p == 0'", 0 if "key" in fields else 5)


def test_where_drops_a_tombstone_only_if_no_value_could_match(root):
    run = Shell(root)
    run("produce in -K: -Z", text="k:\n")
    for n, (test, passes) in enumerate([
            ("true", 1), (".n > 1", 1), (".n | not", 1), ('$value | test("x")', 1), ("select(.tags[] == 1)", 1),
            ('.n > 1 and $key == "k"', 1), ('.n > 1 or $key == "x"', 1), ("any(.[]; . == 1)", 1), ("$value == null", 1),
            ("$value != null", 0), (".n > 1 and $value != null", 0), ('.n > 1 and $key == "x"', 0),
            ('(.n > 1 and $key == "x") or $topic == "x"', 0), ('(.n > 1 or $key == "k") | not', 0)]):
        run(f"consume in -g g{n} --to out{n} --strict --where '{test}'")
        equal((test, run.said, len(run(f"consume out{n}"))), (test, "", passes))
    equal(run("consume in --where '.n > 1'"), [])


def test_deletions_pass_where_and_bypass_the_command(root):
    """Invariant: the target has the matching rows of the source, and the command sees only matching values."""
    rand = random.Random(SEED)
    copy = "while read -r row; do case $row in *n*) echo \"$row\";; *) exit 1;; esac; done"
    for run in each_backend(root):
        run("topics create rows -p 3 -c cleanup.policy=compact")
        updates = [(rand.randrange(12), rand.random() < 0.5) for _ in range(60)]
        run("produce rows -K: -Z", text="".join(
            f"{key}:{'' if deletes else json.dumps({'n': n, 'kind': key % 2})}\n"
            for n, (key, deletes) in enumerate(updates)))
        want = {key: n for key, n in table(run, "rows").items() if int(key) % 2 == 1}
        for n, program in enumerate(["", "--jq '{n}'", f"--exec '{copy}'", f"-j 3 --exec '{copy}'",
                                     f"--stream --exec '{copy}'", f"--stream -j 2 --exec '{copy}'",
                                     f"--stream --tagged -j 2 --exec '{copy}'"]):
            for target, job in (f"a{n}", f"consume rows -g g{n} --to"), (f"b{n}", "replay rows --speed max --to-topic"):
                run(f"topics create {target}")  # A compacted one would refuse the filter.
                run(f"{job} {target} --where '.kind == 1' {program}")
                equal((SEED, job, program, run.said, table(run, target)), (SEED, job, program, "", want))
        for n, program in enumerate(["-K: --exec cat", "-J --exec cat", "--pipe cat", "--key-from .n"]):
            run(f"consume rows -g dropping{n} --to c{n} --where '.kind == 1' {program}")
            assert "-1" not in run(f"consume c{n} -F '%V\\n'"), program


def test_a_refused_tombstone_that_bypasses_the_command(root):
    run = Shell(root)
    run("produce in -J", text='{"key":"a","value":"1"}\n{"value":null}\n{"key":"a","value":null}\n')
    for n, mode in enumerate(["", "--stream"]):
        run(f"topics create out{n} -c cleanup.policy=compact")
        job = f"consume in -g g{n} --to out{n} --where '. > 0' {mode} --exec cat"
        run(job, 5)
        run(f"{job} --dead-letter dead{n}")
        equal((run(f"consume out{n} -F '%k %V\\n'"), len(run(f"consume dead{n}"))), (["a 1", "a -1"], 1))


def test_a_filtered_table_has_only_the_matching_rows(root):
    rand = random.Random(SEED)
    run = Shell(root)
    run("topics create rows copy -p 3 -c cleanup.policy=compact")
    updates = [(rand.randrange(30), rand.choice(["", '{"n":1}', '{"n":2}', '{"n":9}'])) for _ in range(200)]
    run("produce rows -K: -Z", text="".join(f"{key}:{value}\n" for key, value in updates))
    run("consume rows -g g -J --to copy --strict --jq '{value: (if .n < 5 then . else null end)}'")
    equal(run.said, "")
    equal((SEED, table(run, "copy")), (SEED, {key: n for key, n in table(run, "rows").items() if n < 5}))


def test_headers_and_partitions_and_failures(root):
    run = Shell(root)
    run("produce in -K: -Z", text="k:\n")
    run("topics create out -p 3")
    run("""replay in --to-topic out -J --jq '{partition: 2, headers: [["from", $topic]], value: .a}'""")
    equal(run("consume out -F '%p %k %V %h'"), ["2 k -1 from=in"])
    run("consume in -g g --to bad -J --jq '{key: ($key | tonumber), value: .}'", 5)
    run("consume in -g g --to bad -J --jq 'select(.is_number) | {key: ($key | tonumber), value: .}'")
    equal(run("consume bad"), [])


def test_a_command_keeps_a_tombstone(root):
    run = Shell(root)
    for topic in "in", "other":
        run(f"produce {topic} -K: -Z", text="k:one\nk:\n")
    for n, (options, sizes) in enumerate([
            ("in --exec cat", "3 -1"), ("in -K: --exec cat", "3 -1"), ("in --exec 'grep . || true'", "3 -1"),
            ("in --exec 'echo new'", "3 3"), ("in other --exec cat", "3 -1 3 -1"),
            ("in -J --exec 'grep one || true'", "3")]):
        run(f"consume {options} -g g{n} --to out{n}")
        equal((options, run.said.count("warning")), (options, 0))
        equal((options, sorted(run(f"consume out{n} -F '%V\\n'"))), (options, sorted(sizes.split())))
    run("consume in other --exec 'grep . || true' -g silent --to out", 5)
    assert "printed nothing for a tombstone" in run.said, run.said


def test_a_result_for_an_unlisted_topic(root):
    for run in each_backend(root):
        run("produce in", text='"a"\n"in"\n"other"\n"x"\n')
        run("topics create other")
        for n, program in enumerate(["--jq '{topic: ., value: 1}'", "--exec 'jq -c \".topic = (.value | fromjson)\"'"]):
            job = f"consume in other -g g{n} -J --to a --to b {program}"
            run(job, 5)
            assert "names the topic 'other'" in run.said, run.said
            run(f"{job} --dead-letter letters{n}")
            equal((len(run("consume a")), len(run("consume b")), run(f"consume letters{n}")),
                  (n + 1, n + 1, ['"other"', '"x"']))


def test_nothing_is_ignored(root):
    run = Shell(root)
    run("produce in", text="1\n")
    for command in "consume in -g g --to a", "replay in --to-topic a", "produce a":
        for option in "--jq", "--exec", "--pipe":
            run(f"{command} {option} 1 {option} 2", 2)
            assert "more than once" in run.said, run.said
    for program in "", "--jq .", "--exec cat", "-J --jq 'select(. > 0) | {value: .}, {key: 1, value: .}'":
        run(f"consume in -g g --to a --to b {program}", 2)
    equal(run("topics list"), ["in"])


main(globals())
