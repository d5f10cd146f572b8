#!/usr/bin/env python3
# ctest: slow
"""Properties files as Kafka's Java client, kcat and hosted services write them, against a local
broker, through librdkafka and through the native client."""

import os
import ssl
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
import tls_front
from client_properties import JAAS, Cluster, run
from harness import SPOOL, Server, equal, main
from secure_broker import write_jks
from tls_front import PASSWORD, USER, certificate

LOGIN = f'{JAAS}username="{USER}" password="{PASSWORD}";'
SCRAM = "sasl.mechanism=SCRAM-SHA-512\n" + LOGIN.replace("plain.Plain", "scram.Scram")


def test_every_certificate_of_a_truststore_is_trusted(root):
    c = Cluster(root, login=True)
    login = "sasl.mechanism=PLAIN\n" + LOGIN
    for name, issuer, address in (("issuing", "ca", 1), ("host", "issuing", 1), ("sibling", "issuing", 2)):
        certificate(f"{root}/{name}", "-nodes", "-addext", f"subjectAltName=IP:127.0.0.{address}",
                    "-CA", f"{root}/{issuer}.pem", "-CAkey", f"{root}/{issuer}.key")
    certificate(root + "/unrelated", "-nodes")

    def present(*chain):
        c.bundle("chain.pem", *(name + ".pem" for name in chain))
        c.context.load_cert_chain(root + "/chain.pem", f"{root}/{chain[0]}.key")

    for name in "issuing", "host":
        c.bundle("trust.pem", "unrelated.pem", name + ".pem")
        c.pkcs12("trust.p12", "-nokeys", "-in", "trust.pem")
        c.jks("trust.jks", aliases=("unrelated", name))
        for chain in ["host"], ["host", "issuing", "ca"], ["host", "issuing"]:
            present(*chain)
            c.accepts(login, c.store("trust", "trust.pem"))
        c.accepts(login, "ssl.truststore.certificates=" + c.inline("trust.pem"))
        c.accepts(SCRAM, c.store("trust", "trust.p12"))
        equal(run("consume", "t", "-g", name, c.config([login, c.store("trust", "trust.jks")])), ("one\n", ""))
    for name in "unrelated", "other", "sibling":
        c.rejects("certificate", login, c.store("trust", name + ".pem"), status=7)
    c.rejects("certificate", login, f"ssl.ca.location={root}/issuing.pem", status=7)
    # Trust does not replace the check of the host name.
    present("sibling", "issuing")
    c.rejects("mismatch", login, c.store("trust", "sibling.pem"), status=7)


def test_sasl_services(root):
    c = Cluster(root, login=True)
    public_ca = {"SSL_CERT_FILE": root + "/ca.pem"}
    plain = "sasl.mechanism=PLAIN"
    clean = c.accepts(plain, LOGIN, **public_ca)
    # Confluent Cloud. The same clients are chosen as for the clean file.
    err = c.accepts("security.protocol=SASL_SSL", plain, LOGIN.replace('"', "'"), "acks=all",
                    "client.dns.lookup=use_all_dns_ips", "session.timeout.ms=45000",
                    "schema.registry.url=https://127.0.0.1:1", f"basic.auth.user.info=k:{PASSWORD}",
                    **public_ca)
    # What librdkafka's threads log depends on its version.
    said, said_of_clean = ([line for line in text.splitlines() if "[thrd:" not in line] for text in (err, clean))
    equal(said, ["spool: skipping Java-only properties: client.dns.lookup, schema.registry.url, basic.auth.user.info",
                 *said_of_clean])
    # Event Hubs
    secret = "Endpoint=sb://hub.invalid/;SharedAccessKeyName=root;SharedAccessKey=a+b/c="
    tls_front.USER, tls_front.PASSWORD = "$ConnectionString", secret
    c.accepts(plain, f'{JAAS}username="$ConnectionString" password="{secret}";',
              "max.request.size=1000000", "request.timeout.ms=60000", **public_ca)
    tls_front.USER, tls_front.PASSWORD = USER, PASSWORD
    # MSK, then Strimzi
    c.jks("trust.jks")
    c.accepts(SCRAM, f"ssl.truststore.location={root}/trust.jks")
    trust = c.store("trust", "trust.p12")
    c.accepts(SCRAM, trust, "ssl.truststore.type=PKCS12", "ssl.endpoint.identification.algorithm=",
              "ssl.enabled.protocols=TLSv1.2,TLSv1.3", "sasl.kerberos.service.name=kafka",
              "ssl.cipher.suites=HIGH", "ssl.curves.list=P-256", "ssl.sigalgs.list=ECDSA+SHA256",
              "ssl.providers=default", LSAN_OPTIONS="detect_leaks=0")  # the provider is never unloaded
    c.accepts(plain, LOGIN, "ssl.truststore.certificates=" + c.inline("trust.pem"))
    c.accepts(plain, LOGIN, trust, "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")
    c.accepts(plain, LOGIN, trust, "ssl.cipher.suites=TLS_AES_256_GCM_SHA384, TLS_AES_128_GCM_SHA256")

    c.rejects("no source of tokens", "sasl.mechanism=OAUTHBEARER", "sasl.login.callback.handler.class=a.B")
    c.rejects("delegation tokens", SCRAM.replace(";", " tokenauth=true;"))
    c.rejects("password is missing", plain, JAAS + ";")
    c.rejects("line 4: to continue", plain, JAAS, f'password="{PASSWORD}";')
    c.rejects("config.providers.env.class", SCRAM, "config.providers=env", "ssl.key.password=${env:P}")
    for name in ("trust.jks", "trust.p12"):
        c.rejects("password is wrong", SCRAM, c.store("trust", name, "storepw2"))
    os.truncate(root + "/trust.jks", 100)
    c.rejects("truncated", SCRAM, c.store("trust", "trust.jks"))
    c.rejects("not in PEM, PKCS12 or JKS", SCRAM, c.store("trust", "client.properties"))
    for login in (SCRAM, plain + "\n" + LOGIN):
        c.rejects("certificate", login, c.store("trust", "other.pem"), status=7)
    c.context.maximum_version = ssl.TLSVersion.TLSv1_2
    c.rejects("protocol version", plain, LOGIN, trust, "ssl.enabled.protocols=TLSv1.3", status=7)
    equal(c.server.end()[0], 0)


def test_client_certificates(root):
    c = Cluster(root, login=False)
    c.jks("trust.jks")
    trust = c.store("trust", "trust.jks")
    # Aiven
    c.pkcs12("direct.p12", "-in", "other.pem", "-inkey", "other.key")
    c.accepts(trust, c.store("key", "direct.p12"), "ssl.keystore.type=PKCS12", "ssl.protocol=TLS",
              "ssl.key.password=storepw")
    # An encrypted key, and an intermediate CA that the broker does not have.
    certificate(root + "/me", "-passout", "pass:storepw", "-CA", root + "/other.pem",
                "-CAkey", root + "/other.key")
    c.bundle("chain.pem", "me.pem", "other.pem")
    c.bundle("all.pem", "me.key", "chain.pem")
    c.pkcs12("chain.p12", "-in", "all.pem", "-passin", "pass:storepw")
    c.accepts(trust, c.store("key", "chain.p12"))
    c.accepts(c.store("trust", "trust.pem"), c.store("key", "all.pem"), "ssl.key.password=storepw")
    c.accepts(trust, "ssl.keystore.certificate.chain=" + c.inline("chain.pem", "\\n"),
              "ssl.keystore.key=" + c.inline("me.key"), "ssl.key.password=storepw")
    c.rejects("ssl.key.password", trust, c.store("key", "all.pem"))
    certificate(root + "/java", "-nodes", "-CA", root + "/other.pem", "-CAkey", root + "/other.key")
    for name, password in ("same.jks", "storepw"), ("own.jks", "keypw"):
        write_jks(f"{root}/{name}", root + "/java.key", [root + "/java.pem", root + "/other.pem"], "storepw", password)
    c.accepts(trust, c.store("key", "same.jks"), "ssl.keystore.type=JKS")
    c.accepts(trust, c.store("key", "own.jks"), "ssl.key.password=keypw")
    c.rejects("ssl.key.password is wrong or missing", trust, c.store("key", "own.jks"))
    c.rejects("ssl.keystore.password", trust, c.store("key", "same.jks", "wrong"))
    c.rejects("needs a private key", trust, c.store("key", "trust.jks"))
    c.jks("key.jks", key=True)  # with an encryption that is not JKS's own
    c.rejects("keytool -importkeystore", trust, c.store("key", "key.jks"))
    equal(c.server.end()[0], 0)


def test_values_that_only_java_allows(root):
    server = Server(f"{root}/log")
    for n, setting in enumerate(["max.poll.interval.ms=30000", "fetch.max.bytes=524288", "connections.max.idle.ms=-1",
                                 "batch.size=0", "max.request.size=2147483647",
                                 "max.partition.fetch.bytes=2147483647"]):
        how = [f"t{n}", "-b", f"127.0.0.1:{server.port}", "-X", setting]
        run("produce", *how, given="a\n")
        equal(run("consume", *how, "-g", f"g{n}")[0], "a\n")


def test_a_misplaced_password_is_not_printed(root):
    address = f"127.0.0.1:{Server(f'{root}/log').port}"
    run("topics", "list", "-b", address, "-X", f"security.protocol=SASL_SSL,sasl.password={PASSWORD}", status=2)
    run("topics", "list", "-b", f"{USER}:{PASSWORD}@{address}", status=2)


def test_errors_name_the_line(root):
    server = Server(f"{root}/log")
    for line in "no.such.property=1", f"ssl.truststore.location={root}/missing.jks":
        Path(root, "client.properties").write_text(f"# comment\nsecurity.protocol=SSL\n{line}\n")
        done = subprocess.run([SPOOL, "topics", "list", "-b", f"127.0.0.1:{server.port}", "--command-config",
                               f"{root}/client.properties"], capture_output=True, text=True, check=False)
        equal(done.returncode, 2)
        assert "client.properties', line 3: " in done.stderr, done.stderr


def test_properties_take_effect(root):
    Path(root, "server.properties").write_text(
        "! comment\r\nnum.partitions 3\r\ndelete.topic.enable=FALSE\r\n"
        "listeners=PLAINTEXT\\://127.0.0.1\\:0\r\n", encoding="utf-16")
    server = Server(root + "/log", "--properties", root + "/server.properties")
    b = f"-b127.0.0.1:{server.port}"
    run("topics", "create", "keyed", "-p", "12", b)

    def partitions(*argv):
        return run("produce", "keyed", b, "-K:", "--report=%p", *argv, given="a:1\nb:1\nc:1\n")
    crc32 = "-Xpartitioner=consistent_random"
    equal(partitions(crc32), ("3\n5\n3\n", ""))
    equal(partitions(crc32, "--partitioner=murmur2"), partitions())
    assert "ignoring property partitioner" in partitions("-Xpartitioner.class=a.Custom")[1]
    equal(run("produce", "keyed", b, crc32, "-J", "--report=%p",
              given='{"key":"a","value":"1","partition":7}\n')[0], "7\n")
    out = run("produce", "keyed", b, "--report=%p", "-X",
              "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner", given="x\n" * 12)[0]
    equal(sorted(map(int, out.split())), list(range(12)))

    written = ""
    for name in ("acks=1", "retries=0", "max.in.flight=10", "delivery.timeout.ms=120000",
                 "reconnect.backoff.ms=2000", "enable.idempotence=FALSE"):
        for more in ([], ["--transaction"]):
            run("produce", "t", "-p0", b, "-X", name, *more, given=name + "\n")
            written += name + "\n"
    for name in ("message.max.bytes=20000000", "receive.message.max.bytes=2000000"):
        equal(run("consume", "t", b, "-X", name), (written, ""))

    latest = ["consume", "t", b, "-Xauto.offset.reset=latest"]
    equal(run(*latest, "-g", "one")[0], "")
    equal(run(*latest, "-g", "two", "--reset=earliest", "-Xpartition.assignment.strategy="
              "org.apache.kafka.clients.consumer.RangeAssignor")[0], written)
    assert "ignoring property auto.offset.reset" in run(*latest)[1]
    run(*latest, "-Xauto.offset.reset=sometimes", status=2)
    run(*latest, "-X", f"sasl.password:{PASSWORD}", status=2)
    err = run("replay", "t", "--verbatim", "--to-dir", root + "/copy", b, "-Xclient.rack=a")[1]
    assert "ignores: client.rack" in err, err
    equal(server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
