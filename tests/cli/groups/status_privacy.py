#!/usr/bin/env python3
"""A report in spool-status has a bad record's position and the kind of error, but none of its text."""

import json

import search_path  # noqa: F401
from harness import equal, main
from shell import each_backend

SECRET = "it's line 4111"
NUMBER = "--jq 'error(.card)'"
JOBS = {
    f"consume t -g a --to out {NUMBER}": "t-0 offset 0: --jq: bad record",
    f"consume t -g b --to out-b {NUMBER} --dead-letter dead --max-failures 1": "t-0 offset 0: --jq: processing failed",
    "consume t -g c --to out --exec cat --timestamp-from .card": "bad record",
    "consume t -g d --to out-d --stream --exec cat --timestamp-from .card": "t-0 offset 0: bad record",
    "consume t -g e --to out-e --pipe cat --timestamp-from .card": "bad record",
    f"replay t --speed max --to-topic out {NUMBER}": "t-0 offset 0: --jq: bad record",
    "produce out in.csv --input csv --columns card:int": "'in.csv' line 2: bad record",
    "produce out --resume state --cursor-from .card -- cat in.json": "line 2: --cursor-from: bad record",
}


def test_no_report_quotes_a_record(root):
    for run in each_backend(root):
        run("produce t", text=json.dumps({"card": SECRET}) + "\n")
        run.append("in.csv", f"card\n{SECRET}\n")
        run.append("in.json", "".join(json.dumps({"card": card}) + "\n" for card in (41110, 4111)))
        for n, job in enumerate(JOBS):
            command, rest = job.split(" ", 1)
            run(f"{command} --name {n} {rest}", None)
            assert "4111" in run.said, (job, run.said)
        reports = [line.split(" ", 1) for line in run("consume spool-status -K ' '")]
        errors = {int(name): json.loads(report)["error"] for name, report in reports}
        equal([report for _, report in reports if "line 4111" in report or "'4111" in report], [])
        for n, wanted in enumerate(JOBS.values()):
            assert errors[n].endswith(wanted), (n, errors[n])


if __name__ == "__main__":
    main(globals())
