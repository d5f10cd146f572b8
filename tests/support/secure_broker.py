"""A broker with security settings, and a raw client that can use TLS and log in."""

import atexit
import base64
import hashlib
import hmac
import os
import signal
import socket
import ssl
import struct
import subprocess
import tempfile
import time
from pathlib import Path

from ports import free_ports

SPOOL = os.environ["SPOOL"]
TIMEOUT = 200 if os.environ.get("SPOOL_SANITIZE") else 20
SCRAM_HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}


def until(condition, timeout=TIMEOUT):
    deadline = time.monotonic() + timeout
    while not condition():
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.02)


def string(text):
    return struct.pack(">h", len(text.encode())) + text.encode()


def sized(data):
    return struct.pack(">i", len(data)) + data


def certificate(path, subject="/CN=localhost", ca=None):
    """Writes PATH.pem and PATH.key, valid for 127.0.0.1. `ca` is another such path; None self-signs."""
    signer = ["-CA", ca + ".pem", "-CAkey", ca + ".key"] if ca else []
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-days", "2", "-subj", subject, "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost",
                    "-keyout", path + ".key", "-out", path + ".pem", *signer], check=True, capture_output=True)
    return path


def write_jks(path, key_file, chain, store_password, key_password):
    """Writes a JKS keystore with one key entry, from PEM files."""
    def der(tag, data):
        return struct.pack(">BBH", tag, 0x82, len(data)) + data

    def sha1(password, data):
        return hashlib.sha1(password.encode("utf-16-be") + data).digest()

    key = subprocess.check_output(["openssl", "pkcs8", "-topk8", "-nocrypt", "-in", key_file, "-outform", "DER"])
    pad = bytes(20)
    while len(pad) < 20 + len(key):
        pad += sha1(key_password, pad[-20:])
    secret = bytes(a ^ b for a, b in zip(bytes(20) + key, pad, strict=False)) + sha1(key_password, key)
    data = struct.pack(">IIII", 0xFEEDFEED, 2, 1, 1) + string("key") + bytes(8)
    data += sized(der(0x30, bytes.fromhex("300c060a2b060104012a02110101") + der(4, secret)))
    data += struct.pack(">i", len(chain))
    for pem in chain:
        data += string("X.509") + sized(ssl.PEM_cert_to_DER_cert(Path(pem).read_text()))
    Path(path).write_bytes(data + sha1(store_password, b"Mighty Aphrodite" + data))


def plain_users(passwords):
    """The sasl.jaas.config value for a dict of users and passwords."""
    users = " ".join(f'user_{user}="{password}"' for user, password in passwords.items())
    return f"org.apache.kafka.common.security.plain.PlainLoginModule required {users};"


class Broker:
    """Runs `spool serve`; as a context manager it checks that the broker stops cleanly."""

    def __init__(self, directory, *flags, properties=None, launcher=()):
        # A reserved port cannot be taken by another test after this broker has stopped.
        flags = tuple(f"127.0.0.1:{free_ports(1)[0]}" if flag == "127.0.0.1:0" else flag for flag in flags)
        if properties:
            with open(directory + ".properties", "w") as file:
                file.writelines(f"{key}={value}\n" for key, value in properties.items())
            flags += ("--properties", file.name)
        self.stderr = tempfile.TemporaryFile()
        self.process = subprocess.Popen([*launcher, SPOOL, "serve", "-d", directory, "--print-address", *flags],
                                        stdout=subprocess.PIPE, stderr=self.stderr, text=True)
        atexit.register(self.process.kill)
        line = self.process.stdout.readline()
        assert line.startswith("BROKERS="), self.log()
        self.port = int(line.split(",")[0].rsplit(":", 1)[1])

    def log(self):
        return os.pread(self.stderr.fileno(), 1 << 24, 0).decode()

    def stop(self, how=signal.SIGTERM):
        self.process.send_signal(how)
        self.process.communicate(timeout=TIMEOUT)
        assert how == signal.SIGKILL or self.process.returncode == 0, self.log()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(self.log())
        self.stop(signal.SIGKILL if failure else signal.SIGTERM)


class Client:
    """One connection. `ca` turns TLS on; it and `cert` are results of certificate()."""

    def __init__(self, port, ca=None, cert=None, source="127.0.0.1"):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT, (source, 0))
        if ca:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.load_verify_locations(ca + ".pem")
            if cert:
                context.load_cert_chain(cert + ".pem", cert + ".key")
            self.socket = context.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.message = None  # of the last SaslAuthenticate response
        self.lifetime_ms = None

    @staticmethod
    def frame(key, version, body):
        """The body of a flexible version must start with the header's empty tag section."""
        return sized(struct.pack(">hhi", key, version, 1) + string("test") + body)

    def read(self, size):
        data = b""
        while len(data) < size:
            more = self.socket.recv(size - len(data))
            if not more:
                raise ConnectionError("the broker closed the connection")
            data += more
        return data

    def read_frame(self):
        return self.read(struct.unpack(">i", self.read(4))[0])

    def ask(self, key, version, body):
        """Returns the response without its correlation id."""
        self.socket.sendall(self.frame(key, version, body))
        return self.read_frame()[4:]

    def closed(self):
        """Waits for the broker to close the connection; False if it sends something instead."""
        try:
            return not self.socket.recv(1)
        except (ConnectionError, ssl.SSLError):
            return True

    def handshake(self, mechanism, version=1):
        return struct.unpack_from(">h", self.ask(17, version, string(mechanism)))[0]

    def authenticate(self, token):
        """Returns the error code and the broker's token."""
        reply = self.ask(36, 1, sized(token))
        error, size = struct.unpack_from(">hh", reply)
        end = 4 + max(size, 0)
        self.message, self.lifetime_ms = reply[4:end].decode(), struct.unpack(">q", reply[-8:])[0]
        return error, reply[end + 4:-8]

    def raw_token(self, token):
        self.socket.sendall(sized(token))
        return 0, self.read_frame()

    def login(self, user, password, mechanism="PLAIN", version=1):
        """Returns the error code. `version` is that of SaslHandshake."""
        if error := self.handshake(mechanism, version):
            return error
        exchange = self.authenticate if version else self.raw_token
        if mechanism == "PLAIN":
            return exchange(f"\0{user}\0{password}".encode())[0]
        digest = SCRAM_HASHES[mechanism]
        first = b"n=" + user.replace("=", "=3D").replace(",", "=2C").encode() + b",r=nonce"
        error, challenge = exchange(b"n,," + first)
        if error:
            return error
        nonce, salt, iterations = (part[2:] for part in challenge.split(b","))
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(salt), int(iterations))
        final = b"c=biws,r=" + nonce
        transcript = b",".join((first, challenge, final))
        key = hmac.digest(salted, b"Client Key", digest)
        signature = hmac.digest(hashlib.new(digest, key).digest(), transcript, digest)
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        error, verifier = exchange(final + b",p=" + base64.b64encode(proof))
        expected = hmac.digest(hmac.digest(salted, b"Server Key", digest), transcript, digest)
        assert error or verifier == b"v=" + base64.b64encode(expected)
        return error
