#!/usr/bin/env python3
# ctest: slow
"""With -J and a target, each result of --jq is a whole record."""

import json
import os
import random
import re
from pathlib import Path

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell, each_backend

RECIPES = Path(__file__).resolve().parents[3] / "man/spool-pipelines.7.md"
SEED = int(os.environ.get("SPOOL_SEED", "1"))
SHOWN = r"-F '%k %v %h %T\n' --null-marker=-"


def jobs(name):
    """By target."""
    return {f"c{name}": f"consume in -g g{name} -J --to c{name}",
            f"r{name}": f"replay in --speed max -J --to-topic r{name}"}.items()


def recipe(group):
    return re.search(rf"^\$ spool (.* -g {group} .*)", RECIPES.read_text().replace("\\\n>", ""), re.M)[1]


def test_fields_of_a_result(root):
    run = Shell(root)
    run("produce in -k k -H h=1 --timestamp 1767225600", text='{"n":1.50,"s":"x","nil":null}')
    kept = "h=1 1767225600000"
    for n, (program, want) in enumerate({
        "{value: .n}, {value: .s}, {value: {s}}": [f"k 1.50 {kept}", f"k x {kept}", f'k {{"s":"x"}} {kept}'],
        "{value: (null, .nil, .absent // null)}": [f"k - {kept}"] * 3,
        '{value: ("", "null", {base64: "aGk="})}': [f"k  {kept}", f"k null {kept}", f"k hi {kept}"],
        "{key: (.s, null, [7]), value: 1}": [f"x 1 {kept}", f"- 1 {kept}", f"[7] 1 {kept}"],
        "{value: 1, headers: ($headers + {s}), timestamp: ($timestamp + 1)}, {value: 2}":
            ["k 1 h=1,s=x 1767225600001", f"k 2 {kept}"],
        '{value: 1, headers: ([], [["a", "b"]])}': ["k 1  1767225600000", "k 1 a=b 1767225600000"],
    }.items()):
        for target, job in jobs(n):
            run(f"{job} --jq '{program}'")
            # That replay saves no position, so it tells only of a field that it needs.
            notice = "spool: --jq: no record has .absent\n" if ".absent" in program and " -g " in job else ""
            equal((program, run.said, run(f"consume {target} {SHOWN}")), (program, notice, want))


def test_a_bad_result_fails_its_whole_record(root):
    run = Shell(root)
    run("produce in -k k", text='{"after":{"card":"x"}}')
    for n, result in enumerate([".", "7", "null", '{key: "a"}', "{value: 1, haeders: []}", "{value: .aftr}", "{value}",
                                "{value: .aftr.card}", "(.aftr as $v | {value: $v})", "{value: 1, partition: 9}",
                                "{value: 1, timestamp: .after.card}"]):
        for target, job in jobs(n):
            run(f"{job} --jq '{{value: 0}}, {result}'", 5)
            run(f"{job} --jq '{{value: 0}}, {result}' --dead-letter {target}.dlq")
            equal(run(f"consume {target} {target}.dlq -F %t"), [f"{target}.dlq"])


def test_binary_parts_and_schemas(root):
    run = Shell(root)
    binary = {"base64": "/wA="}
    run("produce in -J", text=json.dumps({"key": binary, "value": binary, "headers": [["h", binary]]}))
    for target, job in jobs(1):
        run(f"{job} --jq '{{key: $key, value: $value, headers: $headers}}'")
        equal(run(f"consume {target} -J")[0].replace(f'"{target}"', '"in"'), run("consume in -J")[0])
    run("topics delete in --yes")
    run.append("s.avsc", '"string"')
    schemas = "--key-schema s.avsc --value-schema s.avsc"
    run(f"produce in -K: {schemas}", text='"k":"v"')
    for target, job in jobs(2):
        run(f"{job} {schemas} --to-value-schema s.avsc --jq '{{key: $key, value: (. + ., null)}}'")
        equal((run.said, run(f"consume {target} {schemas} -K: --null-marker=-")), ("", ['"k":"vv"', '"k":-']))


def test_targets(root):
    for run in each_backend(root):
        run("produce in -K: -Z -H h=1", text='1:"a"\n2:"b"\n3:\n4:null\n5:"in"\n')
        run("consume in -g g -J --to a --to b --to rest --jq '{topic: ., value: 1}'")
        equal(run.said, "")
        equal([run(f"consume {target} -F %k") for target in ("a", "b", "rest")], [["13"], ["23"], ["345"]])
        equal(run(f"consume a b rest --key 3 {SHOWN}"), run(f"consume in --key 3 {SHOWN}") * 3)


def test_the_routing_recipe_is_exact_through_kills(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        # A static member replaces the killed one at once.
        job = recipe("route") + (" -X group.instance.id=one" if "-b" in run.where else "")
        run("topics create orders high low -p 2")
        want = {"high": [], "low": []}
        for turn in range(4):
            lines, earlier = [], len(want["low"])
            for key in range(turn * 6000, (turn + 1) * 6000):
                n = rand.randrange(200)
                lines.append(f'{key}:{{"n":{n}}}' if n else f"{key}:")
                for target in ["high" if n > 100 else "low"] if n else want:
                    want[target].append(lines[-1])
            run("produce orders -K: -Z", text="\n".join(lines))
            run.start(f"{job} -f --linger 0", "said")
            count = rand.randrange(earlier, len(want["low"]))
            eventually("some results", lambda run=run, count=count:
                       len(run("consume low --isolation-level read_uncommitted")) > count)
            Server.running[-1].kill()
            Server.running[-1].wait()
        run(job)
        for target, lines in want.items():
            wanted = set(lines)
            for p in 0, 1:
                equal(run(f"consume {target} -K: -p {p}"),
                      [line for line in run(f"consume orders -K: -p {p}") if line in wanted])


def test_the_debezium_recipe_keeps_a_table(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        table, lines = {}, []
        for n in range(200):
            key = rand.randrange(20)
            event = {"before": table.get(key), "after": rand.choice([None, {"id": key, "n": n}])}
            table[key] = event["after"]
            lines.append(f"{key}:{json.dumps(rand.choice([event, {'schema': {}, 'payload': event}]))}")
            if not event["after"] and rand.random() < 0.5:  # tombstones.on.delete
                lines.append(f"{key}:")
        run("produce changes -K: -Z", text="\n".join(lines))
        run("topics create rows -c cleanup.policy=compact")
        run(recipe("unwrap"))
        equal(run.said, "")
        equal({row["id"]: row for row in map(json.loads, run("consume rows --last-per-key"))},
              {key: row for key, row in table.items() if row})


if __name__ == "__main__":
    main(globals())
