"""The CRC-32C of record batches, for tests that write or check batches themselves."""

import ctypes

TABLE = list(range(256))
for _ in range(8):
    TABLE = [crc >> 1 ^ (0x82F63B78 if crc & 1 else 0) for crc in TABLE]


def in_python(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = TABLE[crc & 0xFF ^ byte] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def by_isal(data):
    return ISAL.crc32_iscsi(bytes(data), len(data), -1) & 0xFFFFFFFF ^ 0xFFFFFFFF


# The loop in Python takes a tenth of a second for each megabyte.
try:
    ISAL = ctypes.CDLL("libisal.so.2")
    crc32c = by_isal
except OSError:
    crc32c = in_python
assert crc32c(b"123456789") == in_python(b"123456789") == 0xE3069283
