#!/usr/bin/env python3
# ctest: threads slow
"""consume -g -j keeps finished jobs. $SPOOL_SEED chooses the jobs, the stops and what happens between runs.

Invariants: each record has one outcome, in order; a finished job does not run again while its file counts; no result
from before a reset or an edit is used after it; and the last runs of the records of a key are in their order."""

import json
import os
import random
import shlex
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main
from shell import Shell

SEED = int(os.environ.get("SPOOL_SEED", "1"))
REPOSITORY = Path(__file__).resolve().parents[3]
MODEL_JOB = """read n rest
[ $n != $SLOW ] || sleep 0.7
[ $n != $LAST ] || { kill -$SIGNAL $1; exit 127; }
[ $n -lt $((LAST + 18)) ] || exit 127 # however slow this LAST is, the next run's must not be kept
case " $FAILING " in *" $n "*) exit 1 ;; esac
echo $n >>effects
echo $n $EPOCH
"""
# The job with the number in the file "stop" fails once the job log has as many lines as that file's second word.
GATED_JOB = """n=$(paste -sd,); read stop lines <stop
[ ${n%%,*} != $stop ] || { until [ $(wc -l <joblog) -ge $lines ]; do sleep 0.02; done; exit 127; }
echo $n >>effects
echo $n$(cat suffix)
"""
VERSION_1 = """spool kept 1
96aabf605e4e4c5c
92fcaae7 0 0 0 0
9c273c1f 2 3 5188034625704318664 5
3old
e64d94cc 1 2 4009169509908180999 5
2old
"""


def shell(root, served=False):
    os.environ["XDG_STATE_HOME"] = f"{root}/{served}/state"
    return Shell(root, served)


def lines_of(run, name):
    return (run.folder / name).read_text().splitlines() if (run.folder / name).exists() else []


def kept_files(run):
    return list(run.folder.rglob("spool.kept.*"))


def check_model(run, rng, dead_letters):
    keys = [f"k{rng.randrange(15)}" for _ in range(260)]
    run("produce t -K:", text="".join(f"{key}:{n}\n" for n, key in enumerate(keys)))
    run.append("job.sh", MODEL_JOB)
    # With -p, a broker does not wait for the session of a killed member.
    line = "consume t -p 0 -g g -j 6 --to out --joblog joblog --grace 100ms" + " --dead-letter dead" * dead_letters
    line += " -X group.instance.id=one" * (run.where[0] == "-b")
    events = ["none"] * 5 + ["reset", "import", "offset", "command", "format", "power cut", "other host"]
    rng.shuffle(events)
    finished, epoch, edits, shape, stored, position, reused = set(), 0, "", "", 0, 0, 0
    for turn, event in enumerate(["none", *events, "end"]):
        if event not in ("none", "offset", "end"):
            finished.clear()
            epoch += event != "power cut"
        if event == "reset":
            run("reset-offsets -g g -t t --shift-by 0 --execute")
        if event == "import":
            run("reset-offsets -g g --from-file - --execute", text=run("groups export g")[0])
        edits += " edited" * (event == "command")
        shape += " -F '%v x\\n'" * (event == "format")
        for path in kept_files(run):
            if event == "power cut":
                os.truncate(path, rng.randrange(path.stat().st_size))
            if event == "other host":
                path.unlink()
        last = len(keys) if event == "end" else 18 * (turn + 1)
        plan = {"SLOW": min(set(range(position + rng.randrange(3), 999)) - finished), "LAST": last, "EPOCH": epoch,
                "SIGNAL": rng.choice(("TERM", "INT", "KILL" if turn > 9 or not dead_letters else "HUP", "0")),
                "FAILING": " ".join(map(str, rng.sample(range(260), 50 * dead_letters)))}
        (run.folder / "joblog").write_text("")
        effects = len(lines_of(run, "effects"))
        more = f"{shape} --exec 'exec sh job.sh $PPID{edits}'" + " -o 0" * (event == "offset")
        done = subprocess.run([SPOOL, *run.where, *shlex.split(line + more)], cwd=run.folder, capture_output=True,
                              env=os.environ | {k: str(v) for k, v in plan.items()}, timeout=PATIENCE, check=False)
        context = SEED, turn, event, plan, done.stderr
        assert (done.returncode == 0) == (event == "end"), context
        assert not finished & set(map(int, lines_of(run, "effects")[effects:])), context
        reused += b"reusing" in done.stderr
        failed_keys = set()
        for job in map(json.loads, lines_of(run, "joblog")):
            if job["status"] != 0:
                failed_keys.add(job["key"])
            elif job["key"] not in failed_keys:
                finished.add(job["offset"])
        out = [tuple(map(int, result.split())) for result in run("consume out")]
        assert all(made == epoch for _, made in out[stored:]), context
        stored, position = len(out), int(run("groups export g")[0].split(",")[2])
    good = [n for n, _ in out]
    equal(good, sorted(good))
    equal(sorted(good + list(map(int, run("consume dead") if dead_letters else []))), list(range(len(keys))))
    last_effect = {int(n): place for place, n in enumerate(lines_of(run, "effects"))}
    equal(sorted(good, key=lambda n: (keys[n], last_effect[n])), sorted(good, key=lambda n: keys[n]))
    assert reused > 0 and not kept_files(run), (reused, kept_files(run))


def test_model(root):
    check_model(shell(root), random.Random(SEED), False)


def test_model_with_dead_letters(root):
    check_model(shell(root), random.Random(SEED), True)


def test_model_on_a_cluster(root):
    check_model(shell(root, served=True), random.Random(SEED), False)


def gated(run, more="", stop="0 0", suffix="", command="sh job.sh"):
    """The output of one run, and the jobs that it has finished."""
    for name, text in ("job.sh", GATED_JOB), ("stop", stop + "\n"), ("suffix", suffix), ("joblog", ""), ("effects", ""):
        (run.folder / name).write_text(text)
    out = run(f"consume t -g g -j 4 --joblog joblog --exec '{command}' {more}", int(stop != "0 0"))
    return out, sorted(lines_of(run, "effects"))


def test_batches_end_where_they_did(root):
    run = shell(root)
    run("produce t", text="1\n2\n3\n4\n5\n")
    gated(run, "--batch 2", "1 2")
    assert "will run again, because" not in run.said, run.said
    equal([path.stat().st_mode & 0o777 for path in kept_files(run)], [0o600])
    run("produce t", text="6\n7\n")
    equal(gated(run, "--batch 2"), (["1,2", "3,4", "5", "6,7"], ["1,2", "6,7"]))


def test_no_discard_is_silent(root):
    run = shell(root)
    run("produce t", text="1\n2\n3\n")
    causes = [("-j 1", True), ("--batch 2", True), ("--grep .", True), ("-F '%v \\n'", True), ("command", True),
              ("reset", False), ("hint", False)]
    command = "sh job.sh || false"  # status 127 gets no hint to skip the record
    for cause, warns in causes:
        gated(run, stop="1 2", command=command)
        assert "warning: -j: 2 finished jobs will run again if" in run.said, run.said
        if cause == "hint":
            run(run.said.split("and repeat the 2 finished jobs after it, run: spool ")[1].splitlines()[0])
        if cause == "reset":
            run("reset-offsets -g g -t t --shift-by 0 --execute")
        ran = gated(run, cause * cause.startswith("-"), command=command + " edited" * (cause == "command"))[1]
        told = ["warning" in line for line in run.said.splitlines() if "2 finished jobs will run again," in line]
        assert told == [warns] and ran[-1].strip() == "3" and not kept_files(run), (cause, run.said, ran)
        run("reset-offsets -g g -t t --to-earliest --execute")


def test_a_start_position_discards_nothing(root):
    run = shell(root)
    run("produce t", text="1\n2\n3\n")
    gated(run, "-o 0", "1 2")
    equal(gated(run, "-o 0"), (["1", "2", "3"], ["1"]))


def test_version_1(root):
    run = shell(root)
    run("produce t --timestamp @1700000000", text="1\n2\n3\n")
    gated(run, stop="1 2")
    kept_files(run)[0].write_text(VERSION_1)
    equal(gated(run), (["1", "2old", "3old"], ["1"]))


def test_what_is_not_kept(root):
    run = shell(root)
    run("produce t -K:", text="a:1\nk:2\nk:3\nb:4\nc:5\n")
    command = ('[ $SPOOL_KEY != b ] || yes | head -c 2000000; n=$(cat); { echo $n; [ $n != 2 ] || exit 22; } | '
               'sh job.sh')
    gated(run, "--dead-letter dead", "1 4", command=command)
    assert "3 finished jobs will run again," in run.said, run.said
    equal(gated(run, "--dead-letter dead", command=command)[1], ["1", "2", "3", "4"])


def test_invalid_output_is_not_stuck(root):
    run = shell(root)
    run("produce t", text="1\n2\n3\n")
    gated(run, "--to out", "1 2", random.Random(SEED).randbytes(3000).hex())
    run("topics alter out -c max.message.bytes=1000")
    equal((gated(run, "--to out")[1], run("consume out")), (["1", "2", "3"],) * 2)


def test_restored_group_ignores_the_file(root):
    run = shell(root)
    line = "consume t -g g -j 4 --joblog joblog --exec 'read n; [ $n != 3 ] || [ -e go ] || exec sleep 99; cat now'"
    run.append("now", "old\n")
    run("produce t", text="1\n2\n3\n4\n")
    # The second job copies the directory, whose commit has this run's token and an earlier offset.
    line = line.replace("read n;", "read n; [ $n != 2 ] || [ -e go ] || cp -r log saved;")
    run.start(line, "output")
    eventually("three jobs", lambda: len(lines_of(run, "joblog")) == 3)
    Server.running[-1].terminate()
    Server.running[-1].wait(PATIENCE)
    shutil.copy(next((run.folder / "log").glob("spool.kept.*")), run.folder / "saved")
    run.append("go", "")
    (run.folder / "now").write_text("new\n")
    run.where = ["-d", "saved"]
    equal(set(run(line)), {"new"})


def test_recipe(root):
    run, rng, calls, broken = shell(root), random.Random(SEED), [], {7: 400, 150: 500}
    delays = [rng.choices((0, 0.05, 1), (80, 17, 3))[0] for _ in range(300)]

    class Api(BaseHTTPRequestHandler):
        def do_POST(self):
            n = int(self.rfile.read(int(self.headers["Content-Length"])))
            # Job 275 is throttled more often than the --retries of all runs together allow.
            throttled = calls.count((n, 429)) < (32 if n == 275 else n % 25 == 0)
            status = broken.get(n, 429 if throttled else 200)
            calls.append((n, status))
            time.sleep(delays[n] * (status == 200))
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps({"n": n}, indent=1).encode())

    ThreadingHTTPServer.request_queue_size = 128
    api = ThreadingHTTPServer(("127.0.0.1", 0), Api)
    api.handle_error = lambda *_: None  # killed clients
    threading.Thread(target=api.serve_forever, daemon=True).start()
    os.environ.update(API=f"http://127.0.0.1:{api.server_port}/", SPOOL_DIR="log", no_proxy="*",
                      PATH=f"{Path(SPOOL).parent}:{os.environ['PATH']}")
    page = (REPOSITORY / "man/spool-pipelines.7.md").read_text()
    subprocess.run(["sh", "-ec", page.split("### Call a rate-limited")[1].split("```")[1][3:]], cwd=run.folder,
                   check=True)
    run("produce jobs -K:", text="".join(f"{n}:{n}\n" for n in range(300)))
    queue = ["sh", "queue.sh", "jobs", "-q", "--rate", "300", "--retry-delay", "2ms", "--joblog", "joblog"]
    for stop in signal.SIGINT, signal.SIGINT, signal.SIGINT, signal.SIGKILL:
        enough = len(calls) + 30
        Server.running.append(child := subprocess.Popen([*queue, "-f"], cwd=run.folder, start_new_session=True))
        eventually("more calls", lambda enough=enough: len(calls) >= enough)
        os.killpg(child.pid, stop)
        child.wait(PATIENCE)
    finished = {job["offset"] for job in map(json.loads, lines_of(run, "joblog")) if job["status"] == 0}
    subprocess.run(queue, cwd=run.folder, check=True)
    equal(run("consume jobs.dlq"), ["7", "150"])
    for fixed, topic in (150, "jobs.dlq"), (7, "jobs.dlq.dlq"):
        del broken[fixed]
        subprocess.run(["sh", "queue.sh", topic], cwd=run.folder, check=True)
    equal(sorted(run("consume answers -K:")), sorted(f'{n}:{{"n":{n}}}' for n in range(300)))
    repeated = {n for (n, status), count in Counter(calls).items() if status == 200 and count > 1}
    assert len(repeated) <= 32 and not repeated & finished, repeated


if __name__ == "__main__":
    main(globals())
