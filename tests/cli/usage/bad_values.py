#!/usr/bin/env python3
# ctest: slow
"""The error for a bad duration, size or time names its option."""

import re

import search_path  # noqa: F401
from hints import Run, broker, main, run

PROGRAM = "--linger --retry-delay --exec-timeout --grace"
POSITIONS = "--from --until --during --offset"
# A command line, and the options that get a bad value in it.
OPTIONS = {
    "produce t rows --resume job": "--timeout --linger --settle --timestamp --batch-bytes --max-record-bytes",
    "produce t rows --exec cat --retries 1": PROGRAM,
    "consume t": f"--timeout --window {POSITIONS}",
    "consume t --jq '$state'": "--within",
    "consume t -g g --exec cat --retries 1": f"--reset {PROGRAM}",
    "replay t": f"--timeout {POSITIONS}",
    "replay t --to-topic u --resume copy --exec cat --retries 1": PROGRAM,
    **{f"{job} --name j": "--expect-run --expect-result"
       for job in ("produce t rows", "consume t", "replay t", "topics backup nightly")},
    "topics list": "--timeout",
    "topics offsets t": "--at",
    "topics trim t --dry-run": "--offset",
    "topics reassign --execute -b {broker}": "--throttle --timeout",
    "groups describe g": "--timeout --max-lag-time",
    "reset-offsets -g g -t t": "--to --to-datetime --by-duration",
    "reset-offsets -g g -t t --to-earliest": "--timeout",
    "serve --listen 127.0.0.1:0 --stdin-eof-exits": "--timeout",
    "serve users list": "--timeout",
    "serve acls list": "--timeout",
    "serve quotas list": "--timeout",
}


def errors_name_the_option():
    run("echo 1 >rows && spool produce t rows && spool consume t -g g")
    wrong = []
    with broker() as address:
        for line, options in OPTIONS.items():
            for option in options.split():
                for value in ("x", "5parsecs", "@x", "9" * 30):
                    done = Run(f"spool {line.format(broker=address)} {option} {value}")
                    error = done.err.partition("\n")[0]
                    names = re.findall(r"(?<![\w-])--?[a-z][\w-]*", error)
                    named = option in names or (option == "--offset" and "-o" in names)
                    if done.status != 2 or not named or f"{option}: {option}" in error:
                        wrong.append(f"{done.line}: status {done.status}: {error}")
    assert not wrong, "\n".join(wrong)


def the_table_has_the_options_of_the_help():
    for command in {line.split()[0] for line in OPTIONS}:
        listed = re.findall(r"^  (?:-\w,|   ) (--[\w-]+) (?:DUR|SIZE|TIME|RANGE|SPEC|X)\b",
                            run(f"spool {command} --help").out, re.M)
        tested = {option for line in OPTIONS if line.split()[0] == command for option in OPTIONS[line].split()}
        assert listed and set(listed) <= tested, (command, set(listed) - tested)


if __name__ == "__main__":
    main(errors_name_the_option, the_table_has_the_options_of_the_help)
