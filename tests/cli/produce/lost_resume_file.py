#!/usr/bin/env python3
# ctest: slow
"""A job whose resume file is missing, or is a copy, does not store its input again by accident."""

import gzip
import os
import random
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell, each_backend

LOAD = "produce t in --resume state"


def test_the_own_checkpoint(root):
    run = Shell(root)
    run.append("rows.sh", "awk -v c=\"${SPOOL_CURSOR:-0}\" '$1 > c' in")
    jobs = {"file": "produce file in {}", "piped": "produce piped in --pipe cat {}",
            "whole": "produce whole in --transaction {}", "rows": "produce rows --cursor-from . {} -- sh rows.sh",
            "copy": "replay file --to-topic copy --speed max {}"}
    for served in False, True:
        if served:
            Server(run.folder / "log")
        for name, job in jobs.items():
            state = run.folder / name
            if not served:
                (run.folder / "in").write_text("1\n2\n")
                run(job.format(f"--resume {name}"))
            before = run(f"consume {name}")
            state.write_text("") if served else state.unlink()
            run(job.format(f"--resume {name}"), 4)
            assert "--skip-doubtful" in run.said and "--resend-doubtful" in run.said, run.said
            run(job.format(f"--resume {name} --skip-doubtful"))
            run(job.format(f"--resume {name}"))
            equal((name, run.said, run(f"consume {name}")), (name, "", before))
    run.append("in", "3\n")
    (run.folder / "file").unlink()
    run("produce file in --resume file --skip-doubtful")
    equal(run("consume file"), list("123"))
    (run.folder / "file").unlink()
    run("produce file in --resume file --resend-doubtful")
    equal(run("consume file"), list("123123"))


def backends(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    return each_backend(root)


def files_in(*folders):
    return sorted(path for folder in folders for path in Path(folder).glob("*"))


def test_a_file_is_the_same_if_it_begins_with_all_stored_text(root):
    """Invariant: a new job is refused exactly if its file begins with the text that the topic has."""
    rand = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    for run in backends(root):
        for n, lines in enumerate([1, 3, 20000, 20000]):
            stored = [f"line {i}\n" for i in range(lines)]
            path = run.folder / f"{n}.log"
            path.write_text("".join(stored))
            run(f"produce t{n} {path.name} --resume first{n}")
            path.write_text("".join(stored) + "more\n")
            before = files_in(run.folder, f"{root}/state/spool-undo")
            run(f"produce t{n} {path.name} --resume second{n}", 4)
            assert f"first{n}" not in run.said.split("\n", 1)[1], run.said
            equal(files_in(run.folder, f"{root}/state/spool-undo"), before)
            stored[lines - 1 if n % 2 else rand.randrange(lines)] = "changed\n"
            path.write_text("".join(stored))
            run(f"produce t{n} {path.name} --resume second{n}")
            equal((run.said, len(run(f"consume t{n}"))), ("", 2 * lines))


def test_rotations_headers_and_programs(root):
    for run in backends(root):
        run.append("app.log", "1\n")
        run("produce t 'app*' --resume first")
        (run.folder / "app.log").write_text("2\n")
        (run.folder / "app-old.gz").write_bytes(gzip.compress(b"1\n"))
        run("produce t 'app*' --resume second", 4)
        (run.folder / "app-old.gz").rename(run.folder / "app.log.1.gz")
        run("produce t app.log.1.gz --resume second", 4)
        # The rotation is proof even if the arguments name only its log.
        run("produce t app.log --resume second", 4)
        (run.folder / "first").unlink()
        run("produce t app.log --resume first", 4)
        run("produce t app.log.1.gz --jq .+10 --resume third")
        equal(run.said, "")
        (run.folder / "app.log.1.gz").write_bytes(gzip.compress(b"other\n"))
        run("produce t app.log --resume second")
        equal((run.said, run("consume t")), ("", ["1", "11", "2"]))
        # A header is no record, although another file of the job has some.
        run.append("a.csv", "id\n")
        run.append("b.csv", "id\n1\n")
        run("produce rows '*.csv' --input csv --resume table")
        for name in "table", "b.csv":
            (run.folder / name).unlink()
        run.append("a.csv", "2\n")
        run("produce rows '*.csv' --input csv --resume table")
        equal((run.said, len(run("consume rows"))), ("", 2))


def test_a_later_range_or_period_is_other_input(root):
    for run in backends(root):
        run("produce t --timestamp-from .", text="".join(f"{1577836800000 + i * 3600000}\n" for i in range(6)))
        for topic, first, overlapping, later in (
                ("range", "-o 0:3", "-o 2:6", "-o 3:6"),
                ("period", *(f"--during 2020-01-01T0{a}:00Z..2020-01-01T0{b}:00Z" for a, b in ("03", "26", "36")))):
            job = f"replay t --to-topic {topic} --resume {topic}"
            run(f"{job} {first}")
            run(f"{job}.typo {first}", 4)
            (run.folder / topic).unlink()
            run(f"{job} {overlapping}", 4)
            run(f"{job} {later}")
            equal((run.said, run(f"consume {topic}")), ("", run("consume t")))
        for target in "ab":
            run(f"replay --include t --to-topic {target} --resume {target}")


def test_the_notes_of_a_cluster(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    notes = Path(root, "state/spool-undo")
    run = Shell(root, served=True)
    run.append("in", "1\n")
    run("produce source in")
    run("replay source --to-topic copy --dead-letter bad")
    equal(files_in(notes), [])
    run(LOAD)
    equal([note.stat().st_mode & 0o777 for note in files_in(notes)], [0o600])
    (run.folder / "state").unlink()
    for option in "", "--skip-doubtful":
        run(f"{LOAD} {option}", 4)
        assert "--resend-doubtful" in run.said and "--skip-doubtful" not in run.said, run.said
    run(f"{LOAD} --resend-doubtful")
    equal(run("consume t"), ["1", "1"])
    # The notes with the lowest numbers are the oldest.
    for n in range(1000):
        (notes / f"input.{n}").touch()
        os.utime(notes / f"input.{n}", (n, n))
    (run.folder / "state").unlink()
    run("topics delete t -y")
    run(LOAD)
    equal((run.said, len(files_in(notes))), ("", 1000))
    equal([(notes / f"input.{n}").exists() for n in range(3)], [False, False, True])
    os.environ["XDG_STATE_HOME"] = f"{run.folder}/in"
    run("produce other in --resume other")
    equal((run.said, run("consume other")), ("", ["1"]))


def test_skip_doubtful_uses_a_restored_checkpoint(root):
    run = Shell(root)
    run.append("in", "1\n")
    run(LOAD)
    run("topics backup saved")
    shutil.rmtree(run.folder / "log")
    (run.folder / "state").unlink()
    run("topics restore saved")
    run.append("in", "2\n")
    run(f"{LOAD} --skip-doubtful")
    equal(run("consume t"), ["1", "2"])


def test_copies_moves_and_links(root):
    for run in each_backend(root):
        def load(path, status=0, run=run):
            run.append("in", "x\n")
            run(f"produce t in --resume '{path}'", status)
            return run.said

        os.chdir(run.folder)
        load("a b")
        shutil.copy2("a b", "copy")
        assert f"is a copy of '{run.folder}/a b'" in load("copy", 4) and "removing the original" in run.said, run.said
        os.unlink("a b")
        equal(load("copy"), "")
        # The file now has its new path, even after a run that has stored nothing.
        os.rename("copy", "moved")
        run("produce t in --resume moved")
        shutil.copy("moved", "copy")
        load("copy", 4)
        os.symlink("moved", "link")
        os.symlink(".", "folder")
        for path in "link", "moved", "folder/moved", "moved":
            equal(load(path), "")
        os.link("moved", "hard")
        equal(load("hard"), "")
        # Another job at the saved path is no original.
        os.rename("hard", "last")
        run("produce other in --resume hard")
        equal(load("last"), "")
        equal(run("consume t"), Path("in").read_text(encoding="utf-8").split())


def test_a_copy_after_a_restore(root):
    run = Shell(root)
    run.append("in", "1\n")
    run(LOAD)
    run("topics backup saved")
    run.append("in", "2\n")
    run(LOAD)
    shutil.rmtree(run.folder / "log")
    for directory, status in ("log", 4), ("drill", 0):
        run.where = ["-d", directory]
        run("topics restore saved")
        shutil.copy(run.folder / "state", run.folder / "copy")
        for _ in range(2):
            run("produce t in --resume copy", status)
    equal(run("consume t"), ["1", "2"])


if __name__ == "__main__":
    main(globals())
