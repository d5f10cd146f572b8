"""Spool's small text files as spool-formats(5) gives them, for fixtures with IDs that differ in each run."""

import ctypes

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes = (ctypes.c_char_p, ctypes.c_size_t)
XXH3.restype = ctypes.c_uint64


def version_1(kind, *lines):
    return versioned(kind, 1, *lines)


def versioned(kind, version, *lines):
    text = "".join(f"{line}\n" for line in (f"spool {kind} {version}", *lines))
    return f"{text}xxh3 {XXH3(text.encode(), len(text)):016x}\n"
