#!/usr/bin/env python3
"""Which doubts keep a file from --after delete and from --after move, in this run and the next."""

import re
import tempfile

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell

GOOD, BAD, EXTRA = '{"payload":"v"}\n', "no JSON\n", '{"payload":"v","colour":1}\n'
OLD = '{"payload":"v","ts":1000000000000}\n'
# The text, the options, the number of records, and whether the file stays with delete and with move.
CASES = [
    (GOOD, "-J", 1, False, False),
    (GOOD + BAD, "-J --on-bad skip", 1, True, False),
    (GOOD + BAD, "--jq .payload --on-bad skip", 1, True, False),
    (GOOD + BAD, "-J --on-bad skip --pipe cat", 1, True, False),
    (EXTRA, "-J", 1, True, True),
    (BAD + EXTRA, "-J --on-bad skip", 1, True, True),
    (EXTRA + BAD, "-J --on-bad skip", 1, True, True),
    (GOOD + OLD, "-J", 2, True, True),
    (GOOD + OLD + BAD, "-J --on-bad skip", 2, True, True),
    (BAD + OLD + GOOD, "-J --on-bad skip", 2, True, True),
    ("id,eur\n", "--input csv", 0, True, True),
    ("id,eur\n1,5\n", "--input csv --where '.eur < 9'", 0, True, False),
    ("id,eur\n1,5\n", "--input csv --where '.note // false'", 0, False, False),
    (GOOD, "--jq env.NOT_SET", 1, True, False),
    (GOOD, "--jq .paylaod", 1, True, False),
    (GOOD, "--jq '[.paylaod]'", 1, True, False),
    (GOOD, "--jq '{p: .payload} | select(.payload)'", 0, True, False),
    (GOOD, "--where .paylaod", 0, True, False),
]


def test_each_doubt(root):
    for text, options, records, *stays in CASES:
        for after, stay in zip(("delete", "move=done"), stays, strict=True):
            for mode in "", "--transaction":
                run = Shell(tempfile.mkdtemp(dir=root))
                run("topics create t -c retention.ms=7d")
                run.append("a.txt", text)
                case = (text, options, after, mode)
                for again in False, True:
                    run(f"produce t *.txt --resume state --settle 0 --after {after} {mode} {options}")
                    equal((case, len(run.said) > 0 if again and not stay and "env" not in options else False),
                          (case, False))
                    equal((case, (run.folder / "a.txt").exists(), len(run("consume t"))), (case, stay, records))


def test_delete_says_once_what_it_costs(root):
    for served in False, True:
        run = Shell(root, served)
        for n, options in enumerate(["", "--where .payload", "--grep v", "--jq .payload", "--exec cat", "--pipe cat"]):
            job = f"produce t{n} *.txt --resume state{n} --settle 0 {options} --after"
            for after, warns in (("move=done --dry-run", False), ("delete --dry-run", True), ("move=done", False),
                                 ("delete", True), ("delete", False)):
                if "dry" in after and "cat" in options:
                    continue  # a dry run starts no program
                run.append("a.txt", GOOD * (1 + len(run(f"consume t{n}", None))))
                run(f"{job} {after}")
                case = (options, after, run.said)
                found = re.findall("warning: with --after delete.*\n.*--after move=DIR", run.said)
                equal((case, len(found)), (case, int(warns and options != "")))
                equal((case, (run.folder / "a.txt").exists()), (case, "dry" in after))
                assert found or "dry" in after or not run.said, case


def test_the_only_hint_releases_a_stored_file(root):
    for text, options in (GOOD, "--jq .paylaod"), ("id,eur\n1,5\n", "--input csv --where '.eur < 9'"):
        run = Shell(tempfile.mkdtemp(dir=root))
        run.append("a.txt", text)
        for _ in range(2):
            run(f"produce t a.txt --resume state --settle 0 --after delete {options}")
        (hint,) = re.findall("hint: (.*)", run.said.split("stays, because")[1])
        run(hint.split("run: spool ")[1])
        assert (run.folder / "kept/a.txt").exists(), run.said


main(globals())
