#!/usr/bin/env python3
# ctest: slow
"""Options work in every command that shares them, and an edited --resume job says what has changed."""

import os
import random
import shlex
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, spool


def run(root, line, status=0):
    """Returns stderr."""
    done = subprocess.run([SPOOL, *shlex.split(line)], cwd=root, env=os.environ | {"SPOOL_DIR": f"{root}/log"},
                          stdin=subprocess.DEVNULL, capture_output=True, check=False)
    assert status is None or done.returncode == status, (line, done)
    return done.stderr.decode()


def values(root, *argv):
    return spool(f"{root}/log", "consume", *argv).splitlines()


def append(root, name, text):
    with open(f"{root}/{name}", "ab") as file:
        file.write(text)


def test_produce_has_the_options_of_grep(root):
    append(root, "in", b"DEBUG a.b\nError axb\n")
    for n, (options, want) in enumerate([("DEBUG --invert-match", b"Error axb"), ("error -i", b"Error axb"),
                                         ("a.b --fixed-strings", b"DEBUG a.b")]):
        run(root, f"produce t{n} in --grep {options}")
        equal(values(root, f"t{n}"), [want])
    assert "requires --grep" in run(root, "produce t in -i", 2)


def test_replay_selects_and_compresses_like_the_others(root):
    append(root, "in", "".join(f"{1767225600000 + n} {n % 3} {'x' * 200}{n}\n" for n in range(30)).encode())
    run(root, r"produce t in -F '%T %p %v\n' --partitions 3")
    for at, where in enumerate(["", f"-b {Server(f'{root}/log').address}"]):
        for n, options in enumerate(["-n 4", "-n +27", "-n 99", "--last 2 --grep 5", "--last 3 --until 4",
                                     "--from-beginning"]):
            run(root, f"replay t --speed max --to-topic c{at}{n} -z lz4 {options} {where}")
            equal(sorted(values(root, f"c{at}{n}")), sorted(values(root, "t", *options.split())))
            equal(set(values(root, f"c{at}{n}", "-F", r"%a{compression}\n")), {b"lz4"})
        for n, program in enumerate(["", "--pipe cat"]):
            run(root, f"consume t -g g{at}{n} --to s{at}{n} -z zstd:5 {program} {where}")
            equal(values(root, f"s{at}{n}", "-F", r"%a{compression}\n"), [b"zstd"] * 30)
    for options in ["-n 1 --resume s", "--last 1 --resume s", "-n 1 --verbatim", "--last 1 --verbatim",
                    "-z lz4 --verbatim"]:
        assert "cannot be used together" in run(root, f"replay t --to-topic u {options}", 2)
    for command in ["consume", "replay"]:
        assert "requires --to" in run(root, f"{command} t -z lz4", 2)


def test_a_slow_rate_commits_before_it_waits(root):
    append(root, "in", b"1\n2\n")
    run(root, "topics create t")
    where = Server(f"{root}/log").address
    Server.running.append(subprocess.Popen([SPOOL, *f"produce t in --resume s --rate 1/h -b {where}".split()],
                                           cwd=root))
    equal(eventually("the first record", lambda: values(root, "t")), [b"1"])
    assert "30/m" in run(root, "produce t in --rate 0.5", 2)


def test_an_edited_job_names_the_option(root):
    append(root, "in", b"id,n\n1,2\n")
    run(root, "produce t in --resume s --input csv --key-from .id")
    for options, status, named in [("--input csv --pipe cat", 4, "--pipe was added"), ("", 4, "--input was removed"),
                                   ("--input tsv", 4, "--input was changed"),
                                   ("--input csv --key-from .n", 0, "--key-from was changed")]:
        said = run(root, f"produce t in --resume s {options}", status)
        assert f"options: {named}\n" in said, said
    equal(len(values(root, "t")), 1)


def test_changing_the_encoding_never_repeats_or_loses_a_line(root):
    """The job stops only if the stored text of a grown file would differ, and then its hint works."""
    rand = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    for job, mode in enumerate(["", "--complete", "--transaction"]):
        bound = {}  # by file: the encoding in which it has stored a character beyond ASCII
        for n in range(25):
            name, encoding = f"{job}-{rand.choice('abcdef')}.log", rand.choice(["", "LATIN1", "KOI8-R"])
            foreign = rand.random() < 0.3
            append(root, name, b"%d caf%s\n" % (n, b"\xe9" if foreign else b"e"))
            Path(root, rand.choice([name, *bound])).touch()
            stops = bound.get(name, encoding) != encoding
            said = run(root, f"produce t{job} '{job}-*.log' --resume s{job} {mode} "
                       f"{encoding and '--encoding ' + encoding}", 4 if stops else 0)
            if stops:
                run(root, said.split("with the old encoding, run: spool ")[1].splitlines()[0])
            if foreign:
                bound.setdefault(name, encoding)
            equal([int(value.split()[0]) for value in values(root, f"t{job}")], list(range(n + 1)))


def test_a_bad_row_names_the_way_on(root):
    append(root, "late", b"id,city\n1,Oslo\n2,Bern,CH\n")
    said = run(root, "produce t late --input csv", 5)
    assert said.index("nothing is stored") < said.index("--on-bad skip"), said
    said = run(root, "produce t late --input csv --exec cat", 5)
    assert said.index("would store them again") < said.index("--on-bad skip"), said
    for options in ["--key-from .ID", "--timestamp-from .at", "--columns town:int"]:
        said = run(root, f"produce t late --input csv {options}", 5)
        assert "the columns are 'id', 'city'" in said and "again, so first" not in said, said


if __name__ == "__main__":
    main(globals())
