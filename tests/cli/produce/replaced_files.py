#!/usr/bin/env python3
# ctest: slow
"""Files that are replaced under their name: an export that changes back, a corrected rotation, an empty file.

$SPOOL_SEED chooses the exports."""

import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))


def replace(file, text):
    """As `sed -i` does it, so the file gets a new inode."""
    temporary = file.with_name("temporary")
    temporary.write_text(text)
    temporary.rename(file)


def test_the_latest_export_wins(root):
    """Invariant: each row of today's export is the last of its key, although few exports are possible."""
    rng = random.Random(SEED)
    for run in each_backend(root):
        for n, option in enumerate(("", "--complete")):
            file = run.folder / f"customers{n}.csv"
            for day in range(16):
                rows = {str(key): rng.choice(("eu", "us")) for key in range(rng.randrange(3))}
                text = "id,region\n" + "".join(f"{key},{region}\n" for key, region in rows.items())
                rng.choice((replace, type(file).write_text))(file, text)
                run(f"produce t{n} {file.name} --input csv --key-from .id --resume state{n} {option}")
                table = {row["id"]: row["region"] for row in map(json.loads, run(f"consume t{n}", None))}
                equal((SEED, day, table | rows), (SEED, day, table))


def test_a_bad_record_is_corrected_after_its_rotation(root):
    run = Shell(root)
    job = "produce t app.log --resume state --key-from .id"
    run.append("app.log", '{"id":1}\njunk\n{"id":2}\n')
    run(job, 5)
    (run.folder / "app.log").rename(run.folder / "app.log.1")
    run.append("app.log", '{"id":3}\n')
    run(job, 5)
    replace(run.folder / "app.log.1", '{"id":1}\n{"id":2}\n')
    run(job)
    equal(run("consume t --jq .id"), ["1", "2", "3"])


def test_a_state_from_before_an_empty_file_was_replaced_stores_nothing_twice(root):
    run = Shell(root)
    job = "produce t app.log --resume state"
    state = run.folder / "state"
    run.append("app.log", "")
    run(job)
    earlier = state.read_text()
    replace(run.folder / "app.log", "1\n2\n")
    run(job)
    state.write_text(earlier)
    run.append("app.log", "3\n")
    run(job)
    equal(run("consume t"), ["1", "2", "3"])
    state.write_text(earlier)
    replace(run.folder / "app.log", "other\n")
    run(job, 4)
    run(f"{job} --resend-doubtful")
    equal(run("consume t"), ["1", "2", "3", "other"])


if __name__ == "__main__":
    main(globals())
