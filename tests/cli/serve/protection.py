#!/usr/bin/env python3
"""A secured broker does not start open because an option is missing."""

import contextlib
import shutil
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, main, run, stops
from ports import free_ports
from secure_broker import Broker, certificate, until

SERVE = "spool serve --listen 127.0.0.1:0 --stdin-eof-exits"
AUTHORIZER = "-c authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
LOGINS = "-c listeners=SASL_PLAINTEXT://127.0.0.1:0 -c sasl.enabled.mechanisms=SCRAM-SHA-512"
ALICE = ("-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=alice "
         "-X sasl.password=sesame")
FIXTURE = Path(__file__).resolve().with_name("secured_v1.protection")


def prepare(acls=True):
    run("spool topics create hers secret && spool serve users create alice --password-file <(echo sesame)")
    if acls:
        run("spool serve acls create --allow-principal alice --operation describe --topic hers")


def visible(broker):
    """The topics that alice sees. A node closes connections until it has caught up."""
    listed = []
    until(lambda: listed.append(Run(f"spool topics list -b 127.0.0.1:{broker.port} {ALICE}")) or listed[-1].out)
    return listed[-1].out.split()


def missing_options():
    tls = f"--tls-cert {certificate('broker')}.pem --tls-key broker.key"
    for secured, weaker, lacking in (("--sasl", "", "an authorizer and authentication"),
                                     ("--sasl", LOGINS, "with an authorizer, "),
                                     (AUTHORIZER, "", "with an authorizer, "),
                                     (LOGINS, "", "with authentication on every listener"),
                                     (f"{tls} --tls-client-ca broker.pem", tls, "and authentication")):
        run(f"rm -rf log && {SERVE} && {SERVE} {secured} && {SERVE} {secured}")
        refused = stops(f"{SERVE} {weaker}", status=4)
        assert lacking in refused.err, refused
        refused.rerun(refused.option(r"-c authorizer\S+"))
        refused.rerun()


def failed_start():
    stops(f"{SERVE} --sasl --tls-cert missing.pem")
    run(SERVE)
    assert not Path("log/spool.protection").exists()


def saved_record():
    run(f"{SERVE} --sasl")
    assert Path("log/spool.protection").read_text() == FIXTURE.read_text()
    Path("log/spool.protection").write_text(FIXTURE.read_text().replace("authorizer\n", ""))
    damaged = stops(SERVE, status=6)
    damaged.rerun(damaged.option(r"-c authorizer\S+"))


def backups():
    run(f"spool topics create t && {SERVE} --sasl && spool topics backup nightly && rm log/spool.protection")
    run("spool topics backup nightly && spool topics create other -d used")
    for directory in "new", "used":
        run(f"spool topics restore nightly -d {directory}")
        stops(f"{SERVE} -d {directory}", status=4).rerun("--sasl")


def stored_acls():
    prepare(acls=False)
    run(SERVE)
    stops(f"{SERVE} {LOGINS} -c super.users=User:admin", status=2)
    run("spool serve acls create --allow-principal alice --operation describe --topic hers")
    assert "not enforced" in run(SERVE).err
    for more, topics in ("-c super.users=User:admin", ["hers"]), ("-c authorizer.class.name=", ["hers", "secret"]):
        with Broker("log", *f"{LOGINS} {more}".split()) as broker:
            assert visible(broker) == topics
            assert ("not enforced" in run("spool serve acls list").err) == (len(topics) == 2)


def node_with_an_empty_directory():
    prepare()
    peers = ",".join(f"{node}@127.0.0.1:{port}" for node, port in enumerate(free_ports(3), 1))
    shutil.move("log", "1")
    with contextlib.ExitStack() as stack:
        for broker in [stack.enter_context(Broker(node, "--node-id", node, "--peers", peers, *LOGINS.split()))
                       for node in "123"]:
            assert visible(broker) == ["hers"]
    assert all(Path(node, "spool.protection").read_text() == FIXTURE.read_text() for node in "123")


def idle_configs():
    for more in "", "-c authorizer.class.name=":
        assert "needs an authorizer" in stops(f"{SERVE} -c super.users=User:admin {more}", status=2).err
    sasl_ssl = f"{SERVE} --sasl --tls-cert {certificate('broker')}.pem --tls-key broker.key"
    assert "applies to no listener" in stops(f"{sasl_ssl} -c ssl.client.auth=required", status=2).err
    run(f"{sasl_ssl} -c ssl.client.auth=none")


def no_client_certificates():
    for name in "ssl.client.auth", "listener.name.plaintext.ssl.client.auth":
        assert "client.auth" not in run(f"{SERVE} -c {name}=none").err
        assert "client.auth" in stops(f"{SERVE} -c {name}=requested", status=2).err


main(missing_options, failed_start, saved_record, backups, stored_acls, node_with_an_empty_directory, idle_configs,
     no_client_certificates)
