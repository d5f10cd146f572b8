#!/usr/bin/env python3
# ctest: slow seeded threads
"""With --lookup, a record sees every row that was committed before it, while the table changes.

SPOOL_SEED chooses the changes.
"""

import json
import os
import random
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, eventually, main
from raw_producer import Producer
from replica_cluster import NODES, Cluster
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
JOIN = "--lookup t t --jq '[.n, $t[.k] // null]'"


def shells(root):
    os.environ["XDG_STATE_HOME"] = root
    return Shell(root), Shell(root, served=True)


def results(run, topic, count):
    eventually(f"{count} results", lambda: len(run(f"consume {topic}", None)) >= count)
    return sorted(map(json.loads, run(f"consume {topic}")), key=lambda result: result[0])


def open_transaction(run, rows):
    """Writes rows to the table, and returns the producer, whose transaction is still open."""
    producer = Producer(run.server)
    eventually("the coordinator", lambda: producer.init() == 0)
    equal(producer.add("t"), 0)
    equal(producer.write("t", [(key.encode(), str(value).encode()) for key, value in rows])[0], 0)
    return producer


def play(run, rng, rounds, between=lambda _: None):
    """Changes the table and adds records in turns, and compares the results with those of a plain map."""
    table, wanted = {}, []
    for turn in range(rounds):
        between(turn)
        changes = [(f"k{rng.randrange(12)}", rng.choice((None, rng.randrange(1000))))
                   for _ in range(rng.randrange(1, 9))]
        text = "".join(f"{key}:{'NULL' if value is None else value}\n" for key, value in changes)
        way = rng.choice(("plain", "committed", "aborted" if run.server else "plain"))
        if way == "aborted":
            equal(open_transaction(run, changes).end(commit=False), 0)
        else:
            run(f"produce t -K: --null-marker NULL {'--transaction' if way == 'committed' else ''}", text=text)
            table.update(changes)
        # Over a thousand records make a stage use its threads.
        keys = [f"k{rng.randrange(12)}" for _ in range(rng.choice((1, 5, 1500)))]
        run("produce in --key-from .n",
            text="".join(f'{{"n":{len(wanted) + i},"k":"{key}"}}\n' for i, key in enumerate(keys)))
        wanted += [[n, table.get(key)] for n, key in enumerate(keys, len(wanted))]
        assert results(run, "out", len(wanted)) == wanted, (SEED, turn, way)
    return table


def test_two_members_agree_with_a_plain_map(root):
    os.environ["SPOOL_TEST_CORES"] = "4"
    for run in shells(root):
        run("topics create t -p 3 -c cleanup.policy=compact")
        run("topics create in out -p 4")
        for member in range(2):
            run.start(f"consume in -f -g g {JOIN} --to out --linger 10ms", f"member{member}")
        table = play(run, random.Random(SEED), 14)
        run.where = ["-d", "log"]
        equal(run(f"consume in -c 1 --lookup t t --jq '{json.dumps([*table])}[] | $t[.] // null'"),
              [json.dumps(value) for value in table.values()])


def test_a_merged_backlog_and_a_printer_see_the_rows(root):
    for run in shells(root):
        run("topics create in -p 3")
        run("produce t -K:", text="a:1\n")
        run("produce in --key-from .n", text="".join(f'{{"n":{n},"k":"a"}}\n' for n in range(9)))
        run.start(f"consume in -f -g g {JOIN} --key-from '.[1]' --to out", "stage")
        printed = run.start(f"consume in -f {JOIN}", "printed")
        equal(results(run, "out", 9), [[n, 1] for n in range(9)])
        run("produce t -K:", text="a:2\n")
        run("produce in", text='{"n":9,"k":"a"}\n')
        equal(results(run, "out", 10)[-1], [9, 2])
        eventually("the printed row", lambda printed=printed: "[9,2]" in printed.read_text())


def test_an_open_transaction_is_waited_for_until_the_timeout(root):
    _, run = shells(root)
    run("produce t -K:", text="a:1\n")
    run("produce in", text='{"n":0,"k":"a"}\n')
    load = open_transaction(run, [("a", 2)])
    for follow in "", "-f":
        equal(run(f"consume in {JOIN} --timeout 200ms {follow}", 124), [])
        assert "--lookup: a transaction in t-0 is still open" in run.said, run.said
    run.start(f"consume in -g g {JOIN} --to out", "stage")
    equal(load.end(commit=True), 0)
    equal(results(run, "out", 1), [[0, 2]])


def test_compaction_during_the_load(root):
    run = Shell(root)
    run("topics create t -c cleanup.policy=compact -c segment.bytes=1048576")
    rows = "".join(f"k{n % 500}:{n // 500 * 500 + 10**300}\n" for n in range(20_000))
    run("produce in", text="".join(f'{{"n":{n},"k":"k{n}"}}\n' for n in range(500)))
    for _ in range(3):
        run("produce t -K:", text=rows)
        with subprocess.Popen([SPOOL, "-d", "log", "topics", "compact", "t", "-q"], cwd=run.folder) as cleaner:
            equal({json.loads(line)[1] - 10**300 for line in run(f"consume in {JOIN}")}, {19_500})
        equal(cleaner.returncode, 0)


def is_waiting(printed):
    return "waiting for a transaction in the table" in printed.read_text()


def test_the_end_is_found_before_the_tables_load(root):
    _, run = shells(root)
    run("produce t -K:", text="a:1\n")
    run("produce in", text='{"n":0,"k":"a"}\n')
    load = open_transaction(run, [("a", 2)])
    jobs = []
    for where in ["-d", "log"], run.where:
        run.where = where
        for start in "-o end", f"--reset latest -g g{len(jobs)}":
            jobs.append(run.start(f"consume in -f -v {start} {JOIN}", f"job{len(jobs)}"))
    for printed in jobs:
        eventually("the wait for the table", lambda printed=printed: is_waiting(printed))
    run("produce in", text='{"n":1,"k":"a"}\n')
    equal(load.end(commit=True), 0)
    for printed in jobs:
        eventually(f"the record in {printed.name}", lambda printed=printed: "[1,2]" in printed.read_text())
        assert "[0," not in printed.read_text()


def test_a_table_that_is_compacted_while_the_job_catches_up(root):
    run = Shell(root, served=True, local=True, broker=("-c", "log.cleaner.backoff.ms=100"))
    run("topics create t -p 2 -c cleanup.policy=compact")
    run("produce t -K: -p 1", text="a:1\n")
    run("produce in", text='{"n":0,"k":"a"}\n')
    printed = run.start(f"consume in -f -v {JOIN}", "job")
    eventually("the first result", lambda: "[0,1]" in printed.read_text())
    held = open_transaction(run, [("other", 0)])
    run("produce t -K: -p 1", text="a:2\n")
    run("produce in", text='{"n":1,"k":"a"}\n')
    eventually("the wait for the table", lambda: is_waiting(printed))
    run("produce t -K: -p 1", text="a:3\n")
    run("topics alter t -c segment.ms=1 -c max.compaction.lag.ms=1 -c min.cleanable.dirty.ratio=0.01 -y")

    def is_compacted():
        run("produce t -K: -p 1", text="filler:0\n")
        return run("consume t -p 1 --key a") == ["3"]

    eventually("the compaction", is_compacted)
    equal(held.end(commit=True), 0)
    eventually("the second result", lambda: "[1," in printed.read_text())
    assert "[1,3]" in printed.read_text(), printed.read_text()


def test_a_cluster_that_loses_a_node(root):
    os.environ["XDG_STATE_HOME"] = root
    cluster = Cluster(root)
    for node in NODES:
        cluster.start(node)
    run = Shell(root)
    run.where = ["-b", ",".join(server.address for server in cluster.servers.values())]
    eventually("the topics",
               lambda: run("topics create t in out -r 3 --if-not-exists", None) is not None and not run.said)
    cluster.all_in_sync()
    run.start(f"consume in -f -g g {JOIN} --to out --linger 10ms", "stage")
    play(run, random.Random(SEED), 6, lambda turn: turn == 3 and cluster.kill(cluster.leader()))


if __name__ == "__main__":
    main(globals())
