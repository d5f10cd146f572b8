"""Tries files of client properties, with their key stores, on a broker behind TLS."""

import hashlib
import os
import ssl
import struct
import subprocess
from pathlib import Path

from harness import SPOOL, equal, string
from tls_front import PASSWORD, Front, certificate, start

JAAS = "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "


def run(*argv, status=0, given="", **env):
    done = subprocess.run([SPOOL, *argv], input=given, capture_output=True, text=True, timeout=100,
                          env={**os.environ, **env})
    assert done.returncode == status, (argv, done.returncode, done.stderr)
    assert PASSWORD not in done.stderr and "storepw" not in done.stderr, done.stderr
    return done.stdout, done.stderr


class Cluster:
    """A broker behind TLS, with one record. It needs either a login or a client certificate."""

    def __init__(self, root, login):
        self.root = root
        certificate(root + "/ca", "-nodes", "-addext", "subjectAltName=IP:127.0.0.1")
        certificate(root + "/other", "-nodes", "-CA", root + "/ca.pem", "-CAkey", root + "/ca.key")
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(root + "/ca.pem", root + "/ca.key")
        if not login:
            self.context.load_verify_locations(root + "/ca.pem")
            self.context.verify_mode = ssl.CERT_REQUIRED
        front = Front(self.context, login)
        self.server = start(root, front)
        self.head = f"bootstrap.servers={'SASL_' * login}SSL://{front.address}"
        run("produce", "t", "-d", root + "/log", given="one\n")
        self.bundle("trust.pem", "other.pem", "ca.pem")
        self.pkcs12("trust.p12", "-nokeys", "-in", "trust.pem")

    def bundle(self, name, *parts):
        Path(self.root, name).write_text("".join(Path(self.root, p).read_text() for p in parts))

    def inline(self, name, line_break=" \\\n  "):
        return line_break.join(Path(self.root, name).read_text().splitlines())

    def pkcs12(self, name, *argv):
        subprocess.run(["openssl", "pkcs12", "-export", "-out", name, "-passout", "pass:storepw", *argv],
                       cwd=self.root, check=True)

    def jks(self, name, key=False, aliases=("other", "ca")):
        data = struct.pack(">III", 0xFEEDFEED, 2, len(aliases))
        for alias in aliases:
            der = ssl.PEM_cert_to_DER_cert(Path(self.root, alias + ".pem").read_text())
            data += struct.pack(">I", 1 if key else 2) + string(alias) + bytes(8)
            data += struct.pack(">I3sI", 3, b"key", 1) * key
            data += string("X.509") + struct.pack(">I", len(der)) + der
        digest = hashlib.sha1("storepw".encode("utf-16-be") + b"Mighty Aphrodite" + data).digest()
        Path(self.root, name).write_bytes(data + digest)

    def store(self, kind, name, password="storepw"):
        return f"ssl.{kind}store.location={self.root}/{name}\nssl.{kind}store.password={password}"

    def config(self, lines):
        Path(self.root, "client.properties").write_text("\n".join((self.head, *lines)))
        return "--command-config=" + self.root + "/client.properties"

    def accepts(self, *lines, **env):
        config = self.config(lines)
        equal(run("consume", "t", config, SPOOL_NATIVE_CLIENT="off", **env)[0], "one\n")
        # Only the native client changes topic configs.
        return run("topics", "alter", "t", "-c", "retention.ms=-1", "-v", config, **env)[1]

    def rejects(self, words, *lines, status=2):
        err = run("consume", "t", self.config(lines), status=status)[1]
        assert words in err, err
