#!/usr/bin/env python3
"""Credentials beside an address at the top of the config file do not go to a profile's other address."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import search_path  # noqa: F401
from harness import equal, main
from secure_broker import Broker, certificate
from text_commands import run

ELSEWHERE = "bootstrap.servers=127.0.0.1:1\n"  # No command here connects to it.
LOGIN = "sasl.username=ana\nsasl.password=sesame\n"
JAAS = ("sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
        'username="ana" password="sesame";\n')


def with_profile(root, top, profile, *command):
    Path(root, "config").write_text(f"{top}[p]\n{profile}")
    return run(*command, "--command-config", f"{root}/config", "--profile", "p", status=None)


def is_admitted(root, top, profile):
    return with_profile(root, top, profile, "topics", "list", "--timeout", "5s").returncode == 0


def test_sasl(root):
    run("serve", "users", "create", "ana", "-d", f"{root}/log", stdin="sesame\n")
    with Broker(f"{root}/log", "--listen", "127.0.0.1:0", "--sasl") as broker:
        here = f"bootstrap.servers=127.0.0.1:{broker.port}\n"
        protocol = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
        for login in LOGIN, JAAS:
            for top, profile, admitted in (
                    (login + ELSEWHERE, here, False), (login + ELSEWHERE, here + "sasl.username=ana\n", False),
                    (login + ELSEWHERE, here + LOGIN, True), (login, here, True), (login + here, "", True),
                    (login + here.replace("\n", ", 127.0.0.1:1\n"), here, True)):
                equal((top, profile, is_admitted(root, protocol + top, profile)), (top, profile, admitted))


def test_key(root):
    ca = certificate(f"{root}/ca")
    server, client = certificate(f"{root}/server", ca=ca), certificate(f"{root}/client", "/CN=ana", ca)
    with Broker(f"{root}/log", "--listen", "127.0.0.1:0", "--tls-cert", f"{server}.pem", "--tls-key", f"{server}.key",
                "--tls-client-ca", f"{ca}.pem") as broker:
        here = f"bootstrap.servers=127.0.0.1:{broker.port}\n"
        key = f"ssl.certificate.location={client}.pem\nssl.key.location={client}.key\n"
        top = f"{ELSEWHERE}security.protocol=SSL\nssl.ca.location={ca}.pem\n{key}"
        equal([is_admitted(root, top, profile) for profile in (here, here + key)], [False, True])


def test_registry(root):
    class Registry(BaseHTTPRequestHandler):
        def do_GET(self):
            seen.add("Authorization" in self.headers)
            self.send_response_only(404)
            self.end_headers()

    seen, registry = set(), HTTPServer(("127.0.0.1", 0), Registry)
    threading.Thread(target=registry.serve_forever, daemon=True).start()
    url = f"schema.registry.url=http://127.0.0.1:{registry.server_port}"
    for login in "basic.auth.user.info=ana:sesame\n", "schema.registry.bearer.auth.token=sesame\n":
        for top, profile, sent in ((f"{url}/a\n", f"{url}/b\n", False), (f"{url}/a\n", f"{url}/a/\n", True),
                                   (ELSEWHERE + f"{url}/a\n", "bootstrap.servers=127.0.0.1:2\n", True),
                                   (ELSEWHERE, f"bootstrap.servers=127.0.0.1:2\n{url}/b\n", False),
                                   ("", f"{url}/b\n", True)):
            seen.clear()
            with_profile(root, login + top, profile, "produce", "t", "-d", f"{root}/log", "--value", "{}",
                         "--value-schema", "registry")
            equal((top, profile, seen), (top, profile, {sent}))


if __name__ == "__main__":
    main(globals())
