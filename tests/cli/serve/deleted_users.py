#!/usr/bin/env python3
"""A user's connections close once its last credential is deleted, and not when its password changes."""

import search_path  # noqa: F401
from harness import equal, main
from secure_broker import Broker, Client
from text_commands import run

API_VERSIONS = 18


def test_only_a_deletion_closes_connections(root):
    log = f"{root}/log"
    for user in "ana", "bob":
        run("serve", "users", "create", user, "-d", log, "--mechanism", "SCRAM-SHA-256", stdin="old\n")
    with Broker(log, "--listen", "127.0.0.1:0", "--sasl", "-c", "super.users=User:bob") as broker:
        clients = {(user, how): Client(broker.port) for user in ("ana", "bob") for how in ("PLAIN", "SCRAM-SHA-256")}
        for (user, how), client in clients.items():
            equal(client.login(user, "old", how), 0)
        run("serve", "users", "alter", "bob", "-d", log, "--mechanism", "SCRAM-SHA-512", stdin="new\n")
        run("serve", "users", "delete", "ana", "-d", log, "-y")
        for (user, _), client in clients.items():
            assert client.closed() if user == "ana" else client.ask(API_VERSIONS, 0, b"")
        assert "user 'ana' was deleted" in broker.log(), broker.log()

        # A user that deletes itself learns that this has worked.
        run("serve", "users", "delete", "bob", "-y", "-b", f"127.0.0.1:{broker.port}", "-X", "sasl.username=bob",
            "-X", "sasl.password=new", "-X", "sasl.mechanism=SCRAM-SHA-512", "-X", "security.protocol=SASL_PLAINTEXT")
        assert clients["bob", "PLAIN"].closed()


if __name__ == "__main__":
    main(globals())
