#!/usr/bin/env python3
# ctest: slow
"""produce with a program: a failure holds back only its own log, and runs end only between records."""

import contextlib
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, broker, environment, main, run, stops, values

MODES = ("--pipe", "--batch 2 --pipe", "--exec", "-j 3 --exec", "--batch 50 --exec", "--stream --exec")
PROGRAM = """'while read -r l; do case $l in *x) [ -e fixed ] || exit 3;; esac; echo "$l"; done'"""


def stored(prefix="", where=""):
    return [value for value in Run(f"spool consume t {where}").out.split() if value.startswith(prefix)]


def wait_for(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end, f"{Path.cwd()}: {stored()} {Path('err').read_text()}"
        time.sleep(0.02)


@contextlib.contextmanager
def started(line, status):
    Path("err").touch()
    with subprocess.Popen(["sh", "-c", f"exec {line} 2>err"], env=environment(), stdin=subprocess.PIPE,
                          bufsize=0) as job:
        try:
            yield job
        finally:
            job.terminate()
            job.wait()
    assert job.returncode == status, f"{line}: {job.returncode} {Path('err').read_text()}"


def in_each_mode(test):
    def each():
        for mode in MODES:
            Path(mode).mkdir()
            with contextlib.chdir(mode):
                run("for f in a b c; do echo ${f}1 >$f.log; done")
                test(f"{mode} {PROGRAM}")
    each.__name__ = test.__name__
    return each


@in_each_mode
def rotated_log(program):
    first = run(f"spool produce t '*.log*' --resume job --on-bad skip {program}")
    run("echo a2 >>a.log; printf '%s\\n' b2 b3 bx b4 >>b.log; mv b.log b.log.1; echo b5 >b.log; echo c2 >>c.log")
    for _ in range(2):
        stopped = first.rerun(status=1)
        assert "b.log.1' line" in stopped.err, stopped
        assert stored("a") + stored("c") == ["a1", "a2", "c1", "c2"] and set(stored("b")) <= {"b1", "b2", "b3"}, stopped
    stopped.hint("waits for the next run")
    run("gzip b.log.1; touch fixed")
    again = first.rerun()
    assert stored("b") == ["b1", "b2", "b3", "bx", "b4", "b5"] and len(stored()) == 10, again


@in_each_mode
def without_resume(program):
    run("(echo bx; seq 100000) >b.log")
    stopped = stops(f"spool produce t *.log --on-bad skip {program}", status=1)
    assert stored() == ["a1", "c1"], stopped
    run("echo b1 >b.log")
    run(f"spool produce t {stopped.option('only the rest of (.*)')} {program}")
    assert stored() == ["a1", "c1", "b1"]


@in_each_mode
def follower(program):
    with started(f"spool produce t '*.log' -f --resume job {program}", 1):
        wait_for(lambda: len(stored()) == 3)
        run("echo bx >>b.log")
        wait_for(lambda: "other logs go on" in Path("err").read_text())
        run("mv b.log b.log.1; echo b3 >b.log; echo c2 >>c.log")
        wait_for(lambda: stored("c2"))
        assert stored("b") == ["b1"]
        run("printf 'b1\\nb2\\n' 1<>b.log.1")
        wait_for(lambda: stored("b3"))
    assert stored() == ["a1", "b1", "c1", "c2", "b2", "b3"]


@in_each_mode
def follower_without_resume(program):
    run("echo bx >b.log")
    with started(f"spool produce t '*.log' -f {program}", 1):
        wait_for(lambda: stored("c1"))
        run("mv b.log b.log.1; echo b2 >b.log; echo c2 >>c.log")
        wait_for(lambda: stored("c2"))
    assert stored() == ["a1", "c1", "c2"]


def hold_back_across_kills(program, where):
    load = f"spool produce t '*.log*' --resume job {where} {program}"
    run("printf '%s\\n' b2 bx b3 >>b.log")
    moments = (lambda: Path("job").exists(), lambda: "other logs go on" in Path("err").read_text(),
               lambda: stored("c3", where))
    for n, moment in enumerate(moments, 2):
        Path("err").write_text("")
        with started(f"{load} -f", -9) as job:
            wait_for(moment)
            job.kill()
        run(f"echo c{n} >>c.log")
        if n == 3:
            run("mv b.log b.log.1; echo b4 >b.log")
    stopped = stops(f"{load} --on-bad skip", status=1)
    others = ["a1", "c1", "c2", "c3", "c4"]
    assert stored(("a", "c"), where) == others and stored("b", where) in ([], ["b1"], ["b1", "b2"]), stopped
    run("touch fixed")
    again = stopped.rerun("--strict")
    assert stored(("a", "c"), where) == others and stored("b", where) == ["b1", "b2", "bx", "b3", "b4"], again


@in_each_mode
def killed(program):
    hold_back_across_kills(program, "")


@in_each_mode
def killed_with_broker(program):
    with broker() as address:
        hold_back_across_kills(program, f"-b {address}")


def rotation_during_run():
    run("seq 3 >a.log")
    stopped = stops("spool produce t a.log --resume job --pipe 'mv a.log a.log.1; exit 3'", status=1)
    assert "a.log.1' line 1" in stopped.err, stopped


def joined_records():
    records = ["E1\n a\n b", "E2", "E3\n x\n", "E4\n c"]
    Path("in").write_text("\n".join(records) + "\n")

    def load(topic, options, status=0):
        done = run(f"spool produce {topic} in --resume {topic}.job --record-start ^E {options}", status=status)
        assert "warning" not in done.err, done
        return run(f"spool consume {topic} -0").out.split("\0")[:-1]

    assert load("total", "--pipe 'wc -l'") == ["9"]
    assert load("one", "--pipe cat --batch 1") == records
    picky = "--batch 2 --pipe 'awk \"/x/ { exit 3 } 1\"'"
    assert load("two", picky, 1) == records[:2]
    assert load("two", f"{picky} --dead-letter dead") == [*records[:2], records[3]]
    assert values("dead") == ["E3", " x", ""]


def discarded_input():
    line = "spool produce t --pipe 'tee seen'"
    with started(f"{line} -v", -15) as job:
        job.stdin.write(b"1\n")
        wait_for(lambda: "the end of standard input" in Path("err").read_text())
    warning, = (text for text in Path("err").read_text().splitlines() if "warning" in text)
    assert "with -f" in warning and "per run" in warning and not stored()
    with started(f"{line} -f", -15) as job:
        job.stdin.write(b"1\n")
        wait_for(lambda: stored() == ["1"])


main(rotated_log, without_resume, follower, follower_without_resume, rotation_during_run, joined_records,
     discarded_input, killed, killed_with_broker)
