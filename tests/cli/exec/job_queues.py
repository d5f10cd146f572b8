#!/usr/bin/env python3
# ctest: slow
"""Queues of calls: tries, streaks of failures, failed stages, endless output, and the search in a stream."""

import json

import search_path  # noqa: F401
from harness import equal, eventually, main
from shell import Shell


def numbers(root, count, served=False, more=""):
    run = Shell(root, served)
    run(f"produce t {more}", text="".join(f"{n}\n" for n in range(count)))
    return run


def test_try_counts_every_attempt(root):
    run = numbers(root, 1)
    for n, how in enumerate(("--exec", "--pipe", "--stream --exec")):
        equal(run(f"consume t --retry-on 75 --retry-delay 1ms --joblog {n} {how} "
                  "'read x; [ $SPOOL_TRY = 3 ] || exit 75; echo $SPOOL_ATTEMPT; cat'"), ["1"])
        equal([json.loads(line)["try"] for line in (run.folder / str(n)).open()], [1, 2, 3])


def test_streak_starts_no_later_job(root):
    run = numbers(root, 100)
    run("consume t -g g -j 2 --max-failures 5 --dead-letter dead --joblog jobs "
        "--exec '[ $(cat) = 0 ] && until [ $(wc -l <jobs) -ge 5 ]; do sleep 0.2; done'", 1)
    equal((len((run.folder / "jobs").read_text().splitlines()), run("consume dead")), (6, []))


def test_waiting_retries_make_room_except_in_an_outage(root):
    run, tried = numbers(root, 100), lambda name: (run.folder / name).read_text().split()
    worker = "consume t -f -j 4 --retries 1 --retry-delay 1h --dead-letter dead"
    # The outage begins only when all good jobs have ended, because a late success would end it.
    outage = "[ $n -lt 20 ] || ! until [ $(wc -l <outage.jobs) -ge 20 ]; do sleep 0.05; done"
    for name, works in ("outage", outage), ("scattered", "[ $((n % 5)) != 0 ]"):
        run.append(name, "")
        run.start(f"{worker} -g {name} --joblog {name}.jobs --exec 'read n; echo $n >>{name}; {works}'", f"{name}.err")
    eventually("all jobs", lambda: len(tried("scattered")) == 100)
    eventually("the outage", lambda: len(tried("outage")) >= 20 + 8)
    # Eight have failed since the last success, and at most seven more were read by then.
    assert len(tried("outage")) <= 20 + 8 + 7, tried("outage")


def test_failed_stages(root):
    run = numbers(root, 2)
    for command, out, fails in (
            ("read n; (echo x; exit 22) | cat", "x", 1), ("set -eu; (exit 22) | wc -l", "0", 1),
            ("false | (exit 22) | wc -l", "0", 1), ("false | wc -l", "0", 1), ("yes | head -1", "y", 0),
            ("(exit 7); echo $? | cat", "7", 0), ("set -- a; echo $1 | cat", "a", 0),
            ("echo a || (exit 22) | cat", "a", 0), ("cat <<E | cat\nb\nE", "b", 0)):
        equal((command, run(f"consume t --strict --exec '{command}'", fails)), (command, [out] * (1 if fails else 2)))
    for start in "set -o pipefail;", "set -e; set -o pipefail &&", "\nset -euo pipefail\n":
        equal(run(f"consume t --exec '{start} grep 0 | cat'", 1), ["0"])


def test_limits(root):
    run = Shell(root)
    endless = "produce out --max-record-bytes 100k --exec 'grep ok || cat /dev/zero'"
    run(endless, 5, "bad\n")
    assert "--max-record-bytes" in run.said, run.said
    run(f"{endless} --dead-letter dead", text="bad\nok\n")
    equal((run("consume out"), run("consume dead")), (["ok"], ["bad"]))
    run("produce large", text=("x" * 500_000 + "\n") * 20)
    equal((run("consume large --batch 100 --exec 'wc -l'"), run.said.count("ends after 9")), (["9", "9", "2"], 1))


def test_stream_searches_one_partition_at_a_time(root):
    run = numbers(root, 6000, True, "--partitions 6 --partitioner rr")
    run("consume t -g g --to out --dead-letter dead --stream --exec 'echo >>starts; exec sed -u /^3003$/Q1'")
    equal((len(set(run("consume out"))), run("consume dead")), (5999, ["3003"]))
    assert (run.folder / "starts").stat().st_size <= 10


if __name__ == "__main__":
    main(globals())
