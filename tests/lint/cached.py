"""Usage: cached.py SALT COMMAND [ARG...]

Runs a linter on the files that each line of standard input names, unless it has passed before on the
same input: those files, the project headers that they include, and SALT, which stands for the tool,
its flags and system headers.
"""

import functools
import hashlib
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path


@functools.cache
def read(path):
    """The file's contents, and the project headers that it may include directly."""
    text = path.read_bytes()
    names = re.findall(rb'^\s*#\s*include\s*(?:"|<(?=spool/))([^">]+)', text, re.MULTILINE)
    headers = (Path(os.path.normpath(Path(directory, name.decode())))
               for name in names for directory in (path.parent, "lib", "src", "src/api", "cmd", "tests"))
    return text, [header for header in headers if header.is_file()]


def add_with_includes(path, contents):
    if path not in contents:
        contents[path], headers = read(path)
        for header in headers:
            add_with_includes(header, contents)


def passes(salt, linter, files):
    command, contents = (*linter, *files), {}
    for name in files:
        add_with_includes(Path(name), contents)
    key = hashlib.sha256(repr((salt, command, sorted(contents.items()))).encode()).hexdigest()
    stamp = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "spool-lint", key)
    if stamp.exists():
        return True
    if subprocess.call(command, stdin=subprocess.DEVNULL) != 0:
        return False
    # A file that was edited since it was read is not the one that has passed.
    if all(path.read_bytes() == text for path, text in contents.items()):
        stamp.parent.mkdir(parents=True, exist_ok=True)
        stamp.touch()
    return True


def main(salt, *linter):
    with ThreadPoolExecutor(2) as pool:
        results = list(pool.map(lambda line: passes(salt, linter, line.split()), sys.stdin))
    return 0 if all(results) else 1


sys.exit(main(*sys.argv[1:]))
