"""Importing this module makes the packages of tests/requirements.txt importable."""

import sys
from pathlib import Path

PYTHON = f"python{sys.version_info.major}.{sys.version_info.minor}"
PACKAGES = Path(__file__).resolve().parents[2] / "build/venv/lib" / PYTHON / "site-packages"
if not (PACKAGES / "confluent_kafka").is_dir():
    sys.exit(f"{PACKAGES} lacks the test packages: run `tests/setup.sh tests`")
sys.path.insert(0, str(PACKAGES))
