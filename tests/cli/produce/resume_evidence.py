#!/usr/bin/env python3
# ctest: long slow
"""--resume establishes what was stored, or stops with status 4 and offers a way on.

The simulator in ../sim/writer searches these faults at random; here the real broker and both clients meet them.
"""

import concurrent.futures
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import search_path  # noqa: F401
from fault_proxy import PRODUCE, Disconnect, FaultProxy, Request
from secure_broker import SPOOL, TIMEOUT, Broker, until

INIT_PRODUCER_ID, END_TXN = 22, 26
ACLS = ("-c", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
BRIEF_IDS = ("-c", "transactional.id.expiration.ms=200")


class Scene:
    """A folder with the file `in`, and a broker behind a proxy whose directory is `hub`."""

    def __init__(self, root, client):
        self.root = Path(root)
        self.environ = {k: v for k, v in os.environ.items() if not k.startswith("SPOOL_")}
        self.environ.update(SPOOL_CONFIG=os.devnull, SPOOL_NATIVE_CLIENT=client, XDG_STATE_HOME=root)
        self.proxy = FaultProxy()
        self.cluster = ("-b", self.proxy.address)
        self.broker = None
        self.children = []
        self.spool("topics", "create", "t", "-d", "hub")

    def serve(self, *flags):
        self.broker = Broker(str(self.root / "hub"), "--listen", "127.0.0.1:0", "--advertise", self.proxy.address,
                             *flags)
        self.proxy.broker_port = self.broker.port

    def stop_broker(self):
        self.proxy.broker_port = 0  # another test may get the port
        self.broker.stop()

    def spool(self, *args, status=0, text=""):
        done = subprocess.run([SPOOL, *args], cwd=self.root, env=self.environ, input=text, text=True,
                              capture_output=True, timeout=3 * TIMEOUT)
        assert done.returncode == status, f"{args}: status {done.returncode}: {done.stderr}"
        return done

    def start(self, *args):
        with (self.root / "said").open("a") as said:
            self.children.append(subprocess.Popen([SPOOL, *args], cwd=self.root, env=self.environ, stderr=said))
        return self.children[-1]

    def said(self):
        return (self.root / "said").read_text()

    def append(self, *lines, name="in"):
        with (self.root / name).open("a") as file:
            file.writelines(f"{line}\n" for line in lines)

    def load(self, *more, where=None, state="state"):
        return ("produce", "t", "in*", "--resume", state, *(where or self.cluster), *more)

    def values(self, topic="t", directory="hub"):
        return " ".join(self.spool("consume", topic, "-q", "-d", directory).stdout.split())

    def kill_at_commit(self, delivered):
        """Runs a load until its commit is on its way to the broker, or its reply on its way back."""
        held = threading.Event()

        def hold(request):
            if request.key != END_TXN:
                return request.forward()
            if delivered:
                request.forward()
            held.set()
            raise Disconnect
        self.proxy.fault = hold
        loader = self.start(*self.load())
        assert held.wait(TIMEOUT)
        loader.kill()
        loader.wait()
        self.proxy.fault = Request.forward

    def await_expiry(self):
        until(lambda: self.spool("consume", "__transaction_state", "-q", "-d", "hub", "-F", "%S\n").stdout
              .endswith("-1\n"))

    def copy(self, source, target):
        shutil.rmtree(self.root / target, ignore_errors=True)
        shutil.copytree(self.root / source, self.root / target, ignore=shutil.ignore_patterns("*.sock"))


def kill_with_write_rights_only(s):
    allow = ("serve", "acls", "create", "-q", "-d", "hub", "--allow-principal", "ANONYMOUS", "--operation", "write")
    s.spool(*allow, "--topic", "t")
    s.spool(*allow, "--transactional-id", "spool-", "--resource-pattern-type", "prefixed")
    s.serve(*ACLS)
    for line, delivered in (("a", True), ("b", False)):
        s.append(line)
        s.kill_at_commit(delivered)
        s.spool(*s.load())
    until(lambda: s.values() == "a b")


def late_commit(s):
    s.spool("topics", "alter", "t", "-d", "hub", "-c", "max.message.bytes=1000")
    s.serve()
    late, delivered = [], threading.Event()

    def delay(request):
        if request.key == END_TXN and not late:
            late.append(Request(request.frame, request.broker.dup()))
            raise Disconnect
        reply = request.forward()
        if request.key == PRODUCE and late and not delivered.is_set():
            delivered.set()
            late[0].forward()
        return reply
    s.proxy.fault = delay
    s.append("first")
    loader = s.start(*s.load("-f"))
    until(lambda: s.values() == "first")
    s.append(*range(1000))
    until(lambda: len(s.values().split()) >= 1001)
    loader.kill()
    s.spool(*s.load())
    assert delivered.is_set() and s.values().split() == ["first", *map(str, range(1000))]


def unknown_outcome(s):
    s.serve(*BRIEF_IDS)
    for line, option, wanted in (("a", "--resend-doubtful", "a"), ("b", "--skip-doubtful", "")):
        s.append(line)
        s.kill_at_commit(True)
        s.await_expiry()
        s.spool("topics", "trim", "t", "-o", "end", "-y", *s.cluster)
        said = s.spool(*s.load(), status=4).stderr
        assert "last 1 records" in said and "--resend-doubtful" in said and "--skip-doubtful" in said, said
        assert "warning" in s.spool(*s.load(option)).stderr
        until(lambda wanted=wanted: s.values() == wanted)
    s.append("c")
    s.kill_at_commit(True)
    s.await_expiry()
    s.spool(*s.load())
    assert s.values() == "c"


def restored_file(s):
    s.serve()
    for where, directory, state in ((s.cluster, "hub", "state"), (("-d", "near"), "near", "near.state")):
        for name in ("in", "in2"):
            (s.root / name).unlink(missing_ok=True)
        load = s.load(where=where, state=state)
        s.append(1)
        s.spool(*load)
        shutil.copy(s.root / state, s.root / "backup")
        s.append(2, name="in2")
        s.spool(*load)
        shutil.copy(s.root / "backup", s.root / state)
        assert "older than the target" in s.spool(*load, status=4).stderr
        s.spool(*load, "--skip-doubtful", status=4)
        s.spool(*load, "--resend-doubtful")
        assert s.spool(*load).stderr == ""
        until(lambda directory=directory: s.values(directory=directory) == "1 2 2")


def lost_tail(s):
    s.append(1)
    s.serve()
    s.spool(*s.load())
    s.stop_broker()
    s.copy("hub", "earlier")
    s.serve()
    s.append(2)
    s.spool(*s.load())
    s.stop_broker()
    s.copy("earlier", "hub")
    s.serve()
    assert "now ends at 2" in s.spool(*s.load(), status=4).stderr
    s.spool("produce", "t", *s.cluster, text="x\ny\n")
    assert "offset 2 now has another record" in s.spool(*s.load(), status=4).stderr
    s.append(3)
    s.spool(*s.load("--skip-doubtful"))
    assert s.spool(*s.load()).stderr == ""
    until(lambda: s.values() == "1 x y 3")


def rewritten_source(s):
    copy = ("replay", "t", "-d", "hub", "--speed", "max", "--resume", "state", "--to-dir", "copy")
    s.spool("produce", "t", "-d", "hub", text="1\n")
    s.copy("hub", "earlier")
    s.spool("produce", "t", "-d", "hub", text="2\n")
    s.spool(*copy)
    s.copy("earlier", "hub")
    assert "now ends at 1" in s.spool(*copy, status=4).stderr
    s.spool("produce", "t", "-d", "hub", text="x\ny\n")
    assert "offset 1 now has another record" in s.spool(*copy, status=4).stderr
    s.spool(*copy, "--resend-doubtful")
    assert s.spool(*copy).stderr == ""
    assert s.values(directory="copy") == "1 2 1 x y"


def copy_to_other_machine(s):
    """The path that "twin" has saved does not exist there, so it is not known as a copy of "state"."""
    (s.root / "state").rename(s.root / "elsewhere")
    s.spool(*s.load(state="elsewhere"))
    shutil.copy(s.root / "elsewhere", s.root / "twin")
    (s.root / "elsewhere").rename(s.root / "state")


def two_copies(s):
    s.serve()
    s.append(0)
    s.spool(*s.load())
    copy_to_other_machine(s)
    loaders = [s.start(*s.load("-f", state=state)) for state in ("state", "twin")]
    lines = [0]

    def one_has_stopped():
        lines.append(len(lines))
        s.append(lines[-1])
        return any(loader.poll() is not None for loader in loaders)
    until(one_has_stopped)
    assert {loader.poll() for loader in loaders} == {None, 4}, s.said()
    until(lambda: s.values().split() == list(map(str, lines)))


def overtaken_at_the_start(s):
    s.serve()
    s.append(0)
    s.spool(*s.load())
    copy_to_other_machine(s)
    s.append(1)
    held, free = threading.Event(), threading.Event()

    def hold(request):
        if request.key == INIT_PRODUCER_ID and not held.is_set():
            held.set()
            free.wait(TIMEOUT)
        return request.forward()
    s.proxy.fault = hold
    twin = s.start(*s.load(state="twin"))
    assert held.wait(TIMEOUT)
    s.spool(*s.load())
    free.set()
    assert twin.wait(TIMEOUT) == 4, s.said()
    s.spool(*s.load(state="twin"), status=4)
    s.spool(*s.load())
    assert s.values() == "0 1"


def follower_outlasts(s):
    s.serve(*BRIEF_IDS)
    s.stop_broker()
    s.append("a")
    loader = s.start(*s.load("-f"))
    until(lambda: "trying again" in s.said())
    s.serve(*BRIEF_IDS)
    until(lambda: s.values() == "a" and "loading again" in s.said())
    s.await_expiry()
    s.append("b")
    until(lambda: s.values() == "a b")
    assert loader.poll() is None


def results_outlive_their_source(s):
    s.serve()
    s.spool("topics", "create", "old", "-c", "retention.ms=90d", *s.cluster)
    s.spool("topics", "create", "week", "-c", "retention.ms=7d", *s.cluster)
    s.spool("produce", "old", "--timestamp", "20d", *s.cluster, text="a\n")
    assert s.spool("consume", "old", "-g", "new", "--to", "new", *s.cluster).stderr == ""
    assert "retention.ms=7776000000" in s.spool("topics", "describe", "new", *s.cluster).stdout
    for command in (("consume", "old", "-g", "week", "--to"), ("replay", "old", "--to-topic")):
        assert "topic 'week' would delete it" in s.spool(*command, "week", *s.cluster, status=5).stderr


def run(test, client):
    with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
        scene = Scene(root, client)
        try:
            test(scene)
        except AssertionError as failure:
            raise AssertionError(f"{test.__name__}, client {client}: {failure}") from failure
        finally:
            for process in scene.children + ([scene.broker.process] if scene.broker else []):
                process.kill()
                process.wait()


def main():
    either = [kill_with_write_rights_only, unknown_outcome, restored_file, lost_tail, overtaken_at_the_start]
    native = [late_commit, rewritten_source, two_copies, follower_outlasts, results_outlive_their_source]
    cases = [(test, "auto") for test in either + native] + [(test, "minimal") for test in either] + [(lost_tail, "off")]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for done in [pool.submit(run, *case) for case in cases]:
            done.result()
    return 0


if __name__ == "__main__":
    sys.exit(main())
