#!/usr/bin/env python3
"""Nothing typed is dropped in silence, a group owns its uncommitted partitions, and only terminals get reports."""

import json
import os
import pty
import shlex
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main, on_terminal
from text_commands import has

NUMBERS = "".join(f"{n}\n" for n in range(30))


def backends(root):
    """For a directory and a cluster, a function that runs a command and returns its stdout and stderr."""
    for where in ["-d", f"{root}/log"], ["-b", f"127.0.0.1:{Server(f'{root}/hub').port}"]:
        def run(*argv, stdin="", status=0, where=where):
            done = subprocess.run([SPOOL, *where, *argv], input=stdin, capture_output=True, text=True, check=False,
                                  cwd=root, timeout=100, env=os.environ | {"XDG_STATE_HOME": f"{root}/state"})
            assert done.returncode == status, done
            return done.stdout, done.stderr

        yield run


def test_a_replaced_value(root):
    for run in backends(root):
        run("produce", "t", "--partitions", "3", "--partitioner", "rr", stdin=NUMBERS)
        has(run("consume", "t", "-c", "2", "--count", "1")[1], "-c (--count) is given more")
        has(run("produce", "u", "--input", "csv", "--columns", "a", "--columns", "b", stdin="b\n1\n")[1], "commas")
        has(run("consume", "t", "--pipe", "cat", "--pipe", "sort", status=2)[1], "--pipe")
        has(run("consume", "t", "-o", "1", "-o", "2")[1], "-o 2 replaces")
        has(run("topics", "alter", "t", "-c", "segment.ms=1h", "-c", "segment.ms=2h")[1], "sets segment.ms more")
        for harmless in ["-p", "0", "-p", "1"], ["-o", "1", "-o", ":3"], ["--grep", "1", "--grep", "2"], \
                ["-c", "1", "-c", "2", "-q"]:
            equal(run("consume", "t", *harmless)[1], "")


def test_options_of_a_new_topic(root):
    for run in backends(root):
        new = ["produce", "t", "--value", "x", "--partitions", "2", "--config-topic", "retention.ms=1d"]
        equal([run(*new)[1], run(*new)[1]], ["", ""])
        has(run(*new[:4], "--config-topic", "retention.ms=2d")[1], "exists with retention.ms=86400000", "topics alter")
        has(run(*new[:4], "--config-topic", "segment.ms=1h")[1], "segment.ms=3600000 is not applied")
        has(run(*new[:4], "--partitions", "3")[1], "exists and has 2")


def test_habits_of_other_tools(root):
    run = next(backends(root))
    for name in "a.log", "b.log":
        Path(root, name).write_text("x\n")
    has(run("produce", "a.log", "b.log")[1], "'a.log' is the topic here", "not loaded")
    has(run("produce", "a.log", stdin="x\n")[1], "'a.log' is the topic here")
    for meant in ["-t", "a.log", "b.log"], ["b.log", "b.log"]:
        equal(run("produce", *meant)[1], "")
    for program in ["--exec", "echo {}"], ["--exec", 'echo "x/{}.txt"'], ["--run", "echo", "{}"]:
        has(run("consume", "b.log", *program)[1], "does not replace {}")
    for command in "xargs -I{} echo {}", "echo '{}'", "grep -v '^{}$'", "awk '{} END { print NR }'":
        equal(run("consume", "b.log", "--exec", command)[1], "")


def test_a_dump_goes_whole_into_a_new_topic(root):
    rows = [{"partition": n % 3, "payload": str(n)} for n in range(30)]
    dump = Path(root, "dump")
    for number, run in enumerate(backends(root)):
        dump.write_text("".join(json.dumps(row) + "\n" for row in rows[:2]))
        resumed = ["produce", "resumed", "-J", "dump", "--resume", f"state{number}"]
        has(run(*resumed)[1], "has fewer partitions than the input")
        dump.write_text("".join(json.dumps(row) + "\n" for row in rows))
        for argv in resumed, ["produce", "one", "-J", "dump"], ["produce", "piped", "-J", "dump", "--pipe", "cat"]:
            equal(run(*argv)[1].count("has fewer partitions than the input"), int(argv is not resumed))
            equal(run("consume", argv[1])[0], NUMBERS)
        for way in ["--partitions", "3"], ["-p", "0"]:
            equal(run("produce", "calm" + way[1], "-J", "dump", "--pipe", "cat", *way)[1], "")
        run("produce", "two", "-J", "dump", "--partitions", "2")
        equal(run("consume", "two", "-p", "1")[0].split(), [str(n) for n in range(1, 30, 3)])
        has(run("produce", "one", "-J", "dump", status=5)[1], "has no partition 1")


def test_partitions_that_are_added_after_a_kill_are_kept(root):
    run = next(backends(root))
    rows = [json.dumps({"partition": n % 3, "payload": str(n)}) + "\n" for n in range(30)]
    Path(root, "dump").write_text("".join(rows[:15]))
    job = ["produce", "t", "-J", "dump", "--resume", "state"]
    with subprocess.Popen([SPOOL, "-d", "log", *job, "-fq"], cwd=root) as killed:
        run("consume", "t", "-F", "%o", "-f", "--retry", "-c", "15")
        killed.kill()
    run("topics", "alter", "t", "-p", "3")
    Path(root, "dump").write_text("".join(rows))
    assert "fewer partitions" not in run(*job)[1]
    equal([[int(n) for n in run("consume", "t", "-p", p)[0].split()] for p in "012"],
          [[*range(15), *range(15, 30, 3)], [*range(16, 30, 3)], [*range(17, 30, 3)]])


def test_partitions_without_a_commit(root):
    for run in backends(root):
        run("produce", "t", "--partitions", "3", "--partitioner", "rr", stdin=NUMBERS)
        for group in "abc":
            run("reset-offsets", "-g", group, "-t", "t:0", "--to-offset", "1", "--execute")
        run("reset-offsets", "-g", "a", "--all-topics", "--to-latest", "--execute")
        equal(run("consume", "t", "-g", "a"), ("", ""))
        run("reset-offsets", "-g", "a", "--undo", "--execute")
        equal(len(run("consume", "t", "-g", "a")[0].split()), 29)
        equal(run("reset-offsets", "-g", "b", "--all-topics", "--export"), ("t,0,1\n", ""))
        has(run("reset-offsets", "-g", "b", "--all-topics", "--shift-by", "1", "--execute")[1],
            "partitions 1,2 of topic 't' are not reset")
        has(run("reset-offsets", "-g", "a", "--to-group", "b", "--execute")[1], "group 'b' has no offset")
        has(run("consume", "t", "-g", "c", "--reset", "latest")[1], "none for partitions 1,2", "skips 20 records")
        equal(run("consume", "t", "-g", "new", "--reset", "latest"), ("", ""))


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
    log = f"{root}/log"
    equal(run("produce", "t", stdin=NUMBERS), ("", ""))
    equal(run("consume", "t", "-n", "5", "--grep", "7"), ("27\n", ""))
    for program in [], ["--exec", "cat"]:
        has(on_terminal(log, "consume", "t", "-n", "5", "--grep", "7", *program)[1], "left 1 of the last 5")
    equal(on_terminal(log, "consume", "t", "-n", "2", "--grep", "2")[1], "28\n29\n")
    has(shell_on_terminal(log, "{spool} consume t -g g -f | head -n 1"), "exited early", "has not moved")
    said = shell_on_terminal(log, "({spool} consume t -g counted -f -c 99 | head -n 1) 2>&1 | grep : >&2")
    assert "exited early" in said and "-c N" not in said, said
    has(shell_on_terminal(log, "{spool} consume t -g whole | cat; echo done >&2"), "done")
    has(shell_on_terminal(log, "{spool} serve --listen 127.0.0.1:0 --stdin-eof-exits"), "serving", "on 127.0.0.1:")


if __name__ == "__main__":
    sys.exit(main(globals()))
