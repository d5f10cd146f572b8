"""Runs command lines of spool in a folder of their own, on its directory or through a server."""

import shlex
import subprocess
from pathlib import Path

from harness import SPOOL, Server


class Shell:
    def __init__(self, root, served=False):
        self.folder = Path(root, str(served))
        self.folder.mkdir()
        self.server = Server(self.folder / "log") if served else None
        self.where = ["-b", self.server.address] if served else ["-d", "log"]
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
