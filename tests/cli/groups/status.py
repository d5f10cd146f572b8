#!/usr/bin/env python3
# ctest: slow
"""What a named job reports, what groups status prints, and the lag checks after a loss."""

import json
import os
import re
import resource
import signal
import subprocess
import time
import urllib.request
from pathlib import Path

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Server, equal, eventually, main
from ports import free_ports
from shell import Shell


def both(root):
    return Shell(root), Shell(root, served=True)


def reports(run, name="j"):
    lines = run("consume spool-status -K ' '", None)
    return [json.loads(line.split(" ", 1)[1]) for line in lines if line.startswith(name + " ")]


def states(run, options="", status=None):
    return {row["name"]: row["state"] for row in json.loads("".join(run(f"groups status -J {options}", status)))}


def test_a_report(root):
    for run in both(root):
        run("produce t", text="1\n2\n")
        run("consume t -g g --exec 'cat; : secret' --to out --dead-letter dlq --name j --expect-run 1h --summary")
        summary = json.loads(run.said)
        [report] = reports(run)
        equal(report.pop("last_activity"), report["time"])
        assert 0 <= report.pop("time") - report.pop("last_result") < 60_000 and report.pop("host")
        equal(report, {"version": 1, "command": "consume", "follow": False, "group": "g", "sources": ["t"],
                       "targets": ["out"], "dead_letter_topic": "dlq", "expect_run_ms": 3_600_000,
                       "expect_result_ms": None, "run": "succeeded", "exit_status": 0, "retrying_ms": 0,
                       "failed_at": None, "failed_status": None, "error": None, "caught_up": False,
                       "refused_file": None, "has_had_result": True, "lost_at": None, "lost_offsets": 0,
                       "summary": summary})
        run("consume t -g g --exec cat --to out --name j")
        equal((run.said, reports(run)[1]["last_result"]), ("", reports(run)[0]["last_result"]))
        run("consume t -g other --pipe 'cat secret | cat' --to out --name j", 1)
        assert "secret" in run.said
        assert re.search("stage 1 of 2 exited with status 1", reports(run)[2]["error"]), reports(run)


def test_what_is_no_run_sends_nothing(root):
    run = Shell(root)
    run("produce t", text="1\n")
    run("produce t --dry-run --name j", text="1\n")
    run("consume t -g g --to out --dry-run --name j")
    run("replay t --to-topic out --resume state --backlog --name j")
    equal(run("topics list"), ["t"])
    for options in "--expect-run 1h", "--name ''", "--name --expect-run 1h", "-g g --to out --dry-run --name j --bogus":
        run(f"consume t {options}", 2)
    run("topics list --name j", 2)
    run("groups describe --format prometheus", 2)
    equal(run("topics list"), ["t"])


def test_a_mistake_in_the_command_fails_the_job_and_is_not_quoted(root):
    run = Shell(root)
    run("produce t", text="1\n")
    for line in ("consume t --name j --bogus", "consume t -c x --name=j", "consume t --retries 2 --name j",
                 "produce t --name j --expect-run 5", "consume t --name j --jq '\"secret\" | nosuch'",
                 "topics backup --name j", "consume t --name j --run PASSWORD=secret true",
                 "produce t --name j --transaction -- 'nosuch -p secret'", "produce t --name j nosuch a:secret"):
        run("consume t --name j")
        sent = len(reports(run))
        run(line, None)
        equal((line, states(run), len(reports(run))), (line, {"j": "FAILING"}, sent + 1))
        assert "secret" not in json.dumps(reports(run)), line


def test_a_signal_neither_fails_nor_clears(root):
    for run in both(root):
        run("produce t", text="1\n")
        run("consume t -g g")
        for before, state in ("consume t -g g --name j", "OK"), ("consume missing --name j", "FAILING"):
            run(before, None)
            sent = len(reports(run))
            run.start("consume t -o end -f --name j", "out")
            eventually("the catch-up", lambda run=run, sent=sent: len(reports(run)) > sent)
            Server.running[-1].send_signal(signal.SIGTERM)
            equal(Server.running[-1].wait(), -signal.SIGTERM)
            equal([(r["run"], r["exit_status"]) for r in reports(run)[sent:]], [("running", None), ("stopped", 143)])
            equal(states(run, "j"), {"j": state})
        run("consume t -f --timeout 100ms -o end --name j", 124)
        equal(states(run, "j"), {"j": "OK"})


def test_a_closed_pipe_is_reported(root):
    run = Shell(root)
    run("produce t", text="line\n" * 100_000)
    done = subprocess.run(f"{SPOOL} consume t -d log --name j | head -n 1", shell=True, cwd=run.folder,
                          capture_output=True, check=True)
    equal((done.stdout, done.stderr, reports(run)[0]["run"]), (b"line\n", b"", "stopped"))


def test_a_failed_report_changes_no_status(root):
    run = Shell(root)
    run("produce t", text="1\n")
    done = subprocess.run([SPOOL, "consume", "t", "-d", "log", "--name", "j"], cwd=run.folder, capture_output=True,
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1, 1)), check=True)
    equal(done.stdout, b"1\n")
    assert b"warning: job 'j': cannot report job 'j'" in done.stderr, done

    server = Server(run.folder / "log")
    job = subprocess.Popen([SPOOL, "produce", "t", "-b", server.address, "--name", "j", "--report"],
                           stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    Server.running.append(job)
    job.stdin.write(b"2\n")
    job.stdin.flush()
    equal(job.stdout.readline(), b"0 1\n")
    server.freeze()
    said = job.communicate(timeout=20 * SLOW)[1]
    equal((job.returncode, said.count(b"warning: job 'j': cannot report job 'j'")), (0, 1))


def test_a_stuck_report_does_not_hold_up_the_exit(root):
    run = Shell(root)
    run("produce t", text="1\n")
    said = run.start("consume t -o end -f --name j", "said")
    job = Server.running[-1]
    eventually("the first report", lambda: reports(run))
    # The job's only child stores its reports. Once stopped, it is as silent as on a disk that hangs.
    [child] = Path(f"/proc/{job.pid}/task/{job.pid}/children").read_text(encoding="ascii").split()
    os.kill(int(child), signal.SIGSTOP)
    job.send_signal(signal.SIGTERM)
    equal(job.wait(12 * SLOW), -signal.SIGTERM)
    assert re.search("cannot report job 'j'.*no answer within 4 seconds", said.read_text()), said.read_text()


def test_the_topic_stays_small_and_patterns_skip_it(root):
    run = Shell(root)
    run("produce t --name j", text="1\n")
    equal(run("consume --include .*"), ["1"])
    equal((run("topics list --regex .*"), run("topics list")), (["t"], ["spool-status", "t"]))
    [line] = run("consume spool-status")
    folder = run.folder / "log/spool-status-0"
    # Almost a segment, so that it is a report which closes it.
    run("produce spool-status -k j", text=f"{line}\n" * (1_040_000 // (len(line) + 10)))
    for _ in range(40):
        run("consume t --name j")
    eventually("the compaction", lambda: len(run("consume spool-status")) <= 41)
    assert sum(file.stat().st_size for file in folder.glob("*.log")) < 100_000


def test_the_pages(root):
    for run in both(root):
        run("groups status", 1)
        run("produce t --name load", text="1\n2\n3\n")
        run("consume t -g g -c 2 --to out --name 'a\"b'")
        run("consume out -g plain")
        equal([re.split(r"  +", re.sub(r"\d+s ago", "AGE", line).strip()) for line in run("groups status")],
              [["TOPIC / JOB", "STATE", "MEMBERS", "LAG", "LAST-RESULT", "DEAD-LETTERS"], ["(stdin)"],
               ["└─ load -> t", "OK", "-", "-", "AGE"], ['└─ a"b -> out', "OK", "0", "1", "AGE"],
               ["└─ plain", "OK", "0", "0", "AGE"]])
        equal(states(run, "g plain", 0), {'a"b': "OK", "plain": "OK"})
        equal(states(run, "load typo", 1), {"load": "OK"})
        assert "no job or group 'typo'" in run.said
        equal(states(run, "--max-lag 0", 1), {"load": "OK", 'a"b': "LAGGING", "plain": "OK"})
        equal(states(run, "--max-lag 1 --max-lag-time 1h", 0)['a"b'], "OK")
        metrics = run("groups status --format prometheus --max-lag 0", 1)
        equal([line for line in metrics if line.startswith("spool_job_state") and line.endswith(" 1")],
              ['spool_job_state{name="a\\"b",kind="job",state="LAGGING"} 1',
               'spool_job_state{name="load",kind="job",state="OK"} 1',
               'spool_job_state{name="plain",kind="group",state="OK"} 1'])
        run("produce spool-status -k load", text="nonsense\n")
        equal(states(run, status=1)["load"], "FAILING")
        run("produce spool-status -k load --tombstone")
        equal(states(run, status=0), {'a"b': "OK", "plain": "OK"})
        run("topics alter spool-status -c cleanup.policy=delete")
        run("groups status")
        run(re.search(r"run: spool (.*) (-d|-b) \S+$", run.said, re.M)[1])
        run("groups status")
        equal(run.said, "")


def test_lag_checks_after_a_loss(root):
    for run in both(root):
        run("produce t", text="1\n2\n3\n4\n5\n")
        run("consume t -g g -c 1")
        run("topics trim t -o 2 -y")  # as if a transaction's marker had gone
        run("groups describe --max-lag 9")
        equal(run.said, "")
        run("topics trim t -o 4 -y")
        for options, status in ("", 0), ("--max-lag 9", 1), ("--max-lag-time 1h", 1):
            equal(json.loads("".join(run(f"groups describe -J {options}", status)))[0]["lag"], 1)
            assert "3 offsets were deleted before group 'g' read them" in run.said, run.said
        run("consume t -g g --name j", 1)
        equal(states(run), {"j": "FAILING"})
        run("consume t -g g --name j")
        equal(states(run), {"j": "LOST"})  # for an hour


def test_the_metric_of_a_loss(root):
    run = Shell(root)
    run("produce t", text="1\n2\n3\n4\n")
    run("consume t -g g -c 1")
    run("topics trim t -o 3 -y")
    [port] = free_ports(1)
    Server(run.folder / "log", "--metrics", f"127.0.0.1:{port}")
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
        assert b'spool_consumergroup_lost_offsets{consumergroup="g",topic="t",partition="0"} 2\n' in page.read()


def test_a_record_from_the_future_has_no_age(root):
    run = Shell(root)
    for topic, ahead, status in ("near", 30, 0), ("far", 3000, 1):
        run(f"produce {topic} -J", text=json.dumps({"payload": "v", "ts": int(time.time() + ahead) * 1000}))
        run(f"reset-offsets -g {topic} -t {topic} --to-earliest -y")
        run(f"groups describe {topic} --max-lag-time 1h", status)
    assert "in the future" in run.said
    equal(states(run, "--max-lag-time 1h"), {"near": "OK", "far": "LAGGING"})


def test_a_worker_that_fails_at_once_has_lag(root):
    for run in both(root):
        run("produce t", text="1\n2\n")
        run("consume t -g trial -c 1 --exec false", 1)
        equal(run("reset-offsets --all-groups --all-topics --to-current --export"), ["trial,t,0,0"])
        run("consume t -g g --exec false", 1)
        run("groups describe g --max-lag 1", 1)
        equal(run("consume t -g g --exec cat"), ["1", "2"])


main(globals())
