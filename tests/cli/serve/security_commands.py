#!/usr/bin/env python3
# ctest: slow
"""`spool serve users`, `acls` and `quotas` behave the same offline, on a served directory and with -b."""

import os
import pty
import select
import shlex
import signal
import subprocess
import tempfile
import termios
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from secure_broker import SCRAM_HASHES, SPOOL, TIMEOUT, Broker, Client

SASL = ("--listen", "127.0.0.1:0", "--sasl")


def runner(*where):
    def run(line, stdin=b"", status=0, says=""):
        done = subprocess.run([SPOOL, "serve", *shlex.split(line), *where], input=stdin, capture_output=True,
                              timeout=TIMEOUT)
        assert done.returncode == status and says in done.stderr.decode(), done
        assert says or b"not enforced" not in done.stderr, done
        assert b"s3cret" not in done.stdout + done.stderr, done
        return [" ".join(row.split()) for row in done.stdout.decode().splitlines()[1:]]
    return run


def remote(broker, user, password):
    return runner("-b", f"sasl_plaintext://127.0.0.1:{broker.port}", "-Xsasl.mechanism=SCRAM-SHA-512",
                  f"-Xsasl.username={user}", f"-Xsasl.password={password}")


def logins(broker, user, password):
    return [Client(broker.port).login(user, password, m) == 0 for m in ("PLAIN", *SCRAM_HASHES)]


def users(run):
    run("users create ann --iterations 5000", b"s3cret\n")
    assert run("users list ann") == ["ann SCRAM-SHA-256 5000", "ann SCRAM-SHA-512 5000"]
    run("users create ann", b"x", 4, "already exists")
    run("users create ann --if-not-exists", b"x")
    run("users alter ann --mechanism scram-sha-512", b"x")
    assert run("users delete ann --dry-run") == run("users list ann") == ["ann SCRAM-SHA-512 5000"]
    run("users delete ann", status=2, says="--yes")
    run("users delete ann nobody -y", status=1, says="'nobody' does not exist")
    run("users list ann", status=3)
    run("users alter ann", b"x", 3)
    run("users delete ann -y --if-exists")


def acls(run):
    reader = ["User:ann * TOPIC logs.a LITERAL READ ALLOW", "User:ann * TOPIC logs.a LITERAL DESCRIBE ALLOW",
              "User:ann * GROUP g LITERAL READ ALLOW"]
    for _ in range(2):
        assert run("acls create --allow-principal ann --consumer --topic logs.a --group g") == reader
    assert len(run("acls create --allow-principal ann --producer -t t --transactional-id x --dry-run")) == 5
    assert run("acls list --principal User:ann") == reader
    denial = ["User:CN=a:b,O=c 127.0.0.9 TOPIC logs. PREFIXED ALTER_CONFIGS DENY"]
    run("acls create --deny-principal CN=a:b,O=c --deny-host 127.0.0.9 --operation AlterConfigs -t logs. "
        "--resource-pattern-type PREFIXED")
    assert run("acls list -t logs.a --resource-pattern-type match") == denial + reader[:2]
    for near_miss in ("-t logs.", "-t '*'", "--deny-principal ann", "--allow-host 127.0.0.9"):
        run("acls delete -y " + near_miss, status=3, says="no ACL matches")
    assert run("acls delete --principal ann --dry-run") == reader
    assert run("acls delete --deny-host 127.0.0.9 --force") == denial
    assert run("acls delete --principal ann --operation describe -y") == reader[1:2]
    run("acls create --allow-principal ann --operation read -t " + ",".join(f"t{i}" for i in range(1001)))
    assert len(run("acls delete --allow-principal ann -y")) == 1003
    assert run("acls list --principal ann") == []


def quotas(run):
    run("quotas alter --user ann --add-config producer_byte_rate=1k,consumer_byte_rate=5")
    run("quotas alter --user ann --client-defaults -c consumer_byte_rate=7")
    run("quotas alter --user ann --delete-config consumer_byte_rate")
    run("quotas alter --user ann -c producer_byte_rate=1 --dry-run")
    assert run("quotas list --user ann") == ["ann - producer_byte_rate 1024", "ann <default> consumer_byte_rate 7"]
    run("quotas delete --user ann -y")
    run("quotas delete --user ann -y", status=3)
    assert run("quotas list --format csv") == ["ann,<default>,consumer_byte_rate,7"]
    run("quotas delete --user ann --client-defaults -y")
    assert run("quotas list") == []


def bad_input():
    run = runner("-d", "untouched")
    grant = "acls create --allow-principal a "
    for line, says in {
        "user list": "users", "users": "no action", "acls --add": "acls create",
        "users create a s3cret": "prompt", "users create a --password=s3cret": "--password-file",
        "users create a --password-file absent": "absent", "users create ANONYMOUS": "special",
        "users create a --iterations 1": "4096", "users create a --mechanism PLAIN": "SCRAM",
        grant + "-t t": "no operation", grant + "--operation read": "no resource",
        grant + "--operation raed -t t": "raed", grant + "--operation read,write -g g": "WRITE",
        grant + "--consumer -t 'logs*'": "prefixed", grant + "--consumer -t t --allow-host web1": "IP address",
        grant + "--consumer -t t --deny-principal user:b": "User:NAME",
        grant + "--consumer -t t --deny-host ::1": "--deny-principal",
        "acls delete -y": "needs a principal", "acls delete -y --principal a -t ''": "empty",
        "quotas alter -c producer_byte_rate=1": "--user", "quotas alter --user a -c rate=1": "unknown quota",
        "quotas alter --user a -c producer_byte_rate=0": "bytes per second",
    }.items():
        run(line, status=2, says=says)
    for password in (b"", b"\r\n", b"s3cret\nmore", b"s3cret\0", b"s3cret\xff", b"s3cret" * 1000):
        run("users create a", password, 5)
    run("users list", status=3)
    assert not os.path.exists("untouched")


def on_terminal(line, *answers):
    """Types an answer at each prompt, or interrupts for None. Returns the exit status."""
    master, slave = pty.openpty()
    with subprocess.Popen([SPOOL, "serve", *line.split(), "-d", "data"], stdin=slave, stderr=slave) as child:
        for answer in answers:
            shown = b""
            while not shown.endswith((b"password: ", b"[y/N] ")):
                assert select.select([master], [], [], TIMEOUT)[0], shown
                shown += os.read(master, 4096)
            assert b"s3cret" not in shown
            if answer is None:
                child.send_signal(signal.SIGTERM)
            else:
                os.write(master, answer + b"\n")
    assert termios.tcgetattr(slave)[3] & termios.ECHO
    return child.returncode


def passwords(run, broker):
    assert on_terminal("users create bob", None) == -signal.SIGTERM
    assert on_terminal("users create bob", b"s3cret", b"other") == 5
    assert on_terminal("users create bob", b"s3cret", b"s3cret") == 0
    assert on_terminal("users delete bob", b"n") == 1
    assert all(logins(broker, "bob", "s3cret"))
    for command in ("users", "acls", "quotas"):
        remote(broker, "bob", "s3cret")(command + " list", status=1, says="needs DESCRIBE")
    remote(broker, "bob", "wrong")("acls list", status=7, says="authentication")
    for encoding in ("utf-8-sig", "utf-16"):
        password = f" \u00e9 {encoding} "
        Path("password").write_bytes(f"{password}\r\n".encode(encoding))
        run("users alter bob --password-file password --mechanism SCRAM-SHA-256")
        assert logins(broker, "bob", password) == [True, True, False]
    assert not any(logins(broker, "bob", "s3cret"))


def changes_while_a_broker_starts_and_stops():
    run = runner("-d", "race")
    with ThreadPoolExecutor(2) as pool:
        jobs = [pool.submit(run, f"users create u{i}", b"x") for i in range(24)]
        for job in jobs[::8]:
            with Broker("race", *SASL):
                job.result()
    assert [job.exception() for job in jobs] == [None] * len(jobs)
    assert len(run("users list")) == 2 * len(jobs)


def main():
    bad_input()
    local = runner("-d", "data")
    local("users create admin", b"s3cret")
    local("acls create --allow-principal admin --operation all --cluster -v", says="every listener authenticates")
    for check in (users, acls, quotas):
        check(local)
    with Broker("data", *SASL) as broker:
        passwords(local, broker)
        for check in (users, acls, quotas):
            check(local)
            check(remote(broker, "admin", "s3cret"))
    with Broker("data", "--listen", "127.0.0.1:0", "-c", "authorizer.class.name=") as broker:
        assert len(local("acls list", says="not enforced")) == 1
        local("acls create --allow-principal a --consumer -t t", says="not enforced")
        runner("-b", f"127.0.0.1:{broker.port}")("acls list", status=1, says="does not enforce")
    local("users delete admin -y", says="still has ACLs")
    changes_while_a_broker_starts_and_stops()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        os.chdir(root)
        os.environ["SPOOL_CONFIG"] = os.devnull
        main()
