#!/usr/bin/env python3
"""A deletion plan on the directory of a cluster node covers the partitions of the other nodes."""

import json

import search_path  # noqa: F401
from harness import equal, eventually
from nodes import PATIENT, nodes, run_tests
from raw_requests import partitions

PLANS = {("alter", "t", "-cretention.ms=1d"): 90, ("alter", "t", "-ccleanup.policy=compact"): 87, ("delete", "t"): 90}
DRY = ("--dry-run", "--format", "jsonl")


def counts(done):
    return [row.get("records_later", row["records"]) for row in map(json.loads, done.stdout.splitlines())]


def test_plans():
    with nodes(*PATIENT) as cluster:
        cluster.remote("topics", "create", "t", "-p3", "-r1", "-cretention.ms=-1")
        for p in range(3):
            cluster.remote("produce", "t", f"-p{p}", "-kk", "--timestamp", "3d", stdin="v\n" * 30)

        def leaders(node):
            return sorted(state[1] for state in partitions(cluster.servers[node], "t").values())
        eventually("a partition on each node", lambda: leaders(1) == [1, 2, 3])

        def expect(rows, *argv):
            """A node that stalls is fenced, and its partition is unknown until it is back."""
            eventually(f"{rows} for {argv}", lambda: counts(cluster.spool(1, "topics", *argv, *DRY)) == rows)
        for argv, records in PLANS.items():
            expect([records], *argv)
        for factor in "-r1", "-r2":
            expect([30] * 3, "alter", "t", factor, "-cretention.ms=1d")

        cluster.stop(3)
        eventually("a partition without a leader", lambda: leaders(1) == leaders(2) == [-1, 1, 2])

        def has_one_unknown(argv):
            return all((counts(done), done.stderr.count("is unknown"),
                        done.stderr.count(f"delete {PLANS[argv] // 3} records")) == ([None], 1, 2)
                       for done in (cluster.spool(1, "topics", *argv, *DRY), cluster.remote("topics", *argv, *DRY)))
        for argv in PLANS:
            eventually(f"one unknown partition for {argv}", lambda a=argv: has_one_unknown(a))
        assert "is unknown" in cluster.remote("topics", "alter", "t", "-cunclean.leader.election.enable=true",
                                              *DRY).stderr
        stopped = counts(cluster.spool(3, "topics", "trim", "t", "-o", "end", *DRY))
        equal(sorted(stopped, key=str), [30, None, None])


if __name__ == "__main__":
    run_tests(globals())
