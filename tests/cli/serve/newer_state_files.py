#!/usr/bin/env python3
"""A state file of a newer spool stops the broker, which advises an upgrade and not its deletion."""

import pathlib
import subprocess
import sys

import search_path  # noqa: F401
from harness import SPOOL, main
from ports import free_ports
from side_files import versioned


def test_refused(root):
    node = ["--node-id", "1", "--peers", f"1@127.0.0.1:{free_ports(1)[0]}"]
    for kind, flags in (("node", node), ("configs", []), ("cluster-id", []), ("security", [])):
        file = pathlib.Path(root, kind, f"spool.{kind}")
        file.parent.mkdir()
        file.write_text(versioned(kind, 12))
        done = subprocess.run([SPOOL, "serve", "-d", file.parent, "--listen", "127.0.0.1:0",
                               "--stdin-eof-exits", *flags], input="", capture_output=True, text=True, check=False)
        assert done.returncode != 0 and "has version 12" in done.stderr, done
        assert "upgrade spool" in done.stderr and "delete" not in done.stderr, done
        assert file.read_text() == versioned(kind, 12)


if __name__ == "__main__":
    sys.exit(main(globals()))
