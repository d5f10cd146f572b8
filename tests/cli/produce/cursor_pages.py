#!/usr/bin/env python3
# ctest: slow
"""Pages of an API: bad items, a last page that is fetched again, and a full page of one cursor value.

$SPOOL_SEED chooses how the source grows."""

import json
import os
import random
import sys

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend
from side_files import versioned

SEED = int(os.environ.get("SPOOL_SEED", "1"))
PAGES = "produce t --resume state --cursor-from .next --paged --jq '.items[] | del(.views)'"
FETCH = "-- sh -c 'cat page$SPOOL_CURSOR'"
ROWS = """awk -v c="${SPOOL_CURSOR:-0}" '$1 '$1' c && n++ < '$2' { print "{\\"c\\":" $1 ",\\"id\\":" NR "}" }' table"""


def publish(run, items, size=3):
    """Each call changes the text of every page."""
    for start in range(0, max(len(items), 1), size):
        page = {"items": [item | {"views": os.urandom(4).hex()} for item in items[start:start + size]],
                "next": start + size if items[start + size:] else None}
        (run.folder / f"page{start or ''}").write_text(json.dumps(page) + "\n")


def stored(run, topic="t"):
    return list(map(json.loads, run(f"consume {topic}")))


def test_each_item_is_stored_once(root):
    """Invariant: the topic equals the source, although items are often equal and pages change."""
    rng = random.Random(SEED)
    for run in each_backend(root):
        items = []
        for _ in range(14):
            items += [{"n": rng.randrange(2)} for _ in range(rng.choice((0, 1, 1, 2, 4)))]
            if not (run.folder / "page").exists() or rng.random() < 0.8 or stored(run) != items:
                publish(run, items)
            run(f"{PAGES} {FETCH}")
            equal((SEED, run.said, stored(run)), (SEED, "", items))


WRAPPED = """import json, os, sys
since, size = int(os.environ["SPOOL_CURSOR"] or 0), int(sys.argv[2])
rows = [row for row in json.load(open("rows")) if row["c"] > since or (row["c"] == since and sys.argv[1] == ">=")]
print(json.dumps({"tags": ["a", "b"], "data": {"items": rows[:size]}, "call": os.getpid()}))
"""


def load_wrapped(run, compares, size, path=".data.items[-1].c", status=0):
    (run.folder / "api.py").write_text(WRAPPED)
    run(f"produce t --resume state --cursor-from '{path}' --paged --jq '.data.items[].kind' "
        f"-- {sys.executable} -IS api.py '{compares}' {size}", status)


def test_each_item_of_wrapped_pages_is_stored_once(root):
    """Invariant: the topic equals the source, although pages overlap or end within a value, and results repeat."""
    rng = random.Random(SEED)
    for number, (compares, path) in enumerate(((">=", ".data.items[-1].c"), (">=", "[.data.items[].c] | max"),
                                               (">", ".data.items | last | .c"))):
        os.mkdir(f"{root}/{number}")
        run, rows = Shell(f"{root}/{number}"), []
        for turn in range(6):
            for n in range(len(rows), len(rows) + rng.randrange(7)):
                cursor = 1 + (n // 3 if compares == ">=" else 100 * turn + n // 3)
                rows.append({"c": cursor, "id": n, "kind": rng.randrange(2)})
            (run.folder / "rows").write_text(json.dumps(rows))
            load_wrapped(run, compares, 5, path)
            equal((SEED, path, stored(run)), (SEED, path, [row["kind"] for row in rows]))
            # With >, a row that comes later with a stored value would be missed.
            assert run.said == "" or (compares == ">" and "records share values" in run.said), run.said


def test_a_full_wrapped_page_of_one_value_stops(root):
    run = Shell(root)
    run.append("rows", json.dumps([{"c": min(n, 10), "kind": n} for n in range(1, 30)]))
    load_wrapped(run, ">=", 10, status=5)
    assert "all 10 records of a full page" in run.said, run.said
    load_wrapped(run, ">=", 50)
    equal(stored(run), list(range(1, 30)))


def test_the_pages_after_a_cut_one_are_fetched_again(root):
    run = Shell(root)
    run.append("api.sh", 'seq $((SPOOL_CURSOR + 1)) 9 | xargs -rn3 | sed \'s/ /,/g; s/.*/{"items":[&]}/\'')
    run("produce t --resume state --cursor-from '.items[-1]' --paged --jq '.items[]' -- sh api.sh")
    equal((run.said, stored(run)), ("", list(range(1, 10))))


def test_a_record_that_is_stored_whole_keeps_its_items(root):
    run = Shell(root)
    rows = [{"id": 1, "edits": [1, 2]}, {"id": 2, "edits": [2, 3]}]
    for row in rows:
        run(f"produce t --resume state --cursor-from '.edits[-1]' --jq . -- echo '{json.dumps(row)}'")
    equal(stored(run), rows)


def test_a_changing_page_does_not_fill_the_resume_file(root):
    run, sizes = Shell(root), []
    for _ in range(4):
        publish(run, [{"n": 1}, {"n": 2}])
        run(f"{PAGES} {FETCH}")
        notes = [line for line in (run.folder / "state").read_text().splitlines() if "ties " in line]
        sizes.append(len(notes[-1].split()))
    equal((len(set(sizes)), len(stored(run))), (1, 2))


def test_a_repeated_record_does_not_hide_an_equal_result(root):
    run = Shell(root)
    for id_ in range(3):
        run.append("page", json.dumps({"id": id_, "next": None, "items": [{"n": 1}]}) + "\n")
        run(f"{PAGES} {FETCH}")
        equal(stored(run), [{"n": 1}] * (id_ + 1))


def test_a_bad_item(root):
    for run in each_backend(root):
        items = [{"k": 1}, {}, {"k": 3}, {}]
        publish(run, items, 9)
        run(f"{PAGES} --key-from .k --on-bad skip --strict {FETCH}", 5)
        equal(stored(run), [])
        run(f"{PAGES} --key-from .k --on-bad skip --summary {FETCH}")
        counts = json.loads(run.said.splitlines()[-1])
        equal((counts["written"], counts["skipped"]), (2, 2))
        publish(run, [*items, {"k": 5}], 9)
        run(f"{PAGES} --key-from .k --on-bad skip {FETCH}")
        equal((run.said, stored(run)), ("", [{"k": 1}, {"k": 3}, {"k": 5}]))

        run("produce pages page")
        for target, job in {"a": "consume pages -g g --to a", "b": "replay pages --speed max --to-topic b"}.items():
            run(f"{job} --jq '.items[]' --key-from .k --on-bad skip")
            equal(run(rf"consume {target} -F '%k\n'"), ["1", "3", "5"])
        run("consume pages -g h --to c --jq '.items[]' --key-from .k --dead-letter dead")
        assert "4 other results wait" in run.said, run.said
        equal((run("consume c"), run("consume dead")), ([], run("consume pages")))


def test_the_items_of_a_dead_letter_do_not_count_as_stored(root):
    run = Shell(root)
    for items, wanted in ([{"k": 1}, {}], []), ([{"k": 1}, {"k": 2}], [{"k": 1}, {"k": 2}]):
        publish(run, items)
        for _ in range(2):
            run(f"{PAGES} --key-from .k --dead-letter dead {FETCH}")
        equal((stored(run), len(run("consume dead"))), (wanted, 1))


def test_a_full_page_of_one_value(root):
    for run in each_backend(root):
        run.append("rows.sh", ROWS)
        run.append("table", "".join(f"{6 if 5 < n < 35 else n}\n" for n in range(1, 41)))

        def load(topic, page, status, option="", run=run):
            run(f"produce {topic} --resume {topic} --cursor-from .c --paged {option} -- sh rows.sh {page}", status)
            return len(run(f"consume {topic}", None))

        for topic, compares, before in ("a", "'>'", 5), ("b", "'>='", 14):
            equal([load(topic, f"{compares} 10", 5) for _ in range(2)], [before] * 2)
            equal(load(topic, f"{compares} 31", 0), 40)
        equal(load("c", "'>' 10", 5), 5)
        equal(load("c", "'>' 10", 0, "--skip-doubtful"), 21)


def test_an_accepted_page_stays_accepted(root):
    run = Shell(root)
    run.append("rows.sh", ROWS)
    job = "produce t --resume state --cursor-from .c --paged {} -- sh rows.sh '>=' 100"
    run.append("table", "".join(f"{n}\n" for n in range(1, 11)))
    run(job.format(""))
    run.append("table", "10\n" * 9)
    run(job.format(""), 5)
    assert "--skip-doubtful" in run.said, run.said
    for option in "--skip-doubtful", "":
        run(job.format(option))
    equal(len(stored(run)), 19)


def save_notes(run, *notes):
    """Writes the resume file of a job that has read one record."""
    (run.folder / "state").write_text(versioned(
        "produce", 2, "source file - 0 5866493016906137600 1 -", "count 1", *(f"note {note}" for note in notes),
        "next-producer 5866493016906137601"))


def test_the_saved_results_of_a_page_still_load(root):
    """As release 0.12.0 saves the items 1 and 2 of a last page."""
    run = Shell(root)
    save_notes(run, "cursor '.next ' ' 0", "ties 7154291172958569650",
               "results 7154291172958569650 2 16926639223295321920 9919799624369521961")
    publish(run, [{"id": 1}, {"id": 2}, {"id": 3}])
    run(f"{PAGES} {FETCH}")
    equal(stored(run), [{"id": 3}])


def test_a_saved_acceptance_of_a_page_still_loads(root):
    """As release 0.12.0 saves a page of ten equal records, with and without --skip-doubtful."""
    run = Shell(root)
    run.append("page", '{"c":1}\n' * 10)
    notes = ["cursor '.c '1 '1 10", "ties" + " 8529721994000030403" * 10]
    for accepted, status in ([], 5), (["tied-page"], 0):
        save_notes(run, *notes, *accepted)
        run("produce t --resume state --cursor-from .c --paged -- cat page", status)


if __name__ == "__main__":
    main(globals())
