#!/usr/bin/env python3
"""A stage that ends after the group has rejected its offsets does not claim to have printed records."""

import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, main
from proxied_broker import serve

OFFSET_COMMIT = 8
ILLEGAL_GENERATION = b"\0\x16"


def reject_commits(request):
    response = request.forward()
    if request.key != OFFSET_COMMIT:
        return response
    # The error code of the only partition comes last, or before three empty lists of tags.
    at = len(response) - (5 if request.version >= 8 else 2)
    return response[:at] + ILLEGAL_GENERATION + response[at + 2:]


def test_the_commit_of_filtered_records_is_rejected(root):
    proxy, _ = serve(f"{root}/log")

    def spool(*words, text=""):
        return subprocess.run([SPOOL, "-b", proxy.address, *words], input=text, text=True, capture_output=True,
                              check=False, timeout=PATIENCE)

    stage = ("consume", "in", "-g", "g", "--to", "out", "--where", ". == 1")
    spool("produce", "in", text="1\n")
    equal(spool(*stage).returncode, 0)
    spool("produce", "in", text="2\n")
    proxy.fault = reject_commits
    done = spool(*stage)
    assert "the last offsets are not committed" in done.stderr and "printed" not in done.stderr, done
    equal(spool("consume", "out").stdout, "1\n")


if __name__ == "__main__":
    main(globals())
