#!/usr/bin/env python3
"""Runs the interoperability tests of registry_client.py against Apicurio Registry.

Skipped unless SPOOL_TEST_REGISTRY_JAR names its runner jar; `sh tests/ci.sh optional` sets that up.
"""

import http.client
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import search_path  # noqa: F401
from ports import free_ports

API = "/apis/ccompat/v6"


def ready(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    try:
        connection.request("GET", API + "/subjects")
        return connection.getresponse().status == 200
    except OSError:
        return False
    finally:
        connection.close()


def main():
    jar = os.environ.get("SPOOL_TEST_REGISTRY_JAR")
    if not jar:
        print("skipped: SPOOL_TEST_REGISTRY_JAR is not set; sh tests/ci.sh optional runs this test")
        return 77
    [port] = free_ports(1)
    argv = ["java", "-Dquarkus.http.host=127.0.0.1", f"-Dquarkus.http.port={port}", "-jar", os.path.abspath(jar)]
    with tempfile.TemporaryDirectory() as work, open(work + "/log", "w") as log:
        server = subprocess.Popen(argv, cwd=work, stdout=log, stderr=log)
        try:
            deadline = time.monotonic() + 180
            while not ready(port):
                assert server.poll() is None and time.monotonic() < deadline, Path(log.name).read_text()
                time.sleep(0.2)
            return subprocess.call([sys.executable, Path(__file__).with_name("registry_client.py")],
                                   env={**os.environ, "SPOOL_TEST_REGISTRY": f"http://127.0.0.1:{port}{API}"})
        finally:
            server.kill()
            server.wait()


if __name__ == "__main__":
    sys.exit(main())
