#!/usr/bin/env python3
# ctest: slow
"""Runs, resets and copies ask the broker to keep their offsets for ten years, and spool serve does."""

import os
import signal
import struct
import time

import search_path  # noqa: F401
from fault_proxy import FaultProxy, drop_request, drop_response
from harness import Client, Server, equal, eventually, main
from protocol_numbers import END_TXN, OFFSET_COMMIT
from raw_requests import commit
from shell import Shell
from wire_fields import Fields


def is_repeat(request):
    return (request.key, request.version) == (OFFSET_COMMIT, 4)


def proxied(root):
    """Returns a Shell, its proxy, and a list that gets the generation and the retention of each repeat."""
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    run, proxy, repeats = Shell(root), FaultProxy(), []
    proxy.broker_port = Server(run.folder / "log", "--advertise", proxy.address).port
    run.where = ["-b", proxy.address]

    def note(request):
        if is_repeat(request):
            fields = Fields(request.body)
            fields.sized()
            generation = fields.take("i")
            fields.sized()
            repeats.append((generation >= 0, fields.take("q") // (365 * 86_400_000)))
        return request.forward()

    proxy.fault = note
    run("produce t", text="1\n2\n3\n")
    return run, proxy, repeats


def test_who_repeats(root):
    run, _, repeats = proxied(root)
    member, outsider = [(True, 10)], [(False, 10)]
    for line, status, wanted in (("consume t -g g -c 1", 0, member), ("consume t -g g --exec false", 1, member),
                                 ("consume t -g s --to out", 0, member), ("consume t -g s --to out", 0, member),
                                 ("consume t -g static -p 0", 0, outsider), ("groups copy g copy", 0, outsider),
                                 ("reset-offsets -g g -t t --to 1 -y", 0, outsider), ("consume t -g g --peek", 0, []),
                                 ("consume t -g g --commit never -f -c 1", 0, [])):
        repeats.clear()
        run(line, status)
        equal((line, repeats), (line, wanted))


def test_a_reset_of_many_groups_repeats_each(root):
    run, _, repeats = proxied(root)
    run("reset-offsets --all-groups --from-file - -y", text="".join(f"g{n},t,0,1\n" for n in range(70)))
    equal(repeats, [(False, 10)] * 70)


def test_a_transaction_in_doubt_is_not_overwritten(root):
    run, proxy, repeats = proxied(root)
    run("consume t -g g --to out -c 1")
    repeats.clear()
    note = proxy.fault
    proxy.fault = lambda request: drop_response(request) if request.key == END_TXN else note(request)
    run.start("consume t -g g --to out -f", "said")
    eventually("the commit", lambda: run("groups export g") == ["t,0,3"])
    Server.running[-1].terminate()
    Server.running[-1].wait()
    equal((repeats, run("groups export g")), ([], ["t,0,3"]))


def test_a_static_consumer_leaves_a_later_commit_alone(root):
    run, _, repeats = proxied(root)
    run.start("consume t -g g -p 0 -f", "out")
    job = Server.running[-1]
    eventually("the commit", lambda: run("groups export g", None) == ["t,0,3"])
    run("reset-offsets -g g -t t --to 1 -y")
    repeats.clear()
    job.terminate()
    equal((job.wait(), repeats, run("groups export g")), (-signal.SIGTERM, [], ["t,0,1"]))


def test_a_failed_repeat_changes_nothing(root):
    run, proxy, _ = proxied(root)
    proxy.fault = lambda request: drop_request(request) if is_repeat(request) else request.forward()
    equal((run("consume t -g g"), run.said, run("groups export g")), (["1", "2", "3"], "", ["t,0,3"]))


def test_the_broker_takes_the_longer_retention(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/state"
    run = Shell(root)
    configs = "-c", "offsets.retention.minutes=1", "-c", "offsets.retention.check.interval.ms=200"
    server = Server(run.folder / "log", *configs)
    run("produce t --value 1")
    for name, run.where in ("local", ["-d", "log"]), ("remote", ["-b", server.address]):
        run(f"consume t -g {name}-stage --to {name}-out")
        run(f"consume t -g {name}-static -p 0")
        run(f"reset-offsets -g {name}-reset -t t --to 1 -y")
        run(f"groups copy {name}-stage {name}-copy")
        run.start(f"consume t -g {name}-stopped -f", "out")
        eventually("the commit", lambda name=name: run(f"groups export {name}-stopped", None) == ["t,0,1"])
        Server.running[-1].terminate()
        Server.running[-1].wait()
    kept = run("groups list")
    equal(len(kept), 10)
    commit(Client(server), "application", "t", "")
    body = b"\0\5brief" + struct.pack(">ihqi", -1, 0, 1, 1) + b"\0\1t" + struct.pack(">iiqh", 1, 0, 1, 0)
    equal(Client(server).ask(OFFSET_COMMIT, 4, body)[-2:], bytes(2))
    server.end()
    run.where = ["-b", Server(run.folder / "log", *configs).address]
    time.sleep(30)  # the retention under test
    equal(run("groups export brief"), ["t,0,1"])
    eventually("the expiry", lambda: run("groups list") == kept)


if __name__ == "__main__":
    main(globals())
