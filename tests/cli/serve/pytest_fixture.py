#!/usr/bin/env python3
"""The manual's pytest fixture gives each test of confluent-kafka a broker of its own, and stops it."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import search_path  # noqa: F401
import venv_packages

CASES = """
import pytest
from confluent_kafka import Consumer, Producer

@pytest.mark.parametrize("value", [b"first", b"second"])
def test_round_trip(kafka, value):
    producer = Producer(kafka)
    producer.produce("orders", value)
    assert producer.flush(60) == 0
    consumer = Consumer(kafka | {"group.id": "app", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    record = consumer.poll(60)
    consumer.close()
    assert (record.offset(), record.value()) == (0, value)
"""

page = (Path(__file__).resolve().parents[3] / "man/spool-serve.8.md").read_text()
fixture = re.search(r"^<!-- file conftest\.py -->\n\n```python\n(.*?)^```", page, re.M | re.S)[1]
assert len(fixture.splitlines()) <= 11, fixture
with tempfile.TemporaryDirectory(prefix="spool-test.") as directory:
    root = Path(directory)
    (root / "conftest.py").write_text(fixture)
    (root / "test_orders.py").write_text(CASES)
    (root / "spool").symlink_to(Path(os.environ["SPOOL"]).resolve())
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SPOOL_")}
    environment |= {"PATH": f"{root}:{os.environ['PATH']}", "HOME": directory,
                    "PYTHONPATH": str(venv_packages.PACKAGES)}
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "--basetemp", root / "tmp"], cwd=root,
                          env=environment, stdout=subprocess.PIPE, text=True)
    assert done.returncode == 0 and "2 passed" in done.stdout, done.stdout
    left = subprocess.run(["pgrep", "-af", f"serve .*{root}"], stdout=subprocess.PIPE, text=True).stdout
    assert not left, left
