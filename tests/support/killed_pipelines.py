"""Runs transactional pipelines, kills their processes at seeded moments, and checks what readers see."""

import collections
import os
import random
import signal
import subprocess
import time

SLOW = 5 if os.environ.get("SPOOL_SANITIZE") else 1
LINES = 60  # of each transaction of a producer
PARTITIONS = 3
WAIT_MAX = 20 * SLOW  # seconds that a reader may need behind the dead


class Stress:
    def __init__(self, spool, kills, seed, root):
        self.spool = spool
        self.kills = kills
        self.rng = random.Random(seed)
        self.root = root
        self.server = None
        self.serial = 0
        self.given = 0
        self.killed = collections.Counter()
        self.waited = 0.0
        self.environ = dict(os.environ, SPOOL_DIR=os.path.join(root, "log"), HOME=root,
                            LC_ALL="C.UTF-8", TZ="UTC")
        for name in ("SPOOL_BOOTSTRAP_SERVER", "SPOOL_CONFIG", "XDG_STATE_HOME"):
            self.environ.pop(name, None)

    def start(self, *argv, **more):
        """In a process group of its own, with the commands that it starts."""
        with open(os.path.join(self.root, "err"), "ab") as err:
            return subprocess.Popen([self.spool, *argv], env=self.environ, stderr=err,
                                    start_new_session=True, **more)

    def run(self, *argv, **more):
        done = subprocess.run([self.spool, *argv], env=self.environ, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, timeout=120, check=False, **more)
        if done.returncode != 0:
            raise SystemExit(f"FAIL: {argv}: status {done.returncode}: {done.stderr.decode()}")
        return done

    # Who is killed.

    def serve(self):
        reader, writer = os.pipe()
        self.server = self.start("serve", "--listen", "127.0.0.1:0", "--ready-fd", str(writer),
                                 stdout=subprocess.DEVNULL, pass_fds=(writer,))
        os.close(writer)
        ready = os.read(reader, 100)
        os.close(reader)
        if not ready:
            raise SystemExit("FAIL: the server does not start")

    def kill(self, process, what):
        self.killed[what] += 1
        try:
            os.killpg(process.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        process.wait()

    def produce(self):
        """One after the other, so that it is likely that one is killed in the middle."""
        self.serial += 1
        script = f"""i=0; while [ $i -lt 100 ]; do i=$((i + 1))
            seq -f "{self.serial}.$i %g" 1 {LINES} |
            "$0" produce all --transaction --partitioner rr --partitions {PARTITIONS} || exit
            done"""
        with open(os.path.join(self.root, "err"), "ab") as err:
            return subprocess.Popen(["sh", "-c", script, self.spool], env=self.environ, stderr=err,
                                    start_new_session=True)

    def step(self):
        return self.start("consume", "in", "-f", "-g", "step", "--batch", "7", "--exec",
                          "sed 's/^/x/'", "--to", "out", stdout=subprocess.DEVNULL)

    # What readers see.

    def committed(self, topic):
        begin = time.monotonic()
        done = self.run("consume", topic)
        self.waited = max(self.waited, time.monotonic() - begin)
        if b"transaction" in done.stderr:
            return None
        return done.stdout.decode().splitlines()

    def settled(self, topic):
        """As committed(), when nobody is in a transaction any more."""
        end = time.monotonic() + WAIT_MAX
        while True:
            lines = self.committed(topic)
            if lines is not None:
                return lines
            if time.monotonic() > end:
                raise SystemExit(f"FAIL: topic '{topic}': a transaction of the dead stays open")
            time.sleep(0.05)

    def check(self, final):
        counts = collections.Counter(line.split()[0] for line in self.settled("all"))
        torn = {name: n for name, n in counts.items() if n != LINES}
        if torn:
            raise SystemExit(f"FAIL: parts of transactions: {torn}")
        out = collections.Counter(self.settled("out"))
        if out and max(out.values()) > 1:
            raise SystemExit(f"FAIL: twice: {[x for x in out if out[x] > 1][:5]}")
        if final and set(out) != {f"x{i}" for i in range(1, self.given + 1)}:
            raise SystemExit(f"FAIL: {len(out)} of {self.given} records came out")
        return len(counts)

    def round(self):
        if self.rng.random() < 0.5:
            self.serve()
        more = self.rng.randrange(50, 400)
        lines = "".join(f"{self.given + i}\n" for i in range(1, more + 1))
        self.run("produce", "in", "--partitioner", "rr", input=lines.encode())
        self.given += more
        working = {"producer": self.produce(), "step": self.step()}
        if self.rng.random() < 0.3:
            working["other step"] = self.step()
        order = list(working)
        if self.server:
            order.append("server")
        self.rng.shuffle(order)
        for what in order:
            time.sleep(self.rng.random() * 0.25 * SLOW)
            if what == "server":
                self.kill(self.server, what)
                self.server = None
            else:
                self.kill(working[what], what)

    def go(self):
        self.run("topics", "create", "in", "out", "-p", str(PARTITIONS))
        self.run("topics", "create", "all", "-p", str(PARTITIONS))
        while sum(self.killed.values()) < self.kills:
            self.round()
            self.check(False)
        self.run("consume", "in", "-g", "step", "--batch", "50", "--exec", "sed 's/^/x/'", "--to",
                 "out")
        whole = self.check(True)
        print(f"killed {dict(self.killed)}; {whole} transactions and {self.given} records are "
              f"whole; the longest read took {self.waited:.2f} s")
