#!/usr/bin/env python3
"""Dumps without a header, Parquet, the archives of Java's loggers, and what a sink is told."""

import gzip
import shutil

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell


def test_dumps(root):
    run = Shell(root)
    run("produce t --input tsv-escaped", 5, "1\tAna\n2\tBob\n")
    assert "--no-header --columns" in run.said.splitlines()[1], run.said
    run.append("table", "PAR1\x15\x04\n")
    run("produce t table --resume state", 5)
    assert "Parquet" in run.said, run.said


def test_java_archives(root):
    """The job runs after every step of a rotation, after none, or after one of them."""
    run = Shell(root)
    styles = ("app-{}.log", "app-{}.log.gz"), ("old/app-2026-03-0{}.0.log1234.tmp", "old/app-2026-03-0{}.0.log.gz")
    for n, (temporary, archive) in enumerate(styles):
        (folder := run.folder / str(n)).joinpath("old").mkdir(parents=True)
        log, lines = folder / "app.log", []
        job = f"produce t{n} {n}/app.log '{n}/app-*.gz' '{n}/old/app*' --resume {n}.state"
        for turn, looks in enumerate((range(4), (), (0,), (1,), (2,), (3,)), 1):
            for is_seen in True, False:
                lines += [f"order {len(lines) + i}" for i in range(500)]
                run.append(log, "\n".join(lines[-500:]) + "\n")
                if is_seen:
                    run(job)
            packed = gzip.compress(log.read_bytes())
            moved = log.rename(folder / temporary.format(turn))
            for step in range(4):
                if step == 1:
                    log.touch()
                if step > 1:
                    (folder / archive.format(turn)).write_bytes(packed[:len(packed) // (4 - step)])
                if step in looks and step > 0:
                    run(job)
            moved.unlink()
        run(job)
        assert run(f"consume t{n}") == lines, archive


def test_sinks(root):
    run = Shell(root)
    run("produce t", text='{"a":"=1"}\n{"a":"@b"}\n')
    equal((run("consume t --csv .a --pipe cat")[1:], run.said.count("--no-formula-guard")), (["'=1", "'@b"], 1))
    job = "consume t -g g --batch 9 --commit each --strict --offsets-from 'cat position' --exec"
    run.append("position", "")
    run(f"{job} true", 5)
    equal((len(run(f"{job} 'cat /dev/stdin'")), run.said), (2, ""))
    run("topics backup saved")
    run.append("position", "t 0 3\n")
    shutil.rmtree(run.folder / "log")
    run("topics restore saved")
    run("produce t", text="new\nnewer\n")
    run(f"{job} cat", 1)
    assert "restored up to 2" in run.said, run.said


if __name__ == "__main__":
    main(globals())
