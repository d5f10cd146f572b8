#!/usr/bin/env python3
# ctest: slow
"""Random --where expressions and %v{.path} formats agree with jq on random values.

$SPOOL names the program; $SPOOL_SEED selects other input."""

import decimal
import functools
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile

NAMES = ("a", "b", "a", "b", "and", "a b", '}"\\', "\u00e9", "")
STRINGS = (*NAMES, "1", "-0,", "\0\b\f\n\r\t\x1f\x7f/", "\uffff", "\U0001f600", "Ab1",
           "007", " 1.50e1 ", "-.5")
PATTERNS = ("^a", "b$", "\\\\d", "^\\\\w+$", "(?i)AB", "a|\u00e9", "^.$", "a(?= )")
FLAGS = '; "i"'
# As jq 1.7 has it; 1.6 takes one element too many from the generator.
ANY = "def any(g; c): [first(g | select(c) | 1)] | length > 0; "
# spool's comparisons, in jq. A generated one has control characters around its sides and its operator.
COMPARE = """
def order($a; $b; $orders):
    def in_turn($x; $y):
        [first(range([$x, $y] | map(length) | min) as $i | order($x[$i]; $y[$i]; $orders) | select(. != 0)),
         ($x | length) - ($y | length)][0];
    ([$a, $b] | map(type)) as $types
    | if $types == ["string", "number"] then 0 - order($b; $a; $orders)
      elif $types == ["number", "string"] then
          if $b == "" then 1
          else order($a; try ($b | tonumber) catch (if $orders then error("text") else [] end); $orders) end
      elif $types == ["array", "array"] then in_turn($a; $b)
      elif $types == ["object", "object"] and ($a | keys) == ($b | keys) then
          in_turn([$a[$a | keys[]]]; [$b[$b | keys[]]])
      elif $a < $b then -1 elif $a > $b then 1 else 0 end;
def compare(a; $op; b):
    b as $b | a as $a | order($a; $b; $op != "==" and $op != "!=")
    | {"==": (. == 0), "!=": (. != 0), "<": (. < 0), "<=": (. <= 0), ">": (. > 0), ">=": (. >= 0)}[$op];
"""
FOR_JQ = str.maketrans({"\x02": "compare(", "\x03": '; "', "\x04": '"; ', "\x05": ")"})
FOR_SPOOL = str.maketrans("\x03\x04", "  ", "\x02\x05")
NUMBERS = ("0", "1", "-1", "2", "100", "1.5", "-0.25", "9007199254740991")


def run(*argv, data=b""):
    return subprocess.run(argv, input=data, capture_output=True, check=True, timeout=60).stdout


class Generator(random.Random):
    # jq 1.7 keeps the digits of a number, so only 1.6 can check how doubles print.
    any_number = False

    def string(self, choices):
        return json.dumps(self.choice(choices), ensure_ascii=self.random() < 0.5)

    def number(self):
        if not self.any_number or self.random() < 0.6:
            return self.choice(NUMBERS)
        double = f"{self.uniform(-9, 9):.{self.randrange(22)}f}e{self.randrange(-9, 36)}"
        return self.choice((double, double, double, "-0", "1.0", "1E2", "1.50", "1234567890" * 3))

    def value(self, depth):
        kind = self.randrange(3 + 3 * depth)
        if kind < 3:
            return (self.choice(("null", "true", "false")), self.number(),
                    self.string(STRINGS))[kind]
        items = [self.value(depth - 1) for _ in range(self.randrange(5))]
        if kind < 5:
            return f"[{', '.join(items)}]"
        return "{" + ",".join(f"{self.string(NAMES)} :{item}" for item in items) + "}"

    def path(self):
        text = "".join(
            self.choice((".a", ".b", ".a", ".and", f".{self.string(NAMES)}",
                         f"[{self.string(NAMES)}]", f"[{self.randrange(-3, 3)}]"))
            for _ in range(self.choice((0, 1, 1, 1, 1, 2, 2, 3))))
        return text if text.startswith(".") else "." + text

    def function(self):
        kind = self.randrange(9)
        if kind < 3:
            return self.choice(("length", "not", "tonumber", "ascii_downcase"))
        if kind == 3:
            # jq 1.6 ends a string at a NUL here.
            return f"contains({self.value(self.randrange(2))})".replace("\\u0000", "")
        if kind == 4:
            return f"{self.choice(('startswith', 'endswith'))}({self.string(STRINGS)})"
        if kind == 5:
            return f"has({self.choice((self.string(NAMES), str(self.randrange(-1, 4))))})"
        if kind == 6:
            return f'test("{self.choice(PATTERNS)}"{self.choice(("", "", FLAGS))})'
        return f"any({self.choice(('.[]', '.[]?', '.a[]', '.[]?[]?', '.[] | length'))}; {self.expression(0)})"

    def term(self, depth):
        if depth > 0 and self.random() < 0.35:
            return f"({self.path()} | {self.function()})"
        if depth > 0 and self.random() < 0.2:
            return f"({self.expression(depth - 1)})"
        return self.path() if self.random() < 0.75 else self.value(self.randrange(2))

    def expression(self, depth):
        text = self.term(depth)
        if self.random() < 0.8:
            text = f"\x02{text}\x03{self.choice(('==', '!=', '<', '<=', '>', '>='))}\x04{self.term(depth)}\x05"
        if self.random() < 0.4:
            text += f" {self.choice(('and', 'or'))} {self.expression(depth)}"
        return text


def compare(rng, root):
    def spool(command, *argv, data=b""):
        return run(os.environ["SPOOL"], command, "-d", root, "t", *argv, data=data)

    values = [rng.value(rng.choice((2, 3))) for _ in range(300)]
    data = "\n".join(values).encode()
    spool("produce", data=data)
    matches = 0
    expressions = [rng.expression(2) for _ in range(80)]
    expressions += [f"{rng.path()} | {rng.function()}" for _ in range(40)]
    program = ",".join(f"map([try (({text}) and true) catch null] | last)" for text in expressions)
    program = ANY + COMPARE + program.translate(FOR_JQ)
    expressions = [text.translate(FOR_SPOOL) for text in expressions]
    lines = run("jq", "-sc", program, data=data).splitlines()
    for text, results in zip(expressions, map(json.loads, lines), strict=True):
        wanted = {i for i, result in enumerate(results) if result}
        where = rng.choice((text, f"select({text})"))
        done = subprocess.run([os.environ["SPOOL"], "consume", "-d", root, "t", "-q", "--summary", f"--where={where}",
                               "-F", "%o "], capture_output=True, check=True, timeout=60)
        got = set(map(int, done.stdout.split()))
        assert got == wanted, (text, values[min(got ^ wanted)])
        assert json.loads(done.stderr.splitlines()[-1])["skipped"] == results.count(None), text
        matches += len(got)
    assert 0.1 < matches / len(values) / len(expressions) < 0.9, matches

    paths = [".", *(rng.path() for _ in range(40))]
    program = ",".join(f'(try {path} catch ""), "|"' for path in paths)
    wanted = run("jq", "-jc", program, data=data).split(b"|")
    got = spool("consume", "-F", "".join(f"%v{{{path}}}|" for path in paths)).split(b"|")
    written = numbers(data)
    for i, (a, b) in enumerate(zip(wanted, got, strict=True)):
        assert a == b or (a == rounded(b) and numbers(b) - numbers(a) <= written), (paths[i % len(paths)], a, b)


def numbers(text):
    return {decimal.Decimal(n.decode()) for n in re.findall(rb"-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?", text)}


@functools.cache
def rounded(text):
    """jq 1.6 prints the nearest double, where spool keeps the value."""
    return run("jq", "-jc", ".", data=text)


def main():
    if not shutil.which("jq"):
        print("jq is not installed")
        return 1 if os.environ.get("CI") else 77
    rng = Generator(int(os.environ.get("SPOOL_SEED", "1")))
    rng.any_number = run("jq", ".", data=b"1.0") == b"1\n"
    with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
        compare(rng, root)
    return 0


if __name__ == "__main__":
    sys.exit(main())
