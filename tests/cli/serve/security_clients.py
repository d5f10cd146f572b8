#!/usr/bin/env python3
# ctest: slow
"""With -b, commands need only the documented ACLs, and report denials and failed logins without retrying."""

import contextlib
import os
import shlex
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
from ports import free_ports
from secure_broker import SPOOL, TIMEOUT, Broker, certificate

GRANTS = {
    "reader": ["read -t t"],
    "member": ["read -t t -g g"],
    "viewer": ["describe -t t -g g", "read -g own"],
    "writer": ["write -t out", "write,create -t new"],
    "atomic": ["write -t out", "read -t t -g copy", "write --transactional-id spool- --resource-pattern-type prefixed"],
    "nobody": [],
}
# User, command, and text on stdout.
ALLOWED = [
    ("reader", "consume t", "1\n2\n"), ("reader", "consume t -n 1", "2\n"),
    ("reader", "consume --include .* -f -c 1 --from 1h", "1\n"), ("reader", "replay t --to-dir copy", ""),
    ("member", "consume t -g g", "1\n2\n"), ("member", "reset-offsets -g g -t t --to-earliest --execute", "g"),
    ("viewer", "topics list", "t\n"), ("viewer", "topics describe t", "END-OFFSET"),
    ("viewer", "topics offsets t", "2"), ("viewer", "topics describe --cluster", "NODES"),
    ("viewer", "groups list", "g\n"), ("viewer", "groups describe g", "LAG"),
    ("writer", "produce out --report", "0 "), ("writer", "produce out bulk", ""), ("writer", "produce new", ""),
    ("atomic", "replay t -f -c 2 --to-topic out", ""),
    ("atomic", "produce out --transaction", ""), ("atomic", "consume t -g copy --exec cat --to out", ""),
]
# User, command, and the type of resource that the error names.
DENIED = [
    ("nobody", "consume t", "TOPIC"), ("nobody", "consume t -f --retry", "TOPIC"), ("nobody", "produce t", "TOPIC"),
    ("viewer", "consume t", "TOPIC"), ("viewer", "consume t -f", "TOPIC"), ("viewer", "consume t -n 1", "TOPIC"),
    ("viewer", "consume t -g own", "TOPIC"), ("viewer", "replay t --to-dir denied --verbatim", "TOPIC"),
    ("reader", "consume t -g g", "GROUP"), ("reader", "consume t -g g -f", "GROUP"),
    ("viewer", "consume t -g g -f", "GROUP"),
    ("reader", "produce t", "CLUSTER"), ("reader", "produce t bulk", "CLUSTER"),  # refused a producer id
    ("reader", "produce t -k key", "CLUSTER"), ("reader", "produce t --acks 1", "TOPIC"),
    ("atomic", "produce t", "TOPIC"), ("atomic", "produce t bulk", "TOPIC"),
    ("atomic", "produce t --transaction", "TOPIC"), ("writer", "produce out --transaction", "TRANSACTIONAL_ID"),
    ("nobody", "topics describe t", "TOPIC"), ("reader", "topics create x", "TOPIC"),
    ("reader", "topics delete t -y", "TOPIC"), ("reader", "topics trim t -o 1 -y", "TOPIC"),
    ("reader", "topics alter t -c retention.ms=1", "TOPIC"), ("reader", "topics alter t -p 2", "TOPIC"),
    ("reader", "groups describe g", "GROUP"), ("member", "groups delete g", "GROUP"),
    ("reader", "groups export g", "GROUP"), ("member", "groups delete-offsets g -t t", "GROUP"),
    ("viewer", "reset-offsets -g g -t t --to-latest --execute", "GROUP"),
]
# User, command, and the missing ACL that the error names without the fast paths.
NAMED = [
    ("nobody", "consume t", "DESCRIBE on topic 't'"), ("viewer", "consume t -f", "READ on topic 't'"),
    ("reader", "consume t -g g", "READ on group 'g'"), ("reader", "produce t", "IDEMPOTENT_WRITE on the cluster"),
    ("atomic", "produce t", "WRITE on topic 't'"), ("atomic", "produce t --transaction", "WRITE on topic 't'"),
    ("writer", "produce out --transaction", "WRITE on transactional id 'spool-"),
    ("reader", "topics create x", "CREATE on topic 'x'"), ("reader", "topics delete t -y", "DELETE on topic 't'"),
    ("reader", "topics trim t -o 1 -y", "DELETE on topic 't'"), ("reader", "topics alter t -p 2", "ALTER on topic 't'"),
    ("reader", "topics alter t -c retention.ms=1", "ALTER_CONFIGS on topic 't'"),
    ("reader", "groups describe g", "DESCRIBE on group 'g'"), ("reader", "groups export g", "DESCRIBE on group 'g'"),
    ("member", "groups delete g", "DELETE on group 'g'"),
    ("member", "groups delete-offsets g -t t", "DELETE on group 'g'"),
    ("viewer", "reset-offsets -g g -t t --to-latest --execute", "READ on group 'g'"),
    ("viewer", "reset-offsets -g own -t t --to-latest --execute", "READ on topic 't'"),
]


def local(line):
    return subprocess.check_output([SPOOL, "-qd", "data", *shlex.split(line)], input=b"secret")


def command(broker, user, line):
    return [SPOOL, "-b", f"sasl_ssl://127.0.0.1:{broker.port}", "-Xssl.ca.location=broker.pem",
            "-Xsasl.mechanism=SCRAM-SHA-256", f"-Xsasl.username={user}", "-Xsasl.password=secret", *line.split()]


def expect(argv, status, text):
    env = dict(os.environ)
    # librdkafka 2.0 can leak its request for the coordinator when that fails.
    if status and {"groups", "reset-offsets"} & set(argv):
        env["ASAN_OPTIONS"] = env.get("ASAN_OPTIONS", "") + ":detect_leaks=0"
    done = subprocess.run(argv, input="x\n", capture_output=True, text=True, timeout=TIMEOUT, env=env)
    assert done.returncode == status and text in (done.stderr if status else done.stdout), done
    return done.stderr


def revoke_while_following(broker, user, line, resource):
    with subprocess.Popen(command(broker, user, line), stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
        try:
            assert child.stdout.readline() == b"1\n"
            local(f"serve acls delete -y --principal {user} {resource}")
            local("produce t")
            _, err = child.communicate(timeout=TIMEOUT)
        finally:
            child.kill()
    assert child.returncode == 1 and b"AUTHORIZATION_FAILED" in err, (line, child.returncode, err)


def forward_with_own_login(broker):
    def forward(user, password, topic):
        Path("target").write_text(f"bootstrap.servers=127.0.0.1:{broker.port}\nsecurity.protocol=SASL_SSL\n"
                                  "ssl.ca.location=broker.pem\nsasl.mechanism=SCRAM-SHA-256\n"
                                  f"sasl.username={user}\nsasl.password={password}\n")
        return command(broker, "reader", f"replay t -f -c 2 --to-command-config target --to-topic {topic}")

    local("topics create seen")
    local("serve acls create --allow-principal atomic --operation describe -t seen")
    expect(forward("atomic", "secret", "out"), 0, "")
    expect(forward("atomic", "wrong", "out"), 7, "SASL authentication")
    expect(forward("atomic", "secret", "seen"), 1, "t-0, offset 0: cannot forward: seen-0: ")
    expect(forward("writer", "secret", "out"), 0, "")  # without --resume it needs no transactions


def refuse_later_logins():
    """A user who is deleted during a run is refused, which ends it at the next connection, whichever client logs in."""
    flags = ("--listen", f"127.0.0.1:{free_ports(1)[0]}", "--sasl", "--tls-cert", "broker.pem",
             "--tls-key", "broker.key")
    local("serve users create rotated")
    local("serve acls create --allow-principal rotated --operation all -t t -t late -g PLAIN -g SCRAM-SHA-256")
    local("topics create late")
    with contextlib.ExitStack() as stack:
        children = []
        with Broker("data", *flags) as broker:
            for mechanism in "PLAIN", "SCRAM-SHA-256":
                for line in "consume t -f", f"consume t -f -g {mechanism}", "produce late --report":
                    child = stack.enter_context(subprocess.Popen(
                        command(broker, "rotated", f"{line} -Xsasl.mechanism={mechanism}"), bufsize=0,
                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
                    stack.callback(child.kill)
                    child.stdin.write(b"before\n")
                    assert child.stdout.readline(), child.args
                    children.append(child)
        local("serve users delete rotated -y")
        with Broker("data", *flags):
            for child in children:
                _, err = child.communicate(b"after\n", timeout=TIMEOUT)
                last = err.splitlines()[-1]
                assert child.returncode == 7 and b"SASL authentication" in err, (child.args, child.returncode, err)
                assert b"cannot reach" not in last, last


def main():
    certificate("broker")
    Path("bulk").write_text(("x" * 999 + "\n") * 6000)
    local("produce t --value 1 --value 2")
    local("topics create out")
    for user, grants in GRANTS.items():
        local(f"serve users create {user}")
        for grant in grants:
            local(f"serve acls create --allow-principal {user} --operation {grant}")
    with Broker("data", "--listen", "127.0.0.1:0", "--sasl", "--tls-cert", "broker.pem",
                "--tls-key", "broker.key") as broker:
        for user, line, text in ALLOWED:
            expect(command(broker, user, line), 0, text)
        for user, line, resource in DENIED:
            expect(command(broker, user, line), 1, resource + "_AUTHORIZATION_FAILED")
        for user, line, acl in NAMED:
            expect(["env", "SPOOL_NATIVE_CLIENT=minimal", *command(broker, user, line)], 1, acl)
        assert local("consume t") == b"1\n2\n"
        forward_with_own_login(broker)
        for line in ("replay t -f --to-dir copy", "consume t -f", "consume t -g g", "produce t", "topics list",
                     "groups list -Xsasl.mechanism=PLAIN"):
            said = expect(command(broker, "member", line + " -Xsasl.password=wrong"), 7, "SASL authentication")
            assert "cannot reach" not in said, said
        for line in ("topics list", "serve users list"):
            expect(command(broker, "member", f"{line} -b ssl://127.0.0.1:{broker.port}"), 7, "security.protocol")
        revoke_while_following(broker, "reader", "consume t -f", "-t t")
        revoke_while_following(broker, "member", "consume t -f -g g", "-g g")
    refuse_later_logins()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        os.chdir(root)
        os.environ["SPOOL_CONFIG"] = os.devnull
        main()
