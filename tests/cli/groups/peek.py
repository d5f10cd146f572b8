#!/usr/bin/env python3
# ctest: slow
"""Looking at a group: --peek prints what a member would read next, and changes nothing."""

import os
import random

import search_path  # noqa: F401
from harness import equal, eventually, main, on_terminal
from shell import Shell, each_backend


def test_a_peek_prints_the_unread_records(root):
    rand = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    for run in each_backend(root):
        run(r"produce t --partitions 3 -F '%p %T %v\n' --config-topic retention.ms=-1",
            text="".join(f"{n % 3} {1767225600000 + n} {n}\n" for n in range(30)))
        for group in "abc":
            offsets = {p: rand.randrange(11) for p in sorted(rand.sample(range(3), 2))}
            plan = [f"t,{p},{offset}" for p, offset in offsets.items()]
            run(f"reset-offsets -g {group} --from-file - -y", text="\n".join(plan))
            for reset, default in ("earliest", 0), ("latest", 10), ("@1767225600015", 5):
                unread = [str(n) for n in range(30) if n // 3 >= offsets.get(n % 3, default)]
                peek, count = f"consume t -g {group} --peek --reset {reset}", rand.randrange(1, 25)
                equal(sorted(run(f"{peek} {rand.choice(['', '--pipe cat', '-o stored'])}"), key=int), unread)
                equal(run(f"{peek} --by-time"), unread)
                equal(run(f"{peek} {rand.choice(['--last', '-n'])} {count}"), unread[-count:])
            equal(run(f"groups export {group}"), plan)
        for refused in "--peek --to u", "--peek --commit end", "--last 1", "--by-time":
            run(f"consume t -g a {refused}", 2)
            assert "--peek" in run.said, run.said


def test_an_application_keeps_its_partitions(root):
    run, client = Shell(root, True), "consumer-checkout-service-production-eu-1"
    produce = "produce t --partitions 2 --partitioner rr"
    run(produce, text="old\n" * 2)
    application = run.start(f"consume t -g g -f -X client.id={client} -X enable.auto.commit=false", "application")
    eventually("its commit", lambda: not run("consume t -g g --peek"))
    assert "--peek" in application.read_text()
    peek = run.start("consume t -g g --peek -f", "peek")
    eventually("the peek's start", lambda: run(produce, text="probe\n") or peek.read_text())
    run(produce, text="new\n" * 8)
    eventually("all records in both", lambda: all(f.read_text().count("new\n") == 8 for f in (application, peek)))
    equal(set(peek.read_text().split()), {"probe", "new"})
    table = on_terminal(root, *run.where, "groups", "describe", "g")[1]
    equal([len(line) <= 80 for line in table.splitlines() if client in line], [True, True])


def test_notices_on_a_terminal(root):
    run = Shell(root)
    run("produce t --partitions 2 --partitioner rr", text="x\n" * 20)
    run("reset-offsets -g g --from-file - -y", text="t,0,9\nt,1,1\n")
    run("topics trim t --offset 2 --yes")

    def shown(line):
        return on_terminal(run.folder / "log", *line.split())[1]

    assert "unread offsets skipped: 3" in shown("reset-offsets -g g -t t --to-offset 5")
    for look in "--peek", "--commit never":
        equal(["does not exist" in shown(f"consume t -g {group} {look}") for group in ("g", "typo")], [False, True])
    assert "does not exist" not in shown("consume t -g new --to out --dry-run")
    run("reset-offsets -g g -t t --to-earliest -y")
    assert "skipped" not in shown("reset-offsets -g g --undo")


def test_a_peek_selects_a_time_range_among_the_unread_records(root):
    for run in each_backend(root):
        run(r"produce t -F '%T %v\n' --config-topic retention.ms=-1",
            text="".join(f"{1767225600000 + n * 1000} {n}\n" for n in range(10)))
        for offset, selected in (1, ["3", "4", "5"]), (5, ["5"]), (8, []):
            run(f"reset-offsets -g g -t t --to {offset} -y")
            equal(run("consume t -g g --peek --during 2026-01-01T00:00:03Z..+3s"), selected)


def test_a_peek_at_the_wrong_group_says_so_in_a_script(root):
    for run in each_backend(root):
        for topic in "tu":
            run(f"produce {topic} --value x")
        run("consume t -g g")
        run("consume t -g g --peek")
        equal(run.said, "")
        run("consume t u -g g --peek")
        assert "no offsets in topic 'u'" in run.said, run.said
        run("consume t -g typo --peek")
        assert "does not exist" in run.said, run.said


if __name__ == "__main__":
    main(globals())
