#!/usr/bin/env python3
# ctest: slow
"""--offsets-from skips no records that its job has never read, unless the user says so."""

from pathlib import Path

import search_path  # noqa: F401
from harness import equal
from hints import broker, main, run, stops

STORE = """--exec 'cat >>rows; echo t $SPOOL_PARTITION $((SPOOL_OFFSET + 1)) >at$SPOOL_PARTITION' \
    --offsets-from 'cat at0 at1'"""


def fill(where, first):
    for partition in 0, 1:
        start = first + 10 * partition
        run(f"seq {start} {start + first // 100} | spool produce t --partitions 2 -p {partition} {where}")


def taken():
    rows = Path("rows").read_text().split()
    Path("rows").write_text("")
    return sorted(map(int, rows))


def recreated_topic():
    with broker() as address:
        for where in "", f"-b {address}":
            job = f"spool consume t -g sink {where} {STORE}"
            run(": >at0; : >at1; : >rows")
            fill(where, 0)
            equal((run(job).err, taken()), ("", [0, 10]))

            run(f"spool topics delete t -y {where}")
            fill(where, 100)
            for _ in range(2):
                stops(job, status=4).hint("start over: delete its positions")
            run(": >at0; : >at1")
            equal((run(job).err, taken()), ("", [100, 101, 110, 111]))

            run(f"spool topics delete t -y {where}")
            fill(where, 200)
            stops(job, status=4).follow("keep them")
            equal((run(job).err, taken()), ("", [202, 212]))


def new_job():
    run("seq 3 | spool produce t")
    job = "spool consume t --exec cat --offsets-from"
    equal(run(f"{job} 'echo t 0 0' -g start").out, "1\n2\n3\n")
    equal(run(f"{job} 'echo t 0 2'").out, "3\n")
    stopped = stops(f"{job} 'echo t 0 2' -g new", status=4)
    stopped.follow("keep them")
    equal(stopped.rerun().out, "3\n")
    stopped = stops(f"{job} 'echo t 0 2' --offsets-file saved", status=4)
    run("echo t 0 2 >" + stopped.option("write the output of that command to (.*)"))
    equal(stopped.rerun().out, "3\n")


main(recreated_topic, new_job)
