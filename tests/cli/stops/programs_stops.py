#!/usr/bin/env python3
# ctest: long slow
"""Each hint after a program's failure leads to the right topic, in produce, consume and replay."""

import itertools
from pathlib import Path
from shlex import quote

import search_path  # noqa: F401
from hints import broker, main, run, stops, values

LINES = ["10", "11", "xx", "12", "13"]
GOOD = [line for line in LINES if line != "xx"]
CRASH = "sed -u /x/Q1"
MODES = ("--pipe", "--batch 2 --pipe", "--exec", "--batch 2 --exec", "--stream --exec")
SET_ASIDE = r"(?:--batch \d+ )?--dead-letter \S+"
serial = itertools.count()


def jobs(lines=LINES, kinds=("produce", "consume", "replay")):
    """Yields the name of a new input, and a job that takes it to NAME.out."""
    for kind in kinds:
        name = f"t{next(serial)}"
        Path(name).write_text("".join(f"{line}\n" for line in lines))
        run(f"spool produce {name} {name}")
        yield name, {"produce": f"spool produce {name}.out {name} --resume {name}.job",
                     "consume": f"spool consume {name} -g {name} --to {name}.out",
                     "replay": f"spool replay {name} --speed max --to-topic {name}.out --resume {name}.job"}[kind]


def fixed_command():
    for mode, (bad, hint) in itertools.product(MODES, ((CRASH, "fix the command"), ("./missing", "PATH"))):
        for name, job in jobs():
            stopped = stops(f"{job} -q {mode} '{bad}'", status=1)
            assert hint in stopped.hints[0], stopped
            stopped.lacks(r"\$\?" if bad == CRASH else "dead-letter|skip")
            run(f"{job} {mode} cat")
            assert values(f"{name}.out") == LINES, stopped


def fixed_input():
    for mode in MODES:
        for name, job in jobs(kinds=["produce"]):
            stopped = stops(f"{job} {mode} '{CRASH}'")
            stopped.hint("or the input")
            run(f"sed -i /x/d {name}")
            stopped.rerun()
            assert values(f"{name}.out") == GOOD, stopped


def dead_letters():
    for mode in MODES:
        for name, job in jobs():
            stopped = stops(f"{job} {mode} '{CRASH}'")
            assert ("each line alone" in stopped.hint(SET_ASIDE)) == (mode != "--exec"), stopped
            stopped.rerun(stopped.option(SET_ASIDE))
            assert values(f"{name}.out") == GOOD, stopped
            assert values(stopped.option(r"--dead-letter (\S+)")) == ["xx"], stopped


def dead_letters_with_other_options():
    for option in ("--on-bad skip", "--transaction --settle 0s"):
        for name, job in jobs(kinds=["produce"]):
            stopped = stops(f"{job} {option} --pipe '{CRASH}'")
            kept = "" if "in place of --on-bad" in stopped.hint(SET_ASIDE) else option
            run(f"{job} {kept} --pipe '{CRASH}' {stopped.option(SET_ASIDE)}")
            assert values(f"{name}.out") == GOOD, stopped


def unreadable_result():
    command = quote("""sed -u 's/.*xx.*/broken/'""")
    for mode in MODES:
        for name, job in jobs(kinds=["consume", "replay"]):
            stopped = stops(f"{job} -J {mode} {command}", status=5)
            stopped.rerun(stopped.option(SET_ASIDE))
            assert values(f"{name}.out") == GOOD, stopped


def skipped_record():
    text = "\n".join(LINES)
    with broker() as address:
        for where, mode in itertools.product(("-d 'a log'", f"-b {address}"),
                                             ("--exec", "-j 3 --exec", "--batch 1 --pipe", "--stream --exec")):
            name = f"t{next(serial)}"
            run(f"spool produce {name} {where} --partitions 2 -p 1", text)
            run(f"spool produce {name} {where} -p 0", "20\n21\n22\n23\n")
            stopped = stops(f"spool consume {name} {where} -g 'my {name}' --to {name}.out {mode} '{CRASH}'")
            stopped.follow("skip only")
            stopped.rerun()
            assert sorted(values(f"{name}.out", where)) == [*GOOD, "20", "21", "22", "23"], stopped
    run("spool produce in", text)
    stopped = stops(f"spool consume in --offsets-file at --exec '{CRASH}'")
    stopped.lacks("dead-letter")
    stopped.follow("skip only")
    assert (stopped.out + stopped.rerun().out).split() == GOOD
    for unknown in ("--pipe", "--batch 5 --exec"):
        stops(f"spool consume in -g g {unknown} '{CRASH}'").lacks("skip only")
    for name, job in jobs(kinds=["replay"]):
        prefix = stops(f"{job} --exec '{CRASH}'").option("begin the command with: (.*)")
        run(f"{job} --exec {quote(prefix + CRASH)}")
        assert values(f"{name}.out") == GOOD


def skipped_record_of_a_resumed_job():
    for program in (f"--exec '{CRASH}'", f"-j 3 --run {CRASH}", f"--batch 1 --pipe '{CRASH}'",
                    f"-f --stream --exec '{CRASH}'"):
        for name, job in jobs(LINES * 2, ["produce"] if program.startswith("--exec") else ["produce", "replay"]):
            for _ in range(2):
                stopped = stops(f"{job} {program}")
                for _ in range(2):  # a second time skips nothing more
                    stopped.follow("skip only", status=int("produce" in job)).lacks("skip only|dead-letter")
            run(f"{job} {program.removeprefix('-f')}")
            assert values(f"{name}.out") == GOOD * 2, (job, program)
    for n, option in enumerate(("--grep '[x03]'", "--skip-lines 1", "--input csv --skip-lines 0")):
        for name, job in jobs(kinds=["produce"]):
            stopped = stops(f"{job} {option} --exec '{CRASH}'")
            stopped.follow("skip only", status=1)
            stopped.rerun()
            run(f"grep -v x {name} | spool produce wanted{n} {option}")
            assert values(f"{name}.out") == values(f"wanted{n}"), stopped
    run("echo 1 >a.in; printf '2\\nx\\n3\\n' >b.in")
    stopped = stops(f"spool produce both '*.in' --resume job --exec '{CRASH}'")
    path, line = stopped.option(r"skip only (\S+ line \d+), delete").split(" line ")
    run(f"sed -i {line}d {path}")
    stopped.rerun()
    assert sorted(values("both")) == ["1", "2", "3"]


def skip_passes_no_earlier_failure():
    run("seq 2 | spool produce in")
    stopped = stops("spool consume in -g g -j 2 --joblog ended --exec "
                    "'grep -q 2 || until [ -s ended ]; do sleep 0.02; done; false'")
    stopped.follow("skip only")
    assert values("in", "-g g --peek") == ["2"]


def status_1():
    many = [str(n) for n in range(300000)]
    for flag, around, stage, lines, wanted in (
            ("--pipe", "set -o pipefail; {} | sed -n '2{{p;q}}'", "diff /dev/null -", many, ["> 10", "> 0"]),
            ("--pipe", "set -e; set -o pipefail; {} | sort", "grep 7", ["7"], ["7"]),
            ("--exec", "{}", "grep 7", ["7"], ["7"])):
        for name, job in jobs(kinds=["consume"]):
            form = stops(f"{job} {flag} {quote(around.format(stage))}").option(r"\{ .* \}")
            allowed = form.replace("grep ...", stage).replace("{ a ", f"{{ {stage} ")
            done = run(f"{job} {flag} {quote(around.format(allowed))}")
            run(f"spool produce {name}", "\n".join(lines))
            done.rerun()
            assert values(f"{name}.out") == wanted, done


def timeout():
    for name, job in jobs():
        stops(f"{job} --exec-timeout 10ms --pipe 'until [ -e {name}.go ]; do sleep 0.02; done; cat'").hint("raise")
        run(f"{job} --exec-timeout 1m --pipe cat")
        assert values(f"{name}.out") == LINES


def max_failures():
    for name, job in jobs():
        line = f"{job} --exec '{CRASH}' --dead-letter dead"
        stops(f"{line} --max-failures 1").hint("without --max-failures")
        run(line)
        assert values(f"{name}.out") == GOOD


def stream_protocol():
    for (name, job), (command, wanted) in zip(jobs(), (("grep -v x", GOOD), ("sed 1p", ["10", *LINES]), ("grep z", [])),
                                              strict=True):
        run(f"{job} {stops(f'{job} --stream --exec {quote(command)}').option('(--pipe) CMD')} '{command}'")
        assert values(f"{name}.out") == wanted
    for name, record in (("empty", ""), ("long", "a\nb")):
        run(f"spool produce {name} -D ,", f"10,{record},11,")
        stopped = stops(f"spool consume {name} -g g --to {name}.out --stream --exec cat")
        stopped.rerun(stopped.option("-J"))
        assert values(f"{name}.out") == values(name)


def ragged_table():
    Path("in.csv").write_text("a,b\n1,2\n3\n4,5\n")
    job = "spool produce out in.csv --resume job --pipe " + quote("awk -F, 'NF != 2 { exit 1 } NR > 1'")
    stops(job).hint("no header.*--batch")
    stops(f"{job} --dead-letter dead", status=2).hint("needs a header.*fix the bad row")
    run(f"sed -i s/^3/3,0/ in.csv && {job}")
    assert values("out") == ["1,2", "3,0", "4,5"]


def no_space():
    lines = [f"{n:099}" for n in range(100000)]
    for name, job in jobs(lines):
        stopped = stops(f"ulimit -f 1000; {job} --pipe cat")
        stopped.lacks("--batch")
        stopped.hint("make room")
        run(f"{job} --pipe cat")
        assert values(f"{name}.out") == lines


def lost_keys():
    run("spool produce in -K:", 'a:{"n":1}\nb:{"n":2}\n')
    done = run("""spool consume in -g g --to lost --pipe "jq -c 'select(.n > 1)'" """)
    program = done.option("becomes (.*)").replace("TEST", ".n > 1")
    run(f"""spool consume in -g h --to out {done.option("-J")} --pipe "jq -c '{program}'" """)
    assert values("out", "-K:") == ['b:{"n":2}']
    run(f"spool consume in -g i --to lines {done.option('-K [^,]+')} --pipe 'grep 2'")
    assert values("lines", "-K:") == ['b:{"n":2}']


def avro_keys():
    Path("key.avsc").write_text('"long"')
    run("spool produce in -K: --key-schema key.avsc", "100:a\n")
    run("spool consume in -g g --to lost -J --key-schema key.avsc --pipe cat").hint("leave out --key-schema.*-J")
    run("spool consume in -g h --to out -J --pipe cat")
    assert values("out", "-K: --key-schema key.avsc") == ["100:a"]


def nulls():
    run("spool produce in -J", '{"key":"a","value":null}\n{"value":"b"}\n')
    for n, job in enumerate(("consume in -g {0} --to {0}", "replay in --speed max --to-topic {0}")):
        done = run(f"spool {job.format(f'lost{n}')} -K: --pipe cat")
        assert "tombstone" in done.err and "null key" in done.err, done
        quiet = run(f"spool {job.format(f'quiet{n}')} -K: --batch 2 --exec cat -q")
        assert "tombstone" in quiet.err and "null key" not in quiet.err, quiet
        assert not run(f"spool {job.format(f'each{n}')} -K: --exec cat -q").err
        assert values(f"each{n}", r"-F '%S\n'") == ["-1", "1"]
        assert not run(f"spool {job.format(f'out{n}')} -K: --pipe cat {done.option('--null-marker [A-Z]+')}").err
        assert values(f"out{n}", r"-F '%K %S\n'") == ["1 -1", "-1 1"]


main(fixed_command, fixed_input, dead_letters, dead_letters_with_other_options, unreadable_result, skipped_record,
     skip_passes_no_earlier_failure, status_1, timeout, max_failures, stream_protocol, ragged_table, no_space,
     lost_keys, avro_keys, nulls, skipped_record_of_a_resumed_job)
