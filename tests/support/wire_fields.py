"""Writes and reads single fields of the Kafka protocol, for requests that tests encode themselves."""

import struct

from harness import string


def compact(text):
    raw = text.encode()
    return bytes([len(raw) + 1]) + raw


def uvarint(n):
    out = b""
    while n > 0x7F:
        out += bytes([n & 0x7F | 0x80])
        n >>= 7
    return out + bytes([n])


def nullable(text):
    return struct.pack(">h", -1) if text is None else string(text)


class Fields:
    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, form):
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values if len(values) > 1 else values[0]

    def sized(self, form="h"):
        return self.take(f"{max(self.take(form), 0)}s")
