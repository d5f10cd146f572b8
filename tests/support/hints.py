"""Provokes a stop, and follows its hints as a user would. A test is a function without arguments:

    def bad_line():
        stopped = stops("spool produce t in.csv --input csv --resume job", status=5)
        stopped.rerun(stopped.option(r"--on-bad \\w+"))
        assert values("t") == [...]

    main(bad_line)
"""

import contextlib
import os
import re
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

SPOOL = Path(os.environ["SPOOL"]).resolve()


def environment():
    """`spool` is the binary under test, and its log directory is ./log."""
    here = Path.cwd()
    return {k: v for k, v in os.environ.items() if not k.startswith("SPOOL_")} | {
        "PATH": f"{SPOOL.parent}:{os.environ['PATH']}", "SPOOL_DIR": str(here / "log"), "LC_ALL": "C",
        "XDG_CONFIG_HOME": str(here / "config"), "XDG_STATE_HOME": str(here / "state")}


class Run:
    """A command line that bash has run."""

    def __init__(self, line, text=""):
        done = subprocess.run(["bash", "--norc", "-c", line], env=environment(), input=text, capture_output=True,
                              text=True, errors="replace", check=False, timeout=120)
        self.line, self.status, self.out, self.err = line, done.returncode, done.stdout, done.stderr
        self.hints = re.findall(r"^(?:\S+ )?\s*hint: (.*)", self.err, re.M)

    def __repr__(self):
        return f"{self.line}\nstatus {self.status}\n{self.err}"

    def hint(self, pattern):
        """The first hint that matches."""
        found = [hint for hint in self.hints if re.search(pattern, hint)]
        assert found, f"no hint matches {pattern}: {self}"
        return found[0]

    def lacks(self, pattern):
        assert not any(re.search(pattern, hint) for hint in self.hints), f"a hint matches {pattern}: {self}"

    def option(self, pattern):
        """The text in a hint that matches, or the pattern's group if it has one."""
        found = re.search(pattern, self.hint(pattern))
        return found[found.lastindex or 0]

    def command(self, pattern=""):
        """What follows "run: " in the first such hint that matches."""
        return self.hint(f"^(?=.*run: ).*(?:{pattern})").split("run: ", 1)[1]

    def follow(self, pattern="", status=0):
        return run(self.command(pattern), status=status)

    def rerun(self, options="", status=0):
        return run(f"{self.line} {options}", status=status)


def run(line, text="", status=0):
    done = Run(line, text)
    assert done.status == status, f"expected status {status}: {done}"
    return done


def stops(line, text="", status=None):
    done = Run(line, text)
    assert done.status != 0 and status in (None, done.status), f"expected a stop with status {status}: {done}"
    for message in re.split(r"^spool: ", done.err, flags=re.M):
        hints = re.findall(r"^hint: (.*)", message, re.M)
        assert len(set(hints)) == len(hints), f"a hint comes twice: {done}"
    return done


def values(topic, options=""):
    return run(f"spool consume {topic} {options}").out.splitlines()


@contextlib.contextmanager
def broker(*options):
    """Serves ./served, and yields the address."""
    with subprocess.Popen([SPOOL, "serve", "-d", "served", "--listen", "127.0.0.1:0", "--print-address", *options],
                          env=environment(), stdout=subprocess.PIPE, text=True) as server:
        try:
            yield server.stdout.readline().strip().removeprefix("BROKERS=")
        finally:
            server.kill()


def main(*tests):
    """Runs each test, or those that the arguments name, in an empty directory."""
    failed = []
    for test in tests:
        if sys.argv[1:] and test.__name__ not in sys.argv[1:]:
            continue
        with tempfile.TemporaryDirectory() as root, contextlib.chdir(root):
            try:
                test()
            except AssertionError:
                traceback.print_exc()
                failed.append(test.__name__)
    sys.exit(f"failed: {' '.join(failed)}" if failed else 0)
