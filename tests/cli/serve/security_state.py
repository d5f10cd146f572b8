#!/usr/bin/env python3
"""ACL changes on a standalone broker survive a crash, and unusable state stops start-up."""

import os
import pathlib
import signal
import struct
import subprocess
import tempfile
import urllib.request

import search_path  # noqa: F401
from ports import free_ports
from secure_broker import SPOOL, TIMEOUT, Broker, Client, string

MATCH, LITERAL, PREFIXED = 2, 3, 4
READ = 3
UNKNOWN_TOPIC, TOPIC_DENIED, INVALID_REQUEST, LOGIN_FAILED = 3, 29, 42, 58
SECURED = ("--listen", "127.0.0.1:0", "--sasl")


def spool(directory, *words, status=0):
    done = subprocess.run([SPOOL, "-d", directory, *words], input="password\n", text=True, capture_output=True,
                          timeout=2 * TIMEOUT)
    assert done.returncode == status, done
    return done.stdout + done.stderr


def add_admin(directory):
    spool(directory, "serve", "users", "create", "admin")
    spool(directory, "serve", "acls", "create", "--allow-principal", "admin", "--cluster", "--operation", "All")


def login(broker, user):
    client = Client(broker.port)
    assert client.login(user, "password") == 0
    return client


def acl(topic, pattern=LITERAL, operation=READ, principal="User:alice"):
    """An ALLOW binding, which is also the filter for it."""
    return b"\2" + string(topic) + bytes([pattern]) + string(principal) + string("*") + bytes([operation, 3])


def grant(client, *acls):
    """Returns the error codes."""
    reply, at, errors = client.ask(30, 1, struct.pack(">i", len(acls)) + b"".join(acls)), 8, []
    for _ in acls:
        error, size = struct.unpack_from(">hh", reply, at)
        at += 4 + max(size, 0)
        errors.append(error)
    return errors


def revoke(client, acl_filter):
    """Returns the error code and the number of deleted ACLs."""
    reply = client.ask(31, 1, struct.pack(">i", 1) + acl_filter)
    error, size = struct.unpack_from(">hh", reply, 8)
    return error, struct.unpack_from(">i", reply, 12 + max(size, 0))[0]


def allowed(client, topic):
    """Whether the client may describe a topic that does not exist."""
    reply = client.ask(3, 4, struct.pack(">i", 1) + string(topic) + b"\0")
    error = struct.unpack_from(">h", reply, reply.rindex(string(topic)) - 2)[0]
    no_quorum = 5  # LEADER_NOT_AVAILABLE
    return {UNKNOWN_TOPIC: True, no_quorum: True, TOPIC_DENIED: False}[error]


def test_changes(directory):
    broker = Broker(directory, *SECURED)
    admin, alice = login(broker, "admin"), login(broker, "alice")
    invalid = [acl(""), acl("t", MATCH), acl("t", operation=200), acl("t", principal="alice")]
    errors = grant(admin, acl("kept"), *invalid, acl("logs"), acl("logs"), acl("lo", PREFIXED))
    assert errors == [0] + [INVALID_REQUEST] * 4 + [0] * 3, errors
    assert allowed(alice, "logs") and allowed(alice, "long") and not allowed(alice, "t")
    assert struct.unpack_from(">hhi", admin.ask(29, 1, acl("logs", MATCH)), 4) == (0, -1, 2)
    assert revoke(admin, acl("logs", 0)) == (INVALID_REQUEST, 0)
    assert revoke(admin, acl("logs", MATCH)) == (0, 2)
    assert not allowed(alice, "logs")
    broker.stop(signal.SIGKILL)

    metrics = f"127.0.0.1:{free_ports(1)[0]}"
    with Broker(directory, *SECURED, "--metrics", metrics) as broker:
        alice = login(broker, "alice")
        assert allowed(alice, "kept") and not allowed(alice, "logs")
        assert Client(broker.port).login("alice", "wrong") == LOGIN_FAILED
        with urllib.request.urlopen(f"http://{metrics}/metrics", timeout=TIMEOUT) as page:
            text = page.read().decode()
        assert "_failed_authentication_total 1\n" in text and "spool_authorization_denied_total 1\n" in text, text
    with Broker(directory, "--listen", "127.0.0.1:0") as broker:
        assert "not enforced" in broker.log()


def test_damage(directory):
    file = pathlib.Path(directory, "spool.security")
    spool(directory, "topics", "verify")
    assert "verifiers" in spool(directory, "topics", "dump", file, status=5)
    for damage in (lambda: os.truncate(file, 100), file.unlink):
        damage()
        assert "restore it from a backup" in spool(directory, "serve", *SECURED, status=6)
        spool(directory, "serve", "users", "create", "bob", status=6)
        assert "spool.security" in spool(directory, "topics", "verify", status=6)
    file.with_name("spool.secured").unlink()
    with Broker(directory, *SECURED) as broker:
        assert Client(broker.port).login("alice", "password") == LOGIN_FAILED
    assert not file.exists()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        add_admin(root)
        spool(root, "serve", "users", "create", "alice")
        test_changes(root)
        test_damage(root)
