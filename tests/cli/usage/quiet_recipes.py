#!/usr/bin/env python3
# ctest: slow
"""The documented recipes are silent from their third run on, as cron jobs must be.

Each block is run as written, and its jobs nine more times, with and without new input. -q and
redirections of stderr are removed first. The tables name a block or a command by some of its text.

The commands that only read or copy also run on a compacted topic with tombstones and a second
writer, where no run may warn. With a broker's address as the argument, only that part runs.
"""

import concurrent.futures
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
from pathlib import Path

import search_path  # noqa: F401
from harness import Server, eventually
from ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
RUNS_WITH_INPUT = {2, 3, 5, 8, 9}
NEW_INPUT = {
    "README.md": "echo 2026-01-30 10:1${RUN}:00 GET /pay >>web.log",
    "man/spool-tutorial.7.md": """
        echo '{"user":"ana","count":1,"price":'$RUN'}' >>orders.jsonl""",
    "man/spool-pipelines.7.md": r"""
        printf 'ana:{"n":%s}\nbob:{"n":200}\n' $RUN | spool produce orders -K:""",
    "man/spool-backup.7.md": "echo $RUN >>orders.log",
}
# For the blocks that read something else.
OTHER_INPUT = {
    "-g shop --to totals": """echo '{"count":1,"price":2}' | spool produce orders""",
    "spool consume large -g": """echo 'bob:{"n":200}' | spool produce large -K:""",
    "-g enrich --lookup c customers -J --to 'region-*'": """echo '{"customer":8}' | spool produce purchases""",
    "--from-table sales": 'sqlite3 shop.db "replace into sales values ($RUN, 1)"',
    "-g redrive": "echo 4 | spool produce jobs.dlq",
    "shop/run.sh": """echo '{"path":"/'$RUN'","status":500}' >>shop/access.log""",
    "--to-dir copy ": "echo $RUN | spool produce events -b 127.0.0.1:9092",
    "mkdir drop": r"printf 'id,eur\n1%s,5\n' $RUN >drop/$RUN.csv",
}
NOT_REPEATABLE = {
    "sh tests/quickstart.sh": "builds spool",
    "mktemp -d": "prepares the shell",
    ">broker.env": "starts and stops a broker",
    "cat >call.sh": "needs an API",
    "--resume logs.state": "is a service",
    "systemctl enable": "installs services",
    "restore.log": "follows an accident",
    "spare:standby": "needs a second machine",
    "--rebuild": "is done once",
    "(.price // 0) * 100": "follows a rebuild",
    "restic -r": "only archives the backup",
}
# Commands with a bad record, and the lines that they may print.
MAY_PRINT = {
    "test $n -ne 4": r"jobs-0|jobs\.dlq",
}

READING_DOCUMENTS = [*NEW_INPUT, "man/spool-consume.1.md", "man/spool-replay.1.md", "man/spool-tasks.7.md"]
READS = r"^spool (consume|replay) (?:orders|scores|clicks|events|users) "
# A program, another source or cluster, a fixed time, or no end.
NOT_PLAIN_READING = r" (--exec|--pipe|--run|--ack-fd|-d|--to-bootstrap-server|--until|-f) "
UPDATE = r"""printf '%s\n' 'ana:{"n":300,"eur":300,"count":1,"price":30}' 'bob:{"n":1,"count":1,"price":1}' bob: |
    spool produce -K: -Z """

unused = {*OTHER_INPUT, *NOT_REPEATABLE, *MAY_PRINT}


def listed(table, text):
    keys = [key for key in table if key in text]
    unused.difference_update(keys)
    return keys


class Shell(contextlib.ExitStack):
    """Runs commands in a fresh directory, and ends what they leave running."""

    def __init__(self):
        super().__init__()
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory()))
        (self.home / "bin").mkdir()
        (self.home / "bin/spool").symlink_to(Path(os.environ["SPOOL"]).resolve())
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("SPOOL_", "XDG_"))}
        self.env.update(HOME=str(self.home), SPOOL_DIR=str(self.home / "log"), TZ="UTC",
                        PATH=f"{self.home}/bin:{ROOT}/build/venv/bin:{os.environ['PATH']}")
        self.address = f"127.0.0.1:{free_ports(1)[0]}"

    def stderr_of(self, command):
        command = re.sub(r"[\w.]+:9092", self.address, command)
        command = re.sub(r" (-q|--quiet|2>[\w./]+)(?=\s|$)", "", command)
        with tempfile.TemporaryFile("w+") as err:
            child = subprocess.Popen(["sh", "-ec", command], cwd=self.home, env=self.env,
                                     stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                     stderr=err, start_new_session=True)
            try:
                child.wait(120)
            finally:
                if child.returncode is None or " & " in command:
                    self.callback(kill_group, child.pid)
            err.seek(0)
            said = err.read()
        assert child.returncode == 0, f"status {child.returncode}: {command}\n{said}"
        return said


def kill_group(group):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(group, signal.SIGKILL)


def commands_of(language, block):
    if language == "bash":
        return block.replace("\\\n", "").splitlines(keepends=True)
    commands = re.findall(r"^\$ (.*\n(?:>.*\n)*)", block, re.M)
    assert language == "console" and commands, f"neither run nor listed as not repeatable:\n{block}"
    return [re.sub(r"\n> ?", "\n", command) for command in commands]


def is_job(command):
    """As opposed to preparing files or starting a service."""
    return re.search(r"\bspool |^sh ", command) and not command.startswith("cat >") and " & " not in command


def noise_of(shell, commands, new_input):
    stops = [c for c in commands if c.startswith("kill") and "broker.pid" in c]
    for command in commands:
        if command not in stops:
            shell.stderr_of(command)
    noise = {}
    for run in range(2, 11):
        if run in RUNS_WITH_INPUT:
            shell.stderr_of(f"RUN={run}\n{new_input}")
        for job in filter(is_job, commands):
            allowed = [MAY_PRINT[key] for key in listed(MAY_PRINT, job)]
            for message in re.findall(r".+(?:\nhint: .*)*", shell.stderr_of(job)):
                if run >= 3 and not any(re.search(pattern, message) for pattern in allowed):
                    noise.setdefault(job, f"run {run} of {job}{message}")
    for command in stops:
        shell.stderr_of(command)
        shell.stderr_of("while ps -o stat= -p $(cat broker.pid) | grep -v Z; do sleep 0.05; done")
    return noise.values()


def blocks_of(document):
    blocks = re.findall(r"^ *```(\w*)\n(.*?)^ *```$", (ROOT / document).read_text(), re.M | re.S)
    assert blocks, document
    return blocks


def reading_recipes():
    """Rewritten to read the topic `table`, from wherever the environment says."""
    recipes = [re.sub(r" -b \S+", "", re.sub(READS, r"spool \1 table ", command))
               for document in READING_DOCUMENTS
               for language, block in blocks_of(document) if language == "console"
               for command in commands_of(language, textwrap.dedent(block))
               if re.match(READS, command) and not re.search(NOT_PLAIN_READING, command.split("#")[0])
               and not listed(NOT_REPEATABLE, command)]
    for option in "--where", "--last", "--last-per-key", "--to", "--resume", "--verbatim":
        assert any(option in recipe.split() for recipe in recipes), f"no recipe has {option}"
    return list(dict.fromkeys(recipes))


def check_compacted_topic(place):
    """`place` is "directory", "broker", or the address of a cluster whose log cleaner runs often."""
    def is_compacted():
        shell.stderr_of(UPDATE + "table")
        if place in ("directory", "broker"):
            assert not shell.stderr_of("spool topics compact table")
        return int(shell.stderr_of("spool consume table -c 1 -F '%o ' >&2").split()[0]) >= 3

    def write():
        while not done.wait(0.02):
            shell.stderr_of(f"{UPDATE} table; {UPDATE} copy --transaction")

    with Shell() as shell, concurrent.futures.ThreadPoolExecutor() as pool:
        if ":" in place:
            shell.env["SPOOL_BOOTSTRAP_SERVER"] = place
            del shell.env["SPOOL_DIR"]
        shell.stderr_of("spool topics create jobs copy; spool topics create table -c cleanup.policy=compact "
                        "-c segment.ms=100 -c min.cleanable.dirty.ratio=0")
        eventually("a compaction", is_compacted)
        # A segment that is rolled during a read would justify a warning.
        shell.stderr_of("spool topics alter table -c segment.ms=1d -y")
        if place == "broker":
            server = Server(shell.env.pop("SPOOL_DIR"))
            shell.callback(server.end)
            shell.env["SPOOL_BOOTSTRAP_SERVER"] = server.address
        done = threading.Event()
        writer = pool.submit(write)
        try:
            # Different pages use one group name for different jobs, but a stage needs its group for itself.
            # A recipe that only adds --dead-letter is the same stage.
            numbers, recipes = {}, []
            for text in reading_recipes():
                n = numbers.setdefault(text.split("--dead-letter")[0].rstrip(" \\\n"), len(numbers))
                recipes.append(re.sub(r" -g (\S+)", rf" -g \1-{n}", text) if " --to " in text else text)
            said = [recipe + shell.stderr_of(recipe) for recipe in recipes * 3]
        finally:
            done.set()
        writer.result()
    # A busy machine can make any command wait.
    warned = [text for text in said if re.search("warning: (?!waiting for)", text)]
    assert not warned, "\n".join([place, *warned])


def check_documents():
    noise = []
    for document, usual_input in NEW_INPUT.items():
        with Shell() as shell:
            for language, block in blocks_of(document):
                if language == "text" or listed(NOT_REPEATABLE, block):
                    continue
                other_input = "\n".join(OTHER_INPUT[key] for key in listed(OTHER_INPUT, block))
                commands = commands_of(language, textwrap.dedent(block))
                noise += noise_of(shell, commands, other_input or usual_input)
    assert not noise, "\n\n".join(noise)
    assert not unused, f"no longer in the documents: {unused}"


def main():
    for place in sys.argv[1:] or ["directory", "broker"]:
        check_compacted_topic(place)
    if not sys.argv[1:]:
        check_documents()


if __name__ == "__main__":
    main()
