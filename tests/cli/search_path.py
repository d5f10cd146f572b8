"""Lets a test import tests/support and the tests of other subjects. Each folder here has a link to this file."""

import sys
from pathlib import Path

CLI = Path(__file__).resolve().parent
sys.path[1:1] = [str(folder) for folder in (CLI.parent / "support", *sorted(CLI.glob("[a-z]*/")))]
