"""Lets a test import tests/support. Each folder here has a link to this file."""

import sys
from pathlib import Path

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "support"))
