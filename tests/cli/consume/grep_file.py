#!/usr/bin/env python3
"""--grep-file selects what a --grep for each of its lines does, and searches explain why they find nothing."""

import os
import random
import shlex

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell


def test_joined_patterns_keep_their_meaning(root):
    rand, run = random.Random(int(os.environ.get("SPOOL_SEED", "1"))), Shell(root)
    forms = [r"(a)\1", r"(b|A)\1", "(ab)+$", "^b.a", "a)", "{1}", "[|]a", "^A|1$", "b{2}", r"\.\\", "\u00e9b"]
    values = forms + ["".join(rand.choices("abA1.|)\\\u00e9", k=4)) for _ in range(300)]
    run("produce t", text="\n".join(values))
    for turn in range(25):
        patterns = rand.sample(forms, rand.randrange(1, 6))
        padding = [f"none{n}" for n in range(rand.choice([0, 0, 998]))]
        text = rand.choice(["", "\ufeff"]) + rand.choice(["\n", "\r\n", "\n\n"]).join(padding + patterns)
        flags = " ".join(flag for flag in ("-i", "--fixed-strings", "--invert-match") if rand.random() < 0.3)
        want = run(f"consume t {flags} {shlex.join(f'--grep={p}' for p in patterns)}")
        equal(run(f"{('consume', 'replay')[turn % 2]} t {flags} --grep-file /dev/stdin", text=text), want)


def test_empty_and_bad_files(root):
    run = Shell(root)
    for name, text in {"in": "a\nb\n", "one": "a", "empty": "\n", "pair": "(a\nb)", "wide": "a\0"}.items():
        run.append(name, text)
    run("produce t in --grep-file one --resume kept")
    run("produce t --grep-file /dev/stdin", 2, text="a\n")
    equal([run(f"consume t --grep-file empty {more}") for more in ("", "-g g --peek", "--invert-match")],
          [[], [], ["a"]])
    for job in "consume t -g g", "consume t --offsets-file f", "produce u in --resume s":
        run(f"{job} --grep-file empty", 2)
        assert "no patterns" in run.said, run.said
    for name, cause in {"pair": "'(a'", "wide": "UTF-16", "missing": "uch file", ".": "directory",
                        "/dev/zero": "limit"}.items():
        run(f"consume t --grep-file {name}", 2)
        assert cause in run.said, run.said


def test_a_killed_job_needs_the_same_contents(root):
    run, job = Shell(root), "produce t in --resume s --grep-file"
    for name, text in {"in": "a\nb\n" * 9000, "patterns": "a\n", "copy": "a\n"}.items():
        run.append(name, text)
    run("topics create t")
    run.start(f"{job} patterns --rate 100", "said")
    eventually("the record", lambda: run("consume t"))
    Server.running[-1].kill()
    Server.running[-1].wait()
    run.append("patterns", "b\n")
    run(f"{job} patterns", 4)
    assert "--grep-file" in run.said, run.said
    run(f"{job} copy")
    equal(run("consume t"), ["a"] * 9000)


def test_notices(root):
    run = Shell(root)
    run("produce t --value a --value 'b\nc'")
    for options, told in ("'a\nb'", True), ("'a\nb' --invert-match", True), ("b --grep 'b\nc'", False):
        run(f"consume t --grep {options}")
        equal("--grep-file" in run.said, told)
    said = run.start("consume t -f -c 1 --grep never --timeout 3s", "said")
    eventually("the notice", lambda: run("produce t --value other") or "timeout 3 spool" in said.read_text())


if __name__ == "__main__":
    main(globals())
