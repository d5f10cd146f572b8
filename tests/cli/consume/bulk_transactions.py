#!/usr/bin/env python3
# ctest: threads slow
"""consume reads and searches a large log of interleaved transactions by whole batches. It must
print and count what a plain filter finds in the committed records.

$SPOOL names the program."""

import json
import os
import random
import struct
import subprocess
import tempfile
import unittest
from pathlib import Path

import search_path  # noqa: F401
from checksums import crc32c

SPOOL = os.environ["SPOOL"]


def varint(number):
    number, out = number << 1 ^ number >> 63, b""
    while number > 127:
        number, out = number >> 7, out + bytes([number & 127 | 128])
    return out + bytes([number])


def field(data):
    return varint(-1) if data is None else varint(len(data)) + data


class Log:
    """A segment, and which of its records are committed. Producer -1 has no transactions."""

    def __init__(self):
        self.data, self.end, self.records = bytearray(), 0, []
        self.open, self.aborted, self.markers, self.batches = {}, set(), [], []

    def batch(self, producer, attributes, key, values):
        records = b"".join(field(b"\0\0" + varint(n) + field(key) + field(value) + b"\0")
                           for n, value in enumerate(values))
        body = struct.pack(">hiqqqhii", attributes, len(values) - 1, 1, 1, producer, 0, 0,
                           len(values)) + records
        self.batches.append((len(self.data), range(self.end, self.end + len(values))))
        self.data += struct.pack(">qiibI", self.end, len(body) + 9, 0, 2, crc32c(body)) + body
        self.end += len(values)

    def append(self, producer, values):
        self.records += enumerate(values, self.end)
        self.open.setdefault(producer, []).extend(range(self.end, self.end + len(values)))
        self.batch(producer, 0 if producer < 0 else 0x10, b"needle", values)

    def finish(self, producer, commits):
        offsets = self.open.pop(producer)
        self.aborted.update([] if commits else offsets)
        self.markers.append(self.end)
        self.batch(producer, 0x30, struct.pack(">hh", 0, commits), [bytes(6)])


def history():
    rng, log = random.Random(1), Log()
    for n in range(420):
        producer = rng.choice((-1, 1, 2, 3))
        log.append(producer, [
            rng.choice((b"", b"", b"le", b"needle")) + rng.randbytes(400).hex().encode()
            + rng.choice((b"", b"", b"need", b"needle"))
            for _ in range(rng.choice((1, 20, 30, 40)))])
        if producer > 0 and rng.random() < 0.3:
            log.finish(producer, rng.random() < 0.6)
        if n == 260:
            # Too large for the threads, which have looked at later transactions by then.
            log.append(4, [b"needle"])
            log.finish(4, False)
            log.append(4, [b"needle" * 45_000])
            log.finish(4, True)
            log.append(4, [b"needle"])
            log.finish(4, False)
    for producer in sorted(set(log.open) - {-1}):
        log.finish(producer, True)
    log.append(5, [b"needle in an open transaction"])
    log.append(-1, [b"needle after it"])
    return log


def matches(records):
    return b"".join(value + b"\n" for _, value in records if b"needle" in value)


class Transactions(unittest.TestCase):
    log = history()

    def spool(self, *args, status=0):
        with tempfile.TemporaryFile() as out:
            done = subprocess.run([SPOOL, "-d", self.root, *args], stdout=out,
                                  stderr=subprocess.PIPE, check=False, timeout=300)
            self.assertEqual(done.returncode, status, done.stderr)
            out.seek(0)
            return out.read(), done.stderr

    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.spool("produce", "t", "--value", "replaced")
        self.segment = Path(self.root, "t-0", "0" * 20 + ".log")
        self.segment.write_bytes(self.log.data)
        self.segment.with_name("spool.state").unlink()
        self.spool("produce", "t", "--value", "recovered")
        self.committed = [record for record in self.log.records[:-2]
                          if record[0] not in self.log.aborted]

    def expect(self, text, *options, status=0):
        out, err = self.spool("consume", "t", *options, status=status)
        self.assertTrue(out == text, (options, len(out), len(text)))
        return err

    def test_grep_prints_and_counts_committed_records(self):
        middle = self.log.end // 5
        for options, records in (
                ([], self.committed),
                (["-g", "g"], self.committed),
                (["-g", "g"], []),
                (["-o", str(middle)], [r for r in self.committed if r[0] >= middle]),
                (["--isolation-level", "read_uncommitted"], [*self.log.records, (0, b"")])):
            text = matches(records)
            err = self.expect(text, "--grep", "needle", "--summary", *options)
            counts, found = json.loads(err.splitlines()[-1]), text.count(b"\n")
            self.assertEqual([counts[name] for name in ("read", "written", "filtered")],
                             [len(records), found, len(records) - found], options)

    def test_group_continues_after_a_count(self):
        lines = matches(self.committed).splitlines(keepends=True)
        self.expect(b"".join(lines[:100]), "--grep", "needle", "-g", "g", "-c", "100")
        self.expect(b"".join(lines[100:]), "--grep", "needle", "-g", "g")

    def test_group_stops_at_the_open_transaction(self):
        self.expect(b"".join(value + b"\n" for _, value in self.committed), "-g", "g")
        self.expect(matches(self.log.records[-2:]) + b"recovered\n",
                    "-g", "g", "--isolation-level", "read_uncommitted")

    def test_markers_are_printed_on_request(self):
        offsets = sorted([offset for offset, _ in self.committed] + self.log.markers)
        self.expect(b"".join(b"%d\n" % n for n in offsets), "--control", "-F", r"%o\n")

    def test_damage_costs_only_its_batch(self):
        intact, batches = self.segment.read_bytes(), self.log.batches
        for aborted in False, True:
            n = next(n for n in range(150, len(batches))
                     if len(batches[n][1]) > 1 and batches[n + 1][1][0] in self.log.markers
                     and (batches[n][1][0] in self.log.aborted) == aborted)
            position, lost = batches[n]
            # A length that passes over the marker, another producer ID, and a changed value.
            for at, value in (8, batches[n + 2][0] - position - 12), (47, 9), (200, 0):
                data = bytearray(intact)
                struct.pack_into(">i", data, position + at, value)
                self.segment.write_bytes(data)
                self.expect(matches(r for r in self.committed if r[0] not in lost),
                            "--grep", "needle", "--skip-damaged", status=6)


if __name__ == "__main__":
    unittest.main()
