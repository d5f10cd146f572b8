"""The nodes of a cluster as machines that run a load and a pipeline stage, and that a test can lose."""

import contextlib
import re
import shlex
import shutil
from pathlib import Path

from harness import eventually
from nodes import PATIENT, nodes

LOAD = "produce raw in.log --resume load.state"
STAGE = "consume raw -g stage --to clean"


class Machines:
    """All share the working directory, so that a job has the same paths on each."""

    def __init__(self, cluster):
        self.cluster, self.lines = cluster, []

    def __call__(self, node, line, **more):
        return self.cluster.spool(node, *shlex.split(line), **more)

    def write(self, count):
        new = [str(len(self.lines) + n) for n in range(count)]
        with open("in.log", "a", encoding="ascii") as log:
            log.write("".join(line + "\n" for line in new))
        self.lines += new

    def work(self, node):
        self.write(10)
        return self(node, LOAD).stderr + self(node, STAGE).stderr

    def stored(self, topic="raw"):
        return self.cluster.remote("consume", topic).stdout.split()

    def await_state(self, node, state):
        files = [Path(self.cluster.directory(n), "spool.brokers") for n in self.cluster.servers]
        eventually(f"node {node} to be {state}", lambda: all(
            file.exists() and re.search(rf"^node {node} \S+ {state} ", file.read_text(), re.M) for file in files))

    def lose(self, node):
        self.cluster.kill(node)
        shutil.rmtree(self.cluster.directory(node))
        self.await_state(node, "fenced")

    def start(self, *which):
        for node in which:
            self.cluster.start(node)
        for node in which:
            self.await_state(node, "live")
        eventually("the nodes to be in sync", lambda: all(
            self.cluster.get(self.cluster.health[n], "/in-sync")[0] == 200 for n in self.cluster.servers))


@contextlib.contextmanager
def machines(*options, start=True):
    with nodes(*PATIENT, *options, start=start) as cluster, contextlib.chdir(cluster.root):
        yield Machines(cluster)
