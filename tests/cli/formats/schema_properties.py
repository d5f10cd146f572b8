#!/usr/bin/env python3
"""Registry properties come from -X and the config file, for a directory and for a cluster, and a
registry failure never counts as a bad record."""

import os
import subprocess
import tempfile
from pathlib import Path

import search_path  # noqa: F401
from harness import SLOW, SPOOL, Server
from schema_registry import Registry


def run(line, status=0, stdin="", **env):
    base = {k: v for k, v in os.environ.items() if not k.startswith(("SPOOL_", "XDG_"))}
    done = subprocess.run([SPOOL, *line.split()], input=stdin, capture_output=True, text=True, check=False,
                          timeout=60 * SLOW, env={**base, "HOME": os.getcwd(), "SPOOL_DIR": "log", **env})
    assert done.returncode == status and (status or not done.stderr), (line, done)
    return done.stderr if status else done.stdout


def check(registry):
    properties = [f"schema.registry.url={registry.url}", "basic.auth.credentials.source=USER_INFO",
                  "basic.auth.user.info=a:b"]
    flags = " ".join(f"-X {p}" for p in properties)
    Path("only").write_text("\n".join(properties))
    Path("profiles").write_text("\n".join(["linger.ms=1", "[p]", *properties]))
    Path("long.avsc").write_text('"long"')

    assert run(f"produce t --value 1 --value-schema long.avsc --register --report=%v {flags}") == "1\n"
    assert run("consume t -F %v{hex}") == "000000000102"
    read = "consume t --value-schema registry"
    for how in (flags, f"-d log {flags}", "--command-config only", "-d log --command-config profiles --profile p"):
        assert run(f"{read} {how}") == "1\n"
    assert run("replay t --value-schema registry", SPOOL_CONFIG="only") == "1\n"
    assert "no broker address" in run(f"{read} --command-config profiles --profile p", 2)
    run("produce plain --value 1 --value-schema long.avsc --schema-registry=", SPOOL_CONFIG="only")
    assert run("consume plain -F %v{hex}") == "02"

    # Each topic of a dump has its own subject.
    registry.add("u-value", '"string"')
    dump = '{"topic":"u","value":"x"}\n{"topic":"t","value":2}\n'
    run(f"produce -J --value-schema registry {flags}", stdin=dump)
    assert run("consume u -F %v{hex}") == "00000000020278"

    no_login = f"--schema-registry {registry.url}"
    assert "offset 0" in run(f"{read} {no_login} -g g --skip-undecodable", 7)
    assert run(f"{read} {flags} -g g") == "1\n2\n"
    run(f"produce -J --value-schema registry {no_login} --on-bad skip", 7, dump)
    run(f"produce missing --value 1 --value-schema registry {no_login}", 7)
    assert "missing" not in run("topics list")

    server = Server("log")
    try:
        address = f"127.0.0.1:{server.port}"
        Path("cluster").write_text("\n".join([f"bootstrap.servers={address}", *properties]))
        run(f"produce t --value 3 --value-schema registry -b {address} {flags}", SPOOL_DIR="none")
        assert run(f"{read} --command-config cluster", SPOOL_DIR="none") == "1\n2\n3\n"
    finally:
        server.end()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, Registry(authorization="Basic YTpi") as stand_in:
        os.chdir(folder)
        check(stand_in)
