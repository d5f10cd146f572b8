#!/usr/bin/env python3
"""Every --help lists its options under headings and ends with two or three working examples."""

import os
import re
import subprocess
import tempfile
from pathlib import Path

SETUP = """
seq 200 >app.log
spool produce events app.log
spool topics tier "file://$PWD/store"
spool topics alter events -c remote.storage.enable=true
spool topics offload events --roll
spool produce users -k alice --value 1 --config-topic cleanup.policy=compact
spool consume events -g billing -c 5
spool reset-offsets -g billing -g audit -t events --to-offset 10 --execute
echo secret >password.txt
spool serve users create alice <password.txt
spool serve acls create --allow-principal alice --consumer -t events
spool serve quotas alter --user alice -c consumer_byte_rate=1M
"""


def shell(command, cwd):
    env = {k: v for k, v in os.environ.items() if not k.startswith(("SPOOL_", "XDG_"))}
    env.update(HOME=str(cwd), SPOOL_DIR=str(cwd / "log"), PATH=f"{cwd.parent}:{env['PATH']}")
    return subprocess.Popen(["sh", "-ec", command], cwd=cwd, env=env, text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)


def output(command, cwd):
    with shell(command, cwd) as child:
        text = child.stdout.read()
    assert child.returncode == 0, f"status {child.returncode}: {command}"
    return text


def run_example(example, fixture):
    with tempfile.TemporaryDirectory(dir=fixture.parent) as name:
        cwd = Path(name)
        subprocess.run(["cp", "-a", f"{fixture}/.", name], check=True)
        example = example.replace("s3://my-bucket/spool", f"file://{cwd}/store")
        if " -b 127.0.0.1:9092" in example:
            with shell("exec spool serve -q --listen 127.0.0.1:0 --print-address", cwd) as broker:
                try:
                    address = broker.stdout.readline().strip().removeprefix("BROKERS=")
                    output(example.replace("127.0.0.1:9092", address), cwd)
                finally:
                    broker.terminate()
            return
        if example.startswith("spool serve -"):
            assert "--listen 127.0.0.1:9092" in example, example
            example = example.replace(":9092", ":0") + " --print-address"
        elif not example.endswith(" -f"):
            output(example, cwd)
            return
        # Brokers and following consumers run until they are stopped.
        with shell("exec " + example, cwd) as child:
            first = child.stdout.readline()
            child.terminate()
            child.stdout.read()
        assert first, f"no output: {example}"


def check_help(command, fixture):
    """Checks `command` and its subcommands, and returns their names."""
    text = output(command + " --help", fixture)
    for heading in re.findall(r"^(.*)\n  (?:-., |    )--", text, re.M):
        assert heading.startswith(" ") or re.match(r"\w.* options.*:$", heading), (command, heading)
    examples = text.partition("\nexamples:\n")[2].splitlines()
    assert len(examples) in (2, 3), (command, examples)
    for example in examples:
        assert example.startswith("  $ ") and command in example, (command, example)
        run_example(example[4:], fixture)
    checked = [command]
    for word in re.findall(r"^  ([a-z][a-z-]*) ", text, re.M):
        checked += check_help(f"{command} {word}", fixture)
    return checked


def main():
    with tempfile.TemporaryDirectory() as root:
        Path(root, "spool").symlink_to(Path(os.environ["SPOOL"]).resolve())
        fixture = Path(root, "fixture")
        fixture.mkdir()
        output(SETUP, fixture)
        checked = check_help("spool", fixture)
        assert {"spool serve", "spool topics trim", "spool groups copy"} <= set(checked), checked
        assert "\nconsumer group options:\n  -g, " in output("spool consume --help", fixture)


if __name__ == "__main__":
    main()
