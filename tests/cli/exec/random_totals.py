#!/usr/bin/env python3
# ctest: slow threads
"""Stored totals equal those of a plain map, whatever the order of the records and whenever the stage is killed.

SPOOL_SEED chooses the records, their partitions and the kills. The last test plants a fault, which the
comparison must catch.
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
ROUNDS = int(os.environ.get("SPOOL_ROUNDS", "6"))
HOUR = 3600
JOBS = {"stats": "--by .user --window 1h --stats .eur",
        "sums": "--by .user --reduce '$state + .eur'",
        "once": "--unique .id --within 7d --jq .id"}


class Trial:
    def __init__(self, root, served):
        os.environ.update(XDG_STATE_HOME=root, TZ="UTC", SPOOL_TEST_CORES="2")
        self.run = Shell(root, served=served, local=True)
        self.random = random.Random(SEED)
        self.records = []
        self.run("topics create t -p 3")

    def feed(self):
        pick = self.random.randrange
        new = [{"id": pick(5000), "user": pick(40), "eur": Decimal(pick(-999, 9999)) / 100,
                "at": 1_700_000_000 + pick(5 * HOUR)} for _ in range(pick(1, 2000))]
        self.records += new
        lines = "".join('{{"id":{id},"user":{user},"eur":{eur},"at":{at}}}\n'.format(**row) for row in new)
        self.run(f"produce t --timestamp-from .at -p {pick(3)}", text=lines)

    def command(self, name):
        return f"consume t -g {name} --to {name} {JOBS[name]}"

    def kill_runs(self):
        for name in JOBS:
            self.run.start(f"{self.command(name)} -f --linger 5ms", f"{name}.log")
        # The time is not waited for: it chooses the moment of the kill.
        for process in Server.running[-len(JOBS):]:
            time.sleep(self.random.uniform(0, 0.2))
            assert process.poll() is None, [log.read_text() for log in self.run.folder.glob("*.log")]
            process.kill()
            process.wait()

    def table(self, name):
        rows = self.run(f"consume {name} --last-per-key")
        return [json.loads(row, parse_float=Decimal) for row in rows]

    def wrong_jobs(self):
        """Lets each job catch up, and returns those whose results differ from the map's."""
        for name in JOBS:
            self.run(self.command(name))
        by_hour, sums = defaultdict(list), defaultdict(Decimal)
        for row in self.records:
            by_hour[row["user"], time.strftime("%FT%H:00:00Z", time.gmtime(row["at"]))].append(row["eur"])
            sums[row["user"]] += row["eur"]
        wanted = {"stats": {key: (len(terms), sum(terms), min(terms), max(terms)) for key, terms in by_hour.items()},
                  "sums": sums, "once": sorted({row["id"] for row in self.records})}
        got = {"stats": {(row["key"], row["window"]): tuple(row["value"][part] for part in (
                   "count", "sum", "min", "max")) for row in self.table("stats")},
               "sums": {row["key"]: row["value"] for row in self.table("sums")},
               "once": sorted(map(int, self.run("consume once")))}
        return [name for name in JOBS if got[name] != wanted[name]]


def test_kills_change_no_total(root):
    for served in (False, True):
        trial = Trial(root, served)
        for _ in range(ROUNDS):
            trial.feed()
            trial.kill_runs()
        equal((SEED, trial.wrong_jobs()), (SEED, []))


def test_a_lost_update_of_the_state_is_caught(root):
    trial = Trial(root, False)
    trial.feed()
    equal(trial.wrong_jobs(), [])
    for name in JOBS:
        rows = trial.run(f"consume {name}.state --last-per-key -F '%k\\n'")
        trial.run(f"produce {name}.state -K: -Z", text="".join(f"{key}:\n" for key in rows[::2] if key != "job"))
    trial.random.seed(SEED)  # The same keys come again.
    trial.feed()
    equal(trial.wrong_jobs(), list(JOBS))


if __name__ == "__main__":
    main(globals())
