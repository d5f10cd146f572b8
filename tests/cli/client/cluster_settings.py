#!/usr/bin/env python3
"""Client settings take effect in this order: guarantee, flag, -X, config file, default."""

import pathlib
import sys

import search_path  # noqa: F401
from harness import Server, equal, main, spool
from raw_producer import Producer
from remote_commands import lines, run


def test_precedence(root):
    log, config = root + "/log", pathlib.Path(root, "config")
    server = Server(log)

    def remote(properties, *argv):
        config.write_text(properties.replace(" ", "\n"))
        return run(f"127.0.0.1:{server.port}", *argv, "--command-config", str(config))

    spool(log, "produce", "t", input=lines(3))
    equal(remote("group.id=billing", "consume", "t", "-g", "debug"), (0, lines(3), b""))
    automatic = ("group.id=billing topic.auto.commit.enable=true enable.auto.offset.store=true "
                 "auto.commit.interval.ms=10")
    status, out, err = remote(automatic, "consume", "t", "-n", "3")
    equal((status, out, err.count(b"ignoring property group.id=billing")), (0, lines(3), 1))
    equal(spool(log, "groups", "list"), b"debug\n")
    assert remote(automatic, "consume", "t", "-g", "jobs", "--exec", "false")[0] != 0
    equal(remote("", "consume", "t", "-g", "jobs", "--peek")[1], lines(3))

    produce = ["produce", "u", "--value", "x", "--report"]
    equal(remote("topic.request.required.acks=0", *produce, "--acks", "all")[:2], (0, b"0 0\n"))
    equal(remote("request.required.acks=0", *produce, "-X", "acks=1")[:2], (0, b"0 1\n"))
    equal(remote("transactional.id=app", *produce)[:2], (0, b"0 2\n"))
    equal(remote("acks=0", "produce", "u", "--value", "x", "--transaction")[0], 0)
    equal(remote("enable.partition.eof=false", "consume", "u")[:2], (0, b"x\n" * 4))
    status, _, err = remote("transaction.timeout.ms=300000", "replay", "t", "--speed", "max", "--to-topic", "copy",
                            "--resume", root + "/state")
    equal((status, err.count(b"lowers transaction.timeout.ms"), remote("", "consume", "copy")[1]), (0, 1, lines(3)))

    producer = Producer(server)
    equal(producer.init(), 0)
    equal(producer.write_new("t", [b"3"]), (0, 3))
    for read in ["consume", "t"], ["replay", "t", "--speed", "max"]:
        uncommitted = "isolation.level=READ_UNCOMMITTED"
        equal(remote(uncommitted, *read)[1], lines(4))
        equal(remote(uncommitted, *read, "--isolation-level", "read_committed")[1], lines(3))
        equal(remote("isolation.level=dirty", *read)[0], 2)


def test_a_secure_scheme_never_connects_in_plaintext(root):
    address = f"127.0.0.1:{Server(root).port}"
    spool(root, "produce", "t", input=lines(3))
    equal(run("PLAINTEXT://" + address, "consume", "t")[:2], (0, lines(3)))
    login = ["-Xsasl.mechanism=PLAIN", "-Xsasl.username=u", "-Xsasl.password=p"]
    for scheme in "ssl://", "SASL_SSL://":
        equal(run(scheme + address, "consume", "t", "--timeout", "1s", *login)[:2], (7, b""))
        equal(run(scheme + address, "consume", "t", "-Xsecurity.protocol=plaintext")[0], 2)
    for servers in "tls://" + address, f"plaintext://{address},ssl://{address}":
        equal(run(servers, "consume", "t")[:2], (2, b""))


if __name__ == "__main__":
    sys.exit(main(globals()))
