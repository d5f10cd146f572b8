#!/usr/bin/env python3
# ctest: slow
"""A directory that was copied over older copies of itself reads like the original, by a model of compaction."""

import os
import random
import shutil
import signal
import struct
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal

EPOCH_MS = 1_700_000_000_000


def spool(directory, *argv, stdin="", status=0):
    # A pause between two writes to a pipe would split the batch.
    with tempfile.TemporaryFile("w+") as file:
        file.write(stdin)
        file.seek(0)
        done = subprocess.run([SPOOL, "-d", directory, *argv] if directory else [SPOOL, *argv], stdin=file,
                              capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == status, (directory, argv, done)
    return done.stdout


def offsets(directory, *argv, status=0):
    return list(map(int, spool(directory, "consume", "t", "-F", "%o\n", *argv, status=status).split()))


def segments(directory):
    return sorted(Path(directory, "t-0").glob("*.log"))


def batch_positions(data):
    out = [0]
    while out[-1] < len(data):
        out.append(out[-1] + 12 + struct.unpack_from(">i", data, out[-1] + 8)[0])
    return out[:-1]


def build(root, rng, key_count):
    """Writes 12 batches of 10 records to root/log, and copies it to root/mixed now and then. Returns the offsets."""
    log, newest = root / "log", {}
    spool(log, "topics", "create", "t", "-c", "cleanup.policy=compact")
    for batch in range(12):
        keys = [rng.randrange(key_count) for _ in range(10)]
        newest.update({key: 10 * batch + i for i, key in enumerate(keys)})
        value = "v" * rng.choice((1, 600))
        spool(log, "produce", "t", "-K:", "-z", "none", "--timestamp", f"@{EPOCH_MS // 1000 + batch}",
              stdin="".join(f"{key}:{value}\n" for key in keys))
        if batch in (1, 11) or (batch > 4 and rng.random() < 0.4):
            spool(log, "topics", "compact", "t")
        if batch in (2, 11) or (batch > 4 and rng.random() < 0.4):
            shutil.copytree(log, root / "mixed", dirs_exist_ok=True)
    return sorted(newest.values())


def check_seed(root, seed):
    rng = random.Random(seed)
    live = build(root, rng, rng.choice((8, 60, 10**9)))
    mixed = root / "mixed"
    starts = [0, 20, 30, rng.randrange(120), rng.randrange(120)]

    def since(start):
        return [offset for offset in live if offset >= start]

    for start in starts:
        equal(offsets(mixed, "-o", str(start)), since(start))
        equal(offsets(mixed, "--from", f"@{EPOCH_MS // 1000 + start // 10}"), since(start - start % 10))
        equal(offsets(mixed, "-n", str(start + 1)), live[-start - 1:])
    spool(mixed, "topics", "verify", status=6)

    repaired = shutil.copytree(mixed, root / "repaired")
    equal(spool(repaired, "topics", "repair"), spool(repaired, "topics", "repair", "-y"))
    equal([path.read_bytes() for path in segments(repaired)], [path.read_bytes() for path in segments(root / "log")])

    # Unlike a copy, the original is not recovered first.
    for path in segments(mixed)[1:-1]:
        shutil.copy(path, root / "log" / "t-0")
    for directory in (root / "log", shutil.copytree(mixed, root / "served")):
        server = Server(directory, "-c", "log.cleaner.enable=false")
        for start in starts:
            equal(offsets(None, "-b", f"127.0.0.1:{server.port}", "-o", str(start)), since(start))
        server.end(signal.SIGTERM)
    spool(root / "log", "topics", "compact", "t")
    spool(root / "log", "topics", "verify")
    equal(offsets(root / "log"), live)

    spool(mixed, "topics", "alter", "t", "-c", "cleanup.policy=compact,delete", "-c", "retention.ms=-1", "-y")
    spool(mixed, "topics", "trim", "t", "-o", "25", "-y")
    assert set(offsets(mixed)) >= set(since(25))


def check_a_merged_segment_that_is_not_whole(root):
    live = build(root, random.Random(0), 10**9)
    data = segments(root / "mixed")[0].read_bytes()
    positions = batch_positions(data)

    damaged = shutil.copytree(root / "mixed", root / "damaged")
    segments(damaged)[0].write_bytes(data[:positions[3] - 2] + b"!" + data[positions[3] - 1:])
    equal(offsets(damaged, "--skip-damaged", status=6), live[:20] + live[30:])
    spool(damaged, "topics", "compact", "t", status=6)
    spool(damaged, "topics", "repair", "-y")
    equal(offsets(damaged), live)

    shorter = shutil.copytree(root / "log", root / "shorter")
    segments(shorter)[0].write_bytes(data[:positions[6]])
    (shorter / "t-0" / f"{40:020}.log").write_bytes(data[positions[4]:])
    equal(offsets(shorter, "-o", "45"), live[45:])
    spool(shorter, "topics", "repair", "-y")
    equal(offsets(shorter), live)

    # A corrupt base offset looks like an overlap, and must not displace the next segment.
    segments(shorter)[0].write_bytes(data[:positions[5]] + struct.pack(">q", 110) + data[positions[5] + 8:positions[6]])
    equal(offsets(shorter, "-o", "60"), live[60:])
    spool(shorter, "topics", "repair", "-y")
    equal(offsets(shorter), live[:50] + live[60:])

    killed = shutil.copytree(root / "mixed", root / "killed")
    for path in list((killed / "t-0").glob(f"{0:020}.*")):
        path.rename(f"{path}.swap")
    equal(offsets(killed, "-o", "30"), live[30:])
    assert "leftover" not in spool(killed, "topics", "repair")


def main():
    try:
        for seed in range(int(os.environ.get("SPOOL_ROUNDS", "4"))):
            print("seed", seed, flush=True)
            with tempfile.TemporaryDirectory() as root:
                check_seed(Path(root), seed)
        with tempfile.TemporaryDirectory() as root:
            check_a_merged_segment_that_is_not_whole(Path(root))
    finally:
        for process in Server.running:
            process.kill()


if __name__ == "__main__":
    main()
