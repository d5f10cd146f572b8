#!/usr/bin/env python3
# ctest: slow
"""The commands of shell_corpus.txt fail when they should, and otherwise do what plain bash does.

To try another version of bash, put it first in PATH.
"""

import os
import re
import shutil
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from hints import SPOOL, environment, main, run

CORPUS = Path(__file__).resolve().with_suffix(".txt")
SCRIPTS = {"fails": 'cat\nexit "$1"', "job": "cat >>got", "crash": "ulimit -c 0\nkill -SEGV $$"}
FILES = {"script.sh": "cat\n", "table": "a,1\nb,2\nc,3\n", "escapes.json": r'{"path":"C:\\new","text":"a\nb"}' + "\n"}
OPTIONS = {"e": "--exec", "p": "--pipe"}
INPUTS = {"e": "a\n", "p": "a\nb\nc\n"}


def runs():
    for line in CORPUS.read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            verdict, modes, command = line.split(" ", 2)
            if not command.startswith("rg ") or shutil.which("rg"):
                yield from ((verdict, mode, command.replace("⏎", "\n")) for mode in modes)


def execute(words, text, variables):
    """Returns the finished process, and the files that it leaves in a folder of its own."""
    with tempfile.TemporaryDirectory(dir=".") as name:
        folder = Path(name)
        for script in SCRIPTS:
            (folder / script).symlink_to(f"../{script}")
        for file, content in FILES.items():
            (folder / file).write_text(content)
        done = subprocess.run(words, cwd=folder, input=text.encode(), env=environment() | variables,
                              capture_output=True, check=False, timeout=120)
        return done, {str(file.relative_to(folder)): file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def fault_of(verdict, mode, command):
    """Returns how spool misjudges the command, or None."""
    topic = mode.lower()
    # Without a group, unread input is no failure, so only the command's own checks count.
    done, files = execute([SPOOL, "consume", topic, OPTIONS[topic], command], "", {})
    if verdict == "ok":
        if done.returncode != 0:
            return None if mode.isupper() else f"false failure: {done.stderr}"
        plain, plain_files = execute(["bash", "--norc", "-c", command], INPUTS[topic],
                                     {"SPOOL_PARTITION": "0", "SPOOL_OFFSET": "0", "SPOOL_LAST_OFFSET": "0"})
        return None if (done.stdout, files) == (plain.stdout, plain_files) else "changed meaning"
    if done.returncode == 0:
        return None if mode.isupper() else "wrong commit"
    if "published" in files:
        return "stopped late"
    status = re.search(rb"exited with status (\d+)", done.stderr)
    return None if status and verdict in ("fail", status[1].decode()) else f"other status: {done.stderr}"


def corpus():
    for script, text in SCRIPTS.items():
        Path(script).write_text(f"#!/bin/sh\n{text}\n")
        Path(script).chmod(0o755)
    for topic, text in INPUTS.items():
        run(f"spool produce {topic}", text)
    rows = list(runs())
    assert len(rows) > 450, len(rows)
    with ThreadPoolExecutor(min(os.cpu_count(), 4)) as pool:
        verdicts = pool.map(lambda row: (row, fault_of(*row)), rows)
        faults = [f"{row}: {fault}" for row, fault in verdicts if fault]
    assert not faults, "\n".join(faults)


main(corpus)
