#!/usr/bin/env python3
# ctest: slow
"""A stage whose group is mistyped, renamed or deleted does not repeat or skip records in silence.

SPOOL_SEED chooses the model's records and stages."""

import os
import random
import shlex
import struct

import search_path  # noqa: F401
from harness import Client, equal, main, string
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ONE = struct.pack(">i", 1)


def load(run, topic="t"):
    run(f"topics create {topic} -p 3")
    run(f"produce {topic} -K:", text="".join(f'k{n}:{{"id":{n}}}\n' for n in range(9)))


def test_a_second_group_is_refused(root):
    stages = ("--to copy", "--to piped --run cat -u", "--jq .id --to ids -q", "--from 1h --to recent",
              "--by .id --within 1d --jq 'select($state == null)' --to unique")
    for run in each_backend(root):
        load(run)
        for n, stage in enumerate(stages):
            run(f"consume t -g first{n} {stage}")
            equal((stage, run.said), (stage, ""))
            for _ in range(2):
                run(f"consume t -g typo{n} {stage}", 4)
                assert f"group 'first{n}' runs this stage" in run.said, run.said
        run("consume t -g tuned -c 1 -j 2 --to piped --run cat -u", 4)
        assert "'piped' would get results twice" in run.said, run.said


def test_a_twin_without_results_is_found(root):
    for run in each_backend(root):
        run("topics create t -p 3")
        for n, start in enumerate(("", "-o end", "--reset latest")):
            run(f"consume t -g real{n} {start} --to out{n}")
            run("produce t", text="1\n2\n")
            run(f"consume t -g typo{n} {start} --to out{n}", 4)
            assert f"go on with -g real{n}" in run.said, run.said
            run(f"consume t -g real{n} {start} --to out{n}")
            equal((run.said.count("warning"), set(run(f"consume out{n}"))), (0, {"1", "2"}))


def test_another_stage_is_silent_unless_it_takes_the_same_records(root):
    for run in each_backend(root):
        load(run)
        load(run, "u")
        run("consume t -g first --to out")
        for stage in ("u -g input", "t -g filter --where .id", "t -g grep --grep 1",
                      "t -g others --grep 1 --invert-match", "t -g repair -p 0 -o 0:1"):
            run(f"consume {stage} --to out")
            equal((stage, run.said), (stage, ""))
        for stage in "t -g query --jq .id", "t -g key --key-from .id", "t -g exec --exec cat":
            run(f"consume {stage} --to out")
            assert "may get results twice" in run.said, run.said
            run(f"consume {stage} --to out")
            equal((stage, run.said), (stage, ""))
        run("consume t -g target --to u")
        equal(run.said, "")
        run("topics delete out -y")
        run("topics create out")
        run("consume t -g again --to out")
        equal((run.said, len(run("consume out"))), ("", 9))


def test_an_old_copy_is_refused_and_a_deletion_gives_the_way_back(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    for run in each_backend(root):
        load(run)
        run("reset-offsets -g stale -t t --to-earliest --execute")
        run("consume t -g g --to out")
        run("groups copy stale g", 4)
        for change in "delete g", "delete-offsets g -t t":
            run(f"groups {change}")
            assert "'out' would get results twice" in run.said, run.said
            words = shlex.split(run.said.split("run: spool ")[1])
            run(shlex.join([*words, "--execute"]))
            run("consume t -g g --to out")
            equal((run.said, len(run("consume out"))), ("", 9))
        run("consume t -g printer")
        run("consume t -g totals --by .id --to totals")
        run("topics delete out -y")
        run("groups delete g printer totals")
        equal(run.said, "")
        run("consume t -g totals --by .id --to totals", 4)


def test_a_rename_is_silent_until_the_old_name_runs(root):
    for run in each_backend(root):
        load(run)
        for line in ("consume t -g old --to out", "groups copy old new", "groups delete old",
                     "consume t -g new --to out"):
            run(line)
            equal((line, run.said), (line, ""))
        equal(len(run("consume out")), 9)
        run("consume t -g old --to out", 4)
        assert "'out'" in run.said and "twice" in run.said, run.said
        run("groups copy new third")
        run("groups delete new third")
        equal(run.said.count("would get results twice"), 1)


def test_the_saved_form(root):
    """The hash must not change between releases, or a stage that is renamed with the upgrade is not found."""
    run = Shell(root, served=True)
    run("produce t", text="1\n")
    run("produce out", text="2\n")
    note = "spool.to=out spool.stage=0ce3dd17 spool.at=1"
    Client(run.server).ask(8, 2, string("old") + struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + ONE +
                           string("t") + ONE + struct.pack(">iq", 0, 1) + string(note))
    run("consume t -g new --jq .+1 --to out", 4)
    assert "group 'old' runs this stage" in run.said, run.said


def test_only_a_twin_is_refused_and_nothing_repeats(root):
    rand = random.Random(SEED)
    for run in Shell(root), Shell(root, served=True):
        run("topics create t -p 4")
        stages = set()
        for n in range(25):
            run(f"produce t -p {rand.randrange(4)} --value {n}")
            partition, tag, target = stage = rand.randrange(4), rand.choice("ab"), rand.choice("xy")
            run(f"consume t -g g{n} -p {partition} --jq '[$tag, .]' --arg tag {tag} --to {target}",
                4 if stage in stages else 0)
            results = run(f"consume {target}")
            equal((SEED, n, len(results)), (SEED, n, len(set(results))))
            stages.add(stage)


main(globals())
