#!/usr/bin/env python3
# ctest: slow threads sample
"""Totals that several threads read a run at a time equal those of a plain map, and every record is accounted for.

The backlogs are large enough for the threads. SPOOL_SEED chooses the records, among them a few unusual ones that
end a run, and the moments of the kills.
"""

import json
import os
import random
import time
from collections import defaultdict
from decimal import Decimal

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
RECORDS = 60_000
HOUR = 3600
FIRST_HOUR = 1_699_999_200
WHERE = "--where '.ok' --on-bad skip"
JOBS = {"count": "--by .user", "stats": "--by .user --window 1h --stats .eur",
        "sum": "--by .user --reduce '$state + .eur'"}


class Trial:
    def __init__(self, root, served, partitions):
        os.environ.update(XDG_STATE_HOME=root, TZ="UTC", SPOOL_TEST_CORES="3")
        os.makedirs(folder := f"{root}/{partitions}", exist_ok=True)
        self.run = Shell(folder, served=served)
        self.random = random.Random(SEED)
        self.partitions = partitions
        self.rows = []

    def feed(self, unusual):
        """Adds 9 MB, with about `unusual` records that are bad or have a long key."""
        pick, lines = self.random.randrange, []
        for n in range(RECORDS):
            row = {"user": f"u{pick(300)}", "eur": Decimal(pick(-999, 9999)) / 100, "ok": pick(4) > 0,
                   "at": FIRST_HOUR + n // 10}
            kind = pick(3) if pick(RECORDS) < unusual else None
            if kind == 0:
                row["user"] = "long" * 300
            if kind == 1:
                row |= {"user": None, "ok": True}
            eur = "[]" if kind == 2 else row["eur"]
            if kind == 2:
                row |= {"eur": None, "ok": True}
            self.rows.append(row)
            lines.append(f'{{"n":{n},"user":{json.dumps(row["user"])},"eur":{eur},"ok":{json.dumps(row["ok"])},'
                         f'"at":{row["at"]},"note":"{"x" * 80}"}}\n')
        # Each key has a total before its first array, which a sum would otherwise begin with.
        if len(self.rows) == RECORDS:
            starts = [{"user": f"u{user}", "eur": 0, "ok": True, "at": FIRST_HOUR - 1} for user in range(300)]
            self.rows += starts
            lines[:0] = (json.dumps(row | {"n": 0}) + "\n" for row in starts)
        self.run(f"produce t --timestamp-from .at --key-from .n --partitions {self.partitions} --batch-bytes 50000",
                 text="".join(lines))

    def expected(self, name):
        """The totals, and the counts of --summary."""
        selected = [row for row in self.rows if row["ok"]]
        good = [row for row in selected if row["user"] and (name == "count" or row["eur"] is not None)]
        terms = defaultdict(list)
        for row in good:
            hour = time.strftime("%FT%H:00:00Z", time.gmtime(row["at"])) if name == "stats" else None
            terms[row["user"], hour].append(row["eur"])
        total = {"count": len, "sum": sum, "stats": lambda all: [len(all), sum(all), min(all), max(all)]}[name]
        return ({key: total(all) for key, all in terms.items()},
                [len(self.rows), len(self.rows) - len(selected), len(selected) - len(good)])

    def totals(self, command):
        rows = (json.loads(line, parse_float=Decimal) for line in self.run(command))
        return {(row["key"], row.get("window")): list(row["value"].values())[:4] if "window" in row else row["value"]
                for row in rows}

    def counts(self):
        summary = json.loads(self.run.said.splitlines()[-1])
        return [summary["read"], summary["filtered"], summary["skipped"]]


def trials(root):
    for served, partitions in (False, 1), (False, 3), (True, 3):
        yield Trial(root, served, partitions)


def test_printed_and_stored_totals(root):
    for trial in trials(root):
        trial.feed(unusual=0)
        trial.feed(unusual=6)
        for name, job in JOBS.items():
            printed = trial.totals(f"consume t {job} {WHERE} --summary")
            equal((SEED, name, printed, trial.counts()), (SEED, name, *trial.expected(name)))
            trial.run(f"consume t {job} {WHERE} -g {name} --to {name} --summary")
            counts = trial.counts()
            equal((SEED, name, trial.totals(f"consume {name} --last-per-key"), counts),
                  (SEED, name, *trial.expected(name)))


def test_a_stop_keeps_exactly_the_earlier_records(root):
    trial = Trial(root, False, 1)
    trial.feed(unusual=0)
    trial.run("produce t --timestamp-from .at", text=f'{{"user":"u1","eur":"x","ok":true,"at":{FIRST_HOUR}}}\n')
    before = trial.expected("stats")[0]
    stop = len(trial.rows)
    trial.feed(unusual=0)
    command = f"consume t {JOBS['stats']} --where .ok -g g --to out"
    trial.run(command, status=5)
    assert f"t-0 offset {stop}:" in trial.run.said, trial.run.said
    equal(trial.totals("consume out --last-per-key"), before)
    trial.run(f"{command} --on-bad skip")
    equal(trial.totals("consume out --last-per-key"), trial.expected("stats")[0])


def test_kills_change_no_total(root):
    for trial in Trial(root, False, 1), Trial(root, False, 3):
        commands = {name: f"consume t {job} {WHERE} -g {name} --to {name}" for name, job in JOBS.items()}
        for _ in range(3):
            trial.feed(unusual=2)
            for name, command in commands.items():
                trial.run.start(f"{command} -f --linger 5ms", f"{name}.log")
                # The time is not waited for: it chooses the moment of the kill.
                time.sleep(trial.random.uniform(0, 0.08))
                trial.random.choice([Server.running[-1].kill, Server.running[-1].terminate])()
                Server.running[-1].wait()
        for name, command in commands.items():
            trial.run(command)
            equal((SEED, name, trial.totals(f"consume {name} --last-per-key")), (SEED, name, trial.expected(name)[0]))


if __name__ == "__main__":
    main(globals())
