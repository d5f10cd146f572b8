#!/usr/bin/env python3
# ctest: slow
"""Nothing typed is dropped in silence, a group owns its uncommitted partitions, and only terminals get reports."""

import json
import os
import pty
import shlex
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main, on_terminal
from shell import each_backend
from text_commands import has

NUMBERS = "".join(f"{n}\n" for n in range(30))


def backends(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    return each_backend(root)


def said(run, line, status=0, text=""):
    """Returns the command's stderr."""
    run(line, status, text)
    return run.said


def test_a_replaced_value(root):
    for run in backends(root):
        run("produce t --partitions 3 --partitioner rr", text=NUMBERS)
        has(said(run, "consume t -c 2 --count 1"), "-c (--count) is given more")
        has(said(run, "produce u --input csv --columns a --columns b", text="b\n1\n"), "commas")
        has(said(run, "consume t --pipe cat --pipe sort", 2), "--pipe")
        has(said(run, "consume t -o 1 -o 2"), "-o 2 replaces")
        has(said(run, "topics alter t -c segment.ms=1h -c segment.ms=2h"), "sets segment.ms more")
        for harmless in "-p 0 -p 1", "-o 1 -o :3", "--grep 1 --grep 2", "-c 1 -c 2 -q":
            equal(said(run, f"consume t {harmless}"), "")


def test_options_of_a_new_topic(root):
    produce = "produce t --value x"
    new = f"{produce} --partitions 2 --config-topic retention.ms=1d"
    for run in backends(root):
        equal([said(run, new), said(run, new)], ["", ""])
        has(said(run, f"{produce} --config-topic retention.ms=2d"), "exists with retention.ms=86400000", "topics alter")
        has(said(run, f"{produce} --config-topic segment.ms=1h"), "segment.ms=3600000 is not applied")
        has(said(run, f"{produce} --partitions 3"), "exists and has 2")


def test_habits_of_other_tools(root):
    run = next(backends(root))
    for name in "a.log", "b.log":
        run.append(name, "x\n")
    has(said(run, "produce a.log b.log"), "'a.log' is the topic here", "not loaded")
    has(said(run, "produce a.log", text="x\n"), "'a.log' is the topic here")
    for meant in "-t a.log b.log", "b.log b.log":
        equal(said(run, f"produce {meant}"), "")
    for program in "--exec 'echo {}'", """--exec 'echo "x/{}.txt"'""", "--run echo {}":
        has(said(run, f"consume b.log {program}"), "does not replace {}")
    for command in "xargs -I{} echo {}", "echo '{}'", "grep -v '^{}$'", "awk '{} END { print NR }'":
        equal(said(run, f"consume b.log --exec {shlex.quote(command)}"), "")


def test_a_dump_goes_whole_into_a_new_topic(root):
    rows = [json.dumps({"partition": n % 3, "payload": str(n)}) + "\n" for n in range(30)]
    for run in backends(root):
        run.append("dump", "".join(rows[:2]))
        has(said(run, "produce resumed -J dump --resume state"), "has fewer partitions than the input")
        run.append("dump", "".join(rows[2:]))
        for topic, more, warnings in ("resumed", "--resume state", 0), ("one", "", 1), ("piped", "--pipe cat", 1):
            equal(said(run, f"produce {topic} -J dump {more}").count("has fewer partitions than the input"), warnings)
            equal(run(f"consume {topic}"), NUMBERS.split())
        for n, way in enumerate(("--partitions 3", "-p 0")):
            equal(said(run, f"produce calm{n} -J dump --pipe cat {way}"), "")
        run("produce two -J dump --partitions 2")
        equal(run("consume two -p 1"), [str(n) for n in range(1, 30, 3)])
        has(said(run, "produce one -J dump", 5), "has no partition 1")


def test_partitions_that_are_added_after_a_kill_are_kept(root):
    run = next(backends(root))
    rows = [json.dumps({"partition": n % 3, "payload": str(n)}) + "\n" for n in range(30)]
    run.append("dump", "".join(rows[:15]))
    job = "produce t -J dump --resume state"
    run.start(f"{job} -fq", "killed")
    run("consume t -F %o -f --retry -c 15")
    Server.running[-1].kill()
    Server.running[-1].wait()
    run("topics alter t -p 3")
    run.append("dump", "".join(rows[15:]))
    assert "fewer partitions" not in said(run, job)
    equal([[int(n) for n in run(f"consume t -p {p}")] for p in range(3)],
          [[*range(15), *range(15, 30, 3)], [*range(16, 30, 3)], [*range(17, 30, 3)]])


def test_partitions_without_a_commit(root):
    for run in backends(root):
        run("produce t --partitions 3 --partitioner rr", text=NUMBERS)
        for group in "abc":
            run(f"reset-offsets -g {group} -t t:0 --to-offset 1 --execute")
        run("reset-offsets -g a --all-topics --to-latest --execute")
        equal((run("consume t -g a"), run.said), ([], ""))
        run("reset-offsets -g a --undo --execute")
        equal(len(run("consume t -g a")), 29)
        equal((run("reset-offsets -g b --all-topics --export"), run.said), (["t,0,1"], ""))
        has(said(run, "reset-offsets -g b --all-topics --shift-by 1 --execute"),
            "partitions 1,2 of topic 't' are not reset")
        has(said(run, "reset-offsets -g a --to-group b --execute"), "group 'b' has no offset")
        has(said(run, "consume t -g c --reset latest"), "none for partitions 1,2", "skips 20 records")
        equal((run("consume t -g new --reset latest"), run.said), ([], ""))


def shell_on_terminal(root, script):
    """The first line that the terminal at stderr shows."""
    ours, theirs = pty.openpty()
    with subprocess.Popen(["sh", "-c", script.format(spool=shlex.join([SPOOL, "-d", root]))], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL, stderr=theirs) as child, open(ours, "rb") as terminal:
        os.close(theirs)
        line = terminal.readline()
        child.communicate()
    return line.decode()


def test_reports_for_a_terminal(root):
    run = next(backends(root))
    log = str(run.folder / "log")
    equal((run("produce t", text=NUMBERS), run.said), ([], ""))
    equal((run("consume t -n 5 --grep 7"), run.said), (["27"], ""))
    for program in [], ["--exec", "cat"]:
        has(on_terminal(log, "consume", "t", "-n", "5", "--grep", "7", *program)[1], "left 1 of the last 5")
    equal(on_terminal(log, "consume", "t", "-n", "2", "--grep", "2")[1], "28\n29\n")
    has(shell_on_terminal(log, "{spool} consume t -g g -f | head -n 1"), "exited early", "has not moved")
    shown = shell_on_terminal(log, "({spool} consume t -g counted -f -c 99 | head -n 1) 2>&1 | grep : >&2")
    assert "exited early" in shown and "-c N" not in shown, shown
    has(shell_on_terminal(log, "{spool} consume t -g whole | cat; echo done >&2"), "done")
    has(shell_on_terminal(log, "{spool} serve --listen 127.0.0.1:0 --stdin-eof-exits"), "serving", "on 127.0.0.1:")


if __name__ == "__main__":
    sys.exit(main(globals()))
