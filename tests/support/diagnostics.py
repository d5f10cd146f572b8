"""Reads spool's standard error, so that tests need not depend on its wording.

As a program, it applies without_torn_batches() to the file that is its argument."""

import re
import sys
from pathlib import Path

TORN_BATCH = (r"(?m)^.*: truncated the last \d+ bytes, from offset \d+ on, at an incomplete or damaged batch; .*\n?"
              r"(?:(?:.* )?hint: to salvage .*\n?)?")


def messages(text):
    """Each message, together with the hints and indented lines that follow it."""
    return re.findall(r"^.+(?:\n(?:(?:.* )?hint:|[ \t]).*)*", text, re.M)


def without_torn_batches(said):
    """A kill in the middle of a write leaves part of a batch, which the next writer truncates with a warning.

    Removes those warnings and their hints from a str or bytes."""
    return re.sub(TORN_BATCH if isinstance(said, str) else TORN_BATCH.encode(), said[:0], said)


if __name__ == "__main__":
    path = Path(sys.argv[1])
    path.write_bytes(without_torn_batches(path.read_bytes()))
