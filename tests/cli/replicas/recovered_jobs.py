#!/usr/bin/env python3
# ctest: long slow
"""A job finds its checkpoint after restores, growth, lost nodes and moves.

$SPOOL_SEED chooses the events of the last test, and $SPOOL_ROUNDS their number."""

import os
import random
import re
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, eventually
from job_machines import LOAD, machines
from nodes import run_tests
from replica_cluster import NODES


def destroy(on, *which):
    for node in which:
        if node in on.cluster.servers:
            on.cluster.kill(node)
        shutil.rmtree(on.cluster.directory(node), ignore_errors=True)


def leave_cluster(on, node):
    on.cluster.stop(node)
    destroy(on, *(other for other in NODES if other != node))
    on(node, "serve --leave-cluster")


def load(on, node, status=0):
    on.write(10)
    return on(node, LOAD, status=status).stderr


def start_new_job(on, node, state):
    """It has the target of LOAD, and no input."""
    Path("empty.log").touch()
    return on(node, f"produce raw empty.log --resume {state} -q").stderr


def local(on, node):
    return on(node, "consume raw").stdout.split()


def test_a_restored_checkpoint_is_known_on_every_node():
    with machines() as on:
        load(on, 2)
        on(2, "topics backup nightly")
        destroy(on, *NODES)
        os.remove("load.state")
        on(1, "topics restore nightly")
        on.start(*NODES)
        on(1, "topics reassign -r 3 --execute")
        assert "run the job once on node 1" in load(on, 2, status=4)
        assert not os.path.exists("load.state")
        said = start_new_job(on, 3, "other.state")
        assert "unused checkpoint" in said and "load.state" in said, said
        assert "went back to the checkpoint" in load(on, 1)
        equal(start_new_job(on, 3, "third.state"), "")
        equal(load(on, 2), "")
        equal(on.stored(), on.lines)


def test_a_resume_file_survives_its_cluster():
    for has_passed_the_backup in False, True:
        with machines() as on:
            load(on, 2)
            on(2, "topics backup nightly")
            if has_passed_the_backup:
                load(on, 2)
            destroy(on, *NODES)
            on(1, "topics restore nightly")
            on.start(*NODES)
            on(1, "topics reassign -r 3 --execute")
            if has_passed_the_backup:
                assert "node 1 has the job's checkpoint from a backup" in load(on, 2, status=4)
                load(on, 1)
            else:
                equal(load(on, 2), "")
                equal(on(1, "topics describe --cluster").stderr, "")
                os.remove("load.state")
                assert "node 2 has taken the job over" in on(1, LOAD, status=4).stderr
            equal(on.stored(), on.lines)


def test_a_grown_cluster_knows_the_jobs_of_its_first_directory():
    with machines(start=False) as on:
        load(on, 1)
        on.start(*NODES)
        on(1, "topics reassign -r 3 --execute")
        on.cluster.stop(1)
        on.await_state(1, "fenced")
        os.rename("load.state", "first.state")
        assert "checkpoint of node 1" in load(on, 2)
        on.start(1)
        os.replace("first.state", "load.state")
        said = load(on, 1, status=4)
        assert "node 2 has the current file" in said and "delete" not in said, said
        on.lose(2)
        assert "delete 'load.state'" in load(on, 1, status=4)
        os.remove("load.state")
        assert "checkpoint of node 2" in load(on, 1)
        equal(on.stored(), on.lines)


def test_a_lone_node_takes_over_from_its_former_peers():
    with machines() as on:
        load(on, 2)
        on.cluster.all_in_sync("raw")
        on.cluster.stop(1)
        destroy(on, 2, 3)
        os.remove("load.state")
        on.cluster.start(1, "--new-cluster", peers={1: on.cluster.ports[1]})
        on.cluster.wait_ready(1)
        assert "checkpoint of node 2" in load(on, 1)
        equal(local(on, 1), on.lines)
        assert not list(Path(on.cluster.directory(1)).glob("spool.job-*")), "it saves in the topic"
        os.remove("load.state")
        assert "already stored this input" in load(on, 1, status=4)
        on(1, f"{LOAD} --skip-doubtful")
        equal(local(on, 1), on.lines)


def test_a_former_node_tells_its_own_jobs_from_those_of_its_peers():
    own = "produce own in.log --resume own.state"
    with machines() as on:
        load(on, 2)
        on(1, own)
        leave_cluster(on, 1)
        os.remove("load.state")
        os.remove("own.state")
        on(1, "topics backup nightly")
        assert "already stored this input" in on(1, own, status=4).stderr
        on(1, f"{own} --resend-doubtful")
        equal(on(1, "consume own").stdout.split(), on.lines * 2)
        assert "checkpoint of node 2" in load(on, 1)
        equal(local(on, 1), on.lines)

        os.remove("load.state")
        on("restored", "topics restore nightly")
        assert "went back to the checkpoint" in load(on, "restored")
        equal(local(on, "restored"), on.lines)


def test_an_offer_under_another_path_is_named_and_kept():
    with machines(start=False) as on:
        load(on, 1)
        on(1, "topics backup nightly")
        os.remove("load.state")
        on("spare", "topics restore nightly")
        equal(on("spare", "produce other in.log --resume other.state").stderr, "")
        said = start_new_job(on, "spare", "new.state")
        assert f"from a backup, for '{Path('load.state').absolute()}'" in said, said
        assert "went back to the checkpoint" in load(on, "spare")
        equal(local(on, "spare"), on.lines)


def test_a_job_without_rights_warns_and_is_backed_up():
    with machines("--sasl", start=False) as on:
        on(1, "serve users create jobs", stdin="secret\n")
        on(1, "serve acls create --allow-principal jobs --producer -t raw --transactional-id *")
        Path("config").write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"
                                  "sasl.username=jobs\nsasl.password=secret\n")
        os.environ["SPOOL_CONFIG"] = os.path.abspath("config")
        try:
            on.start(*NODES)
            for _ in range(2):
                on.write(10)
                said = on(1, f"{LOAD} -q").stderr
                assert "only on this machine" in said and "__spool_jobs" in said, said
            assert "load.state" in on(1, "topics describe --cluster").stderr
            on(1, "topics backup nightly")
        finally:
            del os.environ["SPOOL_CONFIG"]
        os.remove("load.state")
        on("restored", "topics restore nightly")
        load(on, "restored")
        equal(local(on, "restored"), on.lines)


class Recoveries:
    """Each machine has its own resume file. Between two events, node 1 is standalone or all nodes run."""

    def __init__(self, on, chance):
        self.on, self.chance = on, chance
        self.jobs, self.backup, self.backups = 0, None, 0
        self.begin_job()

    def begin_job(self):
        self.jobs += 1
        self.topic = f"t{self.jobs}"
        self.options = self.chance.choice(["", "--transaction", "--pipe cat"])
        self.files = {}
        self.home = None  # the machine where it last ran

    def machines(self):
        return sorted(self.on.cluster.servers) or [1]

    def stored(self):
        where = ["-b", self.on.cluster.address(self.machines()[0])] if self.on.cluster.servers else [
            "-d", self.on.cluster.directory(1)]
        return self.on.cluster.run("consume", self.topic, *where, status=None).stdout.split()

    def run(self, node):
        """The job ends exact, refused or warned. True if it is exact."""
        on, state = self.on, Path(f"{self.topic}.state")
        on.write(3)
        before = self.stored()
        state.unlink(missing_ok=True)
        if node in self.files:
            state.write_bytes(self.files[node])
        done = on(node, f"produce {self.topic} in.log --resume {state} {self.options}", status=None)
        print(f"  {self.topic} {self.options} on {node}: {done.returncode} {done.stderr}", flush=True)
        if state.exists():
            self.files[node] = state.read_bytes()
        if done.returncode != 0:
            equal((done.returncode, self.stored()), (4, before))
            self.follow_hint(node, done.stderr)
            return False
        self.home = node
        if self.stored() == on.lines:
            return True
        assert "warning" in done.stderr, (self.stored(), on.lines)
        self.begin_job()
        return False

    def follow_hint(self, node, said):
        if re.search("hint: delete '", said):
            del self.files[node]
            assert self.run(node)
        elif other := re.search(r"node (\d) has the job's checkpoint from a backup", said):
            if node in self.files:
                self.files[int(other[1])] = self.files.pop(node)
            assert self.run(int(other[1]))

    def run_somewhere(self):
        self.run(self.chance.choice(self.machines()))

    def move(self):
        to, old = self.chance.choice(self.machines()), self.home
        if old in self.files and to != old:
            self.files[to] = self.files[old]
            topic = self.topic
            if self.run(to) and topic == self.topic and self.chance.random() < 0.5:
                del self.files[old]

    def back_up(self):
        self.backups += 1
        self.backup = f"backup{self.backups}"
        self.on(self.chance.choice(self.machines()), f"topics backup {self.backup}")

    def lose_files(self, *which):
        for node in which:
            if self.chance.random() < 0.8:
                self.files.pop(node, None)

    def restore(self):
        if self.backup is None:
            return
        destroy(self.on, *NODES)
        self.lose_files(*NODES)
        self.on(1, f"topics restore {self.backup}")

    def grow_or_shrink(self):
        if self.on.cluster.servers:
            leave_cluster(self.on, 1)
            self.lose_files(2, 3)
            return
        self.on.start(*NODES)
        if self.chance.random() < 0.3:
            self.run(1)
        self.on(1, "topics reassign -r 3 --execute")

    def lose_node(self):
        if not self.on.cluster.servers:
            return
        node = self.chance.choice([self.home or 1, *NODES])
        if self.chance.random() < 0.5:
            self.on.lose(node)
            self.lose_files(node)
        else:
            self.on.cluster.stop(node)
            self.on.await_state(node, "fenced")
        if self.chance.random() < 0.7:
            self.run_somewhere()
        self.on.start(node)
        for other in NODES:
            eventually("whole replicas", lambda n=other: "UNDER-REPLICATED: 0" in self.on(
                n, "topics describe --cluster").stdout)


def test_each_job_ends_exact_refused_or_warned():
    chance = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    with machines(start=False) as on:
        world = Recoveries(on, chance)
        world.run(1)
        events = [world.run_somewhere, world.move, world.back_up, world.restore, world.grow_or_shrink, world.lose_node]
        for event in chance.choices(events, [5, 2, 3, 2, 3, 2], k=int(os.environ.get("SPOOL_ROUNDS", "40"))):
            print(event.__name__, flush=True)
            event()
        for node in world.machines():
            world.run(node)


if __name__ == "__main__":
    run_tests(globals())
