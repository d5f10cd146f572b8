#!/usr/bin/env python3
"""The hints of a load that cannot move a file, see its writers, or find a record's partition."""

import os
import time
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, broker, main, run, stops, values


def folder_would_be_loaded():
    run("mkdir -p in/new; seq 2 >in/new/a")
    load = "spool produce t 'in/*/*' --resume job --settle 0s --after"
    stops(f"{load} move=in/done", status=2).hint("a folder that the arguments do not match")
    run(f"{load} move=done").rerun()
    assert values("t") == Path("done/a").read_text().split() == ["1", "2"]


def copy_would_be_loaded():
    run("mkdir in; seq 2 >in/a.log; gzip -k in/a.log")
    stayed = run("spool produce t 'in/*' --resume job --settle 0s --after delete")
    stayed.hint("remove the copy")
    Path("in/a.log.gz").unlink()
    stayed.rerun()
    assert values("t") == ["1", "2"] and not Path("in/a.log").exists()


def unseen_writers():
    """Only a file's owner, or a process with CAP_LEASE, can see its writers."""
    without_leases = "setpriv --bounding-set -lease"
    if os.getuid() != 0 or Run(f"seq 2 >in && chown 65534 in && {without_leases} true").status != 0:
        print("unseen_writers is skipped: it needs root and setpriv")
        return
    stopped = stops(f"{without_leases} spool produce t in --resume job --transaction")
    time.sleep(0.02)  # the file must be older than --settle
    stopped.rerun(stopped.option("--settle DUR").replace("DUR", "10ms"))
    assert values("t") == ["1", "2"]


def missing_partition():
    Path("in").write_text("".join(f'{{"partition":{p},"value":"{p}"}}\n' for p in (0, 2)))
    with broker() as address:
        for place in ("", f"-b {address}"):
            run(f"spool topics create grown hashed {place}")
            stopped = stops(f"spool produce grown in -J {place} --transaction")
            stopped.follow("add partitions")
            stopped.rerun()
            assert sorted(values("grown", rf"{place} -F '%p %v\n'")) == ["0 0", "2 2"]
            stopped = stops(f"spool produce hashed in -J {place} --transaction")
            stopped.rerun(stopped.option("--partitioner") + " murmur2")
            assert values("hashed", place) == ["0", "2"]


main(folder_would_be_loaded, copy_would_be_loaded, unseen_writers, missing_partition)
