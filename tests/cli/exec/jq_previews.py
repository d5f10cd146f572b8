#!/usr/bin/env python3
"""A dry run takes a sample as printing does, and a schema's types survive --jq."""

import json

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend


def test_samples(root):
    for run in each_backend(root):
        run.append("a.json", "".join(f'{{"id":{n}}}\n' for n in range(1, 7)))
        run("produce in a.json")
        stage = "consume in -g g --to out"
        for job, ids in [("produce out a.json --resume s -c 2", [1, 2]), (f"{stage} -c 2", [1, 2]),
                         ("produce out a.json --resume s --transaction -c 1", [1]), (f"{stage} -n 2", [5, 6]),
                         (f"{stage} --last 2 --where '.id < 4'", [2, 3]),
                         ("replay in --to-topic out --resume s -n 1", [6]),
                         ("replay in --to-topic out --resume s -c 1", [1])]:
            for program in "", "--jq '{id}'":
                values = [json.loads(line)["value"] for line in run(f"{job} {program} --dry-run --embed-json")]
                equal((job, values), (job, [{"id": n} for n in ids]))
        equal(run("topics list"), ["in"])
        run(stage)
        equal(run(f"{stage} --dry-run"), [])
        assert "group 'g' has no unread records" in run.said, run.said
        equal(len(run("consume in -g new --to out --dry-run -c 10")), 6)


def test_decimals_stay_exact(root):
    run = Shell(root)
    decimal = {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 3}
    run.append("d.avsc", json.dumps({"type": "record", "name": "R", "fields": [{"name": "n", "type": decimal}]}))
    big = 10**30
    want = {f"{big}.500": [big + 1, big, big + 1], f"-{big}.499": [-big, -big - 1, -big], "0.050": [0, 0, 1],
            "-0.500": [-1, -1, 0], "9.999": [10, 9, 10], "-7.000": [-7, -7, -7], "0.000": [0, 0, 0]}
    run("produce in --value-schema d.avsc", text="".join(f'{{"n":"{n}"}}\n' for n in want))
    equal([json.loads(line) for line in run("consume in --value-schema d.avsc --jq '.n | [round, floor, ceil]'")],
          list(want.values()))
    for function in "abs", "fabs":
        equal(run(f"consume in --value-schema d.avsc -o 1 -c 1 --jq '.n | {function}'"), [f"{big}.499"])


def test_an_int64_is_a_long(root):
    run = Shell(root)
    run.append("m.proto", 'syntax = "proto3"; message M { int64 id = 1; }')
    fields = [{"name": "id", "type": "long"}, {"name": "maybe", "type": ["null", "long"]},
              {"name": "text", "type": "string"}]
    run.append("m.avsc", json.dumps({"type": "record", "name": "M", "fields": fields}))
    n = 2**53 + 1
    run("produce in --value-schema m.proto:M", text=f'{{"id":"{n}"}}')
    run("consume in -g g --to out --value-schema m.proto:M --to-value-schema m.avsc "
        "--jq '{id, maybe: .id, text: .id}'")
    equal(json.loads(run("consume out --value-schema m.avsc")[0]), {"id": n, "maybe": n, "text": str(n)})
    run("produce out --value-schema m.avsc", 5, '{"id":"1","text":""}')


def test_a_numeric_time_is_compared_with_text(root):
    run = Shell(root)
    run("produce in", text='{"at":1769860800,"day":"2026-01-31"}\n' * 2)
    for test in '$timestamp > "2026-01-31"', '.at > "2026-01-31"', ".day < now":
        equal((test, run(f"consume in --where '{test}'"), "fromdate" in run.said), (test, [], True))


main(globals())
