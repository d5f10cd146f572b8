#!/usr/bin/env python3
# ctest: slow threads
"""A stage with $state continues only from a state that fits its command and its offsets."""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, wait_idle
from shell import Shell, each_backend

FIXTURE = Path(__file__).resolve().parents[2] / "golden/totals-state-1.jsonl"


def prepare(root):
    os.environ.update(XDG_STATE_HOME=root, TZ="UTC")
    return root


def put(run, topic, *rows, options=""):
    run(f"produce {topic} {options}", text="".join(f"{row}\n" for row in rows))


def table(run, topic, path=".value", status=0):
    return sorted(run(f"consume {topic} --last-per-key -F '%k=%v{{{path}}}\\n'", status))


def quiet(run, line):
    run(line)
    equal(run.said, "")


def paste(run):
    """Runs the command that a hint of the last run names."""
    run(re.search(r": spool (.*)", run.said.split("hint", 1)[1])[1])


def test_only_a_changed_meaning_is_refused(root):
    run = Shell(prepare(root))
    put(run, "t", '{"k":"a","n":5}')
    job = "consume t -g g --to out"
    quiet(run, f"{job} --by .k --reduce '$state+.n' --where '.n > $least' --argjson least 0 --arg unused 1")
    quiet(run, f"{job} --by ' .k' --reduce '$state + .n # the sum' --where '.n>$least' --argjson least 0")
    job += " --by .k --reduce '$state + .n'"
    for options, named in (("--where '.n > $least' --argjson least 1", "--arg"),
                           ("--where '.n >= $least' --argjson least 1", "--where"),
                           ("--where '.n >= $least' --argjson least 1 --grep a", "--grep")):
        run(f"{job} {options}", 4)
        assert "was made with" in run.said and named in run.said, run.said
        run("reset-offsets -g g --all-topics --to-current --execute")
        quiet(run, f"{job} {options}")
    equal(table(run, "out"), ["a=5"])


def test_the_hint_of_a_restore_brings_the_totals_up_to_date(root):
    run = Shell(prepare(root))
    job = "consume t -g g --by . --to out"
    put(run, "t", '"a"')
    run(job)
    run("topics backup copy")
    put(run, "t", '"a"')
    run(job)
    run("topics delete out g.state -y")
    run("topics restore copy")
    subprocess.run(re.search("before it next starts; run: (.*)", run.said)[1], shell=True, check=True, cwd=run.folder,
                   capture_output=True, env=os.environ | {"PATH": f"{Path(SPOOL).parent}:{os.environ['PATH']}"})
    put(run, "t", '"a"')
    quiet(run, job)
    equal(table(run, "out"), ["a=3"])


def test_a_stage_reads_several_topics(root):
    for run in each_backend(prepare(root)):
        put(run, "web", '"a"', '"b"', '"a"', options="--partitions 2 --partitioner rr")
        put(run, "app", '"a"')
        job = "-g g --by . --to out"
        quiet(run, f"consume web app {job}")
        put(run, "app", '"b"')
        quiet(run, f"consume app web {job}")
        equal(table(run, "out"), ["a=3", "b=2"])
        run(f"consume web {job}", 4)
        assert "was made with the input 'app,web'" in run.said, run.said


def test_one_of_two_workers_reads_all_topics(root):
    run = Shell(prepare(root))
    run("topics create app web")
    logs = [run.start("consume app web -f -g g --by . --to out", name) for name in ("first", "second")]
    for n, worker in enumerate([*Server.running[-2:], None], 1):
        if worker is None:
            logs.append(run.start("consume app web -f -g g --by . --to out", "third"))
        for topic in ("app", "web"):
            put(run, topic, '"a"')
        eventually("the total", lambda n=n: table(run, "out", status=None) == [f"a={2 * n}"])
        if worker is not None:
            worker.terminate()
            worker.wait()
    assert not any("warning" in log.read_text() for log in logs), [log.read_text() for log in logs]


def test_dropping_duplicates_keeps_no_record(root):
    run = Shell(prepare(root))
    put(run, "t", '{"id":1,"card":"secret"}', '{"id":1}')
    job = "consume t -g g --by .id --to out --jq"
    quiet(run, f"{job} 'select($state == null)'")
    assert "secret" not in "".join(run("consume g.state"))
    put(run, "t", '{"id":1}', '{"id":2}')
    quiet(run, f"{job} 'if null != $state then empty else . end'")
    equal(run("consume out"), ['{"id":1,"card":"secret"}', '{"id":2}'])
    run(f"{job} 'select($state.card != .card)'", 4)


def test_the_hint_redrives_a_dead_letter(root):
    for run in each_backend(prepare(root)):
        put(run, "t", '{"k":"a","n":100}', '{"k":"a","n":"2"}')
        job = "consume t -g g --by .k --to out --dead-letter t.dlq --reduce"
        run(f"{job} '$state + .n'")
        paste(run)
        run("reset-offsets -g g --all-topics --to-current --execute")
        run(f"{job} '$state + (.n | tonumber)'")
        equal(table(run, "out"), ["a=102"])
        run("consume t.dlq -g other --by .k --to out", 4)
        assert "produce them to their job's input" in run.said, run.said


def test_the_hint_for_a_missing_key_drops_no_record_as_a_duplicate(root):
    for run in each_backend(prepare(root)):
        put(run, "t", '{"id":1}', '{"n":1}', '{"id":1}', '{"n":2}', options="--partitions 2 -p 0")
        put(run, "t", '{"id":2}', '{"n":3}', options="-p 1")
        put(run, "u", '{"id":2}', '{"n":4}')
        job = "consume t u -g g --jq 'select($state == null)' --to out"
        run(f"{job} --by .id", 5)
        quiet(run, job + re.search(r"write( --by .*)", run.said)[1])
        equal(sorted(run("consume out")), ['{"id":1}', '{"id":2}', '{"n":1}', '{"n":2}', '{"n":3}', '{"n":4}'])


def test_a_file_takes_a_second_stage(root):
    run = Shell(prepare(root))
    run("consume t -g g --by .k --to-file out/%F.jsonl", 2)
    assert "a second consume" in run.said and "--peek" not in run.said, run.said


def test_offsets_that_do_not_fit_have_a_way_on(root):
    for run in each_backend(prepare(root)):
        put(run, "t", 1, 2, 3)
        job = "consume t -g g --reduce '$state + .' --to out"
        quiet(run, job)
        run("reset-offsets -g g -t t --to-earliest --execute", 4)
        assert "--rebuild" in run.said and "topics delete" not in run.said, run.said
        run("reset-offsets -g g --from-file - --execute", text="t,0,1\n")
        run(job, 4)
        paste(run)
        put(run, "t", 4)
        run("groups delete g --yes")
        run(f"{job} --reset latest", 4)
        paste(run)
        quiet(run, job)
        equal(table(run, "out"), ["all=10"])
        run("topics trim t -o 2 --yes")
        run("topics delete g.state --yes")
        run(job, 4)
        assert "is gone" in run.said, run.said
        run("reset-offsets -g g --rebuild --discard --execute", 4)
        assert "input 't' has lost records" in run.said, run.said


def test_a_first_run_that_has_only_committed_its_start_goes_on(root):
    for run in each_backend(prepare(root)):
        put(run, "t", 1, 2, 4)
        put(run, "out", "other", options="--config-topic cleanup.policy=delete")
        job = "consume t -g g --reduce '$state + .' --to out"
        # The refusal of the target comes at the same point as that kill.
        run(f"{job} --from 1", 4)
        equal(run("groups export g"), ["t,0,1"])
        run("topics trim out -o 1 --yes")
        quiet(run, job)
        equal(table(run, "out"), ["all=6"])


def test_a_renamed_total_is_deleted_where_it_is(root):
    run = Shell(prepare(root))
    jobs = {"from": """--jq 'select(.value < 3) | {name: "\\(.key)-\\(.value)"}' --key-from .name""",
            "whole": """-J --jq 'select(.value < 3) | {key: "\\(.key)-\\(.value)", value: .value}'"""}
    for keys in (["a-1"], ["a-2"], []):
        put(run, "t", '"a"')
        for name, options in jobs.items():
            quiet(run, f"consume t -g {name} --by . --to {name} {options}")
            equal(run(f"consume {name} --last-per-key -F '%k\\n'"), keys)


def test_a_compacted_input_that_appears_later_is_refused(root):
    run = Shell(prepare(root))
    logs = [run.start(f"consume t -f --retry --by . {options}", name)
            for name, options in (("printed", ""), ("stored", "-g g --to out"))]
    for process in Server.running[-2:]:
        wait_idle(process)
    put(run, "t", "k:1", options="-K: --config-topic cleanup.policy=compact")
    for log, process in zip(logs, Server.running[-2:], strict=True):
        assert process.wait(60) != 0 and "--last-per-key" in log.read_text(), log.read_text()


def test_a_restored_job_counts_each_record_once(root):
    run = Shell(prepare(root))
    job = "consume t -g g --by .k --stats .n --to out"
    put(run, "t", '{"k":"a","n":0.1}')
    quiet(run, job)
    put(run, "t", '{"k":"a","n":0.2}')
    run("topics backup backup")
    put(run, "t", '{"k":"a","n":100}')
    quiet(run, job)
    shutil.rmtree(run.folder / "log")
    run("topics restore backup")
    put(run, "t", '{"k":"a","n":0.4}')
    run(job)
    equal(table(run, "out", ".value.sum"), ["a=0.7"])


def test_a_state_in_format_1_is_continued(root):
    """The fixture was saved in Berlin, and includes one record of 0.1."""
    run = Shell(prepare(root))
    del os.environ["TZ"]
    rows = FIXTURE.read_text()
    put(run, "t", *['{"k":1,"n":0.1}'] * 2, '{"k":1,"n":0.2}', options="--timestamp @1769815800")
    run("produce g.state -J --config-topic cleanup.policy=compact", text=rows)
    run("reset-offsets -g g -t t --to-offset 2 --execute")
    run("topics create out -c cleanup.policy=compact")
    run("""consume t -g g --by .k --window 1d --stats .n --where '.n != "x"' --to out""")
    assert "was made with" not in run.said, run.said
    equal(run("consume out --last-per-key"), ['{"key":1,"window":"2026-01-31T00:00:00+01:00",'
                                              '"value":{"count":2,"sum":0.3,"min":0.1,"max":0.2,"mean":0.15}}'])
    saved = {row["key"]: row["value"] for row in map(json.loads, run("consume g.state --last-per-key -J"))}
    saved["job"] = re.sub(r"input-ids \S+\n", "", saved["job"])
    equal(saved, {"job": json.loads(rows.splitlines()[1])["value"].replace(
                      "included t 0 1", "pending 0\nincluded t 0 3").replace("results", "options -\nresults"),
                  "1769814000000 1": "62 0.3 0.1 0.2"})


def test_a_worker_that_gets_a_partition_back_does_not_doubt_its_state(root):
    run = Shell(prepare(root))
    run("topics create t -p 2")
    job = """consume t -f -g g -J --to out --state st --exec 'jq -c "{value: 1}, {topic: \\"st\\", value: 1}"'"""

    def feed(results):
        for partition in (0, 1):
            put(run, "t", f"k{partition}:1", options=f"-K: -p {partition}")
        eventually("results", lambda: len(run("consume out", None)) == results)

    log = run.start(job, "first")
    feed(2)
    run.start(job, "second")
    eventually("two owners", lambda: len({json.loads(row).get("consumer_id") for row in run(
        "groups describe g --format jsonl")} - {None}) == 2)
    Server.running[-1].terminate()
    Server.running[-1].wait()
    feed(4)
    assert "is new" not in log.read_text(), log.read_text()


if __name__ == "__main__":
    main(globals())
