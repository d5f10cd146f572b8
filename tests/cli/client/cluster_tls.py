#!/usr/bin/env python3
# ctest: slow
"""Clusters with TLS and logins, by librdkafka and by connections of our own. The server here stands in
front of `spool serve`, which has neither: it ends TLS, and lets in who knows the password."""

import base64
import hashlib
import hmac
import os
import socket
import ssl
import struct
import subprocess
import sys
import threading

import search_path  # noqa: F401
from serve import SPOOL, Server, equal, main, string

USER, PASSWORD = "o=b,er", "geheim"
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]


def certificate(path, *more):
    """Of a server at 127.0.0.1, signed by itself; the key beside it."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-days", "2", "-subj", "/CN=" + os.path.basename(path), "-keyout", path + ".key",
                    "-out", path + ".pem", *more], check=True, capture_output=True)


def bytes_of(connection, n):
    out = b""
    while len(out) < n:
        more = connection.recv(n - len(out))
        if not more:
            raise ConnectionError
        out += more
    return out


def frame_of(connection):
    return bytes_of(connection, struct.unpack(">i", bytes_of(connection, 4))[0])


def send(connection, frame):
    connection.sendall(struct.pack(">i", len(frame)) + frame)


class Scram:
    """The server's side of RFC 5802."""

    def __init__(self, name):
        self.hash = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}[name]
        self.step = 0

    def mac(self, key, text):
        return hmac.digest(key, text, self.hash)

    def answer(self, message):
        """The next message; None for a wrong password."""
        self.step += 1
        if self.step == 1:
            equal(message[:3], b"n,,")
            self.all = message[3:]
            name, nonce = self.all.decode().split(",")
            equal(name, "n=o=3Db=2Cer")
            self.nonce = f"{nonce}xyz".encode()
            first = f"{nonce}xyz,s={base64.b64encode(b'salt').decode()},i=4096".encode()
            self.all += b"," + first
            return first
        bare, proof = message.rsplit(b",p=", 1)
        self.all += b"," + bare
        if bare != b"c=biws," + self.nonce:
            return None
        salted = hashlib.pbkdf2_hmac(self.hash, PASSWORD.encode(), b"salt", 4096)
        key = self.mac(salted, b"Client Key")
        signature = self.mac(hashlib.new(self.hash, key).digest(), self.all)
        if base64.b64decode(proof) != bytes(a ^ b for a, b in zip(key, signature)):
            return None
        return b"v=" + base64.b64encode(self.mac(self.mac(salted, b"Server Key"), self.all))


class Front:
    """Forwards to the server whose address it is given."""

    def __init__(self, context=None, login=False):
        self.context, self.login = context, login
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.port = None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            connection = self.listener.accept()[0]
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        try:
            if self.context:
                connection = self.context.wrap_socket(connection, server_side=True)
            behind = socket.create_connection(("127.0.0.1", self.port))
            if self.login and not self.let_in(connection, behind):
                return
            threading.Thread(target=self.pump, args=(behind, connection), daemon=True).start()
            self.pump(connection, behind)
        except (OSError, ConnectionError):
            connection.close()

    @staticmethod
    def pump(one, other):
        try:
            while data := one.recv(1 << 16):
                other.sendall(data)
        except (OSError, ValueError):
            pass
        for end in (one, other):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def let_in(self, connection, behind):
        scram = None
        while True:
            frame = frame_of(connection)
            key, version, correlation, size = struct.unpack(">hhih", frame[:10])
            body = frame[10 + size:]
            head = struct.pack(">i", correlation)
            if key == 18 and version > 0:
                send(connection, head + struct.pack(">hihhh", 35, 1, 18, 0, 0))
            elif key == 18:
                send(behind, frame)
                reply = frame_of(behind)
                count = struct.unpack(">i", reply[6:10])[0]
                send(connection, reply[:6] + struct.pack(">i", count + 2) + reply[10:] +
                     struct.pack(">hhhhhh", 17, 0, 1, 36, 0, 1))
            elif key == 17:
                name = body[2:].decode()
                scram = None if name == "PLAIN" else Scram(name) if name in MECHANISMS else None
                send(connection, head + struct.pack(">hi", 0 if name in MECHANISMS else 33, 3) +
                     b"".join(string(m) for m in MECHANISMS))
            elif key == 36:
                token = body[4:]
                if scram:
                    answer = scram.answer(token)
                else:
                    good = token == b"\0" + USER.encode() + b"\0" + PASSWORD.encode()
                    answer = b"" if good else None
                if answer is None:
                    send(connection, head + struct.pack(">h", 58) + string("no such user") +
                         struct.pack(">iq", 0, 0))
                    return False
                send(connection, head + struct.pack(">hhi", 0, -1, len(answer)) + answer +
                     struct.pack(">q", 0))
                if not scram or scram.step == 2:
                    return True


def spool(*argv, status=0, given=None):
    done = subprocess.run([SPOOL, *argv], input=given, capture_output=True, timeout=100)
    assert done.returncode == status, (done.returncode, done.stderr)
    return done.stdout if status == 0 else done.stderr.decode()


def properties(**all):
    return [w for name, value in all.items() for w in ("-X", f"{name.replace('_', '.')}={value}")]


def start(root, front):
    server = Server(os.path.join(root, "log"), "--advertise", front.address)
    front.port = server.port
    return server


LINES = b"".join(b"%d\n" % n for n in range(50000))


def test_tls(root):
    mine, other = os.path.join(root, "mine"), os.path.join(root, "other")
    certificate(mine, "-nodes", "-addext", "subjectAltName=IP:127.0.0.1")
    certificate(other, "-passout", "pass:locked", "-addext", "subjectAltName=DNS:example.org")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(mine + ".pem", mine + ".key")
    context.load_verify_locations(other + ".pem")
    context.verify_mode = ssl.CERT_REQUIRED
    front = Front(context)
    server = start(root, front)
    tls = ["-b", front.address, *properties(
        security_protocol="ssl", ssl_ca_location=mine + ".pem",
        ssl_certificate_location=other + ".pem", ssl_key_location=other + ".key",
        ssl_key_password="locked")]
    spool("produce", "t", *tls, given=LINES)
    equal(spool("consume", "t", *tls), LINES)
    spool("topics", "alter", "t", "-c", "retention.ms=-1", *tls)
    copy = ["replay", "t", "--verbatim", "--to-dir"]
    spool(*copy, os.path.join(root, "copy"), *tls)
    equal(spool("consume", "t", "-d", os.path.join(root, "copy")), LINES)

    nowhere = os.path.join(root, "nowhere")
    for wrong, status, words in (
            (properties(ssl_ca_location=other + ".pem"), 7, "certificate"),
            (properties(ssl_ca_location=nowhere), 2, "nowhere"),
            (properties(ssl_key_password="x"), 2, "other.key"),
            (properties(ssl_cipher_suites="x"), 2, "ssl.cipher.suites"),
            (properties(security_protocol="plaintext"), 7, "cannot reach")):
        said = spool(*copy, nowhere, *tls, *wrong, status=status)
        assert words in said, said
        assert not os.path.exists(nowhere)
    # A certificate for another host, and who does not look.
    context.load_cert_chain(other + ".pem", other + ".key", password="locked")
    theirs = [*tls, *properties(ssl_ca_location=other + ".pem")]
    said = spool(*copy, nowhere, *theirs, status=7)
    assert "certificate" in said, said
    for name, value in (("ssl_endpoint_identification_algorithm", "none"),
                        ("enable_ssl_certificate_verification", "false")):
        spool(*copy, os.path.join(root, name), *theirs, *properties(**{name: value}))
    equal(server.end()[0], 0)


def test_logins(root):
    front = Front(login=True)
    server = start(root, front)
    spool("produce", "t", "-d", os.path.join(root, "log"), given=LINES)
    for name in MECHANISMS:
        login = ["-b", front.address, *properties(
            security_protocol="SASL_PLAINTEXT", sasl_mechanism=name, sasl_username=USER,
            sasl_password=PASSWORD)]
        copy = os.path.join(root, name)
        spool("replay", "t", "--verbatim", "--to-dir", copy, *login)
        equal(spool("consume", "t", "-d", copy), LINES)
        nowhere = os.path.join(root, "nowhere")
        said = spool("replay", "t", "--verbatim", "--to-dir", nowhere, *login, "-X", "sasl.password=x",
                     status=7)
        assert "SASL authentication" in said, said
        said = spool("replay", "t", "--verbatim", "--to-dir", nowhere, *login, "-X",
                     "sasl.mechanism=GSSAPI", status=2)
        assert "sasl.mechanism=GSSAPI" in said, said
        assert not os.path.exists(nowhere)
        check_commands(login, name)
        said = spool("topics", "list", *login, "-X", "sasl.password=x", status=7)
        assert "no such user" in said, said
    equal(server.end()[0], 0)


def check_commands(login, topic):
    """What goes through librdkafka, both ways at once too."""
    few = b"".join(b"%d\n" % n for n in range(2000))
    spool("produce", topic, "-K", ":", "-p", "0", *login, given=b"k:v\n")
    spool("produce", topic, *login, given=few)
    equal(spool("consume", topic, "-K", ":", "-c", "2", *login), b"k:v\n:0\n")
    equal(spool("consume", topic, "-g", "g", "-F", "%v\\n", *login), b"v\n" + few)
    assert topic in spool("topics", "list", *login).decode().split()


def test_login_with_tls(root):
    mine = os.path.join(root, "mine")
    certificate(mine, "-nodes", "-addext", "subjectAltName=IP:127.0.0.1")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(mine + ".pem", mine + ".key")
    front = Front(context, login=True)
    server = start(root, front)
    check_commands(["-b", front.address, *properties(
        security_protocol="SASL_SSL", ssl_ca_location=mine + ".pem", sasl_mechanism="SCRAM-SHA-512",
        sasl_username=USER, sasl_password=PASSWORD)], "t")
    equal(server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
