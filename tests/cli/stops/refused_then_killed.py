#!/usr/bin/env python3
# ctest: slow
"""The limit of a topic or the input changes after a kill, for which an earlier resume file stands."""

from pathlib import Path

import search_path  # noqa: F401
from hints import main, run, stops, values

LONG = "x" * 2000
LEFT_OUT = "went on without this record"


def write(name, lines):
    Path(name).write_text("".join(f"{line}\n" for line in lines))


def limit(topic, size):
    run(f"spool topics alter {topic} -c max.message.bytes={size}")


def interrupted_load(name, options, saved, unsaved, partitions=1):
    job = f"spool produce {name} {name} -z none --resume {name}.job {options}"
    write(name, saved)
    run(f"spool topics create {name} --partitions {partitions} -c max.message.bytes=1500")
    run(f"{job} && cp {name}.job saved")
    write(name, saved + unsaved)
    run(f"{job} && cp saved {name}.job")
    limit(name, 9000)
    return job


def dead_letter_is_not_stored_too():
    for n, saved in enumerate((["1"], [LONG, "1"])):
        for name, options in ((f"plain{n}", ""), (f"keyed{n}", "-k k")):
            unsaved = ["2", LONG + "3", LONG + "4"]
            job = interrupted_load(name, f"--dead-letter {name}.dlq {options}", saved, unsaved)
            write(name, [*saved, *unsaved, LONG + "5"])
            run(job)
            assert values(name) == ["1", "2", LONG + "5"], job
            assert values(f"{name}.dlq") == saved[:-1] + unsaved[1:], job


def edited_record_is_a_conflict():
    for n, (edited, rest) in enumerate((("two", ["3", "4"]), (LONG + "2", ["3", "4"]), (LONG + "2", ["2", "2"]))):
        for name, options in ((f"skip{n}", "--on-bad skip"), (f"aside{n}", f"--dead-letter dead{n}")):
            job = interrupted_load(name, f"-k k {options}", [LONG, "1"], ["2", *rest])
            for lines in ([], rest):
                write(name, [LONG, "1", edited, *lines])
                stopped = stops(job, status=4)
                assert "record 3 of the file differs" in stopped.err and LEFT_OUT not in stopped.err, stopped
            stopped.rerun("--resend-doubtful")
            assert values(name) == ["1", "2", *rest, edited, *rest], stopped
        assert values(f"dead{n}") == [LONG]


def edit_beyond_the_limit_is_a_conflict():
    for n, edited in enumerate(([LONG * 5, "2", "2"], ["2", "2", LONG * 5])):
        job = interrupted_load(f"t{n}", "--on-bad skip", [LONG, "1"], ["2"] * 3)
        write(f"t{n}", [LONG, "1", *edited, "3"])
        stopped = stops(job, status=4)
        assert "differs from what an earlier run stored" in stopped.err, stopped
        stopped.rerun("--skip-doubtful")
        assert values(f"t{n}") == ["1", "2", "2", "2", "3"]


def gaps_are_no_conflict():
    unsaved = [LONG, *"222222", LONG, LONG, *"333333"]
    for partitions in (1, 3):
        name = f"t{partitions}"
        job = interrupted_load(name, "--on-bad skip --partitioner rr --summary", [LONG, "1"], unsaved, partitions)
        for more in ("-c 5", ""):  # the first checkpoint is within a stored batch
            done = run(f"{job} {more}")
            assert LEFT_OUT in done.err, done
        assert '"skipped":2,' in done.err, done
        assert sorted(values(name)) == list("1222222333333")


def stored_copy_is_no_dead_letter():
    job = "spool replay src --speed max --to-topic out --resume job --dead-letter dead"
    run(f"spool produce src --value 1 && {job} && cp job saved")
    run(f"spool produce src -z none --value {LONG} && {job} && cp saved job")
    limit("out", 1500)
    run(job)
    assert (values("out"), values("dead")) == (["1", LONG], [])


def replay_warns_of_an_unsaved_dead_letter():
    run(f"spool produce src -z none --value 1 --value {LONG}")
    for n, program in enumerate(("", "--exec cat")):
        job = f"spool replay src -q --speed max --to-topic out{n} --resume job{n} --dead-letter dead{n} {program}"
        run(f"spool topics create out{n} -c max.message.bytes=1500")
        # The resume file and the target stay below this size, and the dead letter does not.
        run(f"seq 30000 | spool produce dead{n} -z none")
        stops(f"trap '' XFSZ; ulimit -f 100; {job}")
        done = run(job)
        assert "warning: the replay was interrupted at a dead letter" in done.err, done
        assert not run(job).err


main(dead_letter_is_not_stored_too, edited_record_is_a_conflict, edit_beyond_the_limit_is_a_conflict,
     gaps_are_no_conflict, stored_copy_is_no_dead_letter, replay_warns_of_an_unsaved_dead_letter)
