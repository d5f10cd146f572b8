"""Usage: cached.py SALT COMMAND [ARG...]

Runs a linter unless it has passed before on the same input: the files that its arguments name, the
project headers that those include, and SALT, which stands for the tool, its flags and system headers.
"""

import hashlib
import os
import re
import subprocess
import sys
from pathlib import Path


def add_with_includes(path, contents):
    if path in contents or not path.is_file():
        return
    contents[path] = path.read_bytes()
    for name in re.findall(rb'^\s*#\s*include\s*(?:"|<(?=spool/))([^">]+)', contents[path], re.MULTILINE):
        for directory in (path.parent, "lib", "src", "src/api", "cmd", "tests"):
            add_with_includes(Path(os.path.normpath(Path(directory, name.decode()))), contents)


def main(salt, *command):
    contents = {}
    for argument in command[1:]:
        if argument.endswith((".c", ".cc", ".h", ".sh")):
            add_with_includes(Path(argument), contents)
    key = hashlib.sha256(repr((salt, command, sorted(contents.items()))).encode()).hexdigest()
    stamp = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "spool-lint", key)
    if stamp.exists():
        return 0
    if subprocess.call(command) != 0:
        return 1
    stamp.parent.mkdir(parents=True, exist_ok=True)
    stamp.touch()
    return 0


sys.exit(main(*sys.argv[1:]))
