#!/usr/bin/env python3
# ctest: threads
"""TLS listeners: the transport, key formats, client certificates and reloading."""

import contextlib
import os
import random
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
import harness
from harness import batch
from secure_broker import SPOOL, TIMEOUT, Broker, Client, certificate, until, write_jks

LISTENER = {"listeners": "SSL://127.0.0.1:0", "ssl.keystore.location": "broker.all"}
MUTUAL = {"ssl.truststore.location": "ca.pem", "ssl.client.auth": "required"}
VERSIONS = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3


def start(properties):
    return Broker(tempfile.mkdtemp(dir="."), properties=LISTENER | properties)


def join(target, *sources):
    Path("new").write_bytes(b"".join(Path(source).read_bytes() for source in sources))
    os.rename("new", target)


def openssl(words):
    return subprocess.run(["openssl", *words.split()], check=True, capture_output=True).stdout


def context(version):
    tls = ssl.create_default_context(cafile="ca.pem")
    tls.verify_flags = ssl.VERIFY_DEFAULT
    tls.minimum_version = tls.maximum_version = version
    return tls


def connect(broker, version):
    client = harness.Client(broker)
    client.socket = context(version).wrap_socket(client.socket, server_hostname="localhost")
    return client


def served(broker, ca="ca", cert=None):
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        return Client(broker.port, ca, cert).ask(18, 0, b"")[:2] == b"\0\0"
    return False


def logs(broker, text):
    until(lambda: text.replace("\\", "\\\\") in broker.log())


def send_with_split_record(broker, version, frame):
    """Leaves most of the last record inside the broker's OpenSSL before sending the last byte."""
    raw, incoming, outgoing = Client(broker.port).socket, ssl.MemoryBIO(), ssl.MemoryBIO()
    raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    tls = context(version).wrap_bio(incoming, outgoing, server_hostname="localhost")

    def complete(step):
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                return step()
            raw.sendall(outgoing.read())
            assert incoming.write(raw.recv(65536))

    complete(tls.do_handshake)
    tls.write(frame[:-16384])
    tls.write(frame[-16384:])
    raw.sendall(outgoing.read(outgoing.pending - 1))
    assert served(broker) and served(broker)  # gives the broker time to read
    return complete(tls.read)[8:]


def test_transport():
    value = random.Random(1).randbytes(700_000)
    large, small = batch([value]), batch([value[:30_000]])
    with start({}) as broker:
        for version in VERSIONS:
            client, topic = connect(broker, version), version.name
            until(lambda client=client, topic=topic: client.metadata(topic)[1] == 0)
            for offset, sent in enumerate([client.send(0, 3, client.produce_body(topic, large, 1)) for _ in range(8)]):
                assert client.produced(topic, client.receive(sent)) == (0, offset)
            # The responses overflow the socket buffers of connections that share a thread.
            readers = [connect(broker, version) for _ in range(4)]
            for reader in readers * 2:
                reader.send(1, 4, client.fetch_body(topic, 0, bytes_max=1 << 24))
            readers.pop().socket.close()
            for correlation in 1, 2:
                for reader in readers:
                    stream = reader.socket.makefile("rb", 1)
                    size, answered = struct.unpack(">ii", stream.read(8))
                    assert answered == correlation and stream.read(size - 4).count(value) == 8
            frame = Client.frame(0, 3, client.produce_body(topic, small, 1))
            assert client.produced(topic, send_with_split_record(broker, version, frame)) == (0, 8)
            # A request just before close_notify is handled, and the broker closes in order.
            client.send(0, 3, client.produce_body(topic, small, 0))
            client.socket.unwrap()
            assert readers[0].fetch(topic, 9, wait_ms=10_000)[:2] == (0, 10)
        assert not served(broker, ca=None)
        logs(broker, "the client sent plaintext")
        assert not served(broker, ca="stranger")
        logs(broker, "broker's certificate")
        client = connect(broker, VERSIONS[1])
        assert client.fetch(topic, 9)[0] == 0  # so the broker has finished the handshake too
        os.write(client.socket.fileno(), b"\x17\x03\x03\x00\x20" + bytes(32))
        logs(broker, "TLS error")


def rejects(message, properties):
    Path("bad").write_text("".join(f"{key}={value}\n" for key, value in (LISTENER | properties).items()))
    done = subprocess.run([SPOOL, "serve", "-d", "unused", "--properties", "bad"], capture_output=True, text=True,
                          timeout=TIMEOUT, check=False)
    assert done.returncode == 2 and message in done.stderr and "secret" not in done.stderr, done


def test_keystores():
    openssl("pkcs8 -topk8 -in broker.key -out locked.key -passout pass:secret")
    join("locked.pem", "locked.key", "broker.pem", "middle.pem")
    openssl("pkcs12 -export -in broker.all -out broker.p12 -passout pass:secret")
    write_jks("broker.jks", "broker.key", ["broker.pem", "middle.pem"], "store", "secret")
    for file, password in ("locked.pem", "key"), ("broker.p12", "keystore"), ("broker.jks", "key"):
        store = {"ssl.keystore.location": file, "ssl.keystore.password": "store"}
        with start(store | {f"ssl.{password}.password": "secret"}) as broker:
            assert served(broker)
        rejects("password is wrong", store | {f"ssl.{password}.password": "secret2"})
    join("mismatch", "broker.pem", "ca.key")
    for file, message in {"mismatch": "does not match", "broker.pem": "no private key",
                          "broker.key": "no certificate", "absent": "absent"}.items():
        rejects(message, {"ssl.keystore.location": file})
    rejects("truststore", {"ssl.client.auth": "required"})


def test_algorithms():
    suite = {"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256"}
    suites = {key: value + ", TLS_CHACHA20_POLY1305_SHA256" for key, value in suite.items()}
    for enabled, disabled in VERSIONS, VERSIONS[::-1]:
        with start(suites | {"ssl.enabled.protocols": enabled.name.replace("_", ".")}) as broker:
            assert "CHACHA20" in connect(broker, enabled).socket.cipher()[0]
            with contextlib.suppress(ssl.SSLError):
                assert not connect(broker, disabled)
            logs(broker, "ssl.enabled.protocols")
    rejects("TLSv1.1", {"ssl.enabled.protocols": "TLSv1.1"})
    rejects("TLS_TYPO", {"ssl.cipher.suites": "TLS_TYPO"})
    rejects("no suite", suite | {"ssl.enabled.protocols": "TLSv1.3"})


def test_client_certificates():
    certificate("ann", "/CN=ann", "ca")
    certificate("odd", r"/DC=org/street=x/O=a, b=#/UID=7+OU=z/emailAddress=a@b/CN= c ", "ca")
    os.environ["SSL_CERT_FILE"] = "stranger.pem"  # the system's CAs must not count
    with start(MUTUAL | {"ssl.principal.mapping.rules": "RULE:^CN=([a-z]+)$/$1/"}) as broker:
        assert served(broker, cert="ann")
        for cert, message in {None: "sent no certificate", "stranger": "is not trusted",
                              "odd": r"'CN=\ c\ ,1.2.840.113549.1.9.1=#1603614062,OU=z+UID=7,"
                                     r"O=a\, b\=\#,STREET=x,DC=org'"}.items():
            assert not served(broker, cert=cert)
            logs(broker, message)
    with start({"ssl.truststore.location": "middle.pem", "ssl.client.auth": "requested"}) as broker:
        assert served(broker) and served(broker, cert="broker") and not served(broker, cert="ann")


def test_reload():
    join("live", "broker.all")
    with start({"ssl.keystore.location": "live"}) as broker:
        old = Client(broker.port, "ca")
        join("live", "stranger.pem", "broker.key")
        broker.process.send_signal(signal.SIGHUP)
        logs(broker, "does not match")
        assert served(broker)
        join("live", "stranger.pem", "stranger.key")
        until(lambda: served(broker, ca="stranger"))
        assert old.ask(18, 0, b"")[:2] == b"\0\0"


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        os.chdir(root)
        certificate("broker", ca=certificate("middle", "/CN=middle", certificate("ca", "/CN=ca")))
        certificate("stranger", "/CN=stranger")
        join("broker.all", "broker.pem", "middle.pem", "broker.key")
        for test in test_transport, test_keystores, test_algorithms, test_client_certificates, test_reload:
            test()
