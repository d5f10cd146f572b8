#!/usr/bin/env python3
"""Speed, delay and memory of replay -f to a loopback broker, compared with produce -b.

    forward.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs a C compiler.
"""

import contextlib
import os
import subprocess
import sys
import time

import run


class Forward(run.Bench):
    @contextlib.contextmanager
    def running(self, *args):
        with subprocess.Popen([self.spool, *args], stdout=subprocess.PIPE, env=self.environ) as process:
            try:
                yield process
            finally:
                process.terminate()

    @contextlib.contextmanager
    def broker(self):
        with self.running("serve", "-d", self.fresh("served"), "--listen", "127.0.0.1:0", "--print-address") as server:
            yield server.stdout.readline().decode().strip().removeprefix("BROKERS=")

    def drain(self, name):
        with self.broker() as address:
            def forward(measure):
                topic = os.path.basename(self.fresh("t"))
                return topic, measure([self.spool, "replay", "t", "-d", self.log(), "-f", "-c", str(self.lines_count),
                                       "--resume", self.path(topic), "--to-bootstrap-server", address,
                                       "--to-topic", topic])

            def produce():
                return self.seconds([self.spool, "produce", "-b", address, os.path.basename(self.fresh("t"))],
                                    stdin=self.lines())

            mine, other = self.turns(self.runs, lambda: forward(self.seconds)[1], produce)
            yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")
            topic, used = forward(self.peak)
            yield self.row(f"{name}-memory", "MB", used / run.MB, 0, "most", 64)
            self.seconds([self.spool, "consume", "-b", address, topic], stdout=self.path("out"))
            self.same(self.path("out"), self.lines())

    def delay(self, name):
        """From the start of a local produce until a read_committed consumer of the target prints the lone record."""
        edge, state = self.fresh("edge"), self.fresh("state")
        self.seconds([self.spool, "produce", "t", "-d", edge, "--value", "first"])
        with (self.broker() as address,
              self.running("replay", "t", "-d", edge, "-f", "--resume", state,
                           "--to-bootstrap-server", address) as forwarder,
              self.running("consume", "t", "-b", address, "-f", "--retry", "-u") as reader):
            reader.stdout.readline()

            def through():
                time.sleep(0.3)  # after a pause, the forwarder commits at once
                start = time.perf_counter()
                self.seconds([self.spool, "produce", "t", "-d", edge, "--value", "x"])
                assert reader.stdout.readline() == b"x\n"
                return time.perf_counter() - start

            mine, other = self.turns(self.pairs, through,
                                     lambda: self.seconds([self.spool, "produce", "u", "-b", address, "--value", "x"]))
            yield self.row(name, "ms", mine * 1e3, other * 1e3, "ratio")

            def written():
                with open(f"/proc/{forwarder.pid}/io", encoding="ascii") as file:
                    own = next(line for line in file if line.startswith("write_bytes"))
                return own, [(path, os.stat(path).st_mtime_ns) for folder, _, names in os.walk(self.root)
                             for path in (os.path.join(folder, n) for n in names)
                             if path == state or path.endswith(".log")]

            time.sleep(1)  # the last checkpoint is saved half a second after its commit
            before = written()
            time.sleep(1 if self.quick else 10)
            if written() != before:
                raise SystemExit("forward.py: the idle forwarder wrote")

    CASES = (("drain", drain), ("delay", delay))


if __name__ == "__main__":
    sys.exit(run.main(Forward))
