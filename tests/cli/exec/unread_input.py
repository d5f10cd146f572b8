#!/usr/bin/env python3
# ctest: slow
"""A run that saves its position does not commit records that the command has left unread."""

from pathlib import Path
from shlex import quote

import search_path  # noqa: F401
from harness import equal
from hints import Run, broker, main, run, stops, values

MODES = ("--pipe", "--batch 9 --pipe", "--batch 9 --exec")


def every_job_stops():
    with broker() as address:
        for n, where in enumerate(("", f"-b {address}")):
            run(f"seq 3 | tee in.txt | spool produce in {where}")
            for m, mode in enumerate(MODES):
                for kind, job in enumerate(("consume in -g {0} --to {0}", "produce {0} in.txt --resume {0}",
                                            "replay in --speed max --to-topic {0} --resume {0}")):
                    name = f"job{n}{m}{kind}"
                    line = f"spool {job.format(name)} {where} {mode}"
                    stopped = stops(f"{line} 'echo x'", status=5)
                    assert "read only" in stopped.err and "read all its input" in stopped.hints[0], stopped
                    assert "discard" in stopped.hints[1], stopped
                    run(f"{line} {quote(stopped.option('CMD && cat >/dev/null').replace('CMD', 'echo y'))}")
                    equal(values(name, where), ["y"])


def head_stops_too():
    run("seq 100000 | spool produce in")
    for position in "-g g", "--offsets-file position":
        stops(f"spool consume in {position} --pipe 'head -n 1'", status=5)
        equal(values("in", f"{position} --pipe 'wc -l'"), ["100000"])
    equal(run("spool consume in --pipe 'head -n 1'").err, "")


def no_retry_and_no_dead_letter():
    run("seq 4 | spool produce in")
    for mode in MODES[1:]:
        stops(f"spool consume in -g g --retries 3 --dead-letter dead {mode} 'echo run >>runs'", status=5)
    equal((Path("runs").read_text(), Run("spool consume dead").out), ("run\nrun\n", ""))
    equal(values("in", "-g g --peek"), list("1234"))


def exemptions():
    run("seq 3 | spool produce in")
    for n, program in enumerate(("--exec 'echo $SPOOL_OFFSET'", "--run printenv SPOOL_OFFSET")):
        done = run(f"spool consume in -g g{n} {program}")
        equal((done.out.split(), done.err), (list("012"), ""))
    equal(values("in", "-g rest --batch 9 --exec 'read -r n; echo $n'"), list("123"))


main(every_job_stops, head_stops_too, no_retry_and_no_dead_letter, exemptions)
