"""Usage: build.py OLD-COMMIT [NEW-COMMIT]

Runs the README's two commands in a new clone of each commit in turn, without ccache, and prints
their CPU times. Exits 1 if a command fails, or if the new commit, HEAD by default, takes more than
LIMIT of the old one's CPU time. The commands' output goes to standard error.
"""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
COMMANDS = ("tests/quickstart.sh", "tests/ci.sh")


def cpu_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(commit):
    """The CPU seconds of each command, and whether all of them succeeded."""
    seconds, succeeded = [], True
    with tempfile.TemporaryDirectory(prefix="spool-build-") as clone:
        os.chmod(clone, 0o755)  # some tests run the program as another user
        subprocess.run(["git", "clone", "--quiet", "--no-checkout", REPOSITORY, clone], check=True)
        name = subprocess.check_output(["git", "-C", REPOSITORY, "rev-parse", "--short", commit], text=True).strip()
        subprocess.run(["git", "-C", clone, "checkout", "--quiet", name], check=True)
        for command in COMMANDS:
            began, used = time.monotonic(), cpu_seconds()
            status = subprocess.call(["sh", command], cwd=clone, stdout=sys.stderr,
                                     env=os.environ | {"CCACHE_DISABLE": "1"})
            seconds.append(cpu_seconds() - used)
            succeeded &= status == 0
            print(f"{name:10} {command:20} {seconds[-1]:6.0f} s of CPU {time.monotonic() - began:6.0f} s elapsed"
                  + (f", status {status}" if status else ""), flush=True)
    return seconds, succeeded


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("old")
    parser.add_argument("new", nargs="?", default="HEAD")
    parser.add_argument("--limit", type=float, default=0.5)
    args = parser.parse_args()
    old, old_succeeded = measure(args.old)
    new, new_succeeded = measure(args.new)
    ratios = [after / before for before, after in zip(old, new, strict=True)]
    for command, ratio in zip(COMMANDS, ratios, strict=True):
        print(f"{'ratio':10} {command:20} {ratio:6.2f}" + ("  over the limit" if ratio > args.limit else ""))
    return 0 if old_succeeded and new_succeeded and max(ratios) <= args.limit else 1


sys.exit(main())
