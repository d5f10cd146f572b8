#!/usr/bin/env python3
# ctest: slow
"""A look is refused in the group of a stage, a program or another application."""

import os

import search_path  # noqa: F401
from harness import Client, Server, equal, eventually, main, on_terminal, spool
from raw_requests import commit
from shell import Shell


def both(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    return Shell(root), Shell(root, served=True)


def refused(run, group, options=""):
    before = run(f"groups export {group}", None)
    equal(run(f"consume t -g {group} {options}", 4), [])
    assert "--peek" in run.said and "--commit written" in run.said, run.said
    said = run.said
    equal(run(f"groups export {group}", None), before)
    return said


def test_a_stage(root):
    for run in both(root):
        run("produce t --partitions 2 --partitioner rr", text="1\n2\n")
        run("produce other --value x")
        run("consume t -g g --to out")
        run("produce t -p 0", text="3\n4\n")
        for options in "", "-p 1", "--commit end", "--jq .", "--exec cat", "--pipe cat --commit each":
            refused(run, "g", options)
        run("reset-offsets -g g -t t --to-current -y")
        refused(run, "g")
        for options in "--peek", "--commit never", "--offsets-file unwritten -p 0 -o 1":
            equal(run(f"consume t -g g {options}"), ["3", "4"])
        equal(run("consume other -g g"), ["x"])
        equal(run("consume t -g g -c 1 --exec cat --commit written"), ["3"])
        equal(run("consume t -g g --exec cat"), ["4"])


def test_a_program(root):
    for run in both(root):
        run("produce t", text="1\n2\n")
        run("consume t -g g --exec cat")
        run("groups copy g copy")
        run("reset-offsets -g g -t t --to 1 -y")
        for group in "g", "copy":
            refused(run, group)
        equal((run("consume t -g g --pipe cat"), run.said), (["2"], ""))
        # A takeover lasts even if it reads nothing.
        run("consume t -g g --commit written")
        run("produce t --value 3")
        equal((run("consume t -g g"), run.said), (["3"], ""))


def test_live_members(root):
    _, run = both(root)
    run("produce t --value 1")
    shown = run.start("consume t -g g -f --commit never -X client.id=billing -X heartbeat.interval.ms=100", "shown")
    eventually("the member", shown.read_text)
    cluster = run.where
    for run.where in ["-d", "log"], cluster:
        assert "-X client.id=billing" in refused(run, "g")
    for options in "-X client.id=billing", "--commit written":
        run(f"consume t -g g -c 0 {options}")


def test_offsets_of_an_application_stop_only_a_person(root):
    spool(root, "produce", "t", input=b"1\n2\n3\n4\n")
    server = Server(root)
    for group in "person", "cron":
        commit(Client(server), group, "t", "")
    status, shown = on_terminal(root, "consume", "t", "-g", "person")
    equal((status, "--peek" in shown, spool(root, "groups", "export", "person")), (4, True, b"t,0,0\n"))
    for options in ["--commit", "written"], []:
        equal(on_terminal(root, "consume", "t", "-g", "person", "-c", "1", *options)[0], 0)
    equal(spool(root, "consume", "t", "-g", "cron"), b"1\n2\n3\n4\n")


if __name__ == "__main__":
    main(globals())
