#!/usr/bin/env python3
# ctest: slow
"""Every -h fits one screen, every --help groups its options by task, and their examples work."""

import os
import re
import subprocess
import tempfile
from pathlib import Path

MANUAL = Path(__file__).resolve().parents[3] / "man"
LINKS = (MANUAL.parent / ".packaging/manual/links.txt").read_text().split()[::2]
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
        if "/mnt/nightly" in example:
            example = example.replace("/mnt/nightly", "nightly")
            output("spool topics backup nightly; spool topics delete events -y", cwd)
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


def option_terms(text):
    """Such as "-n, --tail N"."""
    return re.findall(r"^  +((?:-., )?--\S+(?: \S+)?)(?:  |$)", text, re.M)


def check_brief(command, full, examples, fixture):
    """-h is an extract of `full` that leaves a line of a 24 by 80 screen for the prompt."""
    text = output(command + " -h", fixture)
    lines = text.splitlines()
    assert len(lines) <= 23 and max(map(len, lines)) <= 80, text
    assert lines[0] == full.splitlines()[0], text
    summary = lines[lines.index("") - 1]
    assert summary.endswith(".") and summary in full.splitlines(), text
    assert [line for line in lines if line.startswith("  $ ")] == examples, text
    options = option_terms(text)
    assert 1 <= len(options) <= 13 and set(options) <= set(option_terms(full)), text
    for word in re.findall(r"^  ([a-z][a-z-]*) ", full, re.M):
        assert re.search(rf" {word}\b", text), f"{command} -h does not name {word}"
    more = re.fullmatch(rf"All options: {command}(?: [A-Z]+)? --help +Manual: man (\S+)", lines[-1])
    assert more and (list(MANUAL.glob(more[1] + ".[18].md")) or more[1] + ".8" in LINKS), text


def check_help(command, fixture):
    """Checks `command` and its subcommands, and returns their names."""
    text = output(command + " --help", fixture)
    assert max(map(len, text.splitlines())) <= 80, text
    headings = re.findall(r"^(\S.*)\n  (?:-., |    )--", text, re.M)
    assert headings and len(headings) == len(set(headings)), (command, headings)
    for heading in headings:
        assert re.fullmatch(r"\w.* options.*:", heading), (command, heading)
        assert not re.search("other|misc", heading, re.I), (command, heading)
    examples = text.partition("\nexamples:\n")[2].splitlines()
    assert len(examples) == len(set(examples)) == 3, (command, examples)
    check_brief(command, text, examples, fixture)
    for example in examples:
        assert example.startswith("  $ ") and command in example, (command, example)
        run_example(example[4:], fixture)
    checked = [command]
    for word in re.findall(r"^  ([a-z][a-z-]*) ", text, re.M):
        checked += check_help(f"{command} {word}", fixture)
    return checked


def check_sections(fixture):
    text = output("spool consume --help", fixture)
    assert "\nconsumer group options:\n  -g, " in text
    for subject, names in (("totals and $state", "by sum unique reduce window within state"),
                           ("table and file", "to-table db to-file"), ("join", "lookup")):
        section = text.partition(f"\n{subject} options:\n")[2].partition("\n\n")[0]
        assert re.findall(r"^ {6}--(\S+)", section, re.M) == names.split(), (subject, section)


def check_other_subjects(fixture):
    """-h ends with the subjects that it has no room for, and the options that it names exist."""
    for command, subjects in (("", "Avro cursors totals tables files"),
                              ("produce", "Avro Protobuf cursors --columns --record-start --timestamp-from"),
                              ("consume", "Avro Protobuf totals duplicates joins tables files"),
                              ("replay", "Avro Protobuf --groups")):
        text = output(f"spool {command} -h", fixture)
        also = re.search(r"\n\nAlso: (.*\n(?: .*\n)?)All options: .*\n\Z", text)
        assert also and all(subject in also[1] for subject in subjects.split()), text
        options = re.findall(r"(?:^  +(?:-., )?|, )(--[a-z-]+)", output(f"spool {command} --help", fixture), re.M)
        assert set(re.findall(r"--[a-z-]+", also[1])) <= set(options), text


def main():
    with tempfile.TemporaryDirectory() as root:
        Path(root, "spool").symlink_to(Path(os.environ["SPOOL"]).resolve())
        fixture = Path(root, "fixture")
        fixture.mkdir()
        output(SETUP, fixture)
        checked = check_help("spool", fixture)
        assert {"spool serve", "spool topics trim", "spool groups copy"} <= set(checked), checked
        check_sections(fixture)
        check_other_subjects(fixture)
        for command in ("produce", "consume", "replay"):
            brief = output(f"spool {command} -h", fixture)
            assert "--pipe CMD" in option_terms(brief), brief
            assert output(f"spool -qh {command}", fixture) == brief
            assert output(f"spool {command} -h --help", fixture) == output(
                f"spool help {command}", fixture)


if __name__ == "__main__":
    main()
