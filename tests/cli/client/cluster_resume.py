#!/usr/bin/env python3
# ctest: threads slow
"""replay --resume to a cluster goes on without gap or double however often it is killed, while
another process appends to the same topic: for those who read committed records.

$SPOOL names the program. The cluster is a served directory."""
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import time

SPOOL = os.path.abspath(os.environ["SPOOL"])
SEED = int(os.environ.get("SPOOL_SEED", "1"))
KILLS = int(os.environ.get("SPOOL_KILLS") or 3)
PATIENCE = 60  # seconds until a run that hangs is a failure


def fail(text):
    print(f"FAIL: {text} (SPOOL_SEED={SEED})")
    sys.exit(1)


def spool(*arguments, stdin=None):
    done = subprocess.run([SPOOL, *arguments], input=stdin, capture_output=True, timeout=PATIENCE)
    if done.returncode != 0 or done.stderr:
        fail(f"{arguments}: status {done.returncode}: {done.stderr.decode()}")
    return done.stdout


def records(*where):
    return [json.loads(line) for line in spool("consume", *where, "-J").splitlines()]


def run_killed(arguments, seconds):
    """Whether it ended by itself."""
    child = subprocess.Popen([SPOOL, "replay", *arguments], stderr=subprocess.PIPE)
    try:
        child.wait(seconds)
    except subprocess.TimeoutExpired:
        child.send_signal(signal.SIGKILL)
        child.wait()
    said = child.stderr.read().decode()
    child.stderr.close()
    if child.returncode == -signal.SIGKILL:
        return False
    if child.returncode != 0 or said:
        fail(f"{arguments}: status {child.returncode}, said {said!r}")
    return True


def check(name, want, brokers, target, others, keep):
    got = records(target, "-b", brokers)
    theirs = [r for r in got if r["value"].startswith("other-")]
    if len(theirs) != others:
        fail(f"{name}: {len(theirs)} of the other writer's {others} records")
    ours = [r for r in got if not r["value"].startswith("other-")]
    if sorted(r["value"] for r in ours) != sorted(r["value"] for r in want):
        fail(f"{name}: {len(ours)} records, {len({r['value'] for r in ours})} different ones, "
             f"instead of {len(want)}")
    where = {r["value"]: r for r in want}
    last = {}
    for r in ours:
        w = where[r["value"]]
        if keep and w["partition"] != r["partition"]:
            fail(f"{name}: {r} is in another partition than {w}")
        flow = (w["partition"], r["partition"])
        if last.get(flow, -1) >= w["offset"]:
            fail(f"{name}: {r} is out of order")
        last[flow] = w["offset"]


def scenario(name, brokers, partitions, extra, rng, longest, keep):
    # The records are old: a server's default retention would take them at once.
    spool("topics", "create", name, "-b", brokers, "-p", str(partitions), "-c", "retention.ms=-1")
    other = subprocess.Popen([SPOOL, "produce", name, "-b", brokers], stdin=subprocess.PIPE,
                             bufsize=0)
    arguments = ["a", "--to-bootstrap-server", brokers, "--to-topic", name, "--resume",
                 f"{name}.resume", *extra]
    killed = others = 0
    while not run_killed(arguments, rng.random() * longest if killed < KILLS else PATIENCE):
        killed += 1
        other.stdin.write(b"other-%d\n" % others)
        others += 1
    other.stdin.close()
    if other.wait(PATIENCE) != 0:
        fail("the other writer failed")
    check(name, records("a"), brokers, name, others, keep)
    spool("produce", "a", "--value", f"late-{name}")
    if not run_killed(arguments, PATIENCE):
        fail(f"{name}: the last run hangs")
    check(f"{name}, once more", records("a"), brokers, name, others, keep)
    print(f"{name}: killed {killed} times")


def main():
    if "librdkafka.so.1" not in subprocess.run(["ldconfig", "-p"], capture_output=True,
                                               text=True).stdout:
        print("SKIP: librdkafka1 is not installed")
        sys.exit(77)
    rng = random.Random(SEED)
    with tempfile.TemporaryDirectory(prefix="spool-test.") as folder:
        os.chdir(folder)
        for name in "SPOOL_BOOTSTRAP_SERVER", "SPOOL_CONFIG", "SPOOL_PROFILE":
            os.environ.pop(name, None)
        os.environ.update(SPOOL_DIR=os.path.join(folder, "log"), HOME=folder)
        server = subprocess.Popen([SPOOL, "serve", "-d", "served", "--listen", "127.0.0.1:0",
                                   "--print-address"], stdout=subprocess.PIPE)
        try:
            brokers = server.stdout.readline().decode().strip().removeprefix("BROKERS=")
            spool("topics", "create", "a", "-p", "3")
            lines = [json.dumps({"partition": i * 7 % 3, "timestamp": 1767225600000 + i // 20,
                                 "key": f"k{i % 97}" if i % 5 else None, "value": f"a-{i}"})
                     for i in range(40_000)]
            spool("produce", "a", "-J", "--batch-bytes", "2k", "--fsync", "never",
                  stdin=("\n".join(lines) + "\n").encode())
            # First: each scenario adds a record of now to the old ones, which would be waited for.
            scenario("paced", brokers, 3, ["--speed", "2"], rng, 1.0, True)
            scenario("same", brokers, 3, ["--speed", "max"], rng, 0.5, True)
            scenario("fewer", brokers, 2, ["--speed", "max"], rng, 0.5, False)
        finally:
            begin = time.monotonic()
            server.terminate()
            server.wait(PATIENCE)
            if time.monotonic() - begin > PATIENCE / 2:
                fail("the server takes its time to stop")


main()
