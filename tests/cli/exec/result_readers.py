#!/usr/bin/env python3
# ctest: slow
"""A record is committed only once the reader of a pipe or a Unix socket has taken its printed result."""

import contextlib
import itertools
import os
import random
import select
import shlex
import signal
import socket
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, equal, eventually
from hints import SPOOL, Run, environment, main, run

PROGRAMS = ("--exec cat", "-j 3 --exec cat", "--commit each --exec cat", "--pipe cat", "--batch 2 --pipe cat",
            "--stream --exec cat")
names = (f"g{n}" for n in itertools.count())


def socket_pair():
    return tuple(end.detach() for end in socket.socketpair())


CHANNELS = (os.pipe, socket_pair)


def committed(group):
    return sum(int(row.split(",")[2]) for row in Run(f"spool groups export {group}").out.split())


@contextlib.contextmanager
def printing(options, channel, earlier=b""):
    """Starts consume, and yields it with its group and the reading end of its standard output."""
    group = next(names)
    reader, writer = channel()
    os.write(writer, earlier)
    with open(reader, "rb", buffering=0) as output, subprocess.Popen(
            [SPOOL, "consume", "in", "-g", group, *shlex.split(options)], stdout=writer, stderr=subprocess.PIPE,
            env=environment()) as job:
        os.close(writer)
        try:
            yield job, group, output
        finally:
            job.kill()


def await_output(output):
    assert select.select([output], [], [], PATIENCE)[0], "nothing is printed"


def reader_leaves():
    run("seq 5 | spool produce in")
    for options, channel in itertools.product((*PROGRAMS, ""), CHANNELS):
        with printing(options, channel) as (job, group, output):
            await_output(output)
            output.close()
            assert job.wait(PATIENCE) != 0, (options, channel)
            equal((options, channel, committed(group)), (options, channel, 0))


def reader_takes_all_and_leaves():
    """A stream may print its last answers before they can be committed, and then repeats them. A socket that is closed
    before the last command has ended may have discarded results, so that job may fail and repeat them too."""
    run("seq 5 | spool produce in")
    for options, channel in itertools.product((*(p for p in PROGRAMS if "--stream" not in p), ""), CHANNELS):
        with printing(options, channel) as (job, group, output):
            equal(b"".join(output.read(1) for _ in range(10)), b"1\n2\n3\n4\n5\n")
            output.close()
            has_failed = job.wait(PATIENCE) != 0
            if not (has_failed and options and channel is socket_pair):
                equal((options, channel, committed(group)), (options, channel, 5))


def commits_never_pass_the_reader():
    """The output is larger than any buffer, so writers are blocked when the reader leaves."""
    choose = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    size = 20_000
    run(f"seq -f %0{size - 1}g 60 | spool produce in")
    for options, channel in itertools.product((*PROGRAMS, ""), CHANNELS):
        with printing(options, channel) as (job, group, output):
            wanted, taken = choose.randrange(30 * size), 0
            while taken < wanted:
                taken += len(output.read(min(choose.randrange(1, size), wanted - taken)))
            assert committed(group) <= taken // size, (options, channel)
            output.close()
            job.wait(PATIENCE)
            assert committed(group) <= taken // size, (options, channel)


def follower_commits_what_is_taken():
    """The later records come after the commit, because a result that is printed during a read can hide that read."""
    for channel in CHANNELS:
        run("spool topics delete in -y; echo 1 | spool produce in")
        with printing("-f --exec cat", channel) as (job, group, output):
            equal(output.read(2), b"1\n")
            eventually("the first record is committed", lambda group=group: committed(group) == 1)
            run("seq 2 3 | spool produce in")
            await_output(output)
            job.send_signal(signal.SIGTERM)
            equal((job.wait(PATIENCE), committed(group)), (-signal.SIGTERM, 1))


def silent_run_commits_at_once():
    run("seq 3 | spool produce in")
    for mode, channel in itertools.product(("--exec", "--pipe"), CHANNELS):
        with printing(f"{mode} 'cat >/dev/null'", channel, b"from another process\n") as (job, group, _):
            equal((job.wait(PATIENCE), job.stderr.read(), committed(group)), (0, b"", 3))


def dead_letter_does_not_pass_results():
    run("seq 3 | spool produce in")
    with printing("--dead-letter dead --exec 'touch ran$SPOOL_OFFSET; grep -v 2'", os.pipe) as (job, group, output):
        eventually("the second record has run", Path("ran1").exists)
        output.close()
        job.wait(PATIENCE)
        equal((committed(group), Run("spool consume dead").out), (0, ""))


def reader_awaits_the_exit():
    run("seq 3 | spool produce in")
    with printing("--exec cat", os.pipe) as first, printing("--pipe cat", os.pipe) as second:
        for job, group, output in first, second:
            equal((job.wait(PATIENCE), output.read(), committed(group)), (1, b"1\n2\n3\n", 0))
            assert b"does not read" in job.stderr.read()


main(reader_leaves, reader_takes_all_and_leaves, commits_never_pass_the_reader, follower_commits_what_is_taken,
     silent_run_commits_at_once, dead_letter_does_not_pass_results, reader_awaits_the_exit)
