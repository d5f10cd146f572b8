#!/usr/bin/env python3
"""Commands on a node's directory go on working when other nodes lead, or say what they lack."""

import os
import subprocess

import search_path  # noqa: F401
from replicas import NODES, PATIENCE, create, eventually
from serve import SPOOL, equal

from nodes import PATIENT, nodes, run_tests


def test_commands_follow_the_leaders():
    with nodes() as cluster:
        os.environ["XDG_STATE_HOME"] = str(cluster.root)
        source = cluster.root / "input"
        source.write_text("0\n")
        load = ("produce", "t", str(source), "--resume", str(cluster.root / "state"))
        equal(create(cluster.servers[1], "t", assignment=[1]), 0)
        cluster.leader("t")
        cluster.spool(1, *load)
        cluster.reassign("t", [2, 1, 3])
        cluster.lead("t", 2)
        wanted = "0\n"
        equal(cluster.spool(1, "consume", "t", "-g", "g").stdout, wanted)
        for node in NODES:
            source.write_text(f"{source.read_text()}{node}\n")
            cluster.spool(node, *load)
            cluster.spool(node, "produce", "t", "--transaction", stdin="a\n")
            cluster.spool(node, "produce", "t", "--fsync", "batch", stdin="b\n")
            wanted += f"{node}\na\nb\n"
            equal(cluster.spool(node, "consume", "t", "-g", "g").stdout, f"{node}\na\nb\n")
            cluster.spool(node, "consume", "t", "-g", "stage", "--to", "results", "--exec", "cat")
            cluster.spool(node, "replay", "t", "--to-topic", "copy", "--speed", "max",
                          "--resume", str(cluster.root / "copied"))
            cluster.spool(node, "groups", "describe", "g")
            cluster.spool(node, "reset-offsets", "-g", "g", "-t", "t", "--to-latest", "--execute")
        for topic in "t", "results", "copy":
            equal(cluster.remote("consume", topic).stdout, wanted)
        assert "retention.ms=-1" in cluster.remote("topics", "describe", "results").stdout
        cluster.spool(1, "topics", "trim", "t", "-o", "1", "-y")
        equal(cluster.remote("consume", "t").stdout, wanted[2:])

        with subprocess.Popen([SPOOL, "consume", "-d", cluster.directory(1), "t", "-f"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
            try:
                follower.stdout.readline()
                cluster.reassign("t", [2, 3])
                said = follower.communicate(timeout=PATIENCE)[1]
            finally:
                follower.kill()
        assert follower.returncode == 4 and "has moved" in said and "deleted" not in said, said


def test_a_job_warns_once_when_it_moves_to_a_node():
    with nodes(*PATIENT) as cluster:
        source = cluster.root / "input"
        source.write_text("0\n")
        load = ("produce", "t", str(source), "--resume", str(cluster.root / "state"))
        equal(create(cluster.servers[1], "t", assignment=[1]), 0)
        cluster.leader("t")
        cluster.remote(*load)
        for warnings in 1, 0:
            source.write_text(f"{source.read_text()}more\n")
            equal(cluster.spool(1, *load).stderr.count("may go unnoticed"), warnings)


def test_login():
    with nodes("--sasl", "--peer-plaintext", "-c", "super.users=User:ann", start=False) as cluster:
        config = cluster.root / "config"
        config.touch()
        os.environ["SPOOL_CONFIG"] = str(config)
        cluster.spool(1, "serve", "users", "create", "ann", stdin="password\n")
        cluster.spool(1, "produce", "t", stdin="1\n")
        for node in NODES:
            cluster.start(node)
        cluster.wait_ready()
        cluster.spool(1, "topics", "reassign", "t", "-r", "3", "--execute")
        eventually("the replicas", lambda: all(cluster.log_bytes(node, "t") for node in NODES))
        runs = {node: cluster.spool(node, "produce", "t", stdin="2\n", status=None) for node in NODES}
        equal(sorted(done.returncode for done in runs.values()), [0, 4, 4])
        leader, follower, _ = sorted(NODES, key=lambda node: runs[node].returncode)
        assert "login" in runs[follower].stderr, runs[follower].stderr
        config.write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n"
                          "sasl.username=ann\nsasl.password=password\n")
        cluster.spool(follower, "produce", "t", stdin="3\n")
        equal(cluster.spool(leader, "consume", "t", "-g", "g").stdout, "1\n2\n3\n")


if __name__ == "__main__":
    run_tests(globals())
