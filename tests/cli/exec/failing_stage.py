#!/usr/bin/env python3
# ctest: slow
"""A stage whose program fails stops, and shows as lag. A healthy one is silent."""

import contextlib
import itertools
import re
import subprocess
from pathlib import Path
from shlex import quote

import search_path  # noqa: F401
from harness import PATIENCE, equal, eventually
from hints import Run, broker, environment, main, run, stops, values

MODES = ("--exec", "--batch 2 --exec", "--pipe", "--stream --exec")
names = (f"g{n}" for n in itertools.count())


def warnings(text):
    return [line for line in text.splitlines() if "warning: " in line]


def lines(path):
    return Path(path).read_text().splitlines() if Path(path).exists() else []


@contextlib.contextmanager
def running(line):
    """Stops the command with SIGTERM at the end. Its messages are in ./err."""
    with subprocess.Popen(["sh", "-c", f"exec {line} 2>err"], env=environment()) as job:
        try:
            yield
        finally:
            job.terminate()
            job.wait(PATIENCE)


def earlier_stage_fails():
    run("seq 3 | spool produce in")
    for (command, failure), mode in itertools.product((
            ("false | cat", "stage 1 of 2 exited with status 1"),
            ("cat | exit 7 | cat", "stage 2 of 3 exited with status 7"),
            ("grep x missing | cat", "status 2"), ("grep x >missing/f | cat", "stage 1 of 2"),
            ('cat | grep "${UNSET:?}" | sort', "stage 2 of 3"), ('set -u; grep "$UNSET" | cat', "stage 1 of 2"),
            ("set -eu; cd . && (exit 7) | cat", "status 7"), ("false; exit $? | cat", "status 1"),
            ("cat | cat &&\n exit 7 | gzip >t && mv t published", "stage 1 of 2"),
            ("false || exit 7 | cat && ! false", "status 7"),
            ("grep x | cat", None), ("cd . && grep x 2>&1 | sort >t && cat t", None), ("cat; yes | head -n 0", None),
            ("tee t | diff - /dev/null | cat && cmp -s t /dev/null | cat", None), ("cat; false | cat || true", None),
            ("cat; { false || true; } | cat", None), ("cat || false | cat && true", None)), ("--exec", "--pipe")):
        group = next(names)
        done = Run(f"spool consume in -g {group} --to {group}.out -q --strict {mode} {quote(command)}")
        assert failure in done.err if failure else not done.err, done
        equal((command, done.status, run(f"spool groups export {group}").out),
              (command, *((1, "in,0,0\n") if failure else (0, "in,0,3\n"))))
    assert not Path("published").exists()
    stops("spool consume in -g stream --to out --stream --exec '(cat; exit 3) | cat'", status=1)
    run("spool consume in -g letters --to letters.out --dead-letter dead --exec '(grep -v 2 || exit 22) | cat'")
    equal(values("dead", """--jq '[., $headers["spool.dlq.exit-status"]]'"""), ['[2,"22"]'])


def last_stage_finds_nothing():
    run("seq 3 | spool produce in")
    for command in "cat | grep x", "cd . && grep x", "diff - /dev/null >t":
        equal(run(f"spool consume in --pipe {quote(command)}").err, "")
        form = stops(f"spool consume in --exec {quote(command)}", status=1).option("no failure.* '(.*)'")
        allowed = re.sub("(grep|diff).*", form.replace("grep ...", r"\g<0>"), command)
        equal(run(f"spool consume in --exec {quote(allowed)}").err, "")
    for command in "grep x >missing/f", 'grep "${UNSET:?}"', "cat | grep -q x && touch never":
        stops(f"spool consume in --pipe {quote(command)}", status=1)


def last_hint_allows_a_stage():
    run("seq 3 | tee in.txt | spool produce in")
    for job in "consume in -g g --exec", "produce out in.txt --resume job --exec", "consume in -g p --pipe":
        stopped = stops(f"spool {job} '(cat; exit 3) | tr 1 a'", status=1)
        stopped.hint("stopped at: tr 1 a")
        last = stopped.err.split("\nspool: ")[0].splitlines()[-1]
        assert "{ a || true; } | b" in last and "loses records" in last, stopped
        run(f"spool {job} '{{ (cat; exit 3) || true; }} | tr 1 a'")
    stops("spool consume in --exec 'cat | false'").lacks("true")


def without_bash():
    run("echo 1 | spool produce in; mkdir bin; ln -s $(type -P spool sh cat) bin")
    for mode in "--exec", "--pipe":
        way_on = stops(f"PATH=$PWD/bin spool consume in {mode} cat", status=1).option("--run sh -c")
        equal(run(f"PATH=$PWD/bin spool consume in {way_on} cat").out, "1\n")
    equal(run("PATH=$PWD/bin spool consume in -g g --offsets-from 'echo in 0 0' --run cat").out, "1\n")


def pipeline_means_the_same_as_in_bash():
    run("echo record | spool produce in; echo inherited >nine")
    for command in ("cat|tr a-z A-Z;", """echo "a | b" 'c )' \\| $# $? $0 | cat # d | e""", "cat |\n # a | b\n cat",
                    "cat <<END | cat\na | $(echo b)\nEND", "exec cat | cat", "cat <&9 | cat", "cat | exit 3",
                    "(trap 'echo end' EXIT; cat) | cat",
                    "case a in a|b) cat;; esac | cat", "! cat | false",
                    "(exit 7); echo $? | cat", "grep -c x <<END | cat && echo b\na\nEND", "yes | head -n 1",
                    "grep -E 'Sig(Ign|Blk)' /proc/self/status | cat", "echo $(echo a # it's\n) ') | b' | cat"):
        want = Run(f"spool consume in -q 9<nine --run bash -c {quote(command)}")
        got = Run(f"spool consume in -q 9<nine --exec {quote(command)}")
        equal((command, got.status, got.out), (command, want.status, want.out))


def signal_reaches_an_earlier_stage():
    run("echo 1 | spool produce in")
    Path("stage.sh").write_text("trap 'echo TERM >>seen; exit 1' TERM; echo up >seen; while :; do sleep 0.05; done")
    with running("spool consume in -g g --to out --grace 10ms --exec 'sh stage.sh | cat'"):
        eventually("the stage runs", lambda: lines("seen"))
    equal((lines("seen"), warnings(Path("err").read_text()), values("in", "-g g --peek")), (["up", "TERM"], [], ["1"]))


def ten_failures_below_the_limit():
    for count in 9, 12:
        run(f"seq {count} | spool produce in")
        done = run("spool consume in -g g -q --dead-letter dead --max-failures 50 --exec false")
        equal(["10 records in a row" in line for line in warnings(done.err)], [True] if count > 9 else [])


def state_key_in_two_partitions():
    program = quote("""sed -u 's/"topic":"in"/"topic":"state"/; s/"value":"-"/"value":null/'""")
    for partition, records, split in ((0, "a:1 b:1 c:1 d:1", None), (0, "a:2 c:-", None), (1, "c:1 d:- e:1", None),
                                      (1, "a:1 b:1", "partitions 0 and 1"), (1, "a:2", None)):
        run(f"spool produce in -K: --partitions 2 -p {partition}", records.replace(" ", "\n"))
        done = run(f"spool consume in -g g -q -J --to out --state state --stream --exec {program}")
        assert [split in line for line in warnings(done.err)] == [True] if split else not done.err, done


def finished_jobs_run_again():
    run("seq 6 | spool produce in")
    job = "spool consume in --offsets-file position -q -j 3 --retry-on 75 --retry-delay 1h --joblog ended --exec"
    with running(f"{job} 'grep -qv 2 || exit 75'"):
        eventually("each job has run", lambda: len(lines("ended")) == 6)
    equal(["4 finished jobs will run again" in line for line in lines("err")], [True])
    done = run(f"{job} cat")
    equal((done.out.split(), done.err), (list("23456"), ""))


def dead_letters_for_a_sink():
    run("seq 3 | spool produce in")
    for mode, target in itertools.product(MODES, ("", "--to out")):
        hint = stops(f"spool consume in -g g {target} {mode} false").hint("--dead-letter")
        equal("all or nothing" in hint, mode != "--exec" and not target)


def emptied_sink():
    job = "spool consume in -g g --batch 9 --offsets-from 'cat position' --exec"
    load = f"{job} 'cat >>rows; echo in 0 $((SPOOL_LAST_OFFSET + 1)) >position'"
    empty = ": >rows; : >position"
    stops(f"{empty}; seq 3 | spool produce in; {job} false")
    equal(run(load).err, "")
    run(f"{empty}; echo 4 | spool produce in; {load}").hint("empty the store again, and then reset the group")
    run(f"{empty}; spool reset-offsets -g g -t in --to-earliest --execute; {load}")
    equal(lines("rows"), list("1234"))


def first_failure_commits_the_start():
    with broker() as address:
        for where in "", f"-b {address}":
            run(f"seq 3 | spool produce in {where}")
            for mode in (*MODES, "-J --state state --exec"):
                group = next(names)
                job = f"spool consume in {where} -g {group} --to {group} {mode}"
                stops(f"{job} false", status=1)
                equal(run(f"spool groups export {group} {where}").out, "in,0,0\n")
                stops(f"spool groups describe {where} --max-lag 0")
                equal((run(f"{job} cat").err, values(group, where)), ("", list("123")))
                run(f"spool groups describe {where} --max-lag 0")


def first_retry_commits_the_start():
    run("seq 3 | spool produce in")
    for mode in MODES:
        group = next(names)
        with running(f"spool consume in -g {group} --to {group}.out --retry-on 1 --retry-delay 1h {mode} false"):
            eventually(mode, lambda group=group: Run(f"spool groups export {group}").out == "in,0,0\n")


main(earlier_stage_fails, last_stage_finds_nothing, last_hint_allows_a_stage, without_bash,
     pipeline_means_the_same_as_in_bash, signal_reaches_an_earlier_stage,
     ten_failures_below_the_limit, state_key_in_two_partitions, finished_jobs_run_again, dead_letters_for_a_sink,
     emptied_sink, first_failure_commits_the_start, first_retry_commits_the_start)
