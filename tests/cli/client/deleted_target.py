#!/usr/bin/env python3
"""A stage whose target is deleted on a cluster does not wait for that topic for ever."""

import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, main, spool


def start_stage(root, *options):
    """Its program deletes the target when it first sees the second record."""
    log = f"{root}/log"
    spool(log, "produce", "in", input=b"a\nb\n")
    address = f"127.0.0.1:{Server(log).port}"
    program = f'read -r x; if [ $x = b ] && mkdir once; then "{SPOOL}" topics delete -qy out -d log >&2; fi; echo $x'
    with Path(root, "err").open("w") as err:
        stage = subprocess.Popen([SPOOL, "consume", "in", "-b", address, "-g", "g", "--to", "out", "--commit", "each",
                                  "--exec", program, *options], cwd=root, stderr=err)
    Server.running.append(stage)
    return stage


def test_one_run_fails(root):
    assert start_stage(root).wait(PATIENCE) == 3
    assert "topic 'out' was deleted" in Path(root, "err").read_text()


def test_follower_stops_too(root):
    """It must not go on in a new topic that lacks the first result."""
    assert start_stage(root, "-f").wait(PATIENCE) == 3
    assert "topic 'out' was deleted" in Path(root, "err").read_text()


if __name__ == "__main__":
    main(globals())
