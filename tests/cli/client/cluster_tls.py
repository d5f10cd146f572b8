#!/usr/bin/env python3
# ctest: slow
"""Clusters with TLS and logins, by librdkafka and by connections of our own. The server here stands in
front of `spool serve`, which has neither: it ends TLS, and lets in who knows the password."""

import os
import ssl
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from tls_front import MECHANISMS, PASSWORD, USER, Front, certificate, start


def spool(*argv, status=0, given=None):
    done = subprocess.run([SPOOL, *argv], input=given, capture_output=True, timeout=100)
    assert done.returncode == status, (done.returncode, done.stderr)
    return done.stdout if status == 0 else done.stderr.decode()


def properties(**all):
    return [w for name, value in all.items() for w in ("-X", f"{name.replace('_', '.')}={value}")]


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
