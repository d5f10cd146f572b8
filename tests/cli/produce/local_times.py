#!/usr/bin/env python3
"""--timestamp-from reads times without a zone as mktime(3) does, also around changes of the clocks."""

import json
import os
import random
import sys
import time

import search_path  # noqa: F401
from harness import equal, main, spool

# As rules, so that no zone files are needed. The last one changes its clocks at midnight.
ZONES = "UTC0", "CET-1CEST,M3.5.0,M10.5.0/3", "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", "<-03>3<-02>,M10.3.0/0,M2.3.0/0"


def test_against_localtime(root):
    for number, zone in enumerate(ZONES):
        os.environ["TZ"] = zone
        time.tzset()
        rng = random.Random(number)
        moments = [1_700_000_000 + rng.randrange(400 * 86400) for _ in range(20_000)]
        texts = {at: time.strftime(rng.choice(("%Y-%m-%dT%H:%M:%S", "%Y%m%dT%H%M%S")), time.localtime(at))
                 for at in moments
                 # A time that the clocks repeat has two meanings.
                 if all(time.localtime(at)[:6] != time.localtime(at + d)[:6] for d in (-3600, -1800, 1800, 3600))}
        rows = "".join(json.dumps({"at": text}) + "\n" for text in texts.values())
        spool(root, "produce", f"t{number}", "--timestamp-from", ".at", input=rows.encode())
        got = spool(root, "consume", f"t{number}", "-F", "%T\\n").split()
        equal([(text, ms) for (at, text), ms in zip(texts.items(), got, strict=True) if int(ms) != at * 1000][:3], [])


def test_skipped_and_repeated_times_do_not_depend_on_their_neighbours(root):
    os.environ["TZ"] = "EST5EDT,M3.2.0,M11.1.0"
    texts = [text for other in ("2026-01-01", "2026-07-01") for odd in ("2026-11-01T01:30", "2026-03-08T02:30")
             for text in (other, odd)]
    spool(root, "produce", "t", "--timestamp-from", ".", input="".join(f'"{text}"\n' for text in texts).encode())
    got = [time.strftime("%H:%M", time.gmtime(int(ms) // 1000))
           for ms in spool(root, "consume", "t", "-F", "%T\\n").split()[1::2]]
    equal(got, ["05:30", "07:30"] * 2)


if __name__ == "__main__":
    sys.exit(main(globals()))
