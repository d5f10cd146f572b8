#!/usr/bin/env python3
# ctest: slow
"""--reset at a committed offset that was deleted, and in a partition that is added under a running group."""

import os
import signal

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell


def shells(root):
    os.environ["XDG_STATE_HOME"] = root
    return Shell(root), Shell(root, served=True)


def test_deleted_offset(root):
    for run in shells(root):
        run("produce t", text="0\n1\n2\n3\n")
        for holder in "-g a", "-g b", "-g stage --to out", "--offsets-file file":
            run(f"consume t {holder} -c 1")
        run("consume t -g level -c 3")
        run("topics trim t -o 3 -y")
        for more in "-g a", "-g a -f", "-g stage --to out", "--offsets-file file":
            equal(run(f"consume t --reset error {more}", 1), [])
            assert "offsets 1 to 2 were deleted" in run.said and "--reset earliest" in run.said, run.said
        for more in "-g a --reset earliest", "-g b --reset latest":
            equal(run(f"consume t {more}", 1), ["3"])
            assert "warning: t-0: offsets 1 to 2 were deleted" in run.said, (more, run.said)
        equal(run("consume t -g level --reset error"), ["3"])


def test_only_a_marker_is_deleted(root):
    for run in shells(root):
        run("produce t --transaction", text="old\n")
        equal(run("consume t -g plain"), ["old"])
        run("consume t -g stage --to out --exec cat")
        run("produce t", text="new\n")
        run("topics trim t -o 2 -y")
        equal(run("consume t -g plain --reset error"), ["new"])
        run("consume t -g stage --to out --exec cat --reset error")
        equal(run("consume out"), ["old", "new"])


def check_added_partition(run, reset):
    run(f"produce {reset}", text="old\nlive\n")
    run(f"consume {reset} -g {reset} -c 1")
    output = run.start(f"consume {reset} -g {reset} -f --reset {reset}", reset)
    eventually("the commit", lambda: run(f"groups export {reset}") == [f"{reset},0,2"])
    if run.where[0] == "-b":  # on a directory, a stopped member might hold a lock
        Server.running[-1].send_signal(signal.SIGSTOP)
    run(f"topics alter {reset} -p 2")
    run(f"produce {reset} -p 1", text="first\n")
    Server.running[-1].send_signal(signal.SIGCONT)
    eventually("the first record", lambda: "first" in output.read_text().splitlines())


def test_added_partition(root):
    for run in shells(root):
        for reset in "latest", "error":
            check_added_partition(run, reset)


if __name__ == "__main__":
    main(globals())
