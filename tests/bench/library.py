#!/usr/bin/env python3
"""libspool on 2,000,000 records, compared with the commands and with SQLite in WAL mode.

    library.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs spool_library_bench beside PROGRAM, which is built if libsqlite3-dev
is installed.
"""

import os
import sys

import run


class Library(run.Bench):
    def program(self, *argv):
        return [os.path.join(os.path.dirname(self.spool), "spool_library_bench"), *map(str, argv)]

    def append_by(self, how, batch):
        os.makedirs(target := self.fresh(how))
        return self.seconds(self.program(how, os.path.join(target, "log"), self.lines(), batch))

    def append(self, name):
        mine, other = self.turns(
            5, lambda: self.append_by("append", self.lines_count),
            lambda: self.seconds([self.spool, "-d", self.fresh("produce"), "produce", "t"], stdin=self.lines()))
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")

    def read(self, name):
        mine, other = self.turns(
            5, lambda: self.seconds(self.program("read", self.log(), self.lines_count)),
            lambda: self.seconds([self.spool, "-d", self.log(), "consume", "t"], stdout=self.path("out")))
        # The floor is 1.5, and runs vary by a third: each record is a call, whereas consume prints a batch at once.
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")

    def sqlite(self, name):
        batch = int(name.partition("-")[2])
        mine, other = self.turns(3, lambda: self.append_by("append", batch), lambda: self.append_by("sqlite", batch))
        # With small batches, three quarters of spool's time go to the 2,000 syncs, which leaves a factor of 2.1.
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "faster", 1.6 if batch == 1000 else None)

    CASES = (("append", append), ("read", read), ("sqlite-1000", sqlite), ("sqlite-100000", sqlite))


if __name__ == "__main__":
    sys.exit(run.main(Library))
