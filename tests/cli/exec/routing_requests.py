#!/usr/bin/env python3
# ctest: threads slow
"""A pattern in --to shares its requests between the topics, and creates them outside its transactions."""

import collections
import itertools
import shlex

import search_path  # noqa: F401
from fault_proxy import FaultProxy, delay
from harness import equal, eventually, main
from shell import Shell

CREATE_TOPICS, ADD_PARTITIONS_TO_TXN, END_TXN = 19, 24, 26
TOPICS = 100


def behind_proxy(root):
    proxy = FaultProxy()
    run = Shell(root, served=True, broker=("--advertise", proxy.address))
    proxy.broker_port = run.server.port
    run.where = ["-b", proxy.address]
    return run, proxy


def test_a_run_to_many_topics_makes_few_requests(root):
    run, proxy = behind_proxy(root)
    run("topics create -p 2 " + " ".join(f"o-{n}" for n in range(TOPICS)))
    run("produce in --partitions 2", text="".join(f"{n}\n" for n in range(TOPICS)))
    seen = []
    proxy.fault = lambda request: seen.append(request.key) or request.forward()

    def requests(group, result):
        seen.clear()
        run(f"consume in -g {group} -J --to 'o-*' --jq '{result}'")
        return collections.Counter(seen)

    # With new keys, each topic's keys are sampled too. The second time there are some.
    for n, fields in enumerate(("value: .", "value: ., key: tostring", "key: tostring, value: .")):
        many = requests(f"many{n}", f'{{topic: "o-\\(.)", {fields}}}')
        one = requests(f"one{n}", f'{{topic: "o-0", {fields}}}')
        assert many.total() <= 3 * one.total(), (fields, many, one)
    equal(sorted(run("consume --include 'o-[1-9].*' -F '%t %s\\n'")),
          sorted(3 * [f"o-{n} {n}" for n in range(1, TOPICS)]))


def test_a_shared_sample_finds_the_partitioner_of_each_topic(root):
    run, _ = behind_proxy(root)
    keys = "".join(f"k{n}:old\n" for n in range(60))
    for n in range(12):
        run(f"produce o-{n} -K: --partitions 3 --partitioner {'crc32' if n % 2 else 'murmur2'}", text=keys)
    run("produce in", text="".join(f"{n}\n" for n in range(12)))
    run("""consume in -g g -J --to 'o-*' --jq '{topic: "o-\\(.)", key: "k\\(range(60))", value: "new"}'""")
    places = run("consume --include 'o-.*' -F '%t %k %p\\n'")
    equal(set(collections.Counter(places).values()), {2})
    equal(len(places), 12 * 60 * 2)


def test_no_topic_is_created_in_an_open_transaction(root):
    run, proxy = behind_proxy(root)
    run("produce in", text="".join(f"{n // 3000} {'x' * 30}\n" for n in range(12_000)))
    seen, slow_creation = [], delay(1, {CREATE_TOPICS})
    proxy.fault = lambda request: seen.append(request.key) or slow_creation(request)
    program = "jq --unbuffered -c " + shlex.quote('{topic: "o-\\(.value[:1])", value}')
    run(f"consume in -g g -J --to 'o-*' --stream --exec {shlex.quote(program)}")
    steps = [key for key in seen if key in (CREATE_TOPICS, ADD_PARTITIONS_TO_TXN, END_TXN)]
    equal(steps.count(CREATE_TOPICS), 4)
    assert (ADD_PARTITIONS_TO_TXN, CREATE_TOPICS) not in itertools.pairwise(steps), steps
    equal(len(run("consume --include 'o-.*'")), 12_000)


def test_a_follower_uses_a_prefetched_topic_that_was_replaced(root):
    run, _ = behind_proxy(root)
    run("topics create o-1 o-2 o-3 o-4")
    run("produce in", text="1\n2\n")
    run.start("""consume in -f -g g -J --to 'o-*' --jq '{topic: "o-\\(.)", value: .}'""", "said")
    eventually("the first results", lambda: run("consume o-1 o-2") == ["1", "2"])
    run("topics delete o-3 o-4 -y")
    run("topics create o-3")
    run("produce in", text="3\n4\n")
    eventually("the next results", lambda: run("consume --include 'o-.*'") == ["1", "2", "3", "4"])


if __name__ == "__main__":
    main(globals())
