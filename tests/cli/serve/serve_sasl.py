#!/usr/bin/env python3
# ctest: threads sample
"""SASL logins, re-authentication, the limits before login, and the SCRAM admin APIs."""

import contextlib
import hashlib
import struct
import subprocess
import tempfile
import time
import urllib.request

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from confluent_kafka import KafkaException, admin
from ports import free_ports
from secure_broker import SPOOL, TIMEOUT, Broker, Client, certificate, plain_users, sized, string, until

SHA256, SHA512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
MECHANISMS = ("PLAIN", SHA256, SHA512)
UNSUPPORTED, ILLEGAL_STATE, FAILED, NOT_FOUND, DUPLICATE, UNACCEPTABLE = 33, 34, 58, 91, 92, 93
METADATA = Client.frame(3, 1, struct.pack(">i", -1))
ODD_NAME = "a,b=\u00e9"


def properties(more=None):
    return {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": ",".join(MECHANISMS),
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": plain_users({"alice": "pencil", "bob": "pen"}),
            "connection.failed.authentication.delay.ms": 1, **(more or {})}


def served(client):
    try:
        client.socket.sendall(METADATA)
        return bool(client.read_frame())
    except ConnectionError:
        return False


def logged_in(broker):
    client = Client(broker.port)
    assert client.login("alice", "pencil") == 0
    return client


def compact(data):
    return bytes([len(data) + 1]) + data


def upsertion(user, mechanism=1, iterations=4096, salt=b"sixteen byte salt"):
    salted = hashlib.pbkdf2_hmac("sha256" if mechanism == 1 else "sha512", b"pencil", salt, iterations)
    return compact(user.encode()) + struct.pack(">bi", mechanism, iterations) + compact(salt) + compact(salted) + b"\0"


def alter(client, *upsertions, delete=None):
    """Returns the error code of the only user in the request."""
    deletions = b"\2" + compact(delete.encode()) + b"\1\0" if delete else b"\1"
    reply = client.ask(51, 0, b"\0" + deletions + bytes([len(upsertions) + 1]) + b"".join(upsertions) + b"\0")
    assert reply[5] == 2
    return struct.unpack_from(">h", reply, 6 + reply[6])[0]


def salt_of(broker, user):
    client = Client(broker.port)
    assert client.handshake(SHA256) == 0
    error, challenge = client.authenticate(b"n,,n=" + user + b",r=x")
    assert error == 0
    return challenge.split(b",", 1)[1]


def credentials_on_a_plaintext_broker(broker):
    client = Client(broker.port)
    assert client.handshake("PLAIN") == client.authenticate(b"\0a\0b")[0] == ILLEGAL_STATE
    for bad in (upsertion(""), upsertion("x", 1, 4095), upsertion("x", 1, 16385), upsertion("x", salt=b"")):
        assert alter(client, bad) == UNACCEPTABLE
    assert alter(client, upsertion("x", 3)) == UNSUPPORTED
    assert alter(client, upsertion("x", 1), upsertion("x", 2)) == DUPLICATE
    assert alter(client, delete="x") == NOT_FOUND
    assert alter(client, upsertion("x")) == alter(client, delete="x") == 0
    assert alter(client, upsertion("alice")) == alter(client, upsertion(ODD_NAME)) == 0
    assert alter(client, upsertion("alice"), delete="alice") == DUPLICATE

    library = admin.AdminClient({"bootstrap.servers": f"127.0.0.1:{broker.port}"})
    info = admin.ScramCredentialInfo(admin.ScramMechanism.SCRAM_SHA_512, 8192)
    change = admin.UserScramCredentialUpsertion("alice", info, b"pencil")
    library.alter_user_scram_credentials([change])["alice"].result(TIMEOUT)
    users = library.describe_user_scram_credentials().result(TIMEOUT)
    iterations = {name: [i.iterations for i in user.scram_credential_infos] for name, user in users.items()}
    assert iterations == {"alice": [4096, 8192], ODD_NAME: [4096]}, iterations
    missing = library.describe_user_scram_credentials(["x"])["x"].exception(TIMEOUT)
    assert isinstance(missing, KafkaException) and missing.args[0].code() == NOT_FOUND


def logins(broker):
    for mechanism in MECHANISMS:
        for version in (0, 1):
            client = Client(broker.port)
            assert client.login("alice", "pencil", mechanism, version) == 0 and served(client)
            assert client.handshake(mechanism) == ILLEGAL_STATE and served(client)
        known, unknown = Client(broker.port), Client(broker.port)
        assert known.login("alice", "pencils", mechanism) == unknown.login("x\n\x1b", "pencil", mechanism) == FAILED
        assert known.message == unknown.message and known.closed() and unknown.closed()
    assert Client(broker.port).login(ODD_NAME, "pencil", SHA256) == 0
    assert Client(broker.port).login(ODD_NAME, "pencil", SHA512) == FAILED
    assert r"x\\x0a\\x1b" in broker.log() and "pencil" not in broker.log()


def out_of_order(broker):
    client = Client(broker.port)
    assert client.ask(18, 0, b"")[:2] == b"\0\0" and not served(client)
    client = Client(broker.port)
    assert client.handshake("GSSAPI") == UNSUPPORTED and client.closed()
    client = Client(broker.port)
    assert client.handshake("PLAIN") == 0 and client.handshake("PLAIN") == ILLEGAL_STATE and client.closed()
    for version in (0, 1):
        client = Client(broker.port)
        assert client.handshake("PLAIN", version) == 0 and not served(client)
    client = Client(broker.port)
    assert client.handshake(SHA256) == client.authenticate(b"n,,n=alice,r=x")[0] == 0 and not served(client)
    for data in (sized(b""), struct.pack(">i", 524289), Client.frame(36, 1, sized(b"\0alice\0pencil"))):
        client = Client(broker.port)
        client.socket.sendall(data)
        assert client.closed()
    assert logged_in(broker).authenticate(bytes(600_000))[0] == ILLEGAL_STATE


def pipelining(broker):
    for password in ("wrong", "pencil"):
        client = Client(broker.port)
        create_topic = struct.pack(">i", 1) + string(password) + struct.pack(">ihiiib", 1, 1, 0, 0, 10000, 0)
        client.socket.sendall(Client.frame(17, 1, string("PLAIN")) +
                              Client.frame(36, 1, sized(b"\0alice\0" + password.encode())) +
                              Client.frame(19, 2, create_topic))
        client.read_frame()
        client.read_frame()
        assert client.closed() if password == "wrong" else client.read_frame()
    topics = client.ask(3, 1, struct.pack(">i", -1))
    assert b"pencil" in topics and b"wrong" not in topics


def real_clients(broker, ca):
    address = f"127.0.0.1:{broker.port}"
    for mechanism in MECHANISMS:
        config = {"security.protocol": "SASL_SSL", "ssl.ca.location": ca + ".pem", "sasl.mechanism": mechanism,
                  "sasl.username": "alice", "sasl.password": "pencil"}
        library = admin.AdminClient({"bootstrap.servers": address, **config})
        assert "pencil" in library.list_topics(timeout=TIMEOUT).topics
        flags = ["-b", address, "-t", "pencil", *(f"-X{key}={value}" for key, value in config.items())]
        subprocess.run([SPOOL, "produce", *flags], input=mechanism, text=True, check=True, timeout=TIMEOUT)
    consumed = subprocess.check_output([SPOOL, "consume", *flags, "-o", "beginning", "-e"], text=True, timeout=TIMEOUT)
    assert tuple(consumed.split()) == MECHANISMS, consumed


def reauthentication(broker):
    client = logged_in(broker)
    assert client.login("alice", "pencil") == 0 and client.lifetime_ms == 600_000 and served(client)
    for user, password in (("bob", "pen"), ("alice", "pen")):
        client = logged_in(broker)
        assert client.login(user, password) == FAILED and client.closed()
    for mechanism in ("PLAIN", SHA512):
        client = logged_in(broker)
        assert client.handshake(mechanism) == 0
        assert not served(client) if mechanism == "PLAIN" else client.closed()
    # SCRAM-SHA-256 sessions last a millisecond. An expired session can only be renewed.
    expired, renewed = Client(broker.port), Client(broker.port)
    assert renewed.login("alice", "pencil", SHA256) == expired.login("alice", "pencil", SHA256) == 0
    until(lambda: not served(expired))
    assert renewed.login("alice", "pencil", SHA256) == 0 and renewed.lifetime_ms == 1


def idle_connections_give_way(broker):
    established, slow = logged_in(broker), Client(broker.port)
    idle = []
    for _ in range(20):
        idle.append(Client(broker.port, source="127.0.0.2"))
        idle[-1].ask(18, 0, b"")
    assert served(logged_in(broker)) and served(established) and slow.login("alice", "pencil") == 0
    assert idle[0].closed()


def main(root):
    directory, ca = root + "/data", certificate(root + "/ca")
    tls = ("--listen", "127.0.0.1:0", "--tls-cert", ca + ".pem", "--tls-key", ca + ".key")
    with Broker(directory, "--listen", "127.0.0.1:0") as broker:
        credentials_on_a_plaintext_broker(broker)

    metrics = f"127.0.0.1:{free_ports(1)[0]}"
    with Broker(directory, "--metrics", metrics, properties=properties()) as broker:
        logins(broker)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{metrics}/metrics") as page:
            assert b"_failed_authentication_total 7\n" in page.read()
        out_of_order(broker)
        pipelining(broker)
        decoy = salt_of(broker, b"nobody")
        assert len(decoy) == len(salt_of(broker, b"alice"))

    with Broker(directory, properties=properties({
            "connections.max.reauth.ms": 600_000, "max.connections": 10,
            "listener.name.sasl_plaintext.scram-sha-256.connections.max.reauth.ms": 1,
            "connection.failed.authentication.delay.ms": 200})) as broker:
        assert salt_of(broker, b"nobody") == decoy
        began = time.monotonic()
        assert Client(broker.port).login("alice", "pen") == FAILED and time.monotonic() - began > 0.15
        reauthentication(broker)
        idle_connections_give_way(broker)

    with Broker(directory, *tls, "--sasl", properties={"super.users": "User:alice"}) as broker:
        real_clients(broker, ca)

    # Connections that never log in leave the broker descriptors for its files.
    no_authorizer = {"authorizer.class.name": ""}
    with Broker(directory, properties=properties(no_authorizer), launcher=["prlimit", "--nofile=256"]) as broker:
        idle = []
        for _ in range(450):
            idle.append(Client(broker.port))
            with contextlib.suppress(ConnectionError):
                idle[-1].ask(18, 0, b"")  # ApiVersions: the broker has accepted or refused it
        subprocess.run([SPOOL, "produce", "-d", directory, "new"], input=b"a\n", check=True, timeout=60)

    with Broker(directory, *tls, properties={"spool.login.timeout.ms": 100, **no_authorizer}) as broker:
        assert Client(broker.port).closed() and "did not finish its TLS handshake" in broker.log()
    with Broker(directory, properties=properties({"spool.login.timeout.ms": 100})) as broker:
        assert Client(broker.port).closed() and "did not finish its login" in broker.log()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(temporary)
