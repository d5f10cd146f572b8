#!/usr/bin/env python3
# ctest: threads slow
"""The account of a run: --summary, --strict, and the reports of skipped and lost records."""

import json
import pathlib
import random
import signal
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main, spool

FATES = ("read", "written", "filtered", "skipped", "dead_lettered", "lost")


def counted(where, *argv, status=0, stdin=b""):
    """The counts in the order of FATES, the other lines of stderr, and stdout."""
    done = subprocess.run([SPOOL, *where, *argv, "--summary"], input=stdin, capture_output=True, check=False,
                          timeout=120)
    assert done.returncode == status, (argv, done.returncode, done.stderr)
    *said, summary = done.stderr.decode().splitlines()
    said = [line for line in said if not line.startswith("hint: ")]
    return tuple(json.loads(summary)[fate] for fate in FATES), said, done.stdout


def places(root):
    yield ["-d", f"{root}/log"]
    yield ["-b", f"127.0.0.1:{Server(f'{root}/hub').port}"]


def run(where, *argv, stdin=b""):
    return subprocess.run([SPOOL, *where, *argv], input=stdin, capture_output=True, check=True, timeout=120).stdout


def test_every_record_has_one_fate(root):
    rng = random.Random(1)
    kinds = [rng.choice(("kept", "kept", "other", "broken", "fails")) for _ in range(40)]
    text = "".join(f"k{n}:" + ("{" if kind == "broken" else json.dumps({"kind": kind})) + "\n"
                   for n, kind in enumerate(kinds)).encode()
    kept, other, broken, fails = map(kinds.count, ("kept", "other", "broken", "fails"))
    wanted = ["--where", '.kind != "other"']
    skipping = [*wanted, "--on-bad", "skip"]
    for n, where in enumerate(places(root)):
        equal(counted(where, "produce", "t", "-K:", "--on-bad", "skip", "--partitions", "2",
                      stdin=text + b"no key\n")[0], (41, 40, 0, 1, 0, 0))
        copied = (40, kept + fails, other, broken, 0, 0)
        equal(counted(where, "consume", "t", *wanted)[0], copied)
        equal(counted(where, "consume", "t", *skipping, "-g", "copy", "--to", "copy")[0], copied)
        replay = ["replay", "t", *skipping, "--to-topic", "again", "--resume", f"{root}/{n}.state"]
        equal(counted(where, *replay)[0], copied)
        equal(counted(where, *replay)[0], (0,) * 6)
        worker = 'while read -r v; do case $v in *fails*) exit 1;; esac; echo "$v"; done'
        for group, how in ("each", []), ("batch", ["--batch", "8"]), ("stream", ["--stream"]):
            counts, said, _ = counted(where, "consume", "t", *wanted, "-g", group, *how, "--exec", worker,
                                      "--to", group, "--dead-letter", "dead")
            equal(counts, (40, kept, other, 0, broken + fails, 0))
            # The first and the total, and on a slow machine a tally in between.
            assert 2 <= sum("dead" in line for line in said) <= 4 < broken, said
            equal(run(where, "consume", group).count(b"\n"), kept)


def test_bulk_paths_count_too(root):
    where, count = ["-d", f"{root}/log"], 300_000
    pathlib.Path(root, "in").write_bytes(b"".join(b'{"n":%d,"pad":"%40d"}\n' % (n, n) for n in range(count)))
    equal(counted(where, "produce", "t", f"{root}/in")[0], (count, count, 0, 0, 0, 0))
    equal(counted(where, "consume", "t")[0], (count, count, 0, 0, 0, 0))
    equal(counted(where, "consume", "t", "--where", ".n < 7")[0], (count, 7, count - 7, 0, 0, 0))
    equal(counted(where, "consume", "t", "--grep", ":1234,")[0], (count, 1, count - 1, 0, 0, 0))
    equal(counted(where, "replay", "t", "--verbatim", "--to-dir", f"{root}/copy")[0], (count, count, 0, 0, 0, 0))


def test_strict_commits_only_what_precedes_a_skip(root):
    for where in places(root):
        counts, said, _ = counted(where, "produce", "t", "-K:", "--on-bad", "skip", "--strict",
                                  stdin=b"a:1\nb:2\nc:x\nbad\nd:4\n", status=5)
        assert counts[:2] == (3, 3) and "line 4" in said[0], said
        for _ in range(2):
            _, said, _ = counted(where, "consume", "t", "-g", "g", "--where", ". > 0", "--to", "out", "--strict",
                                 status=5)
            assert "t-0 offset 2" in said[0], said
            equal(run(where, "groups", "export", "g"), b"t,0,2\n")
            equal(run(where, "consume", "out"), b"1\n2\n")


def test_a_loss_is_reported_once(root):
    for where in places(root):
        run(where, "produce", "t", stdin=b"x\n" * 10)
        run(where, "consume", "t", "-g", "g", "-c", "3")
        run(where, "topics", "trim", "t", "-o", "7", "-y")
        counts, _, out = counted(where, "consume", "t", "-g", "g", "--strict", status=1)
        equal((counts, out, run(where, "groups", "export", "g")), ((0,) * 6, b"", b"t,0,3\n"))
        counted(where, "replay", "t", "-o", "3", "-f", "--to-topic", "copy", "--strict", status=1)
        equal(counted(where, "consume", "t", "-o", "1:3")[0], (0, 0, 0, 0, 0, 2))
        counts, said, _ = counted(where, "consume", "t", "-g", "g", status=1)
        equal((counts, len(said)), ((3, 3, 0, 0, 0, 4), 2))  # the offsets, and the reason for the status
        equal(counted(where, "consume", "t")[:2], ((3, 3, 0, 0, 0, 0), []))


def test_a_follower_reports_while_it_runs(root):
    spool(root, "produce", "t", input=b"1\n{\n{\n{\n2\n")
    with subprocess.Popen([SPOOL, "consume", "-d", root, "t", "-f", "--where", ".", "--summary"],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as follower:
        try:
            assert b"t-0 offset 1: " in follower.stderr.readline()
            equal([follower.stdout.readline() for _ in range(2)], [b"1\n", b"2\n"])
            follower.send_signal(signal.SIGUSR1)
            later = sorted(follower.stderr.readline() for _ in range(2))
            assert b"3 values" in later[0] and b"t-0 offset 3" in later[0], later
            equal(json.loads(later[1])["read"], 5)
        finally:
            follower.terminate()
        equal(json.loads(follower.stderr.read())["skipped"], 3)


def test_trimming_what_was_committed_loses_nothing(root):
    spool(root, "produce", "t", input=b"1\n2\n")
    with subprocess.Popen([SPOOL, "consume", "-d", root, "t", "-f", "-g", "g", "--stream", "--to", "out", "--summary",
                           "--exec", "while read v; do [ $v != bad ] || exit 1; echo $v; done",
                               "--dead-letter", "dead"],
                          stderr=subprocess.PIPE) as follower:
        try:
            for _ in range(2):
                spool(root, "groups", "describe", "g", "--until-caught-up", "--timeout", "60s")
                spool(root, "topics", "trim", "t", "-o", "end", "-y")
                spool(root, "produce", "t", input=b"1\nbad\n3\n")
            spool(root, "groups", "describe", "g", "--until-caught-up", "--timeout", "60s")
        finally:
            follower.terminate()
        summary = json.loads(follower.stderr.read().splitlines()[-1])
        equal([summary[fate] for fate in FATES], [8, 6, 0, 0, 2, 0])


def test_what_stdout_refuses_is_not_written(root):
    spool(root, "produce", "t", input=b"1\n2\n")
    for command in ["consume"], ["replay"], ["consume", "--stream", "--exec", "cat"]:
        with open("/dev/full", "wb") as full:
            done = subprocess.run([SPOOL, "-d", root, *command, "t", "--summary"], stdout=full, stderr=subprocess.PIPE,
                                  check=False, timeout=60)
        summary = json.loads(done.stderr.splitlines()[-1])
        equal((done.returncode, summary["written"], summary["pending"]), (1, 0, 2))


def test_doubtful_results_get_a_warning(root):
    spool(root, "produce", "t", input=b"1\n2\n")
    for group, command, warning in ("a", r"printf 'a\n{\n}\n'", "indented JSON"), ("b", "cat", None):
        _, said, _ = counted(["-d", root], "consume", "t", "-g", group, "--exec", command, "--to", group)
        equal([warning in line for line in said], [True] if warning else [])


def test_a_forwarder_has_not_lost_what_it_has_copied(root):
    where = ["-d", f"{root}/log"]
    for total in "3", "6":
        run(where, "produce", "t", stdin=b"x\n" * 3)
        equal(counted(where, "replay", "t", "-f", "-o", "0", "-c", total, "--strict", "--to-topic", "copy",
                      "--resume", f"{root}/state")[0], (3, 3, 0, 0, 0, 0))
        run(where, "topics", "trim", "t", "-o", "end", "-y")


def test_a_verbatim_copy_counts_the_damage_that_it_skips(root):
    where = ["-d", f"{root}/log"]
    for text in b"a\n", b"bbbb\nb\n", b"c\n":
        run(where, "produce", "t", stdin=text)
    segment, = pathlib.Path(root, "log/t-0").glob("*.log")
    segment.write_bytes(segment.read_bytes().replace(b"bbbb", b"????"))
    equal(counted(where, "replay", "t", "--verbatim", "--skip-damaged", "--to-dir", f"{root}/copy", status=6)[0],
          (2, 2, 0, 0, 0, 2))


if __name__ == "__main__":
    sys.exit(main(globals()))
