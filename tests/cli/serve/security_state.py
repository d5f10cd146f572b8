#!/usr/bin/env python3
"""ACL changes on a standalone broker survive a crash, and unusable state stops start-up."""

import os
import pathlib
import signal
import struct
import tempfile
import urllib.request

import search_path  # noqa: F401
from access_control import (INVALID_REQUEST, LOGIN_FAILED, MATCH, PREFIXED, SECURED, acl, add_admin, allowed, grant,
                            login, revoke, spool)
from ports import free_ports
from secure_broker import TIMEOUT, Broker, Client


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
    with Broker(directory, "--listen", "127.0.0.1:0", "-c", "authorizer.class.name=") as broker:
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
