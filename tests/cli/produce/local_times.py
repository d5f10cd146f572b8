#!/usr/bin/env python3
"""--timestamp-from reads times without a zone as mktime(3) does, also around changes of the clocks."""

import json
import os
import random
import sys
import time

import search_path  # noqa: F401
from serve import equal, main, spool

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


if __name__ == "__main__":
    sys.exit(main(globals()))
