"""A cluster of three nodes whose logs, metrics and files a test can inspect. For scripts in tests/cli."""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from harness import PATIENCE, SPOOL, Server, equal, eventually
from ports import free_ports
from raw_requests import create, elect, move, partitions
from replica_cluster import NODES, Cluster, clean_up

# For tests that count on a leader or an ISR: a node is fenced when it exits, but not when it is slow.
PATIENT = tuple(f"-c{name}=600000" for name in (
    "broker.session.timeout.ms", "replica.lag.time.max.ms", "log.stall.timeout.ms"))

# Makes syncs wait while the file $STALL_FILE exists.
STALL = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>
static int later(const char *call, int fd) {
  while (access(getenv("STALL_FILE"), F_OK) == 0) usleep(20000);
  return ((int (*)(int))dlsym(RTLD_NEXT, call))(fd);
}
int fsync(int fd) { return later("fsync", fd); }
int fdatasync(int fd) { return later("fdatasync", fd); }
"""


class Node(Server):
    def __init__(self, argv, port, log, env=None):
        with open(log, "ab") as stderr:
            self.process = subprocess.Popen([SPOOL, "serve", "--print-address", *argv], env=env,
                                            stdout=subprocess.PIPE, stderr=stderr)
        Server.running.append(self.process)
        self.port = port
        self.process.stdout.readline()


class Nodes(Cluster):
    def __init__(self, root, options):
        super().__init__(root)
        self.root, self.options = Path(root), options
        self.clients = dict(zip(NODES, free_ports(3), strict=True))
        self.health = dict(zip(NODES, free_ports(3), strict=True))

    def start(self, node, *more, peers=None):
        env = None
        if (self.root / "stall.so").exists():
            env = {**os.environ, "LD_PRELOAD": str(self.root / "stall.so"), "STALL_FILE": f"{self.root}/stall{node}",
                   "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        named = ",".join(f"{n}@127.0.0.1:{port}" for n, port in (peers or self.ports).items())
        self.servers[node] = Node(
            ["-d", self.directory(node), "--node-id", str(node), "--peers", named, "--listen", self.address(node),
             "--metrics", f"127.0.0.1:{self.metrics[node]}", "--health", f"127.0.0.1:{self.health[node]}",
             *self.options, *more], self.clients[node], self.root / f"log{node}", env)

    @contextlib.contextmanager
    def stalled(self, node):
        """Needs nodes(stalls=True)."""
        (self.root / f"stall{node}").touch()
        yield
        (self.root / f"stall{node}").unlink()

    def lead(self, topic, node):
        """Makes one of the topic's three replicas its leader."""
        def leads():
            self.all_in_sync(topic)
            move(self.servers[node], topic, sorted(NODES, key=lambda n: n != node))
            elect(self.servers[node], topic)
            return partitions(self.servers[node], topic).get(0, (0, -1))[1] == node
        eventually(f"node {node} to lead {topic}", leads)

    def stop(self, node):
        equal(self.servers.pop(node).end(signal.SIGTERM)[0], 0)

    def restart(self, node, *more):
        self.stop(node)
        self.start(node, *more)
        self.wait_ready(node)

    def wait_ready(self, *which):
        eventually("the nodes", lambda: all(self.get(self.health[n], "/")[0] == 200 for n in which or NODES))

    def address(self, node):
        return f"127.0.0.1:{self.clients[node]}"

    def leading(self, topic):
        return self.servers[self.leader(topic)]

    def log(self, node):
        return (self.root / f"log{node}").read_text()

    def wait_log(self, text, *which):
        eventually(f"'{text}' in a log", lambda: any(text in self.log(node) for node in which or NODES))

    @staticmethod
    def get(port, path):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://127.0.0.1:{port}{path}", timeout=PATIENCE) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, node, name):
        return float(re.search(f"^{re.escape(name)} (.*)", self.get(self.metrics[node], "/metrics")[1], re.M)[1])

    def segments(self, node, topic):
        return sorted(Path(self.directory(node), f"{topic}-0").glob("*.log"))

    def log_bytes(self, node, topic):
        with contextlib.suppress(FileNotFoundError):
            return b"".join(path.read_bytes() for path in self.segments(node, topic))
        return b""

    @staticmethod
    def run(*argv, stdin="", status=0):
        done = subprocess.run([SPOOL, *argv], input=stdin, capture_output=True, text=True, errors="replace",
                              timeout=2 * PATIENCE, check=False)
        assert status in (None, done.returncode), (argv, done.returncode, done.stderr)
        return done

    def spool(self, node, *argv, **more):
        """Runs a command on the node's directory."""
        return self.run("-d", self.directory(node), *argv, **more)

    def remote(self, *argv, **more):
        return self.run(*argv, "-b", ",".join(map(self.address, self.servers)), **more)

    def fill(self, topic, replicas, *configs, produce=()):
        """Creates the topic with 400 records of 100 bytes, in five segments."""
        equal(create(self.servers[replicas[0]], topic, assignment=replicas), 0)
        self.remote("topics", "alter", topic, "-c", "segment.ms=1", *(f"-c{c}" for c in configs))
        for first in range(0, 400, 80):
            self.remote("produce", topic, "-z", "none", *produce, stdin=numbered(first, first + 80))

    def reassign(self, topic, replicas):
        move(next(iter(self.servers.values())), topic, replicas)


def numbered(first, end):
    return "".join(f"{n}:".ljust(100, "x") + "\n" for n in range(first, end))


def delete_segment(path):
    for part in path.parent.glob(path.stem + ".*"):
        part.unlink()


def flip_value(path):
    with open(path, "r+b") as segment:
        segment.seek(segment.read().index(b"x" * 50) + 25)
        segment.write(b"y")


@contextlib.contextmanager
def nodes(*options, root=None, start=True, stalls=False):
    cluster = Nodes(root or tempfile.mkdtemp(prefix="spool-nodes."), options)
    try:
        if stalls:
            subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", cluster.root / "stall.so", "-", "-ldl"],
                           input=STALL, text=True, check=True)
        for node in NODES if start else ():
            cluster.start(node)
        if start:
            cluster.wait_ready()
            eventually("metadata version 6", lambda: b"#enabled" in Path(
                cluster.directory(3), "spool.quorum-log").read_bytes())
        yield cluster
    except BaseException:
        for log in sorted(cluster.root.glob("log?")):
            print(f"--- {log.name}\n{log.read_text()[-4000:]}")
        raise
    finally:
        clean_up(cluster.root)


def run_tests(namespace):
    """Runs the functions named test_*, or those on the command line."""
    for name, test in list(namespace.items()):
        if name.startswith("test_") and name in (sys.argv[1:] or [name]):
            print(name, flush=True)
            test()
