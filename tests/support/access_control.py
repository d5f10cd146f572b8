"""Creates users and ACLs, and checks what a broker lets each user do."""

import struct
import subprocess

from secure_broker import SPOOL, TIMEOUT, Client, string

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
