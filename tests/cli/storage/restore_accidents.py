#!/usr/bin/env python3
# ctest: long slow
"""A load, a pipeline and nightly backups meet an accident. The operator runs topics restore, and from there on only
what the hints say. Both topics must end with every record of the last good backup, and a record may come twice only
where the operator has accepted that.

SPOOL_SEED is the first seed, and SPOOL_ROUNDS their number. Eight in a row have each accident on each topic.
"""

import collections
import os
import random
import shutil
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, main, run, values

LOAD = "spool produce orders app.log --resume load.state -K: --batch-bytes 1k"
PIPELINE = "spool consume orders -g billing --to invoices"
BACKUP = "spool topics backup nightly"
TOPICS = ("orders", "invoices")


class Site:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.lines = 0
        self.resent = False

    def work(self, lag=True):
        first = self.lines
        self.lines += self.random.randint(30, 300)
        with open("app.log", "a") as log:
            log.writelines(f"k{n}:{n}\n" for n in range(first, self.lines))
        load = Run(LOAD)
        if load.status != 0:
            load.rerun(load.option("--resend-doubtful"))
            self.resent = True
        run(PIPELINE + (f" -c {self.random.randint(20, 400)}" if lag else ""))

    def delete(self, topic):
        run(f"spool topics delete {topic} -y")

    def trim(self, topic):
        run(f"spool topics trim {topic} -o {self.random.choice(['+1', '+3', '-1', 'end'])} -y")

    def damage(self, topic):
        """In bytes that the backup has."""
        saved = self.random.choice(sorted(p for p in Path("nightly").glob(f"{topic}-*/*.log") if p.stat().st_size))
        path = "log" / saved.relative_to("nightly")
        data = bytearray(path.read_bytes())
        batches, at = [], 0
        while at < saved.stat().st_size:
            batches.append(at)
            at += 12 + int.from_bytes(data[at + 8:at + 12], "big")
        data[self.random.choice(batches) + 63] ^= 0xFF
        path.write_bytes(data)
        if self.random.random() < 0.5:
            run(f"spool topics repair {topic} -y")

    def lose_disk(self, _topic):
        shutil.rmtree("log")

    def follow(self, done):
        """Of the two ways to get records back, this operator replaces the topic."""
        for hint in done.hints:
            if "run: " in hint and not hint.startswith("to copy the missing"):
                self.follow(run(hint.split("run: ", 1)[1]))


def accident(seed):
    site = Site(seed)
    cause = (site.delete, site.trim, site.damage, site.lose_disk)[seed % 4]
    run(f"spool topics create orders -p {site.random.choice([1, 2, 5])}")
    for _ in range(site.random.randint(1, 3)):
        site.work()
        run(BACKUP)
    saved = {topic: values(topic, "-d nightly") for topic in TOPICS}
    later = site.random.choice(["nothing", "pipeline", "both", "both"])
    if later == "both":
        site.work()
    elif later == "pipeline":
        run(PIPELINE)
    processed = set(values("invoices"))
    cause(TOPICS[seed // 4 % 2])
    if cause != site.trim and site.random.random() < 0.5:  # a backup follows a trim
        Run(BACKUP)

    site.follow(run("spool topics restore nightly"))
    for topic in TOPICS:
        lost = set(saved[topic]) - set(values(topic))
        assert not lost, f"{topic} lacks {len(lost)} records of the backup"
    survived = set(values("orders"))
    site.work(lag=False)
    orders, invoices = (collections.Counter(values(topic)) for topic in TOPICS)
    assert set(orders) == set(invoices) == {str(n) for n in range(site.lines)}
    assert later == "both" or not site.resent, "the load stopped although it had lost nothing"
    assert max(orders.values()) <= 1 + site.resent, "silent duplicates in orders"
    # One result for each stored record, and for each that was lost after it had been processed.
    repeated = invoices - orders - collections.Counter(processed - survived)
    assert not repeated, f"{len(repeated)} silent duplicates in invoices"
    run(f"{BACKUP} && spool topics verify --internal")


def seeded(seed):
    def test():
        accident(seed)
    test.__name__ = f"seed_{seed}"
    return test


FIRST = int(os.environ.get("SPOOL_SEED", "0"))
main(*map(seeded, range(FIRST, FIRST + int(os.environ.get("SPOOL_ROUNDS", "16")))))
