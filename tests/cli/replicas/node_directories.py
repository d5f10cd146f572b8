#!/usr/bin/env python3
# ctest: slow
"""Local commands on a node's directory: replication factors, stale reads and a backup's hints."""

import contextlib
import json
import re

import search_path  # noqa: F401
from harness import equal, eventually
from hints import run, stops, values
from nodes import PATIENT, nodes, run_tests
from replica_cluster import NODES

INTERNAL = ("__consumer_offsets", "__transaction_state", "__spool_jobs")
STALE = "may be out of date"


@contextlib.contextmanager
def joined(*options):
    """Yields the cluster, and the option for the directory of node 1."""
    with nodes(*PATIENT, *options) as cluster, contextlib.chdir(cluster.root):
        yield cluster, f"-d {cluster.directory(1)}"


def factors(here):
    rows = map(json.loads, run(f"spool topics list --internal --format jsonl {here}").out.splitlines())
    return {row["topic"]: row["replication_factor"] for row in rows}


def use_internal_topics(here):
    run(f"seq 3 >lines && spool produce t lines --resume job {here} && spool consume t -g g --to copy {here}")
    eventually("the internal topics", lambda: set(INTERNAL) <= set(factors(here)))


def test_replication_factors():
    with joined("-cdefault.replication.factor=2") as (cluster, here):
        for count in 1, 2, 3:
            run(f"spool topics create r{count} -r {count} {here}")
        run(f"spool topics create unmade -r 3 --dry-run {here}")
        for dry_run in "", "--dry-run":
            assert "number of nodes" in stops(f"spool topics create unmade -r 4 {dry_run} {here}", status=2).err
        use_internal_topics(here)
        equal(factors(here), {"r1": 1, "r2": 2, "r3": 3, "t": 2, "copy": 2} | dict.fromkeys(INTERNAL, 3))
        assert not any("two replicas" in cluster.log(node) for node in NODES)


def test_an_internal_topic_with_two_replicas():
    with joined("-ctransaction.state.log.replication.factor=2") as (cluster, here):
        use_internal_topics(here)
        equal([factors(here)[topic] for topic in INTERNAL], [3, 2, 3])
        for node in NODES:
            cluster.wait_log("only two replicas", node)
        [command] = re.findall('only two replicas.*run: ([^"\n]*)', cluster.log(1))
        run(command)
        eventually("a third replica", lambda: factors(here)["__transaction_state"] == 3)


def test_reads_of_a_stopped_node():
    reads = ("consume t", "consume t copy", "replay t --speed max", "replay t --verbatim --to-dir saved",
             "topics list -l", "topics describe t", "topics describe --cluster", "topics offsets t",
             "topics verify", "topics dump t copy", "serve users list")
    with joined() as (cluster, here):
        use_internal_topics(here)
        eventually("the records", lambda: len(values("t", here)) == 3)
        for read in reads:
            assert STALE not in run(f"spool {read} {here}").err, read
        cluster.stop(1)
        equal(run(f"echo 4 | spool produce t {here}").err, "")
        for read in reads:
            equal((read, run(f"spool {read} -q {here}").err.count(STALE)), (read, 1))
        equal(values("t", here), ["1", "2", "3"])
        # The other nodes answer this, until they are stopped too.
        equal(run(f"spool groups describe g {here}").err, "")
        cluster.kill(2)
        cluster.kill(3)
        equal(run(f"spool groups describe g {here}").err.count(STALE), 1)


def test_the_hints_of_a_backup():
    with joined() as (cluster, here):
        def back_up(options="", status=0):
            for topic in factors(here):
                cluster.all_in_sync(topic)
            return run(f"spool topics backup nightly {options} {here}", status=status)

        def await_records(topic):
            eventually(f"the records of {topic}", lambda: values(topic, here) == ["1", "2", "3"])

        for topic in "abc":
            run(f"seq 3 | spool produce {topic} {here}")
        back_up()
        run(f"spool topics delete a -y {here}")
        back_up(status=4).follow("Restoring a cluster")
        await_records("a")
        # The topic has a new ID, so the backup still keeps its copy. That must not be appended again.
        back_up(status=4).follow()
        await_records("a.restored")
        await_records("a")
        back_up("-y")
        run(f"spool topics delete b c -y {here}")
        back_up(status=4).follow()
        await_records("b")
        await_records("c")


if __name__ == "__main__":
    run_tests(globals())
