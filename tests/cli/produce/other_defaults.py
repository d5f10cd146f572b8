#!/usr/bin/env python3
"""spool keeps its partitioner and partition count, and tells where a topic or a broker has others."""

import os
import subprocess
import time

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main

KEYS = "".join(f"u{n}:v\n" for n in range(300))
# spool gives up asking a cluster for the facts of a message after so many seconds.
PATIENCE = {"num.partitions=6": 3, "partitioned by crc32": 5}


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


def fill(run, topic, partitioner, keys=KEYS, policy="compact"):
    run(f"produce {topic} -K: --partitions 3 --config-topic cleanup.policy={policy} --partitioner {partitioner}", keys)


def check_partitioners(run):
    fill(run, "crc", "crc32")
    fill(run, "plain", "crc32", policy="delete")
    for words in ("produce crc -K: -q", "replay plain --to-topic crc --speed max --partitions hash",
                  "consume plain -g g -K: --pipe rev --to crc -q"):
        run(words, KEYS, says="partitioned by crc32")
    for words in ("produce plain -K:", "produce crc -K: --partitioner murmur2", "produce crc -K: -p 0",
                  "replay plain --to-topic crc --speed max"):
        run(words, KEYS)
    run("produce crc -K:")
    run("produce crc -K: -Z", "u1:a\n" * 99)
    run("produce crc -K: -Z", "u1:a\nu2:\nu3:\n", says="partitioned by crc32")
    run("produce crc -k u1 --tombstone", says="partitioned by crc32")


def test_partitioner_in_directory(root):
    run = commands_at("-d", root + "/log")
    check_partitioners(run)
    places = {}
    for name in ("crc32", "murmur2"):
        fill(run, name, name)
        places[name] = set(run(rf"consume {name} -F %k:%p\n"))
    telling = [line + "\n" for line in sorted(places["crc32"] - places["murmur2"])]
    for count, says in ((9, None), (10, "partitioned by crc32")):
        fill(run, f"t{count}", "crc32", "".join(telling[:count]) * 3)
        run(f"produce t{count} -K: -Z", "u1:\n" * 100, says)
    # After this, many keys fit crc32 by chance.
    run("topics alter murmur2 -p 4 -q")
    run("produce murmur2 -K:", KEYS)


def test_partitioner_on_cluster(root):
    place = ("-b", f"127.0.0.1:{Server(root + '/log').port}")
    run = commands_at(*place)
    check_partitioners(run)
    commands_at(*place, SPOOL_NATIVE_CLIENT="off")("produce crc -K:", KEYS, says="partitioned by crc32")
    for name in ("murmur2_random", "consistent_random"):
        run(f"produce crc -K: -X partitioner={name}", KEYS)


def test_without_rights(root):
    local = commands_at("-d", root + "/log")
    fill(local, "crc", "crc32")
    for operation in ("write", "create", "DescribeConfigs"):
        local(f"serve acls create --allow-principal ANONYMOUS --operation {operation} --topic * -q")
    server = Server(root + "/log", "-c", "num.partitions=6", "-c",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    for topic in ("crc", "new"):
        commands_at("-b", f"127.0.0.1:{server.port}")(f"produce {topic} -K:", KEYS)
    equal(len(local("consume crc new")), 900)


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
