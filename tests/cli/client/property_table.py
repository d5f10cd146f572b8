#!/usr/bin/env python3
# ctest: slow
"""Walks librdkafka's table of properties and Java's ranges with both clients: wrong values, valid
values, defaults, and the choice of a client. LD_LIBRARY_PATH selects another librdkafka."""

import itertools
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from client_properties import Cluster
from harness import SLOW, SPOOL, Server, equal, main, spool
from tls_front import PASSWORD, USER, certificate

CLIENTS = "auto", "off"
PRODUCE, CONSUME, LIST = ("produce", "out"), ("consume", "t"), ("topics", "list")
INT, LONG = 2**31 - 1, 2**63 - 1
# Not among the limits: the least timeouts, which no broker could meet.
JAVA_LIMITS = {
    "auto.commit.interval.ms": (0, INT), "batch.size": (0, INT), "compression.gzip.level": (-1, 9),
    "compression.lz4.level": (1, 17), "compression.zstd.level": (-131072, 19, 22),
    "connections.max.idle.ms": (-2, -1, LONG), "delivery.timeout.ms": (INT,), "fetch.max.bytes": (0, INT),
    "fetch.max.wait.ms": (0, INT), "fetch.min.bytes": (0, INT), "heartbeat.interval.ms": (INT,),
    "linger.ms": (0, LONG), "max.in.flight.requests.per.connection": (1, INT),
    "max.partition.fetch.bytes": (0, INT), "max.poll.interval.ms": (1, INT), "max.request.size": (0, INT),
    "metadata.max.age.ms": (0, LONG), "metadata.recovery.rebootstrap.trigger.ms": (0, LONG),
    "reconnect.backoff.max.ms": (0, LONG), "reconnect.backoff.ms": (0, LONG), "request.timeout.ms": (INT,),
    "retries": (0, INT), "retry.backoff.max.ms": (0, LONG), "retry.backoff.ms": (0, LONG),
    "sasl.kerberos.min.time.before.relogin": (0, LONG),
    "session.timeout.ms": (INT,), "socket.connection.setup.timeout.ms": (0, LONG), "transaction.timeout.ms": (1, INT),
}
JAVA_DEFAULTS = """
acks=all allow.auto.create.topics=true auto.commit.interval.ms=5000 auto.offset.reset=latest batch.size=16384
buffer.memory=33554432 check.crcs=true client.dns.lookup=use_all_dns_ips client.id= client.rack=
compression.gzip.level=-1 compression.lz4.level=9 compression.type=none compression.zstd.level=3
connections.max.idle.ms=540000 default.api.timeout.ms=60000 delivery.timeout.ms=120000 enable.auto.commit=true
enable.idempotence=true enable.metrics.push=true exclude.internal.topics=true fetch.max.bytes=52428800
fetch.max.wait.ms=500 fetch.min.bytes=1 group.protocol=classic heartbeat.interval.ms=3000 interceptor.classes=
isolation.level=read_uncommitted linger.ms=5 max.block.ms=60000 max.in.flight.requests.per.connection=5
max.partition.fetch.bytes=1048576 max.poll.interval.ms=300000 max.poll.records=500 max.request.size=1048576
metadata.max.age.ms=300000 metadata.max.idle.ms=300000 metadata.recovery.rebootstrap.trigger.ms=300000
metadata.recovery.strategy=rebootstrap metrics.num.samples=2 partitioner.ignore.keys=false
partition.assignment.strategy=org.apache.kafka.clients.consumer.RangeAssignor receive.buffer.bytes=65536
reconnect.backoff.max.ms=1000 reconnect.backoff.ms=50 request.timeout.ms=30000 retries=2147483647
retry.backoff.max.ms=1000 retry.backoff.ms=100 sasl.kerberos.kinit.cmd=/usr/bin/kinit
sasl.kerberos.min.time.before.relogin=60000 sasl.kerberos.ticket.renew.jitter=0.05 sasl.login.retry.backoff.ms=100
sasl.mechanism=GSSAPI sasl.oauthbearer.assertion.algorithm=RS256 sasl.oauthbearer.clock.skew.seconds=30
sasl.oauthbearer.header.urlencode=false sasl.oauthbearer.jwks.endpoint.refresh.ms=3600000
sasl.oauthbearer.scope.claim.name=scope sasl.oauthbearer.sub.claim.name=sub security.protocol=PLAINTEXT
send.buffer.bytes=131072 session.timeout.ms=45000 share.acknowledgement.mode=implicit
socket.connection.setup.timeout.max.ms=30000 socket.connection.setup.timeout.ms=10000
ssl.enabled.protocols=TLSv1.2,TLSv1.3 ssl.endpoint.identification.algorithm=https ssl.keystore.type=JKS
ssl.protocol=TLSv1.3 transaction.timeout.ms=60000 transaction.two.phase.commit.enable=false
"""


def attempt(address, client, command, *properties):
    done = subprocess.run([SPOOL, *command, "-b", address, *(f"-X{p}" for p in properties)], input="x\n", text=True,
                          capture_output=True, timeout=60 * SLOW, env={**os.environ, "SPOOL_NATIVE_CLIENT": client})
    return done.returncode, done.stdout, done.stderr


def walk(check, *dimensions):
    """Fails with all the problems that `check` returns for the combinations."""
    cases = list(itertools.product(*dimensions))
    with ThreadPoolExecutor(4) as pool:
        results = pool.map(lambda case: (case, check(*case)), cases)
        problems = [f"{case}: {problem}" for case, problem in results if problem]
    assert cases and not problems, "\n".join(problems)


def table():
    """The name, range, default and type of each property that has a text form."""
    text = subprocess.check_output([SPOOL, "-X", "list"], text=True)
    rows = {}
    for line in text.splitlines():
        if (kind := re.search(r"\*Type: (.*)\*", line)) and "API" not in kind[1]:
            name, _, values, default = (cell.strip() for cell in line.split("|")[:4])
            rows.setdefault(name, (name, values, default, kind[1]))
    assert len(rows) > 100, text
    return list(rows.values())


def serve(root):
    for topic in "t", "out":
        spool(root, "produce", topic, input=b"one\n")
    return f"127.0.0.1:{Server(root).port}"


def choices(address, *properties):
    """The clients for sending and for fetching, or the errors."""
    runs = [attempt(address, "auto", (*command, "-v"), *properties) for command in (PRODUCE, CONSUME)]
    return [err if status else re.search(r"ing with (?:the )?(\w+)", err)[1] for status, _, err in runs]


def test_wrong_security_values(root):
    cluster = Cluster(root, login=True)
    address = cluster.head.split("//")[1]
    certificate(root + "/me", "-passout", "pass:storepw")
    cluster.pkcs12("me.p12", "-in", "other.pem", "-inkey", "other.key")
    Path(root, "junk").write_text("junk\n")
    good = ["security.protocol=SASL_SSL", f"ssl.ca.location={root}/ca.pem", f"ssl.certificate.location={root}/me.pem",
            f"ssl.key.location={root}/me.key", "ssl.key.password=storepw", "sasl.mechanism=PLAIN",
            f"sasl.username={USER}", f"sasl.password={PASSWORD}"]
    # Kerberos and OAuth are in the next test. The others need Windows, an engine or a keystore.
    unused = "sasl.kerberos.", "sasl.oauthbearer.", "ssl.ca.certificate.stores", "ssl.engine.id", "ssl.keystore.pass"
    names = [name for name, *_ in table()
             if name.startswith(("security.", "ssl.", "enable.ssl.", "sasl.")) and not name.startswith(unused)]
    names += ["ssl.truststore.location", "ssl.truststore.certificates", "ssl.keystore.key",
              "ssl.keystore.certificate.chain"]
    wrong = [[f"{name}={root}/missing"] for name in names]
    wrong += [[f"{name}={root}/junk"] for name in names if name.endswith(".location")]
    wrong += [[f"ssl.{kind}store.password=wrong", f"ssl.{kind}store.location={root}/me.p12"]
              for kind in ("key", "trust")]
    wrong += [[f"ssl.key.location={root}/other.key"], ["sasl.mechanism=SCRAM-SHA256"], ["sasl.mechanism=plain"],
              ["ssl.providers=default,missing"], ["sasl.password=wrong", "sasl.mechanism=SCRAM-SHA-256"]]
    wrong += [[f"{name}=-----BEGIN {label}-----\nAAAA\n-----END {label}-----"] for name, label in [
        ("ssl.ca.pem", "CERTIFICATE"), ("ssl.certificate.pem", "CERTIFICATE"), ("ssl.key.pem", "PRIVATE KEY")]]
    for client in CLIENTS:
        equal(attempt(address, client, CONSUME, *good)[:2], (0, "one\n"))

    def check(properties, client, command):
        name = properties[0].split("=")[0]
        once = {p.split("=")[0]: p for p in good + properties}  # the warning of a repetition would name it
        status, _, err = attempt(address, client, command, *once.values())
        expected = 7 if name in ("sasl.username", "sasl.password") else 2
        return (status != expected or name not in err or PASSWORD in err or "storepw" in err) and (status, err)

    walk(check, wrong, CLIENTS, [PRODUCE, CONSUME, LIST])


def test_wrong_login_values(root):
    """Only a KDC or an issuer can judge a name or a secret; their own tests cover those."""
    address, oauth = serve(root), "sasl.oauthbearer."
    free_text = "service.name", "principal", "client.id", "client.secret", "scope", "claim.name"
    issuer = ["sasl.mechanism=OAUTHBEARER", f"{oauth}token.endpoint.url=http://{address}/token",
              f"{oauth}client.id=me", f"{oauth}client.secret={PASSWORD}"]
    logins = {"sasl.kerberos.": ["sasl.mechanism=GSSAPI"],
              f"{oauth}config": ["sasl.mechanism=OAUTHBEARER", "enable.sasl.oauthbearer.unsecure.jwt=true"],
              oauth: issuer, f"enable.{oauth}": ["sasl.mechanism=OAUTHBEARER", f"{oauth}config=principal=me"]}
    names = [name for name, *_ in table() if name.startswith(tuple(logins)) and not name.endswith(free_text)]
    # Newer librdkafka also lists the parts of a JWT assertion, which this login does not have.
    names = [name for name in names if not name.startswith(f"{oauth}assertion.")]
    names += [oauth + name for name in ("grant.type", "retry.backoff.ms", "retry.backoff.max.ms",
                                        "assertion.private.key.file")]
    Path(root, "krb5.conf").write_text(
        "[libdefaults]\ndefault_realm = SPOOL.TEST\ndns_lookup_kdc = false\ndns_canonicalize_hostname = false\n")
    os.environ.update(KRB5_CONFIG=f"{root}/krb5.conf", KRB5CCNAME=f"FILE:{root}/tickets")

    def check(name, client):
        login = next(login for prefix, login in logins.items() if name.startswith(prefix))
        login = [p for p in login if not p.startswith(name + "=")]
        status, _, err = attempt(address, client, CONSUME, "security.protocol=SASL_PLAINTEXT", *login,
                                 f"{name}={root}/missing")
        return (status not in (2, 7) or name not in err or PASSWORD in err) and (status, err)

    walk(check, names, CLIENTS)


def test_wrong_values(root):
    address = serve(root)
    wrong = {(name, "wrong") for name in [*JAVA_LIMITS, "partition.assignment.strategy", "enable.metrics.push"]
             if "sasl." not in name}  # those count only in a login
    for name, values, _, kind in table():
        if kind not in ("string", "pattern list") and "sasl." not in name:
            wrong.add((name, "wrong"))
            if " .. " in values and name != "connections.max.idle.ms":  # Java allows any negative one
                wrong.add((name, "-7"))

    def check(pair, client, command):
        status, _, err = attempt(address, client, command, "=".join(pair))
        name = pair[0].replace("auto.commit.enable", "enable.auto.commit")
        warned = status == 0 and f"property {name}" in err
        return not (warned or (status == 2 and pair[0] in err)) and (status, err)

    walk(check, sorted(wrong), CLIENTS, [PRODUCE, CONSUME])
    # A producer joins no group.
    equal(attempt(address, "auto", PRODUCE, "session.timeout.ms=wrong")[0], 0)


def test_values_that_java_allows(root):
    address = serve(root)

    def check(setting, client, command):
        status, out, err = attempt(address, client, command, setting)
        slower = client == "auto" and "with librdkafka" in err
        return (status != 0 or slower or out != "one\n" * (command[0] == "consume")) and (status, out, err)

    walk(check, [f"{name}={value}" for name, values in JAVA_LIMITS.items() for value in values], CLIENTS,
         [(*PRODUCE, "-v"), (*CONSUME, "-v", "-c1")])
    for client in CLIENTS:
        for command in PRODUCE, (*PRODUCE, "--transaction"), LIST, (*CONSUME, "-g", client, "--from-beginning"):
            status, out, err = attempt(address, client, command, *JAVA_DEFAULTS.split())
            assert status == 0 and (command[0] != "consume" or out == "one\n"), (client, command, err)


def test_reset_by_duration(root):
    address = serve(root)
    records = "".join(f'{{"value":"{hours}","timestamp":{int((time.time() - 3600 * hours) * 1000)}}}\n'
                      for hours in (30, 3, 1))
    spool(root, "produce", "aged", "-J", input=records.encode())
    for n, (duration, expected) in enumerate([
            ("PT2H", (0, "1\n")), ("P1D", (0, "3\n1\n")), ("P1DT5H90M0.5S", (0, "30\n3\n1\n")), ("PT0S", (0, "")),
            ("P", (2, "")), ("P1H", (2, "")), ("PT-1H", (2, "")), ("1h", (2, ""))]):
        command = "consume", "aged", "--offsets-file", f"{root}/offsets{n}"
        equal(attempt(address, "auto", command, f"auto.offset.reset=by_duration:{duration}")[:2], expected)


def test_only_real_needs_select_librdkafka(root):
    address, native = serve(root), ["native", "native"]
    defaults = [f"{name}={default}" for name, _, default, _ in table() if default]
    harmless = [f"{name}={values.split()[-1]}" for name, values, _, _ in table()
                if values and re.search(r"^log|debug|statistics|metrics|reconnect|metadata|commit|max.fails", name)]
    walk(lambda setting: (chosen := choices(address, "security.protocol=plaintext", setting)) != native and chosen,
         defaults + harmless)
    equal(choices(address, *JAVA_DEFAULTS.split()), native)
    assert "does not use debug" in attempt(address, "auto", (*CONSUME, "-v"), "debug=broker,fetch")[2]
    sizes = [f"{name}=9000" for name, *_ in table() if re.search(r"^queue[d.]|buffer|batch|\.max\.bytes$", name)]
    walk(lambda setting: (chosen := choices(address, setting)) != native and chosen, sizes)
    equal(choices(address, "acks=0"), ["librdkafka", "native"])
    for setting in "client.rack=a", "fetch.error.backoff.ms=5":
        equal(choices(address, setting), ["native", "librdkafka"])
    for setting in "broker.address.family=v4", "topic.blacklist=^x":
        equal(choices(address, setting), ["librdkafka", "librdkafka"])


def test_both_clients_warn_once_of_an_ignored_property(root):
    address = serve(root)
    for command, ignored in [
            (PRODUCE, ["queuing.strategy=lifo", "delivery.report.only.error=false", "enable.gapless.guarantee=false"]),
            (CONSUME, ["group.id=g", "enable.auto.commit=true", "enable.auto.offset.store=true", "check.crcs=false",
                       "enable.partition.eof=false", "allow.auto.create.topics=true"])]:
        equal(choices(address, *ignored), ["native", "native"])
        for client in CLIENTS:
            err = attempt(address, client, command, *ignored)[2]
            equal(sorted(re.findall(r"ignoring property (\S+):", err)), sorted(ignored))


if __name__ == "__main__":
    sys.exit(main(globals()))
