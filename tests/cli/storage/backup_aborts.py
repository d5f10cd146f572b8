#!/usr/bin/env python3
"""A backup's transaction indexes have the entries that the broker writes, however its runs cut the transactions."""

import contextlib
import os
import random
import struct
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from confluent_kafka import Producer

SPOOL = os.path.abspath(os.environ["SPOOL"])


def spool(*args):
    done = subprocess.run([SPOOL, *args], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done
    return done.stdout


def indexes(directory):
    return sorted(Path(directory, "t-0").glob("*.txnindex"))


def entries(directory):
    return [entry for path in indexes(directory) for entry in struct.iter_unpack(">hqqqq", path.read_bytes())]


def check(aborted, still_open):
    spool("topics", "backup", "bak", "-d", "log")
    spool("topics", "verify", "-d", "bak")
    saved = entries("bak")
    assert len(saved) == aborted + still_open, saved
    assert saved[:aborted] == entries("log"), (saved, entries("log"))


def interleave(address):
    chance = random.Random(1)
    producers = [Producer({"bootstrap.servers": address, "transactional.id": name, "transaction.timeout.ms": 600000})
                 for name in "ab"]

    def send(producer):
        producer.produce("t", bytes(chance.choice((10, 70000, 300000))))
        assert producer.flush(120) == 0

    for producer in producers:
        producer.init_transactions(120)
        producer.list_topics("t", 120)
        producer.begin_transaction()
        send(producer)
    aborted = 0
    for _ in range(16):
        producer = chance.choice(producers)
        send(producer)
        if chance.random() < 0.6:
            producer.abort_transaction(120)
            aborted += 1
        else:
            producer.commit_transaction(120)
        producer.begin_transaction()
        send(producer)  # waits for the marker
        check(aborted, len(producers))
    for path in indexes("bak")[::2]:
        path.unlink()
    check(aborted, len(producers))


def main():
    with tempfile.TemporaryDirectory() as root, contextlib.chdir(root):
        spool("topics", "create", "t", "-d", "log", "-c", "segment.bytes=1048576")
        command = [SPOOL, "serve", "-d", "log", "--listen", "127.0.0.1:0", "--print-address"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as broker:
            try:
                interleave(broker.stdout.readline().strip().removeprefix("BROKERS="))
            finally:
                broker.kill()


if __name__ == "__main__":
    main()
