#!/usr/bin/env python3
# ctest: slow
"""The hints of produce and replay when a resume file or its target is in the wrong state, and those of replay."""

from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, stops, values

RESEND = r"--resend-doubtful"
SKIP = r"--skip-doubtful"
COPY = "spool replay src --speed max --to-dir target --to-topic out --resume job"


def numbers(first, last):
    return [str(n) for n in range(first, last + 1)]


def add(first, last):
    run(f"seq {first} {last} | tee -a in | spool produce src")


def jobs():
    """Yields a load and a replay that have each stored 1 to 3."""
    for line in ("spool produce out in -d target --resume job", COPY):
        run("rm -rf in log target job* saved")
        add(1, 3)
        run(line)
        yield line


def stored(topic="out"):
    return values(topic, "-d target")


def outdated_file():
    with broker() as address:
        for topic, place in (("a", f"-b {address}"), ("b", "-d target")):
            line = f"spool produce {topic} '*.in' {place} --resume job"
            run(f"rm -f job *.in; seq 3 >1.in; {line}; cp job old; seq 4 5 >2.in; {line}; mv old job; echo 6 >>2.in")
            stopped = stops(line, status=4)
            stopped.rerun(stopped.option(f"({RESEND}).*a second time"))
            run(line)
            assert values(topic, place) == numbers(1, 5) + numbers(4, 6)


def file_of_another_target():
    for line in jobs():
        stopped = stops(line.replace(" out", " other"), status=4)
        stopped.hint("use a new --resume file")
        run(stopped.line + "2")
        assert stored("other") == stored() == numbers(1, 3)


def file_of_another_backend():
    run("seq 3 >in; spool produce out in --resume job")
    with broker() as address:
        stopped = stops(f"spool produce out in -b {address} --resume job", status=4)
        stopped.hint("use a new --resume file")
        run(stopped.line + "2")
        assert values("out", f"-b {address}") == numbers(1, 3)


def damaged_file():
    for line in jobs():
        add(4, 5)
        run("cp job saved; sed -i s/count/cuont/ job")
        stops(line, status=4).hint("restore the file")
        run(f"cp saved job; {line}")
        assert stored() == numbers(1, 5)
        run("truncate -s 30 job")
        stops(line, status=4).hint("another file stores everything again")
        run(f"{line}2 {RESEND}")
        assert stored() == numbers(1, 5) * 2


def deleted_target():
    for afterwards in ("true", "spool topics create out -d target"):
        for line in jobs():
            add(4, 5)
            run(f"spool topics delete out -y -d target && {afterwards}")
            stopped = stops(line, status=4)
            stopped.rerun(stopped.option(RESEND))
            run(line)
            assert stored() == numbers(1, 5)


def target_has_lost_records():
    for way in (RESEND, SKIP):
        for line in jobs():
            run("cp -a target saved")
            add(4, 5)
            run(f"{line}; rm -r target; mv saved target")
            add(6, 6)
            stopped = stops(line, status=4)
            stopped.rerun(stopped.option(way))
            run(line)
            repeated = [] if line == COPY else numbers(1, 3)  # a file is read again from its start
            assert stored() == numbers(1, 3) + (repeated + numbers(4, 6) if way == RESEND else ["6"])


def source_has_lost_records():
    for way, again in ((RESEND, numbers(1, 3)), (SKIP, [])):
        run("rm -rf log target job")
        add(1, 3)
        run("cp -a log saved")
        add(4, 5)
        run(f"{COPY}; rm -r log; mv saved log")
        stopped = stops(COPY, status=4)
        stopped.rerun(stopped.option(way))
        add(6, 6)
        run(COPY)
        assert stored() == [*numbers(1, 5), *again, "6"]


def source_was_created_again():
    add(1, 3)
    run(f"{COPY}; spool topics delete src -y")
    add(4, 5)
    stops(COPY, status=4).hint("a file of its own")
    run(COPY + "2")
    assert stored() == numbers(1, 5)


def source_was_trimmed():
    add(1, 3)
    run(COPY)
    add(4, 6)
    run("spool topics trim src -o 5 -y")
    stops(COPY + " --strict").hint("without --strict")
    stops(COPY).hint("retention")
    run(COPY)
    assert stored() == [*numbers(1, 3), "6"]


def without_space(line, kilobytes):
    """No file can grow beyond that size, which spool takes for a full disk."""
    return stops(f"trap '' XFSZ; ulimit -f {kilobytes}; {line}")


def full_disk():
    for program in ("", "--pipe cat", "--stream --exec cat"):
        for line in jobs():
            add(4, 200_000)
            stopped = without_space(f"{line} {program}", 1800)
            stopped.hint("run the same command again")
            stopped.lacks("--batch")
            run(f"{line} {program}")
            assert stored() == numbers(1, 200_000)


def other_options_after_an_interruption():
    for first, second, hint in (("--pipe cat", "", "once more with the program"),
                                ("", "--pipe cat", "without a program"),
                                ("", "--transaction", "without that option")):
        for line in jobs():
            if line == COPY and second == "--transaction":
                continue
            add(4, 200_000)
            run("cp job saved")
            without_space(f"{line} {first}", 1800)
            if not first:  # after a timed checkpoint of all that was stored, any option would do
                run("cp saved job")
            stops(f"{line} {second}", status=4).hint(hint)
            run(f"{line} {first}")
            add(200_001, 200_002)
            run(f"{line} {second}")
            assert stored() == numbers(1, 200_002)


def held_results_are_lost():
    for line in jobs():
        add(4, 200_000)
        without_space(f"{line} --pipe cat", 1800)
        part = stored()
        Path("job.results").unlink()
        stopped = stops(f"{line} --pipe cat", status=4)
        stopped.rerun(stopped.option(RESEND))
        assert stored() == part + numbers(4, 200_000)


def failed_job_drops_its_program():
    for line in jobs():
        add(4, 6)
        stops(f"{line} --exec 'grep -v 5'", status=1)
        assert "without one" in run(f"{line} -q").err
        add(7, 7)
        run(f"{line} --exec cat")
        assert stored() == numbers(1, 7)


def replay_meets_a_refusal():
    run("printf 'a:1\\n2\\nc:%02000d\\nd:4\\n' 3 | spool produce src -K: --on-bad keyless")
    long = f"{3:02000}"
    for config, bad in (("cleanup.policy=compact", "2"), ("max.message.bytes=1000", long)):
        run(f"rm -rf target job; spool topics create out -d target -c {config}")
        stopped = stops(COPY, status=5)
        stopped.rerun(stopped.option("--dead-letter TOPIC"))
        assert stored() == [value for value in ("1", "2", long, "4") if value != bad]
    assert values("TOPIC") == ["2", long]


def replay_lacks_a_partition():
    run("seq 3 | spool produce src --partitions 2 -p 1; spool topics create out -d target")
    stopped = stops(COPY + " --partitions keep")
    stopped.follow()
    stopped.rerun()
    assert stored() == numbers(1, 3)


def verbatim_copy_meets_other_records():
    add(1, 3)
    run("echo other | spool produce src -d target")
    stopped = stops("spool replay src --verbatim --to-dir target", status=4)
    stopped.hint("an empty partition")
    stopped.rerun("--to-topic out")
    assert stored() == numbers(1, 3)


main(outdated_file, file_of_another_target, file_of_another_backend, damaged_file, deleted_target,
     target_has_lost_records, source_has_lost_records, source_was_created_again, source_was_trimmed, full_disk,
     other_options_after_an_interruption, held_results_are_lost, failed_job_drops_its_program,
     replay_meets_a_refusal, replay_lacks_a_partition, verbatim_copy_meets_other_records)
