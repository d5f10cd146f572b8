#!/usr/bin/env python3
"""How long nobody is acknowledged when a leader dies: three servers, a client that sends one record
after the other, and `kill -9` of who leads, again and again.

    failover.py [--spool PROGRAM] [--kills N] [--how kill|restart|stop|freeze]

`restart`: it is started again at once; `stop`: it gets SIGTERM instead; `freeze`: SIGSTOP, and goes
on when others lead.

Prints each gap, median and maximum in milliseconds. The client asks the others where the leader is as
soon as its connection ends, every 5 ms: what is left is the servers' own time.
"""

import argparse
import os
import shutil
import signal
import statistics
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, os.pardir, "support"))


ANSWER_S = 0.25  # a client that waits longer for a frozen server would measure its own patience


class Probe(threading.Thread):
    """Writes until it is stopped; notes when each record was acknowledged."""

    def __init__(self, cluster, partitions, harness):
        super().__init__(daemon=True)
        self.cluster, self.partitions, self.harness = cluster, partitions, harness
        self.acknowledged = [time.monotonic()]
        self.stop = False

    def leader(self):
        for server in list(self.cluster.servers.values()):
            found = self.partitions(server, "t").get(0, (0, -1))[1]
            if found in self.cluster.servers:
                client = self.harness.Client(self.cluster.servers[found])
                client.socket.settimeout(ANSWER_S)
                return client
        return None

    def run(self):
        client = None
        while not self.stop:
            try:
                client = client or self.leader()
                if client and client.produce("t", self.harness.batch([b"x"]))[0] == 0:
                    self.acknowledged.append(time.monotonic())
                    continue
            except (OSError, AssertionError):
                pass
            client = None
            time.sleep(0.005)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "spool"))
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--how", choices=("kill", "restart", "stop", "freeze"), default="kill")
    args = parser.parse_args()
    os.environ["SPOOL"] = os.path.abspath(args.spool)
    import harness
    from raw_requests import partitions
    from replica_cluster import NODES, Cluster
    root = tempfile.mkdtemp(prefix="spool-failover.")
    gaps = []
    try:
        cluster = Cluster(root)
        for node in NODES:
            cluster.start(node)
        harness.eventually("topic t", lambda: partitions(cluster.servers[1], "t", True))
        cluster.all_in_sync()
        probe = Probe(cluster, partitions, harness)
        probe.start()
        for _ in range(args.kills):
            time.sleep(0.5)
            dead = cluster.leader()
            at = time.monotonic()
            frozen = None
            if args.how == "stop":
                cluster.servers.pop(dead).end()
            elif args.how == "freeze":
                frozen = cluster.servers.pop(dead)
                frozen.process.send_signal(signal.SIGSTOP)
            else:
                cluster.kill(dead)
            if args.how == "restart":
                cluster.start(dead)
            time.sleep(8 if frozen else 3)
            times = [t for t in probe.acknowledged if t > at - 0.2] + [time.monotonic()]
            gaps.append(1000 * max(b - a for a, b in zip(times, times[1:])))
            print(f"node {dead}: {gaps[-1]:.0f} ms", flush=True)
            if frozen:
                frozen.process.send_signal(signal.SIGCONT)
                cluster.servers[dead] = frozen
            elif args.how != "restart":
                cluster.start(dead)
            cluster.all_in_sync()
        probe.stop = True
        print(f"median {statistics.median(gaps):.0f} ms, maximum {max(gaps):.0f} ms")
    finally:
        for process in harness.Server.running:
            if process.poll() is None:
                process.kill()
                process.wait()
        shutil.rmtree(root, ignore_errors=True)


if __name__ == "__main__":
    main()
