#!/usr/bin/env python3
# ctest: slow
"""--dry-run prints what a first run on finished input stores, clock times aside, and changes no file."""

import gzip
import json
import os
import random
import time

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from schema_registry import Registry
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
START_MS = int(time.time()) * 1000
SCHEMA = json.dumps({"type": "record", "name": "R", "fields": [
    {"name": "n", "type": "int"}, {"name": "user", "type": "string"}, {"name": "at", "type": "long"}]})
# In a command, @ is a name of its own.
LETTERS = "--dead-letter @.dlq"
SHAPES = ["--where '.n > 30'", "--grep a", "--key-from .user", "--timestamp-from .at", "-z lz4",
          "--argjson step 2 --jq 'select(.n % 3 > 0) | ., .n += $step'"]


def events(rand, count=12, bad=True):
    lines = [json.dumps({"n": rand.randrange(100), "user": rand.choice(["ana", "bob", 'K\u00f6"ln']),
                         "at": START_MS - rand.randrange(10**5, 10**6)}) for _ in range(count)]
    for line in ["oops", '{"n":"a"}'] if bad else []:
        lines.insert(rand.randrange(1, count), line)
    return "".join(f"{line}\n" for line in lines)


def snapshot(run):
    """A broker writes its files when it likes, so it is asked for its topics and groups instead."""
    served = run.server is not None
    paths = [p for p in run.folder.rglob("*") if not (served and p.is_relative_to(run.folder / "log"))]
    state = {(p, p.stat().st_mtime_ns, p.is_file() and p.read_bytes()) for p in paths}
    if served:
        state |= {(row["topic"], row["partition"], row["end_offset"])
                  for row in map(json.loads, run("topics describe --format jsonl"))}
        state |= {row["group"] for row in map(json.loads, run("groups list --format jsonl"))}
        state |= {p for p in run.folder.glob("log/*") if p.is_dir()}
    return state


def records(lines):
    """In the order of each topic."""
    return sorted(((r["topic"], r["key"], r["value"], r["headers"], min(r["timestamp"], START_MS))
                   for r in map(json.loads, lines)), key=lambda r: r[0])


def compare(run, name, command, reading="", status=0, text=""):
    command = command.replace("@", name)
    before = snapshot(run)
    printed = run(f"{command} --dry-run", status, text)
    equal((command, "does not read" in run.said), (command, "--resume" in command))
    equal((command, snapshot(run) ^ before), (command, set()))
    run(command, status, text)
    stored = run(f"consume --include '{name}(-.*)?' -J {reading}")
    if "--dead-letter" in command:
        stored += run(f"consume --include {name}.dlq -J")
    equal((command, records(printed)), (command, records(stored)))
    return printed


def shapes(rand):
    return " ".join(rand.sample(SHAPES, rand.randrange(4)))


def test_produce(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        assert compare(run, "first", "produce @", text="a\n\nb")  # without a broker, there is no directory yet
        resumed = "'@/*' --resume @.state"
        for n, source in enumerate(2 * [
                "", "@/a @/b.gz", "@/a --transaction", resumed, f"{resumed} --transaction", f"{resumed} --exclude a",
                f"{resumed} --settle 0 --after move=@.done"]):
            (run.folder / f"t{n}").mkdir()
            run.append(f"t{n}/a", events(rand).removesuffix(rand.choice(["", "\n"])))
            (run.folder / f"t{n}/b.gz").write_bytes(gzip.compress(events(rand).encode()))
            policy = rand.choice([LETTERS, "--on-bad skip"])
            compare(run, f"t{n}", f"produce @ {source} {shapes(rand)} {policy} -H h=1", text=events(rand))
        assert compare(run, "stops", "produce @ --key-from .user", status=5, text=events(rand))
        assert compare(run, "csv", "produce @ --input csv", text="a,b\n1,2\n")
        assert compare(run, "dump", "produce @ -J", text='{"key":{"base64":"/w=="},"value":null,"headers":{"h":null}}')
        assert compare(run, "many", "produce @ --jq .n", text=events(rand, 5000, False))


def test_a_bad_record_in_a_transaction(root):
    run = Shell(root)
    run.append("a", "1\nx\n")
    for options, notice in ("", "none of 2 records"), ("--resume state", "nothing of that file"):
        run(f"produce t a --jq . --transaction --dry-run {options}", 5)
        assert notice in run.said and "would store 1" not in run.said, run.said


def test_consume_and_replay(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        lines = (events(rand) + "\n" + events(rand)).splitlines()
        run("produce in -K: -H h=1 -Z", text="".join(f"k:{line}\n" for line in lines))
        jobs = ["consume in -g @ --to @", "replay in --speed max --to-topic @",
                "replay in --speed max --to-topic @ --resume @.state"]
        for n, job in enumerate(jobs):
            assert compare(run, f"copy{n}", job)
            assert compare(run, f"stops{n}", f"{job} --jq '.n + 1'", status=5)
            assert compare(run, f"some{n}", f"{job} -c 3 --grep user")
            for turn in range(3):
                compare(run, f"t{n}{turn}", f"{job} {shapes(rand)} {LETTERS}")
        assert compare(run, "route", f"consume in -g @ -J --to @-0 --to @-1 {LETTERS} "
                       r"""--jq '{topic: "@-\(.n % 2)", key: .user, value: (., null)}'""")
        run("consume in -g begun -c 20")
        run("reset-offsets -g begun --all-topics --to-current --execute")
        equal(len(compare(run, "begun", jobs[0])), 9)


def test_a_replay_creates_no_directory_and_copies_no_groups(root):
    run = Shell(root)
    run("produce in", text="a\nb\n")
    run("consume in -g g -c 1")
    before = snapshot(run)
    equal(records(run("replay in --to-dir new --groups g --resume state --dry-run")), records(run("consume in -J")))
    equal(snapshot(run) ^ before, set())


def test_schemas(root):
    rand = random.Random(SEED)
    for run in each_backend(root):
        run.append("r.avsc", SCHEMA)
        run.append("r.proto", 'syntax = "proto3"; message R { int32 n = 1; string user = 2; int64 at = 3; }')
        avro, proto = "--value-schema r.avsc", "--value-schema r.proto:R"
        for name, schema, more in ("in", avro, ""), ("framed", avro, "--schema-id 7"), ("proto", proto, "--jq ."):
            assert compare(run, name, f"produce @ {schema} {more} {LETTERS}", schema, text=events(rand))
        for n, job in enumerate(["consume in -g @ --to @", "replay in --speed max --to-topic @"]):
            assert compare(run, f"copy{n}", f"{job} {avro} --where '.n >= 0'", avro)
            assert compare(run, f"text{n}", f"{job} {avro} --jq .user")
            assert compare(run, f"encoded{n}", f"{job} {avro} --jq '.n += 1' --to-value-schema r.proto:R", proto)
        with Registry() as registry:
            url = f"--schema-registry {registry.url}"
            run(f"produce new {avro} {url} --register --dry-run", text=events(rand, bad=False))
            equal([path for method, path in registry.requests if method == "POST" and path.endswith("/versions")], [])
            decoded = f"--value-schema registry {url}"
            assert compare(run, "new", f"produce @ {avro} {url} --register {LETTERS}", decoded, text=events(rand))
            for name in "known", "staged":
                registry.add(f"{name}-value", SCHEMA)
            assert compare(run, "known", f"produce @ {decoded} {LETTERS}", decoded, text=events(rand))
            assert compare(run, "staged", f"consume new -g @ --to @ {decoded} --jq . --to-value-schema registry",
                           decoded)


def test_a_running_job_is_neither_awaited_nor_fenced(root):
    for run in each_backend(root):
        run("topics create in c r")
        run.append("file", "a\n")
        jobs = {"produce in file --resume p.state": 1, "consume in -g g --to c": 0,
                "replay in --speed max --to-topic r --resume r.state": 1}
        logs = [run.start(f"{job} -f --linger 0", f"{n}.log") for n, job in enumerate(jobs)]
        eventually("the copies", lambda run=run: run("consume c r") == ["a", "a"] and not run("consume in -g g --peek"))
        equal({job: len(run(f"{job} --dry-run")) for job in jobs}, jobs)
        previews = [run.start(f"{job} -f --dry-run".replace("-g g", "-g idle"), f"{n}.dry")
                    for n, job in enumerate(jobs)]
        run.append("file", "b\n")
        eventually("more copies", lambda run=run: sorted(run("consume c r")) == list("aabb"))
        for preview in previews:
            eventually(preview, lambda preview=preview: '"value":"b"' in preview.read_text())
        assert all(process.poll() is None for process in Server.running)
        assert not any("fenced" in log.read_text() for log in logs)


def test_conflicts(root):
    run = Shell(root)
    for command in ["produce t --pipe cat", "produce t --exec cat", "produce t --transaction -- true", "produce t -T",
                    "produce t --report", "produce t --resume s --cursor-from .id -- true", "consume t -g g",
                    "consume t -g g --to u --run cat", "replay t", "replay t --to-dir d --verbatim",
                    "replay t --to-topic u --pipe cat"]:
        run(command.replace(" t", " t --dry-run", 1), 2)
        assert "--dry-run" in run.said, run.said
    equal(snapshot(run), set())


if __name__ == "__main__":
    main(globals())
