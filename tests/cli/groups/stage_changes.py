#!/usr/bin/env python3
# ctest: slow
"""A change that would double or lose the results of a stage is refused, and its hints lead to exact results."""

import collections
import re
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, main
from protocol_numbers import OFFSET_FETCH
from proxied_broker import serve
from stage_shell import StageShell, on_directory_and_cluster

FIXTURE = Path(__file__).resolve().parents[2] / "golden/totals-job-1.txt"
DESCRIBE_GROUPS, LIST_GROUPS = 15, 16
COPY = "consume in -g copy --jq . --to out"
SUM = "consume in -g sum --sum .n --to sums"


def total(run, topic="sums"):
    return run(f"consume {topic} --last-per-key --jq .n_sum")


@on_directory_and_cluster
def test_totals_keep_their_time_format(run):
    days = "--window 1d --sum .n --timestamp-from .at --timestamp-format"
    jobs = {"topic": "--to sums", "table": "--to-table sums --db shop.db"}
    run("produce in", text='{"n":1,"at":"01.02.2026"}\n')
    for group, target in jobs.items():
        run(f"consume in -g {group} {target} {days} %d.%m.%Y")
    run("produce in", text='{"n":2,"at":"01.02.2026"}\n')
    for group, target in jobs.items():
        run.refused(f"consume in -g {group} {target} {days} %m.%d.%Y", "--timestamp-format", "%d.%m.%Y")
        run.quietly(f"consume in -g {group} {target} {days} %d.%m.%Y")
    equal(total(run) + run.sql("select period, count from sums"), ["3", "2026-02-01|2"])


def test_the_words_of_a_saved_job_stay(root):
    """A later release would refuse the states of 0.13 if it described the same command with other words."""
    run = StageShell(root)
    run("produce in", text="".join(f'{{"n":{n},"at":"01.02.2026"}}\n' for n in range(5000)))
    run("consume in -g g --to out --distinct .n --arg least 0 --where '.n >= ($least | tonumber)' --window 1d "
        "--timestamp-from .at --timestamp-format %d.%m.%Y")
    topic_id = re.search(r"topic_id: (.{8})", next(run.folder.glob("*/in-0/partition.metadata")).read_text())[1]
    equal(run("consume g.state --last-per-key --key job"), [*FIXTURE.read_text().format(topic_id).splitlines(), ""])


@on_directory_and_cluster
def test_a_rewind_is_refused(run):
    run.put("in", 1, 2, 3, options="--partitions 2 --partitioner rr")
    run(COPY)
    run("groups copy copy early")
    run.put("in", 4)
    run(COPY)
    rewind = "reset-offsets -g copy -t in --to-earliest"
    run(rewind)
    assert "--execute would be refused" in run.said, run.said
    run.refused("groups copy early copy", "stored twice")
    run.refused(f"{rewind} -y", "stored twice")
    run.paste("rebuild", "--execute")
    run.quietly(COPY)
    equal(run.numbers("out"), [1, 2, 3, 4])
    run(f"{rewind} -y --force")
    run(COPY)
    equal(run.numbers("out"), [1, 1, 2, 2, 3, 3, 4, 4])


@on_directory_and_cluster
def test_a_deleted_target_is_refused(run):
    run.put("in", 1)
    run(COPY)
    run("topics delete out -y")
    run.put("in", 2)
    run.refused(COPY, "'out', which was deleted since")
    assert "out" not in run("topics list"), "a refused run has created its target"
    run("topics create out")
    run.refused(COPY, "'out', which was deleted since")
    run.paste("go on anyway")
    run.quietly(COPY)
    equal(run.numbers("out"), [2])


@on_directory_and_cluster
def test_a_twin_is_refused_and_a_rename_is_not(run):
    run.put("in", 1, 2)
    run(SUM)
    run(COPY)
    run.refused(COPY.replace("copy", "cpoy"), "is new, but group 'copy'")
    run("groups copy sum total")
    renamed = SUM.replace("-g sum", "-g total")
    run.refused(renamed, "is a copy")
    run.paste("rename")
    run.put("in", 3)
    run.quietly(renamed)
    equal(total(run), ["6"])
    run("groups delete copy")
    run.refused(COPY, "was deleted")
    run.paste("go on where it was")
    run.quietly(COPY)
    equal(run.numbers("out"), [1, 2, 3])


@on_directory_and_cluster
def test_edited_totals_are_refused(run):
    run.put("in", 1, 2, 3)
    run(SUM)
    edited = f"{SUM} --where '.n > 1'"
    run.refused(edited, "--where")
    run.paste("rebuild", "--execute")
    run.quietly(edited)
    equal(total(run), ["5"])


def test_accepted_totals_fill_a_new_target_without_input(root):
    run = StageShell(root)
    run.put("in", 1, 2, 3)
    run(SUM)
    run("topics delete sums -y")
    run.refused(SUM, "deleted since")
    run.paste("go on anyway")
    run(SUM)
    equal(total(run), ["6"])


def test_no_hint_leaves_the_readers_of_a_target_behind(root):
    run = StageShell(root)
    run.put("in", 1, 2)
    run(SUM)
    moved = SUM.replace("sums", "other")
    run.refused(moved, "a new target")
    run("topics create doubled -c cleanup.policy=compact")
    reader = "consume sums -g double --jq '{n: (.n_sum * 2)}' --to doubled"
    run(reader)
    run.refused(moved, "keep the target 'sums'")
    assert "new target" not in run.said, run.said

    run("topics delete in -y")
    run.put("in", 10, 20, 30)
    run.refused(SUM, "the input was deleted since", "then delete 'sum.state' and 'sums'")
    assert "new target" not in run.said, run.said
    run.paste("start afresh", "--execute")
    run("topics delete sum.state sums -y")
    run(SUM)
    run(reader)
    equal(run.numbers("doubled"), [120])


@on_directory_and_cluster
def test_an_input_is_loaded_again(run):
    run.put("in", 1, 2)
    run(SUM)
    run(COPY)
    run("topics delete in --dry-run")
    assert "rebuild its readers first" in run.said, run.said
    run.paste("load an input again", "--execute")
    run("topics delete in -y")
    assert "rebuild" not in run.said, run.said
    run.put("in", 10, 20)
    run(SUM)
    run(COPY)
    equal((total(run), run.numbers("out")), (["30"], [10, 20]))


def test_the_checks_cost_a_healthy_run_no_request(root):
    """A stage fetches its commits where any other consumer describes its group. It also fetches them at its
    assignment, and after its transaction."""
    run = StageShell(root)
    proxy, _ = serve(run.folder / "log")
    run.where = ["-b", proxy.address]
    seen = collections.Counter()

    def count(request):
        seen[request.key] += 1
        return request.forward()
    proxy.fault = count
    for job in COPY, SUM:
        for n in range(2):
            run.put("in", n, options="--partitions 3")
            seen.clear()
            run(job)
        equal((job, seen[OFFSET_FETCH], seen[DESCRIBE_GROUPS], seen[LIST_GROUPS]), (job, 3, 0, 0))


STORES = {"rows": "--to-table rows --db shop.db", "sums": "--sum .n --to-table sums --db shop.db",
          "files": "--to-file out/all.jsonl"}


def stored_sum(run, kind):
    if kind == "files":
        return sum(int(line[5:-1]) for file in run.folder.glob("out/*.jsonl") for line in file.read_text().split())
    return int(run.sql(f"select cast(sum({'n' if kind == 'rows' else 'n_sum'}) as int) from {kind}")[0])


def test_a_short_rewind_does_not_empty_a_store(root):
    run = StageShell(root)
    run.put("in", 1, 2, 3, 4, options="--partitions 2 --partitioner rr")
    for kind, options in STORES.items():
        job = f"consume in -g {kind} {options}"
        run(job)
        for rewind in "--all-topics --shift-by -1", "-t in:0 --to-earliest":
            run(f"reset-offsets -g {kind} {rewind} -y")
            run.refused(job, "would double")
            undo, rebuild, _ = run.hints()
            assert "--undo" in undo and "--rebuild" in rebuild, run.said
            run.paste("--undo")
            run.quietly(job)
        run(f"reset-offsets -g {kind} --all-topics --to-earliest -y")
        run.refused(job, "to load them again, first")
        equal(stored_sum(run, kind), 10)


@on_directory_and_cluster
def test_a_copy_takes_over_a_store(run):
    run.put("in", 1, 2, options="--partitions 2 --partitioner rr")
    for kind, options in STORES.items():
        run(f"consume in -g {kind} {options}")
        run(f"groups copy {kind} new-{kind}")
    run.put("in", 3)
    for kind, options in STORES.items():
        run(f"consume in -g {kind} {options}")  # The copy's offsets are now outdated.
    run.put("in", 4)
    for kind, options in STORES.items():
        job = f"consume in -g new-{kind} {options}"
        run.refused(job, f"is a copy, but group '{kind}' still fills")
        run.paste("rename")
        run.quietly(job)
        equal(stored_sum(run, kind), 10)
        run.refused(f"consume in -g {kind} {options}", "would double")


def test_a_missing_table_has_no_state(root):
    run = StageShell(root)
    run.put("in", 1, 2)
    run.put("other", 5)
    run(f"consume in -g old {STORES['sums']}")
    run.sql("drop table sums")
    run.quietly(f"consume other -g new {STORES['sums']}")
    equal(stored_sum(run, "sums"), 5)


def test_a_drained_table_is_not_recreated(root):
    run = StageShell(root)
    run.sql("create table first (a); create table second (a); create table t (n integer)")
    for n, change in enumerate(["select 1", "alter table t add note text", "drop table first; vacuum",
                                "alter table t rename note to text; drop table second; vacuum",
                                "create table third (a)"]):
        run.sql(f"delete from t; {change}")
        run.put("t", n)
        equal(run.load("t"), "")
    run.sql("drop table t; create table t (n integer, text text)")
    assert "was recreated" in run.load("t", status=4), run.said
    run.put("newest", 1)
    run.load("newest")
    run.sql("delete from newest; alter table newest add note text; vacuum")
    run.put("newest", 2)
    equal(run.load("newest"), "")
    run.sql("drop table newest; create table newest (n integer)")
    assert "was recreated" in run.load("newest", status=4), run.said


if __name__ == "__main__":
    main(globals())
