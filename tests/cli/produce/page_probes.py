#!/usr/bin/env python3
# ctest: slow seeded
"""--paged measures a page of one cursor value by a run with an empty cursor."""

import json
import os
import random

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
ROWS = r"""echo "$SPOOL_CURSOR" >>calls
[ -n "$SPOOL_CURSOR" ] || [ ! -e needs-cursor ] || exit 1
awk -v c="${SPOOL_CURSOR:-0}" '$1 '$1' c && n++ < '$2' { print "{\"c\":" $1 ",\"id\":" NR "}" }' table |
  if [ -n "$3" ]; then paste -sd, | sed 's/.*/{"items":[&]}/'; else cat; fi
"""


class Job:
    def __init__(self, run, compares, size, wrapped=False, name="t"):
        self.run, self.name = run, name
        (run.folder / "rows.sh").write_text(ROWS)
        (run.folder / "table").write_text("")
        cursor = "'.items[-1].c' --jq '.items[]'" if wrapped else ".c"
        self.line = (f"produce {name} --resume {name}.state --paged --cursor-from {cursor} {{}} "
                     f"-- sh rows.sh '{compares}' {size} {'wrapped' * wrapped}")

    def load(self, values, status=0, options=""):
        """Adds rows with these values, and returns how often the job has run the command without a cursor."""
        self.run.append("table", "".join(f"{value}\n" for value in values))
        (self.run.folder / "calls").write_text("")
        self.run(self.line.format(options), status)
        self.said = self.run.said
        return (self.run.folder / "calls").read_text().splitlines().count("")

    def stored(self):
        return list(map(int, self.run(f"consume {self.name} --jq .id")))


def test_a_bulk_update_beyond_the_first_full_page(root):
    for run in each_backend(root):
        for name, wrapped in ("plain", False), ("wrapped", True):
            job = Job(run, ">", 20, wrapped, name)
            job.load(range(1, 4))
            for values in [50] * 30 + [60], []:
                equal(job.load(values, 5), 1)
                assert "all 20 records of a full page" in job.said, job.said
                equal(job.stored(), [1, 2, 3])
            job.load([], 0, "--skip-doubtful")
            equal(job.stored(), [*range(1, 24), 34])


def test_a_small_accepted_page_does_not_stall_in_silence(root):
    job = Job(Shell(root), ">=", 4)
    job.load([1, 2] + [3] * 9, 5)
    job.load([], 0, "--skip-doubtful")
    job.load([])
    assert "cannot get past it" in job.said, job.said


def test_a_longer_probe_is_silent_and_stores_nothing(root):
    run = Shell(root)
    for number, options in enumerate(("", "--stream")):
        job = Job(run, ">", 100, name=f"t{number}")
        job.load(range(1, 6))
        equal((job.load([7] * 4, 0, options), job.said), (0, ""))
        equal((job.load([8] * 12, 0, options), job.stored()), (1, list(range(1, 22))))
        assert "page" not in job.said, job.said


def test_a_probe_without_proof_warns_from_ten_records(root):
    run = Shell(root)
    for count in 9, 10:
        job = Job(run, ">=", 100, name=f"t{count}")
        for values in [5] * count, []:
            equal(job.load(values), 1)
            equal(job.said.count("warning: "), int(count == 10))
    job = Job(run, ">", 100)
    job.load([1, 2])
    run.append("needs-cursor", "")
    job.load([3] * 10)
    assert "if that is a full page" in job.said, job.said
    equal(len(job.stored()), 12)


def test_page_tokens_are_not_probed(root):
    run = Shell(root)
    run.append("api.sh", 'echo "$SPOOL_CURSOR" >>calls; cat "page$SPOOL_CURSOR"')
    job = "produce t --resume state --paged --cursor-from .next --jq '.items[]' -- sh api.sh"
    for number in range(3):
        token = f"t{number}"
        page = run.folder / f"page{f't{number - 1}' if number else ''}"
        page.write_text(json.dumps({"items": [number] * 12, "next": token}))
        (run.folder / f"page{token}").write_text(json.dumps({"items": [], "next": token}))
        run(job)
        equal(run.said, "")
    equal((len(run("consume t")), (run.folder / "calls").read_text().splitlines().count("")), (36, 1))

    os.remove(run.folder / "calls")
    for name, token in ("page", "a"), ("pagea", "b"), ("pageb", None):
        (run.folder / name).write_text("".join(json.dumps({"n": n, "next": token}) + "\n" for n in range(12)))
    run("produce each --resume each --paged --cursor-from .next -- sh api.sh")
    equal((len(run("consume each")), (run.folder / "calls").read_text()), (36, "\na\nb\n"))


def test_a_silent_load_has_every_row(root):
    """Invariant: if the table begins with several values, a load gets every row, or stops at a full page."""
    rng = random.Random(SEED)
    run = Shell(root)
    for trial in range(12):
        size = rng.choice((3, 5, 12))
        job = Job(run, rng.choice((">", ">=")), size, rng.random() < 0.3, f"t{trial}")
        values, added = [], [1, 2]
        for _ in range(4):
            job.load(added, None)
            values += added
            if "records of a full page" in job.said:
                assert max(map(values.count, values)) >= size, (SEED, job.line, values)
                break
            equal((SEED, job.line, values, job.stored()), (SEED, job.line, values, list(range(1, len(values) + 1))))
            added = [values[-1] + 1] * rng.randint(1, size + 3)


if __name__ == "__main__":
    main(globals())
