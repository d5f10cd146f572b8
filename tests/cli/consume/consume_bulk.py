#!/usr/bin/env python3
# ctest: slow threads
"""consume filters and formats a large log on several threads. The result must equal that of the
path that formats record by record, which -u selects.

$SPOOL names the program."""

import json
import os
import random
import re
import subprocess
import sys
import tempfile


def records():
    rng = random.Random(1)
    for n in range(9000):
        words = [rng.randbytes(700).hex(), *rng.sample(["needle", "need", "le", '"é\n', "\0"], 2)]
        rng.shuffle(words)
        value = None if n % 97 == 0 else "".join(words)
        yield json.dumps({
            "key": rng.choice([None, "needle", "k"]),
            "value": "needle" * 50_000 if n == 7000 else value,  # too large for the threads
            "headers": rng.choice([[], [["h", "needle"]]]),
            "timestamp": 1_700_000_000_000 + n,
        })


def main(directory):
    def spool(*args, stdin=b""):
        done = subprocess.run([os.environ["SPOOL"], "-d", directory, *args], input=stdin,
                              capture_output=True, check=True, timeout=120)
        # A slow run reports its count at intervals; keep the last.
        lines = [line.partition(b" so far;")[0] for line in done.stderr.splitlines()]
        return done.stdout, b"\n".join({re.sub(rb"skipped \d+", b"", line): line for line in lines}.values())

    text = "\n".join(records()).encode()
    for codec in ("none", "zstd"):
        spool("produce", codec, "-J", "-z", codec, "-p", "1", "--partitions", "2", stdin=text)
        for options in (["-J"], ["--where", ".absent"],
                        ["--grep", "needle"], ["--grep", "^need.e", "-J", "-o", "77"],
                        ["--grep", "absent"], ["--key", "k", "-K", ":"], ["--header", "h=n*"]):
            argv = ["consume", codec, "-p", "1", *options]
            got = spool(*argv)
            if got != spool(*argv, "-u") or bool(got[0]) == ("absent" in options[-1]):
                sys.exit(f"FAIL: {argv}")

    values = [json.dumps({"n": n, "pad": "x" * 1000}) for n in range(9000)]
    values[6000] = values[8000] = "not JSON"
    spool("produce", "fields", "-k", "k", stdin="\n".join(values).encode())
    for layout in (r"%v{.n}\n", r"%t %p %o %k %d %v{.n}\n", r"%i %] %x\n"):
        argv = ["consume", "fields", "--where", ".n >= 10", "-F", layout]
        out, err = spool(*argv)
        assert out.count(b"\n") == 8988 and b"skipped 2 values" in err, (argv, err)
        assert (out, err) == spool(*argv, "-u"), argv


with tempfile.TemporaryDirectory() as scratch:
    main(scratch)
