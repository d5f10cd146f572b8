#!/usr/bin/env python3
"""produce --input csv agrees with Python's csv module on random files.

$SPOOL names the program; $SPOOL_SEED selects other input."""

import csv
import io
import itertools
import json
import os
import random
import subprocess
import sys
import tempfile

PARTS = ("a", "word", "1", "2.5", " ", ",", ";", "\t", "|", '"', "\n", "\r\n", "\r", "\\", "\x01", "\u00e4",
         "\U0001f600")


def random_file(rng, separator, detected):
    """Detection needs two columns, and names without other separators."""
    def cell():
        return "".join(rng.choices(PARTS, k=rng.choice((0, 1, 1, 2, 5, 40))))

    names = [f"c{i}{'' if detected else cell()}." for i in range(rng.randrange(1 + detected, 7))]
    out = io.StringIO(newline="")
    end = rng.choice(("\n", "\r\n", "\r"))
    quoting = rng.choice((csv.QUOTE_MINIMAL, csv.QUOTE_ALL))
    for row in [names] + [[cell() for _ in names] for _ in range(rng.choice((0, 1, 5, 30, 300)))]:
        # With this terminator the writer quotes both CR and LF.
        line = io.StringIO(newline="")
        csv.writer(line, delimiter=separator, quoting=quoting, lineterminator="\r\n").writerow(row)
        out.write(line.getvalue()[:-2] + end * rng.choice((1, 1, 1, 1, 2)))
    return out.getvalue().removesuffix(rng.choice((end, "")))


def main():
    seed = int(os.environ.get("SPOOL_SEED", "1"))
    rng = random.Random(seed)
    with tempfile.TemporaryDirectory() as root:
        def spool(*argv):
            return subprocess.run([os.environ["SPOOL"], "-q", "-d", f"{root}/log", *argv], stdout=subprocess.PIPE,
                                  env={"HOME": root}, check=True, timeout=60).stdout

        for topic, given in enumerate((None, ",", ";", "\t")):
            paths, expected = [], []
            for n in range(60):
                separator = given or rng.choice(",;\t|")
                text = random_file(rng, separator, not given)
                rows = csv.DictReader(io.StringIO(text, newline=""), delimiter=separator, strict=True)
                expected += [list(row.items()) for row in rows if any(row.values())]
                paths.append(f"{root}/{topic}-{n}.csv")
                with open(paths[-1], "wb") as f:
                    f.write(text.encode(rng.choice(("utf-8", "utf-8-sig", "utf-16"))))
            spool("produce", f"t{topic}", "--input", "csv", *(("--separator", given) if given else ()), *paths)
            got = [list(json.loads(line).items()) for line in spool("consume", f"t{topic}").splitlines()]
            for row, wanted in itertools.zip_longest(got, expected):
                if row != wanted:
                    sys.exit(f"FAIL: seed {seed}, separator {given!r}: got {row}, expected {wanted}")


if __name__ == "__main__":
    main()
