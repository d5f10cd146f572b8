#!/usr/bin/env python3
"""Commands whose cost must not grow with each topic, group, word or element, or not faster than their number.

    many.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. All times are CPU times, and every case checks its result.
"""

import json
import os
import random
import subprocess
import sys
from functools import partial
from pathlib import Path

import run
import search

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import fault_proxy  # noqa: E402


class Many(search.Search):
    def lines_of(self, argv):
        self.seconds(argv, stdout=self.path("out"))
        return Path(self.path("out")).read_text(encoding="ascii").splitlines()

    def expect_lines(self, argv, count):
        if len(self.lines_of(argv)) != count:
            raise SystemExit(f"many.py: not {count} lines from: {' '.join(argv)[:300]}")

    def requests(self, name):
        """The requests for 100 topics, against those for one of them."""
        log, proxy, seen = self.fresh("served"), fault_proxy.FaultProxy(), []
        Path(self.path("input")).write_text("".join(f'{{"topic":"t{n}","value":"x"}}\n' for n in range(100)))
        self.seconds([self.spool, "-q", "-d", log, "produce", "-J"], stdin=self.path("input"))
        Path(self.path("input")).write_text("".join(f"{n}\n" for n in range(100)))
        self.seconds([self.spool, "-q", "-d", log, "produce", "numbers"], stdin=self.path("input"))
        proxy.fault = lambda request: seen.append(request.key) or request.forward()

        def count(words, pattern, topics):
            seen.clear()
            group = os.path.basename(self.fresh("group"))
            argv = [self.spool, "-b", proxy.address, *words.format(group).split(), "--include", pattern]
            self.expect_lines(argv, topics)
            return len(seen)

        def routed(topic):
            seen.clear()
            group = os.path.basename(self.fresh("group"))
            self.seconds([self.spool, "-q", "-b", proxy.address, "consume", "numbers", "-g", group, "-J", "--to", "t*",
                          "--jq", f'{{topic: "{topic}", value: "{group}"}}'])
            requests = len(seen)
            self.expect_lines([self.spool, "-d", log, "consume", "--include", "t.*", "--grep", f"^{group}$"], 100)
            return requests

        with subprocess.Popen([self.spool, "serve", "-q", "-d", log, "--listen", "127.0.0.1:0", "--print-address",
                               "--advertise", proxy.address], stdout=subprocess.PIPE, text=True) as server:
            try:
                proxy.broker_port = int(server.stdout.readline().rsplit(":", 1)[1])
                for kind, words in (("consume", "consume"), ("group", "consume -g {}"), ("last", "consume -n 100"),
                                    ("replay", "replay --speed max")):
                    counts = self.turns(3, partial(count, words, "t.*", 100), partial(count, words, "t7", 1))
                    yield self.row(f"{name}-{kind}", "requests", *counts, "ratio", 2)
                counts = self.turns(3, partial(routed, r"t\(.)"), partial(routed, "t7"))
                yield self.row(f"{name}-routing", "requests", *counts, "ratio", 3)
            finally:
                server.kill()

    def catalogue(self, name):
        """3,000 topics or groups, against 300."""
        def steps(count):
            spool, topics = [self.spool, "-q", "-d", self.fresh("log")], [f"t{n}" for n in range(count)]
            times = {"create": self.cpu_ms([*spool, "topics", "create", *topics]),
                     "alter": self.cpu_ms([*spool, "topics", "alter", *topics, "-c", "segment.ms=86400000"])}
            self.expect_lines([*spool, "topics", "list"], count)
            times["delete"] = self.cpu_ms([*spool, "topics", "delete", *topics, "-y"])
            self.expect_lines([*spool, "topics", "list"], 0)
            self.seconds([*spool, "produce", "t", "--value", "x"])
            Path(self.path("plan")).write_text("".join(f"g{n},t,0,0\n" for n in range(count)))
            reset = [*spool, "reset-offsets", "--all-groups", "--execute"]
            self.seconds([*reset, "--from-file", self.path("plan")])
            times["reset-offsets"] = self.cpu_ms([*reset, "-t", "t", "--to-latest"])
            self.expect_lines([*spool, "consume", "t", "-g", f"g{count - 1}"], 0)
            return times

        few = 30 if self.quick else 300
        rounds = [(steps(10 * few), steps(few)) for _ in range(3)]
        for step in rounds[0][0]:
            best = (min(pair[side][step] for pair in rounds) for side in (0, 1))
            yield self.row(f"{name}-{step}", "ms", *best, "ratio", 12)

    def argjson(self, name):
        """A look-up for each record in 5,000 elements, against 50. The other elements match no record."""
        consume = self.load()
        for kind, value, test in (("object", lambda ids: {str(n): 1 for n in ids}, "$v[.amount | tostring]"),
                                  ("in", list, ".amount | IN($v[])")):
            commands = [[*consume, "--argjson", "v", json.dumps(value(range(999, 999 + size))), "--where", test]
                        for size in (5000, 50)]
            times = self.turns(self.runs, *(partial(self.cpu_ms, argv, self.path("out")) for argv in commands))
            yield self.row(f"{name}-{kind}", "ms", *times, "ratio", 1.5)
            self.expect_timeouts()

    def subtraction(self, name):
        """Arrays of 50,000 numbers, against 5,000."""
        commands = [[*self.topic_of([json.dumps([list(range(size)), list(range(1, size))]) + "\n"] * 10)[0],
                     "--jq", ".[0] - .[1] | .[]"] for size in (50_000, 5000)]
        times = self.turns(self.runs, *(partial(self.cpu_ms, argv) for argv in commands))
        yield self.row(name, "ms", *times, "ratio", 15)
        self.expect_lines(commands[0], 10)

    def words(self, name):
        """1,000 plain words in any case."""
        rng = random.Random(1)
        ids = [rng.randbytes(8).hex() for _ in range(self.lines_count // 10)]
        consume, path = self.topic_of(f"2026-01-31T12:00:00Z GET /orders/{n} 200 request={id_}\n"
                                      for n, id_ in enumerate(ids))
        Path(self.path("words")).write_text("".join(f"{id_.upper()}\n" for id_ in rng.sample(ids, 1000)))
        times = self.turns(self.runs,
                           partial(self.cpu_ms, [*consume, "-i", "--grep-file", self.path("words")], self.path("out")),
                           partial(self.cpu_ms, ["grep", "-iFf", self.path("words"), path], self.path("want")))
        yield self.row(name, "ms", *times, "ratio", 1)
        self.same(self.path("out"), self.path("want"))

    CASES = (("requests", requests), ("catalogue", catalogue), ("argjson", argjson), ("subtraction", subtraction),
             ("words", words))


if __name__ == "__main__":
    sys.exit(run.main(Many))
