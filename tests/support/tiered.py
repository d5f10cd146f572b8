"""Log directories with tiered topics, for the tests of tiered storage."""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SPOOL = os.environ["SPOOL"]
TIMEOUT = 200 if os.environ.get("SPOOL_SANITIZE") else 60
TIERED = ("-c", "remote.storage.enable=true", "-c", "local.retention.bytes=0", "-c", "segment.bytes=1M")


def until(what, condition):
    deadline = time.monotonic() + TIMEOUT
    while not (found := condition()):
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.02)
    return found


def lines(first, end, width=0):
    return "".join(f"{n}{'x' * width}\n" for n in range(first, end))


class Directory:
    def __init__(self, path, env=None):
        self.path, self.env = Path(path), {**os.environ, **(env or {})}

    def start(self, *argv, **more):
        return subprocess.Popen([SPOOL, "-d", self.path, *map(str, argv)], env=self.env, text=True, **more)

    def call(self, *argv, stdin=""):
        return subprocess.run([SPOOL, "-d", self.path, *map(str, argv)], env=self.env, input=stdin, text=True,
                              capture_output=True, check=False, timeout=TIMEOUT)

    def run(self, *argv, stdin=""):
        """Returns the output of a command that must succeed."""
        done = self.call(*argv, stdin=stdin)
        assert done.returncode == 0, (argv, done.returncode, done.stderr)
        return done.stdout

    def fails(self, status, message, *argv):
        done = self.call(*argv)
        assert done.returncode == status and message in done.stderr, (argv, done.returncode, done.stderr)
        return done.stdout

    def create(self, url, *configs, topic="t"):
        self.run("topics", "tier", url)
        self.run("topics", "create", topic, *TIERED, *configs)
        return self

    def add_segments(self, first, count, size=100, topic="t"):
        """Offloads `count` segments of `size` records, whose timestamps are their offsets in seconds."""
        for start in range(first, first + count * size, size):
            records = "".join(f"{n}000 {n}\n" for n in range(start, start + size))
            self.run("produce", topic, "-p", 0, "-F", r"%T %v\n", stdin=records)
            self.run("topics", "offload", topic, "--roll")
        return self

    def describe(self, topic="t"):
        return json.loads(self.run("topics", "describe", topic, "--format", "json"))[0]

    def local_segments(self, partition="t-0"):
        return sorted(int(path.stem) for path in (self.path / partition).glob("*.log"))

    def manifest(self, partition="t-0"):
        """The base offset, end offset and folder of each remote segment."""
        path = self.path / partition / "spool.remote"
        rows = [line.split() for line in path.read_text().splitlines()] if path.exists() else []
        return [(int(row[1]), int(row[2]), row[3]) for row in rows if row[0] == "segment"]

    def check_objects(self, keys, partition="t-0"):
        """The store has exactly the partition's segments and one copy of its manifest."""
        keys = [key for key in keys if key != "spool.store"]
        assert sum("/manifest-" in key for key in keys) == 1, keys
        folders = {key.rpartition("/")[0] for key in keys if "/manifest-" not in key}
        assert folders == {folder for _, _, folder in self.manifest(partition)}, keys


def marked_deleted(keys):
    """The prefixes of the objects of deleted topics."""
    return [key.removeprefix("spool.deleted/").rpartition("/")[0] for key in keys if key.startswith("spool.deleted/")]


def all_deleted(keys):
    """Whether every object belongs to a topic that the store knows to be deleted."""
    return all(key.startswith(("spool.store", "spool.deleted/", *marked_deleted(keys))) for key in keys)


def end_the_week(store, days=7):
    """Backdates the deletions in a file:// store."""
    for marker in list(store.glob("spool.deleted/*/*/*/*")):
        marker.rename(marker.with_name(str(int(marker.name) - days * 86_400_000)))


def files_in(store):
    """A server may be removing empty folders meanwhile, which os.walk tolerates and rglob does not."""
    paths = (Path(folder, name) for folder, _, names in os.walk(store) for name in names)
    return {str(path.relative_to(store)): path.read_bytes() for path in paths if path.is_file()}


def run_tests(namespace, *arguments):
    """Calls each test_* function, or those that the command line names, with a new directory."""
    for name, test in list(namespace.items()):
        if name.startswith("test_") and (name in sys.argv or len(sys.argv) == 1):
            with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as root:
                test(Path(root), *arguments)
            print("ok", name, flush=True)
