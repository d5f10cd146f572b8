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
