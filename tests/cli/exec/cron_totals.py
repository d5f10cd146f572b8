#!/usr/bin/env python3
# ctest: slow
"""A run of stored totals reads and syncs only what its new records need."""

import json
import os
import re
import shlex
import shutil
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell, each_backend

JOB = "consume t -g g --by .k --to out"


def prepare(root):
    os.environ.update(XDG_STATE_HOME=root, TZ="UTC")
    return root


def put(run, keys, options=""):
    run(f"produce t {options}", text="".join(json.dumps({"k": key}) + "\n" for key in keys))


def table(run):
    return {row["key"]: row["value"] for row in map(json.loads, run("consume out --last-per-key"))}


def can_trace():
    if shutil.which("strace") and subprocess.call(["strace", "-o", os.devnull, "true"]) == 0:
        return True
    print("skipped: strace cannot trace")
    return False


def trace(run, line, calls):
    """Returns the path and the result of each of those system calls."""
    folder = run.folder / "trace"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    subprocess.run(["strace", "-ff", "-y", "-s0", "-o", folder / "thread", "-e", f"trace={calls}", SPOOL, *run.where,
                    *shlex.split(line)], cwd=run.folder, check=True,
                   env=os.environ | {"ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"})
    text = "".join(path.read_text() for path in folder.iterdir())
    return [(path, int(result)) for path, result in re.findall(r"^\w+\(\d+<(.*?)>.* = (\d+)$", text, re.MULTILINE)]


def test_the_state_is_read_once_and_only_for_a_record(root):
    if not can_trace():
        return
    run = Shell(prepare(root))
    # The group's offset must also get past a transaction's marker.
    put(run, [f"{n:0100}" for n in range(100_000)], "--partitions 3 --key-from .k --transaction")
    run(JOB)
    [log] = (run.folder / "log/g.state-0").glob("*.log")

    def share_read():
        return sum(size for path, size in trace(run, JOB, "pread64") if path == str(log)) / log.stat().st_size

    assert (share := share_read()) < 0.3, share
    put(run, [f"{7:0100}"])
    assert 0.9 < (share := share_read()) < 1.5, share
    equal(run("consume out --tail 1 --jq .value"), ["2"])


def test_a_run_without_input_checks_the_job(root):
    for run in each_backend(prepare(root)):
        put(run, "aab")
        run(JOB)
        run(JOB)
        equal((run.said, len(run("consume out"))), ("", 2))
        run("consume t -g g --by .other --to out", 4)
        assert "was made with --by" in run.said, run.said
        run("consume t -g other --state g.state --by .k --to out --from end", 4)
        assert "has the state of group 'g'" in run.said, run.said
        run(f"{JOB} --where .k", 4)
        assert "was made with no --where" in run.said, run.said
        run("reset-offsets -g g --all-topics --to-current --execute")
        run(f"{JOB} --where .k --jq '.value *= 10'")
        equal(table(run), {"a": 20, "b": 10})


def test_a_run_without_input_joins_totals_with_their_rows(root):
    for run in each_backend(prepare(root)):
        put(run, "aab")
        run("produce names -K:", text="a:Ann\n")
        run(JOB)
        run(f"""{JOB} --lookup n names --jq '.value = ($n[.key] // "none")'""")
        equal(table(run), {"a": "Ann", "b": "none"})


def test_a_run_without_input_stores_pending_totals(root):
    for run in each_backend(prepare(root)):
        put(run, "ab")
        # The environment is no part of the saved job.
        job = f"{JOB} --jq 'if .key == env.FAILING_KEY then error else . end'"
        os.environ["FAILING_KEY"] = "b"
        run(job, 5)
        equal((run("groups export g"), table(run)), (["t,0,2"], {"a": 1}))
        del os.environ["FAILING_KEY"]
        run(job)
        equal(table(run), {"a": 1, "b": 1})


def test_only_a_current_row_is_a_reason_to_refuse_the_state(root):
    for run in each_backend(prepare(root)):
        put(run, "a")
        run(JOB)
        run("produce g.state -K:", text="stray:row\n")
        run(JOB, 4)
        assert "another kind of program" in run.said, run.said
        run("produce g.state -J", text='{"key":"stray","value":null}\n')
        put(run, "a")
        run(JOB)
        equal(table(run), {"a": 2})


def test_a_deleted_state_stays_deleted(root):
    for run in each_backend(prepare(root)):
        job = "consume t -g g --by '$key' --jq 'select($state == null)' --to out"
        for value in '"1"', '"2"', "null", '"3"':
            run("produce t -J", text=f'{{"key":"a","value":{value}}}\n')
            run(job)
        equal(run("consume out --where '$value != null'"), ["1", "3"])


def test_a_new_target_of_totals_has_one_partition(root):
    def partitions(topic):
        return len(set(run(f"consume {topic} -F '%p\\n'")))

    for run in each_backend(prepare(root)):
        put(run, range(100), "--partitions 5 --key-from .k")
        run(JOB)
        equal((partitions("out"), table(run)), (1, dict.fromkeys(range(100), 1)))
        run("topics create wide -p 3 -c cleanup.policy=compact")
        run("consume t -g wide --by .k --to wide")
        run("consume t -g each --by .k --jq 'select($state == null)' --to each")
        equal((partitions("wide"), partitions("each")), (3, 5))


if __name__ == "__main__":
    main(globals())
