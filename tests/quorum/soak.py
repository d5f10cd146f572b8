#!/usr/bin/env python3
"""Three nodes of a quorum that are killed, stopped and emptied at random while commands go in.

At the end all three have the same list; every command that was reported is in it, once, in the order
of the indexes that were reported; and nothing is in it that nobody sent.

  $QUORUM_NODE           the program of node.cc
  $SPOOL_STRESS_SECONDS  how long (6)
  $SPOOL_SEED            decides what happens when (1)
  $SPOOL_STRESS_KEEP     set: the directory stays when the test fails, and is named
"""

import os
import queue
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
from ports import free_ports  # noqa: E402

PATIENCE = 60
WINDOW = 32


class Node:
    def __init__(self, program, number, root, peers):
        self.number = number
        self.dir = os.path.join(root, str(number))
        self.command = [program, str(number), self.dir, peers]
        self.log = os.path.join(root, f"{number}.log")
        self.process = None
        self.reader = None
        self.lines = queue.Queue()
        self.lock = threading.Lock()

    def start(self):
        os.makedirs(self.dir, exist_ok=True)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=log, text=True, bufsize=1)
        self.reader = threading.Thread(target=self.read, args=(self.process.stdout,), daemon=True)
        self.reader.start()

    def read(self, out):
        for line in out:
            self.on_line(line.split())

    def on_line(self, words):
        self.lines.put(words)

    def say(self, line):
        try:
            with self.lock:
                self.process.stdin.write(line + "\n")
                self.process.stdin.flush()
        except (BrokenPipeError, ValueError):
            pass

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.reader.join()  # a late state line would make a dead node look healthy

    def signal(self, number):
        self.process.send_signal(number)


class Soak:
    def __init__(self, program, seconds, seed, root):
        self.random = random.Random(seed)
        self.end = time.monotonic() + seconds
        peers = ",".join(f"{i + 1}@127.0.0.1:{port}" for i, port in enumerate(free_ports(3)))
        self.nodes = [Node(program, i + 1, root, peers) for i in range(3)]
        self.states = {}
        self.lists = {}
        self.changed = threading.Condition()
        self.sent = 0
        self.waiting = set()  # commands under way
        self.acked = {}  # command -> index
        self.last_ack = time.monotonic()
        self.gap = 0.0
        self.counts = {"kill": 0, "stop": 0, "empty": 0}
        for node in self.nodes:
            node.on_line = lambda words, number=node.number: self.on_line(number, words)

    def on_line(self, number, words):
        with self.changed:
            if words[0] == "state":
                self.states[number] = (time.monotonic(), int(words[1]), words[2] == "1", int(words[3]), int(words[4]))
            elif words[0] == "list":
                self.lists[number] = words[1:]
            else:
                self.waiting.discard(words[1])
                if words[0] == "put":
                    self.acked[words[1]] = int(words[2])
                    self.gap = max(self.gap, time.monotonic() - self.last_ack)
                    self.last_ack = time.monotonic()
            self.changed.notify_all()

    def ask_states(self):
        for node in self.nodes:
            node.say("state")

    def wait(self, holds, what):
        end = time.monotonic() + PATIENCE
        with self.changed:
            while not holds():
                if time.monotonic() > end:
                    raise AssertionError(f"{what}: not within {PATIENCE} s; {self.states}")
                self.changed.wait(0.02)
                self.changed.release()
                self.ask_states()
                self.changed.acquire()

    def healthy(self):
        now = time.monotonic()
        fresh = [s for s in self.states.values() if now - s[0] < 1]
        return len(fresh) == 3 and any(s[2] for s in fresh) and all(s[4] == 3 for s in fresh)

    def leader(self):
        ready = [(s[0], n) for n, s in self.states.items() if s[2]]
        return self.nodes[max(ready)[1] - 1] if ready else None

    def write(self, until):
        """Keeps some commands under way; one that is lost on the way is never sent again."""
        asked = 0.0
        leader = None
        while time.monotonic() < until:
            with self.changed:
                if leader is not self.leader():  # what the former one was asked is lost, perhaps
                    self.waiting.clear()
                leader = self.leader()
                commands = []
                while leader and len(self.waiting) < WINDOW:
                    self.sent += 1
                    commands.append(f"c{self.sent}")
                    self.waiting.add(commands[-1])
            for command in commands:
                leader.say("put " + command)
            if time.monotonic() - asked > 0.05:
                self.ask_states()
                asked = time.monotonic()
            time.sleep(0.002)

    def hurt(self):
        while time.monotonic() < self.end:
            time.sleep(self.random.uniform(0.05, 0.8))
            node = self.random.choice(self.nodes)
            what = self.random.choice(["kill", "kill", "kill", "stop", "stop", "empty"])
            self.counts[what] += 1
            if what == "stop":
                node.signal(signal.SIGSTOP)
                time.sleep(self.random.uniform(0.05, 1.5))
                node.signal(signal.SIGCONT)
                continue
            if what == "empty":  # the others must have all of it, and one more fault must not come
                with self.changed:
                    self.states.clear()
                self.wait(self.healthy, "all three vote before one is emptied")
                time.sleep(0.2)
            node.kill()
            if what == "empty":
                shutil.rmtree(node.dir)
                with self.changed:
                    self.states.clear()
            else:
                time.sleep(self.random.choice([0, 0, self.random.uniform(0, 1.0)]))
            node.start()
            if what == "empty":
                self.wait(self.healthy, "the emptied node votes again")

    def run(self):
        for node in self.nodes:
            node.start()
        try:
            self.wait(self.healthy, "a cluster begins")
            self.last_ack = time.monotonic()
            writer = threading.Thread(target=self.write, args=(self.end + 0.5,))
            writer.start()
            self.hurt()
            writer.join()
            self.wait(self.healthy, "all three agree after healing")
            self.write(time.monotonic() + 0.3)  # so that everybody hears what is committed
            self.wait(lambda: len({s[3] for s in self.states.values()}) == 1, "all have the same")
            self.compare()
        finally:
            for node in self.nodes:
                if node.process:
                    node.kill()
        self.read_logs()

    def read_logs(self):
        """What a sanitizer says does not always end the process."""
        for node in self.nodes:
            with open(node.log, encoding="utf-8", errors="replace") as log:
                assert "Sanitizer" not in log.read(), f"node {node.number} was found out by a sanitizer"

    def compare(self):
        with self.changed:
            acked = dict(self.acked)  # more may come in
            self.lists.clear()

        def same():
            for node in self.nodes:
                node.say("list")
            return len(self.lists) == 3 and len({tuple(v) for v in self.lists.values()}) == 1

        self.wait(same, "the three lists are equal")
        found = self.lists[1]
        place = {command: i for i, command in enumerate(found)}
        assert len(place) == len(found), "a command was applied twice"
        lost = [c for c in acked if c not in place]
        assert not lost, f"{len(lost)} commands that were reported are gone: {lost[:5]}"
        assert all(int(c[1:]) <= self.sent for c in found), "nobody has sent that"
        order = sorted(acked, key=acked.get)
        assert [place[c] for c in order] == sorted(place[c] for c in order), "not in the order of the indexes"
        assert acked, "nothing was reported"


def main():
    seconds = float(os.environ.get("SPOOL_STRESS_SECONDS", "6"))
    seed = int(os.environ.get("SPOOL_SEED", "1"))
    print(f"SPOOL_SEED={seed}", flush=True)
    root = tempfile.mkdtemp(prefix="spool-quorum.")
    soak = Soak(os.environ["QUORUM_NODE"], seconds, seed, root)
    try:
        soak.run()
    except AssertionError as failure:
        print(f"FAILED: {failure}")
        for node in soak.nodes:
            with open(node.log, encoding="utf-8", errors="replace") as log:
                print(f"node {node.number} said:", *log.readlines()[-15:], sep="\n  ")
        if os.environ.get("SPOOL_STRESS_KEEP"):
            print("kept:", root)
            return 1
        shutil.rmtree(root)
        return 1
    shutil.rmtree(root)
    print(f"{len(soak.acked)} of {soak.sent} commands reported, none lost; {soak.counts}; "
          f"longest time without one {soak.gap:.2f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
