#!/usr/bin/env python3
# ctest: slow
"""A state lasts as long as its cause, dead letters can alert, and reports arrive and spoil nothing."""

import json
import random
import re
import shutil
import signal

import search_path  # noqa: F401
from fault_proxy import FETCH, FaultProxy, delay
from harness import Server, equal, eventually, main
from shell import Shell

CREATE_TOPICS = 19
MINUTE = 60_000


def both(root):
    return Shell(root), Shell(root, served=True)


def behind_proxy(root):
    run, proxy = Shell(root), FaultProxy()
    server = Server(run.folder / "log", "--advertise", proxy.address)
    proxy.broker_port = server.port
    run.where = ["-b", proxy.address]
    return run, proxy


def row(run, options=""):
    lines = run(f"groups status j --format jsonl {options}", None)
    return json.loads(lines[0]) if lines else {"state": None}


def pass_time(run, ms):
    report = json.loads(run("consume spool-status --key j")[-1])
    times = "time", "last_result", "last_activity", "failed_at", "lost_at"
    earlier = {field: report[field] - ms for field in times if report[field]}
    run("produce spool-status -k j", text=json.dumps(report | earlier))


def test_a_job_that_hangs_until_a_signal_is_late(root):
    run = Shell(root)
    job = "consume t -g g --name j --expect-run 15m --exec 'touch began; test ! -e hang || sleep 600'"
    run("topics create t")
    run(job)
    equal((row(run)["state"], row(run)["last_result"]), ("OK", None))
    assert "never" in "".join(run("groups status"))
    run("produce t", text="1\n")
    run.append("hang", "")
    pass_time(run, 16 * MINUTE)
    run.start(job, "out")
    eventually("the program", (run.folder / "began").exists)
    Server.running[-1].send_signal(signal.SIGTERM)
    Server.running[-1].wait()
    problem = run("groups status", 1)[-1]
    assert problem.startswith("j: LATE: no finished run and no record for 16m"), problem
    run(re.search(r"to retire the job, run: spool (.*) -d \S+$", problem)[1])
    equal(row(run)["state"], None)


def test_catching_up_ends_a_failure(root):
    for run in both(root):
        run("produce t", text="1\n")
        job = "consume t -g g -f --jq 'select(. > 1)' --to out --name j"
        run(job + " --bogus", 2)
        equal(row(run)["state"], "FAILING")
        run.start(job, "out")
        eventually("the recovery", lambda run=run: row(run)["state"] == "OK")


def test_a_refused_file_fails_a_follower_while_it_waits(root):
    run = Shell(root)
    run.append("a.csv", "n\n1\n")
    job = ("produce t *.csv later.txt -f --input csv --columns n:int --resume state --transaction --settle 0s "
           "--name j")
    run.start(job, "out")
    eventually("the catch-up", lambda: row(run)["state"] == "OK")
    # The rows of a removed file are never stored.
    for name, cure, state in ("b.csv", "correct", "OK"), ("c.csv", "remove", "LOST"):
        run.append("b.tmp", "n\nx\n")
        (run.folder / "b.tmp").rename(run.folder / name)
        eventually("the refusal", lambda: row(run)["state"] == "FAILING")
        Server.running[-1].kill()
        Server.running[-1].wait()
        before = row(run)["last_report"]
        run.start(job, "out")
        eventually("the restart", lambda before=before: row(run)["last_report"] > before)
        assert name in row(run)["reason"], row(run)
        if cure == "remove":
            (run.folder / name).unlink()
        else:
            (run.folder / name).write_text("n\n2\n")
        eventually("the cure", lambda state=state: row(run)["state"] == state)


def test_a_loss_outlasts_the_next_runs(root):
    run = Shell(root)
    job = "consume t -g g --to out --name j"
    run("produce t", text="1\n")
    run(job)
    run("produce t", text="2\n3\n")
    run("topics trim t -o end -y")
    run(job, 1)
    for minutes, state in (0, "LOST"), (58, "LOST"), (3, "OK"):
        run("produce t", text="4\n")
        run(job)
        pass_time(run, minutes * MINUTE)
        equal(row(run)["state"], state)


def test_unread_dead_letters(root):
    for run in both(root):
        run("topics create dlq -p 3")
        run("produce t", text="1\nx\ny\n")
        run("consume t -g g --jq . --to out --dead-letter dlq --name j")
        equal((row(run)["state"], row(run)["dead_letters"]), ("DEAD_LETTERS", 2))
        equal(list(row(run, "--max-dead-letters 2").items())[-2], ("dead_letters", 2))
        equal([row(run, f"--max-dead-letters {n}")["state"] for n in (1, 2)], ["DEAD_LETTERS", "OK"])
        run("consume dlq -g redrive -c 1")
        metrics = run("groups status --format prometheus", 1)
        assert 'spool_job_dead_letters{name="j",kind="job"} 1' in metrics, metrics
        run("consume dlq -g redrive -c 1")  # which leaves the transaction's marker unread
        assert "2 in dlq (0 unread)" in "".join(run("groups status j"))
        run("groups describe --max-dead-letters 0", 2)


def test_dead_letters_that_may_not_be_read(root):
    run = Shell(root)
    run("produce t", text="x\n")
    run("consume t -g g --jq . --to out --dead-letter dlq --name j")
    for acl in "Describe --topic '*' --group '*'", "Read --topic spool-status --topic t":
        run(f"serve acls create --allow-principal ANONYMOUS --operation {acl}")
    authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    run.where = ["-b", Server(run.folder / "log", "-c", authorizer).address]
    equal((row(run)["state"], row(run)["dead_letters"]), ("OK", None))
    assert "'dlq' are not checked" in run.said, run.said
    equal(row(run, "--max-dead-letters 0")["state"], "DEAD_LETTERS")


def test_a_lag_limit_fails_without_the_groups_offsets(root):
    for run in both(root):
        run("produce t", text="1\n")
        run("produce u", text="1\n")
        run("consume t u -g g --name j")
        equal(row(run, "--max-lag 5")["state"], "OK")
        for deletion in "delete-offsets g -t u", "delete g":
            run(f"groups {deletion}")
            equal(row(run)["state"], "OK")
            for limit in "--max-lag 5", "--max-lag-time 1d":
                equal(row(run, limit)["state"], "LAGGING")
        for which in "", "-t t", "--regex 'g.*'":
            run(f"groups describe {which} --max-lag 5", 1)
            run(f"groups describe {which}")


def test_the_metrics_show_a_name_that_never_reported(root):
    run = Shell(root)
    run("produce t", text="1\n")
    metrics = run("groups status typo --format prometheus", 1)
    assert 'spool_job_state{name="typo",kind="job",state="LATE"} 1' in metrics, metrics
    assert metrics[-1].startswith("spool_status_timestamp_seconds "), metrics


def test_a_cluster_that_refuses_the_segment_size(root):
    run, proxy = behind_proxy(root)

    def refuse(request):
        if request.key == CREATE_TOPICS:
            request.frame = request.frame.replace(b"1048576", b"refused")
        return request.forward()

    proxy.fault = refuse
    run("produce t --name j", text="1\n")
    equal((run.said, row(run)["state"], run.said), ("", "OK", ""))


def test_a_failed_run_is_reported_over_a_slow_link(root):
    run, proxy = behind_proxy(root)
    run("produce t --name j", text="1\n")
    forward, proxy.fault = proxy.fault, delay(0.5)
    run("produce t missing.log --name j", 1)
    proxy.fault = forward
    equal(row(run)["state"], "FAILING")


def test_a_run_finds_its_last_report_from_the_end(root):
    run, proxy = behind_proxy(root)
    run("produce t --name j", text="1\n")
    first = row(run)["last_result"]
    for n in range(30):
        run("produce spool-status -k other", text=random.Random(n).randbytes(10_000).hex("\n", 250))
    fetched = []

    def measure(request):
        response = request.forward()
        fetched.append(len(response) if request.key == FETCH else 0)
        return response

    proxy.fault = measure
    run("produce t --name j")
    assert sum(fetched) > 300_000, fetched
    fetched.clear()
    run("produce t --name j")
    assert sum(fetched) < 60_000, fetched
    equal(row(run)["last_result"], first)


def test_reports_spoil_no_restore_and_no_backup(root):
    run = Shell(root)
    job = "consume t -g g --to out --name j"
    run("produce t", text="1\n")
    run(job)
    run("topics backup nightly")
    for is_recreated in True, False:
        run("topics delete spool-status -y")
        if is_recreated:
            run(job)
        run("topics backup nightly")
        equal((run.said, (run.folder / "nightly/spool-status-0").exists()), ("", is_recreated))
    run(job)
    run("topics backup nightly")

    shutil.rmtree(run.folder / "log")
    (run.folder / "log").mkdir()
    run(job, 3)
    assert "cannot report job 'j'" in run.said
    equal(run("topics list"), [])
    run("topics backup nightly", 4)
    assert (run.folder / "nightly/spool-status-0").exists()


main(globals())
