#!/usr/bin/env python3
# ctest: slow
"""Deleting a topic drops the offsets that an open transaction holds for it, and no others."""

import signal
import struct

import search_path  # noqa: F401
from harness import Client, Server, equal, eventually, main, spool, string
from nodes import nodes

FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_OFFSETS_TO_TXN, END_TXN, TXN_OFFSET_COMMIT = 10, 22, 25, 26, 28


def ask_coordinator(servers, key, body, error_at=-2):
    """Repeats the request until one of the brokers accepts it."""
    def accepted():
        replies = (Client(server).ask(key, 1, body) for server in servers)
        return next((reply for reply in replies if struct.unpack_from(">h", reply, error_at) == (0,)), None)
    return eventually(f"a broker to accept API {key}", accepted)


def begin(servers, run):
    """Opens a transaction with offset 2 of two topics, and returns the request that commits it."""
    job, group = string("job"), string("g")
    for key in job + b"\1", group + b"\0":
        ask_coordinator(servers, FIND_COORDINATOR, key, error_at=4)
    producer = ask_coordinator(servers, INIT_PRODUCER_ID, job + struct.pack(">i", 900_000), error_at=4)[6:]
    ask_coordinator(servers, ADD_OFFSETS_TO_TXN, job + producer + group)
    for topic in "deleted", "kept":
        run("produce", topic, input=b"1\n2\n3\n")
        offsets = struct.pack(">i", 1) + string(topic) + struct.pack(">iiq", 1, 0, 2) + string("")
        ask_coordinator(servers, TXN_OFFSET_COMMIT, job + group + producer + offsets)
    return job + producer + b"\1"


def recreate(run):
    run("topics", "delete", "deleted", "-y")
    run("produce", "deleted", input=b"a\nb\nc\n")
    # The group does not wait for the transaction.
    equal(run("consume", "deleted", "-g", "g", "--commit", "never"), b"a\nb\nc\n")


def check_offsets(run):
    equal(run("consume", "kept", "-g", "g", "--commit", "never"), b"3\n")
    equal(run("groups", "export", "g"), b"kept,0,2\n")


def in_directory(root):
    return lambda *argv, **more: spool(root, *argv, **more)


def test_directory(root):
    server, run = Server(root), in_directory(root)
    commit = begin([server], run)
    server.end()
    recreate(run)
    ask_coordinator([Server(root)], END_TXN, commit)
    check_offsets(run)


def test_standalone_broker(root):
    server, run = Server(root), in_directory(root)
    commit = begin([server], run)
    recreate(run)
    ask_coordinator([server], END_TXN, commit)
    check_offsets(run)
    server.end(signal.SIGKILL)
    check_offsets(run)
    Server(root)
    check_offsets(run)


def test_cluster(_root):
    with nodes() as cluster:
        def run(*argv, input=b""):
            return cluster.remote(*argv, stdin=input.decode()).stdout.encode()

        commit = begin(cluster.servers.values(), run)
        recreate(run)
        for node in list(cluster.servers):
            cluster.restart(node)
        ask_coordinator(cluster.servers.values(), END_TXN, commit)
        check_offsets(run)


if __name__ == "__main__":
    main(globals())
