"""A small record batch that decompresses to a very large record."""

import struct
import time
import zlib

from checksums import crc32c
from harness import varint

MIB = 1 << 20


def bomb(mib):
    """A batch of a record of that size, which gzip makes a thousand times smaller."""
    pack = zlib.compressobj(9, zlib.DEFLATED, 31)
    size = mib * MIB
    body = b"\0" + varint(0) + varint(0) + varint(-1) + varint(size)
    out = pack.compress(varint(len(body) + size + 1) + body)
    zeros = bytes(MIB)
    for _ in range(mib):
        out += pack.compress(zeros)
    out += pack.compress(varint(0)) + pack.flush()
    now = int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", 1, 0, now, now, -1, -1, -1, 1) + out
    return struct.pack(">qiibI", 0, len(tail) + 9, -1, 2, crc32c(tail)) + tail
