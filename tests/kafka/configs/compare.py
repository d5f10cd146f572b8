"""Usage: compare.py FILE, which has the output of ListConfigs.java.

Gives each config to spool at Kafka's default. Clients and topics must take it. A broker may refuse a value, or a config
that concerns security, but must not call a config a typo."""

import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from harness import SPOOL, Server, run, spool

SECURITY = r"^(ssl|sasl|security|delegation\.token)\.|\.policy\.class\.|\.listener\.name"


def attempt(*argv):
    return subprocess.run([SPOOL, *argv], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def client_problem(address, file, has_default):
    done = attempt("topics", "list", "-b", address, "--command-config", file)
    wrong = done.returncode != 0 if has_default else re.search("unknown|no such|did you mean", done.stderr)
    return wrong and done.stderr


def broker_problem(root, file):
    done = attempt("serve", "-d", f"{root}/broker", "--listen", "127.0.0.1:0", "--stdin-eof-exits",
                   "--properties", file)
    unknown = "is unknown" in done.stderr and not re.search(SECURITY, file.read_text())
    return (unknown or "did you mean" in done.stderr) and done.stderr


def topic_problem(address, line):
    done = attempt("topics", "alter", "t", "-b", address, "-c", line)
    return done.returncode != 0 and done.stderr


def compare(root):
    rows = {tuple(line.split("\t")) for line in Path(sys.argv[1]).read_text().splitlines()}
    assert {row[0] for row in rows} == {"producer", "consumer", "admin", "topic", "broker"} and len(rows) > 500
    spool(root, "topics", "create", "t")
    address, file, problems = Server(root).address, Path(root, "one.properties"), []
    for kind, name, *default in sorted(rows):
        line = f"{name}={''.join(default)}"
        file.write_text(line + "\n")
        if kind == "topic":
            problem = topic_problem(address, line)
        elif kind == "broker":
            problem = broker_problem(root, file)
        else:
            problem = client_problem(address, file, bool(default))
        if problem:
            problems.append(f"{kind} {line}: {problem.strip()}")
    assert not problems, "\n".join(problems)


run("configs", compare)
