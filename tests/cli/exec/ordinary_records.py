#!/usr/bin/env python3
# ctest: slow
"""A blank value does not stop a job, and one record's time in seconds is only a bad record."""

import os
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell, each_backend

ROWS = 'a:{"n":1}\nb:\nc: \t\nd:{"n":2}\n'


def test_blank_values_are_filtered_unless_the_topic_is_compacted(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root):
        run("produce log -K:", text=ROWS)
        run("produce table -K: --config-topic cleanup.policy=compact", text=ROWS)
        for n, (command, printed) in enumerate((
                ("consume {} -g g{} --jq .n", ["1", "2"]), ("consume {} -g g{} --csv *", ["n", "1", "2"]),
                ("consume {} -g g{} --jq . --csv *", ["n", "1", "2"]),
                ("replay {} --speed max --strict --jq .n", ["1", "2"]),
                ("consume {} -g g{} --jq .n --to staged", []),
                ("replay {} --speed max --jq .n --to-topic replayed", []))):
            equal((command, run(command.format("log", n)), run.said), (command, printed, ""))
        equal((run("consume staged"), run("consume replayed")), (["1", "2"], ["1", "2"]))
        equal(run("consume log --jq '$key'"), ["a", "b", "c", "d"])
        for options in "--jq .n", "--csv *", "--jq .n --to out":
            run(f"consume table -g t{len(options)} {options}", 5)
            assert "offset 1" in run.said, run.said
        run("replay table --speed max --jq .n --to-topic out", 5)


def test_a_topic_that_a_default_compacts_keeps_its_blank_values(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root, "-c", "log.cleanup.policy=compact"):
        if run.server:
            subprocess.run([SPOOL, "produce", "t", "-K:", "-b", run.server.address], input=ROWS.encode(), check=True)
            equal(run("consume t -g g --jq .n", 5), ["1"])


def test_threads_filter_blank_values(root):
    run = Shell(root)
    os.environ["SPOOL_TEST_CORES"] = "3"
    numbers = range(30_000)
    run("produce t", text="".join(f'{{"n":{n}}}\n' if n % 7000 else " \n" for n in numbers))
    wanted = [str(n) for n in numbers if n % 7000]
    equal((run("consume t --strict --jq .n"), run.said), (wanted, ""))
    run("consume t -g g --jq .n --to out")
    equal(run("consume out"), wanted)


def test_seconds_in_a_field_blame_the_record(root):
    run = Shell(root)
    run("produce t", text='{"due":4102444800000}\n{"due":4102444800}\n{"due":4102444800001}\n')
    for n, test in enumerate((".due > $timestamp", "$timestamp < .due + 1", ".due as $d | $d != $timestamp")):
        stage = f"consume t -g g{n} --where '{test}' --to out{n}"
        run(stage, 5)
        assert "offset 1" in run.said and "looks like seconds" in run.said, run.said
        run(f"{stage} --dead-letter dead{n}")
        equal((len(run(f"consume out{n}")), run(f"consume dead{n}")), (2, ['{"due":4102444800}']))
    for test in ("$timestamp > 1769860800 - 60", "$timestamp > $since", "$timestamp > ($since | tonumber)",
                 "1769860800 as $t | .due > 0 and $timestamp > $t", "def t: 1769860800; $timestamp == t"):
        run(f"consume t -g h --arg since 1769860800 --where '{test}' --to out --dead-letter dead", 2)


main(globals())
