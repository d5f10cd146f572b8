#!/usr/bin/env python3
"""A stage's targets, its limits and its name."""

import os
import re

import search_path  # noqa: F401
from harness import equal
from hints import main, run, stops, values


def field_as_target():
    run("""printf '%s\\n' '{"country":"de"}' '{"country":"fr"}' | spool produce in""")
    stopped = stops("spool consume in -g g --to .country", status=2)
    assert ".country" not in run("spool topics list").out
    run("spool consume in -g g " + stopped.option("write: (.*)"))
    equal(values("by-fr"), ['{"country":"fr"}'])
    run("spool topics create .country; spool consume in -g h --to .country")
    equal(len(values(".country")), 2)


def threads_reserve_no_arenas_under_a_limit():
    if os.environ.get("SPOOL_SANITIZE"):  # Sanitizers have their own allocator, and reserve terabytes.
        return
    run("""seq -f '{"n":%g}' 20000 | spool produce in""")
    done = run("ulimit -v 900000; SPOOL_TEST_CORES=4 spool consume in -g g --to out --jq .n && "
               "spool consume in -g h -c 1 --exec 'cat /proc/$PPID/maps'")
    reserved = [int(end, 16) - int(start, 16) for start, end in re.findall(r"^(\w+)-(\w+) ---p", done.out, re.M)]
    assert reserved and max(reserved) < 32 << 20, done.out
    equal(len(values("out")), 20000)


def warnings_carry_the_name():
    run("seq 10 | spool produce in")
    done = run("spool consume in -g g --name nightly --dead-letter dead --exec false")
    warnings = [line for line in done.err.splitlines() if "warning: " in line]
    assert warnings and all(line.startswith("spool: warning: job 'nightly': ") for line in warnings), done


main(field_as_target, threads_reserve_no_arenas_under_a_limit, warnings_carry_the_name)
