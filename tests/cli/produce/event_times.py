#!/usr/bin/env python3
# ctest: slow
"""--timestamp-format, and the times that records inherit. $SPOOL_SEED chooses times, cuts and rotations."""

import os
import random
from datetime import UTC, datetime, timedelta, timezone

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
os.environ["TZ"] = "CET-1CEST,M3.5.0,M10.5.0/3"


def times(run, topic):
    return run(f"consume {topic} -F '%d{{iso}}\\n'")


def test_spellings_agree_with_strftime(root):
    run, rng = Shell(root), random.Random(SEED)
    for n, (written, given) in enumerate((
            ("%FT%T.%f%z x", "auto"), ("[%Y/%m/%d %T,%f %z]", "auto"), ("10.0.0.1 - [%d/%b/%Y:%T.%f %z]", "auto"),
            ("%a %b %e %T.%f %Y %z", "auto"), ("%d %B %Y %I:%M:%S.%f %p %z", "auto"),
            ("id 7 %d.%m.%y %T.%f %z", "%d.%m.%y %T"), ("%m/%d/%Y %I:%M:%S.%f %p%z", "%m/%d/%Y %I:%M:%S %p%z"),
            ("%F %I:%M:%S.%f %p %z", "%F %H:%M"), ("%Y%m%d%H%M%S.%f%z", "%Y%m%d%H%M%S"))):
        wanted = [rng.randrange(10**11, 3 * 10**12) for _ in range(300)]
        moments = (datetime.fromtimestamp(0, timezone(timedelta(minutes=15 * rng.randint(-48, 56))))
                   + timedelta(milliseconds=ms) for ms in sorted(wanted))
        run(f"produce t{n} --timestamp-format '{given}' --config-topic segment.ms={10**15}",
            text="".join(m.strftime(written + "\n") for m in moments))
        equal((SEED, written, run(f"consume t{n} -F '%T\\n'")), (SEED, written, list(map(str, sorted(wanted)))))


def test_years_zones_and_mistakes(root):
    run, changed = Shell(root), datetime(2026, 1, 1, tzinfo=UTC).timestamp()
    lines = {"Jan  2 10:00:00 host": "2026-01-02T09:00", "Jan  4 10:00:00 2001:db8::1 up": "2025-01-04T09:00",
             "Feb 29 10:00:00 host": "2024-02-29T09:00", "Wed Mar  4 10:00:00 CET 2020": "2020-03-04T09:00",
             "2025-10-26 02:30:00 twice": "2025-10-26T00:30", "2025-03-04 10:00:00 -1234 EUR": "2025-03-04T09:00",
             "2025-03-04 10:00:00 UTC [7]": "2025-03-04T10:00", "x" * 128 + " 2020-01-01 00:00:00": "2025-03-04T10:00"}
    run.append("app.log", "\n".join(lines) + "\n")
    os.utime(run.folder / "app.log", (changed, changed))
    for n, more in enumerate(("", "--resume state", "--pipe cat")):
        run(f"produce t{n} app.log --timestamp-format auto {more}")
        equal(times(run, f"t{n}"), [time + ":00.000Z" for time in lines.values()])
    for text in "03/04/2026 10:00:00", "2026-02-28 10:00:00\n2026-02-29 10:00:00", " 2026-02-28 10:00:00":
        run("produce bad --timestamp-format auto", 5, text)
        assert "keyless" in run.said, run.said
    for given in "%T", "%F %T %:", "%F %I:%M", "%F %H:%m", "%F %", "":
        run(f"produce bad --timestamp-format '{given}'", 2)
    for zone, status in ("CEST", 0), ("POST", 0), ("PDT", 5), ("Asia/Tokyo", 5):
        run("produce zones --timestamp-format auto", status, f"2025-07-04 10:00:00 {zone}")
        equal("set TZ" in run.said, status == 5)
    run.append("other.log", "04.03.2026 10:00:00\n")
    run("produce mixed app.log other.log --timestamp-format auto")
    assert "no time in 'other.log'" in run.said, run.said


def test_lines_inherit_across_runs_and_rotations(root):
    """Each line names the time that it must get, however the logs are cut into runs."""
    rng = random.Random(SEED)
    for run in each_backend(root):
        for n, more in enumerate(("", "--grep at", "--stream --exec cat", "--pipe cat", "--exec cat --batch 3")):
            last, written = {}, []
            for turn in range(5):
                for log in f"{n}a.log", f"{n}b.log":
                    if turn > 0 and rng.random() < 0.3:
                        os.rename(run.folder / log, run.folder / f"{log}.{turn}")
                    for _ in range(rng.choice((3, 6))):
                        line = rng.choice(("  at 2020-01-01 00:00:00", "at"))
                        if log not in last or rng.random() < 0.3:
                            last[log] = rng.randrange(1_700_000_000, 1_700_100_000)
                            line = datetime.fromtimestamp(last[log], UTC).isoformat()
                        written.append(f"{line} {len(written)} {last[log]}000")
                        run.append(log, written[-1] + "\n")
                run(f"produce t{n} {n}a.log {n}b.log --timestamp-format auto --resume {n}.state "
                    f"--config-topic retention.ms=-1 {more}")
            want = [f"{line} {line[-13:]}" for line in written if "grep" not in more or "at" in line]
            equal((SEED, more, sorted(run(f"consume t{n} -F '%v %T\\n'"))), (SEED, more, sorted(want)))


def test_units_and_shapes(root):
    run = Shell(root)
    for options, text, wanted in (
            ("-J", '{"value":"x","timestamp":1772618405}', 1772618405000),
            ("-J", '{"value":"x","offset":0,"timestamp":1772618405}', 1772618405),
            ("-F '%T %v\\n'", "1772618405 x\n", 1772618405000),
            ("-F '%o %T %v\\n'", "0 1772618405 x\n", 1772618405),
            ("--timestamp-from .", '"Wed, 04 Mar 2026 10:00:05 GMT"', 1772618405000),
            ("--timestamp-from .", '"04/Mar/2026:11:00:05 +0100"', 1772618405000)):
        equal((text, run(f"produce t --report=%T {options}", text=text)), (text, [str(wanted)]))
    for field in "03/04/2026 10:00:05", "2026-03-04 10:00:05 PST", "since 2026-03-04 10:00:05":
        run("produce t --timestamp-from .", 5, f'"{field}"')


def test_fields(root):
    run, text = Shell(root), '{"at":"2020-03-04T10:00:00Z"}\npanic\n{}\n'
    run("produce bad --timestamp-from .at --timestamp-format auto", 5, text)
    for n, (more, inherits) in enumerate((("", True), ("--key-from .at", False), ("--stream --exec cat", True),
                                          ("--key-from .at --timestamp-format %FT%TZ", True))):
        run(f"produce t{n} --timestamp-from .at --on-bad keyless {more}", text=text)
        assert "no time in 2 records" in run.said, run.said
        equal([time == "2020-03-04T10:00:00.000Z" for time in times(run, f"t{n}")], [True, inherits, inherits])


def test_what_follows_the_seconds(root):
    run = Shell(root)
    for line in "Mar 4 10:00:05 PST 2020", "Mar 4 10:00:05 Asia/Tokyo]":
        run("produce foreign --timestamp-format auto", 5, line)
        assert "set TZ" in run.said, run.said
    for n, (given, line, hour) in enumerate((
            ("auto", "Mar 4 10:00:05 pm-node1", 9), ("auto", "Mar 4 10:00:05 WEST-1", 9),
            ("auto", "Mar 4 10:00:05 ERROR 2003 (HY000)", 9), ("auto", "Mar 4 10:00:05PM", 21),
            ("[%FT%TZ]", "[2020-03-04T10:00:05Z]", 10), ("%T UTC %F", "10:00:05 UTC 2020-03-04", 10),
            ("%T-%d-%m-%Y", "10:00:05-04-03-2020", 9), ("%F %T%:z", "2020-03-04 10:00:05+03:00", 7))):
        run.append(f"{n}.log", line + "\n")
        os.utime(run.folder / f"{n}.log", (1_600_000_000, 1_600_000_000))
        run(f"produce t{n} {n}.log --timestamp-format '{given}'")
        equal((line, run.said, times(run, f"t{n}")), (line, "", [f"2020-03-04T{hour:02}:00:05.000Z"]))


def test_dates_and_unread_text_in_fields(root):
    run, load = Shell(root), "produce t --timestamp-from . --timestamp-format auto --config-topic retention.ms=-1"
    dates = ("2020/03/04", "4 Mar 2020", "March 4th, 2020", "2020 Mar 4 0:00", "Mar 4, 2020, 12:00:00 AM",
             "Tue, 03 Mar 2020 23:00:00 GMT", "2020-03-04 00:00:00 +0100 CET", "2020-03-04T00:00+01:00[Europe/Paris]")
    run(load, text="".join(f'"{date}"\n' for date in dates))
    equal((run.said, times(run, "t")), ("", ["2020-03-03T23:00:00.000Z"] * len(dates)))
    for date in "04 Mar 26 10:00", "2020-03-04 10:00 Pacific":
        run(load, text=f'"{date}"\n' * 2)
        equal(run.said.count("reads only"), 1)
    for date in "03/04/2020", "4 Mar 20", "30 Feb 2020", "March 2020":
        run(load, 5, f'"{date}"')


def test_notice_of_lines_that_have_a_time_but_inherit(root):
    run, at = Shell(root), "2020-03-04 10:00:00"
    for more, text, notices in (("", f'{{"log":"{"x" * 130}","time":"{at}"}}', 1), ("", f" INFO {at}", 1),
                                ("--pipe \"sed 's/^ *//'\"", f" INFO {at}", 0), ("", f" at main\n due {at}", 0)):
        for count in 5, 500:
            run(f"produce t --timestamp-format auto {more}", text=f"{at}\n" + f"{text}\n" * count)
            equal((text, run.said.count("of an earlier line")), (text, notices))


def test_a_refused_time_inherits_on_a_rerun(root):
    run = Shell(root, served=True)
    run.append("app.log", "2020-03-04T10:00Z failed\nError: 2099-01-01T00:00Z is taken\n at book\n2020-03-04T11:00Z\n")
    for n, more in enumerate(("", "--pipe cat", "--stream --exec cat", "--exec cat")):
        load = f"produce t{n} app.log --resume {n}.state --timestamp-format auto --config-topic retention.ms=-1 {more}"
        run(load, 5)
        assert "2099-01-01T01:00:00+0100" in run.said and "--on-bad keyless" in run.said, run.said
        run(load + " --on-bad keyless")
        equal((more, times(run, f"t{n}")), (more, [f"2020-03-04T{hour}:00:00.000Z" for hour in (10, 10, 10, 11)]))


if __name__ == "__main__":
    main(globals())
