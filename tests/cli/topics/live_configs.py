#!/usr/bin/env python3
# ctest: long slow
"""After a change of any topic config, a writer that kept running behaves like a restarted one.

Each row also names an effect, which must appear with the change and must not appear without it.
Arguments select configs and writers, as in `live_configs.py retention.bytes Produce`.
"""

import contextlib
import dataclasses
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from generated_topics import CONTROL, DAY, HOUR
from harness import SPOOL, equal, spool
from replica_config_scenarios import ROWS as REPLICA_ROWS
from running_writers import Broker, Copy, Library, Produce, Replay, Stream, await_true, segments

WRITERS = (Produce, Replay, Copy, Stream, Library, Broker)
CODEC, APPEND_TIME, DELETE_HORIZON = 0x07, 0x08, 0x40
# Nothing here needs a disk, and the runs mostly wait for timers.
SCRATCH = "/dev/shm" if os.access("/dev/shm", os.W_OK) and shutil.disk_usage("/dev/shm").free > 2**29 else None
RUNS_AT_ONCE = 8
TEXT = " ".join(random.Random(1).choices([f"word{n}" for n in range(300)], k=60_000))


def record(size=10, key="k", age=0):
    return age, key, size and TEXT[:size]


def keyed(keys):
    return tuple(record(key=key) for key in keys)


class Log:
    """What a run has left so far."""

    def __init__(self, root, refused):
        folder = root / "log/t-0"
        self.refused = refused
        self.segments = segments(root / "log")
        self.records = [b for s in self.segments for b in s if b.count and not b.attributes & CONTROL]
        self.synced = (folder / "spool.synced").stat().st_size > 0
        self.offloaded = any(n.endswith(".log") for _, _, names in os.walk(root / "tier") for n in names)
        self.index = b""
        with contextlib.suppress(FileNotFoundError):
            self.index = (folder / f"{0:020}.index").read_bytes()

    def layout(self):
        return self.refused, [[(b.offset, b.size, b.attributes) for b in s] for s in self.segments], self.index


@dataclasses.dataclass
class Row:
    change: str  # it is the row of the first config named
    effect: Callable[[Log], bool] | None
    start: str = ""
    before: tuple = (record(),)
    after: tuple = (record(),)
    affects: tuple = WRITERS
    # Timing decides the layout, so only the effect is compared.
    background: bool = False
    ready: Callable[[Log], bool] = lambda _: True  # for the change

    @property
    def config(self):
        return self.change.split("=")[0]


def rolled(log):
    return len(log.segments) > 1


def refused(log):
    return log.refused


def lost_first(log):
    return all(b.offset > 0 for b in log.records)


def tombstone_is_due(log):
    tombstones = [b for b in log.records if b.size < log.records[0].size]
    return all(b.attributes & DELETE_HORIZON and b.first_time <= time.time() * 1000 for b in tombstones)


LARGE = (record(50_000),)
COMPACTED = "cleanup.policy=compact segment.ms=1 "
TIERED = "remote.storage.enable=true segment.ms=1 "
ROWS = [
    Row("cleanup.policy=compact", refused, after=keyed([None])),
    Row("cleanup.policy=delete", lambda log: not log.refused, "cleanup.policy=compact", after=keyed([None])),
    Row("cleanup.policy=compact", lost_first, "segment.ms=1", keyed("aab"), background=True),
    Row("compression.type=zstd", lambda log: log.records[-1].attributes & CODEC == 4, after=LARGE),
    *(Row(f"compression.{codec}.level={level}", lambda log: log.records[0].size != log.records[1].size,
          f"compression.type={codec}", LARGE, LARGE) for codec, level in (("gzip", 6), ("lz4", 17), ("zstd", 15))),
    Row("delete.retention.ms=0", tombstone_is_due, COMPACTED + "min.cleanable.dirty.ratio=0",
        after=(record(None, "a"), *keyed("bc")), background=True),
    # The other writers sync with each checkpoint or commit.
    Row("flush.messages=1", lambda log: log.synced, affects=(Produce, Library, Broker)),
    Row("flush.ms=1", lambda log: log.synced, affects=(Produce, Library, Broker)),
    Row("index.interval.bytes=1", lambda log: bool(log.index), after=keyed("ab")),
    Row("local.retention.bytes=1", lost_first, TIERED, keyed("ab"), background=True),
    Row("local.retention.ms=1", lost_first, TIERED, keyed("ab"), background=True),
    Row("max.compaction.lag.ms=1", lost_first, "cleanup.policy=compact", keyed("aab"), background=True),
    Row("max.message.bytes=1000", refused, after=LARGE),
    Row("max.message.bytes=100000", lambda log: not log.refused, "max.message.bytes=1000", after=LARGE),
    Row("message.timestamp.after.max.ms=1000", refused, after=(record(age=-HOUR // 2),), affects=(Broker,)),
    Row("message.timestamp.before.max.ms=1000", refused, after=(record(age=HOUR),), affects=(Broker,)),
    Row("message.timestamp.type=LogAppendTime", lambda log: bool(log.records[-1].attributes & APPEND_TIME)),
    Row("min.cleanable.dirty.ratio=0", lost_first, COMPACTED + "min.cleanable.dirty.ratio=1",
        keyed("abc"), keyed("ade"), background=True),
    Row("min.compaction.lag.ms=0", lost_first, COMPACTED + "min.compaction.lag.ms=1d", keyed("aab"), background=True),
    Row("remote.log.copy.disable=false", lambda log: log.offloaded, TIERED + "remote.log.copy.disable=true",
        background=True),
    Row("remote.log.delete.on.disable=true remote.storage.enable=false", lambda log: not log.offloaded, TIERED,
        keyed("ab"), background=True, ready=lambda log: log.offloaded),
    Row("remote.storage.enable=true", lambda log: log.offloaded, "segment.ms=1", background=True),
    # A limit far above the topic's size, but below its former segment size, must delete nothing.
    Row("retention.bytes=100MB", None, "", tuple(record(age=n * DAY) for n in (40, 30, 20, 10)), affects=()),
    Row("retention.bytes=100MB", rolled, after=(record(450_000),) * 7),
    Row("retention.bytes=150000", lost_first, after=LARGE * 6, background=True),
    Row("retention.bytes=-1", lambda log: not rolled(log), "retention.bytes=150000", after=LARGE * 6),
    Row("retention.ms=1d", lost_first, before=(record(age=10 * DAY),), background=True),
    Row("retention.ms=1d", rolled, before=(record(age=5 * HOUR),)),
    Row("segment.bytes=1048576", rolled, after=(record(400_000),) * 3),
    Row("segment.index.bytes=24", rolled, "index.interval.bytes=1", after=keyed("abcde"), background=True),
    Row("segment.ms=1h", rolled, before=(record(age=5 * HOUR),)),
]


def options(configs):
    return [f"-c{config}" for config in configs.split()]


def send_all(writer, records):
    for age, key, value in records:
        time.sleep(0.003)  # for distinct timestamps, by which segment.ms=1 rolls
        if not writer.send(int(time.time() * 1000) - age, key, value):
            return False
    return True


def close(writer):
    messages = writer.close()
    assert "keeping the segment" not in messages, messages


def run(row, kind, alter=True, restart=False):
    with tempfile.TemporaryDirectory(prefix="spool-live.", dir=SCRATCH, ignore_cleanup_errors=True) as name:
        root, directory = Path(name), f"{name}/log"
        spool(directory, "topics", "create", "source")
        if "remote" in row.start + row.change:
            spool(directory, "topics", "tier", f"file://{name}/tier")
        spool(directory, "topics", "create", "t", *options(row.start))

        def check_effect():
            if kind in row.affects:
                await_true("the effect" if alter else "no effect without the change",
                           lambda: row.effect(Log(root, not stored)) == alter)

        with contextlib.ExitStack() as running:
            running.callback(close, writer := kind(directory))
            assert send_all(writer, row.before)
            await_true("the starting point", lambda: row.ready(Log(root, False)))
            if restart:
                running.close()
            if alter:
                spool(directory, "topics", "alter", "t", "-y", *options(row.change))
            if restart:
                running.callback(close, writer := kind(directory))
            stored = send_all(writer, row.after)
            # A command may put off its background work until it ends. Retention by age follows the
            # append instead, and the signal that ends the command would cancel it.
            if kind not in (Broker, Library) and row.config != "retention.ms":
                running.close()
            check_effect()
        await_true("background work", lambda: not (root / "log/t-0/spool.due").exists())
        return stored if row.background else Log(root, not stored).layout()


def check_every_config_has_a_row():
    with tempfile.TemporaryDirectory(prefix="spool-live.") as directory:
        offered = subprocess.check_output([SPOOL, "__complete", "all", "topics", "alter", "t", "-c", ""], text=True)
        configs = {line.split("=")[0] for line in offered.splitlines() if "=" in line}
        covered = {row.config for row in ROWS} | set(REPLICA_ROWS)
        equal(covered - configs, set())
        for config in configs - covered:
            said = [subprocess.run([SPOOL, "-d", directory, "topics", "create", config, f"-c{config}={value}"],
                                   capture_output=True, text=True, check=False).stderr for value in ("1", "true")]
            assert "has no effect" in "".join(said), f"{config} has an effect, but no row"


def passes(row, kind):
    try:
        equal(run(row, kind, restart=True), run(row, kind))
        if kind in row.affects:
            run(row, kind, alter=False)
    except AssertionError as error:
        print(f"FAIL: {kind.__name__}, {row.change}: {error}", flush=True)
        return False
    return True


def main():
    check_every_config_has_a_row()
    rows = [row for row in ROWS if row.config in sys.argv] or ROWS
    kinds = [kind for kind in WRITERS if kind.__name__ in sys.argv] or WRITERS
    if os.environ.get("SPOOL_SANITIZE"):  # Python cannot load a sanitized library
        kinds = [kind for kind in kinds if kind is not Library]
    with ThreadPoolExecutor(RUNS_AT_ONCE) as pool:
        checks = [pool.submit(passes, row, kind) for row in rows for kind in kinds]
    return not all(check.result() for check in checks)


if __name__ == "__main__":
    sys.exit(main())
