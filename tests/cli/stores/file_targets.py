#!/usr/bin/env python3
"""The names and the contents of the files of --to-file."""

import json
import os
import re
import subprocess

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend


def files(run, folder="out"):
    """The names without their stamps, and the texts, in the order of the names."""
    top = run.folder / folder
    return [(re.sub(r"\.\d{8}T\d{6}\.\d{3}Z", "", str(path.relative_to(top))),
             subprocess.run(["zstd", "-dcf", path], check=True, capture_output=True, text=True).stdout)
            for path in sorted(top.rglob("*")) if path.is_file() and ".spool-files" not in path.parts]


def test_names_and_formats(root):
    for run in each_backend(root):
        run("produce t", text='{"u":"../a","v":"=1+1"}\n{"u":"b","v":"x"}\n{"v":"no user"}\n{"u":"b","v":"y"}\n')
        run(r"consume t -g csv --csv .v --to-file 'out/\(.u)/all.csv.gz' --dead-letter bad")
        equal(files(run), [("%2E.%2Fa/all.csv.gz", "v\n'=1+1\n"), ("b/all.csv.gz", "v\nx\ny\n")])
        equal(run("consume bad"), ['{"v":"no user"}'])
        for _ in range(2):
            run("consume t -g zst --jq .v --to-file zst/v.zst")
            equal((files(run, "zst"), run.said), ([("v.zst", "=1+1\nx\nno user\ny\n")], ""))
        assert next(run.folder.glob("zst/v*")).read_bytes().startswith(b"\x28\xb5\x2f\xfd")
        assert next(run.folder.glob("out/b/*")).read_bytes().startswith(b"\x1f\x8b")


def test_endings_in_capitals_and_checksum(root):
    run = Shell(root)
    run("produce t", text="a\n")
    for name in "x.GZ", "y.Zst":
        run(f"consume t -g {name} --to-file out/{name}")
    equal(files(run), [("x.GZ", "a\n"), ("y.Zst", "a\n")])
    assert next(run.folder.glob("out/x*")).read_bytes().startswith(b"\x1f\x8b")
    packed = next(run.folder.glob("out/y*")).read_bytes()
    assert packed.startswith(b"\x28\xb5\x2f\xfd")
    damaged = subprocess.run(["zstd", "-t"], input=packed.replace(b"a\n", b"b\n"), capture_output=True, check=False)
    assert damaged.returncode != 0


def test_job_keeps_its_zone(root):
    def feed(text):
        run("produce t", text=json.dumps({"at": text}) + "\n")

    run, job = Shell(root), r"consume t -g job --timestamp-from .at --jq 1 --to-file 'out/\%F/%H'"
    os.environ["TZ"] = "Asia/Tokyo"
    feed("2026-01-31T20:00:00Z")
    equal(json.loads(*run(job + " --dry-run"))["topic"], "out/2026-02-01/05")
    assert not (run.folder / "out").exists()
    run(job)
    feed("2026-02-01T06:00:00")
    os.environ["TZ"] = "UTC"
    run(job, 4)
    assert "TZ=Asia/Tokyo" in run.said
    del os.environ["TZ"]
    run(job)
    equal((files(run), run.said), ([("2026-02-01/05", "1\n"), ("2026-02-01/06", "1\n")], ""))


def test_follower_writes_when_it_ends(root):
    run = Shell(root)
    run("produce t", text="a\nb\n")
    run("consume t -g job -f --linger 1h --timeout 1s --to-file out/all", None)
    equal(files(run), [("all", "a\nb\n")])


def test_refused_paths(root):
    run = Shell(root)
    run("produce t", text="a,b\n")
    for path in ("out/x.csv", "out/%F.csv.gz", "out/X.CSV", "~/x", "out/", "out/%q", "out/x.parquet", "out/x.XZ",
                 "s3://b/x", r"out/\(.a"):
        run(f"consume t -g job --to-file '{path}'", 2)
    equal(os.listdir(run.folder), ["log"])
    run(r"consume t -g job --to-file out/x.csv -F '%v\n'")
    equal(files(run), [("x.csv", "a,b\n")])


if __name__ == "__main__":
    main(globals())
