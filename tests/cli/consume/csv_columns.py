#!/usr/bin/env python3
# ctest: threads
"""--csv reads the fields of a record without a query for each, and formats `*` on several threads."""

import json
import os
import random
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, main, spool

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


def test_threads_print_one_header_and_one_warning(root):
    rows = [{"n": n, "pad": PAD} for n in range(ROWS)]
    rows[9000]["extra"] = rows[11_000]["other"] = 1
    store(root, map(json.dumps, rows))
    # With the filter, the threads start before the first record is printed.
    for first in (0, 5000):
        status, out, err = consume(root, "--csv", "offset,*,.pad[:1]", "--where", f".n >= {first}")
        assert out.splitlines() == ["offset,n,pad,pad[:1]", *(f"{n},{n},{PAD},x" for n in range(first, ROWS))]
        assert status == 0 and err.count("leaves out") == 1 and "offset 9000" in err, err
    status, out, err = consume(root, "--csv", "*", "--strict")
    assert status != 0 and "offset 9000" in err and out.count("\n") == 9001, err
    status, out, err = consume(root, "--csv", "*,.extra,.other", "--strict")
    equal((status, out.count("\n"), err), (0, ROWS + 1, ""))


def test_threads_count_each_failure_once(root):
    store(root, (json.dumps({"n": 1 if n % 1000 == 999 else None, "pad": PAD}) for n in range(ROWS)))
    status, out, err = consume(root, "--csv", "*,.n.x")
    assert status == 0 and out.count("\n") == ROWS + 1 and "empty cell for 12 values" in err, err


if __name__ == "__main__":
    main(globals())
