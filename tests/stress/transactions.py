#!/usr/bin/env python3
"""Shell pipelines in transactions, whose processes are killed at any moment: producers, the steps
that read for a group and write to another topic, the commands of both, and the server that has the
directory now and then.

After each kill: a reader of committed records sees all of a transaction or nothing of it, and is not
kept waiting by what the dead have left. At the end: each input record has come out of the step once.

  $SPOOL               the program
  $SPOOL_STRESS_KILLS  how often somebody is killed (16)
  $SPOOL_SEED          decides who is killed when (1)
  $SPOOL_STRESS_KEEP   set: the directory stays when the test fails, and is named
"""

import os
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "support"))
from killed_pipelines import Stress


def main():
    seed = int(os.environ.get("SPOOL_SEED", "1"))
    kills = int(os.environ.get("SPOOL_STRESS_KILLS") or 16)
    print(f"seed {seed}", flush=True)
    root = tempfile.mkdtemp(prefix="spool-stress.")
    stress = Stress(os.path.abspath(os.environ["SPOOL"]), kills, seed, root)
    good = False
    try:
        stress.go()
        good = True
    finally:
        if stress.server:
            stress.kill(stress.server, "server")
        if not good:
            with open(os.path.join(root, "err"), "rb") as err:
                sys.stdout.write(err.read()[-3000:].decode(errors="replace"))
        if good or not os.environ.get("SPOOL_STRESS_KEEP"):
            shutil.rmtree(root, ignore_errors=True)
        else:
            print(f"kept {root}")


if __name__ == "__main__":
    main()
