#!/usr/bin/env python3
"""What a person is told: empty results, moved groups, lag as time, and views that fit a terminal."""

import json
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, equal, main, on_terminal, spool
from shell import each_backend
from text_commands import has


def said(root, *argv, status=0):
    done = subprocess.run([SPOOL, "-d", root, *argv], capture_output=True, check=False, timeout=60)
    equal(done.returncode, status)
    return done.stderr.decode()


def test_an_empty_result_is_explained(root):
    spool(root, "produce", "t", "-k", "a[1]", input=b'{"status":1}\n' * 3000)
    spool(root, "produce", "avro", "-w", input=b"\0\0\0\0\7\2")
    spool(root, "topics", "create", "none")
    has(on_terminal(root, "consume", "t", "--where", ".Status == 1")[1], "3,000 read, 0 matched",
        "no record has .Status", ".status?")
    assert "no record has" not in on_terminal(root, "consume", "t", "--where", ".status == 2")[1]
    has(on_terminal(root, "consume", "t", "-o", "end")[1], "no records in that range", "0 to 2999")
    has(on_terminal(root, "consume", "none")[1], "is empty")
    has(on_terminal(root, "consume", "avro", "--grep", "x")[1], "--value-schema")
    equal(said(root, "consume", "t", "--grep", "x"), "")
    for key in "a[1]", r"a\[1]":
        equal(said(root, "consume", "t", "--key", key, "--fail-empty"), "")


def test_reset_takes_a_time(root):
    for age in "3h", "2h", "1h":
        spool(root, "produce", "t", "--value", age, "--timestamp", age)
    equal(spool(root, "consume", "t", "-g", "g", "--reset", "150m"), b"2h\n1h\n")
    equal(spool(root, "consume", "t", "-g", "g", "--reset", "150m"), b"")
    equal(said(root, "consume", "t", "-g", "new", "-o", "end"), "")
    has(said(root, "consume", "t", "-g", "g", "--reset", "5", status=2), "a time")


def test_options_that_mean_something_else(root):
    spool(root, "produce", "t", "--value", "x", "--timestamp", "2h")
    spool(root, "produce", "t", "--value", "y")
    for group in [], ["-g", "g"]:
        has(said(root, "consume", "t", *group, "--from", "2024-03-01", "--to", "2024-03-03", status=2), "--until")
    has(said(root, "reset-offsets", "-g", "g", "-t", "t", "--to", "1700000000", "-y", status=2), "@1700000000")
    has(said(root, "replay", "t", "-c", "1"), "up to 2h00m", "--speed max")
    has(said(root, "consume", "nosuch", status=3), root)
    has(on_terminal(root, "produce", "new", "--value", "x")[1], "created topic 'new'", root)


def test_lag_as_time(root):
    for run in each_backend(root):
        for topic, age in ("t", "3h"), ("t", "2h"), ("t", "1h"), ("other", "1h"):
            run(f"produce {topic} --value x --timestamp {age}")
        run("consume t -g late -c 1")
        run("consume other -g done")
        ages = {row["group"]: row["lag_ms"] for row in json.loads("".join(run("group describe --long -J")))}
        assert ages["done"] == 0 and 7_200_000 <= ages["late"] < 10_800_000, ages
        run("groups describe --group late --max-lag-time 150m")
        run("groups describe --max-lag-time 90m", 1)
        run("groups describe -t other --max-lag 0")
        equal(run("groups list -t t"), ["late"])
        equal(len(json.loads("".join(run("topic describe --topic t -J")))), 1)


def test_watch_shows_the_trend(root):
    spool(root, "produce", "t", input=b"x\n" * 100)
    spool(root, "consume", "t", "-g", "g", "-c", "1")
    with subprocess.Popen([SPOOL, "-d", root, "groups", "describe", "--watch=1"], stdout=subprocess.PIPE) as watch:
        def until(text):
            while not (line := watch.stdout.readline()).rstrip().endswith(text):
                assert line
        try:
            until(b"stalled")
            spool(root, "produce", "t", input=b"x\n" * 100)
            until(b"falling behind")
            spool(root, "consume", "t", "-g", "g", "-c", "150")
            until(b"s")
        finally:
            watch.terminate()


def test_views_fit_80_columns(root):
    group, topic = "a-consumer-group-of-the-billing-service", "orders.of.the.european.shops.version-2"
    spool(root, "produce", topic, input=b"x\n" * 3)
    spool(root, "consume", topic, "-g", group, "-c", "1")
    names = "produce", "consume", "topics", "groups", "reset-offsets", "replay", "serve"
    commands = [[], ["--help"], *([name, "--help"] for name in names)]
    commands += [["serve", name, action, "--help"]
                 for name in ("users", "acls", "quotas") for action in ("list", "delete")]
    commands += [["groups", "describe", *more] for more in ([], ["--long"], ["--members"])]
    for command in commands:
        shown = on_terminal(root, *command)[1]
        assert max(map(len, shown.splitlines())) <= 80, shown
    has(on_terminal(root)[1], "reset-offsets")
    has(spool(root, "groups", "describe").decode(), group, topic, "CLIENT-ID")


def test_a_terminal_gets_only_text_and_loses_no_line(root):
    status, shown = on_terminal(root, "produce", "t", typed=b"short\n" + b"x" * 5000 + b"\n")
    equal((status, spool(root, "consume", "t")), (5, b"short\n"))
    has(shown, "Ctrl-D", "line 2: the terminal has cut")
    spool(root, "produce", "t", "--value", "a\x1b[2Jb\x9bc")
    for form in "text", "json":
        shown = on_terminal(root, "topics", "dump", "t", "--print-data-log", "--format", form)[1]
        assert "\x1b" not in shown and "\x9b" not in shown, shown


def test_a_sheet_comes_back(root):
    sheet = b"id,Unit Price,value\n89490200001234567890,1.5,=A1\n"
    spool(root, "produce", "t", "--input", "csv", input=sheet)
    equal(spool(root, "consume", "t", "--csv", "*", "--no-formula-guard"), sheet)
    equal(spool(root, "consume", "t", "--csv", '.id,."Unit Price",.value'), sheet.replace(b"=", b"'="))
    spool(root, "produce", "t", "--value", '{"id":89490200001234567890,"new":[1234567.123456789012,1.50]}')
    has(spool(root, "consume", "t", "--csv", "offset,*").decode(), "offset,id,Unit Price,value,new\n")
    equal(spool(root, "consume", "t", "-n", "1", "-F", "%v{.id} %v{.new}"),
          b"89490200001234567890 [1234567.123456789012,1.5]")
    for pattern in ['{"id":8'], ['{"id":89{1}4'], ["[1234567.1", "--fixed-strings"]:
        equal(spool(root, "consume", "t", "-F", "%o", "--grep", *pattern), b"1")


if __name__ == "__main__":
    sys.exit(main(globals()))
