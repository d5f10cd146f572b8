#!/usr/bin/env python3
"""A program's -J results are stored alike through --pipe, --exec and --stream, whichever parser reads them."""

import json
import subprocess

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, main, spool

LONG = "x" * 300_000  # too long for the fast parser
# Each answer, and the values that it stands for.
ANSWERS = {
    '{"value":{"a": [1.50, -0, 1e999], "a": "\\u00e9 \\""}}': ['{"a":[1.50,-0,1e999],"a":"\\u00e9 \\""}'],
    '{"value":"a longer line, whose end stays in the buffer"}': ["a longer line, whose end stays in the buffer"],
    '{"value":-1.0}': ["-1.0"],
    '{"value":null}': [None],
    '{"value":{"base64":"YQ=="}}': ["a"],
    '{"v\\u0061lue":"escaped name"}': ["escaped name"],
    '{"value":[true]} ': ["[true]"],
    '{"value":[false]}\r': ["[false]"],
    '{"value":1}{"value":2}': ["1", "2"],
    '{"value":3}\r{"value":4}': ["3", "4"],
    '[{"value":5},{"value":[6]}]': ["5", "[6]"],
    f'{{"value":["{LONG}"]}}': [f'["{LONG}"]'],
}
# It prints the value of each record, so the input topic holds the answers.
PROGRAM = "jq --unbuffered -r .value"


def stage(root, name, *how):
    return subprocess.run([SPOOL, "consume", "-d", root, "in", "-g", name, "-J", "--to", name, *how],
                          capture_output=True, text=True, check=False, timeout=PATIENCE)


def stored(root, topic):
    return [json.loads(line)["value"] for line in spool(root, "consume", topic, "-J").splitlines()]


def test_results_are_stored_alike(root):
    spool(root, "produce", "in", "-J", input="\n".join(json.dumps({"value": a}) for a in ANSWERS).encode())
    for name, *how in (("pipe", "--pipe"), ("exec", "--exec"), ("stream", "--stream", "--exec")):
        done = stage(root, name, *how, PROGRAM)
        assert done.returncode == 0, done.stderr
        assert stored(root, name) == [value for values in ANSWERS.values() for value in values], name


def test_a_bad_answer_stores_nothing(root):
    answers = ['{"value":[1]}', '{"value":[2],"value":[3]}', '{"value":[4]}{"value":[}', '{"value":[5]', '{"key":"k"}']
    spool(root, "produce", "in", input="\n".join(answers).encode())
    done = stage(root, "out", "--dead-letter", "dead", "--stream", "--exec", PROGRAM)
    assert done.returncode == 0, done.stderr
    equal((stored(root, "out"), stored(root, "dead")), (["[1]"], answers[1:]))


if __name__ == "__main__":
    main(globals())
