#!/usr/bin/env python3
# ctest: seeded
"""Tombstones follow their records through --jq and --exec, and results name their targets."""

import hashlib
import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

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
    '({topic: "a", key: ($topic + $key), value: .}? // {topic: "b", value: .}) | .value.kind = 1':
        lambda topic, key: [("a", topic + key)],
    # The value chooses the target, and a key always has the same kind of value.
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
    for n, (program, route) in enumerate(ROUTES.items()):
        run("topics create a b -p 4 -c cleanup.policy=compact")
        run(f"consume users orders -g g{n} -J --to a --to b --jq '{program}'")
        equal((program, run.said), (program, ""))
        want = {"a": {}, "b": {}}
        for topic, live in rows.items():
            for key, value in live.items():
                for target, new_key in route(topic, key):
                    want[target][new_key] = value
        equal((SEED, program, {target: table(run, target) for target in want}), (SEED, program, want))
        run("topics delete a b -y")


def test_a_key_from_the_value_is_not_guessed(root):
    run = Shell(root)
    run("produce in -K: -Z", text='k:{"id":"new","same":"k"}\nk:\nk:\n')
    for n, (program, warns) in enumerate([("{key: .id, value: .}", 1), ("{key: .same, value: .}", 0),
                                          ('if .id then {key: "x", value: .} else {key: "y", value: .} end', 1),
                                          ("{key: .id, value: .} | with_entries(.)", 1)]):
        run(f"consume in -g g{n} -J --to out{n} --jq '{program}'")
        equal((program, run.said.count("warning: in-0 offset 1: a tombstone keeps its old key")), (program, warns))
        equal(run(f"consume out{n} -o 1 -F '%k %V\\n'"), ["k -1"] * 2)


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


def test_strict_refuses_a_key_or_partition_from_the_value(root):
    run = Shell(root)
    run("produce in -K: -Z", text='k:\nk:{"id":"new","same":"k","p":0}\nk:\n')
    for n, (fields, letters) in enumerate([("key: .id", 1), ("key: .same", 0), ("partition: .p", 2)]):
        run(f"topics create letters{n}")
        job = f"consume in -J --to out{n} --strict --jq"
        run(f"{job} '{{{fields}, value: .}}' -g letters{n} --dead-letter letters{n}")
        equal((fields, len(run(f"consume letters{n} -J")), len(run(f"consume out{n} -J"))),
              (fields, letters, 3 - letters))
        run(f"{job} '{{{fields}, value: .}}' -g stops{n}", 5 if letters else 0)
        run(f"{job} 'select($value != null) | {{{fields}, value: .}}' -g hint{n}")
    run("consume in -g lenient -J --to lenient --jq '{partition: .p, value: .}'")
    equal(run.said.count("a tombstone has no value to take its partition from"), 1)
    equal(len(run("consume lenient -J")), 3)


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
    for n, (options, sizes, warnings) in enumerate([
            ("in --exec cat", "3 -1", 0), ("in -K: --exec cat", "3 -1", 0), ("in --exec 'grep . || true'", "3 -1", 0),
            ("in --exec 'echo new'", "3 3", 0), ("in other --exec cat", "3 -1 3 -1", 0),
            ("in other --exec 'grep . || true'", "3 3", 1), ("in -J --exec 'grep one || true'", "3", 0)]):
        run(f"consume {options} -g g{n} --to out{n} --keep-metadata")
        equal((options, run.said.count("warning")), (options, warnings))
        equal((options, sorted(run(f"consume out{n} -F '%V\\n'"))), (options, sorted(sizes.split())))


def test_a_result_for_an_unlisted_topic(root):
    for run in Shell(root), Shell(root, True):
        job = "consume in -J --to a --to b --jq '{topic: ., value: 1}'"
        for names, warnings in ('"a"\n"in"\n', 0), ('"x"\n"y"\n', 1), ('"x"\n', 0):
            run("produce in", text=names)
            run(f"{job} -g lenient")
            equal(run.said.count("warning: a result names the topic"), warnings)
        equal(len(run("consume b")), 4)
        run(f"{job} -g strict --strict", 5)
        run(f"{job} -g strict --strict --dead-letter letters")
        equal((len(run("consume b")), run("consume letters")), (5, ['"x"', '"y"', '"x"']))


main(globals())
