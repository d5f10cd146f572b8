#!/usr/bin/env python3
# ctest: slow
"""The hints of a refused table or export work when typed, and exports keep their figures."""

import csv
import json
import re
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main, spool


def typed(root, command, status=0):
    """Runs the command through a shell, which undoes the quoting of a hint."""
    done = subprocess.run(["bash", "-c", f'"$0" -d log {command}', SPOOL], cwd=root, check=False,
                          stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8")
    assert done.returncode == status, (command, done.returncode, done.stderr)
    return done


def follow_hint(root, command):
    said = typed(root, command, 5).stderr
    hint = re.search(r"hint: .*?(?:use|as in) (--.*)", said)
    assert hint, said
    done = typed(root, f"{command} {hint[1]}")
    assert "warning" not in done.stderr, done.stderr
    return done.stdout


def rows(root, topic):
    return [json.loads(line) for line in typed(root, f"consume {topic}").stdout.splitlines()]


def test_refused_tables(root):
    twice, plain = [{"a": "1", "a_2": "2"}], [{"a": "1", "b": "2"}]
    wide = ["column name"] + [f"column name_{n}" for n in range(2, 201)]
    tables = [
        ("a,a\n1,2\n", "csv", twice),
        ("\ufeffsep=;\r\na;a\r\n1;2\r\n", "csv", twice),
        ("Report\n\na\ta\n1\t2\n", "csv", twice),
        ("a\ta\n1\t2\n", "tsv-escaped", twice),
        ("x,y\na|a\n1|2\n", "csv --skip-lines 1", twice),
        ("x,y\na,a\n1,2\n", "csv --skip-lines 1 --pipe cat", twice),
        ("a,a\n1,2\n", "csv --columns a:int", [{"a": 1, "a_2": 2}]),
        ("a,a,a_2\n1,2,3\n", "csv", [{"a": "1", "a_3": "2", "a_2": "3"}]),
        ("a,,b\n1,2,3\n", "csv", [{"a": "1", "column_2": "2", "b": "3"}]),
        ('-it\'s $x,"b,""\nc",é:d,é:d,\x1b\n1,2,3,4,5\n', "csv",
         [{"-it's $x": "1", "b___c": "2", "é:d": "3", "é:d_2": "4", "\x1b": "5"}]),
        (",".join(wide[:1] * 200) + "\n" + ",".join("1" * 200) + "\n", "csv", [dict.fromkeys(wide, "1")]),
        ("1;2\n", "csv --no-header --columns a,b", plain),
        ('x\n"1";"2"\n', "csv --skip-lines 1 --no-header --columns a,b", plain),
        ("1,2\n", "tsv --no-header --columns a,b", plain),
    ]
    jobs = ["--strict", "--resume {}.state --strict", "--resume {}.state --transaction --settle 0s --after move=done"]
    for n, (text, options, want) in enumerate(tables):
        for m, job in enumerate(jobs):
            name = f"t{n}-{m}"
            Path(root, name).write_bytes(text.encode())
            follow_hint(root, f"produce {name} {name} --input {options} {job.format(name)}")
            equal((name, rows(root, name)), (name, want))


def test_a_job_continues_within_a_file_and_returns_to_headers(root):
    job = "produce t '*.csv' --input csv --skip-lines 1 --resume state --strict"
    Path(root, "1.csv").write_bytes(b"title\na,,b\n1,,2\n3,4,5\n")
    typed(root, job, 5)
    assert "use --skip-lines 2 --no-header" in typed(root, job, 5).stderr
    follow_hint(root, job)
    Path(root, "2.csv").write_bytes(b"title\na,b\n6,7\n")
    typed(root, job)
    equal(rows(root, "t"), [{"a": "1", "b": "2"}, {"a": "3", "column_2": "4", "b": "5"}, {"a": "6", "b": "7"}])


def test_a_job_without_headers_cannot_forget_that(root):
    job = "produce t '*.csv' --input csv --resume state"
    Path(root, "1.csv").write_bytes(b"ana,rome\n")
    typed(root, job + " --no-header --columns name,city")
    Path(root, "2.csv").write_bytes(b"bob,oslo\ncy,bern\n")
    assert "other framing options" in typed(root, job, 4).stderr


def test_lines_need_no_input_option(root):
    assert "need no --input" in typed(root, "produce t --input jsonl", 2).stderr
    assert "need no --input" not in typed(root, "produce t --input xml", 2).stderr


def test_only_whole_amounts_lose_the_formula_guard(root):
    amounts = ["-7,25", "-$9,000.10", "-€1.000,5", "-£.5", "-0.1%"]
    others = ["-2*3", "-$B2", "-$", "-,", "-%", "-5%%", "-$€5", "-5€", "-¥5", "--5", " -5,0", "-5,=A1", "+5,0"]
    spool(root, "produce", "t", input="\n".join(amounts + others).encode())
    cells = [cell for cell, in csv.reader(spool(root, "consume", "t", "--csv", "value").decode().splitlines())]
    equal(cells, ["value", *amounts, *("'" + text for text in others)])


def test_an_export_that_commits_stops_at_a_new_field_but_not_at_a_tombstone(root):
    spool(f"{root}/log", "produce", "t", "-K=", "--null-marker", "NULL",
          input=b'k={"a":1,"b":2}\nk=NULL\nk={"b":3}\nk={"a":4,"it\'s, new":5}\n')
    for command in "consume t -f", "consume t -g g":
        done = typed(root, f"{command} --csv '*'", 5)
        equal((command, done.stdout), (command, "a,b\n1,2\n,3\n"))
        assert "offset 3" in done.stderr and "warning" not in done.stderr, done.stderr
    equal(typed(root, "consume t -g g -F %o").stdout, "3")
    assert "offset 3" in typed(root, "consume t -g piped --pipe cat --csv '*'", 5).stderr
    whole = 'a,b,"it\'s, new"\n1,2,\n,3,\n4,,5\n'
    equal(typed(root, "consume t --csv '*' --strict").stdout, whole)
    equal(follow_hint(root, "consume t -f -c 3 --csv '*'"), whole)


if __name__ == "__main__":
    main(globals())
