#!/usr/bin/env python3
# ctest: seeded sample
"""--slurpfile and --rawfile, and the shortcuts for constants, which must give what the plain evaluation gives."""

import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))


def test_files_work_in_each_command(root):
    run = Shell(root)
    run.append("users", "\ufeff" + "".join(f'{{"id":{n},\r\n"name":"n{n}"}}\r\n' for n in range(30_000)))
    run.append("even", "".join(f"{n}\n" for n in range(0, 30_000, 2)))
    run.append("in", "".join(f'{{"u":{n}}}\n' for n in range(30_000)))
    join = "--slurpfile u users --jq 'INDEX($u[]; .id)[.u | tostring].name'"
    run("produce t in")
    run(f"produce loaded in --resume state {join}")
    run(f"replay t --to-topic copied {join}")
    for command in f"consume t {join}", "consume loaded", "consume copied":
        assert run(command) == [f"n{n}" for n in range(30_000)], command
    equal(len(run("""consume t --rawfile e even --where '.u | IN($e | split("\\n")[])'""")), 15_000)
    equal(run("consume t -c 2 --slurpfile u users --jq '$u[$offset].name'"), ["n0", "n1"])
    run("produce other in --resume other --slurpfile u users --where '$u[0]'", 2)


def test_bad_files_and_names(root):
    run = Shell(root)
    run("produce t", text="1\n")
    for name, text, says in (("cut", '1\n{"a":\n', "line 2"), ("zeros", "007", "line 1"),
                             ("date", "2026-01-31", "line 1")):
        run.append(name, text)
        run(f"consume t --slurpfile u {name} --jq '$u'", 2)
        assert says in run.said, run.said
    for options in "--slurpfile u absent", "--rawfile key cut", "--rawfile u cut --arg u 1", "--rawfile u --dry-run":
        run(f"consume t {options} --jq .", 2)


def random_value(rng, depth=0):
    n = rng.randrange(6)
    scalars = (n, n + 0.0, n + 0.5, str(n), f"{n}.0", f" {n}", f"0{n}", f"{n}e0", "x", "", None, True, -0.0,
               2**53 + n, str(2**53 + n), str(10**20 + n))
    if depth > 1 or rng.random() < 0.7:
        return rng.choice(scalars)
    if rng.random() < 0.5:
        return [random_value(rng, depth + 1) for _ in range(rng.randrange(3))]
    return {name: random_value(rng, depth + 1) for name in rng.sample("ab", rng.randrange(3))}


def test_indexes_agree_with_comparisons(root):
    rng, run = random.Random(SEED), Shell(root)
    run("produce t", text="".join(
        json.dumps({"x": random_value(rng), "xs": [random_value(rng) for _ in range(12)]}) + "\n"
        for _ in range(400)))
    for n in range(8):
        run.append(f"list{n}", "".join(json.dumps(random_value(rng)) + "\n" for _ in range(rng.choice((0, 1, 12, 40)))))
        for indexed, plain in ((".x | IN($l[])", ".x as $x | any($l[]; . == $x)"),
                               ("IN(.xs[:2][]; $l[])", "any(.xs[:2][] as $x | $l[] == $x; .)"),
                               (".xs - $l", "[.xs[] | [.] - $l | .[]]")):
            got, wanted = (run(f"consume t --slurpfile l list{n} --jq '{program}'") for program in (indexed, plain))
            assert len(got) == 400 and got == wanted, (SEED, n, indexed)


def test_the_printer_copies_only_what_is_unchanged(root):
    rng, run = random.Random(SEED), Shell(root)
    rows = [{name: rng.choice((1, 25, "", "s", '":', "\u00e9", [1], None, {"a": 1, "b": "c"}))
             for name in rng.sample("abcde", rng.randrange(6))} for _ in range(300)]
    run("produce t", text="".join(json.dumps(row, ensure_ascii=rng.random() < 0.5,
                                             separators=rng.choice(((",", ":"), (", ", ": ")))) + "\n" for row in rows))
    for program, change in ((".", lambda r: r), (".b = 2", lambda r: r | {"b": 2}),
                            ("del(.c)", lambda r: {k: v for k, v in r.items() if k != "c"}),
                            ("to_entries | reverse | from_entries", lambda r: dict(reversed(r.items()))),
                            ("{a: .b, b: .a}", lambda r: {"a": r.get("b"), "b": r.get("a")}),
                            ("{x: ., y: .a}", lambda r: {"x": r, "y": r.get("a")})):
        got = run(f"consume t --jq '{program}'")
        equal([list(json.loads(line).items()) for line in got], [list(change(row).items()) for row in rows])
        assert not any(" " in line for line in got), program
    run("produce odd", text='["a",1]\n{"a":1,"b":2,"a":3}\n')
    equal(run("consume odd --jq 'if type == \"array\" then {(.[0]): .[1]} else . end'"), ['{"a":1}', '{"a":3,"b":2}'])


def test_a_wide_object_keeps_the_last_of_a_repeated_name(root):
    run = Shell(root)
    for width in 30, 33, 200:
        text = "{" + ",".join(f'"f{n % (width - 5)}":{n}' for n in range(width)) + "}"
        run(f"produce t{width}", text=text + "\n")
        equal(run(f"consume t{width} --jq 'to_entries | map([.key, .value])'"),
              [json.dumps(list(json.loads(text).items()), separators=(",", ":"))])


if __name__ == "__main__":
    main(globals())
