#!/usr/bin/env python3
# ctest: slow
"""A result that its target refuses is a bad record, and the hints of that stop lead past it."""

import itertools
import json
import random
import re
import time
from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, stops, values

ASIDE = r"(?:--batch \d+ )?--dead-letter \S+"
SKIP = "--on-bad skip"
LONG = random.Random(1).randbytes(3000).hex()
FAULTS = {"max.message.bytes=2000": {"headers": {"h": LONG}}, "cleanup.policy=compact": {"key": None},
          "message.timestamp.after.max.ms=3600000": {"timestamp": int(time.time() + 86400) * 1000}}
ACLS = ("-c", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
JOBS = (("produce {out} in --resume {out}.job", ASIDE), ("produce {out} in --resume {out}.job", SKIP),
        ("consume {src} -g {out} --to {out}", ASIDE),
        ("replay {src} --speed max --to-topic {out} --resume {out}.job", ASIDE))
PROGRAMS = ("--pipe cat", "--exec cat --batch 3", "--stream --exec cat")


def counts(done, *names):
    summary = json.loads(done.err.splitlines()[-1])
    return [summary[name] for name in names]


def get_past(place, configs, programs):
    for i, config in enumerate(configs):
        Path("in").write_text("".join(
            json.dumps({"key": value, "value": value} | (FAULTS[config] if "bad" in value else {})) + "\n"
            for value in ("one", "bad1", "two", "bad2", "three")))
        run(f"spool produce src{i} in -J {place} --config-topic message.timestamp.after.max.ms=999999999")
        for j, ((job, way), program) in enumerate(itertools.product(JOBS, programs)):
            out, dead = f"out{i}-{j}", f"dead{i}-{j}"
            run(f"spool topics create {out} {place} -c {config}")
            stopped = stops(f"spool {job.format(src=f'src{i}', out=out)} {place} -J {program}", status=5)
            assert sum(bool(re.search(way, hint)) for hint in stopped.hints) == 1, stopped
            stored = len(values(out, place))
            done = stopped.rerun(re.sub(r"\S+\.dlq|TOPIC", dead, stopped.option(way)) + " --summary")
            read, processed, written, bad, pending = counts(
                done, "read", "processed", "written", "dead_lettered" if way == ASIDE else "skipped", "pending")
            assert (read, processed, written, bad, pending) == (5 - stored, 3 - stored, 3 - stored, 2, 0), done
            assert values(out, place) == ["one", "two", "three"], done
            if way == ASIDE:
                letters = values(dead, place)
                assert len(letters) == 2 and "bad1" in letters[0] and "bad2" in letters[1], done


def in_a_directory():
    get_past("", list(FAULTS)[:2], PROGRAMS)


def on_a_cluster():
    with broker() as address:
        get_past(f"-b {address}", list(FAULTS)[2:], PROGRAMS)


def with_hidden_configs():
    with broker(*ACLS, "-c", "allow.everyone.if.no.acl.found=true") as address:
        acl = f"spool serve acls create -b {address} --topic out --resource-pattern-type prefixed"
        run(f"{acl} --allow-principal 'User:*' --operation All")
        run(f"{acl} --deny-principal 'User:*' --operation DescribeConfigs")
        get_past(f"-b {address}", FAULTS, PROGRAMS[:1])


def hold_results():
    """Leaves results half stored, and lowers the limit below one that is stored and one that is not."""
    lines = [LONG, *map(str, range(200_000)), LONG + "x", "last"]
    Path("in").write_text("".join(line + "\n" for line in lines))
    stops("trap '' XFSZ; ulimit -f 1800; spool produce out in -d served --resume job --pipe cat")
    run("spool topics alter out -d served -c max.message.bytes=2000")
    return [*lines[:-2], "last"]


def held_results_are_counted():
    good = hold_results()
    stored = len(values("out", "-d served"))
    done = run("spool produce out in -d served --resume job --pipe false --batch 9 --dead-letter dead --summary")
    assert counts(done, "read", "processed", "written", "dead_lettered", "pending") == [
        len(good) + 1, len(good), len(good) - stored, 1, 0], done
    assert counts(done.rerun(), "read", "written") == [0, 0]


def held_result_is_set_aside():
    good = hold_results()
    with broker() as address:
        stopped = stops(f"spool produce out in -b {address} --resume job --pipe false", status=5)
        stopped.rerun(stopped.option(ASIDE)).rerun()
    assert values("out", "-d served") == good
    assert values("out.dlq", "-d served") == [LONG + "x"]
    assert "spool.dlq.target" in values("out.dlq", "-d served -J")[0]


def held_result_is_accepted_later():
    good = hold_results()
    with broker() as address:
        stopped = stops(f"spool produce out in -b {address} --resume job --pipe false", status=5)
        stopped.hint("change its config and run again")
        run(f"spool topics alter out -b {address} -c max.message.bytes=100000")
        stopped.rerun()
    assert values("out", "-d served") == [*good[:-1], LONG + "x", "last"]


def dead_letter_fits_its_new_topic():
    # One record is just below the limit, and the other only after compression.
    lines = [LONG[:1850], "a" * 2_000_000]
    with broker() as address:
        for place in ("", f"-b {address}"):
            run(f"spool produce src {place} -z zstd --config-topic max.message.bytes=2000", "\n".join(lines))
            run(f"spool consume src {place} -g g --exec false --dead-letter a")
            run(f"spool replay src {place} --speed max --to-topic out --exec false --dead-letter b")
            run(f"spool produce plain {place} --exec false --dead-letter c", "\n".join(lines))
            assert values("a", place) == values("b", place) == values("c", place) == lines


def dead_letter_does_not_fit_an_old_topic():
    run("spool produce src; spool topics create dead -c max.message.bytes=2000", LONG)
    stopped = stops("spool consume src -g g --exec false --dead-letter dead", status=5)
    stopped.follow()
    stopped.rerun()
    assert values("dead") == [LONG]


main(held_results_are_counted,
     in_a_directory, on_a_cluster, with_hidden_configs, held_result_is_set_aside, held_result_is_accepted_later,
     dead_letter_fits_its_new_topic, dead_letter_does_not_fit_an_old_topic)
