#!/usr/bin/env python3
# ctest: slow
"""What the command of --pipe reads, and what is printed of its output."""

import os
import signal
import subprocess
import time
from pathlib import Path
from shlex import quote

import search_path  # noqa: F401
from hints import SPOOL, environment, main, run, stops, values


def whole_lines():
    run("seq -f '%g:some text that ends here' 8000 | spool produce in -K: --partitions 4")
    slow = quote('while read -r line; do echo "$line"; done | cut -f1')
    assert sorted(values("in", f"-K: --batch 1000 --pipe {slow}")) == sorted(values("in", "-K:"))


def failed_runs():
    run("seq 4 | spool produce in")
    assert values("in", "-g g --batch 4 --dead-letter dead --pipe 'sed /3/q1'") == ["1", "2", "4"]
    assert values("in", "--batch 2 --retries 1 --retry-delay 0s --pipe 'cat; [ $SPOOL_ATTEMPT = 2 ]'") == values("in")
    assert stops("spool consume in --batch 2 --pipe 'cat; printf torn; false'").out == "1\n2\n"


def killed():
    run("seq -f %080g 50000 | spool produce in")
    os.mkfifo("gate")
    for mode in ("--pipe", "--batch 50000 --pipe", "--batch 50000 --exec", "--stream --exec"):
        with subprocess.Popen([SPOOL, "consume", "in", *mode.split(), "cat gate; wc -l >&2"], env=environment(),
                              stderr=subprocess.PIPE) as job:
            with Path("gate").open("w"):
                job.send_signal(signal.SIGSTOP)
                os.waitpid(job.pid, os.WUNTRACED)
            time.sleep(0.1)  # only makes a fault likelier to show: wc is then waiting for more
            job.kill()
            assert job.stderr.read() == b"", mode


def csv_headers():
    run("spool produce in", '{"id":1}\n{"id":2}\n{"id":3}\n')
    for columns in (".id", "'*'"):
        assert values("in", f"--csv {columns} --pipe 'paste -s'") == ["id\t1\t2\t3"]
        assert values("in", f"--csv {columns} --batch 2 --pipe 'paste -s'") == ["id\t1\t2", "id\t3"]
        halves = f"-g {columns} --csv {columns} --batch 3 --dead-letter dead --pipe 'sed /2/q1 | paste -s'"
        assert values("in", halves) == ["id\t1", "id\t3"]
        assert values("in", halves) == []
    run("spool consume in -g g --to out --csv .id --pipe 'paste -s'")
    assert values("out") == ["id\t1\t2\t3"]
    stops("spool consume in --csv .id --exec cat", status=2)


def large_result():
    """max.message.bytes counts after compression, as for a copy."""
    run("spool topics create out -c compression.type=zstd -c max.message.bytes=1000000")
    run("head -c 70000000 /dev/zero | spool produce in -z zstd --max-record-bytes 80MB")
    for n, mode in enumerate(("", "--pipe cat", "--exec cat", "--stream --exec cat")):
        run(f"spool consume in -g g{n} --to out {mode}")
    assert values("out", r"-F '%S\n'") == ["70000000"] * 4


main(whole_lines, failed_runs, killed, csv_headers, large_result)
