#!/usr/bin/env python3
# ctest: slow
"""-o and --from say where the first run of a group or an offsets file starts, and never move it.

$SPOOL_SEED chooses the commands of the model."""

import os
import random

import search_path  # noqa: F401
from harness import equal, main, on_terminal
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
HOLDERS = "-g g", "--offsets-file file"


def shells(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    return Shell(root), Shell(root, served=True)


def fill(run, topic, *counts):
    """The values are PARTITION.OFFSET, if the topic is new."""
    run(f"produce {topic} --partitions {len(counts)} -F '%p %v\\n'",
        text="".join(f"{p} {p}.{n}\n" for p, count in enumerate(counts) for n in range(count)))


def test_no_start_option_repeats_or_skips_after_the_first_run(root):
    starts = "", "-o start", "-o end", "-o 1", "-o -1", "-o +1", "-o 0=0", "--from 1h", "--from now", "--during 1h.."
    for run in shells(root):
        rng, partitions = random.Random(SEED), 2
        fill(run, "t", 2, 1)
        for holder in HOLDERS:
            equal(run(f"consume t {holder} -o end"), [])
        for turn in range(8):
            if turn == 4:
                run("topics alter t -p 3")
                partitions = 3
            new = [f"{p} {turn}.{p}.{n}" for p in range(partitions) for n in range(rng.randint(p == 2, 2))]
            run("produce t -F '%p %v\\n'", text="".join(line + "\n" for line in new))
            for holder in HOLDERS:
                line = f"consume t {holder} {rng.choice(starts)} -F '%p %v\\n'"
                equal((SEED, turn, line, sorted(run(line)), run.said), (SEED, turn, line, new, ""))


def test_each_topic_and_named_partition_has_a_first_run(root):
    for run in shells(root):
        for topic in "a", "b", "log1", "log2", "two":
            fill(run, topic, *[2] * (1 + (topic == "two")))
        for holder in HOLDERS:
            equal(run(f"consume a {holder} -c 1"), ["0.0"])
            equal(run(f"consume a b {holder} -o end -F '%t %v\\n'"), ["a 0.1"])
            equal(run(f"consume log1 {holder} -o end"), [])
            equal(run(f"consume --include 'log.*' {holder} -o end --reset latest -F '%t %v\\n'"),
                  ["log2 0.0", "log2 0.1"])
            equal(run(f"consume two {holder} -p 0 -o 1"), ["0.1"])
        equal(run("consume two -g g -p 1 -o 1"), ["1.1"])
        equal(run("consume two --offsets-file file -o 1=1"), ["1.1"])


def test_closed_ranges(root):
    for run in shells(root):
        fill(run, "t", 9, 4, 1)
        for holder in HOLDERS:
            equal(run(f"consume t {holder} -p 0 -o 3:6 -c 1"), ["0.3"])
            for want in ["0.4", "0.5", "1.3"], []:
                equal((sorted(run(f"consume t {holder} -o 3:6")), run.said), (want, ""))
            for span in "-o 0:2", "-o 7:9", "--from 7 --until 9", "-o @2020-01-01:@2020-01-02":
                equal(run(f"consume t {holder} {span}", 4), [])
                assert "t-0" in run.said and "reset-offsets" in run.said, run.said
            equal(run(f"consume t {holder} -o @2h:@1h"), [])  # it moves with the clock, so it is not closed
            equal(run(f"consume t {holder} -o 3:8"), ["0.6", "0.7"])
        run("topics trim t -p 0 -o 5 -y")
        equal(run("consume t -g trimmed -p 0 -o 3:6"), ["0.5"])
        assert "were deleted" in run.said, run.said
        equal((run("consume t -g trimmed -p 0 -o 3:6"), run.said), ([], ""))


def test_a_first_start_beyond_every_end_is_refused(root):
    for run in shells(root):
        fill(run, "t", 3, 1)
        for holder in HOLDERS:
            for start in "-o 4", "-o 4 -f", "-o 1=2", "-o 4:9", "--from 1700000000":
                run(f"consume t {holder} {start}", 1)
            assert "@1700000000" in run.said, run.said
            equal(run(f"consume t {holder} -o 2"), ["0.2"])
            equal(run(f"consume t {holder} -o 99"), [])
        equal(run("groups export g"), ["t,0,3", "t,1,1"])


def test_previews(root):
    for run in shells(root):
        fill(run, "t", 4)
        stage = "consume t -g g --to out -o 1"
        equal(len(run(f"{stage} --dry-run")), 3)
        run(f"{stage} -c 2")
        equal(len(run(f"{stage} --dry-run")), 1)
        run("consume t -g g --to out -o 0:2 --dry-run", 4)
        equal(run("consume t -g g --peek -o 2"), ["0.2", "0.3"])
        equal(len(run("consume t -g g --peek --from 1h")), 4)


def test_external_offsets_count_as_commits(root):
    for run in shells(root):
        fill(run, "t", 3, 2)
        equal(sorted(run("consume t -g g -o end --exec cat --offsets-from 'echo t 0 0'")),
              ["0.0", "0.1", "0.2", "1.0", "1.1"])
        equal(run("consume t -g h -o 2 --exec cat --offsets-from true"), ["0.2"])


def test_an_ignored_start_is_reported_on_a_terminal(root):
    run = Shell(root)
    fill(run, "t", 2)
    for ignored in False, True:
        shown = on_terminal(str(run.folder / "log"), "consume", "t", "-g", "g", "--from", "1h")[1]
        equal(("ignoring the start" in shown, "reset-offsets" in shown), (ignored, ignored))


if __name__ == "__main__":
    main(globals())
