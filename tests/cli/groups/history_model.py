#!/usr/bin/env python3
# ctest: slow
"""Runs, members, kills, resets, copies, deletions and undos in a seeded order, on both backends.

After each step the group's offsets and its history equal a model's. SPOOL_SEED and SPOOL_ROUNDS choose the steps.
"""

import json
import os
import random

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ROUNDS = int(os.environ.get("SPOOL_ROUNDS", "60"))
PARTITIONS = 0, 1, 2


class Model:
    def __init__(self, run, rng):
        self.run, self.rng = run, rng
        self.end = 0  # of each partition
        self.offsets = {}
        self.moves = []  # each maps a partition to its old and its listed new offset
        self.numbers = []
        self.point = None
        self.left = {}  # where the move of the undo point has left its partitions
        self.grow()

    def grow(self):
        self.run("produce t --partitions 3 -F '%p %v\\n'",
                 text="".join(f"{p} {n}\n" for p in PARTITIONS for n in range(self.end, self.end + 4)))
        self.end += 4

    def stored(self):
        done = self.run("groups export g", status=None)
        return {int(p): int(offset) for _, p, offset in (line.split(",") for line in done)}

    def some(self):
        return sorted(self.rng.sample(PARTITIONS, self.rng.randint(1, 3)))

    def move(self, new, point, recorded=True, killed=False):
        old = {p: self.offsets.get(p) for p in new}
        if old == new:
            return
        if point:
            self.point, self.left = old, dict(new)
        if recorded:
            self.moves.append({p: (old[p], None if killed else new[p]) for p in new})
        self.offsets = {p: offset for p, offset in (self.offsets | new).items() if offset is not None}

    def read_to_end(self, partitions, **more):
        new = {p: self.end for p in partitions if self.offsets.get(p) != self.end}
        self.move(new, point=False, recorded=bool(self.offsets), **more)

    def consume(self):
        self.grow()
        self.run("consume t -g g")
        self.read_to_end(PARTITIONS)

    def consume_from(self):
        p, start = self.rng.choice(PARTITIONS), self.rng.randrange(self.end)
        self.grow()
        first = self.offsets.get(p, start)
        equal(self.run(f"consume t -g g -p {p} -o {start} -c 1"), [str(first)])
        self.move({p: first + 1}, point=p not in self.offsets)

    def kill(self):
        self.grow()
        p = self.rng.choice(PARTITIONS)
        self.run.start(f"consume t -g g -p {p} -f", "out")
        eventually("the commit", lambda: self.stored().get(p) == self.end)
        Server.running[-1].kill()
        Server.running[-1].wait()
        self.read_to_end([p], killed=True)

    def members(self):
        """Two members have their first runs together. Each is a move, and they share the undo point."""
        self.delete()
        old = dict.fromkeys((0, 1))
        for p in old:
            self.run.start(f"consume t -g g -p {p} -o end -f", f"out{p}")
            eventually("the commit", lambda p=p: self.stored().get(p) == self.end)
            self.move({p: self.end}, point=True)
        for member in Server.running[-2:]:
            member.terminate()
            member.wait()
        self.point = old

    def reset(self):
        partitions, offset = self.some(), self.rng.randint(0, self.end)
        self.run(f"reset-offsets -g g -t t:{','.join(map(str, partitions))} --to {offset} -y")
        self.move(dict.fromkeys(partitions, offset), point=True)

    def copy(self):
        offset = self.rng.randint(0, self.end)
        self.run(f"reset-offsets -g source -t t:1,2 --to {offset} -y")
        self.run("groups copy source g")
        self.move({1: offset, 2: offset}, point=True)

    def delete(self):
        self.run("groups delete g --if-exists")
        self.move(dict.fromkeys(self.offsets), point=True)

    def delete_offsets(self):
        if self.offsets:
            p = self.rng.choice(sorted(self.offsets))
            self.run(f"groups delete-offsets g -t t:{p}")
            self.move({p: None}, point=True)

    def has_moved_on(self, partitions):
        return any(p in self.left and self.left[p] != self.offsets.get(p) for p in partitions)

    def undo(self):
        if self.has_moved_on(self.left):
            self.run("reset-offsets -g g --undo -y", status=4)
            return
        self.run("reset-offsets -g g --undo -y", status=0 if self.point else 3)
        self.move(self.point or {}, point=True)

    def undo_part(self):
        if self.point:
            p = self.rng.choice(sorted(self.point))
            is_refused = self.has_moved_on([p])
            self.run(f"reset-offsets -g g -t t:{p} --undo -y", status=4 if is_refused else 0)
            if not is_refused:
                if p in self.left:
                    self.left[p] = self.point[p]
                self.move({p: self.point[p]}, point=len(self.point) == 1)

    def undo_number(self):
        if self.moves:
            index = self.rng.randrange(len(self.moves))
            self.run(f"reset-offsets -g g --undo={self.numbers[index]} -y")
            self.move({p: old for p, (old, _) in self.moves[index].items()}, point=True)

    def check(self):
        equal(self.stored(), self.offsets)
        listed = {}
        for row in map(json.loads, self.run("groups history g --format jsonl")):
            listed.setdefault(row["move"], {})[row["partition"]] = row["old_offset"], row["new_offset"]
        equal(list(listed.values())[::-1], self.moves)
        equal(sorted(listed)[:len(self.numbers)], self.numbers)
        self.numbers = sorted(listed)


def check(run):
    model = Model(run, random.Random(SEED))
    steps = [model.consume, model.consume_from, model.kill, model.members, model.reset, model.copy, model.delete,
             model.delete_offsets, model.undo_part, *[model.undo, model.undo_number] * 2]
    taken = []
    for step in model.rng.choices(steps, k=ROUNDS):
        taken.append(step.__name__)
        try:
            step()
            model.check()
        except AssertionError as error:
            raise AssertionError(f"seed {SEED}, after {taken}") from error


def test_in_a_directory(root):
    check(Shell(root))


def test_on_a_cluster(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    check(Shell(root, served=True))


if __name__ == "__main__":
    main(globals())
