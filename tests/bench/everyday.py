#!/usr/bin/env python3
"""gzip, CSV, stored transforms, tails and groups status, each beside a simpler job on the same records.

    everyday.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs gzip and sqlite3. The rows "*-time" need two idle cores: a busy
one slows their references too.
"""

import os
import random
import shlex
import shutil
import sys
import time
from functools import partial
from pathlib import Path

import run
import search

PROGRAM = "--jq 'select(.amount > 100) | {id, user, eur: (.amount * 2), c: (.country | ascii_downcase)}'"
COUNTRIES = "BR", "DE", "FR", "GB", "IN", "JP", "PL", "US"


class Everyday(search.Search):
    def __init__(self, *args):
        """Writes 250,000 records to part.json, and four copies of them to all.json and all.csv."""
        super().__init__(*args)
        os.chdir(self.root)
        rand, lines, rows = random.Random(1), [], []
        for n in range(self.lines_count // 8):
            user, country = f"u{rand.randrange(100_000)}", rand.choice(COUNTRIES)
            at = time.strftime("%FT%TZ", time.gmtime(1_700_000_000 + n // 10))
            amount, paid = rand.randrange(5000) / 10, "true" if rand.random() < 0.8 else "false"
            url = f"/products/{rand.randrange(10_000)}/view"
            rows.append(f"{n},{user},{at},{country},{amount},{paid},{url}\n")
            lines.append(f'{{"id":{n},"user":"{user}","at":"{at}","country":"{country}",'
                         f'"amount":{amount},"paid":{paid},"url":"{url}"}}\n')
        Path("part.json").write_text("".join(lines), encoding="ascii")
        Path("all.json").write_text("".join(lines) * 4, encoding="ascii")
        Path("all.csv").write_text("id,user,at,country,amount,paid,url\n" + "".join(rows) * 4, encoding="ascii")

    def beside(self, name, ours, reference, limit, check, before=":"):
        """Each run starts with a new log directory, which `before` may fill. `check` verifies our result."""
        def prepared(line):
            self.shell_seconds(f'rm -rf "$SPOOL_DIR" state state.* && {before} && sync -f .')
            return shlex.split(line)

        measure = self.cpu_ms if name.endswith("-cpu") else self.wall_ms
        times = self.turns(self.runs, lambda: measure(prepared(ours)), lambda: measure(prepared(reference)))
        yield self.row(name, "ms", *times, "ratio", limit)
        yield from self.memory(name.rsplit("-", 1)[0], prepared(ours))
        self.shell_seconds(check)

    def gzip_write(self, name):
        load = "spool produce t part.json -z "
        return self.beside(f"{name}-cpu", load + "gzip", load + "zstd", 1, "spool consume t | cmp - part.json")

    def gzip_read(self, name):
        self.shell_seconds("gzip -3 <all.json >all.gz")
        return self.beside(f"{name}-cpu", "spool produce t all.gz", "gzip -dc all.gz", 0.5,
                           "spool consume t | cmp - all.json")

    def csv(self, name):
        load = "spool produce t all.csv --input csv --columns id:int,amount:number,paid:bool"
        return self.beside(f"{name}-cpu", load, "spool produce t all.json", 4, "spool consume t | cmp - all.json")

    def jq(self, name):
        printed = f"spool consume in {PROGRAM}"
        for kind, job in ("stage", "consume in -g g --to t"), ("load", "produce t all.json --resume state"):
            yield from self.beside(f"{name}-{kind}-time", f"spool -q {job} {PROGRAM}", printed, 1.8,
                                   f"{printed} >want && spool consume t | cmp - want", "spool produce in all.json")

    def tail(self, name):
        self.shell_seconds("spool -q -d wide produce t part.json --partitions 12 --key-from .user --timestamp-from .at")
        self.seconds(["sqlite3", "db", "create table t as select 'one line' as v from generate_series(1, 1000)"])
        self.shell_seconds("sync -f .")
        ours = [self.spool, "-d", "wide", "consume", "t", "-n", "1"]
        reference = [shutil.which("sqlite3"), "db", "select v from t order by rowid desc limit 1"]
        times = self.turns(self.pairs, partial(self.cpu_ms, ours), partial(self.cpu_ms, reference))
        yield self.row(f"{name}-cpu", "ms", *times, "ratio", 5)
        yield from self.memory(name, ours)
        # The last ten records have the same timestamp.
        self.shell_seconds('test "$(tail part.json | grep -cFxf out)" = 1')

    def pipe(self, name):
        return self.beside(f"{name}-time", "spool -q consume in -g g --pipe cat --to t",
                           "sh -c 'spool consume in | cat | spool produce t'", 2.2,
                           "spool consume t | cmp - all.json", "spool produce in all.json")

    def resume(self, name):
        load = f"spool -q produce t part.json --key-from .user --partitions {20 if self.quick else 200}"
        return self.beside(f"{name}-time", load + " --resume state", load, 1.5,
                           "spool consume t | sort -t: -k2n | cmp - part.json")

    def status(self, name):
        """1,000 named jobs with a group each, in a topic as large as it gets before it is compacted."""
        self.shell_seconds("""export SPOOL_DIR=site; echo v | spool produce t && spool consume t -g g0 --name j0 &&
            seq -f g%g,t,0,1 0 999 | spool reset-offsets --all-groups --from-file - --execute -q >plan &&
            report=$(spool consume spool-status) && for round in 1 2; do
              for n in $(seq 0 999); do echo "j$n ${report%%g0*}g$n${report#*g0}"; done
            done | spool produce spool-status -K ' '""")
        ours, reference = ([self.spool, "-d", "site", "groups", *words] for words in (["status"], ["list", "-l"]))
        times = self.turns(self.pairs, partial(self.cpu_ms, ours), partial(self.cpu_ms, reference))
        yield self.row(f"{name}-cpu", "ms", *times, "ratio", 2)
        self.shell_seconds('test "$(spool -d site groups status | grep -c " OK ")" = 1000')

    CASES = (("gzip-write", gzip_write), ("gzip-read", gzip_read), ("typed-csv", csv), ("stored-jq", jq),
             ("tail", tail), ("pipe", pipe), ("resume-wide", resume), ("status", status))


if __name__ == "__main__":
    sys.exit(run.main(Everyday))
