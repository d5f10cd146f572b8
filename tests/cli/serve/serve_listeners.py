#!/usr/bin/env python3
# ctest: threads slow
"""Named listeners: their configs and flags, advertised addresses and certificate reload."""

import os
import re
import signal
import ssl
import struct
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

import search_path  # noqa: F401
from harness import equal
from ports import free_ports
from raw_admin import BROKER, FROM_DEFAULT, FROM_START, SET, Admin
from secure_broker import SPOOL, TIMEOUT, Broker, Client, certificate, plain_users, string, until

INVALID_CONFIG = 40
SECRET = "hunter2"


def spool(*args, stdin=""):
    return subprocess.run([SPOOL, *args], input=stdin, capture_output=True, text=True, timeout=TIMEOUT, check=False)


def read_node(data):
    """Returns the node id, its address and the remaining bytes."""
    node, size = struct.unpack_from(">ih", data)
    host, port = struct.unpack_from(f">{size}si", data, 6)
    return node, f"{host.decode()}:{port}", data[10 + size:]


def brokers(client):
    reply = client.ask(3, 1, bytes(4))
    found, rest = {}, reply[4:]
    for _ in range(struct.unpack_from(">i", reply)[0]):
        node, found[node], rest = read_node(rest)
        rest = rest[2:]  # no rack
    return found


def coordinator(client):
    return read_node(client.ask(10, 0, string("g"))[2:])[:2]


def logged_in(port, ca=None):
    client = Client(port, ca)
    equal(client.login("ann", SECRET), 0)
    return client


def rejected(*args):
    try:
        brokers(Client(*args))
    except (ConnectionError, ssl.SSLError):
        return True
    return False


def keystore(path):
    Path("new").write_text(Path(path + ".pem").read_text() + Path(path + ".key").read_text())
    os.rename("new", "keystore")
    return "keystore"


def test_refused_settings():
    tls = "listeners=SSL://127.0.0.1:0\nssl.keystore.location=missing\n"
    sasl = "listeners=SASL_PLAINTEXT://127.0.0.1:0\nsasl.enabled.mechanisms=PLAIN\n"
    jaas = sasl + "listener.name.sasl_plaintext.plain.sasl.jaas.config="
    users = plain_users({"ann": SECRET})
    both = tls + "listeners=SSL://127.0.0.1:0,PLAINTEXT://127.0.0.1:0\n"
    for text, flags, want in [
        (tls + "ssl.client.auht=required", "", "did you mean 'ssl.client.auth'"),
        (tls + "ssl.client.auth=true", "", "file:3: broker config 'ssl.client.auth': 'true' is not supported"),
        (tls + "ssl.client.auth=", "", "'' is not supported"),
        (tls + "ssl.client.auth=required", "", "needs ssl.truststore.location"),
        (tls + "listener.name.sll.ssl.client.auth=required", "", "no listener named SLL"),
        (tls + "listener.name.ssl.super.users=User:a", "", "unknown or not supported"),
        (tls + "advertised.listeners=PLAINTEXT://localhost:1", "", "no listener named PLAINTEXT"),
        (tls + "principal.builder.class=org.example.Builder", "", "not supported"),
        (tls + "ssl.engine.factory.class=org.example.Engine", "", "not supported"),
        (tls + "ssl.principal.mapping.rules=RULE:(", "", "file:3: "),
        (tls + f"ssl.keystore.key={SECRET}", "", "set only one"),
        (tls, "--listen 127.0.0.1:0", "listener SSL: "),
        (tls, "--sasl", "cannot be combined"),
        (both + "listener.name.plaintext.ssl.client.auth=required", "", "is PLAINTEXT"),
        (both, "--listen 127.0.0.1:0", "cannot replace"),
        (both, "--advertise localhost:1", "to one port"),
        (sasl, "", "needs listener.name.sasl_plaintext.plain.sasl.jaas.config"),
        (sasl + "sasl.enabled.mechanisms=,", "", "needs sasl.enabled.mechanisms"),
        (sasl + "sasl.enabled.mechanisms=PLAIN,GSSAPI", "", "'GSSAPI' is not supported"),
        (sasl + "sasl.enabled.mechanisms=OAUTHBEARER", "", "'OAUTHBEARER' is not supported"),
        (sasl + "connections.max.reauth.ms=1h", "", "not a number"),
        (sasl + "sasl.jaas.config=" + users, "", "LISTENER.MECHANISM"),
        (jaas + users.replace("apache", "example"), "", "login module must be"),
        (jaas + users[:-1], "", "expected one entry"),
        (jaas + users + users, "", "expected one entry"),
        (jaas + users.replace("user_", "usr_"), "", "unsupported option"),
        ("listeners=OUT://127.0.0.1:0", "", "must map 'OUT'"),
        ("sasl.enabled.mechanisms=PLAIN", "", "no listener uses TLS or SASL"),
        ("authorizer.class.name=org.example.Authorizer", "", "not supported"),
        ("super.users=User:a,User:b", "--sasl", "semicolons"),
        ("super.users=User:a, User:b", "--sasl", "semicolons"),
        ("inter.broker.listener.name=SSL", "--peers 1@127.0.0.1:0 --peer-plaintext", "use --peer-cert"),
        ("", "--tls-client-ca ca.pem", "needs --tls-cert"),
    ]:
        Path("file").write_text(text)
        done = spool("serve", "-d", "log", "--stdin-eof-exits", "--properties", "file", *flags.split())
        assert done.returncode == 2 and want in done.stderr and SECRET not in done.stderr, (text, done)


def test_warnings():
    """The missing keystore stops the broker before it opens any socket."""
    Path("file").write_text(
        "listeners=OPEN://:0,LOCAL://127.0.0.1:0,PLAIN://:0,SCRAM://:0,SSL://:0\n"
        "listener.security.protocol.map=OPEN:PLAINTEXT,LOCAL:PLAINTEXT,PLAIN:SASL_PLAINTEXT,SCRAM:SASL_PLAINTEXT\n"
        "sasl.enabled.mechanisms=SCRAM-SHA-256\nlistener.name.plain.sasl.enabled.mechanisms=PLAIN\n"
        f"listener.name.plain.plain.sasl.jaas.config={plain_users({'ann': SECRET})}\n"
        "ssl.keystore.location=missing\nallow.everyone.if.no.acl.found=true\n")
    log = spool("serve", "-d", "log", "--stdin-eof-exits", "--properties", "file").stderr
    equal(re.findall(r"listener (\w+) on .*(unauthenticated|PLAIN without TLS)", log),
          [("OPEN", "unauthenticated"), ("PLAIN", "PLAIN without TLS"), ("SSL", "unauthenticated")])
    assert "allow.everyone.if.no.acl.found has no effect" in log, log


def test_kraft_file():
    ca, other = certificate("ca"), certificate("other")
    clear, tls, secure, controller = free_ports(4)
    jaas = "listener.name.secure.plain.sasl.jaas.config"
    with Broker("log", properties={
        "process.roles": "broker,controller",
        "listeners": f"clear://127.0.0.1:{clear},SSL://127.0.0.1:{tls},SECURE://127.0.0.1:{secure},"
                     f"CTL://127.0.0.1:{controller}",
        "advertised.listeners": "SECURE://secure.invalid:3,CTL://localhost:4,CLEAR://clear.invalid:0",
        "listener.security.protocol.map": "CLEAR:PLAINTEXT, SECURE:SASL_SSL, CTL:SASL_SSL",
        "controller.listener.names": "CTL",
        "inter.broker.listener.name": "SECURE",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "ssl.client.auth": "required",
        "ssl.truststore.certificates": Path("ca.pem").read_text().strip().replace("\n", " \\\n"),
        "listener.name.ssl.ssl.keystore.location": keystore(ca),
        "listener.name.secure.ssl.keystore.certificate.chain": Path("other.pem").read_text().replace("\n", "\\n"),
        "listener.name.secure.ssl.keystore.key": Path("other.key").read_text().replace("\n", ""),
        "listener.name.secure.sasl.enabled.mechanisms": "PLAIN",
        "listener.name.secure.plain.connections.max.reauth.ms": 3_600_000,
        "listener.name.ctl.plain.sasl.jaas.config": plain_users({"node": SECRET}),
        jaas: plain_users({"ann": SECRET}),
    }) as broker:
        ann = logged_in(secure, other)
        equal(ann.lifetime_ms, 3_600_000)
        for client, address in [(Client(clear), f"clear.invalid:{clear}"), (ann, "secure.invalid:3"),
                                (Client(tls, ca, certificate("app", "/CN=app", ca)), f"127.0.0.1:{tls}")]:
            equal(brokers(client), {1: address})
            equal(coordinator(client), (1, address))
            assert address.split(":")[0].encode() in client.ask(60, 0, bytes(3))
        assert rejected(tls, ca) and rejected(controller)
        assert "set listener.name.secure.ssl.client.auth" in broker.log()

        configs = Admin.configs(ann, BROKER, "1")
        equal(configs["ssl.client.auth"], ("required", FROM_START))
        equal(configs["ssl.principal.mapping.rules"], ("DEFAULT", FROM_DEFAULT))
        equal(configs[jaas], (None, FROM_START))
        with_synonyms = ann.ask(32, 1, struct.pack(">ib", 1, BROKER) + string("1") + struct.pack(">ib", -1, 1))
        for secret in (SECRET, "PRIVATE KEY"):
            assert secret.encode() not in with_synonyms and secret not in broker.log()
        for name in (jaas, "listeners", "super.users", "ssl.client.auth"):
            equal(Admin.alter(ann, BROKER, "1", (SET, name, "none")), INVALID_CONFIG)


def test_reload():
    first, second = certificate("first"), certificate("second")
    location = "listener.name.ssl.ssl.keystore.location"
    with Broker("log", "--listen", "127.0.0.1:0", "--tls-cert", keystore(first)) as broker:
        client = Client(broker.port, first)
        equal(Admin.alter(client, BROKER, "1", (SET, location, keystore(second))), 0)
        assert not rejected(broker.port, second)
        equal(Admin.alter(client, BROKER, "1", (SET, location, "first.pem")), INVALID_CONFIG)
        equal(Admin.alter(client, BROKER, "", (SET, location, "keystore")), INVALID_CONFIG)
        Path("keystore").write_text("garbage")
        equal(Admin.alter(client, BROKER, "1", (SET, location, "keystore")), INVALID_CONFIG)
        assert not rejected(broker.port, second) and "keeps its previous certificates" in broker.log()
        keystore(first)
        broker.process.send_signal(signal.SIGHUP)
        until(lambda: not rejected(broker.port, first))
        keystore(second)
        until(lambda: not rejected(broker.port, second))
        equal(brokers(client), {1: f"127.0.0.1:{broker.port}"})


def test_local_commands_need_no_login():
    ca = certificate("ca")
    with Broker("log", "--listen", "127.0.0.1:0", "--tls-cert", "ca.pem", "--tls-key", "ca.key",
                "--tls-client-ca", "ca.pem", "--sasl") as broker:
        equal(broker.log(), "")
        assert rejected(broker.port, ca, ca)
        equal(spool("-d", "log", "produce", "t", stdin="a\n").returncode, 0)
        equal([spool("-d", "log", "consume", "t", "-g", "g").stdout for _ in range(2)], ["a\n", ""])


def test_cluster():
    nodes = (1, 2, 3)
    peers = ",".join(f"{node}@127.0.0.1:{port}" for node, port in zip(nodes, free_ports(3), strict=True))
    ports = {node: free_ports(2) for node in nodes}

    def start(node, secured=True):
        """Each node has a name of its own for its PLAINTEXT listener."""
        clear, login = ports[node]
        properties = {"listeners": f"N{node}://127.0.0.1:{clear}",
                      "listener.security.protocol.map": f"N{node}:PLAINTEXT,OUT:SASL_PLAINTEXT"}
        if secured:
            properties |= {"listeners": f"OUT://127.0.0.1:{login}," + properties["listeners"],
                           "advertised.listeners": f"OUT://out.invalid:{node}",
                           "sasl.enabled.mechanisms": "PLAIN",
                           "listener.name.out.plain.sasl.jaas.config": plain_users({"ann": SECRET})}
        return Broker(f"log{node}", "--node-id", str(node), "--peers", peers, properties=properties)

    with ExitStack() as stack:
        assert "use --peer-cert" in stack.enter_context(start(1)).log()
        stack.enter_context(start(2))
        with start(3, secured=False):
            until(lambda: brokers(Client(ports[1][0])) == {n: f"127.0.0.1:{ports[n][0]}" for n in nodes})
            client = logged_in(ports[1][1])
            until(lambda: brokers(client) == {1: "out.invalid:1", 2: "out.invalid:2"})
        stack.enter_context(start(3))
        until(lambda: brokers(client) == {n: f"out.invalid:{n}" for n in nodes})
        until(lambda: coordinator(client) in [(n, f"out.invalid:{n}") for n in nodes])
        answers = [spool("-d", f"log{n}", "groups", "describe", "g") for n in (1, 2)]
        assert all(done.returncode == 3 for done in answers), answers


if __name__ == "__main__":
    for test in (test_refused_settings, test_warnings, test_kraft_file, test_reload,
                 test_local_commands_need_no_login, test_cluster):
        with tempfile.TemporaryDirectory() as directory:
            os.chdir(directory)
            test()
