#!/usr/bin/env python3
# ctest: slow
"""consume -g warns of another application's offsets, and only of those, after any moves from any machine."""

import os
import random
import re
import struct

import search_path  # noqa: F401
from harness import Client, Server, equal, eventually, main, string
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ONE = struct.pack(">i", 1)
RECORDS = 2000
SPOOL_OWNS, APPLICATION_OWNS = "spool", "application"


def commit(client, group, offset, metadata):
    """Commits as another client does."""
    body = (string(group) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + ONE + string("t") + ONE +
            struct.pack(">iq", 0, offset) + string(metadata))
    eventually("the commit", lambda: client.ask(10, 0, string(group)) and client.ask(8, 2, body)[-2:] == bytes(2))


class Site:
    """Two machines that move two groups. The model keeps each group's owner, and the warnings that it allows."""

    def __init__(self, root):
        self.root, self.rand = root, random.Random(SEED)
        server = Server(f"{root}/log", "-c", "group.initial.rebalance.delay.ms=0")
        self.run, self.client = Shell(root), Client(server)
        self.run.where = ["-b", server.address]
        self.run("produce t", text="x\n" * RECORDS)
        # No offset comes twice, or a client's commit could look like the result of a move.
        self.offsets = self.rand.sample(range(0, RECORDS, 5), RECORDS // 5)
        self.owner = {}  # by group; absent if it has no offset
        self.undo = {}  # the owner at each machine's undo point of each group
        self.left = {}  # the offsets after the move that set that point
        self.judged = set()

    def move(self, machine, group, command, owner):
        before = self.run(f"groups export {group}", None)
        self.run(command)
        if (after := self.run(f"groups export {group}", None)) != before:
            self.undo[machine, group], self.left[machine, group] = self.owner.get(group), after
        self.owner[group] = owner

    def step(self):
        machine, (group, other) = self.rand.choice("ab"), self.rand.sample("gh", 2)
        os.environ["XDG_STATE_HOME"] = f"{self.root}/{machine}"
        owner = self.owner.get(group)
        action = self.rand.choice(["run", "run", "run", "commit", "reset", "reset", "copy", "undo", "delete"])
        # An offset without a note is known only to the machine that has set it.
        def seen_here(owner):
            return owner if owner in (None, SPOOL_OWNS, APPLICATION_OWNS, machine) else "either"

        if action == "run":
            self.run(f"consume t -g {group} -c 1")
            if seen_here(owner) != "either":
                equal((SEED, owner, "another application" in self.run.said), (SEED, owner, owner == APPLICATION_OWNS))
                self.judged.add(owner)
            # spool writes no note over an application's metadata.
            self.owner[group] = "either" if "another application" in self.run.said else SPOOL_OWNS
        elif action == "commit":
            commit(self.client, group, self.offsets.pop(), self.rand.choice(["", "its own"]))
            self.owner[group] = APPLICATION_OWNS
        elif action == "reset":
            command = f"reset-offsets -g {group} -t t --to {self.offsets.pop()} -y"
            self.move(machine, group, command, seen_here(owner) or machine)
        elif action == "copy" and self.owner.get(other):
            same = self.run(f"groups export {group}", None) == self.run(f"groups export {other}")
            if not same:
                self.move(machine, group, f"groups copy {other} {group}", seen_here(self.owner[other]))
        elif action == "undo" and self.undo.get((machine, group)):
            command = f"reset-offsets -g {group} -y --undo"
            if self.run(f"groups export {group}", None) != self.left[machine, group]:
                self.run(command, 4)
                command += re.search(r"anyway.* --undo(=\d+)", self.run.said)[1]
            self.move(machine, group, command, seen_here(self.undo[machine, group]))
        elif action == "delete" and owner:
            self.move(machine, group, f"groups delete {group}", None)


def test_any_moves_from_two_machines(root):
    site = Site(root)
    for _ in range(250):
        site.step()
    assert {SPOOL_OWNS, APPLICATION_OWNS} <= site.judged, site.judged


def test_a_reset_that_adds_partitions(root):
    run = Shell(root, served=True)
    run("topics create t -p 2")
    run("produce t -p 0 --value a")
    run("consume t -g g -p 0")
    os.environ["XDG_STATE_HOME"] = f"{root}/laptop"
    run("reset-offsets -g g -t t --to-earliest -y")
    os.environ["XDG_STATE_HOME"] = f"{root}/server"
    run("produce t -p 1 --value b")
    equal((sorted(run("consume t -g g")), run.said), (["a", "b"], ""))


def test_a_replay_keeps_the_owner(root):
    run = Shell(root)
    run("produce t", text="a\nb\n")
    run("consume t -g g -c 1")
    for copy, options in ("moved", "--speed max --resume state"), ("copied", "--verbatim"):
        run.where = ["-d", "log"]
        run(f"replay t --to-dir {copy} --groups g {options}")
        run.where = ["-d", copy]
        equal((run("consume t -g g"), run.said), (["b"], ""))


main(globals())
