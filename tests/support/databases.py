"""The databases of --to-table, each with a Shell for spool."""

import contextlib
import os
import re
import subprocess
import tempfile
from pathlib import Path

from harness import SPOOL
from postgres import postgres
from shell import Shell


class Database(Shell):
    """Runs spool like a Shell, and SQL in the SQLite file shop.db, or in the server of postgres()."""

    def __init__(self, root, is_postgres=False, **options):
        super().__init__(tempfile.mkdtemp(dir=root), **options)
        self.is_postgres = is_postgres
        self.db = "postgresql://" if is_postgres else "shop.db"

    def client(self):
        if self.is_postgres:
            return ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", "set client_encoding = utf8", "-f", "-"]
        return ["sqlite3", "-bail", "-cmd", ".timeout 60000", "shop.db"]

    def sql(self, text):
        return subprocess.run(self.client(), input=text, encoding="utf-8", cwd=self.folder, check=True,
                              stdout=subprocess.PIPE).stdout.splitlines()

    def feed(self, topic, *lines):
        """The lines are values. Or else each is KEY~VALUE, or for a tombstone KEY~."""
        self(f"produce {topic}" + " -K~ -Z" * ("~" in lines[0]), text="".join(f"{line}\n" for line in lines))

    def job(self, name, group=None):
        """The command that loads the topic into the table of the same name."""
        return f"consume {name} -g {group or name} --to-table {name} --db {self.db}"

    def load(self, name, options="", status=0, group=None):
        """Returns the messages."""
        self(f"{self.job(name, group)} {options}", status)
        return self.said

    def follow_hint(self, purpose=""):
        """Runs the first command that the last messages offer for that purpose."""
        line = re.search(purpose + r".*?run: (spool .*)", self.said)[1]
        subprocess.run(["sh", "-c", line], cwd=self.folder, check=True, capture_output=True,
                       env=os.environ | {"PATH": f"{Path(SPOOL).parent}:{os.environ['PATH']}"})


@contextlib.contextmanager
def own_postgres(root, port=None, **options):
    """Yields a Database with a server of its own."""
    before = dict(os.environ)
    os.chdir(root)
    try:
        with postgres(port):
            yield Database(root, True, **options)
    finally:
        os.environ.clear()
        os.environ.update(before)


def on_both(test):
    """Makes a test that takes a Database run with SQLite and with PostgreSQL."""
    def both(root):
        test(Database(root))
        with own_postgres(root) as db:
            test(db)
    return both


def on_postgres(test):
    def one(root):
        with own_postgres(root) as db:
            test(db)
    return one
