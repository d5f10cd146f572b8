#!/usr/bin/env python3
# ctest: slow
"""Commands on a node's directory go on working when other nodes lead, or say what they lack."""

import contextlib
import os
import shutil
import signal
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, eventually
from nodes import PATIENT, nodes, run_tests
from raw_requests import create
from replica_cluster import NODES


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


def test_a_job_stays_with_its_coordinator():
    with nodes(*PATIENT) as cluster:
        source = cluster.root / "input"
        source.write_text("0\n")
        load = ("produce", "t", str(source), "--resume", str(cluster.root / "state"))
        equal(create(cluster.servers[1], "t", assignment=[1]), 0)
        cluster.leader("t")
        cluster.remote(*load)
        outdated = (cluster.root / "state").read_bytes()
        cluster.remote("produce", "t", "-z", "none", stdin="another record\n" * 100000)
        source.write_text("0\n1\n")
        assert "unnoticed" not in cluster.spool(1, *load).stderr
        (cluster.root / "state").write_bytes(outdated)
        for done in cluster.remote(*load, status=4), cluster.spool(1, *load, status=4):
            assert "older than the target" in done.stderr, done.stderr


def test_commands_notice_a_restored_node():
    """They are stopped until others have filled the lost offsets. Topic u loses nothing."""
    with nodes(*PATIENT) as cluster, contextlib.ExitStack() as stack:
        home, backup = cluster.directory(1), cluster.root / "backup"
        source, state = cluster.root / "input", cluster.root / "state"

        def start(*argv):
            process = stack.enter_context(subprocess.Popen(
                [SPOOL, "-d", home, *argv, "-f"], text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
            stack.callback(process.kill)
            return process

        for topic in "tu":
            equal(create(cluster.servers[1], topic, assignment=[1]), 0)
            cluster.remote("produce", topic, stdin="0\n")
        cluster.stop(1)
        for topic in "tu":
            shutil.copytree(f"{home}/{topic}-0", backup / topic)
        cluster.start(1)
        cluster.wait_ready()
        equal(cluster.remote("consume", "t").stdout, "0\n")
        source.write_text("1\n")
        load = start("produce", "t", str(source), "--resume", str(state))
        reader, unharmed = start("consume", "t"), start("consume", "u")
        equal([p.stdout.readline() for p in (reader, reader, unharmed)], ["0\n", "1\n", "0\n"])
        eventually("the checkpoint", lambda: "\ncount 1\n" in state.read_text())
        for process in load, reader, unharmed:
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
        cluster.stop(1)
        for topic in "tu":
            shutil.rmtree(f"{home}/{topic}-0")
            shutil.copytree(backup / topic, f"{home}/{topic}-0")
        cluster.start(1)
        for topic in "tu":
            cluster.remote("produce", topic, stdin="other\n")
        for process in load, reader, unharmed:
            process.send_signal(signal.SIGCONT)
        for process in load, reader:
            said = process.communicate(timeout=PATIENCE)[1]
            assert process.returncode != 0 and "has lost records" in said, said
        equal(unharmed.stdout.readline(), "other\n")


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
