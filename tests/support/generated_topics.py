"""Topics whose segments a test writes itself, with seeded timestamps, tombstones and transactions."""

import collections
import json
import pathlib
import re
import struct
import subprocess
import time

from checksums import crc32c
from harness import SPOOL, equal

HOUR = 3_600_000
DAY = 24 * HOUR
# Compaction stores timestamps as varints relative to the clock. They grow by a byte at ages of 8 seconds,
# 17 minutes and 37.3 hours, so no record may reach such an age between a dry run and its run.
NOW = int(time.time() * 1000) - 2 * HOUR
TRANSACTIONAL, CONTROL = 0x10, 0x20
HEADER = struct.Struct(">qiibIhiqqqhii")
Record = collections.namedtuple("Record", "offset time key tombstone")


def varint(n):
    n, out = n << 1 ^ n >> 63, b""
    while n > 127:
        n, out = n >> 7, out + bytes([n & 127 | 128])
    return out + bytes([n])


def read_varint(data, at):
    n = shift = 0
    while True:
        n, shift, at = n | (data[at] & 127) << shift, shift + 7, at + 1
        if data[at - 1] < 128:
            return n >> 1 ^ -(n & 1), at


def batch(base, records, attributes=0, producer=-1):
    """Of (timestamp, key, value) tuples."""
    first, body = records[0][0], b""
    for delta, (stamp, *fields) in enumerate(records):
        text = b"".join(varint(-1) if f is None else varint(len(f)) + f for f in fields)
        text = b"\0" + varint(stamp - first) + varint(delta) + text + b"\0"
        body += varint(len(text)) + text
    data = HEADER.pack(base, 49 + len(body), 0, 2, 0, attributes, len(records) - 1, first,
                       max(r[0] for r in records), producer, min(producer, 0),
                       0 if attributes == TRANSACTIONAL else -1, len(records)) + body
    return data[:17] + struct.pack(">I", crc32c(data[21:])) + data[21:]


def deletion_report(stderr):
    """Routine deletions show with -v, whose other lines differ between a plan and its run."""
    lines = re.findall(r"^(?:hint: |spool: (?:topic '|\S+-\d+: )).*\n", stderr, re.M)
    return "".join(line for line in lines
                   if not re.search("were removed| 0 records before offset [0-9]+$", line))


class Topic:
    def __init__(self, root, name):
        self.root, self.name, self.where = pathlib.Path(root), name, ["-d", root]
        self.folder = self.root / f"{name}-0"

    def spool(self, *argv, stdin=""):
        done = subprocess.run([SPOOL, *self.where, *map(str, argv)], input=stdin, capture_output=True, text=True,
                              check=False, timeout=120)
        assert done.returncode == 0, (argv, done.stdout, done.stderr)
        return done

    def topics(self, action, *argv):
        return self.spool("topics", action, self.name, *argv)

    def generate(self, rng, leave_open):
        """Ten days of records; some are late, lie in the future or have no timestamp."""
        self.topics("create", "-c", f"delete.retention.ms={rng.choice((0, DAY))}",
                    "-c", f"min.compaction.lag.ms={rng.choice((0, 0, 3 * DAY))}")
        self.folder.mkdir()
        odd, rolls, batches = rng.choice((0, 0.003, 0.02)), rng.choice((0, 0.03, 0.2)), 70
        segments, offset, unfinished = {0: b""}, 0, []
        for n in range(batches):
            if rng.random() < rolls:
                segments[offset] = b""
            usual = NOW - (batches - n) // 7 * DAY - 12 * HOUR
            records = [(rng.choice((-1, 0, NOW, NOW + 9000 * DAY)) if rng.random() < odd else usual,
                        None if rng.random() < 0.05 else b"%d" % rng.randrange(300),
                        None if rng.random() < 0.1 else b"v" * rng.randrange(2500))
                       for _ in range(rng.randint(1, 12))]
            producer = n + 1 if rng.random() < 0.4 else -1
            data = batch(offset, records, TRANSACTIONAL if producer > 0 else 0, producer)
            offset += len(records)
            unfinished += [producer] * (producer > 0)
            while unfinished and (rng.random() < 0.5 or (n == batches - 1 and not leave_open)):
                marker = (rng.choice((usual, NOW)), struct.pack(">hh", 0, rng.random() < 0.7), bytes(6))
                data += batch(offset, [marker], TRANSACTIONAL | CONTROL, unfinished.pop(0))
                offset += 1
            segments[max(segments)] += data
        for base, data in segments.items():
            (self.folder / f"{base:020}.log").write_bytes(data)
        self.spool("produce", self.name, "-k", "1", "--value", "builds the indexes", "--timestamp", "228h")
        return self

    def files(self):
        return {p: p.read_bytes() for p in [*self.folder.iterdir(), self.root / "spool.topics"]}

    def read(self):
        """The records that are not aborted, the last stable offset, and the size of the segments."""
        checkpoint = self.root / "log-start-offset-checkpoint"
        noted = checkpoint.exists() and re.search(rf"^{self.name} 0 (\d+)$", checkpoint.read_text(), re.M)
        data = b"".join(p.read_bytes() for p in sorted(self.folder.glob("*.log")))
        out, unfinished, at = [], collections.defaultdict(list), 0
        while at < len(data):
            base, _, _, _, _, attributes, _, first, _, producer, _, _, count = HEADER.unpack_from(data, at)
            at += HEADER.size
            for _ in range(count):
                size, at = read_varint(data, at)
                stamp, field = read_varint(data, at + 1)
                delta, field = read_varint(data, field)
                length, field = read_varint(data, field)
                key = None if length < 0 else data[field:field + length]
                record = Record(base + delta, first + stamp, key, read_varint(data, field + max(length, 0))[0] < 0)
                at += size
                if attributes & CONTROL:
                    out += unfinished.pop(producer, []) * key[3]
                elif not noted or record.offset >= int(noted[1]):
                    (unfinished[producer] if attributes & TRANSACTIONAL else out).append(record)
        undecided = [r for records in unfinished.values() for r in records]
        return sorted(out + undecided), min((r.offset for r in undecided), default=1 << 62), len(data)

    def change(self, *argv):
        """Compares a dry run, its run and the files. Returns the records that went, and stderr."""
        (before, _, size), files = self.read(), self.files()
        plan = self.topics(*argv, "-v", "--dry-run", "--format", "jsonl")
        plan.stderr = deletion_report(plan.stderr).replace("would then", "will").replace("after a real run, ", "")
        equal(self.read()[0], before)
        assert (self.root / "spool.sock").exists() or self.files() == files, (self.name, argv)
        said = deletion_report(self.topics(*argv, "-v").stderr)
        context = (self.name, argv, plan.stdout, plan.stderr, said)
        assert re.sub(r"would delete(.*)", lambda m: "deleted" + m[1].replace("free", "freed"),
                      plan.stderr) == said, context
        after, _, new_size = self.read()
        assert set(after) <= set(before), context
        gone = sorted(set(before) - set(after))
        assert sum(map(int, re.findall(r"deleted (\d+) record", said))) == len(gone), (len(gone), context)
        freed = sum(map(int, re.findall(r"freed (\d+) bytes", said)))
        if "-b" not in self.where:
            # Delete horizons can make a compacted log a little larger.
            may_grow = argv[0] == "compact" and plan.stdout and not re.search("compaction.* freed [1-9]", said)
            assert 0 <= freed - (size - new_size) <= (2000 if may_grow else 0), (size - new_size, context)
        for row in map(json.loads, plan.stdout.splitlines()):
            assert (row["records"], row.get("bytes", 0)) == (len(gone), freed), context
        return gone, said

    def trim(self, rng):
        before, stable, _ = self.read()
        visible = [r for r in before if r.offset < stable]
        if before and rng.random() < 0.4:
            index = rng.randrange(len(before) // 2 + 1)
            equal(self.change("trim", "-y", "-o", before[index].offset)[0], before[:index])
        else:
            keep = rng.randint(len(visible) // 2 + 1, len(visible) + 5)
            equal(self.change("trim", "-y", "-o", -keep)[0], visible[:-keep])
