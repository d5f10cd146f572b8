#!/usr/bin/env python3
# ctest: long slow
"""--pipe stores what bash's own pipe prints: for unchanged filters, in all three commands, in a
directory and on a broker, undisturbed and with kills. Without --to, consume prints the same bytes.

SPOOL_SEED chooses the input, the kills, and which of those twelve ways each filter gets. ALL=1 gives each
filter all of them, and all ways of printing.
"""

import itertools
import json
import os
import random
import subprocess
import tempfile
import time
from pathlib import Path

SPOOL = os.environ["SPOOL"]
SEED = int(os.environ.get("SPOOL_SEED", "1"))
ENVIRON = {k: v for k, v in os.environ.items() if not k.startswith("SPOOL_")} | {"LC_ALL": "C"}
FILTERS = (
    "cat", "tac", "rev", "nl", "wc -l", "wc -c", "md5sum", "sort", "sort -u", "tail -n 2", "tail -n +2",
    "grep DE", "grep nowhere", "grep -c nowhere", "grep -A1 DE", "grep DE | cut -d, -f2-", "grep nowhere | sort",
    "sed G", "sed -n '2~7p'", "sed '$!N; s/\\n/ /'", "tr , '\\n'", "fold -w 7",
    "paste - - -", "base64", "gzip | gunzip", "sort -r | head -n 1", "awk -F'[:,]' '{ s += $2; print s }'",
    "awk '!seen[$3]++'", "awk 'END { print NR }'", "jq -c 'select(.n > 50)'", "jq -r '.[]'",
    "jq -s 'map(.n) | add'",
    "jq -r .country | sort | uniq -c",
    "{ read -r first; echo \"$first\"; sort; } | uniq",
    "tee >(sleep 0.1; wc -l) >/dev/null", "while read -r a _; do case $a in *n*|x) echo y;; esac; done | wc -l",
    "python3 -c 'import csv, sys; [print(len(row)) for row in csv.DictReader(sys.stdin)]'",
    # A run that saves its position must discard the input that these leave unread.
    "head -n 3 && cat >/dev/null", "tr -d '\\n' | head -c 999 && cat >/dev/null",
    "cat | grep -q country && echo found && cat >/dev/null",
)
WAYS = list(itertools.product(("produce", "consume", "replay"), ("directory", "broker"), ("calm", "killed")))
LINES = [json.dumps({"n": n, "country": country}) + "\n" for n in range(100) for country in ("DE", "US", "FR")]
BATCH = 4000
PRINTING = ("", "--retries 1", f"--batch {BATCH}", f"--batch {BATCH} -j 3", f"--batch {BATCH} --dead-letter dead")


def spool(*argv, text=None):
    done = subprocess.run([SPOOL, *argv], env=ENVIRON, input=text, capture_output=True, check=False, timeout=120)
    assert done.returncode == 0, (argv, done.returncode, done.stderr)
    return done.stdout


def shell_output(command, text):
    return subprocess.run(["bash", "--norc", "-c", command], env=ENVIRON, input=text, capture_output=True,
                          check=False).stdout


def shell_prints(command, text):
    out = shell_output(command, text)
    return out if out.endswith(b"\n") or not out else out + b"\n"


def rows(rng):
    return "".join(rng.choices(LINES, k=rng.choice((1, 40, 9000)))).encode()


def check(rng, name, command, way, address):
    """The input arrives in two parts, and the job runs to its end after each."""
    kind, place, mood = way
    where = ["-d", "log"] if place == "directory" else ["-b", address]
    member = [] if place == "directory" else ["-X", "group.instance.id=only"]
    job = [*where, *{
        "produce": ["produce", f"{name}.out", name, "--resume", f"{name}.state"],
        "consume": ["consume", name, "-g", name, "--to", f"{name}.out", *member],
        "replay": ["replay", name, "--speed", "max", "--to-topic", f"{name}.out", "--resume", f"{name}.state"],
    }[kind], "--pipe", command]
    wanted = b""
    seconds = 0.1
    for _ in range(2):
        text = rows(rng)
        wanted += shell_prints(command, text)
        if kind == "produce":
            with Path(name).open("ab") as file:
                file.write(text)
        else:
            spool(*where, "produce", name, text=text)
        for _ in range(3 if mood == "killed" else 0):
            with subprocess.Popen([SPOOL, *job], env=ENVIRON, stderr=subprocess.DEVNULL) as victim:
                try:
                    victim.wait(rng.uniform(0, seconds))
                except subprocess.TimeoutExpired:
                    victim.kill()
        began = time.monotonic()
        spool(*job)
        seconds = time.monotonic() - began
    got = spool(*where, "consume", f"{name}.out")
    assert got == wanted, f"seed {SEED}, {way}, {command}: {got[:300]} instead of {wanted[:300]}"


def check_printed(rng, name, command, options, where):
    lines = rows(rng).splitlines(keepends=True)
    spool(*where, "produce", name, text=b"".join(lines))
    size = BATCH if "--batch" in options else len(lines)
    wanted = b"".join(shell_output(command, b"".join(lines[at:at + size])) for at in range(0, len(lines), size))
    got = spool(*where, "consume", name, "-g", name, *options.split(), "--pipe", command)
    assert got == wanted, f"seed {SEED}, {where} {options}, {command}: printed {got[:300]} instead of {wanted[:300]}"


def main():
    rng = random.Random(SEED)
    with subprocess.Popen([SPOOL, "serve", "-d", "served", "--listen", "127.0.0.1:0", "--print-address"],
                          env=ENVIRON, stdout=subprocess.PIPE, text=True) as broker:
        try:
            address = broker.stdout.readline().strip().removeprefix("BROKERS=")
            for number, command in enumerate(FILTERS):
                ways = WAYS if os.environ.get("ALL") else [rng.choice(WAYS[i:i + 4]) for i in (0, 4, 8)]
                for way in ways:
                    check(rng, f"f{number}-{'-'.join(way)}", command, way, address)
                printing = list(itertools.product(PRINTING, (["-d", "log"], ["-b", address])))
                for n, (options, where) in enumerate(printing if os.environ.get("ALL") else [rng.choice(printing)]):
                    check_printed(rng, f"f{number}-printed-{n}", command, options, where)
        finally:
            broker.kill()


with tempfile.TemporaryDirectory() as root:
    os.chdir(root)
    main()
