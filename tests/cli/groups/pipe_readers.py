#!/usr/bin/env python3
# ctest: slow threads
"""A plain pipe commits only what its reader has come back after."""

import os
import random
import shutil
import subprocess
import time

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main, spool

SEED = int(os.environ.get("SPOOL_SEED", "1"))


def start(root, *options):
    job = subprocess.Popen([SPOOL, "consume", "-d", root, *options], stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE, bufsize=0)
    Server.running.append(job)
    return job


def leave(job):
    job.stdout.close()
    job.stdout = None
    return job.wait()


def committed(root, group):
    done = subprocess.run([SPOOL, "groups", "export", "-d", root, group], capture_output=True, check=False)
    return sum(int(line.rsplit(b",", 1)[1]) for line in done.stdout.split())


def handle(job, records, read_size):
    """Reads as a buffered reader does, until it has that many whole lines."""
    while records > 0:
        text = job.stdout.read(read_size)
        assert text, "the output ends early"
        records -= text.count(b"\n")


def test_a_reader_that_leaves_loses_nothing(root):
    rand = random.Random(SEED)
    sizes = {"few": (5, 3), "page": (300, 10), "many": (20000, 30), "wide": (6, 100_000)}
    for topic, (count, width) in sizes.items():
        spool(root, "produce", topic, "--partitions", "2", "--partitioner", "rr", input=(b"x" * width + b"\n") * count)
    for n in range(32):
        topic, (count, _) = rand.choice(list(sizes.items()))
        handled = rand.choice([1, rand.randrange(1, count), count - 1, count])
        options = rand.choice([[], [], ["-c", str(count)], ["-F", "%o %v\\n"], ["-u"]])
        job = start(root, topic, "-g", f"g{n}", *options)
        time.sleep(rand.choice([0, 0.1]))  # so that spool has sometimes written all that it may
        handle(job, handled, rand.choice([512, 8192, 1 << 20]))
        case = SEED, n, topic, handled, leave(job), committed(root, f"g{n}")
        assert case[-1] <= handled, case
        assert (case[-2:] == (0, count)) == (handled == count), case


def test_a_reader_that_leaves_with_the_last_record_commits_all(root):
    """On one core, the reader often takes the last record before spool's write has returned."""
    spool(root, "produce", "t", input=b"x\n" * 3000)
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(cores)})
    try:
        for n in range(40):
            job = start(root, "t", "-g", f"g{n}", "-u")
            handle(job, 3000, 512)
            equal((n, leave(job), committed(root, f"g{n}")), (n, 0, 3000))
    finally:
        os.sched_setaffinity(0, cores)


def test_the_last_record_counts_under_follow_once_the_reader_stays(root):
    spool(root, "produce", "t", input=b"1\n2\n3\n")
    job = start(root, "t", "-g", "dies", "-f")
    handle(job, 3, 8192)
    leave(job)
    equal(committed(root, "dies"), 2)
    job = start(root, "t", "-g", "stays", "-f")
    handle(job, 3, 8192)
    eventually("the commit", lambda: committed(root, "stays") == 3)


def test_a_reader_that_begins_late_does_not_get_the_last_record_with_the_first(root):
    spool(root, "produce", "t", input=b"1\n2\n3\n")
    job = start(root, "t", "-g", "g", "-f")
    time.sleep(6)  # longer than spool waits at the end of a run
    equal(job.stdout.read(8192), b"1\n2\n")
    leave(job)
    equal(committed(root, "g"), 0)


def test_an_output_file_is_synced_before_the_commit(root):
    if not shutil.which("strace") or subprocess.call(["strace", "-o", os.devnull, "true"]) != 0:
        print("skipped: strace cannot trace")
        return
    spool(root, "produce", "t", input=b"1\n2\n3\n")
    # LeakSanitizer cannot work under strace.
    failing = "strace -f -o /dev/null -E ASAN_OPTIONS=detect_leaks=0 -P out -e inject=fdatasync:error=EIO"
    acks = "--ack-fd 3 3< <(until grep -q 3 out; do sleep 0.02; done; echo t 0 2)"
    for n, options in enumerate(["", "--commit end", "--exec cat", "--stream --exec cat", "--pipe cat", acks]):
        for tracer, status, position in (failing, 1, 0), ("", 0, 3):
            line = f'exec >out; {tracer} "$0" consume -d . t -g g{n} {options}'
            done = subprocess.run(["bash", "-c", line, SPOOL], cwd=root, stderr=subprocess.PIPE, check=False)
            equal((line, done.returncode, committed(root, f"g{n}")), (line, status, position))


if __name__ == "__main__":
    main(globals())
