"""Runs spool with -b, on input and output in bytes."""

import subprocess

from harness import SLOW, SPOOL

BY_LIBRDKAFKA = ["-X", "broker.address.family=v4"]  # the native client has no such property


def start(brokers, *argv, **more):
    return subprocess.Popen([SPOOL, argv[0], "-b", brokers, *argv[1:]], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, **more)


def run(brokers, *argv, stdin=b""):
    process = start(brokers, *argv, stdin=subprocess.PIPE)
    out, err = process.communicate(stdin, timeout=60 * SLOW)
    return process.returncode, out, err


def lines(*numbers):
    return b"".join(b"%d\n" % n for n in range(*numbers))
