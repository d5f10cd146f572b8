#!/usr/bin/env python3
# ctest: slow
"""Tables with blanks after their separators, JSON without a last newline, indented JSON, and previews."""

import json
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, main, run, stops, values

INDENTED = '{\n  "id": 1\n}\n{\n  "id": 2\n}\n'
INDENT = """'while read -r n; do printf "{\\n  \\"id\\": $n\\n}\\n"; done'"""


def blank_after_separator():
    for text, rows in (
            ('a, b\n1, x\n2,y\n3,  z\n4, "p, q"\n', [["1", "x"], ["2", "y"], ["3", " z"], ["4", "p, q"]]),
            ('"a"; "b"\n"1"; "x"\n', [["1", "x"]]), ("a,b\n1, x\n", [["1", " x"]]),
            ("a, b,c\n1, x, y\n", [["1", " x", " y"]]), ('"a"," b"\n1, x\n', [["1", " x"]])):
        stored = [json.loads(line) for line in run("spool produce t --input csv --report=%v", text).out.splitlines()]
        assert [list(row.values()) for row in stored] == rows, stored
        assert [name.strip() for name in stored[0]][:2] == ["a", "b"], stored


def blank_survives_a_rerun():
    for n, options in enumerate(("--columns b:int", "--columns B:int")):
        load = f"spool produce t{n} a --input csv --resume job{n} {options}"
        run(rf"printf 'a, b, c\n1, 2, x\n' >a; {load} && echo '3, 4, y' >>a && {load}")
        assert [list(json.loads(row).values()) for row in values(f"t{n}")] == [["1", 2, "x"], ["3", 4, "y"]]


def whole_object_needs_no_newline():
    for n, option in enumerate(("--key-from .id", "--where '.id > 0'", "--jq .")):
        load = f"spool produce t{n} a --resume job{n} {option} --strict -q"
        Path("a").write_text('{"id":1}\n{"id":2}')
        assert not run(load).err and len(values(f"t{n}")) == 2
        assert not run(rf"""printf '\n{{"id":3}}\n{{"id":4' >>a; {load}""").err
        assert values(f"t{n}", "--jq .id") == ["1", "2", "3"]


def other_last_lines_wait():
    for n, (text, option) in enumerate((('{"id":1}', ""), ("12", "--jq ."))):
        Path("a").write_text(text)
        run(f"spool produce t{n} a --resume job{n} {option}")
        assert not values(f"t{n}")
    with Path("a").open("w") as writer:
        print('{"id":1}', end="", file=writer, flush=True)
        run("spool produce t a --resume job --key-from .id")
        assert not values("t")


def indented_input():
    Path("a").write_text("plain\n")
    Path("b").write_text(INDENTED)
    for n, source in enumerate(("b", "<b", "a b", "b --resume job{}", "a b --resume job{} --transaction", "b -f")):
        stopped = stops(f"spool produce t{n} {source.format(n)}", status=5).rerun(status=5)
        assert "--input json" in stopped.hints[0] and not Run(f"spool consume t{n}").out, stopped
    stops("spool produce json b --resume json", status=5).rerun("--input json")
    assert values("json") == ['{"id":1}', '{"id":2}']
    stopped = stops("spool produce lines b --resume lines", status=5)
    assert not stopped.rerun(stopped.option("add (-l)")).err and len(values("lines")) == 6


def indented_input_in_pieces():
    """The writer goes on once the load has copied its first line."""
    writer = "{ echo '['; until [ -s copy ]; do sleep 0.02; done; echo '  1'; echo ']'; }"
    stops(f"{writer} | spool produce t -T >copy", status=5)
    assert not values("t")
    run("echo '{' | spool produce t")
    run("spool produce t --key-from .id --on-bad skip", '{"id":\n{"id":2}\n')
    assert values("t") == ["{", '{"id":2}']


def running_job_takes_indented_text():
    run("echo 1 >a; spool produce t a --resume job; mv a a.1")
    Path("a").write_text(INDENTED)
    assert "indented JSON" in run("spool produce t a --resume job").err
    assert len(values("t")) == 7


def indented_output():
    run("seq 10 11 | tee a | spool produce in")
    for n, program in enumerate(("--exec", "--pipe", "--stream --exec")):
        for command in f"consume in -g g{n} --to t{n}", f"produce t{n} a", f"replay in --to-topic t{n}":
            if command.startswith("replay") and program == "--pipe":
                continue
            stopped = stops(f"spool {command} {program} {INDENT}", status=5)
            assert "jq -c" in stopped.hints[0] and not values(f"t{n}"), stopped
    stopped = stops(f"spool produce lines a --pipe {INDENT}", status=5)
    assert not stopped.rerun(stopped.option("add (-l)")).err and len(values("lines")) == 6


def lines_of_a_log_pass_through_a_program():
    run("spool produce log -l", INDENTED)
    for n, program in enumerate(("--exec", "--pipe", "--batch 3 --exec", "--stream --exec")):
        run(f"spool consume log -g g{n} --to t{n} {program} cat")
        assert values(f"t{n}") == INDENTED.splitlines()


def preview_stops_where_the_job_does():
    run("tee a | spool produce in", '{"n":1}\noops\n{"n":2}\n')
    for job in ("consume in -g g --to out --jq .n", "consume in -g h --to out --where '.n > 0'",
                "replay in --to-topic copy --resume copy --where '.n > 0'", "produce t a --jq .n --resume job",
                "produce t a --key-from .n"):
        for option, status in ("", 5), ("--on-bad skip", 0):
            run(f"spool {job} {option} --dry-run", status=status)
            run(f"spool {job} {option}", status=status)


main(blank_after_separator, blank_survives_a_rerun, whole_object_needs_no_newline, other_last_lines_wait,
     indented_input, indented_input_in_pieces, running_job_takes_indented_text, indented_output,
     lines_of_a_log_pass_through_a_program, preview_stops_where_the_job_does)
