#!/usr/bin/env python3
# ctest: threads slow
"""Invariant: a load stores the same records, and says the same, whether its first pass has eight threads or one.

$SPOOL_SEED chooses the places of the unusual lines."""

import json
import os
import random
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
COUNT = 9000  # about 4 MB


def lines(count=COUNT):
    return [json.dumps({"key": f"k{n}", "value": "x" * 400, "at": 1767225600 + n}) + "\n" for n in range(count)]


def compare(run, files, options, status, stdin=None):
    """Returns the messages and the number of stored records."""
    for name, text in files.items():
        (run.folder / name).write_text("".join(text), encoding="utf-8")
    seen = []
    for cores in "1", "8":
        with open(run.folder / (stdin or "/dev/null"), "rb") as source:
            done = subprocess.run([SPOOL, "-d", "log", "produce", "t", *([] if stdin else files), *options.split()],
                                  cwd=run.folder, stdin=source, env=os.environ | {"SPOOL_TEST_CORES": cores},
                                  capture_output=True, text=True, check=False)
        seen.append((done.returncode, done.stderr, len(run("consume t -F '%k\\n'", None))))
        run("topics delete t -y", None)
    equal((SEED, options, seen[1]), (SEED, options, seen[0]))
    equal((SEED, options, seen[0][0]), (SEED, options, status))
    return seen[0][1:]


def test_a_bad_line_anywhere_stores_nothing(root):
    run, rng = Shell(root), random.Random(SEED)
    for options in "--key-from .key", "--input json", "-J", "--timestamp-from .at", "--where .at>0 --key-from .key":
        equal(compare(run, {"a": lines()}, options + " -q", 0)[1], COUNT)
        for place in rng.randrange(1, COUNT), COUNT - 1:
            text = lines()
            text[place] = '{"key":oops}\n'
            said, stored = compare(run, {"a": text}, options, 5)
            assert stored == 0 and f" {place + 1}" in said, (SEED, options, place, said)


def test_several_files_and_standard_input(root):
    run, bad = Shell(root), [*lines(3000), "oops\n"]
    equal(compare(run, {"a": lines(3000), "b": lines(10), "c": lines()}, "--key-from .key", 0)[1], COUNT + 3010)
    equal(compare(run, {"a": lines(), "b": bad, "c": lines(10)}, "--key-from .key", 5)[1], 0)
    equal(compare(run, {"a": lines() + bad}, "--key-from .key", 5, stdin="a")[1], 0)
    equal(compare(run, {"a": lines()}, "--key-from .key", 0, stdin="a")[1], COUNT)


def test_records_that_need_the_earlier_lines_are_stored(root):
    run = Shell(root)
    trace = ["2026-01-31T10:00:00Z failed\n", *["at " + "x" * 400 + "\n"] * COUNT]
    equal(compare(run, {"a": trace}, "--timestamp-format auto", 0)[1], COUNT + 1)
    equal(compare(run, {"a": ["[\n", ",\n".join(map(str.strip, lines())), "]\n"]}, "--input json", 0)[1], COUNT)
    nested = [f'{{"key":"k","all":[\n{line}]}}\n' for line in lines()]
    equal(compare(run, {"a": nested}, "--input json", 0)[1], COUNT)


if __name__ == "__main__":
    main(globals())
