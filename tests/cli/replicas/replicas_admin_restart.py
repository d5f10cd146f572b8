#!/usr/bin/env python3
# ctest: slow
"""Admin commands succeed when a node dies after applying their request and before answering it."""

import functools
import tempfile
import threading

import search_path  # noqa: F401
import fault_proxy as faults
from harness import PATIENCE
from replica_cluster import NODES, Cluster, clean_up, healthy
from text_commands import run

# The API key at which the node dies, the command, and a part of its output.
STEPS = (
    (19, "topics create u -r 2", ""),
    (37, "topics alter u -p 2", ""),
    (44, "topics alter u -c retention.ms=12345678", ""),
    (45, "topics alter u -r 3", ""),
    (32, "topics describe u", "retention.ms=12345678"),
    (20, "topics delete u -y", ""),
    (21, "topics trim t -o 1 -y", ""),
    (2, "topics offsets t --at start", "t 0 1"),
    (8, "reset-offsets -g billing -t t --to-latest --execute", ""),
    (16, "groups list", "billing"),
    (9, "groups export billing", "t,0,2"),
    (15, "groups describe billing", "billing"),
    (42, "groups delete billing", ""),
    (51, "serve users create alice", ""),
    (50, "serve users list", "alice"),
    (30, "serve acls create --allow-principal alice --operation read -t other", ""),
    (49, "serve quotas alter --user alice -c consumer_byte_rate=1M", ""),
)


class ProxiedCluster(Cluster):
    def __init__(self, root):
        super().__init__(root)
        self.proxies = {node: faults.FaultProxy() for node in NODES}
        self.fatal_keys = {}
        self.restart = None
        for node, proxy in self.proxies.items():
            proxy.fault = functools.partial(self.relay, node)
            self.start(node)

    def start(self, node):
        super().start(node, "--advertise", self.proxies[node].address, "-q",
                      "-c", "super.users=User:ANONYMOUS", "-c",
                      "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        self.proxies[node].broker_port = self.servers[node].port

    def relay(self, node, request):
        response = request.forward()
        if not self.fatal_keys.pop(request.key, False):
            return response
        self.kill(node)
        self.restart = threading.Timer(0.3, self.start, [node])
        self.restart.start()
        raise faults.Disconnect


def main():
    root = tempfile.mkdtemp()
    try:
        cluster = ProxiedCluster(root)
        where = "-b", cluster.proxies[1].address, "--timeout", f"{PATIENCE // 2}s"
        healthy(cluster)
        run("topics", "create", "t", *where)
        run("produce", "t", *where, stdin="a\nb\n")
        for key, command, expected in STEPS:
            print(command, flush=True)
            cluster.fatal_keys[key] = True
            done = run(*command.split(), *where, stdin="secret\n", status=None)
            assert not cluster.fatal_keys, done
            cluster.restart.join()
            assert done.returncode == 0 and expected in done.stdout, done
            healthy(cluster)
    finally:
        clean_up(root)


if __name__ == "__main__":
    main()
