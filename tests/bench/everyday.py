#!/usr/bin/env python3
"""gzip, CSV, views, schemas, pipes, tails, files and failures, each beside a simpler job on the same records.

    everyday.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs awk, gzip and sqlite3. The rows "*-time" need two idle cores: a
busy one slows their references too.
"""

import json
import os
import random
import shlex
import shutil
import subprocess
import sys
import time
from functools import partial
from pathlib import Path

import run
import search

PROGRAM = "--jq 'select(.amount > 100) | {id, user, eur: (.amount * 2), c: (.country | ascii_downcase)}'"
TYPED_CSV = "--input csv --columns id:int,amount:number,paid:bool"
COUNTRIES = "BR", "DE", "FR", "GB", "IN", "JP", "PL", "US"


def shell(line):
    return shlex.join(["sh", "-c", line])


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
        return self.beside(f"{name}-cpu", "spool produce t all.gz --on-bad skip", "gzip -dc all.gz", 0.5,
                           "spool consume t | cmp - all.json")

    def first_pass(self, name):
        """A load that skips bad records has no first pass."""
        self.shell_seconds("spool -d dump produce t all.json && spool -d dump consume t -J >all.dump")
        for kind, source, limit in (("lines", "all.json", 1.1), ("csv", f"all.csv {TYPED_CSV}", 1.6),
                                    ("dump", "all.dump -J", 1.8)):
            load = f"spool produce t {source}"
            yield from self.beside(f"{name}-{kind}-cpu", load, f"{load} --on-bad skip", limit,
                                   "spool consume t | cmp - all.json")

    def csv(self, name):
        load = f"spool produce t all.csv {TYPED_CSV} --on-bad skip"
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

    def views(self, name):
        self.shell_seconds("spool -d views produce t all.json && spool -d views consume t -J >quoted")
        read = "spool -d views consume t"
        yield from self.beside(f"{name}-pretty-cpu", f"{read} --pretty", f"{read} -J", 4,
                               "grep '^ ' out | tr -d ' \\n' >flat && tr -d '\\n' <all.json | cmp - flat")
        yield from self.beside(f"{name}-embed-cpu", f"{read} -J --embed-json", f"{read} -J", 2,
                               """sed 's/.*"value"://; s/,"headers":.*//' out | cmp - all.json && mv out nested""")
        yield from self.beside(f"{name}-load-cpu", "spool produce t -J nested", "spool produce t -J quoted", 2,
                               "spool consume t | cmp - all.json")

    def protobuf(self, name):
        types = {"id": "int32", "user": "string", "at": "string", "country": "string", "amount": "double",
                 "paid": "bool", "url": "string"}
        avro = [{"name": field, "type": {"int32": "int", "bool": "boolean"}.get(t, t)} for field, t in types.items()]
        Path("o.avsc").write_text(json.dumps({"type": "record", "name": "O", "fields": avro}))
        fields = " ".join(f"optional {t} {field} = {n};" for n, (field, t) in enumerate(types.items(), 1))
        Path("o.proto").write_text(f'syntax = "proto3"; message O {{ {fields} }}')
        proto, avro = "-d proto --value-schema o.proto:O", "-d avro --value-schema o.avsc"
        self.shell_seconds(f"spool produce t all.json {proto} && spool produce t all.json {avro}")
        return self.beside(f"{name}-cpu", f"spool consume t {proto}", f"spool consume t {avro}", 1.5,
                           f"spool consume t {avro} | cmp - out")

    def protobuf_defaults(self, name):
        """The same text, from fields that are left out at their defaults and from fields that are stored."""
        fields = ["int32 id", "string user", "string at", "string country", "double amount", "bool paid", "string url",
                  "int64 refund", "bool gift", "string note", "int32 retries"]
        defaults = """--jq '. + {refund: 0, gift: false, note: "", retries: 0}'"""
        for kind, label in ("implicit", ""), ("explicit", "optional"):
            text = " ".join(f"{label} {field} = {n};" for n, field in enumerate(fields, 1))
            Path(f"{kind}.proto").write_text(f'syntax = "proto3"; message O {{ {text} }}')
            self.shell_seconds(f"spool -d {kind} produce t all.json --value-schema {kind}.proto {defaults}")
        implicit, explicit = (f"spool -d {k} consume t --value-schema {k}.proto" for k in ("implicit", "explicit"))
        return self.beside(f"{name}-cpu", implicit, explicit, 1.2, f"{explicit} | cmp - out")

    def drop_folder(self, count):
        """The command that loads files of ten lines atomically, and the check of its result."""
        self.shell_seconds(f"mkdir in{count} && head -{count}0 part.json | split -l 10 -a 4 - in{count}/x")
        return (f"spool produce t 'in{count}/*' --resume state --transaction",
                f"spool consume t >got && head -{count}0 part.json | cmp - got")

    def files_jq(self, name):
        load, check = self.drop_folder(80 if self.quick else 800)
        return self.beside(f"{name}-cpu", f"{load} --jq .", load, 3, check)

    def files_exec(self, name):
        """Ten times as many files, without the CPU time of the commands."""
        def own_ms(load, check):
            self.shell_seconds('rm -rf "$SPOOL_DIR" state state.*')
            with subprocess.Popen([*shlex.split(load), "--batch", "10", "--exec", "cat"], env=self.environ) as child:
                os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
                user, system = Path(f"/proc/{child.pid}/stat").read_text().split()[13:15]
            self.shell_seconds(check)
            return (int(user) + int(system)) * 1e3 / os.sysconf("SC_CLK_TCK")

        many, few = (self.drop_folder(count // (4 if self.quick else 1)) for count in (2000, 200))
        yield self.row(f"{name}-cpu", "ms", *self.turns(3, partial(own_ms, *many), partial(own_ms, *few)), "ratio", 13)
        self.shell_seconds('rm -rf "$SPOOL_DIR" state state.*')
        yield from self.memory(name, [*shlex.split(many[0]), "--batch", "10", "--exec", "cat"])

    def dead_letters(self, name):
        worker = "sh -c 'exec 2>notices; exec spool consume jobs -g g --dead-letter dead --exec {}'"
        return self.beside(f"{name}-cpu", worker.format("false"), worker.format("true"), 1.5,
                           "spool consume dead | cmp - jobs", "seq 200 >jobs && spool produce jobs jobs")

    def group_pipe(self, name):
        """awk is slower than spool, so the pipe is mostly full."""
        return self.beside(f"{name}-cpu", shell("spool consume t -g g | awk 1 >got"),
                           shell("spool consume t | awk 1 >got"), 1.2, "cmp got all.json", "spool produce t all.json")

    def nested_results(self, name):
        return self.beside(f"{name}-cpu", "spool -q consume in -g g -J --embed-json --stream --exec cat --to t",
                           shell("spool consume in -J | cat | spool produce t -J"), 2,
                           "spool consume t | cmp - part.json", "spool produce in part.json --key-from .user")

    def line_writer(self, name):
        grep = "grep --line-buffered id part.json"
        return self.beside(f"{name}-cpu", shell(f"{grep} | spool produce t"), shell(f"{grep} >got"), 1.3,
                           "spool consume t | cmp - part.json")

    def all_columns(self, name):
        self.shell_seconds("spool -d table produce t all.json")
        read = "spool -d table consume t"
        return self.beside(f"{name}-cpu", shell(f"{read} --csv '*' >got"), shell(f"{read} -J >got"), 2.5,
                           r"sed 's/\.0,/,/' all.csv | cmp - got")

    def column_scan(self, name):
        """The first read of --csv '*', which named columns do without."""
        self.shell_seconds("spool -d scanned produce t all.json")
        read = "spool -d scanned consume t --csv"
        return self.beside(f"{name}-cpu", f"{read} '*'", f"{read} .id,.user,.at,.country,.amount,.paid,.url", 1.6,
                           r"sed 's/\.0,/,/' all.csv | cmp - out")

    def wide_rows(self, name):
        """The same number of cells in 500 columns and in 50."""
        for width in 500, 50:
            rows = [{f"field_{c}": n * c % 9973 if c % 2 else f"v{n % 97}" for c in range(width)}
                    for n in range(self.lines_count // width)]
            Path(f"{width}.json").write_text("".join(json.dumps(row) + "\n" for row in rows))
            table = [rows[0].keys(), *(row.values() for row in rows)]
            Path(f"{width}.csv").write_text("".join(",".join(map(str, cells)) + "\n" for cells in table))
            self.shell_seconds(f"spool -d widths produce t{width} {width}.json")
        return self.beside(f"{name}-cpu", *(f"spool -d widths consume t{width} --csv '*'" for width in (500, 50)), 1.8,
                           "cmp out 500.csv")

    def many_keys(self, name):
        """100 literal keys against one."""
        self.shell_seconds("spool -d keyed produce t all.json --key-from .user")
        keys = [f"u{n * 997}" for n in range(100)]
        Path("users").write_text("".join(f'"user":"{key}"\n' for key in keys))
        read, options = "spool -d keyed consume t", [f"--key {key}" for key in keys]
        return self.beside(f"{name}-cpu", " ".join([read, *options]), f"{read} {options[-1]}", 2,
                           "grep -Ff users all.json | cmp - out")

    CASES = (("gzip-write", gzip_write), ("gzip-read", gzip_read), ("typed-csv", csv),
             ("first-pass", first_pass), ("stored-jq", jq),
             ("tail", tail), ("pipe", pipe), ("resume-wide", resume), ("status", status), ("views", views),
             ("protobuf", protobuf), ("files-jq", files_jq), ("files-exec", files_exec),
             ("dead-letters", dead_letters), ("group-pipe", group_pipe), ("nested-results", nested_results),
             ("line-writer", line_writer), ("all-columns", all_columns), ("wide-rows", wide_rows),
             ("many-keys", many_keys), ("protobuf-defaults", protobuf_defaults), ("column-scan", column_scan))


if __name__ == "__main__":
    sys.exit(run.main(Everyday))
