#!/usr/bin/env python3
"""The recipe "Restoring a cluster" of spool-backup(7), and the hints that lead to it."""

from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, stops, values

SINK = ("spool consume t -g sink --batch 100 --commit each --offsets-from 'cat positions' "
        "--exec 'cat >>rows; echo t 0 $((SPOOL_LAST_OFFSET + 1)) >positions'")


def restore(address, source="copy"):
    return run(f"spool replay t -d {source} --speed max --to-bootstrap-server {address} --resume {source}.state "
               f'--groups "$(spool groups list -d {source} -t t | paste -sd,)"')


def recipe():
    numbers = [str(n) for n in range(1, 41)]
    with broker("-c", "log.retention.hours=168") as address:
        cluster = f"-b {address}"
        load = f"spool produce t lines --resume job {cluster}"
        run(f"spool topics create t {cluster} && spool topics alter t --delete-config retention.ms -y {cluster}")
        for first in 1, 11, 21:
            run(f"seq {first} {first + 9} >>lines && {load}")
        run(f"spool consume t -g half -c 15 {cluster} && touch positions && {SINK} {cluster} && cp job job.saved")
        backup = run(f"spool replay t {cluster} --verbatim --groups half,sink --to-dir copy")
        assert "retention.ms=-1" in backup.err, backup
        records = values("t", f"{cluster} --format '%p %T %s\\n'")
        run(f"seq 31 40 >>lines && {load} && spool topics delete t -y {cluster}")

        stops(f"spool topics restore copy {cluster}", status=2).hint("Restoring a cluster")
        restored = restore(address)
        restored.hint("--offsets-from")
        assert not restored.rerun().err
        assert values("t", f"{cluster} --format '%p %T %s\\n'") == records
        assert "retention.ms=-1" in run(f"spool topics describe t {cluster}").out

        run(f"cp job.saved job && {load} --skip-doubtful && : >positions && {SINK} {cluster}")
        assert values("t", cluster) == Path("rows").read_text().split() == numbers
        assert values("t", f"-g half {cluster}") == numbers[15:]
        stops(backup.line, status=4).hint("new directory")
        run(backup.line.replace("copy", "copy2"))
        assert values("t", "-d copy2") == numbers


def same_offsets():
    run("seq 9 | spool produce t && spool consume t -g g -c 4 && spool topics backup copy")
    with broker() as address:
        assert not restore(address).err


def migration():
    """Its offsets change too, but its source is no backup."""
    run("seq 9 | spool produce t && spool consume t -g g -c 4 && spool topics trim t -o 2 -y")
    with broker() as address:
        assert not restore(address, "log").err


main(recipe, same_offsets, migration)
