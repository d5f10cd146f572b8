#!/usr/bin/env python3
"""Looking at a group that has members, and the warning before joining another application's group."""

import struct
import subprocess

import search_path  # noqa: F401
from fault_proxy import FaultProxy, delay, drop_request
from harness import PATIENCE, SPOOL, Client, Server, equal, main, spool
from protocol_numbers import OFFSET_COMMIT
from raw_requests import commit_body, error_of
from text_commands import run_ok

DESCRIBE_GROUPS = 15
NOT_COORDINATOR, GROUP_AUTHORIZATION_FAILED = 16, 30
QUICK_REBALANCE = "-Xheartbeat.interval.ms=100"


def fill(root):
    """Leaves group g with the records 2, 3 and 4 to read."""
    spool(root, "produce", "t", "--partitions", "2", "-p", "0", input=b"1\n2\n")
    spool(root, "consume", "t", "-g", "g", "-c", "1")
    spool(root, "produce", "t", "-p", "1", input=b"3\n4\n")


def start_member(*options):
    member = subprocess.Popen([SPOOL, "consume", "t", "-g", "g", "-f", "--commit", "never", *options],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    Server.running.append(member)
    assert member.stdout.readline()


def check_look(*where):
    """A member would get only its share of the records."""
    start_member(*where)
    look = ("consume", "-g", "g", "--commit", "never", *where)
    for topics, records in (["t"], "234"), (["--include", "t"], "234"), (["t", "-p", "1"], "34"):
        done = run_ok(*look, *topics)
        equal((sorted(done.stdout.split()), done.stderr), (list(records), ""))
    equal(run_ok("groups", "export", "g", *where).stdout, "t,0,1\nt,1,0\n")


def test_look_in_directory(root):
    fill(root)
    check_look("-d", root)


def test_look_in_served_directory(root):
    fill(root)
    Server(root)
    check_look("-d", root)


def test_look_on_cluster(root):
    fill(root)
    check_look("-b", Server(root).address, "-Xclient.id=billing")


def refuse(code):
    def fault(request):
        response = bytearray(request.forward())
        assert request.version >= 5
        struct.pack_into(">h", response, 10, code)  # after the header, the throttle time and the count
        return bytes(response)
    return fault


def test_warning(root):
    fill(root)
    proxy = FaultProxy()
    proxy.broker_port = Server(root, "--advertise", proxy.address).port
    where = ("-b", proxy.address, QUICK_REBALANCE)

    def join(*options, **env):
        return run_ok("consume", "t", "-g", "g", "--commit", "never", "--offsets-file", root + "/unwritten",
                   *where, *options, **env).stderr

    equal(join(), "")
    start_member(*where, "-Xclient.id=billing app")
    for warning in join(), join(SPOOL_NATIVE_CLIENT="off"), join(SPOOL_NATIVE_CLIENT="minimal"):
        equal(warning.count("group 'g' is in use by another application"), 1)
        assert "--peek" in warning and "-X 'client.id=billing app'" in warning, warning
    equal(join("-X", "client.id=billing app"), "")

    forward = proxy.fault
    for hide in refuse(GROUP_AUTHORIZATION_FAILED), refuse(NOT_COORDINATOR), drop_request, delay(PATIENCE):
        proxy.fault = lambda request, hide=hide: (hide if request.key == DESCRIBE_GROUPS else forward)(request)
        equal(join(), "")
    proxy.fault = forward

    start_member(*where, "-Xclient.id=spool-worker")
    equal(join(), "")


def test_a_run_that_commits_warns_once(root, target=("--commit", "written")):
    spool(root, "produce", "t", "--partitions", "2", "--partitioner", "rr", input=b"1\n2\n3\n4\n")
    server = Server(root)
    for partition in 0, 1:
        equal(error_of(Client(server).ask(OFFSET_COMMIT, 7, commit_body("t", 1, partition=partition))), 0)
    where = ("-b", server.address, QUICK_REBALANCE)
    start_member(*where, "-Xclient.id=billing")
    spool(root, "topics", "create", "out")
    spool(root, "produce", "t", "--partitioner", "rr", input=b"5\n6\n")
    said = run_ok("consume", "t", "-g", "g", "-c", "1", *target, *where, XDG_STATE_HOME=root + "/state").stderr
    equal((said.count("warning:"), "is in use by another application" in said), (1, True))


def test_a_stage_warns_once(root):
    test_a_run_that_commits_warns_once(root, ("--to", "out"))


if __name__ == "__main__":
    main(globals())
