#!/usr/bin/env python3
# ctest: slow threads
"""--csv reads the fields of a record without a query for each, and formats `*` on several threads."""

import csv
import json
import os
import random
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, main, spool
from shell import each_backend

NAMES = ['"a"', r'"\u0061"', '"a.b"', '""', r'"q\"\\("', '"é"', '"key"', '"x,y"']
VALUES = ["null", "true", "false", "0", "-7", "1.50", "1e2", '""', '"null"', '"=1+1"', r'"a\r\n\"b\u00e9"', "[]",
          '[1.0, {"a": "\\u00e9"}]', '{"a": null}']
ROWS = 12_000
PAD = "x" * 1000


def consume(root, *argv):
    done = subprocess.run([SPOOL, "consume", "-d", root, "t", *argv], capture_output=True, text=True, check=False,
                          timeout=PATIENCE, env=os.environ | {"SPOOL_TEST_CORES": "4"})
    return done.returncode, done.stdout, done.stderr


def store(root, lines):
    spool(root, "produce", "t", input="\n".join(lines).encode())


def test_numbers_are_printed_as_jq_does(root):
    printed = {"0": "0", "-0": "-0", "100": "100", "0.0": "0", "-0.0": "-0", "100.0": "100", "10.50": "10.5",
               "0.0001": "0.0001", "0.00001": "1e-05", "-0.000012": "-1.2e-05", "0.00000": "0", "1E2": "100",
               "1.0e-2": "0.01", "999999999999999": "999999999999999", "1.00000000000000000": "1",
               "0.12345678901234567890": "0.12345678901234567890"}
    store(root, (f'{{"n":{source}}}' for source in printed))
    equal(consume(root, "--csv", "*", "--no-header")[1].split(), list(printed.values()))


def test_fields_are_what_a_query_gives(root):
    """Fields are repeated, missing or in any order. An object of over 64 fields gets an index."""
    rng = random.Random(1)
    names = NAMES + [f'"f{n}"' for n in range(90)]
    rows = [names]
    for _ in range(100):
        rows += [[name for name in names if rng.random() < 0.9], rng.choices(names, k=rng.choice([0, 5, 200]))]
    store(root, ("{" + ",".join(f"{name}:{rng.choice(VALUES)}" for name in row) + "}" for row in rows))
    paths = [f".{json.dumps(name)}" for name in dict.fromkeys(map(json.loads, names))]
    want = consume(root, "--no-header", "--csv", ",".join(f"({path} | . // .)" for path in paths))
    equal((want[0], want[2]), (0, ""))
    equal(consume(root, "--no-header", "--csv", "*"), want)
    equal(consume(root, "--no-header", "--csv", ",".join(paths)), want)


def test_threads_print_one_header_and_every_field(root):
    rows = [{"n": n, "pad": PAD} for n in range(ROWS)]
    rows[9000]["extra"] = rows[11_000]["other"] = 1
    store(root, map(json.dumps, rows))
    # With the filter, the threads start before the first record is printed.
    for first in (0, 5000):
        status, out, err = consume(root, "--csv", "offset,*,.pad[:1]", "--where", f".n >= {first}")
        cells = (f"{n},{n},{PAD},{rows[n].get('extra', '')},{rows[n].get('other', '')},x" for n in range(first, ROWS))
        assert out.splitlines() == ["offset,n,pad,extra,other,pad[:1]", *cells]
        equal((status, err), (0, ""))
    for once in ["-f"], ["-g", "g"], ["--offsets-file", f"{root}/offsets"]:
        status, out, err = consume(root, "--csv", "*", *once)
        assert status == 5 and "offset 9000" in err and out.count("\n") == 9001, err
    status, out, err = consume(root, "--csv", "*,.extra,.other", "-g", "g")
    equal((status, out.splitlines()[0], out.count("\n"), err), (0, "n,pad,extra,other", ROWS - 9000 + 1, ""))


def test_the_columns_are_the_fields_of_what_is_printed(root):
    rng = random.Random(1)
    for run in each_backend(root):
        for topic in "t", "u":
            values = ({"id": n, f"{topic}{n}": n} for n in range(30))
            run(f"produce {topic} -J --partitions 3", text="\n".join(json.dumps(
                {"key": str(rng.randrange(9)), "timestamp": 10**12 + rng.randrange(999), "value": value})
                for value in values))
        run("consume t -g g -c 7")
        for options in ("t", "t u", "t -n 4", "t u -n 2", "t -n +25", "t --last 3 --where '.id % 2 == 0'", "t -o -2",
                        "t u --by-time -n 3", "t --last-per-key", "t -p 0 -c 2", "t --grep t1", "t -g g --peek",
                        "t --jq '{id}, {twice: .id}'", "t --pipe cat", "t -n 4 --pipe cat"):
            want = [{name: str(cell) for name, cell in json.loads(line).items()} for line in run(f"consume {options}")]
            table = csv.DictReader(run(f"consume {options} --csv '*'"))
            got = [{name: cell for name, cell in row.items() if cell} for row in table]
            equal((options, sorted(got, key=json.dumps), sorted(table.fieldnames), run.said),
                  (options, sorted(want, key=json.dumps), sorted(set().union(*want)), ""))
        equal(run("consume t -g h -p 0 -c 1 --jq '{a: 1}, {b: 2}' --csv '*'"), ["a,b", "1,", ",2"])


def test_a_known_shape_hides_no_column(root):
    """The first read has already met each name: nested, in a string, or in a record that is not selected."""
    store(root, ['{"n":1,"a":{"b":1}}', r'{"n":1,"a":"\",\"c\":\""}', '{"n":0,"d":1}', '{"n":0,"e":1}',
                 '{"n":1,"a":{"b":1},"b":1}', '{"n":1,"a":"","c":""}', '{"n":1,"d":1}'])
    status, out, err = consume(root, "--csv", "*", "--where", ".n == 1")
    equal((status, out.splitlines()[0], err), (0, "n,a,b,c,d", ""))


def test_threads_count_each_failure_once(root):
    store(root, (json.dumps({"n": 1 if n % 1000 == 999 else None, "pad": PAD}) for n in range(ROWS)))
    status, out, err = consume(root, "--csv", "*,.n.x")
    assert status == 0 and out.count("\n") == ROWS + 1 and "empty cell for 12 values" in err, err


if __name__ == "__main__":
    main(globals())
