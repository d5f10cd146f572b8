#!/usr/bin/env python3
# ctest: slow
"""A hint names what does the job, and works when it is pasted."""

import json
import os
import re
import shlex

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend


def hints(run):
    return re.findall(r"^hint: (.*)", run.said, re.MULTILINE)


def test_a_file_type_is_no_format(root):
    run = Shell(root)
    run("produce t", text='{"a":1}\n')
    for name, to_print, to_read in (("csv", "--csv '*'", "--input csv"), ("CSV", "--csv '*'", "--input csv"),
                                    ("avro", "decodes", "encodes"), ("parquet", "DuckDB", "DuckDB")):
        for command, hint in ("consume t -g g", to_print), ("produce t", to_read):
            run(f"{command} -F {name}", 2)
            assert hint in hints(run)[0], run.said
    equal(run("consume t -g g --csv '*'"), ["a", "1"])


def test_all_depends_on_the_action(root):
    run = Shell(root)
    for action, hint in ("trim t", "-o end"), ("describe t", "all configs"), ("list", "--internal"):
        run(f"topics {action} --all", 2)
        assert hint in hints(run)[0], run.said
    run("topics delete t --all", 2)
    assert "configs" not in run.said, run.said


def test_two_targets_are_refused(root):
    run = Shell(root)
    equal((run("produce -t a -t a", text="1\n"), run("replay a --to-topic b --to-topic b"), run.said), ([], [], ""))
    for command in "produce -t c -t d", "replay a --to-topic c --to-topic d":
        run(command, 2, text="1\n")
        assert "names 'c' and 'd'" in run.said and "last value" not in run.said, run.said
    equal(run("topics list"), ["a", "b"])
    equal(run("consume -t a -t b -c 1 -c 2"), ["1", "1"])


def test_an_encoding_as_iconv_lists_it(root):
    run = Shell(root)
    (run.folder / "latin").write_bytes(b"caf\xe9\n")
    run("produce t latin --encoding ISO-8859-1//")
    run("produce t --encoding ISO-10646/UTF8/", text="th\u00e9\n")
    equal(run("consume t"), ["caf\u00e9", "th\u00e9"])
    for name in "//", "UTF-8//IGNORE", "UTF-8//IGNORE//", "ISO-10646/UTF8/IGNORE":
        run(f"produce t latin --encoding {name}", 2)


def test_the_hint_for_jq_keeps_the_variables(root):
    run = Shell(root)
    run.append("rows.json", "1\n")
    run("""consume t --arg a "it's" --argjson b [2] --slurpfile c rows.json --arg unused x """
        "--jq '[$a, $b, $c] | tostream'", 2)
    piped = shlex.split(hints(run)[0].partition("--pipe ")[2])[0]
    equal(shlex.split(piped), ["jq", "-rc", "--arg", "a", "it's", "--argjson", "b", "[2]", "--slurpfile", "c",
                               "rows.json", "[$a, $b, $c] | tostream"])


def test_the_hint_to_skip_a_record_has_the_variables_that_it_needs(root):
    os.environ["XDG_STATE_HOME"] = root
    run = Shell(root)
    run("produce t", text='"a"\n2\n')
    for topic, more in ("plain", ""), ("filtered", "--where '. != $n'"):
        job = f"replay t --to-topic {topic} --resume {topic}.state --argjson n 1 --jq '. + $n' {more}"
        run(job, 5)
        run(hints(run)[-1].partition("run: spool ")[2])
        run(job)
        equal(run(f"consume {topic}"), ["3"])


def test_a_number_as_a_field_name(root):
    run = Shell(root)
    run("produce t", text="7\n")
    for program in '{"7": 1}[%s]', '%s | in({"7": 1})':
        run(f"consume t --strict --jq '{program % '.'}'", 5)
        assert "convert it with tostring" in run.said, run.said
        equal(len(run(f"consume t --strict --jq '{program % 'tostring'}'")), 1)


def test_no_hint_skips_past_an_error_of_every_record(root):
    run = Shell(root)
    run.append("rows", '{"n":1}\n')
    run("produce t rows")
    for command in "consume t -g g", "consume t -g h --to out", "replay t --to-topic out", "produce out rows":
        for option in "--where", "--jq":
            if option == "--where" and command.startswith("replay"):
                continue  # Without --resume, it is a search.
            for program, skips in ((".n + ($x | tonumber)", False), ('$timestamp > "2026-01-31"', False),
                                   (".n | ascii_downcase", True), ('.x // error("no x")', True)):
                run(f"{command} --arg x abc {option} '{program}'", 5)
                equal((command, program, "--on-bad skip" in run.said), (command, program, skips))
    run("topics create table -c cleanup.policy=compact")
    for options, skips in ("", False), ("--jq .", False), ("--key-from .id", True):
        run(f"produce table rows {options}", 5)
        equal((options, "--on-bad skip" in run.said), (options, skips))


def test_a_number_with_two_readings_can_be_loaded_in_either(root):
    os.environ["XDG_STATE_HOME"] = root
    run = Shell(root)
    for n, (cells, hint, wanted) in enumerate(((("0.5", "", "1.125"), 0, [0.5, None, 1.125]),
                                               (("0,5", "1.125", "2.000,5"), 1, [0.5, 1125, 2000.5]),
                                               (("7", "1,125"), 0, [7, 1.125]), (("7", "1,125"), 1, [7, 1125]))):
        run.append(f"{n}.csv", "id;net kg\n" + "".join(f"x;{cell}\n" for cell in cells))
        load = f"produce t{n} {n}.csv --input csv --resume {n}.state --columns"
        run(f"{load} 'net kg:number'", 5)
        run(f"{load} 'net kg:text' {hints(run)[hint].partition('and add ')[2]}")
        equal([json.loads(row)["net kg"] for row in run(f"consume t{n}")], wanted)


def test_lines_in_utf16_without_a_mark(root):
    run = Shell(root)
    for encoding in "UTF-16LE", "UTF-16BE":
        for n, text in enumerate(("plain\n", "\u65e5\u672c\nx\n")):
            (run.folder / "log.txt").write_bytes(text.encode(encoding))
            run("produce raw log.txt")
            run(f"produce {encoding}-{n} log.txt {hints(run)[0].partition('add ')[2]}")
            equal(run(f"consume {encoding}-{n}"), text.split())
    run("produce raw", text="a\0\0\0b\0\n\0")
    assert "binary" in run.said and "--encoding" not in run.said, run.said


def test_a_group_without_a_target_hears_of_an_absent_field_once(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root):
        jobs = "--where '.staus > 1'", "--where '.staus > 1' --exec cat", "--jq .staus"
        for is_first in True, False:
            run("produce t", text='{"status":500}\n')
            equal((run("consume t -g optional --where '.error? != null'"), run.said), ([], ""))
            for n, job in enumerate(jobs):
                run(f"consume t -g g{n} {job}")
                assert "reset-offsets" not in run.said, run.said
                equal((job, "did you mean .status?" in run.said, bool(run.said)), (job, is_first, is_first))


def test_errors_name_their_job(root):
    os.environ["XDG_STATE_HOME"] = root
    run = Shell(root)
    run("produce t", text="1\n")
    for command, status in ("consume absent", 3), ("replay t --typo", 2), ("consume t -g g --exec false", None):
        run(f"{command} --name nightly", status)
        assert run.said.startswith("spool: job 'nightly': "), run.said
    errors = [json.loads(report).get("error") for report in run("consume spool-status")]
    assert any(errors) and "nightly" not in str(errors), errors


main(globals())
