#!/usr/bin/env python3
# ctest: slow
"""A stage or replay that mixes partitions stores its backlog in timestamp order, and each record once.

SPOOL_SEED chooses the partitions' records and the points at which runs stop.
"""

import json
import os
import random
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main
from raw_requests import partitions
from remote_commands import BY_LIBRDKAFKA
from replica_cluster import NODES, Cluster
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
FIRST_MS = 1_767_225_600_000
SAME_KEY = """-J --jq '{key: "k", value: .}'"""


def shells(root):
    os.environ["XDG_STATE_HOME"] = root
    yield Shell(root)
    yield Shell(root, served=True)
    os.mkdir(f"{root}/librdkafka")
    by_librdkafka = Shell(f"{root}/librdkafka", served=True)
    by_librdkafka.where += BY_LIBRDKAFKA
    yield by_librdkafka


def load(run, topic, numbers, count=5, pad=0):
    """Record N has the Nth timestamp. The last partition stays idle."""
    rng = random.Random(SEED)
    run(f"topics create {topic} -p {count} -c retention.ms=-1 --if-not-exists")
    rows = (f'{rng.randrange(count - 1)} {FIRST_MS + n} {{"n":{n},"k":1,"pad":"{rng.randbytes(pad).hex()}"}}\n'
            for n in numbers)
    run(rf"produce {topic} -F '%p %T %v\n' --transaction", text="".join(rows))


def stored(run, topic):
    return [json.loads(line)["n"] for line in run(f"consume {topic}", None)]


def test_each_way_of_mixing(root):
    numbers = list(range(3000))
    for run in shells(root):
        load(run, "t", numbers)
        load(run, "even", numbers[::2], 2)
        load(run, "odd", numbers[1::2], 2)
        for case, (count, sources, options) in enumerate(
                ((5, "t", "--key-from .k"), (5, "t", SAME_KEY), (1, "t", ""), (1, "t", "--jq ."), (2, "even odd", ""))):
            for command, target in (f"consume -g g{case}", "--to"), ("replay", "--to-topic"):
                out = f"{command.split()[0]}{case}"
                run(f"topics create {out} -p {count} -c retention.ms=-1")
                run(f"{command} {sources} {options} {target} {out}")
                equal((out, stored(run, out)), (out, numbers))


def test_an_external_program_gets_timestamp_order_only_with_new_keys(root):
    run = Shell(root)
    load(run, "t", range(50))
    for topic in "keyed", "out":
        run(f"topics create {topic} -p 1 -c retention.ms=-1")
    run("consume t -g keys --pipe cat --key-from .k --to keyed")
    equal(stored(run, "keyed"), list(range(50)))
    run("consume t -g g --pipe cat --to out")
    equal(stored(run, "out"), stored(run, "t"))
    assert stored(run, "t") != list(range(50))


def test_runs_that_stop_within_the_backlog(root):
    rng = random.Random(SEED)
    for run in shells(root):
        load(run, "t", range(600))
        done = 0
        while done < 600:
            count = rng.randrange(1, 300)
            run(f"consume t -g g --key-from .k --where '.n % 7 > 0' --to out -c {count}")
            wanted = [n for n in range(600) if n % 7][:len(stored(run, "out"))]
            equal(stored(run, "out"), wanted)
            done = wanted[-1] + 1
        run("consume t -g g --key-from .k --where '.n % 7 > 0' --to out")
        run("groups describe g --max-lag 0")


def test_a_follower_goes_on_after_the_backlog(root):
    for run in shells(root):
        load(run, "t", range(500))
        run.start("consume t -f -g g --key-from .k --to staged", "stage.out")
        run.start("replay t -f --resume state --key-from .k --to-topic copied", "replay.out")
        for topic in "staged", "copied":
            eventually("the backlog", lambda run=run, topic=topic: len(stored(run, topic)) >= 500)
            equal(stored(run, topic), list(range(500)))
        load(run, "t", range(500, 520))
        run("produce t -p 4", text='{"n":520,"k":1}\n')
        for topic in "staged", "copied":
            eventually("the new records", lambda run=run, topic=topic: sorted(stored(run, topic)) == list(range(521)))


def test_members_that_join_within_the_backlog(root):
    for run in shells(root):
        load(run, "t", range(30_000), pad=100)
        for member in range(3):
            run.start("consume t -g g --key-from .k --to out", f"member{member}.out")
        equal([member.wait() for member in Server.running[-3:]], [0, 0, 0])
        equal(sorted(stored(run, "out")), list(range(30_000)))


def test_a_partition_that_loses_its_leader_holds_up_no_other(root):
    cluster = Cluster(root)
    for node in NODES:
        cluster.start(node)
    run = Shell(root)
    first = cluster.servers[1]
    run.where = ["-b", first.address]
    eventually("all nodes", lambda: run("topics create probe -r 3", None) is not None and partitions(first, "probe"))
    cluster.all_in_sync("probe")
    run("topics create t -p 3 -r 1 -c retention.ms=-1")
    eventually("the leaders", lambda: sorted(p[1] for p in partitions(first, "t").values()) == [1, 2, 3])
    away = next(number for number, p in partitions(first, "t").items() if p[1] == 3)
    run(r"produce t -F '%p %T %v\n' -X batch.size=16384",
        text="".join(f'{n % 3} {FIRST_MS + n} {{"n":{n},"k":1,"pad":"{"x" * 3000}"}}\n' for n in range(9000)))
    # The preview blocks on its pipe, so the node dies while most of the backlog is unread.
    stage = subprocess.Popen([SPOOL, *run.where, *"consume t -f -g g --key-from .k --to out --dry-run".split(),
                              "-X", "fetch.max.bytes=32768"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    Server.running.append(stage)
    seen = []

    def read_until(is_last):
        while not seen or not is_last():
            seen.append(json.loads(json.loads(stage.stdout.readline())["value"])["n"])

    read_until(lambda: True)
    cluster.kill(3)
    read_until(lambda: seen[-1] == max(n for n in range(8997, 9000) if n % 3 != away))
    assert seen == sorted(seen) and len(seen) < 9000, len(seen)
    cluster.start(3)
    read_until(lambda: len(seen) == 9000)
    equal(sorted(seen), list(range(9000)))


if __name__ == "__main__":
    main(globals())
