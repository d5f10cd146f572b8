#!/usr/bin/env python3
# ctest: slow
"""The rebuild of a random pipeline is killed at random points, while its jobs keep being started. Once it is
repeated to its end, the results equal those of a fresh directory. SPOOL_SEED and SPOOL_ROUNDS choose the pipelines."""

import json
import os
import random
import shlex
import shutil
import subprocess

import search_path  # noqa: F401
from fault_proxy import Disconnect, Request
from harness import PATIENCE, SPOOL, equal, main
from proxied_broker import serve
from stage_shell import StageShell

FIRST_SEED = int(os.environ.get("SPOOL_SEED", "1"))
ROUNDS = int(os.environ.get("SPOOL_ROUNDS", "2"))
OFFSET_COMMIT, CREATE_TOPICS, DELETE_TOPICS = 8, 19, 20
STORES = "table", "files"


class Pipeline:
    """Each job has the name of its target. The first one has the factor that the rebuild corrects."""

    def __init__(self, rng):
        self.layouts = {"raw": f"-p {rng.randint(1, 3)}", "first": f"-p {rng.randint(1, 3)} -c segment.ms=99999999"}
        self.jobs = {"first": "raw --jq '.n *= FACTOR' --to first --dead-letter letters"}
        streams = ["first"]
        kinds = rng.sample(["filter", "merge", "unique", "sum", "join", *STORES], rng.randint(3, 4))
        for name in kinds:
            source = rng.choice(streams)
            if name == "join":
                self.layouts["index"] = "-c cleanup.policy=compact"
                self.jobs["index"] = "first --key-from .id --to index"
            self.jobs[name] = {
                "filter": f"{source} --where '.id % 3 > 0' --to filter",
                "merge": f"{source} extra --jq '.id += 100' --to merge",
                "unique": f"{source} --unique .id --jq '{{id, n: 1}}' --to unique",
                "sum": f"{source} --sum .n --to sum",
                "join": f"{source} --lookup i index --jq '.n += ($i[.id].n // 0)' --to join",
                "table": f"{source} --to-table copied --db shop.db",
                "files": f"{source} --to-file out/all.jsonl"}[name]
            if name not in ("sum", *STORES):
                self.layouts[name] = f"-p {rng.randint(1, 3)} -c max.message.bytes={rng.randint(70000, 80000)}"
                streams.append(name)
        self.topics = ["letters", *(name for name in self.jobs if name not in STORES)]

    def load(self, run):
        for topic, layout in self.layouts.items():
            run(f"topics create {topic} {layout} -c retention.ms=2d")
        rows = [*({"id": i, "n": i} for i in range(8)), {"id": 8, "n": [0]}]
        run("produce raw --partitioner rr --timestamp 1h", text="".join(f"{json.dumps(row)}\n" for row in rows))
        run("produce extra", text='{"id":50,"n":7}\n')

    def start(self, run, name, factor, status=0):
        run(f"consume -g {name} {self.jobs[name]}".replace("FACTOR", str(factor)), status)

    def run_all(self, run, factor):
        for name in self.jobs:
            self.start(run, name, factor)

    def records(self, run, topic, status=0):
        return sorted(run(f"consume {topic}" + " --last-per-key" * (topic == "sum"), status))

    def results(self, run):
        out = {topic: self.records(run, topic) for topic in self.topics}
        for row in run(f"topics describe {' '.join(self.layouts)}"):
            if "CONFIGS" in row:
                out[f"layout {len(out)}"] = row[row.index("PARTITIONS"):]
        if "table" in self.jobs:
            out["table"] = sorted(run.sql("select id, n from copied"))
        out["files"] = sorted(line for file in run.folder.glob("out/*.jsonl") for line in file.read_text().split())
        return out


def kill_in_directory(run, argv, rng):
    call = rng.choice(["fdatasync", "fdatasync", "fsync"])
    inject = f"inject={call}:signal=KILL:when={rng.randint(10, 70)}"
    return subprocess.run(["strace", "-fo", os.devnull, "-e", f"trace={call}", "-e", inject, *argv], cwd=run.folder,
                          capture_output=True, text=True, check=False, timeout=PATIENCE)


def kill_on_cluster(run, argv, rng):
    """Kills it at a request that changes something. Most steps are commits, but a deletion has the most at stake."""
    key, most = rng.choice([(OFFSET_COMMIT, 20), (CREATE_TOPICS, 10), (DELETE_TOPICS, 5), (DELETE_TOPICS, 5)])
    left, is_delivered = [rng.randint(1, most)], rng.random() < 0.7

    def fault(request):
        left[0] -= request.key == key
        if left[0] != 0 or request.key != key:
            return request.forward()
        if is_delivered:
            request.forward()
        process.kill()
        raise Disconnect
    run.proxy.fault = fault
    with subprocess.Popen(argv, cwd=run.folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        out, err = process.communicate(timeout=PATIENCE)
    run.proxy.fault = Request.forward
    return subprocess.CompletedProcess(argv, process.returncode, out, err)


def check(root, seed, run, kill):
    """Returns how many kills have left the rebuild unfinished."""
    rng = random.Random(seed)
    pipeline = Pipeline(rng)
    fresh = StageShell(root)
    pipeline.load(fresh)
    pipeline.run_all(fresh, 10)
    pipeline.load(run)
    pipeline.run_all(run, 1)
    run("consume first -g mail")
    old = {topic: pipeline.records(run, topic) for topic in pipeline.topics}

    unfinished = 0
    for attempt in range(3):
        line = f"reset-offsets -g first --rebuild --keep kept{attempt} -y"
        done = kill(run, [SPOOL, *run.where, *shlex.split(line)], rng)
        assert done.returncode in (0, -9), done
        for name in rng.sample(list(pipeline.jobs), 2):
            pipeline.start(run, name, 1, status=None)
        unfinished += "unfinished" in "".join(run("groups status", status=None))
    run("reset-offsets -g first --rebuild --keep kept3 -y")

    # In any order, a job is either refused or gives the right results.
    for name in rng.sample(list(pipeline.jobs), len(pipeline.jobs)):
        pipeline.start(run, name, 10, status=4 if name in STORES else None)
    if "table" in pipeline.jobs:
        run.sql("delete from copied")
    shutil.rmtree(run.folder / "out", ignore_errors=True)
    pipeline.run_all(run, 10)
    equal(pipeline.results(run), pipeline.results(fresh))

    run.refused("consume first -g mail", "has emptied")
    run.paste("go on after")
    equal(run("consume first -g mail"), [])
    for topic, records in old.items():
        copies = []
        for attempt in range(4):
            run.where = ["-d", f"kept{attempt}"]
            copies.append(pipeline.records(run, topic, status=None))
            if copies[-1] == records:
                break
        assert records in copies, (topic, records, copies)
    return unfinished


def check_seeds(root, seeds, make_shell, kill):
    unfinished = 0
    for seed in seeds:
        try:
            unfinished += check(root, seed, make_shell(), kill)
        except AssertionError as error:
            error.add_note(f"SPOOL_SEED={seed}")
            raise
    assert unfinished > 0 or "SPOOL_SEED" in os.environ, "no kill has hit a rebuild"


def test_in_a_directory(root):
    if not shutil.which("strace") or subprocess.call(["strace", "-o", os.devnull, "true"]) != 0:
        print("skipped: strace cannot trace")
        return
    check_seeds(root, range(FIRST_SEED, FIRST_SEED + ROUNDS), lambda: StageShell(root), kill_in_directory)


def test_on_a_cluster(root):
    def make_shell():
        run = StageShell(root)
        run.proxy, _ = serve(run.folder / "log")
        run.where = ["-b", run.proxy.address]
        return run
    check_seeds(root, range(FIRST_SEED, FIRST_SEED + ROUNDS), make_shell, kill_on_cluster)


if __name__ == "__main__":
    main(globals())
