#!/usr/bin/env python3
# ctest: long slow seeded
"""Random changes and migrations of a table, while its job is killed again and again.

The topic and a replica must end equal to the table, the topic must have each insert and update once and in order, and
it must never have an excluded column. $SPOOL_SEED chooses the steps, and $SPOOL_ROUNDS is the number of kills."""

import contextlib
import json
import os
import random
import subprocess

import search_path  # noqa: F401
from captured_tables import LARGE, Source, main
from diagnostics import without_torn_batches
from harness import equal

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ROUNDS = int(os.environ.get("SPOOL_ROUNDS", "20"))
KEYS = 30
OPTIONS = "--exclude-column pw --partitions 3"
# Each written row gets a new version, and the audit has what the topic must get.
SCHEMA = f"""
    create table t (id int primary key, version int, pw text default 'SECRET', body text);
    create table audit (id int, version serial, body text);
    create function audited() returns trigger language plpgsql as $$ begin
      insert into audit (id, body) values (new.id, new.body) returning version into new.version; return new; end $$;
    insert into t (id, version, body) select id, 0, id || {LARGE} from generate_series(1, {KEYS}, 2) id;
    create trigger audited before insert or update on t for each row execute function audited()"""


class Application:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.secret, self.added, self.names = "pw", [], (f"c{n}" for n in range(1 << 30))

    def change(self):
        key, other = self.random.sample(range(1, KEYS + 1), 2)
        body = self.random.choice((f"'{other}' || {LARGE}", f"'short {other}'", "null"))
        return self.random.choice((
            f"insert into t (id, body) select {key}, {body} where not exists (select from t where id = {key})",
            f"update t set body = {body} where id = {key}",
            f"update t set version = 0 where id between {key} and {key + 5}",
            f"update t set id = {other} where id = {key} and not exists (select from t where id = {other})",
            f"delete from t where id = {key}"))

    def migration(self):
        kind, name = self.random.randrange(7), next(self.names)
        if kind == 0:
            old, self.secret = self.secret, name
            return f"alter table t rename {old} to {name}"
        if kind == 1:
            return self.random.choice(("truncate t", "vacuum full t"))
        if kind <= 3 or not self.added:
            self.added.append(name)
            return f"alter table t add {name} int default {self.random.randrange(9)}"
        old = self.added.pop(self.random.randrange(len(self.added)))
        if kind == 4:
            return f"alter table t drop {old}"
        self.added.append(name)
        return f"alter table t alter {old} type bigint using {old} + 1; alter table t rename {old} to {name}"

    def script(self):
        steps = []
        for _ in range(self.random.randrange(12)):
            changes = "; ".join(self.change() for _ in range(self.random.randint(1, 4)))
            end = self.random.choice(("commit", "commit", "commit", "rollback"))
            steps.append(self.migration() if self.random.random() < 0.08 else f"begin; {changes}; {end}")
        return ";\n".join(steps)


def check(db, application):
    equal(without_torn_batches(db.capture(OPTIONS)), "")
    db.check_equal(f"select {', '.join(['id', 'version', 'body', *application.added])} from t")
    rows = [(op, row) for _, op, row in db.records() if row]
    assert not [row for _, row in rows if "SECRET" in row.values()]
    changes = [{name: row[name] for name in ("id", "version", "body")} for op, row in rows if op != "compare"]
    equal(sorted(changes, key=lambda row: row["id"]),
          [json.loads(line) for line in db.sql("select to_jsonb(audit) from audit order by id, version")])
    db(f"consume t -g replica --to-table replica --db {db.db} --jq '{{id, version, body}}'")
    equal(db.table_rows("table replica"), db.table_rows("select id, version, body from t"))


def run(db, seed):
    application, timing = Application(seed), random.Random(seed)
    db.sql(f"{SCHEMA}; create table replica (id int primary key, version int, body text)")
    db.capture(OPTIONS)
    for number in range(1, ROUNDS + 1):
        db.sql(application.script())
        job, said = db.capture_beside(OPTIONS + timing.choice(("", " -f --linger 1ms", " -f --resend-doubtful")))
        db.sql(application.script())
        with contextlib.suppress(subprocess.TimeoutExpired):
            job.wait(timing.random() ** 2 * 0.5)
        job.kill()
        assert job.wait() <= 0 and not without_torn_batches(said.read_text()), said.read_text()
        if number % 5 == 0:
            check(db, application)
    equal(len(db.publications()), 1)


def test_directory(root):
    run(Source(root), SEED)


def test_broker(root):
    run(Source(root, served=True), -SEED - 1)


if __name__ == "__main__":
    main(globals())
