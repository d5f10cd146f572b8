#!/usr/bin/env python3
# ctest: threads long slow
"""consume --to, produce --resume and replay --resume store each record once and in order through librdkafka, while
requests and replies are lost, delayed and repeated, ids expire, other producers write and the command is killed.

Each command meets the faults of FIXED and $SPOOL_FAULTS more, which $SPOOL_SEED chooses.
"""

import concurrent.futures
import os
import random
import struct
import subprocess
import sys
import threading
import time
from pathlib import Path

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, SPOOL, Server, equal, main, spool
from raw_producer import Producer

SEED = int(os.environ.get("SPOOL_SEED", "1"))
FAULTS = int(os.environ.get("SPOOL_FAULTS", "6"))
PRODUCE, ADD_PARTITIONS, ADD_OFFSETS, END_TXN, TXN_OFFSET_COMMIT, LIST_TRANSACTIONS = 0, 24, 25, 26, 28, 66
NOT_COORDINATOR = 16
OF_GROUPS = {ADD_OFFSETS, TXN_OFFSET_COMMIT}
REQUESTS = [PRODUCE, ADD_PARTITIONS, END_TXN, *sorted(OF_GROUPS)]

# A fault is a list of steps. Each waits for the next request of an API, and names the method of Run that handles it.
FIXED = [
    # A late commit ends the next transaction after its first batch.
    [(END_TXN, "hold"), (END_TXN, "forward"), (PRODUCE, "release_and_kill")],
    [(END_TXN, "hold"), (END_TXN, "forward"), (PRODUCE, "release")],
    # Late offsets replace those of the next transaction.
    [(TXN_OFFSET_COMMIT, "hold"), (END_TXN, "forward"), (TXN_OFFSET_COMMIT, "release"), (END_TXN, "kill_after")],
    [(PRODUCE, "not_leader")],
    [(PRODUCE, "begin_other"), (END_TXN, "kill_after")],
]
RANDOM = [
    *([(key, how)] for key in REQUESTS
      for how in ("lose_request", "lose_reply", "delay_reply", "repeat", "kill_before", "kill_after")),
    *([(key, "hold"), (END_TXN, "forward"), (later, "release")] for key in REQUESTS for later in (PRODUCE, END_TXN)),
    *([(key, "hold_and_kill"), (later, "release")] for key in REQUESTS for later in (PRODUCE, END_TXN)),
    [(END_TXN, "not_coordinator")],
    [(END_TXN, "lose_reply"), (END_TXN, "kill_before")],
]


class Run:
    """One command with its own broker, which it reaches through a proxy."""

    def __init__(self, root, command):
        self.root, self.command = Path(root, command), command
        self.log, self.edge = str(self.root / "log"), str(self.root / "edge")
        self.root.mkdir()
        self.proxy = faults.FaultProxy()
        self.server = Server(self.log, "--advertise", self.proxy.address, "-c", "group.min.session.timeout.ms=500",
                             "-c", f"transactional.id.expiration.ms={2000 * SLOW}")
        self.proxy.broker_port, self.proxy.fault = self.server.port, self.handle
        self.lock = threading.Lock()
        self.steps, self.held, self.other, self.process = [], None, None, None
        self.wanted, self.count, self.others = {}, 0, 0
        # Small batches, so that a transaction has several.
        spool(self.log, "topics", "create", "out", "-p", "2", "-c", "max.message.bytes=4000")
        self.source = self.log if command == "consume" else self.edge
        spool(self.source, "topics", "create", "in", "-p", "2")
        (self.root / "input").touch()

    def start(self):
        address = self.proxy.address
        argv = {
            "consume": ["in", "-b", address, "-g", "g", "--to", "out", f"-Xsession.timeout.ms={1000 * SLOW}",
                        "-Xheartbeat.interval.ms=200", f"-Xtransaction.timeout.ms={2000 * SLOW}"],
            "produce": ["out", "input", "-K:", "-b", address, "--resume", "state"],
            "replay": ["in", "-d", self.edge, "--to-bootstrap-server", address, "--to-topic", "out",
                       "--resume", "state"],
        }[self.command]
        with (self.root / "err").open("a") as err:
            self.process = subprocess.Popen([SPOOL, self.command, *argv, "-f"], cwd=self.root, stderr=err,
                                            env={**os.environ, "SPOOL_NATIVE_CLIENT": "minimal"})

    def handle(self, request):
        with self.lock:
            due = self.steps and self.steps[0][0] == request.key
            how = self.steps.pop(0)[1] if due else "forward"
        return getattr(self, how)(request)

    forward = staticmethod(faults.Request.forward)
    lose_request = staticmethod(faults.drop_request)
    lose_reply = staticmethod(faults.drop_response)
    delay_reply = staticmethod(faults.delay(0.3))
    not_leader = staticmethod(faults.refuse_produce)

    def not_coordinator(self, request):
        tags = b"\0" * (request.version >= 3)
        return request.correlation + tags + struct.pack(">ih", 0, NOT_COORDINATOR) + tags

    def repeat(self, request):
        request.forward()
        return request.forward()

    def hold(self, request):
        self.held = request
        raise faults.Disconnect

    def release(self, request):
        response = request.forward()
        self.proxy.deliver(self.held)
        return response

    def kill_before(self, _request):
        self.process.kill()
        raise faults.Disconnect

    def kill_after(self, request):
        request.forward()
        self.kill_before(request)

    def hold_and_kill(self, request):
        self.held = request
        self.kill_before(request)

    def release_and_kill(self, request):
        self.release(request)
        self.kill_before(request)

    def begin_other(self, request):
        """Another producer's open transaction hides all later records from readers."""
        other = Producer(self.server, "other")
        equal(other.init(), 0)
        equal(other.write_new("out", [b"aborted"])[0], 0)
        self.other = other
        return request.forward()

    def feed(self, rng):
        records = [(f"k{n % 7}", f"{n:0100}") for n in range(self.count, self.count + rng.randrange(100, 200))]
        self.count += len(records)
        for key, value in records:
            self.wanted.setdefault(key, []).append(value)
        text = "".join(f"{key}:{value}\n" for key, value in records).encode()
        if self.command == "produce":
            with (self.root / "input").open("ab") as file:
                file.write(text)
        else:
            spool(self.source, "produce", "in", "-K:", input=text)
        self.others += 1
        self.wanted.setdefault("other", []).append(str(self.others))
        spool(self.log, "produce", "out", "-K:", input=b"other:%d\n" % self.others)

    def stored(self):
        found = {}
        for line in spool(self.log, "consume", "-q", "out", "-K:").decode().splitlines():
            key, _, value = line.partition(":")
            found.setdefault(key, []).append(value)
        return found

    def wait(self, condition):
        deadline = time.monotonic() + 60 * SLOW
        while not condition():
            if self.process.poll() == -9:
                self.start()
            assert self.process.returncode is None, f"it ended with status {self.process.returncode}"
            assert time.monotonic() < deadline, "no progress"
            time.sleep(0.05)

    def caught_up(self):
        if self.other and not self.steps and self.process.poll() is None:
            equal(self.other.init(), 0)  # aborts its transaction
            self.other = None
        found = self.stored()
        for key, values in found.items():
            for got, wanted in zip(values, [*self.wanted[key], "-1"], strict=False):
                assert got == wanted, f"key {key} has record {int(got)} in place of {int(wanted)}"
        return found == self.wanted

    def ids_have_expired(self):
        return b"spool-" not in Producer(self.server).flexible(LIST_TRANSACTIONS, 0, b"\1\1\0")

    def run(self):
        rng = random.Random(f"{SEED} {self.command}")

        def applicable(all_faults):
            return [f for f in all_faults if self.command == "consume" or f[0][0] not in OF_GROUPS]

        schedule = [*applicable(FIXED), "expiry", *rng.choices(applicable(RANDOM), k=FAULTS)]
        rng.shuffle(schedule)
        self.start()
        # The rounds without a fault give a first transaction, and show what the last fault has left.
        for fault in [], *schedule, []:
            try:
                if fault == "expiry":
                    self.wait(self.ids_have_expired)
                else:
                    self.steps = list(fault)
                while True:
                    self.feed(rng)
                    self.wait(self.caught_up)
                    if not self.steps:
                        break
            except AssertionError as failure:
                said = (self.root / "err").read_text()[-2000:]
                raise AssertionError(f"{self.command}, SPOOL_SEED={SEED}, {fault}: {failure}\n{said}") from None
        print(f"ok {self.command}: {self.count} records, {len(schedule)} faults", flush=True)


def check(root, command):
    run = Run(root, command)
    try:
        run.run()
    except AssertionError as failure:
        print(f"FAIL: {failure}", flush=True)
        return False
    finally:
        if run.process:
            run.process.kill()
            run.process.wait()
    return True


def test_once_and_in_order(root):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert all(list(pool.map(lambda command: check(root, command), ("consume", "produce", "replay"))))


if __name__ == "__main__":
    sys.exit(main(globals()))
