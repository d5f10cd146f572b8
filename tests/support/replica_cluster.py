"""A cluster of three nodes that a test starts, kills, writes to and reads from. nodes.py builds on it."""

import os
import shutil
import signal
import urllib.request

from harness import SLOW, Client, Server, batch, equal, eventually, values
from ports import free_ports
from raw_requests import latest, partitions
from text_commands import run

NODES = (1, 2, 3)


def clean_up(root):
    for process in Server.running:
        if process.poll() is None:
            process.kill()  # also one that is stopped
            process.wait()
    shutil.rmtree(root, ignore_errors=True)


class Cluster:
    def __init__(self, root):
        self.root = root
        ports = free_ports(2 * len(NODES))
        self.ports = dict(zip(NODES, ports, strict=False))
        self.metrics = dict(zip(NODES, ports[len(NODES):], strict=True))
        self.servers = {}

    def directory(self, node):
        return os.path.join(self.root, f"node{node}")

    def start(self, node, *more, peers=NODES):
        named = ",".join(f"{n}@127.0.0.1:{self.ports[n]}" for n in peers)
        self.servers[node] = Server(self.directory(node), "--node-id", str(node), "--peers", named,
                                    "-c", "min.insync.replicas=2", "--metrics",
                                    f"127.0.0.1:{self.metrics[node]}", *more)

    def requests(self, name):
        """How many of these all nodes have answered."""
        found = 0
        for node in self.servers:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics[node]}/metrics",
                                        timeout=20 * SLOW) as r:
                found += sum(int(line.split()[-1]) for line in r.read().decode().splitlines()
                             if f'_count{{request="{name}"}}' in line)
        return found

    def kill(self, node):
        equal(self.servers.pop(node).end(signal.SIGKILL)[0], -signal.SIGKILL)

    def leader(self, topic="t", but=None):
        """Who leads partition 0, as all that are there say."""
        def find():
            said = {partitions(s, topic).get(0, (0, -1))[1] for s in self.servers.values()}
            return said.pop() if len(said) == 1 and said.isdisjoint({-1, but}) else None
        return eventually("a leader", find)

    def all_in_sync(self, topic="t"):
        eventually("all in sync", lambda: all(
            len(partitions(s, topic).get(0, (0, 0, []))[2]) == 3 for s in self.servers.values()))

    def write(self, number, topic="t"):
        """Until it is acknowledged; gives the offset."""
        def once():
            for server in list(self.servers.values()):
                try:
                    error, base = Client(server).produce(topic, batch([b"%d" % number]))
                except (OSError, AssertionError):
                    continue
                if error == 0:
                    return (base,)
            return None
        return eventually(f"record {number}", once)[0]

    def end_of(self, topic):
        return Client(self.servers[self.leader(topic)]).fetch(topic, 0)[1]

    def read(self, topic="t"):
        return self.read_from(topic, 0)

    def read_from(self, topic, offset):
        client = Client(self.servers[self.leader(topic)])
        out = {}
        # One that leads since this moment may not know yet up to where all have the records.
        end = eventually("the end", lambda: [e for e in [latest(client, topic)] if e[0] == 0])[0][1]
        while offset < end:
            error, _, records = client.fetch(topic, offset)
            equal(error, 0)
            for base, found in values(records):
                out.update((base + i, v) for i, v in enumerate(found))
                offset = base + len(found)
        return out


def isr(cluster, topic):
    return sorted(partitions(cluster.servers[1], topic).get(0, (0, 0, []))[2])


def healthy(cluster):
    def seen_by(node):
        out = run("-d", cluster.directory(node), "topics", "describe", "--cluster", status=None).stdout
        return "NODES: 1,2,3" in out and "UNDER-REPLICATED: 0  OFFLINE: 0" in out
    eventually("a healthy cluster", lambda: all(map(seen_by, NODES)))
