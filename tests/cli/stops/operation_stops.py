#!/usr/bin/env python3
# ctest: slow
"""Losses in a target, overlapping runs, a full disk and a missing login are counted or explained."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from hints import SPOOL, broker, environment, main, run, stops, values

WRITERS = ("produce {} in", "produce {0} in --resume {0}.job", "produce {} in --transaction",
           "consume src -g {0} --to {0}", "replay src --speed max --to-topic {}")


def damaged_targets(damage):
    run("echo new >in; spool produce src in")
    for i, writer in enumerate(WRITERS):
        run(f"for word in one two six; do echo $word | spool produce t{i}; done")
        segment = next(Path(f"log/t{i}-0").glob("*.log"))
        segment.write_bytes(damage(segment.read_bytes()))
        line = "spool " + writer.format(f"t{i}")
        stopped = stops(line + " --strict", status=1).rerun(status=1)
        assert "damaged or missing" in stopped.err, stopped
        assert b"new" not in segment.read_bytes()
        yield f"t{i}", line, stopped


def lost_by(line):
    done = run(line + " -q --summary")
    assert "warning: " in done.err, done
    return json.loads(done.err.splitlines()[-1])["lost"]


def synced_end_is_gone():
    for topic, line, stopped in damaged_targets(lambda data: data[:len(data) // 3]):
        stopped.hint("once without --strict")
        assert lost_by(line) == 2, line
        assert values(topic, "-o 3") == ["new"]
        stopped.rerun()


def damage_before_intact_batches():
    for topic, line, stopped in damaged_targets(lambda data: data.replace(b"two", b"TWO")):
        assert lost_by(line) == 1, line
        run(stopped.command("repair") + " -y")
        assert values(topic) == ["one", "six", "new"]
        stopped.rerun()


def overlapping_runs():
    Path("in").write_text("1\n")
    with broker() as address:
        for place, job in (("-d log", "local"), (f"-b {address}", "remote")):
            words = f"produce t in {place} --resume {job}"
            with subprocess.Popen([SPOOL, *words.split(), "-f"], env=environment()) as first:
                try:
                    run(f"spool consume t {place} -f --retry -c 1")
                    for more in ("", "-f"):
                        stopped = stops(f"spool {words} {more} --timeout 1s", status=124)
                        assert f"process {first.pid} is using the resume file '{job}'" in stopped.err, stopped
                        stopped.hint("flock -n")
                finally:
                    first.terminate()
            run(f"spool {words}")
            assert values("t", place) == ["1"]


def full_disk():
    run("seq 50000 | spool produce src")
    for line in ("spool consume src -g g --to out", "spool topics backup copy"):
        stops(f"ulimit -f 64; {line}", status=1).hint("free some space")
        run(line)
    assert values("src") == values("out") == values("out", "-d copy")


def listener_requires_sasl():
    run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1"
        " -keyout key -out cert && echo long-password >pw && spool serve users create me --password-file pw -d served")
    with broker("--sasl", "--tls-cert", "cert", "--tls-key", "key") as address, ThreadPoolExecutor() as pool:
        # Both retry until the timeout, within which even a slow broker must have refused them.
        place = f"-b {address} -X security.protocol=SSL -X ssl.ca.location=cert --timeout 20s"
        for stopped in pool.map(lambda command: stops(f"spool {command} t {place}", "x\n"), ("produce", "consume")):
            stopped.hint("SASL.*security.protocol")


def commit_rule_with_a_program():
    for more in ("", "-g g", "-g g --to out"):
        stopped = stops(f"spool consume t {more} --pipe cat --commit end", status=2)
        assert "--commit end cannot be used with --pipe" in stopped.err, stopped
        stopped.hint("leave out --commit")


main(synced_end_is_gone, damage_before_intact_batches, overlapping_runs, full_disk, listener_requires_sasl,
     commit_rule_with_a_program)
