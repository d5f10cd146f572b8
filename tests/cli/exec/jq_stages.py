#!/usr/bin/env python3
# ctest: slow
"""Storing with --jq, --key-from and --timestamp-from: each record gives all of its results once, or none."""

import json
import os
import random
import shlex
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, on_terminal
from shell import Shell, each_backend


def jobs(framing=""):
    """By target: the commands that read the topic or the file "in"."""
    return {"c": "consume in -g g --to c", "r": "replay in --speed max --resume r.state --to-topic r",
            "p": f"produce p in --resume p.state {framing}"}


def test_a_failed_record_stores_nothing(root):
    for run in each_backend(root):
        run.append("in", 'a|[1,2]\nb|[3,"x"]\nc|[]\nd|\ne|[5]\n')
        framing = "-K '|' -Z -H h=1 --timestamp 4102444800"
        for topic in "in", *jobs():
            run(f"topics create {topic} -c message.timestamp.after.max.ms=9223372036854775807")
        run(f"produce in in {framing}")
        for target, job in jobs(framing).items():
            run(f"{job} --jq '.[] + 1'", 5)
            assert "cannot apply +" in run.said and "--dead-letter" in run.said, run.said
            equal(run(f"consume {target}"), ["2", "3"])
            run(f"{job} --jq '.[] + 1' --dead-letter {target}.dlq --summary")
            counts = json.loads(run.said.splitlines()[-1])
            equal([counts[name] for name in ("read", "written", "filtered", "dead_lettered")], [4, 2, 1, 1])
            equal(run(rf"consume {target} -F '%k%v %h %T\n' --null-marker=-"),
                  [f"{record} h=1 4102444800000" for record in ("a2", "a3", "d-", "e6")])
            equal(run(f"consume {target}.dlq -K ' '"), ['b [3,"x"]'])
        run("produce keyed --jq '.[]' --key-from .k --on-bad skip", text='[{"k":1},{}]\n\n[{"k":2},{"k":3}]\n')
        equal(run(r"consume keyed -F '%k\n'"), ["1", "2", "3"])


def test_kills_leave_each_result_once(root):
    rand = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    for run in each_backend(root):
        program = "--jq '. as $n | range($n % 3) | [$n, .]'"
        # A killed member of a cluster's group would hold its partitions until its session ends.
        chosen = {target: job for target, job in jobs().items() if target != "c" or "-d" in run.where}
        run("topics create c r p")
        for turn in range(3):
            text = "".join(f"{n}\n" for n in range(turn * 9000, (turn + 1) * 9000))
            run.append("in", text)
            run("produce in", text=text)
            for target, job in chosen.items():
                child = subprocess.Popen([SPOOL, *run.where, *shlex.split(f"{job} {program} -f -q --linger 0")],
                                         cwd=run.folder)
                Server.running.append(child)
                line = turn * 9000 + rand.randrange(9000)
                probe = f"consume {target} -n +{line} -c 1 --isolation-level read_uncommitted"
                eventually("some results", lambda run=run, probe=probe: run(probe))
                child.kill()
                child.wait()
        for target, job in chosen.items():
            run(f"{job} {program}")
            equal(run(f"consume {target}"), [f"[{n},{i}]" for n in range(27000) for i in range(n % 3)])


def test_rekeying(root):
    run = Shell(root)
    text = "".join(f'{n}|{{"u": {n % 7}, "at": {1767225600 + n}}}\n' for n in range(40))
    run("produce in -K '|' --partitions 4 --partitioner rr --config-topic cleanup.policy=compact", text=text)
    fields, shown = "--key-from .u --timestamp-from .at", r"-F '%p %k %T %v\n'"
    run(f"produce want {fields} --partitions 4", text="\n".join(run("consume in")))
    run("topics create piped -p 4")
    for target, job in {"c": jobs()["c"], "r": jobs()["r"], "piped": "consume in -g p --pipe cat --to piped"}.items():
        run(f"{job} {fields}")
        equal(sorted(run(f"consume {target} {shown}")), sorted(run(f"consume want {shown}")))
        assert '"compact"' not in "".join(run(f"topics describe {target} -J"))
    run("produce in -k gone -Z --timestamp 1767225000")
    run(f"{jobs()['c']} {fields}", 5)
    run(f"{jobs()['c']} {fields} {run.said.split('out, add ')[1].splitlines()[0]}")
    run(f"{jobs()['r']} --key-from '$key + \"!\"' --timestamp-from .at")
    equal(run(r"consume r --key 'gone!' -F '%V %T\n'"), ["-1 1767225000000"])


def test_schema_types_reach_the_program(root):
    run = Shell(root)
    run.append("m.proto",
               'syntax = "proto3"; message M { int64 net_cents = 1; repeated int64 parts = 2; int32 n = 3; }')
    schema = "--value-schema m.proto:M"
    run(f"produce in {schema} --jq '{{net_cents: ., parts: [10, 9]}}' --value 5")
    program = """--jq '.net_cents *= 2 | [.netCents, .n + 1, (.parts | add, min), "\\(.parts[0])\\(.parts[1])"]'"""
    want = ['[10,1,19,"9","109"]']
    equal(run(f"consume in {schema} {program}"), want)
    for target in "cr":
        run(f"{jobs()[target]} {schema} {program}")
        equal(run(f"consume {target}"), want)
    run(f"consume in -g e --to e {schema} --to-value-schema m.proto:M --jq '.n = 3 | del(.parts)'")
    run(f"consume e -g k --to k {schema} --key-from '.net_cents + .n'")
    equal(run(f"consume k {schema} -K ' '"), ['8 {"netCents":"5","parts":[],"n":3}'])
    edit = f"{schema} --jq 'with_entries(select(.key != \"parts\"))'"
    run(f"consume in -g w --to w {edit} --key-from '.net_cents * 2 + .n'")
    equal(run("consume w -F %k") + run(f"consume in {edit} -F '%v{{.net_cents * 2 + .n}}'"), ["10", "10"])


def test_guards_and_notices(root):
    run = Shell(root)
    run.append("0.csv", "n,m\n5,1\n")
    for pattern in "x", "a", "a|b":
        run.append(f"{pattern}.log", "a\n\nb\n")
        program = f"""--jq '$value | capture("(?<c>{pattern})")'"""
        run(f"produce t {pattern}.log --resume {pattern}.state {program}")
        equal("no text matches" in run.said, pattern == "x")
    for options in ["--where 'now > 0'", "--key-from '$ENV.A'", "--timestamp-from '$timestamp'", "--jq '$offset'"]:
        run(f"produce t 0.csv --resume s {options}", 2)
        assert "cannot use" in run.said, run.said
    run("produce cities", text='"Bonn"\n' + r'"K\u00f6ln \u001b\u009b \\u00f6"')
    equal(run("consume cities --grep K\u00f6ln"), [])
    equal(len(run("consume cities " + run.said.split("them: ")[1].replace("PATTERN", "K\u00f6ln"))), 1)
    assert "K\u00f6ln " + r"\u001b\u009b \\u00f6" in on_terminal(run.folder / "log", "consume", "cities", "--pretty")[1]


if __name__ == "__main__":
    main(globals())
