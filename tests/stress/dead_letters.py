#!/usr/bin/env python3
"""Kills consumers, and sometimes the directory's broker, during a --dead-letter run. Every record
must end up processed or dead-lettered, and none dead-lettered twice.

  $SPOOL               the program
  $SPOOL_STRESS_KILLS  how many consumers are killed (12)
  $SPOOL_SEED          decides the input and the time of each kill (1)
"""

import os
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from killed_pipelines import SLOW, Stress


class DeadLetters(Stress):
    def consumer(self, group, batch):
        """The group 'to' stores results in a topic, and the group 'file' in a file."""
        command = 'echo >>~/runs; all=$(cat); case $all in *bad*) exit 3; esac; echo "$all"'
        how = [command, "--to", "out"] if group == "to" else [command + " >>~/done"]
        return ["consume", group, "-q", "-g", group, "--batch", str(batch), "--retries", "1",
                "--retry-delay", "1ms", "--dead-letter", group + ".dlq", "--exec", *how]

    def go(self):
        self.run("topics", "create", "to", "file", "-p", "3")
        given = {"to": [], "file": []}
        runs = pathlib.Path(self.root, "runs")
        runs.touch()
        for n in range(self.kills):
            group = "to" if n % 2 else "file"
            more = [f"{n}.{i}-{self.rng.choice(['bad', 'good'])}" for i in range(24)]
            given[group] += more
            self.run("produce", group, "--partitioner", "rr", input="\n".join(more).encode())
            if self.rng.random() < 0.3:
                self.serve()
            # Wait for a few commands, so that the kill interrupts work rather than startup.
            enough = runs.stat().st_size + self.rng.randrange(1, 20)
            process = self.start(*self.consumer(group, self.rng.choice([1, 4])), "-f")
            try:
                deadline = time.monotonic() + 2 * SLOW
                while runs.stat().st_size < enough and time.monotonic() < deadline:
                    time.sleep(0.005)
                time.sleep(self.rng.random() * 0.02)
                assert process.poll() is None, pathlib.Path(self.root, "err").read_text()
                if self.server:
                    self.kill(self.server, "server")
                    self.server = None
                    time.sleep(self.rng.random() * 0.1)
            finally:
                self.kill(process, "consumer")
        interrupted = runs.stat().st_size
        for group, values in given.items():
            self.run(*self.consumer(group, 1))
            assert sorted(self.settled(group + ".dlq")) == sorted(v for v in values if "bad" in v)
        assert sorted(self.settled("out")) == sorted(v for v in given["to"] if "good" in v)
        done = pathlib.Path(self.root, "done").read_text().split()
        assert set(done) >= {v for v in given["file"] if "good" in v}
        print(f"killed {dict(self.killed)} during {interrupted} commands")


def main():
    seed = int(os.environ.get("SPOOL_SEED", "1"))
    kills = int(os.environ.get("SPOOL_STRESS_KILLS") or 12)
    print(f"seed {seed}", flush=True)
    with tempfile.TemporaryDirectory(prefix="spool-stress.", ignore_cleanup_errors=True) as root:
        stress = DeadLetters(os.path.abspath(os.environ["SPOOL"]), kills, seed, root)
        try:
            stress.go()
        finally:
            if stress.server:
                stress.kill(stress.server, "server")


if __name__ == "__main__":
    main()
