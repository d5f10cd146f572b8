#!/usr/bin/env python3
# ctest: slow
"""Running jobs that retry for a minute are FAILING until they get further, and a spare worker says so once."""

import json
import resource

import search_path  # noqa: F401
from harness import Server, equal, eventually, main
from shell import Shell


def test_a_minute_of_retries(root):
    run = Shell(root)

    def states():
        return {row["name"]: row["state"] for row in map(json.loads, run("groups status --format jsonl", None))}

    run("produce t", text="".join(f"{n:099}\n" for n in range(3000)))
    run("produce jobs", text="1\n")
    run.start("consume jobs -g retrying -f --exec 'test -e up || exit 75' --retry-on 75 --retry-delay 50ms "
              "--name retrying", "retrying.out")
    run.start("produce rows -f --resume rows.state --cursor-from .id --retry-on 1 --retry-delay 50ms --name poller "
              "-- cat up", "poller.out")
    run.start("consume jobs -g slow -f --exec 'until [ -e up ]; do sleep 0.1; done' --name slow", "slow.out")
    run.start("replay t -f --to-dir copy --resume copy.state --name mirror", "mirror.out")
    mirror = Server.running[-1].pid
    eventually("the mirror", lambda: "mirror" in states())
    limits = resource.prlimit(mirror, resource.RLIMIT_FSIZE)
    resource.prlimit(mirror, resource.RLIMIT_FSIZE, (200_000, limits[1]))
    run("produce t", text="more\n")
    spare = [run.start(f"consume jobs -g spare -f --exec true --name spare{n}", f"spare{n}.out") for n in (1, 2)]

    healthy = dict.fromkeys(("retrying", "poller", "slow", "mirror", "spare1", "spare2"), "OK")
    failing = dict.fromkeys(("retrying", "poller", "mirror"), "FAILING")
    # Returns after the three reports, however long the minute takes.
    run("consume spool-status -f --where '.retrying_ms >= 60000' -c 3 --timeout 200s")
    equal(states(), healthy | failing)
    equal(sum(file.read_text().count("to have a partition for this member") for file in spare), 1)

    run.append("up", "")
    resource.prlimit(mirror, resource.RLIMIT_FSIZE, limits)
    eventually("the recovery", lambda: states() == healthy)


main(globals())
