#!/usr/bin/env python3
# ctest: threads long slow
"""consume --stream --to sends one window while the next fills, and stores each result once and in order whatever
happens in between.

A proxy holds the first batch of each transaction until spool waits. The second transaction meets an accident.
$SPOOL_SEED chooses the input and the options.
"""

import concurrent.futures
import contextlib
import os
import random
import signal
import struct
import subprocess
import threading
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SLOW, SPOOL, Server, equal, eventually, main, spool, wait_idle

import fault_proxy as faults

SEED = int(os.environ.get("SPOOL_SEED", "1"))
PRODUCE, HEARTBEAT, END_TXN, TXN_OFFSET_COMMIT = 0, 12, 26, 28
ILLEGAL_GENERATION, INVALID_PRODUCER_EPOCH, INVALID_RECORD = 22, 47, 87
ACCIDENTS = ("none", "end", "large record", "kill", "signal", "command dies", "refusal", "fencing", "offsets rejected",
             "partitions lost", "member joins", "commit unanswered")
# These show the overlap. A tagged command gets records beyond a commit in any case.
UNTAGGED = ("none", "end", "commit unanswered")


def with_error(request, error, bytes_after):
    response = bytearray(request.forward())
    struct.pack_into(">h", response, len(response) - 2 - bytes_after, error)
    return bytes(response)


def by_key(text):
    return sorted(text.splitlines(), key=lambda line: line.partition(b":")[0])


class Run:
    def __init__(self, root, accident):
        self.root, self.accident = Path(root, accident), accident
        self.log = str(self.root / "log")
        self.root.mkdir()
        rng = random.Random(f"{SEED} {accident}")
        # The smaller input pauses within the third window, so spool goes on polling its group.
        count = rng.randrange(200) + (4000 if accident == "partitions lost" else rng.choice([4000, 16000]))
        lines = [b"k%d:%0100d\n" % (n % 7, n) for n in range(count)]
        if accident == "large record":
            lines[3800] = b"k0:" + b"x" * 2_000_000 + b"\n"
        self.input = b"".join(lines)
        self.options = [] if accident in UNTAGGED else rng.choice([[], ["--tagged"]])
        self.options += [] if accident == "end" else ["-f"]
        spool(self.log, "topics", "create", "in", "out", "-p", "1" if accident == "large record" else "3")
        spool(self.log, "produce", "in", "-K:", "-z", "gzip", input=self.input)
        self.proxy = faults.FaultProxy()
        self.proxy.broker_port = Server(self.log, "--advertise", self.proxy.address).port
        self.proxy.fault = self.handle
        self.members, self.once = {}, {}
        self.transaction, self.last_held = 1, 0
        self.overlapped = False

    def start(self, name):
        self.members[name] = subprocess.Popen(
            [SPOOL, "consume", "in", "-q", "-b", self.proxy.address, "-g", "g", "-K:", "--to", "out", "--stream",
             "--exec", "echo $$ >pid; exec tee -a seen", f"-Xgroup.instance.id={name}", "-Xheartbeat.interval.ms=100",
             f"-Xtransaction.timeout.ms={60_000 * SLOW}", *self.options], cwd=self.root)
        Server.running.append(self.members[name])

    def stored(self, *how):
        return spool(self.log, "consume", "-q", "out", "-K:", *how)

    def handle(self, request):
        if request.key == PRODUCE and self.last_held < self.transaction:
            self.last_held = self.transaction
            wait_idle(self.members["a"], main_only=True)
            if self.transaction == 2:
                self.strike()
        if request.key == END_TXN and self.last_held == self.transaction:  # not a repeat that waits for markers
            if self.transaction == 2 and self.accident in UNTAGGED:
                sent = self.stored("--isolation-level", "read_uncommitted").count(b"\n")
                self.overlapped = (self.root / "seen").read_bytes().count(b"\n") > sent
            self.transaction += 1
        return self.once.pop(request.key, faults.Request.forward)(request)

    def strike(self):
        match self.accident:
            case "kill":
                self.members["a"].kill()
            case "signal":
                self.members["a"].terminate()
            case "command dies":
                with contextlib.suppress(ProcessLookupError, ValueError):
                    os.kill(int((self.root / "pid").read_text()), signal.SIGKILL)
            case "refusal":
                self.once[PRODUCE] = lambda request: faults.refuse_produce(request, INVALID_RECORD)
            case "fencing":
                self.once[PRODUCE] = lambda request: faults.refuse_produce(request, INVALID_PRODUCER_EPOCH)
            case "offsets rejected":
                self.once[TXN_OFFSET_COMMIT] = lambda request: with_error(request, ILLEGAL_GENERATION, 3)
            case "commit unanswered":
                self.once[END_TXN] = faults.drop_response
            case "member joins":
                self.start("b")
            case "partitions lost":
                told = threading.Event()

                def evict(request):
                    told.set()
                    return with_error(request, ILLEGAL_GENERATION, int(request.version >= 4))

                self.once[HEARTBEAT] = evict
                told.wait(PATIENCE)
        wait_idle(self.members["a"], main_only=True)

    def is_done(self):
        if status := self.members["a"].poll():
            assert self.accident in ("kill", "signal", "refusal", "command dies"), (self.accident, status)
            assert status > 0 or -status in (signal.SIGKILL, signal.SIGTERM), (self.accident, status)
            self.start("a")
        return len(set(self.stored().splitlines())) == self.input.count(b"\n")

    def check(self):
        what = f"{self.accident}, SPOOL_SEED={SEED}"
        self.start("a")
        eventually(f"all results: {what}", self.is_done)
        for member in self.members.values():
            if "-f" in self.options:
                member.terminate()
            equal(member.wait(PATIENCE), -signal.SIGTERM if "-f" in self.options else 0)
        assert self.last_held >= 2, f"no accident: {what}"
        assert by_key(self.stored()) == by_key(self.input), f"results are repeated or out of order: {what}"
        if self.accident in ("none", "end", "large record", "command dies"):
            assert len(self.stored("--isolation-level", "read_uncommitted")) == len(self.input), f"aborted: {what}"
        return self.overlapped


def test_once_and_in_order(root):
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        overlapped = list(pool.map(lambda accident: Run(root, accident).check(), ACCIDENTS))
    assert any(overlapped), "the command got no records while a window was being sent"


if __name__ == "__main__":
    main(globals())
