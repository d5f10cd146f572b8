#!/usr/bin/env python3
"""Tables load with the names and numbers that spreadsheets and pandas write."""

import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main, spool


def load(root, topic, text, options, status=0):
    """Appends to the topic's file and loads it. Returns stderr and all records of the topic."""
    with Path(root, topic).open("a", encoding="utf-8") as file:
        file.write(text)
    spool(f"{root}/log", "topics", "create", topic, "--if-not-exists")
    done = subprocess.run([SPOOL, "-d", "log", "produce", topic, topic, "--input", *options.split()], cwd=root,
                          check=False, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8")
    assert done.returncode == status, (text, options, done.returncode, done.stderr)
    return done.stderr, spool(f"{root}/log", "consume", topic).decode().splitlines()


def test_repeated_and_empty_names_are_numbered(root):
    tables = [
        ("a,a\n1,2\n", "csv", '{"a":"1","a_2":"2"}'),
        ("a,a,a_2\n1,2,3\n", "csv", '{"a":"1","a_3":"2","a_2":"3"}'),
        (",a,,,\n0,1,2,,4\n", "csv", '{"":"0","a":"1","column_3":"2","column_5":"4"}'),
        ('"a,b";"a,b";c\\\n1;2;3\n', "csv", r'{"a,b":"1","a_b_2":"2","c\\":"3"}'),
        ("a\ta\n1\t2\n", "tsv-escaped", '{"a":"1","a_2":"2"}'),
        ("a,a\n1,2\n", "csv --pipe cat", '{"a":"1","a_2":"2"}'),
        ("a,a\n1,2\n", "csv --exec cat", '{"a":"1","a_2":"2"}'),
        ("a,a\n1,2\n", "csv --columns a:int", '{"a":1,"a_2":2}'),
        ("a,a,\n1,2,3\n", "csv --columns a_2:int,column_3:int", '{"a":"1","a_2":2,"column_3":3}'),
    ]
    for n, (text, options, want) in enumerate(tables):
        said, stored = load(root, f"t{n}", text + text.split("\n")[1] + "\n", options)
        equal((stored, said.count("numbering the header")), ([want, want], 1))


def test_empty_unnamed_columns_stay_out_in_silence(root):
    for n, options in enumerate(["csv", "csv --strict"]):
        equal(load(root, f"t{n}", ",a,,b,\n0,1,,2,\n,3,,4\n", options),
              ("", ['{"":"0","a":"1","b":"2"}', '{"a":"3","b":"4"}']))


def test_a_job_tells_of_numbering_once_and_keeps_its_header(root):
    said, _ = load(root, "t", "a,a\n1,2\n", "csv --resume state")
    assert 'column 2 is stored as "a_2"' in said, said
    equal(load(root, "t", "3,4\n", "csv --resume state")[0], "")
    equal(load(root, "t", "5,6\n", "csv --resume state --strict"),
          ("", [f'{{"a":"{n}","a_2":"{n + 1}"}}' for n in (1, 3, 5)]))


def test_numbers(root):
    read = {
        "; int": {"3.0": "3", "-3.00": "-3", "3,0": "3", "0.000": "0", "1000.000": "1000", " 07.0 ": "7",
                  "9007199254740993.0": "9007199254740993"},
        "; number": {"1250,50": "1250.50", "0,250": "0.250", "1250,500": "1250.500", "-1,25": "-1.25",
                     "1,5E+03": "1.5e03", "0.250": "0.250", "1.25": "1.25"},
        ", int": {"3.0": "3"},
        ", number": {"1.250": "1.250"},
    }
    refused = {
        "; int": {"1.000": "1000 or 1.000", "-12,000 ": "-12000 or -12.000", "3.5": "not an integer",
                  "1e0": "not an integer", "1.0e0": "not an integer", "1.000.000": "not an integer"},
        "; number": {"1,250": "1250 or 1.250", "+999,999": "999999 or 999.999", "1.250,50": "not a number",
                     "1,2,3": "not a number", ",": "not a number", "1.250": "1250 or 1.250"},
        "; bool": {"1.0": "not true or false"},
        ", number": {"1,5": "not a number", "1,250": "1250 or 1.250"},
        "| number": {"1,5": "not a number"},
    }

    def load_cells(topic, form, cells, status):
        separator, kind = form.split()
        text = f"id{separator}n\n" + "".join(f'x{separator}"{cell}"\n' for cell in cells)
        return load(root, topic, text, f"csv --columns n:{kind}", status)

    for n, (form, cells) in enumerate(read.items()):
        equal(load_cells(f"read{n}", form, cells, 0), ("", [f'{{"id":"x","n":{want}}}' for want in cells.values()]))
    for n, (form, cells) in enumerate(refused.items()):
        for m, (cell, why) in enumerate(cells.items()):
            said, stored = load_cells(f"refused{n}-{m}", form, [cell], 5)
            assert why in said and not stored, (cell, said, stored)


def test_a_schema_reads_a_decimal_comma(root):
    Path(root, "t.avsc").write_text('{"type":"record","name":"T","fields":'
                                    '[{"name":"n","type":"long"},{"name":"eur","type":"double"}]}')
    spool(f"{root}/log", "produce", "t", "--input", "csv", "--value-schema", f"{root}/t.avsc",
          input=b"n;eur\n3.0;2,5\n")
    equal(spool(f"{root}/log", "consume", "t", "--value-schema", f"{root}/t.avsc"), b'{"n":3,"eur":2.5}\n')


def test_tsv_reports_another_separator(root):
    for n, (text, status) in enumerate([("a,b\nx,y\n", 0), ("a;b\nx;y\n", 0), ('"a","b"\n"x","y"\n', 5)]):
        said, stored = load(root, f"t{n}", text, "tsv", status)
        assert "use --input csv" in said and len(stored) == (status == 0), (said, stored)
    for n, text in enumerate(["a,b\tc\nx\ty\n", "a\nx,y\n"]):
        equal(load(root, f"quiet{n}", text, "tsv")[0], "")


if __name__ == "__main__":
    main(globals())
