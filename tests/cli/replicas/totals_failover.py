#!/usr/bin/env python3
# ctest: slow
"""A stage counts each record once while its cluster loses the leader of its state, and after a restart."""

import os
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main
from replica_cluster import NODES, Cluster


def test_totals_outlast_a_node(root):
    os.environ["XDG_STATE_HOME"] = root
    cluster = Cluster(root)
    for node in NODES:
        cluster.start(node)
    spool = [SPOOL, "-b", ",".join(server.address for server in cluster.servers.values())]

    def run(line, text=""):
        return subprocess.run([*spool, *line.split()], input=text, encoding="utf-8", capture_output=True, check=False)

    def feed():
        done = run("produce t --partitioner rr", "".join(f'{{"k":{n % 3},"eur":0.1}}\n' for n in range(300)))
        equal((done.returncode, done.stderr if done.returncode else ""), (0, ""))

    def has_sums(wanted):
        return run("consume out --last-per-key --jq .value.sum").stdout.split() == [str(wanted)] * 3

    eventually("the topic", lambda: run("topics create t -p 3 -r 3 --if-not-exists").returncode == 0)
    cluster.all_in_sync()
    job = "consume t -g g --by .k --stats .eur --to out -X group.instance.id=one"
    with Path(root, "log").open("wb") as log:
        stage = subprocess.Popen([*spool, *job.split(), "-f"], stderr=log)
    Server.running.append(stage)
    feed()
    eventually("the first totals", lambda: has_sums(10))
    cluster.all_in_sync("g.state")
    feed()
    cluster.kill(cluster.leader("g.state"))
    feed()
    eventually("the totals after the loss", lambda: stage.poll() is not None or has_sums(30))
    assert stage.poll() is None, Path(root, "log").read_text()
    stage.terminate()
    stage.wait()
    feed()
    done = run(job)
    assert done.returncode == 0 and has_sums(40), done


if __name__ == "__main__":
    main(globals())
