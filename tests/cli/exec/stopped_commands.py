#!/usr/bin/env python3
"""When the shell's checks stop a command, the hints name the statement and show how to allow its failure."""

from shlex import quote

import search_path  # noqa: F401
from harness import equal
from hints import main, run, stops

STOPPED_AT = "^the command was stopped at: (.*)"


def hint_names_the_statement():
    run("echo fine | spool produce in; mkdir there")
    for command, statement in (
            ("seen=0; while read -r _; do ((seen++)); done; echo $seen", "((seen++))"),
            ("found=$(grep bad); echo \"$found\"", "found=$(grep bad)"),
            ("mkdir there; cat", "mkdir there"),
            ("grep x missing; cat", "grep x missing"),
            ('echo "$(ls missing)"; cat', "ls missing"),
            ("cat | ls missing; echo on", "cat | ls missing"),
            ("trap 's=$?; exit $s' EXIT; mkdir there; cat", "mkdir there"),
            ("trap 'echo failed >&2' ERR; mkdir there; cat", "mkdir there")):
        stopped = stops(f"spool consume in --pipe {quote(command)}", status=1)
        equal(stopped.option(STOPPED_AT), statement)
        stopped.hint(r"harmless.*'a \|\| true'")
        run(f"spool consume in --pipe {quote(command.replace(statement, statement + ' || true'))}")


def hint_names_a_tested_pipeline():
    run("echo fine | spool produce in")
    stopped = stops("spool consume in --exec 'if ls missing | grep -q x; then echo yes; fi'", status=1)
    equal(stopped.option(STOPPED_AT), "ls missing | grep -q x")
    stopped.hint(r"\{ a \|\| true; \} \| b")


def other_ways_to_fail():
    run("seq 2 | spool produce in")
    command = quote("test -e hunter2; cat")
    for number, (options, status) in enumerate((
            (f"--exec {command}", 1), (f"--dead-letter dead --exec {command}", 0),
            (f"--dead-letter dead --max-failures 2 --exec {command}", 1),
            (f"--offsets-from {command} --exec cat", 1))):
        done = run(f"spool consume in -g g{number} --name job{number} {options}", status=status)
        equal(done.option(STOPPED_AT), "test -e hunter2")
        done.hint(r"\|\| true")
    stored = run("spool consume spool-status dead -J").out
    assert "exited with status 1" in stored and "hunter2" not in stored, stored


main(hint_names_the_statement, hint_names_a_tested_pipeline, other_ways_to_fail)
