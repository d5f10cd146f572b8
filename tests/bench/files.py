#!/usr/bin/env python3
"""What produce --resume costs with many files.

    files.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. CPU and written bytes are the process's own, from /proc.
"""

import os
import pathlib
import subprocess
import sys
import time

import run


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Files(run.Bench):
    def folder(self, count):
        folder = pathlib.Path(self.fresh("in"))
        folder.mkdir()
        for n in range(count):
            (folder / f"{n}.log").write_text(f"entry {n}\n")
        return folder

    def load(self, folder):
        log = self.fresh("log")
        return log, [self.spool, "-d", log, "produce", "t", f"{folder}/*.log", "--resume", self.fresh("state")]

    def stored(self, log):
        done = subprocess.run([self.spool, "-d", log, "topics", "offsets", "t", "--at", "end"], env=self.environ,
                              capture_output=True, check=False)
        return int(done.stdout.split()[-1]) if done.returncode == 0 else 0

    def cost(self, count):
        folder = self.folder(count)
        log, argv = self.load(folder)
        with subprocess.Popen(argv, env=self.environ) as process:
            os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
            cpu = cpu_seconds(process.pid)
            written = int(pathlib.Path(f"/proc/{process.pid}/io").read_text().split("wchar:")[1].split()[0])
        if self.stored(log) != count:
            raise SystemExit("files.py: not every file is stored")
        return max(cpu, 0.01), written, self.peak(self.load(folder)[1])

    def many_files(self, name):
        count = 1000 if self.quick else 10_000
        few, many = self.cost(count), self.cost(10 * count)
        yield self.row(name + "-cpu", "ms", many[0] * 1e3, few[0] * 1e3, "ratio", 12)
        yield self.row(name + "-written", "MB", many[1] / run.MB, few[1] / run.MB, "ratio", 12)
        yield self.row(name + "-memory-each", "bytes", (many[2] - few[2]) / (9 * count), 0, "most", 1024)

    def busy(self, count):
        """The CPU of a follower while one file gets a megabyte every 20 ms."""
        folder, rounds, piece = self.folder(count), 50 if self.quick else 500, (b"x" * 99 + b"\n") * 10_000
        log, argv = self.load(folder)
        with subprocess.Popen([*argv, "-f"], env=self.environ) as process, (folder / "0.log").open("ab", 0) as file:
            try:
                for more in 50, rounds:  # the first part lets it settle
                    before = cpu_seconds(process.pid)
                    for _ in range(more):
                        file.write(piece)
                        time.sleep(0.02)
                    count += more * 10_000
                    while self.stored(log) < count and process.poll() is None:
                        time.sleep(0.05)
                return cpu_seconds(process.pid) - before
            finally:
                process.terminate()

    def one_busy(self, name):
        yield self.row(name, "ms", self.busy(1000 if self.quick else 10_000) * 1e3, self.busy(1) * 1e3, "ratio", 1.5)

    CASES = (("many-files", many_files), ("one-busy", one_busy))


if __name__ == "__main__":
    sys.exit(run.main(Files))
