"""Jobs with --from-table, for scripts whose tests share one PostgreSQL server."""

import contextlib
import json
import os
import re
import subprocess
import tempfile

import harness
from databases import Database
from harness import Server, equal, eventually
from postgres import postgres

# PostgreSQL stores this out of line, and so leaves it out of an update that does not change it.
LARGE = "(select string_agg(md5(i::text), '') from generate_series(1, 200) i)"


class Source(Database):
    """Begins with an empty database. `db` is the value of --db."""

    def __init__(self, root, is_postgres=True, **options):
        super().__init__(root, is_postgres, **options)
        if not is_postgres:
            return
        self.sql("select pg_terminate_backend(pid) from pg_stat_activity "
                 "where datname is not null and pid <> pg_backend_pid()")
        self.await_inactive()
        self.sql(r"""select pg_drop_replication_slot(slot_name) from pg_replication_slots;
            select 'drop publication ' || pubname from pg_publication \gexec
            set client_min_messages = warning; drop schema public cascade; create schema public;
            grant usage on schema public to public""")

    def capture_line(self, options="", topic="t", tables="t"):
        named = " ".join(f"--from-table {table}" for table in tables.split())
        return f"produce {topic} {named} --db '{self.db}' --resume {topic or 'job'}.state {options}"

    def capture(self, options="", status=0, **names):
        """Returns the messages."""
        self(self.capture_line(options, **names), status)
        return self.said

    def capture_beside(self, options="-f", **names):
        """Returns the process, and the file with its messages."""
        said = self.start(self.capture_line(options, **names), f"said{len(Server.running)}")
        return Server.running[-1], said

    def records(self, topic="t"):
        """Each is (key, operation, row), and the row of a tombstone is None."""
        found = map(json.loads, self(f"consume {topic} -J", status=None))
        return [(r["key"], dict(r["headers"])["spool.op"], r["value"] and json.loads(r["value"])) for r in found]

    def topic_rows(self, topic="t"):
        last = {key: row for key, _, row in self.records(topic)}
        return sorted(filter(None, last.values()), key=lambda row: row["id"])

    def table_rows(self, query="table t"):
        return [json.loads(line) for line in self.sql(f"select to_jsonb(q) from ({query}) q order by id")]

    def check_equal(self, query="table t", topic="t"):
        equal(self.topic_rows(topic), self.table_rows(query))

    def slots(self):
        return self.sql("select slot_name from pg_replication_slots order by 1")

    def publications(self):
        return self.sql("select pubname from pg_publication order by 1")

    def await_inactive(self):
        eventually("inactive slots", lambda: not self.sql("select 1 from pg_replication_slots where active"))

    def paste_sql(self):
        """Runs the SQL of the last hint that has some."""
        self.sql(re.findall("in SQL.*run: (.*)", self.said)[-1])

    @contextlib.contextmanager
    def open_transaction(self, sql):
        """Runs `sql` in a transaction that commits at the end of the block. Yields the pid of its session."""
        with subprocess.Popen(self.client(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
            print(f"begin; {sql}; select pg_backend_pid();", file=session.stdin, flush=True)
            yield session.stdout.readline().strip()
            session.communicate("commit;")


def main(namespace):
    """Runs the tests as harness.main() does, while a server is up."""
    with tempfile.TemporaryDirectory(prefix="spool-capture.") as home:
        os.chdir(home)
        with postgres():
            harness.main(namespace)
