#!/usr/bin/env python3
"""spool keeps its partition count, and tells where a broker has another."""

import os
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main

KEYS = "".join(f"u{n}:v\n" for n in range(300))
# spool gives up asking a cluster for the facts of a message after so many seconds.
PATIENCE = {"num.partitions=6": 3}


def commands_at(*place, **env):
    def run(words, given="", says=None):
        """Standard error has `says` once, or is empty."""
        began = time.monotonic()
        done = subprocess.run([SPOOL, *words.split(), *place], input=given, capture_output=True, text=True,
                              env=os.environ | env, check=False)
        if says and "-b" in place and not done.stderr and time.monotonic() - began >= PATIENCE[says]:
            says = None
        assert done.returncode == 0 and (done.stderr.count(says) == 1 if says else not done.stderr), done
        return done.stdout.splitlines()
    return run


def test_without_rights(root):
    local = commands_at("-d", root + "/log")
    local("produce crc -K: --partitions 3 --config-topic cleanup.policy=compact --partitioner crc32", KEYS)
    for operation in ("write", "create", "DescribeConfigs"):
        local(f"serve acls create --allow-principal ANONYMOUS --operation {operation} --topic * -q")
    server = Server(root + "/log", "-c", "num.partitions=6", "-c",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    for topic in ("crc", "new"):
        commands_at("-b", f"127.0.0.1:{server.port}")(f"produce {topic} -K:", KEYS)
    equal(len(local("consume crc new")), 900)


def test_hidden_configs_forbid_deleting_files(root):
    local = commands_at("-d", root + "/log")
    local("topics create t")
    local("serve acls create --allow-principal ANONYMOUS --operation write --topic * -q")
    server = Server(root + "/log", "-c",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    Path(root, "in").write_text("1\n")
    done = subprocess.run([SPOOL, *"produce t in --resume state --at-least-once --settle 0s --after delete".split(),
                           "-b", server.address], cwd=root, capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "--after move" in done.stderr, done
    equal((Path(root, "in").exists(), local("consume t")), (True, []))


def test_num_partitions(root):
    server = Server(root + "/log", "-c", "num.partitions=6")
    for t, run in (("a", commands_at("-d", root + "/log")), ("b", commands_at("-b", f"127.0.0.1:{server.port}"))):
        for words in (f"produce {t}", f"topics create {t}1", f"consume {t} -g {t} --pipe cat --to {t}2"):
            run(words, "x", says="num.partitions=6")
        equal(len(run(f"topics offsets {t}")), 1)
        for words in (f"produce {t}", f"produce {t}3 --partitions 1", f"topics create {t}4 -p 2", f"produce {t}5 -q"):
            run(words, "x")


if __name__ == "__main__":
    main(globals())
