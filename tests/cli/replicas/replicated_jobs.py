#!/usr/bin/env python3
# ctest: threads long slow
"""Jobs, backups and scripts on the directories of a cluster's nodes.

$SPOOL_SEED chooses the moments of the kills."""

import os
import random
import re
import shlex
import shutil
import signal
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually
from job_machines import LOAD, machines
from nodes import run_tests
from replica_cluster import NODES

MANUAL = (Path(__file__).resolve().parents[3] / "man/spool-cluster.7.md").read_text()
GROWTH = MANUAL.split("### Going from one replica to three")[1].split("###")[0]


def test_from_one_directory_to_the_loss_of_its_machine():
    with machines(*re.search("`(-c .*?)`", GROWTH)[1].split(), start=False) as on:
        cluster = on.cluster
        on.work(1)
        on(1, "topics backup nightly")
        on.start(*NODES)
        said = on(1, "topics describe --cluster").stderr
        assert "'__consumer_offsets'" in said and "reassign -r 3" in said, said
        equal(cluster.metric(1, "spool_single_replica_partitions"), 5)
        cluster.wait_log("5 partitions have only one replica")
        assert "has no replica" in on(2, "topics backup nightly", status=4).stderr
        assert "load.state" in on(1, re.search("spool -d /var/lib/spool (.*)", GROWTH)[1]).stderr
        equal(on.work(1), "")
        equal(on(1, "topics describe --cluster").stderr, "")
        equal(on(1, "topics compact raw --if-due").stderr, "")
        equal(on(1, "topics backup nightly").stderr, "")

        cluster.stop(1)
        on.work(1)
        on(1, "topics backup nightly", status=4)
        shutil.copytree(cluster.directory(1), cluster.directory("copy"))
        on("copy", "produce raw --value stray", status=4)
        on.start(1)
        equal(on(1, "topics backup nightly").stderr, "")

        on.lose(1)
        os.rename("load.state", "old.state")
        assert "checkpoint of node 1" in on.work(2)
        equal((on.stored(), on.stored("clean")), (on.lines, on.lines))
        os.rename("old.state", "load.state")
        assert "older than the target" in on(3, LOAD, status=4).stderr
        on(3, "topics backup nightly")

        os.remove("load.state")
        on("restored", "topics restore nightly")
        on.work("restored")
        equal(on("restored", "consume clean").stdout.split(), on.lines)
        assert "__spool_jobs" not in on("restored", "topics list --internal").stdout
        on("restored", "topics backup nightly")


def test_a_node_that_is_catching_up_refuses_a_backup():
    with machines() as on:
        cluster = on.cluster
        cluster.fill("t", [1, 2])
        cluster.remote("produce", "t", "-z", "none", stdin=("x" * 1000 + "\n") * 30000)
        on(1, "topics backup nightly")
        before = Path("nightly/spool.backup").read_bytes()
        Server.running.append(subprocess.Popen(
            [SPOOL, "-d", cluster.directory(1), *shlex.split("topics reassign -r 3 --throttle 10K --execute")],
            stdout=subprocess.DEVNULL))
        eventually("a replica on node 3", lambda: cluster.get(cluster.health[3], "/in-sync")[0] == 503)
        assert "out of sync" in on(3, "topics backup nightly", status=4).stderr
        equal(Path("nightly/spool.backup").read_bytes(), before)


def test_an_idle_cluster_is_backed_up_after_a_restart():
    with machines() as on:
        on.work(1)
        for node in NODES:
            on.cluster.kill(node)
        on(1, LOAD, status=4)
        on.start(*NODES)
        for node in NODES:
            on(node, f"topics backup backup{node}")
            equal(on.cluster.run("consume", "clean", "-d", f"backup{node}").stdout.split(), on.lines)


def test_a_lost_cluster_grows_again_from_its_backup():
    for keeps_file in False, True:
        with machines() as on:
            on.work(1)
            on(2, "topics backup nightly")
            on.work(1)
            for node in NODES:
                on.cluster.kill(node)
                shutil.rmtree(on.cluster.directory(node))
            if not keeps_file:
                os.remove("load.state")
            on(1, "topics restore nightly")
            on.start(*NODES)
            assert "load.state" in on(1, "topics reassign -r 3 --execute").stderr
            assert "went back to the checkpoint" in on.work(1)
            equal(on.stored("clean"), on.lines)


def test_jobs_with_the_same_path():
    with machines() as on:
        def without_file(node, options="", status=0):
            Path("load.state").unlink(missing_ok=True)
            return on(node, f"{LOAD} {options}", status=status).stderr

        on.write(1)
        equal(without_file(1), "")
        assert "already stored" in without_file(1, status=4)
        without_file(1, "--skip-doubtful")
        equal(len(on.stored()), 1)
        without_file(1, "--resend-doubtful")
        on.cluster.stop(1)
        on.await_state(1, "fenced")
        assert "checkpoint of node 1" in without_file(2)
        assert "cannot tell" in without_file(1, status=4)
        on.start(1)
        assert "copy its resume file back" in without_file(1, status=4)
        equal(len(on.stored()), 2)
        assert "starting a separate one" in without_file(3)
        without_file(1, "--resend-doubtful")
        equal(len(on.stored()), 4)
        for node in 1, 2:
            on.lose(node)
            on.start(node)
        assert "2 lost nodes" in without_file(1, status=4)


def run_beside_a_frozen_namesake(leader, line, status):
    """Node 3 has the job and is frozen, but never fenced. `leader` leads the checkpoints."""
    with machines() as on:
        on.write(1)
        on(3, LOAD)
        os.remove("load.state")
        on.cluster.lead("__spool_jobs", leader)
        # A new leader tells its end only after every replica in the ISR has fetched from it.
        on.cluster.run("-b", on.cluster.address(leader), "consume", "__spool_jobs")
        frozen = on.cluster.servers[3].process
        frozen.send_signal(signal.SIGSTOP)
        try:
            return on(1, line, status=status).stderr
        finally:
            frozen.send_signal(signal.SIGCONT)


def test_a_silent_node_is_not_taken_for_a_running_one():
    assert "does not answer" in run_beside_a_frozen_namesake(1, LOAD, 4)


def test_the_search_for_a_checkpoint_ends_at_the_timeout():
    run_beside_a_frozen_namesake(3, f"{LOAD} --timeout 2s", 7)


def test_a_cursor_is_taken_over_with_a_warning():
    job = """produce raw --resume state --cursor-from . -- sh -c 'tail -n +$((${SPOOL_CURSOR:--1} + 2)) in.log'"""
    with machines() as on:
        on.write(5)
        on(1, job)
        on.lose(1)
        os.remove("state")
        on.write(5)
        assert "at the cursor '4'" in on(2, job).stderr
        equal(on.stored(), on.lines)


def test_machines_are_lost_at_any_moment():
    """The topic always has a checkpoint from which the job ends exact."""
    chance = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    with machines() as on:
        node = 1
        on(node, "topics create raw")
        for _ in range(4):
            on.write(1)
            job = subprocess.Popen([SPOOL, "-q", "-d", on.cluster.directory(node), *LOAD.split(), "-f"])
            Server.running.append(job)
            eventually("the job", lambda: len(on.stored()) >= len(on.lines))
            for _ in range(chance.randrange(200)):
                on.write(20)
                time.sleep(0.005)  # paces the input
            equal(job.poll(), None)
            job.kill()
            job.wait()
            on.lose(node)
            os.remove("load.state")
            on.start(node)
            node = chance.choice(NODES)
        on(node, LOAD)
        equal(on.stored(), on.lines)


if __name__ == "__main__":
    run_tests(globals())
