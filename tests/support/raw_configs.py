"""Requests that change the configs of a running broker or cluster."""

import struct

from harness import Client, string

TOPIC, BROKER, GROUP = b"\x02", b"\x04", b"\x20"
ONE = struct.pack(">i", 1)


def alter(client, kind, resource, configs, error=0, validate_only=False):
    """Returns the error message. A value of None deletes the config."""
    body = ONE + kind + string(resource) + struct.pack(">i", len(configs))
    for name, value in configs.items():
        body += string(name) + bytes([value is None]) + string(value or "")
    reply = client.ask(44, 0, body + bytes([validate_only]))
    code, size = struct.unpack_from(">hh", reply, 8)
    assert code == error, (configs, reply)
    return reply[12:12 + max(size, 0)].decode()


def alter_broker(server, broker, configs, incremental=True, validate_only=False):
    """Returns (error, message). A value of None deletes the config."""
    body = struct.pack(">i", 1) + BROKER + string(broker) + struct.pack(">i", len(configs))
    for name, value in configs.items():
        body += string(name) + (bytes([value is None]) if incremental else b"")
        body += string(value or "")
    reply = Client(server).ask(44 if incremental else 33, 0, body + bytes([validate_only]))
    error, size = struct.unpack_from(">hh", reply, 8)
    return error, reply[12:12 + max(size, 0)].decode()
