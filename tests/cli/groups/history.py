#!/usr/bin/env python3
# ctest: slow
"""What groups history shows, which runs warn, and what --undo=N restores, on both backends."""

import json
import os
import pwd
import re
import shutil
import struct
from pathlib import Path

import search_path  # noqa: F401
from harness import Client, Server, equal, eventually, main, string
from shell import Shell

ONE = struct.pack(">i", 1)


def both(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/True/state"
    return Shell(root), Shell(root, served=True)


def numbers(end, first=0):
    return "".join(f"{n}\n" for n in range(first, end))


def moves(run, group="g"):
    return json.loads("".join(run(f"groups history {group} -J")))


def hinted(run, name):
    """The arguments of the hint's command, without the options for its location."""
    return re.search(rf"run: spool ({name} .*?) (-d|-b) \S+$", run.said, re.M)[1]


class Application(Client):
    """Another client of the group g."""

    def __init__(self, run):
        self.port = int(run.where[1].rsplit(":", 1)[1])
        super().__init__(self)
        eventually("the coordinator", lambda: self.ask(10, 0, string("g"))[:2] == bytes(2))

    def commit(self, offset, metadata=""):
        body = (string("g") + struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + ONE + string("t") + ONE +
                struct.pack(">iq", 0, offset) + string(metadata))
        eventually("the commit", lambda: self.ask(8, 2, body)[-2:] == bytes(2))

    def committed(self):
        reply = self.ask(9, 1, string("g") + ONE + string("t") + ONE + bytes(4))
        return struct.unpack_from(">q", reply, 15)[0], reply[25:-2].decode()


def test_the_listing(root):
    for run in both(root):
        run("produce t", text=numbers(9))
        run("consume t -g g -c 2 --to out")
        run("consume t -g g -c 0 --to out")
        equal((run("groups history g"), moves(run), list(run.folder.rglob("spool.history.*"))), ([], [], []))
        assert re.search("no recorded moves in '.+'\nhint: -b sees only", run.said), run.said
        run("consume t -g g -c 3 --to out --exec 'cat # secret'")
        run("reset-offsets -g g -t t --to 1 -y --force")
        run("groups delete g")
        user = pwd.getpwuid(os.geteuid()).pw_name
        equal([re.split(r"  +", re.sub(r"\d{4}-[-\d]+ [:\d]+", "TIME", line)) for line in run("groups history g")],
              [["MOVE", "TIME", "USER", "COMMAND", "PARTITIONS", "OFFSETS"],
               ["3", "TIME", user, "groups delete", "1", "1 removed"],
               ["2", "TIME", user, "reset-offsets", "1", "-4"],
               ["1", "TIME", user, "consume --to out", "1", "+3"]])
        equal(moves(run)[-1] | {"time": 0}, {"move": 1, "time": 0, "user": user, "command": "consume --to out",
                                             "topic": "t", "partition": 0, "old_offset": 2, "new_offset": 5})
        for options, status in ("-g g --undo=4", 3), ("-g g --undo=0", 2), ("-g g --undo 1", 2), \
                               ("--all-groups --undo=1", 2):
            run(f"reset-offsets {options}", status)


def test_a_look_at_an_application_is_undone(root):
    _, run = both(root)
    run("produce t", text=numbers(9))
    application = Application(run)
    for offset, options in enumerate(("", "--grep 7 -q", "--pipe 'grep 7'", "--to out"), 1):
        application.commit(offset, "its own 100% \n")
        run("consume t -g g --peek")
        equal(run.said, "")
        run(f"consume t -g g {options}")
        equal((run.said.count("another application"), run.said.count("add --peek")), (1, 1))
        undo = hinted(run, "reset-offsets")
        run(undo)
        equal(application.committed()[0], 9)
        run(f"{undo} -y")
        equal(application.committed(), (offset, "its own 100% \n"))
    # A rewind leaves the offsets with the application.
    run("reset-offsets -g g -t t --to 1 -y")
    equal(application.committed(), (1, ""))
    for warnings in 1, 0:
        run("consume t -g g -c 1")
        equal(run.said.count("another application"), warnings)


def test_a_backlog_in_partitions_without_offsets(root):
    _, run = both(root)
    run("produce t --partitions 2 --partitioner rr", text="a\nb\n")
    run("produce u --value a")
    run("topics create empty")
    Application(run).commit(1)
    # A run commits its start even in an empty topic.
    for topic in "empty", "u", "t":
        run(f"consume {topic} -g g")
        run(hinted(run, "reset-offsets") + " -y")
        equal(run("groups export g"), ["t,0,1"])
        shutil.rmtree(run.folder / "state")


def test_a_run_without_its_target_is_undone(root):
    for run in both(root):
        stage = "consume t -g g --to out"
        for end, options in (3, "--commit written"), (6, "--to other"):
            run("produce t", text=numbers(end - 1, end - 3))
            run(stage)
            equal(run.said, "")
            run("produce t", text=numbers(end, end - 1))
            run(f"consume t -g g {options}")
            assert "topic 'out'" in run.said, run.said
            run(hinted(run, "reset-offsets") + " -y")
        run(stage)
        equal((run.said, run("consume out")), ("", numbers(6).split()))
        run("produce t --value 6")
        run("consume t -g g -J --to other --state counts --exec cat", 4)
        assert "has run without a state" in run.said and "--undo" not in run.said, run.said


def test_a_try_without_a_target_is_noticed(root):
    for run in both(root):
        stage = "consume t -g g --jq . --to out"
        # The first try creates the group, and the later ones are in its history.
        for tries, is_first in (1, True), (1, False), (2, False):
            for _ in range(tries):
                run("produce t --value 1")
                run("consume t -g g --exec cat --dead-letter dlq --commit written")
            run(stage, status=4)
            assert "last ran without --to" in run.said and "groups history g" in run.said, run.said
            if is_first:
                run(hinted(run, "reset-offsets") + " -y")
            else:
                for move in run("groups history g --format jsonl")[:tries]:
                    run(f"reset-offsets -g g --undo={json.loads(move)['move']} -y")
            run(stage)
            equal((run.said, run("consume out")), ("", run("consume t")))
        for options in "", "--dead-letter dlq":
            run("produce t --value 1")
            run(f"consume t -g g --exec cat --commit written {options}")
            run("reset-offsets -g g -t t --to-current -y")
            run(stage)
            equal(run.said, "")


def test_a_group_that_has_moved_on(root):
    for run in both(root):
        run("produce t", text=numbers(9))
        run("consume t -g g -c 1")
        run("reset-offsets -g g -t t --to 4 -y")
        run("reset-offsets -g g --undo")
        assert "groups history" not in run.said, run.said
        run("consume t -g g -c 2")
        equal(run.said, "")
        run("reset-offsets -g g --undo", 4)
        assert "groups history g" in run.said and "moved on since move 1" in run.said, run.said
        equal(re.findall(r"--undo=\d+", run.said), ["--undo=1", "--undo=2"])
        run("reset-offsets -g g --undo=2")
        assert "moved on" not in run.said, run.said
        assert "has moved on since" in run("reset-offsets -g g --undo=1")[1]
        skipped = hinted(run, "consume")
        equal(run(skipped), ["1", "2", "3"])
        run(f"{skipped} -g repair --to out")
        equal((run.said, run("consume out")), ("", ["1", "2", "3"]))
        # The hint leaves out the records that a later move has gone back to.
        for offset, options in (3, ["-o 0=1:3"]), (1, []):
            run(f"reset-offsets -g g -t t --to {offset} -y")
            run("consume t -g g -c 5")
            run("reset-offsets -g g --undo=1")
            equal(re.findall(r"-o \S+", run.said), options)


def test_a_plan_says_what_it_cannot_revert_exactly(root):
    for run in both(root):
        run("produce t --partitions 2 --partitioner rr", text=numbers(8))
        run("consume t -g g -p 0 -c 1")
        run("consume t -g g -p 0 -c 1")
        run.start("consume t -g g -p 1 -f", "out")
        eventually("the commit", lambda run=run: run("groups export g") == ["t,0,2", "t,1,4"])
        Server.running[-1].kill()
        Server.running[-1].wait()
        for move in 1, 2:
            run(f"reset-offsets -g g --undo={move}")
            equal("is unfinished" in run.said, move == 2)


def test_a_rebalance_adds_to_the_move(root):
    for run in both(root):
        def advance(end, run=run):
            run("produce t --partitions 2 --partitioner rr", text="a\nb\n")
            eventually("the commits", lambda: run("groups export g", None) == [f"t,0,{end}", f"t,1,{end}"])

        def join(count, run=run):
            run.start("consume t -g g -f -X heartbeat.interval.ms=100" if run.where[0] == "-b" else "consume t -g g -f",
                      f"out{count}")
            eventually("the members", lambda: sorted(
                row["partitions"] for row in json.loads("".join(run("groups describe g --members -J")))
            ) == [2 // count] * count)
            return Server.running[-1]

        run("topics create t -p 2")
        run("reset-offsets -g g -t t --to 0 -y")
        first = join(1)
        advance(1)
        second = join(2)
        advance(2)
        first.terminate()
        first.wait()
        advance(3)
        second.terminate()
        second.wait()
        rows = {n: sorted((r["old_offset"], r["new_offset"]) for r in moves(run) if r["move"] == n) for n in (2, 3)}
        equal(rows, {2: [(0, 1), (0, 2)], 3: [(1, 3), (2, 3)]})


def test_a_torn_history_blocks_nothing(root):
    for run in both(root):
        run("produce t", text=numbers(9))
        run("consume t -g g -c 1")
        run("reset-offsets -g g -t t --to 5 -y")
        (file,) = run.folder.rglob("spool.history.*")
        whole = file.read_bytes()
        for torn in whole[:-3], whole[:40], whole[:7], b"", whole + bytes(50):
            file.write_bytes(torn)
            run("reset-offsets -g g --undo -y")
            equal((run("groups export g"), moves(run)[0]["new_offset"]), (["t,0,1"], 1))
            equal("damaged" in run.said, torn != b"")
            run("reset-offsets -g g -t t --to 5 -y")


def test_without_a_writable_history(root):
    _, run = both(root)
    Path(os.environ["XDG_STATE_HOME"]).touch()
    run("produce t", text=numbers(9))
    Application(run).commit(2)
    run("consume t -g g -c 1")
    assert "another application" in run.said and " t,0,2 " in run.said, run.said
    for options, said in ("", False), ("-v", True):
        run(f"consume t -g g -c 1 {options}")
        equal(("history" in run.said, bool(run.said)), (said, said))
    run("groups copy g copy")
    run("groups delete g")
    assert " t,0,5 " in run.said, run.said
    equal(run("groups list"), ["copy"])


def test_a_time_that_skips_says_so(root):
    for run in both(root):
        for age in "5h", "4h", "3h", "10m":
            run(f"produce t --value {age} --timestamp {age}")
        run("consume t -g g -c 1")
        run("reset-offsets -g g -t t --to 1h -y")
        assert "unread offsets skipped: 2" in run.said, run.said
        run("reset-offsets -g g -t t --to 6h -y")
        equal(run.said, "")


if __name__ == "__main__":
    main(globals())
