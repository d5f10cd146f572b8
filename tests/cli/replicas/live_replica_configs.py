#!/usr/bin/env python3
# ctest: long slow
"""The rows of topics/live_configs.py that need a cluster: each change unblocks a topic, both on
nodes that ran through it and on nodes that were restarted."""

import search_path  # noqa: F401
from nodes import nodes
from replica_config_scenarios import ROWS


def run(cluster, config, restart):
    topic = f"{config}-{'restarted' if restart else 'running'}"

    def change(value):
        cluster.remote("topics", "alter", topic, "-c", f"{config}={value}", "-y")
        for node in list(cluster.servers) if restart else ():
            cluster.restart(node)

    print(topic, flush=True)
    ROWS[config](cluster, topic, change)
    cluster.wait_ready()


def main():
    with nodes() as cluster:
        for config in ROWS:
            for restart in (False, True):
                run(cluster, config, restart)


if __name__ == "__main__":
    main()
