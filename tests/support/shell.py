"""Runs command lines of spool in a folder of their own, on its directory or through a server."""

import shlex
import subprocess
from pathlib import Path

from harness import SPOOL, Server


class Shell:
    """With `served`, a broker with the options `broker` runs, and commands use -b unless `local` is set."""

    def __init__(self, root, served=False, local=False, broker=()):
        self.folder = Path(root, "served" if served and local else str(served))
        self.folder.mkdir()
        self.server = Server(self.folder / "log", *broker) if served else None
        self.remote = served and not local
        self.where = ["-b", self.server.address] if self.remote else ["-d", "log"]
        self.said = ""

    def __call__(self, line, status=0, text=""):
        done = subprocess.run([SPOOL, *self.where, *shlex.split(line)], cwd=self.folder, input=text, encoding="utf-8",
                              capture_output=True, check=False)
        assert status in (None, done.returncode), (line, done)
        self.said = done.stderr
        return done.stdout.splitlines()

    def append(self, name, text):
        with open(self.folder / name, "a", encoding="utf-8") as file:
            file.write(text)

    def start(self, line, name):
        """In the background. Returns the file that gets both of its outputs."""
        with open(self.folder / name, "wb") as file:
            Server.running.append(subprocess.Popen([SPOOL, *self.where, *shlex.split(line)], cwd=self.folder,
                                                   stdout=file, stderr=file))
        return self.folder / name


def each_backend(root, *broker):
    """Yields a Shell for -d, for -d while a broker serves the directory, and for -b. Both brokers get the
    options `broker`."""
    yield Shell(root)
    yield Shell(root, served=True, local=True, broker=broker)
    yield Shell(root, served=True, broker=broker)
