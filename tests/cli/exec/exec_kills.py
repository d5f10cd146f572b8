#!/usr/bin/env python3
# ctest: slow long
"""Random kills of spool, the worker and the broker leave each result once, and each key in order.

KILLS sets the number of kills for each pipeline, and SPOOL_SEED their order.
"""

import contextlib
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import search_path  # noqa: F401
from ports import free_ports

SPOOL = os.environ["SPOOL"]
KILLS = int(os.environ.get("KILLS", "6"))
WORKER = 'echo $$ >{}; while read -r n; do echo "r$n"; done'
ENVIRON = {k: v for k, v in os.environ.items() if not k.startswith("SPOOL_")}


class Pipeline:
    def __init__(self, root, served, options):
        self.root, self.served, self.options = root, served, options
        self.broker = self.consumer = None
        self.began = False
        self.wanted = {}
        self.count = 0
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        (root / "log").mkdir()
        self.starts = 0
        self.worker = root / "worker"
        self.worker.touch()
        self.local("topics", "create", "in", "--partitions", "3")

    def start(self, *argv, **options):
        with (self.root / "err").open("a") as err:
            return subprocess.Popen([SPOOL, *argv], cwd=self.root, env=ENVIRON, stderr=err, text=True, **options)

    def local(self, *argv, text=None):
        return subprocess.run([SPOOL, "-d", "log", *argv], cwd=self.root, env=ENVIRON, input=text, text=True,
                              stdout=subprocess.PIPE, check=True).stdout

    def feed(self, count):
        records = [(f"k{n % 23}", n) for n in range(self.count, self.count + count)]
        self.count += count
        for key, n in records:
            self.wanted.setdefault(key, []).append(f"r{n}")
        self.local("produce", "in", "-K:", text="".join(f"{key}:{n}\n" for key, n in records))

    def revive(self):
        if self.served and self.broker is None:
            self.broker = self.start("serve", "-d", "log", "--listen", self.address, "--print-address",
                                     "-c", "group.min.session.timeout.ms=500", stdout=subprocess.PIPE)
            assert self.broker.stdout.readline()
        self.began = self.began or bool(self.worker.read_text())
        # A broker that is down while the command starts is an error, not an outage.
        if self.consumer is None or (not self.began and self.consumer.poll() == 7):
            self.began = False
            # A worker of the killed command may yet write its file, so each start has another.
            self.starts += 1
            self.worker = self.root / f"worker{self.starts}"
            self.worker.touch()
            where = ["-b", self.address, "-X", "session.timeout.ms=1500", "-X", "heartbeat.interval.ms=200",
                     "-X", "transaction.timeout.ms=3000"] if self.served else ["-d", "log"]
            self.consumer = self.start(*where, "consume", "in", "-g", "g", "-f", "--to", "out", "--retries", "99",
                                       "--retry-delay", "1ms", "--exec", WORKER.format(self.worker.name),
                                       *self.options)
        assert self.consumer.poll() in (None, None if self.began else 7), "the pipeline gave up"

    def kill(self, victim):
        if victim == "worker":
            with contextlib.suppress(OSError, ValueError):
                pid = int(self.worker.read_text())
                if Path(f"/proc/{pid}/cwd").resolve() == self.root.resolve():
                    os.kill(pid, signal.SIGKILL)
        elif process := getattr(self, victim):
            process.kill()
            process.communicate()
            setattr(self, victim, None)

    def results(self):
        found = {}
        for line in self.local("consume", "-q", "out", "-K:").splitlines():
            key, _, value = line.partition(":")
            found.setdefault(key, []).append(value)
        return found

    def wait(self, condition):
        deadline = time.monotonic() + 120
        while not condition():
            self.revive()
            assert time.monotonic() < deadline, "no progress"
            time.sleep(0.005)

    def run(self, rng, records):
        self.local("topics", "create", "out", "--partitions", "2")
        for _ in range(KILLS):
            self.revive()
            self.worker.write_text("")
            self.feed(records)
            # A stream that is running has written its pid already.
            busy_by = time.monotonic() + 3
            self.wait(lambda by=busy_by: self.worker.read_text() or time.monotonic() > by or self.behind())
            time.sleep(rng.random() * 0.15)  # the moment of the kill
            self.kill(rng.choice(["consumer", "worker", *["broker"] * self.served]))
        self.wait(lambda: sum(map(len, self.results().values())) >= self.count)
        self.revive()
        self.consumer.terminate()
        self.consumer.wait()
        assert self.results() == self.wanted

    def behind(self):
        return any(log.stat().st_mtime > time.time() - 0.02 for log in self.root.glob("log/out-*/*.log"))


def main():
    rng = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    for served in False, True:
        for options, records in (["--stream"], 5000), (["-j", "8"], 60):
            with tempfile.TemporaryDirectory(prefix="spool-kills.") as root:
                pipeline = Pipeline(Path(root), served, options)
                try:
                    pipeline.run(rng, records)
                except AssertionError:
                    sys.stderr.write((Path(root) / "err").read_text()[-4000:])
                    raise
                finally:
                    pipeline.kill("consumer")
                    pipeline.kill("broker")
            print(f"ok {options[0]}{' with -b' * served}: {pipeline.count} records, {KILLS} kills", flush=True)


if __name__ == "__main__":
    main()
