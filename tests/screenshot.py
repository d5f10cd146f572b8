#!/usr/bin/env python3
"""Prints the README's picture: an SVG of what some commands write to a pseudo-terminal.

    screenshot.py build/release/spool >.github/terminal.svg
"""

import errno
import os
import pty
import re
import subprocess
import sys
import tempfile
import termios
from html import escape
from pathlib import Path

COLUMNS = 112
CELL_WIDTH = 8.5
LINE_HEIGHT = 19
MARGIN = 16
ORDERS = """\
at,user,eur
2026-01-31T09:00:00Z,ana,10
2026-01-31T09:05:00Z,bob,200
2026-01-31T09:07:00Z,ana,30
"""
COMMANDS = [
    "spool produce orders orders.csv --input csv --columns eur:int \\\n    --key-from .user --timestamp-from .at",
    "spool consume orders --where '.eur > 100' --last 1 --pretty",
    r"spool consume orders -g billing -c 2 -F '%k owes %v{.eur}\n'",
    "spool groups describe billing",
]
# The CSS for each parameter of the escape sequence ESC [ ... m.
STYLES = {
    "1": "font-weight:bold",
    "2": "fill-opacity:.65",
    "31": "fill:#f08080",
    "32": "fill:#8fd18f",
    "33": "fill:#e5c76b",
    "34": "fill:#82b4ff",
    "35": "fill:#d7a0f0",
    "36": "fill:#6fd3dc",
}


def terminal_output(command: str, home: Path) -> str:
    """Runs a shell command on a terminal, with `home` as its directory and first in its PATH."""
    env = {"HOME": str(home), "PATH": f"{home}:{os.defpath}", "TERM": "xterm", "TZ": "UTC", "LANG": "C.UTF-8"}
    master, slave = pty.openpty()
    termios.tcsetwinsize(slave, (24, COLUMNS))
    output = b""
    with subprocess.Popen(["sh", "-c", command], cwd=home, env=env, stdin=slave, stdout=slave, stderr=slave) as child:
        os.close(slave)
        try:
            while chunk := os.read(master, 4096):
                output += chunk
        except OSError as error:
            if error.errno != errno.EIO:  # Linux reports a closed terminal this way.
                raise
    os.close(master)
    text = output.decode().replace("\r\n", "\n")
    if child.returncode != 0:
        sys.exit(f"status {child.returncode}: {command}\n{text}")
    return text


def spans(line: str) -> str:
    """Converts a line with colour sequences to SVG."""
    parts = re.split(r"\x1b\[([0-9;]*)m", line)
    visible = "".join(parts[::2])
    if len(visible) > COLUMNS or not visible.isprintable():
        sys.exit(f"cannot draw a line that wraps or moves the cursor: {line!r}")
    result = escape(parts[0])
    styles: list[str] = []
    for codes, text in zip(parts[1::2], parts[2::2], strict=True):
        for code in codes.split(";"):
            styles = [] if code in ("", "0") else [*styles, STYLES[code]]
        result += f'<tspan style="{";".join(styles)}">{escape(text)}</tspan>' if styles else escape(text)
    return result


def print_svg(lines: list[str]) -> None:
    width = round(COLUMNS * CELL_WIDTH) + 2 * MARGIN
    height = len(lines) * LINE_HEIGHT + 2 * MARGIN
    print(f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"')
    print('  font-family="DejaVu Sans Mono, Menlo, Consolas, monospace" font-size="14" fill="#e4e7eb">')
    print('<rect width="100%" height="100%" rx="8" fill="#1b1f27"/>')
    for row, line in enumerate(lines):
        baseline = MARGIN + round((row + 0.75) * LINE_HEIGHT)
        print(f'<text x="{MARGIN}" y="{baseline}" xml:space="preserve">{spans(line)}</text>')
    print("</svg>")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as name:
        home = Path(name)
        (home / "spool").symlink_to(Path(sys.argv[1]).resolve(strict=True))
        (home / "orders.csv").write_text(ORDERS)
        # If produce created the topic, it would print the temporary path.
        terminal_output("spool topics create orders", home)
        screen = "".join(f"\x1b[1;32m$\x1b[0m {command}\n{terminal_output(command, home)}" for command in COMMANDS)
    print_svg(screen.splitlines())


if __name__ == "__main__":
    main()
