#!/usr/bin/env python3
"""The CPU time of --jq beside jq on the same lines, and of --where beside an earlier spool.

    transforms.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. $JQ names another jq. The cases "baseline-*" need $BENCH_BASELINE, the
program of the last release.
"""

import json
import os
import shutil
import sys
from functools import partial
from pathlib import Path

import run
import search

PROGRAMS = {
    "filter": 'select(.eur > 500 and .user.country == "DE")',
    "object": "{id, name: .user.name, total: (.items | map(.count * .cents) | add)}",
    "assign": '.eur *= 2 | .user.tier = "gold" | del(.card, .user.mail)',
    "text": '{at: (.at | fromdate), shop: (.url | capture("/shop/(?<n>[0-9]+)").n), kind: (.body | fromjson).kind}',
}


def order(n):
    """About 430 bytes."""
    return json.dumps({
        "id": n, "at": f"2026-01-{n % 28 + 1:02}T{n % 24:02}:{n % 60:02}:00Z", "eur": n * 7 % 1000, "state": "paid",
        "user": {"name": f"user{n % 10007}", "mail": f"user{n % 10007}@example.com", "country": ("DE", "FR")[n % 2]},
        "items": [{"sku": f"sku-{n * k % 9973}", "count": k, "cents": n % 5000} for k in (1, 2, 3)],
        "card": f"{n * 2654435761 % 10**16:016}", "url": f"https://example.com/shop/{n % 97}/checkout?step=2",
        "body": json.dumps({"kind": n % 5, "note": "leave it at the door"})}, separators=(",", ":")) + "\n"


class Transforms(search.Search):
    def orders(self):
        path = self.path("orders")
        if not os.path.exists(path):
            Path(path).write_text("".join(map(order, range(self.lines_count * 3 // 20))), encoding="ascii")
            self.seconds([self.spool, "-q", "produce", "orders", path])
        return path

    def jq(self, name):
        path, program = self.orders(), PROGRAMS[name.removeprefix("jq-")]
        reference = min(self.cpu_ms([os.environ.get("JQ", "jq"), "-c", program, path], self.path("want")) for _ in "12")

        def command(kind):
            self.seconds([self.spool, "-q", "topics", "delete", "out", "--if-exists", "--yes"])
            state = self.fresh("job")
            return [self.spool, "-q", "--jq", program, *{
                "print": ["consume", "orders"], "stage": ["consume", "orders", "-g", Path(state).name, "--to", "out"],
                "load": ["produce", "out", path, "--resume", state]}[kind]]

        for kind, limit in ("print", 0.15), ("stage", 0.3), ("load", 0.3):
            ours, _ = self.turns(3, lambda kind=kind: self.cpu_ms(command(kind), self.path("out")), None)
            yield self.row(f"{name}-{kind}", "ms", ours, reference, "ratio", limit)
            yield from self.memory(f"{name}-{kind}", command(kind))
            if kind != "print":
                self.seconds([self.spool, "consume", "out"], stdout=self.path("out"))
            self.same(self.path("out"), self.path("want"))

    def beside_baseline(self, name, argv, count):
        def cpu_ms(program):
            shutil.rmtree(self.path("scratch"), ignore_errors=True)
            return self.cpu_ms([program, *argv])

        programs = self.spool, os.environ["BENCH_BASELINE"]
        return self.row(name, "ms", *self.turns(count, *(partial(cpu_ms, p) for p in programs)), "ratio", 1.1)

    def baseline(self, name):
        if "BENCH_BASELINE" not in os.environ:
            return
        for kind in "where-segments", "where-partitions", "where-avro":
            yield self.beside_baseline(f"{name}-{kind}", self.where_command(kind)[1:], self.runs)
        load = ["-q", "-d", self.path("scratch"), "produce", "t", self.path("events"), "--where", ".amount > 900",
                "--on-bad", "skip"]  # That leaves out the first pass, which everyday.py measures.
        yield self.beside_baseline(f"{name}-where-produce", load, self.runs)
        self.orders()
        yield self.beside_baseline(f"{name}-where-orders", ["consume", "orders", "--where", ".eur > 998"], self.runs)
        yield self.beside_baseline(f"{name}-one-line", self.topic_of(["a\n"])[0][1:], 4 * self.pairs)

    def jobs(self, name):
        """Wall time of 2,000 jobs under -j 8, whose results are kept."""
        if "BENCH_BASELINE" not in os.environ:
            return

        def wall_ms(program):
            spool = [program, "-d", self.path("scratch")]
            shutil.rmtree(spool[2], ignore_errors=True)
            self.shell_seconds("seq 2000 | spool produce t", SPOOL_DIR=spool[2])
            return self.wall_ms([*spool, "consume", "t", "-g", "g", "-j", "8", "--exec", "true"])

        runs = partial(wall_ms, self.spool), partial(wall_ms, os.environ["BENCH_BASELINE"])
        yield self.row(name, "ms", *self.turns(self.runs, *runs), "ratio", 1.1)

    def rekey(self, name):
        """A stage that gives records new keys, and so merges its backlog by timestamp."""
        log = self.path("scratch")

        def stage(program, *options):
            self.seconds([program, "-d", log, "-q", "topics", "delete", "out", "--if-exists", "--yes"])
            group = Path(self.fresh("job")).name
            return [program, "-d", log, "-q", "consume", "t", "-g", group, "--to", "out", *options]

        def load(partitions):
            shutil.rmtree(log, ignore_errors=True)
            lines = Path(self.orders()).read_text(encoding="ascii").splitlines(keepends=True)
            text = "".join(f"{n * 7 % partitions} {1767225600000 + n} {line}" for n, line in enumerate(lines))
            Path(self.path("timed")).write_text(text, encoding="ascii")
            self.seconds([self.spool, "-d", log, "-q", "produce", "t", self.path("timed"), "-F", r"%p %T %v\n",
                          "--partitions", str(partitions), "--config-topic", "retention.ms=-1"])

        key_from = "--key-from", ".user.name"
        if "BENCH_BASELINE" in os.environ:
            load(12)
            for kind, options in ("key-from", key_from), ("jq", ("-J", "--jq", "{key: .user.name, value: .}")):
                runs = (lambda p=p, options=options: self.cpu_ms(stage(p, *options))
                        for p in (self.spool, os.environ["BENCH_BASELINE"]))
                yield self.row(f"{name}-{kind}", "ms", *self.turns(self.runs, *runs), "ratio", 1.25)
        load(1000)
        argv = stage(self.spool, *key_from)
        self.seconds([self.spool, "-d", log, "-q", "topics", "create", "out", "-p", "12"])
        yield from self.memory(f"{name}-1000-partitions", argv, 128)

    CASES = (("jq-filter", jq), ("jq-object", jq), ("jq-assign", jq), ("jq-text", jq), ("baseline", baseline),
             ("jobs", jobs), ("rekey", rekey))


if __name__ == "__main__":
    sys.exit(run.main(Transforms))
