"""A program for `consume -J --stream --state counts.state` that counts the records of each key."""

import json
import os
import sys

with open(os.environ["SPOOL_STATE"], encoding="utf-8") as saved:
    counts = {(s["partition"], s["key"]): int(s["value"]) for s in map(json.loads, saved)}
for click in map(json.loads, sys.stdin):
    at = click["partition"], click["key"]
    n = counts[at] = counts.get(at, 0) + 1
    print(json.dumps([{"topic": "counts.state", "value": n}, {"value": n}]), flush=True)
