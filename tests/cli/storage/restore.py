#!/usr/bin/env python3
# ctest: slow
"""topics restore from a backup, and the commands in its hints."""

import itertools
import json
import re
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, broker, main, run, stops, values

RESTORE = "spool topics restore nightly"
EARLIER_V1 = Path(__file__).with_name("restore_v1.earlier").read_text()
FIRST = "t-0/00000000000000000000.log"


def numbers(first, last):
    return [str(n) for n in range(first, last + 1)]


def tree(root):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in Path(root).rglob("*")}


def damage(path, at):
    data = bytearray(Path(path).read_bytes())
    data[at] ^= 0xFF
    Path(path).write_bytes(data)


def back_up(options=""):
    """Three batches of ten records, of which group g has read five."""
    run(f"spool topics create t {options}; for n in 1 11 21; do seq $n $((n + 9)) | sed 's/.*/&:&/' |"
        "spool produce t -p 0 -K:; done; spool consume t -g g -c 5 && spool topics backup nightly")


def deleted_topic():
    back_up("-p 2 -c retention.ms=30d")
    run("spool topics trim t -p 0 -o 2 -y && echo x | spool produce other && spool topics backup nightly")
    catalogue, backup = Path("log/spool.topics").read_text(), tree("nightly")
    run("spool consume t -g g -c 7 && spool consume t -g late -c 1 && spool topics delete t other -y")
    before = tree("log")
    plan = run(f"{RESTORE} t --dry-run -J")
    assert tree("log") == before
    done = run(f"{RESTORE} t -J")
    assert (done.out, done.hints) == (plan.out, plan.hints) and "s old" in done.err, done
    assert [(p["start_offset"], p["end_offset"]) for p in json.loads(done.out)] == [(2, 30), (0, 0)]
    assert run("spool topics list").out == "t\n" and values("t") == numbers(3, 30)
    assert "t,0,5" in run("spool groups export g").out
    for group, first in ("g", 13), ("late", 4):
        done.follow(f"-g {group} ")
        assert values("t", f"-g {group}") == numbers(first, 30)
    run(f"{RESTORE} t && {RESTORE} && spool topics verify --internal")
    assert Path("log/spool.topics").read_text() == catalogue and tree("nightly") == backup
    assert not run("spool topics backup nightly").err


def many_partitions():
    run("spool topics create t -p 6 && seq 60 | spool produce t --partitioner rr && spool topics backup nightly")
    run("spool consume t -g 'a b' && spool topics delete t -y")
    done = run(RESTORE)
    run("echo new | spool produce t")
    done.follow("--from-file")
    assert values("t", "-g 'a b'") == ["new"]


def many_topics():
    run("for t in t{1..9}; do echo x | spool produce $t; done; spool consume t{1..9} -g g")
    run("spool topics backup nightly && spool topics delete t{1..9} -y")
    stopped = stops("spool topics backup nightly", status=4)
    for done in stopped, stopped.follow("restore them"):
        assert "'t8', 't9'" in done.err and done.err.count("\n") < 9, done
    assert values("t{1..9}") == ["x"] * 9


def grown_topic():
    back_up()
    run("spool topics alter t -p 3 && echo 31 | spool produce t -p 2 && spool topics trim t -p 0 -o 15 -y")
    done = stops(f"{RESTORE} t", status=4).follow("replace")
    done.follow("add them again")
    run(done.option("'(spool replay t.newer .*)'"))
    assert (values("t", "-p 0"), values("t", "-p 2")) == (numbers(1, 30), ["31"])


def trimmed_topic():
    back_up("-p 2")
    catalogue, backup = Path("log/spool.topics").read_text(), tree("nightly")
    run("seq 31 40 | spool produce t -p 0 && spool consume t -g g -c 30 && spool topics trim t -p 0 -o 15 -y")
    assert "warning" in run(RESTORE).err
    stopped = stops(f"{RESTORE} t", status=4)
    stopped.follow("replace").follow("put the records")
    assert values("t") == numbers(1, 40) and values("t", "-g g") == numbers(36, 40)
    assert Path("log/spool.topics").read_text() == catalogue
    stopped.follow("copy the missing")
    assert values("t.restored") == numbers(1, 15) and tree("nightly") == backup


def recreated_topic():
    back_up()
    run("spool topics delete t -y && echo new | spool produce t && echo mine | spool produce t.newer")
    stops("spool topics backup nightly", status=4).follow("topics restore", status=4).follow("replace")
    assert (values("t"), values("t.newer"), values("t.newer2")) == (numbers(1, 30), ["mine"], ["new"])
    run("spool topics backup nightly")


def repaired_keys():
    back_up("-c cleanup.policy=compact")
    run("echo 31:31 | spool produce t -K:")
    damage(f"log/{FIRST}", 250)
    run("spool topics repair t -y")
    stops(f"{RESTORE} t", status=4).follow("copy the missing")
    assert values("t.restored") == numbers(11, 20)
    run("echo 1:1 | spool produce t -K: && spool topics compact t")
    stops(f"{RESTORE} t", status=4).follow("replace").follow("put the records")
    assert sorted(values("t", "--last-per-key"), key=int) == numbers(1, 31)


def lost_offsets():
    back_up()
    run("rm -r log/__consumer_offsets-0 && cp -a log other")
    assert "group 'g' may repeat" in run(f"{RESTORE} -d other").err
    stops("spool topics backup nightly", status=4).follow("topics restore").hint("backup -y")
    assert values("t", "-g g") == values("t", "-g g -d other") == numbers(6, 30)


def damaged_backup():
    run("echo x | spool produce other")
    back_up()
    run("spool topics trim t -o 25 -y")
    damage(f"nightly/{FIRST}", 250)
    stops(f"{RESTORE} t", status=4).follow("replace", status=6)
    assert values("t") == numbers(26, 30)
    stopped = stops(f"{RESTORE} -d new", status=6)
    assert run("spool topics list -d new").out == "other\n"
    stopped.follow("intact", status=6)
    assert values("t", "-d new") == numbers(1, 10) + numbers(21, 30)
    for harm in "truncate -s 100", "rm":
        stops(f"{harm} nightly/{FIRST}; {RESTORE} t -d none", status=6)
    assert not Path("none").exists()


def users_and_permissions():
    run("mkdir -m 750 log && echo secret | spool serve users create ana")
    back_up()
    run(f"{RESTORE} -d new --dry-run && test ! -e new && {RESTORE} -d new && mkdir -m 700 own && {RESTORE} -d own")
    assert run(f"stat -c %a new new/spool.security new/{FIRST} own").out.split() == ["750", "600", "640", "700"]
    done = run(f"spool topics create x -d used && {RESTORE} -d used")
    for _ in range(2):
        assert stops("spool topics backup nightly -d used", status=4).command() == done.command("cp -p")
    run("cp -a nightly open-backup && spool topics backup open-backup -d used -y")
    assert not Path("open-backup/spool.security").exists()
    done.follow("cp -p")
    assert not run("spool topics backup nightly -d used").err
    for directory in "new", "used":
        assert "ana" in run(f"spool serve users list -d {directory}").out
    stops(f"rm nightly/spool.security; {RESTORE} -d open", status=6)
    assert not Path("open").exists()


def earlier_moment():
    stage = "spool consume in -g job --to out"
    run(f"seq 5 | spool produce in && {stage} && spool topics backup nightly")
    run(f"seq 6 9 | spool produce in && {stage} && spool topics delete out -y")
    stops("spool topics backup nightly", status=4)
    run("cp -a nightly copied")
    for directory in "log", "new":
        done = run(f"{RESTORE} -d {directory}")
        assert "warning: restored topic 'out' from an earlier snapshot" in done.err, done
        done.follow("compute them again")
    for directory, job in itertools.product(["log", "new", "copied"], [stage, "spool consume out -g other"]):
        assert "earlier snapshot" in run(f"{job} -d {directory} -q").err
        assert not run(f"{job} -d {directory}").err
    run(f"{RESTORE} -d served")
    with broker() as address:
        for job in stage, "spool consume out -g other":
            assert "earlier snapshot" in run(f"{job} -b {address} -q").err
            assert "earlier snapshot" not in run(f"{job} -b {address} && {job} -d served").err
    assert values("out") == values("out", "-d new") == numbers(1, 9)
    assert not run("spool topics backup nightly").err


def earlier_file():
    """The fixture's group was warned in another directory."""
    run("echo x | spool produce t")
    file = Path("log/spool.earlier")
    file.write_text(EARLIER_V1)
    assert "kept 't'" in run("spool consume t -g old").err
    assert not run("spool consume t -g old").err
    assert set(EARLIER_V1.splitlines()[:-1]) < set(file.read_text().splitlines())
    assert re.fullmatch(r"spool earlier 1\nkept t \d+\n(warned \d+\n){2}xxh3 \w+\n", file.read_text())


def refusals():
    back_up()
    stops(f"{RESTORE} nope", status=3)
    stops("spool topics restore log -d new", status=3)
    for options in "-d nightly", "-d nightly/below", "--take-over", "a/b":
        stops(f"{RESTORE} {options}", status=2)
    with broker():
        stops(f"{RESTORE} -d served", status=4).hint("stop the broker")
    assert "has changed" in run(f"echo 31 | spool produce t -d nightly && {RESTORE} -d new").err
    assert values("t", "-d new") == numbers(1, 31)


def kills():
    if Run("strace -o /dev/null true").status != 0:
        return
    run("echo secret | spool serve users create ana")
    back_up("-p 2")
    run("echo 31 | spool produce t -p 1 && spool topics trim t -p 0 -o 2 -y && spool topics backup nightly")
    run("spool consume t -p 0 -g g -c 1 && spool topics delete t -y && mv log used")
    stops("ASAN_OPTIONS=detect_leaks=0 strace -f -o /dev/null -e trace=/^pwrite -e inject=/^pwrite:error=ENOSPC "
          f"{RESTORE}").hint("free some space")
    for prepare in "true", "cp -a used log":
        for n in itertools.count(1):
            killed = Run(f"rm -rf log; {prepare}; ASAN_OPTIONS=detect_leaks=0 strace -f -o /dev/null -e trace=/^rename "
                         f"-e inject=/^rename:signal=KILL:when={n} {RESTORE}")
            assert Path("log/spool.security").exists() or not list(Path("log").rglob("*.log"))
            if run("spool topics list").out:
                break
            assert killed.status in (137, -9), killed
            # A topic that takes the name instead inherits nothing.
            run("rm -rf other; cp -a log other; seq 9 | spool produce t -d other")
            assert values("t", "-g g -d other") == numbers(1, 9)
            assert "group 'g' may repeat" in run(RESTORE).err
            assert sorted(values("t", "-g g"), key=int) == numbers(6, 31)
        assert n > 4 and sorted(values("t"), key=int) == numbers(3, 31)


main(deleted_topic, many_partitions, many_topics, grown_topic, trimmed_topic, recreated_topic, repaired_keys,
     lost_offsets, damaged_backup, users_and_permissions, earlier_moment, earlier_file, refusals, kills)
