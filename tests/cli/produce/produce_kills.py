#!/usr/bin/env python3
# ctest: long
"""A writer appends, logrotate rotates and compresses, and spool is killed: the topic equals the lines.

KILLS sets the number of kills for each case, and SPOOL_SEED their timing.
"""

import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

SPOOL = os.environ["SPOOL"]
KILLS = int(os.environ.get("KILLS", "12"))
ENVIRON = {k: v for k, v in os.environ.items() if not k.startswith("SPOOL_")}
LOGROTATE = shutil.which("logrotate", path=os.environ["PATH"] + ":/usr/sbin")


class Log:
    """Writes numbered lines in pieces that end anywhere, and reopens its file after a rotation."""

    def __init__(self, root, rules):
        self.root, self.path = root, root / "app.log"
        self.count = 0
        self.rotations = 0
        self.stop = threading.Event()
        self.turn = threading.Lock()
        self.file = self.path.open("ab", buffering=0)
        # Text that is written after the compression or the copy has started is lost to any reader.
        self.exclusive = "delaycompress" not in rules
        (root / "rules").write_text(f"{self.path} {{\nrotate 9999\ncompress\n" + "\n".join(rules) + "\n}\n")
        (root / "rules").chmod(0o644)
        self.threads = [threading.Thread(target=work) for work in (self.write, self.rotate)]
        for thread in self.threads:
            thread.start()

    def reopen(self):
        self.file.close()
        self.file = self.path.open("ab", buffering=0)

    def write(self):
        rng = random.Random(1)
        while not self.stop.wait(0.002):
            lines = rng.randrange(1, 100)
            text = "".join(f"k{n % 7}:{n}\n" for n in range(self.count, self.count + lines)).encode()
            cut = rng.randrange(len(text))
            with self.turn:
                self.file.write(text[:cut])
                self.stop.wait(0.001)
                self.file.write(text[cut:])
                self.count += lines

    def rotate(self):
        argv = [LOGROTATE, "-f", "-s", self.root / "status", self.root / "rules"]
        while not self.stop.wait(0.15 + self.rotations / 100):
            if not self.exclusive:
                subprocess.run(argv, check=True)
            with self.turn:
                if self.exclusive:
                    subprocess.run(argv, check=True)
                self.reopen()
            self.rotations += 1

    def close(self):
        self.stop.set()
        for thread in self.threads:
            thread.join()
        self.file.close()


def check(root, rng, where, rules, arguments):
    def spool(*argv, **options):
        return subprocess.run([SPOOL, *where, *argv], cwd=root, env=ENVIRON, check=True, text=True,
                              stdout=subprocess.PIPE, **options).stdout

    keyed = "-K:" in arguments
    load = ["produce", "t", "--resume", "state", "--partitions", "3" if keyed else "1", *arguments]
    (root / "app.log").touch()
    spool(*load)
    log = Log(root, rules)
    with (root / "err").open("a") as err:
        try:
            for _ in range(KILLS):
                before = (root / "state").stat().st_mtime_ns
                with subprocess.Popen([SPOOL, *where, *load, "-f"], cwd=root, env=ENVIRON, stderr=err) as process:
                    # Most kills wait for the first checkpoint, however slow the start is.
                    patient = rng.random() < 0.8
                    while patient and process.poll() is None and (root / "state").stat().st_mtime_ns == before:
                        time.sleep(0.002)
                    time.sleep(rng.random() ** 2 * 0.7)  # the moment of the kill
                    ended = process.poll()
                    process.kill()
                assert ended is None, f"status {ended}"
        finally:
            log.close()
        spool(*load, stderr=err)
    found = spool("consume", "t", *["-K:"] * keyed).splitlines()
    wanted = [f"k{n % 7}:{n}" for n in range(log.count)]
    if keyed:
        found, wanted = (sorted(lines, key=lambda line: line[:2]) for lines in (found, wanted))
    wrong = next((pair for pair in zip(found, wanted, strict=False) if pair[0] != pair[1]), None)
    assert found == wanted, f"{len(found)} records for {len(wanted)} lines; first found and wanted: {wrong}"
    print(f"ok {where[0]} {rules} {arguments}: {log.count} lines, {log.rotations} rotations, {KILLS} kills", flush=True)


def main():
    if LOGROTATE is None:
        print("SKIP: logrotate is not installed")
        return 1 if os.environ.get("CI") else 77
    rng = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    cases = [(False, ["create", "delaycompress"], ["app.log"]),
             (False, ["create"], ["app.log*", "-K:"]),
             (False, ["copytruncate"], ["app.log*"]),
             (True, ["create", "delaycompress"], ["app.log", "-K:"])]
    for served, rules, arguments in cases:
        with tempfile.TemporaryDirectory(prefix="spool-kills.") as name:
            root = Path(name)
            where, broker = ["-d", "log"], None
            try:
                if served:
                    broker = subprocess.Popen([SPOOL, "serve", *where, "--listen", "127.0.0.1:0", "--print-address"],
                                              cwd=root, env=ENVIRON, stdout=subprocess.PIPE, text=True)
                    where = ["-b", broker.stdout.readline().strip().partition("=")[2]]
                check(root, rng, where, rules, arguments)
            except (AssertionError, subprocess.CalledProcessError):
                sys.stderr.write(f"{rules} {arguments}\n{(root / 'err').read_text()[-3000:]}")
                raise
            finally:
                if broker:
                    broker.kill()
                    broker.communicate()
    return 0


if __name__ == "__main__":
    sys.exit(main())
