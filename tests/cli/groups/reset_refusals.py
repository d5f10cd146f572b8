#!/usr/bin/env python3
# ctest: slow
"""reset-offsets refuses the moves that skip or recount records by mistake, and its hints lead on."""

import os
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell


def both(root):
    os.environ["XDG_STATE_HOME"] = root
    return Shell(root), Shell(root, served=True)


def offsets(run):
    said = run.said
    rows = run("groups export g")
    run.said = said
    return [int(row.split(",")[2]) for row in rows]


def follow_hint(run, words, more=""):
    hint = next(line for line in run.said.splitlines() if words in line)
    path = f"{os.path.dirname(SPOOL)}:{os.environ['PATH']}"
    subprocess.run(hint.split("run: ")[1] + more, shell=True, cwd=run.folder, check=True, capture_output=True,
                   env=os.environ | {"PATH": path})


def test_a_bare_undo_needs_the_group_where_the_move_left_it(root):
    for run in both(root):
        run("produce t", text="x\n" * 6)
        run("produce u", text="x\n" * 6)
        run("consume t u -g g")
        run("reset-offsets -g g --all-topics --to-offset 1 -y")
        run("reset-offsets -g g -t u --undo -y")
        run("reset-offsets -g g --undo -y")
        equal(offsets(run), [6, 6])
        for count in 2, 5:
            run("reset-offsets -g g -t t --to-offset 1 -y")
            run(f"consume t -g g -c {count}")
            for options in "", "-y -q":
                run(f"reset-offsets -g g --undo {options}", 4)
            equal(offsets(run), [1 + count, 6])
            follow_hint(run, "anyway", " -y")
            equal(offsets(run), [6, 6])


def test_an_undo_point_without_a_history_is_applied(root):
    run = Shell(root)
    run("produce t", text="x\n" * 6)
    run("consume t -g g -c 5")
    run("reset-offsets -g g -t t --to-offset 1 -y")
    run("consume t -g g -c 1")
    (history,) = run.folder.rglob("spool.history.*")
    history.unlink()
    run("reset-offsets -g g --undo -y")
    equal(offsets(run), [5])


def test_a_position_beyond_the_log_skips_nothing(root):
    for run in both(root):
        run("produce t --transaction", text="x\n" * 3)
        run("consume t -g g -c 1")
        beyond = "--to-offset 9", "--to 9", "--to-datetime 2999-01-01", "--from-file -"
        for where in beyond:
            for group in "g", "new":
                run(f"reset-offsets -g {group} -t t {where} -y", 1, text="t,0,9\n")
                assert "would skip unread records" in run.said, run.said
        equal(offsets(run), [1])
        for where in *beyond, "--shift-by 9":
            run("reset-offsets -g g -t t --to-offset 3 -y")  # only the transaction's marker is left
            run(f"reset-offsets -g g -t t {where} -y", text="t,0,9\n")
            equal(offsets(run), [4])


def test_a_stage_with_state_is_not_rewound(root):
    for run in both(root):
        run.append("count.sh", """cat >/dev/null; echo '{"topic":"state","key":"n","value":"1"}'\n""")
        stage = "consume t -g g -J --to out --state state --exec 'sh count.sh'"
        run("produce t", text="x\n" * 2)
        run(stage)
        run("reset-offsets -g g -t t --to-earliest")
        assert "--execute would be refused" in run.said, run.said
        for where in "--shift-by -1 --force", "--to 1h":
            run(f"reset-offsets -g g -t t {where} -y", 4)
        equal(offsets(run), [2])
        assert "--rebuild" in run.said, run.said
        run("reset-offsets -g g --rebuild --discard -y")
        equal((offsets(run), run("consume out state")), ([0], []))
        run(stage)
        run("topics alter state -c cleanup.policy=compact,delete")
        run("topics trim state -o end -y")
        run("reset-offsets -g g -t t --to-earliest -y")


def test_all_groups_takes_the_readers_of_the_topic(root):
    for run in both(root):
        for topic in "tuv":
            run(f"produce {topic}", text="x\n")
        run("consume t -g of-t")
        run("consume u -g of-u")
        run("reset-offsets --all-groups -t v --to-earliest -y", 3)
        for topics, of_u in ("-t t", "u,0,1"), ("-t t -t u", "u,0,0"):
            run(f"reset-offsets --all-groups {topics} --to-earliest -y")
            equal(run("groups export of-t") + run("groups export of-u"), ["t,0,0", of_u])


if __name__ == "__main__":
    main(globals())
