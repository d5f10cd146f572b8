#!/usr/bin/env python3
# ctest: threads
"""On three nodes, revoked rights and deleted users stay so across failover, restart and recovery."""

import concurrent.futures
import glob
import os
import shutil
import signal
import struct
import tempfile

import search_path  # noqa: F401
from access_control import LOGIN_FAILED, SECURED, acl, add_admin, allowed, grant, login, revoke, spool
from ports import free_ports
from secure_broker import Broker, Client, until

NODES = (1, 2, 3)
PORTS = dict(zip(NODES, free_ports(3), strict=True))
brokers = {}


def start(node, *flags, peers=NODES):
    named = ",".join(f"{n}@127.0.0.1:{PORTS[n]}" for n in peers)
    brokers[node] = Broker(f"n{node}", *SECURED, "--node-id", str(node), "--peers", named, *flags)


def kill(node):
    brokers.pop(node).stop(signal.SIGKILL)


def attempt(action):
    """Returns [result], or [] if the node closes the connection."""
    try:
        return [action()]
    except ConnectionError:
        return []


def first_answer(action):
    answers = []
    until(lambda: answers.extend(attempt(action)) or answers)
    return answers[0]


def as_user(node, user, action, *args):
    return first_answer(lambda: action(login(brokers[node], user), *args))


def can_log_in(node, user):
    error = first_answer(lambda: Client(brokers[node].port).login(user, "password"))
    return {0: True, LOGIN_FAILED: False}[error]


def expect_revoked(node):
    """The very first answer must be right."""
    assert not as_user(node, "alice", allowed, "revoked")
    assert as_user(node, "alice", allowed, "kept")
    assert not can_log_in(node, "bob")


def controller(client):
    return struct.unpack(">ii", client.ask(3, 1, struct.pack(">i", 0))[-8:])[0]


def test_offline_users_are_imported():
    add_admin("n2")
    add_admin("n3")
    spool("n2", "serve", "users", "create", "alice")
    spool("n3", "serve", "users", "create", "bob")
    for node in NODES:
        start(node)
    assert all(can_log_in(node, "alice") for node in NODES)
    assert can_log_in(3, "bob")
    until(lambda: can_log_in(1, "bob"))
    until(lambda: all(os.path.exists(f"n{node}/spool.secured") for node in NODES))
    for name in ("security", "quorum-log", "quorum-snapshot"):
        assert os.stat(f"n2/spool.{name}").st_mode & 0o077 == 0


def test_concurrent_changes():
    def change(node):
        for i in range(6):
            assert as_user(node, "admin", grant, acl(f"t{node}-{i}")) == [0]
            assert as_user(node, "alice", allowed, f"t{node}-{i}")
            if i % 2 == 0:
                assert as_user(node % 3 + 1, "admin", revoke, acl(f"t{node}-{i}")) == (0, 1)
        return as_user(node, "admin", revoke, acl("once"))

    assert as_user(1, "admin", grant, acl("once")) == [0]
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        assert sorted(pool.map(change, NODES)) == [(0, 0), (0, 0), (0, 1)]
    assert as_user(1, "admin", grant, acl("kept"), acl("revoked"), acl("cut-off")) == [0] * 3
    assert all(as_user(1, "alice", allowed, f"t{node}-{i}") == i % 2 for node in NODES for i in range(6))


def test_revocation_while_the_controller_is_down():
    until(lambda: all(as_user(node, "alice", allowed, "revoked") for node in NODES))
    down = first_answer(lambda: max(controller(login(brokers[1], "admin")), 1))
    kill(down)
    up = min(brokers)
    assert as_user(up, "admin", revoke, acl("revoked")) == (0, 1)
    spool(f"n{up}", "serve", "users", "delete", "bob", "--yes")
    expect_revoked(up)
    assert "cluster node" in spool(f"n{down}", "serve", "users", "create", "eve", status=4)
    for node in list(brokers):
        kill(node)
    start(down)
    assert not attempt(lambda: login(brokers[down], "alice"))
    for node in set(NODES) - {down}:
        start(node)
    for node in brokers:
        expect_revoked(node)


def test_node_that_is_cut_off():
    alice = first_answer(lambda: login(brokers[1], "alice"))
    kill(2)
    kill(3)
    until(lambda: not attempt(lambda: allowed(alice, "cut-off")))
    brokers[1].process.send_signal(signal.SIGSTOP)
    start(2)
    start(3)
    assert can_log_in(3, "admin")
    assert as_user(2, "admin", revoke, acl("cut-off")) == (0, 1)
    brokers[1].process.send_signal(signal.SIGCONT)
    assert not as_user(1, "alice", allowed, "cut-off")


def test_replacement_brings_nothing_back():
    kill(3)
    shutil.rmtree("n3")
    spool("n3", "serve", "users", "create", "bob")
    start(3)
    expect_revoked(3)
    until(lambda: "did not import 2 of" in brokers[3].log())


def test_lost_copy_and_new_cluster():
    kill(1)
    for path in glob.glob("n1/spool.secur*"):
        os.unlink(path)
    start(1)
    expect_revoked(1)
    until(lambda: os.path.exists("n1/spool.security"))
    for node in NODES:
        kill(node)
    start(1, "--new-cluster", peers=[1])
    expect_revoked(1)
    brokers.pop(1).stop()


with tempfile.TemporaryDirectory() as root:
    os.chdir(root)
    try:
        test_offline_users_are_imported()
        test_concurrent_changes()
        test_revocation_while_the_controller_is_down()
        test_node_that_is_cut_off()
        test_replacement_brings_nothing_back()
        test_lost_copy_and_new_cluster()
    finally:
        for number in list(brokers):
            print(f"node {number}:\n{brokers[number].log()}")
            kill(number)
