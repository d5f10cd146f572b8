#!/usr/bin/env python3
"""Usage: coverage.py BUILD

Prints how many of each folder's lines and functions the tests of a coverage build have reached, and lists the other
functions in BUILD/unreached.txt. Lambdas count as functions, and a template counts once.
"""

import collections
import os
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PRODUCT = ("cmd", "lib", "src")


def lcov_of(build):
    merged = build / "all.profdata"
    subprocess.run(["llvm-profdata-22", "merge", "-o", merged, *build.glob("profiles/*.profraw")], check=True)
    # The test programs add the inline functions and the object files that only they use.
    others = [p for p in [*build.glob("spool_*"), build / "libspool.so"] if p.is_file() and os.access(p, os.X_OK)]
    return subprocess.check_output(
        ["llvm-cov-22", "export", "--format=lcov", "--skip-branches", f"--instr-profile={merged}", build / "spool",
         *(f"--object={p}" for p in others)], text=True, cwd=build)


def parse(lcov, build):
    """Whether each line and each function was reached, and the functions' symbols, all by (file, line)."""
    lines, functions, symbols = collections.defaultdict(bool), collections.defaultdict(bool), {}
    for record in lcov.split("end_of_record\n")[:-1]:
        (_, path), *fields = (line.split(":", 1) for line in record.splitlines())
        file = Path(os.path.relpath(build / path, ROOT))
        if file.parts[0] not in PRODUCT:
            continue
        places = {}
        for kind, value in fields:
            first, _, second = value.partition(",")
            if kind == "DA":
                lines[file, int(first)] |= second != "0"
            elif kind == "FN":
                places[second] = file, int(first)
                symbols[places[second]] = second.rpartition(":")[2]  # a local one begins with its file
            elif kind == "FNDA":
                functions[places[second]] |= first != "0"
    return lines, functions, symbols


def by_folder(reached):
    folders = collections.defaultdict(list)
    for (file, _), hit in reached.items():
        folders["/".join(file.parent.parts[:2])].append(hit)
        folders["total"].append(hit)
    return folders


def share(hits):
    return f"{sum(hits):7} of {len(hits):6} {sum(hits) / max(len(hits), 1):6.1%}"


def main(build):
    lines, functions, symbols = parse(lcov_of(build), build)
    if not any(functions.values()):
        sys.exit(f"coverage.py: the profiles in {build} show no function of the product as reached")
    print(f"{'folder':20} {'lines':>24} {'functions':>24}")
    functions_in = by_folder(functions)
    for folder, hits in sorted(by_folder(lines).items()):
        print(f"{folder:20} {share(hits)} {share(functions_in[folder])}")
    unreached = "".join(f"{file}:{line}: {symbols[file, line]}\n"
                        for (file, line), hit in sorted(functions.items()) if not hit)
    listing = build / "unreached.txt"
    listing.write_text(subprocess.check_output(["llvm-cxxfilt-22", "--no-params"], input=unreached, text=True))
    print(f"{listing} lists the functions that no test reached")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]).resolve())
