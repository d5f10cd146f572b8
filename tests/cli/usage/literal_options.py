#!/usr/bin/env python3
# ctest: slow
"""The command line means what it says: missing values, compact dates, a repeated -p, and tuning."""

import json
import re
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell


def test_no_option_takes_another_as_its_value(root):
    run = Shell(root)
    for command in "produce", "consume", "replay", "topics", "groups", "reset-offsets":
        text = subprocess.check_output([SPOOL, command, "--help"], text=True)
        options = re.findall(r"^ +(?:-\w, )?(--[a-z-]+) [A-Z]", text, re.MULTILINE)
        assert len(options) > 5, text
        # Without a value, these two count the records and print all columns.
        options = [option for option in options if command != "consume" or option not in ("--count", "--csv")]
        for option, following in zip(options, ["--quiet", "-q", "-qv", "--timeout=1s"] * len(options), strict=False):
            run(f"{command} t {option} {following} x", 2)
            assert re.search("needs a value|takes two words", run.said), (command, option, run.said)
    run("consume t -g -n5", 2)
    assert not (run.folder / "log").exists()


def test_values_may_begin_with_a_dash(root):
    run = Shell(root)
    run("produce t", text="-5\n-pending-1\n-n\n--other\n")
    for options, want in [("--grep -5", ["-5"]), ("--grep -pending-1", ["-pending-1"]), ("--grep=-n", ["-n"]),
                          ("--grep --other", ["--other"]), ("-o -0", []), ("-o -1", ["--other"]),
                          ("--arg v -n --where '$value == $v'", ["-n"]), ("--group=-J -c 1", ["-5"])]:
        equal((options, run(f"consume t {options}"), run.said), (options, want, ""))


def test_a_compact_date(root):
    run = Shell(root)
    for day in 2, 3, 4:
        run(f"produce t --value {day} --timestamp 2026030{day}")
    for line, want in [("consume t --during 20260303", ["3"]), ("consume t --during 20260303..", ["3", "4"]),
                       ("consume t --during 20260303..12:00", ["3"]), ("consume t -o @20260303:+1d", ["3"]),
                       ("consume t --from @20260304", ["4"]), ("consume t -g g --reset 20260304", ["4"]),
                       ("consume t --until 20260303", ["2", "3", "4"]), ("topics offsets t --at 20260303", ["t 0 1"]),
                       ("reset-offsets -g h -t t --to-datetime 20260304 --export", ["t,0,2"])]:
        equal((line, run(line)), (line, want))
        assert "1970" not in run.said, run.said
    run("topics offsets t --at 20260231", 2)


def test_a_repeated_p_adds_partitions(root):
    run = Shell(root)
    run("produce t -J --partitions 4", text="\n".join(json.dumps({"partition": p, "value": str(p)}) for p in range(4)))
    for command in "consume t", "replay t --speed max":
        equal((sorted(run(f"{command} -p 0 -p 2-3 -p 2")), run.said), (["0", "2", "3"], ""))
    equal((run("topics offsets t -p 1 -p 3"), run.said), (["t 1 1", "t 3 1"], ""))


def test_the_timestamp_0_is_kept_or_refused(root):
    run = Shell(root, served=True)
    run("topics create t out -c retention.ms=-1")
    run("produce t --timestamp 0 --value a -X batch.num.messages=5 -X socket.send.buffer.bytes=9000")
    equal(run("consume t -F %T"), ["0"])
    run.append("in", "a\n")
    librdkafka = "-X broker.address.family=v4"
    for command in ("produce out --timestamp 0 in", "produce out --timestamp 0 in --transaction",
                    "produce out --timestamp 0 in --resume state --settle 0", "consume t -g g --to out",
                    "replay t --speed max --to-topic out"):
        run(f"{command} {librdkafka}", 5)
        assert "timestamp 0" in run.said, (command, run.said)
    run(f"produce out -J --on-bad skip {librdkafka}", text='{"timestamp":0,"value":"a"}\n{"timestamp":1,"value":"b"}\n')
    equal(run("consume out -F '%T %v'"), ["1 b"])


main(globals())
