#!/usr/bin/env python3
"""consume -g makes no system call for each record while the reader of its pipe is behind."""

import os
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main, spool

RECORDS = 100_000


def test_a_flush_is_retried_by_bytes(root):
    text = b"".join(b"line %0100d\n" % n for n in range(RECORDS))
    Path(root, "input").write_bytes(text)
    log = f"{root}/log"
    spool(log, "produce", "t", f"{root}/input")
    with subprocess.Popen([SPOOL, "-d", log, "consume", "t", "-g", "g"], stdout=subprocess.PIPE, bufsize=0) as child:
        printed = bytearray()
        while piece := child.stdout.read(1 << 16):
            printed += piece
            time.sleep(0.002)  # The reader under test is slow.
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        reads = int(Path(f"/proc/{child.pid}/io").read_text().split("syscr:")[1].split()[0])
    equal(child.returncode, 0)
    assert printed == text, "the output differs"
    equal(spool(log, "groups", "export", "g"), b"t,0,%d\n" % RECORDS)
    assert reads < RECORDS / 20, f"{reads} read calls for {RECORDS} records"


if __name__ == "__main__":
    main(globals())
