#!/usr/bin/env python3
# ctest: slow
"""A backup keeps the records that a lowered retention limit deletes, and follows steady retention."""

import ctypes
import re
from pathlib import Path

import search_path  # noqa: F401
from harness import Server
from hints import main, run, stops, values
from raw_configs import alter_broker

BACKUP = "spool topics backup nightly"
FILL = "seq -f %0100g 10000 | spool produce t -z none --batch-bytes 16k"


def serve(options=""):
    run(f"spool serve --listen 127.0.0.1:0 --stdin-eof-exits {options}")


def keeps(records, says):
    for _ in range(2):
        kept = stops(BACKUP, status=4)
        assert says in kept.err and len(values("t", "-d nightly")) == records, kept
    return kept


def age():
    run(f"seq 5 | spool produce t --timestamp 3d && {BACKUP} && spool topics alter t -c retention.ms=7d")
    assert not run(BACKUP).err
    run("spool topics alter t -c retention.ms=7 -y")
    keeps(5, "retention.ms=7, which deletes offsets 0 to 4 of t-0").follow()
    assert not run(f"spool topics compact t -q && {BACKUP}").err
    run("spool topics alter t -c retention.ms=7 -y && spool topics compact t")
    keeps(5, "retention.ms=7,").rerun("-y")
    assert not values("t", "-d nightly") and not run(BACKUP).err


def size():
    run(f"{FILL} && {BACKUP} && spool topics alter t -c retention.bytes=10 -y && echo x | spool produce other")
    keeps(10000, "retention.bytes=10,")
    assert values("other", "-d nightly") == ["x"]
    run("spool topics alter t -c retention.bytes=-1")
    keeps(10000, "has lost offsets 0 to")
    run("spool topics delete t -y && spool topics restore nightly t")
    assert len(values("t")) == 10000 and not run(BACKUP).err


def harmless_changes():
    run("spool topics create old -c retention.ms=2d && seq 5 | spool produce old --timestamp 3d; " + FILL)
    run(f"{BACKUP} && spool topics alter old -c retention.ms=1d -y && spool topics compact old")
    run("spool topics alter t -c retention.bytes=1G && spool topics trim t -o 100 -y")
    assert not run(BACKUP).err and not values("old", "-d nightly") and len(values("t", "-d nightly")) == 9900


def steady_size():
    run("spool topics create t -c retention.bytes=500k")
    for _ in range(3):
        assert not run(f"{FILL} && {BACKUP}").err
    assert len(values("t", "-d nightly")) < 10000


def without_own_limit():
    run(f"{FILL} --timestamp 9d && spool topics alter t --delete-config retention.ms && {BACKUP}")


def startup_defaults():
    without_own_limit()
    for config in "log.retention.hours=168", "log.retention.bytes=10":
        serve(f"-c {config}")
        keeps(10000, "has a lowered retention.")
        serve()
        assert not run(BACKUP).err
    serve("-c log.retention.hours=168")
    run(f"{BACKUP} -y && {BACKUP}")


def dynamic_defaults():
    without_own_limit()
    server = Server("log")
    assert alter_broker(server, "", {"log.retention.ms": "1000"})[0] == 0
    keeps(10000, "retention.ms=1000,")
    server.end()
    assert "expired" not in run("spool topics restore nightly -d restored").err
    assert not Path("restored/spool.configs").exists(), "the restore brings the limit back"


def manifest_without_default():
    """It is from a release whose brokers kept records for a week."""
    without_own_limit()
    manifest = Path("nightly/spool.backup")
    body = re.sub(rb"^(default|xxh3) .*\n", b"", manifest.read_bytes(), flags=re.M)
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    xxh3.restype = ctypes.c_uint64
    manifest.write_bytes(body + b"xxh3 %016x\n" % xxh3(body, ctypes.c_size_t(len(body))))
    serve("-c log.retention.hours=168")
    run(BACKUP)


main(age, size, harmless_changes, steady_size, startup_defaults, dynamic_defaults, manifest_without_default)
