#!/usr/bin/env python3
"""Group names stay text in CSV, on terminals and in metrics, and survive a round trip in a plan."""

import csv
import io
import os
import pty
import struct
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, Client, Server, equal, main, string
from ports import free_ports
from raw_admin import get


def output(log, *args, data=b""):
    return subprocess.run([SPOOL, "-d", log, *args], input=data, stdout=subprocess.PIPE,
                          check=True, timeout=60).stdout


def create_groups(root, names):
    log = root + "/log"
    output(log, "produce", "t", data=b"1\n2\n3\n")
    output(log, "reset-offsets", *(f"--group={n}" for n in names), "-t", "t", "--to-offset=2", "-y")
    return log


def test_plans_round_trip(root):
    formulas = ["=1+1", "+a", "-1+a", "@a", "'=a", "\t=a"]
    others = ["'a", "-1", "#a", '"a', "a b ", "a,b", "a;=b", "a\\tb", "a\nb"]
    log = create_groups(root, formulas + others)
    export = ("reset-offsets", "--all-groups", "--export")
    saved = output(log, *export, "--all-topics")
    equal({row[0] for row in csv.reader(io.StringIO(saved.decode()))},
          {"'" + name for name in formulas} | set(others))
    tables = [output(log, "groups", "describe", "--format", f) for f in ("csv", "tsv", "json")]
    assert b"\n'=1+1,t,0,2," in tables[0], tables[0]
    for plan in (saved, *tables):
        equal(output(log, *export, "--from-file", "-", data=plan), saved)


def test_terminal(root):
    log = create_groups(root, ["g\x1b[1m\n"])
    for args, shown in ((["list"], rb"g\x1b[1m\x0a"), (["describe"], rb"g\x1b[1m\x0a"),
                        (["list", "--format=tsv"], rb"g\x1b[1m\n")):
        master, slave = pty.openpty()
        subprocess.run([SPOOL, "-d", log, "groups", *args], stdout=slave, check=True, timeout=60)
        os.write(slave, b"$")
        text = b""
        while not text.endswith(b"$"):
            text += os.read(master, 4096)
        os.close(master)
        os.close(slave)
        assert shown in text and b"\x1b" not in text, text
    equal(output(log, "groups", "list"), b"g\x1b[1m\n\n")


def test_metrics_labels(root):
    port, = free_ports(1)
    server = Server(create_groups(root, ["g"]), "--metrics", f"127.0.0.1:{port}")
    name = 'a"\n\r\x9b\xe9'.encode()
    client = Client(server)
    client.fetch("t", 0)
    # OffsetCommit version 2.
    client.ask(8, 2, struct.pack(">h", len(name)) + name + struct.pack(">i", -1) + string("") +
               struct.pack(">qi", -1, 1) + string("t") + struct.pack(">iiq", 1, 0, 1) + string(""))
    text = get(port, "/metrics")
    assert r'{consumergroup="a\"\n\\x0d\\xc2\\x9b' + '\xe9",topic="t"' in text, text
    equal(server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
