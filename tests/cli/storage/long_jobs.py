#!/usr/bin/env python3
# ctest: threads
"""Jobs that follow their input neither keep trimmed segments nor reread the transaction log."""

import contextlib
import os
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, spool, wait_idle


def start(root, *argv, **more):
    Server.running.append(subprocess.Popen([SPOOL, *argv, "-q", "-d", root], **more))
    return Server.running[-1]


def holds_deleted(process, folder):
    for fd in Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if (path := os.readlink(fd)).endswith("(deleted)") and f"/{folder}/" in path:
                return True
    return False


def test_idle_writers_release_trimmed_segments(root):
    log, copy, lines = f"{root}/log", f"{root}/copy", Path(root, "lines")
    lines.write_text("1\n")
    spool(log, "produce", "in", input=b"1\n")
    jobs = {
        (log, "loaded"): start(log, "produce", "loaded", lines, "-f", "--resume", f"{root}/load.state"),
        (log, "staged"): start(log, "consume", "in", "-f", "-g", "g", "--to", "staged"),
        (log, "replayed"): start(log, "replay", "in", "-f", "--to-topic", "replayed"),
        (copy, "in"): start(log, "replay", "in", "-f", "--verbatim", "--to-dir", copy),
    }

    def await_records(wanted):
        for directory, topic in jobs:
            eventually(f"{wanted} in {topic}", lambda d=directory, t=topic: wanted == subprocess.run(
                [SPOOL, "consume", t, "-d", d], capture_output=True, check=False).stdout)

    await_records(b"1\n")
    for directory, topic in jobs:
        spool(directory, "topics", "trim", topic, "-o", "end", "-y")
    for (_, topic), job in jobs.items():
        eventually(f"the segment of {topic}", lambda j=job, t=topic: not holds_deleted(j, f"{t}-0"))
    with lines.open("a") as file:
        file.write("2\n")
    spool(log, "produce", "in", input=b"2\n")
    await_records(b"2\n")


def test_a_busy_writer_releases_its_segment_to_a_broker(root):
    job = start(root, "produce", "t", "--report", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def append():
        job.stdin.write(b"x\n")
        return job.stdout.readline()

    append()
    Server(root)
    append()
    spool(root, "topics", "trim", "t", "-o", "end", "-y")
    eventually("the segment", lambda: append() and not holds_deleted(job, "t-0"))


def test_a_follower_does_not_reread_the_transaction_log(root):
    wide = [str(n).ljust(240, "w") for n in range(8)]
    spool(root, "topics", "create", "in", "out", *wide)
    for _ in range(10):
        spool(root, "produce", "-J", "--transaction",
              input="".join(f'{{"topic":"{topic}","value":"x"}}\n' for topic in wide).encode())
    size = sum(path.stat().st_size for path in Path(root, "__transaction_state-0").glob("*.log"))
    follower = start(root, "consume", "out", "-f", stdout=subprocess.PIPE)

    def bytes_read():
        return int(Path(f"/proc/{follower.pid}/io").read_text().split()[1])

    def forward():
        """Returns what the follower has read for one transaction."""
        wait_idle(follower)
        before = bytes_read()
        spool(root, "produce", "out", "--transaction", input=b"x\n")
        equal(follower.stdout.readline(), b"x\n")
        return bytes_read() - before

    # It may read the log for its first transaction, and for any that a busy machine delays.
    reads = [forward() for _ in range(30)]
    assert sum(count >= size for count in reads) <= 2, (size, reads)


if __name__ == "__main__":
    main(globals())
