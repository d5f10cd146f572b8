#!/usr/bin/env python3
# ctest: slow
"""--cursor-from. Invariant: whatever is killed or fails, the topic ends with each row of the source once.

$SPOOL_SEED chooses the rows and the moments of the kills."""

import json
import os
import random
import shutil
import signal
import time

import search_path  # noqa: F401
from harness import PATIENCE, Server, equal, eventually, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
JOB = "produce t --resume state --cursor-from .c"
# The table has a cursor and an id on each line. Every seventh call fails in the middle of its output.
SOURCE = """awk -v c="${SPOOL_CURSOR:--1}" -v run="${2:+$$}" '$1 '$1' c && n++ < 9 {
  printf "{\\"c\\":%d,\\"id\\":%d,\\"run\\":\\"%s\\"}\\n", $1, $2, run }' table
echo >>calls
[ -e healthy ] || [ $(($(wc -l <calls) % 7)) != 0 ] || { printf '{"c":9'; exit 1; }
"""


def check_kills(root, ties, more):
    for run in each_backend(root):
        rng, rows, calls = random.Random(SEED), [], run.folder / "calls"
        run.append("source.sh", SOURCE)
        line = f"{JOB} --key-from .id --partitions 4 --paged {more} -- sh source.sh " + ("'>='" if ties else "'>' x")
        for _ in range(12):
            more_rows = rng.randrange(40)
            # A new row may come before the known ones of its value.
            rows += [(n // (5 if ties else 1), rng.random(), n) for n in range(len(rows), len(rows) + more_rows)]
            (run.folder / "table").write_text("".join(f"{c} {n}\n" for c, _, n in sorted(rows)))
            run.append("calls", "")
            wanted = calls.stat().st_size + rng.randint(1, 4)
            run.start(line, "said")
            child = Server.running[-1]
            eventually("calls", lambda c=child, f=calls, n=wanted: c.poll() is not None or f.stat().st_size >= n)
            time.sleep(rng.random() / 100)  # only moves the kill
            child.send_signal(rng.choice((signal.SIGKILL, signal.SIGKILL, signal.SIGTERM)))
            child.wait(PATIENCE)
        run.append("healthy", "")
        run(line)
        equal((SEED, sorted(map(int, run("consume t --jq .id")))), (SEED, list(range(len(rows)))))


def test_unique_cursors_with_changing_output(root):
    check_kills(root, False, "")


def test_ties_with_stable_text(root):
    check_kills(root, True, "")


def test_ties_in_a_stream(root):
    check_kills(root, True, "--stream --linger 0")


def test_jq_and_retries(root):
    check_kills(root, True, "--jq 'del(.c) | .at = now' --retries 2 --retry-delay 1ms")


def test_jq_and_retries_in_a_stream(root):
    check_kills(root, True, "--jq 'del(.c)' --retry-on 1 --retry-delay 1ms --stream --linger 0")


def feed(run, values, status=0, job=JOB):
    """Returns the cursor that the command has seen."""
    text = values if isinstance(values, str) else "".join(
        json.dumps(v if isinstance(v, dict) else {"c": v}) + "\n" for v in values)
    run(f"""{job} -- sh -c 'printf %s "$SPOOL_CURSOR" >seen; cat'""", status, text)
    return (run.folder / "seen").read_text()


def test_pages_end_among_ties(root):
    """Invariant: if a page is larger than any group of ties, every row is stored once, in order and in silence."""
    rng = random.Random(SEED)
    forms = {"": '{"c":%d,"id":%d}\n', "--input json": '{"c":%d,\n"id":%d}', "--input csv": "%d,%d\n"}
    for run in each_backend(root):
        for n, (form, row) in enumerate(forms.items()):
            values = [value for value in range(12) for _ in range(rng.randint(1, 3))]
            (run.folder / "table").write_text("".join(f"{c} {i}\n" for i, c in enumerate(values)))
            (run.folder / "rows.sh").write_text(
                ("echo c,id\n" if "csv" in form else "")
                + f"""awk -v c="${{SPOOL_CURSOR:--1}}" -v row='{row.encode("unicode_escape").decode()}' """
                + """'$1 '$1' c && n++ < '$2' { printf row, $1, $2 }' table""")
            for m, (more, page) in enumerate((("", "'>' 4"), ("", "'>=' 7"), ("--stream --linger 0", "'>' 5"))):
                run(f"produce t{n}{m} --resume s{n}{m} --cursor-from .c --paged {form} {more} -- sh rows.sh {page}")
                said = run.said
                equal((SEED, form, page, said, list(map(int, run(f"consume t{n}{m} --jq .id")))),
                      (SEED, form, page, "", list(range(len(values)))))


def test_where_a_page_is_cut(root):
    run = Shell(root)
    row, bad, large = '{"id":0}', "noise", json.dumps({"c": 1, "pad": "x" * 200_000})
    for n, (page, status, stored, dead) in enumerate((
            ([1, 1, 2, 2, 3, 3], 1, 4, 0), ([1, 1, row], 1, 3, 0),
            # Records without a value belong to the value before them, unless the page begins with one.
            ([1, row, 2, row], 1, 2, 0), ([row, 1, row, 2], 1, 2, 0),
            ([1, bad, 2, bad], 1, 1, 1), ([1, large, 2], 1, 1, 1), ([1, 3, 2], 5, 0, 0))):
        text = "".join((line if isinstance(line, str) else f'{{"c":{line}}}') + "\n" for line in page)
        run(f"""produce t{n} --resume {n} --cursor-from .c --paged --dead-letter dead{n} --max-record-bytes 100 """
            """-- sh -c 'test -z "$SPOOL_CURSOR" && cat'""", status, text)
        equal((n, len(run(f"consume t{n}")), len(run(f"consume dead{n} -J"))), (n, stored, dead))


def test_more_ties_than_a_page_holds(root):
    run = Shell(root)
    run.append("table", "1 1\n1 2\n1 3\n2 4\n")
    run.append("rows.sh", """awk -v c="${SPOOL_CURSOR:-0}" '$1 > c && n++ < 2 { print "{\\"c\\":" $1 "}" }' table""")
    run(f"{JOB} --paged -- sh rows.sh")
    assert "may skip" in run.said, run.said


def test_order(root):
    run = Shell(root)
    for n, (first, second, status) in enumerate((
            ([9], [10], 0), ([10], [9], 5), (["10"], ["9"], 0), ([10**30 + 1], [10**30], 5), ([-2], [-1.5, 0], 0),
            (["2026-03-01T10:00:00+02:00"], ["2026-03-01T09:00:00Z"], 0), (["2026-03-02"], ["2026-03-01"], 5),
            (["2026-03-01 10:00:00.00012"], ["2026-03-01 10:00:00.000119"], 5), (["a", "b"], ["a"], 5),
            (["a", "b"], ["c", "b"], 5), ([{"id": 1}, "a"], [{"id": 1}, "a"], 5), (["a"], [{"id": 1}], 5),
            (["a"], [{"id": 1}, None, ""], 0), (["a"], ["\0"], 5))):
        job = f"produce t{n} --resume {n} --cursor-from .c"
        equal((feed(run, first, 0, job), feed(run, second, status, job)), ("", str(first[-1])))
        equal(len(run(f"consume t{n}")), len(first) + (0 if status else len(second)))
    feed(run, "c\n10\n9\n", 5, f"{JOB} --input csv")


def test_bad_records_come_once(root):
    for run in each_backend(root):
        feed(run, '{"c":1}\nnoise\n', 5)
        for _ in range(2):
            feed(run, "c,n\n1,a\n1,b,surplus\n", job=f"{JOB} --input csv --dead-letter dead")
        equal((len(run("consume t")), run("consume dead")), (1, ["1,b,surplus"]))
        run("produce t --resume state --set-cursor 0")
        equal(feed(run, []), "0")


def test_a_run_with_jq_is_one_transaction(root):
    rows = [{"c": n, "n": "1"} for n in range(30_000)] + [{"c": 30_000, "n": "x"}]
    job = f"{JOB} --jq '.n | tonumber' --summary"
    for run in each_backend(root):
        for more, status, counts in (("", 5, (0, 0)), ("--dead-letter dead --max-failures 1", 1, (0, 0)),
                                     ("--dead-letter dead --max-failures 2", 0, (30_000, 1))):
            equal(feed(run, rows, status, f"{job} {more}"), "")
            summary = json.loads(run.said.splitlines()[-1])
            equal((summary["read"], summary["written"], len(run("consume t"))), (sum(counts), counts[0], counts[0]))
        feed(run, [rows[-1], {"c": 30_001, "n": "y"}], job=f"{job} --on-bad skip")
        equal((feed(run, []), run("consume dead --jq .n")), ("30001", ["x"]))


def test_a_mistyped_jq_is_reported(root):
    run = Shell(root)
    feed(run, [{"c": 2, "status": 1}] * 2000, job=f"{JOB} --jq 'select(.stauts == 1)'")
    assert "--set-cursor" in run.said, run.said
    equal(feed(run, []), "2")


def test_limits_of_the_command(root):
    run = Shell(root)
    run.append("hangs.sh", """echo '{"c":'$SPOOL_ATTEMPT$SPOOL_CURSOR'}'
[ $SPOOL_ATTEMPT = 2 ] || { printf '{"c":9'; exec sleep 99; }""")
    for name, more, stored in ("whole", "", ["2"]), ("stream", "--stream", ["1", "21"]):
        run(f"produce {name} --resume {name} --cursor-from .c --exec-timeout 1s --retries 1 --retry-delay 0 {more} "
            "-- sh hangs.sh")
        equal(run(f"consume {name} --jq .c"), stored)
        run(f"{JOB} --max-record-bytes 100 {more} -- sh -c 'head -c 9000000 /dev/zero | tr -c x x; sleep 99'", 5)
    run(f"{JOB} --retries 2 --retry-delay 0 -- false", 1)
    assert "attempt 3 of 3" in run.said, run.said


def test_empty_pages_pause(root):
    began = time.monotonic()
    Shell(root)("produce t --resume state --cursor-from . --paged --jq empty "
                "-- sh -c 'echo $((SPOOL_CURSOR + (SPOOL_CURSOR < 7)))'")
    assert time.monotonic() - began > 0.6


def test_suspect_cursors_are_reported(root):
    run = Shell(root)
    for n, (values, said) in enumerate((
            (["2.5", "1.5"], "fell"), (["9", "10"], ""), (["92", "17", "a3"], ""),
            (["2020-01-02 10:00:00+00/1", "2020-01-02 09:00:00.5+00/2"], "fell"),
            (["2020-10-25 02:50:00+02/9", "2020-10-25 02:10:00+01/8", "2020-10-25 02:10:00+01/7"], ""),
            (["2999-01-01"], "future"), (["2999-01-01T00:00:00Z_1"], "future"))):
        feed(run, values, job=f"produce t --resume {n} --cursor-from .c")
        assert said in run.said and bool(said) == bool(run.said), (values, run.said)


def test_the_cursor_is_shown(root):
    run = Shell(root)
    for creates in True, False:
        run("produce t --resume state --set-cursor 41")
        equal("created topic" in run.said, creates)
    feed(run, [42], job=f"{JOB} -v")
    assert "'41'" in run.said and "'42'" in run.said, run.said


def test_oversized_row_ends_a_page(root):
    run, job = Shell(root), f"{JOB} --input json --max-record-bytes 100"
    for n, size in (1, 200), (4, 1_400_000):
        rows = [{"c": n}, {"c": n + 1, "pad": "x" * size}, {"c": n + 2}]
        for page in rows[:2], rows[1:2], rows[1:]:
            feed(run, json.dumps(page).replace("}, ", "},\n") + "\n", job=f"{job} --dead-letter dead")
    equal((run("consume t --jq .c"), len(run("consume dead -J"))), (list("1346"), 2))
    feed(run, rows[1:2], job=f"{job} --on-bad skip")
    assert "the cursor stays at '6'" in run.said, run.said


def test_ties_are_reported(root):
    run = Shell(root)
    for values, said in (([1, 2, 2], ""), ([2, 2, 3], ""), ([4], "may skip"), ([5], ""), ([5, *[6] * 11], ""),
                         ([6] * 12, ""), ([6] * 12, "cannot get past")):
        feed(run, values)
        assert said in run.said and bool(said) == bool(run.said), (values, run.said)
    for values, status in ([7] * 100_000, 0), ([7] * 100_001, 0), ([7, 8], 5), ([8], 0):
        feed(run, values, status)
    equal(len(run("consume t --where '.c == 7'")), 100_001)


def test_the_file_belongs_to_one_job(root):
    run = Shell(root)
    feed(run, ["a b\\é"])
    assert "\nnote cursor '.c 'a\\x20b\\x5c\\xc3\\xa9 'a\\x20b\\x5c\\xc3\\xa9 0\n" in (run.folder / "state").read_text()
    run("produce t --resume state --cursor-from .id -- true", 4)
    run("produce t seen --resume state", 4)
    run("produce t seen --resume files")
    run("produce t --resume files --set-cursor 1", 4)
    for rest in "seen", "", "-c 1 -- true", "--joblog j -- true", "--pipe cat -- true", "--set-cursor 1 -- true":
        run(f"{JOB} {rest}", 2)
    run("produce t --resume state --set-cursor 007")
    equal(feed(run, [{"id": 8}], job="produce t --resume state --cursor-from .id"), "007")


def test_a_restore_takes_the_cursor_back(root):
    run = Shell(root)
    feed(run, [1])
    run("topics backup saved")
    feed(run, [2])
    shutil.rmtree(run.folder / "log")
    run("topics restore saved")
    equal((feed(run, [2, 3]), run("consume t --jq .c")), ("1", ["1", "2", "3"]))


def test_the_output_is_converted(root):
    run = Shell(root)
    job = JOB + r""" --encoding WINDOWS-1252 -- printf '{"c":%d,"name":"Zo%b"}\n' """
    run(job + r"1 '\0353'")
    equal(run.said, "")
    run(job + r"2 '\0201'", 5)
    equal(run("consume t --jq .name"), ["Zo\u00eb"])


def test_endless_command(root):
    run = Shell(root)
    run("topics create t")
    run.start(f"""{JOB} --stream -f -- sh -c 'echo "{{\\"c\\":1$SPOOL_CURSOR}}"; [ $SPOOL_CURSOR ] && sleep 99'""",
              "said")
    eventually("the second run's row", lambda: run("consume t --jq .c") == ["1", "11"])
    assert "trying again" in (run.folder / "said").read_text()


if __name__ == "__main__":
    main(globals())
