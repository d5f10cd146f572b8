#!/usr/bin/env python3
# ctest: slow
"""Each way in which produce stops on its input: following the hint gives the right topic."""

import bz2
import gzip
import json
import lzma
from pathlib import Path

import search_path  # noqa: F401
from hints import main, run, stops, values

LOAD = "spool produce t in --resume job"
SKIP = "--on-bad skip"
REPEATABLE = ("--resume {}.job", "--transaction", "--resume {}.job --transaction")


def rows(topic="t"):
    return [json.loads(value) for value in values(topic)]


def bad_records():
    one, two = '{"k":2000000000}', '{"k":2000000001}'
    cases = [  # options, the input around the bad record, that record, a correct one, the values
        ("-K:", "a:1\n@\nc:3\n", "b", "b:2", "123"),
        ("-F '%k %v\\n'", "a 1\n@\nc 3\n", "b", "b 2", "123"),
        ("--max-record-bytes 5", "1\n@\n3\n", "x" * 6, "2", "123"),
        ("--max-record-bytes 5 --pipe cat", "1\n@\n3\n", "x" * 6, "2", "123"),
        ("--max-record-bytes 5 --exec cat", "1\n@\n3\n", "x" * 6, "2", "123"),
        ("--config-topic max.message.bytes=200", "1\n@\n3\n", "x" * 300, "2", "123"),
        ("--where '. > 0'", "1\n@\n3\n", "x", "2", "123"),
        ("--input json", "1\n@\n3\n", "{x}", "2", "123"),
        ("-J", '{"value":"1"}\n@\n{"value":"3"}\n', '{"key":"k"}', '{"value":"2"}', "123"),
        ("--key-from .k", f"{one}\n@\n{one}\n", "{}", two, [one, two, one]),
        ("--timestamp-from .k", f"{one}\n@\n{one}\n", '{"k":"x"}', two, [one, two, one]),
        ("--input csv", "a,b\n1,\n@\n3,\n", "2,2,2", "2,", [f'{{"a":"{n}","b":""}}' for n in "123"]),
        ("--input csv --columns a:int", "a\n1\n@\n3\n", "x", "2", [f'{{"a":{n}}}' for n in "123"]),
    ]
    for n, (options, text, bad, good, wanted) in enumerate(cases):
        for m, mode in enumerate(REPEATABLE):
            for fixes in (False, True):
                name = f"t{n}-{m}-{fixes}"
                file = Path(f"{name}.in")
                file.write_text(text.replace("@", bad))
                stopped = stops(f"spool produce {name} {file} {mode.format(name)} {options}", status=5)
                stopped.hint("fix the cause and run the command again")
                if fixes:
                    file.write_text(text.replace("@", good))
                again = stopped.rerun("" if fixes else stopped.option(SKIP))
                assert values(name) == list(wanted if fixes else wanted[::2]), again
                # After a failed first run of --pipe, a correction looks like any other overwrite.
                assert "lost" not in again.err or "--pipe" in options, again


def plain_load():
    Path("in").write_text("a:1\nb\nc:3\n")
    from_file = stops("spool produce t in -K:", status=5)
    from_file.hint(SKIP)
    from_pipe = stops("cat in | spool produce piped -K:", status=5)
    from_pipe.hint(SKIP)
    assert "remove them from the input" in from_pipe.hints[0], from_pipe
    Path("in").write_text("a:1\nb:2\nc:3\n")
    from_file.rerun()
    Path("in").write_text("b:2\nc:3\n")
    from_pipe.rerun()
    assert values("t") == values("piped") == list("123")


def tables():
    ab = [{"a": "1", "b": "2"}]
    cases = [  # input, options, the hint's option, what the user fills in, the rows
        (b"a,b\n1,2\n\xe9,4\n", "csv", r"--encoding \S+", "", [*ab, {"a": "\xe9", "b": "4"}]),
        (b"\xe9,b\n1,2\n", "csv", r"--encoding \S+", "", [{"\xe9": "1", "b": "2"}]),
        (b"x,y,z\na,b\n1,2\n", "csv", r"--skip-lines \d+", "", ab),
        (b"x,x\na,b\n1,2\n", "csv --strict", "--skip-lines", "1", ab),
        (b"a,x;b\n1,5;2\n", "csv", "--separator", "';'", [{"a,x": "1,5", "b": "2"}]),
        (b"1,2\n", "csv --columns a,b", "--no-header", "", ab),
        (b'a\tb\n1\t2\n"x"y\t4\n', "tsv", r"--input \S+", "", [*ab, {"a": '"x"y', "b": "4"}]),
    ]
    for n, (text, options, pattern, argument, wanted) in enumerate(cases):
        for m, mode in enumerate(REPEATABLE):
            name = f"t{n}-{m}"
            Path("in").write_bytes(text)
            load = f"spool produce {name} in {mode.format(name)}"
            stopped = stops(f"{load} --input {options}", status=5)
            option = stopped.option(pattern)
            again = run(f"{load} {option}") if "--input" in option else stopped.rerun(f"{option} {argument}")
            assert rows(name) == wanted, again


def json_encoding():
    Path("in").write_bytes(b'"a"\n"\xe9"\n')
    stopped = stops(f"{LOAD} --input json", status=5)
    assert "--encoding NAME" in stopped.err, stopped
    stopped.rerun("--encoding WINDOWS-1252")
    assert rows() == ["a", "\xe9"]


def missing_key():
    Path("in").write_text("a:1\n")
    stopped = stops(f"{LOAD} --config-topic cleanup.policy=compact", status=5)
    stopped.rerun(stopped.option("-K DELIM").replace("DELIM", ":"))
    assert values("t", "-K=") == ["a=1"]


def other_framing():
    Path("in").write_text("1\n")
    first = run(LOAD)
    Path("in").write_text("1\n2\n")
    stops(f"{LOAD} --input json", status=4).hint("use the same options")
    first.rerun()
    assert values("t") == list("12")


def long_line():
    Path("in").write_text("1\n" + "2" * ((64 << 20) + 1) + "\n3\n")
    for name, options, pattern, wanted in (("a", "", "--complete", "123"), ("b", "", SKIP, "13"),
                                           ("c", "--batch 2", SKIP, "13")):
        stopped = stops(f"spool produce {name} in --resume {name}.job --pipe 'cut -c1' {options}", status=5)
        stopped.rerun(stopped.option(pattern))
        assert values(name) == list(wanted)
    run(f"{LOAD} --pipe 'cut -c1' --batch 2 --dead-letter dead")
    assert values("t") == list("13") and values("dead", "-F '%o\\n'") == ["0"]


def packed_files():
    Path("in a.xz").write_bytes(lzma.compress(b"1\n"))
    stopped = stops("spool produce t 'in*' --resume job", status=5)
    stopped.follow()
    stopped.rerun()
    packed = gzip.compress(b"2\n3\n")
    Path("in.gz").write_bytes(packed[:-6])
    assert "truncated" in stopped.rerun(status=5).err
    Path("in.gz").write_bytes(packed)
    stopped.rerun()
    assert values("t") == list("123")


def archive_for_command():
    Path("in").write_bytes(lzma.compress(b"1\n2\n"))
    stopped = stops(f"{LOAD} --pipe 'xz -dc' --skip-lines 1 --encoding LATIN1", status=5)
    stopped.rerun(stopped.option("--transaction")).rerun()
    assert values("t") == list("12")


def archive_without_result():
    Path("in.bz2").write_bytes(bz2.compress(b"row 1\n"))
    Path("in.xz").write_bytes(lzma.compress(b"row 2\n"))
    load = "spool produce t 'in*' --resume job --transaction --settle 0s --after move=done --pipe"
    stopped = stops(f"{load} 'xz -dcf | sed -n /^row/p'", status=5)
    stopped.rerun(status=5)
    stopped.rerun(stopped.option(r"--exclude \S+"))
    assert values("t") == ["row 2"] and not Path("in.xz").exists()
    run(f"""{load} 'python3 -c "import bz2; print(end=bz2.open(open(0, \\"rb\\"), \\"rt\\").read())"'""")
    assert values("t") == ["row 2", "row 1"]


def packed_rotation():
    for name, options in (("a", ""), ("b", "--transaction --pipe 'xz -dcf'")):
        log = f"{name}.log"
        Path(log).write_text("1\n")
        first = run(f"spool produce {name} '{log}*' --resume {name}.job {options}")
        run(f"echo 2 >>{log}; mv {log} {log}.1; xz {log}.1; echo 3 >{log}")
        first.rerun(status=5).follow()
        again = first.rerun()
        assert sorted(values(name)) == list("123"), again


def strict():
    Path("in").write_text("a:1\nb\nc:3\n")
    load = "spool produce t 'in*' --resume job -K:"
    stopped = stops(f"{load} --on-bad skip --strict", status=5)
    run(stopped.line.replace(stopped.option("without (--strict)"), ""))
    Path("in2").write_text("d:4\ne")
    run(load)
    Path("in2").unlink()
    stopped = stops(f"{load} --strict", status=5)
    run(stopped.line.replace(stopped.option("once without (--strict)"), ""), status=1)
    stopped.rerun()
    Path("in3.xz").write_bytes(lzma.compress(b"f:5\n"))
    stopped.rerun(status=5).follow()
    stopped.rerun()
    assert values("t") == list("1345")


main(bad_records, plain_load, tables, json_encoding, missing_key, other_framing, long_line, packed_files,
     archive_for_command, archive_without_result, packed_rotation, strict)
