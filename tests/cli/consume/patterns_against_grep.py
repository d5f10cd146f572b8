#!/usr/bin/env python3
# ctest: slow
"""--grep and --record-start select the lines that `grep -aE` does, in the C and a UTF-8 locale.

SPOOL_SEED is the first of SPOOL_ROUNDS seeds. Each has a text and patterns of its own, made of so
few characters that alternatives often share a prefix and lines often almost match."""

import collections
import os
import random
import subprocess
import sys
import tempfile

SPOOL = os.environ["SPOOL"]
PATTERNS = 12  # for each seed
SCRIPTS = (
    "yYaAb",
    "Mm\u00fc\u00dc\u00f6\u00df",  # German
    "\u043e\u041e\u0448\u0442\u0422",  # Cyrillic
    "iI\u0131\u0130\u015f",  # Turkish: the upper case of the dotless i is in ASCII
    "\u03c3\u03c2\u03a3\u03bc\u00b5",  # Greek: two letters share an upper case
    "\u4e2d\u4e32\u3042\ud55c\u3000",  # Chinese, Japanese, Korean and a wide space
    "kK\u212asS\u017f",  # the Kelvin sign and the long s, which RE2 takes for cases of k and s
    "\u2705\u274c\U0001f600\U0001f601\U00010400\U00010428",  # emoji, and cased letters of four bytes
    "\u05d0\u05d1\u0627\u0663\u0915\u093f",  # Hebrew, Arabic and Devanagari
)
OPERATORS = ".^$*+?|()[{\\"
CLASSES = ("alpha", "alnum", "upper", "lower", "digit", "space", "blank", "punct", "print", "cntrl")
KNOWN_LINES = ("M\u00fcller", "M\u00fcnster", "\u2705", "\u274c", "y", "Y", "xY", "\u212a", "\u0131", "\u017f")
KNOWN_PATTERNS = ("M\u00fcller|M\u00fcnster", "^(\u2705|\u274c)", "y|[Yy]", "xy|x[Yy]", "[Kk]|\u2705", "I", "[r-t]")


class Generator(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.letters = [*SCRIPTS[seed % len(SCRIPTS)] * 2, self.choice(self.choice(SCRIPTS)), " ",
                        self.choice("_1xX"), self.choice(OPERATORS + "-]}\t")]
        self.words = ["".join(self.choices(self.letters, k=self.randint(2, 4))) for _ in range(4)]

    def lines(self):
        parts = [*self.letters, *self.words * 2, "\0"]
        mixed = ["".join(self.choices(parts, k=self.choice((2, 2, 3, 4, 8)))) for _ in range(80)]
        return [*dict.fromkeys(self.letters), "", *self.words, *mixed]

    def literal(self):
        word = self.choice(self.words)[:self.choice((0, 0, 1, 2, 4))] or self.choice(self.letters)
        return "".join("\\" * (c in OPERATORS) + c for c in word)

    def bracket(self):
        letters = [c for c in self.letters if c not in "[]^-\\"]
        letter = self.choice(letters)
        inside = self.choice((letter + letter.swapcase(), letter + letter.swapcase(),
                              "".join(self.choices(letters, k=self.randint(1, 3))),
                              self.choice(("a-z", "A-Z", "0-9", "j-t", " -/", "]", "-")) + letter,
                              f"[:{self.choice(CLASSES)}:]"))
        return f"[{'^' * (self.random() < 0.2)}{inside}]"

    def piece(self, depth):
        atom = self.choices((self.literal, self.bracket, lambda: f"({self.pattern(depth + 1)})",
                             lambda: self.choice((".", ".", ".*", r"\w", r"\W", r"\s", r"\S"))),
                            (10, 4, 2 * (depth < 2), 2))[0]()
        return atom + self.choice(("*", "+", "?", "{2}", "{1,2}", "{,2}", "{2,}", "{0}", "+?", *[""] * 36))

    def pattern(self, depth=0):
        """Anchors stay out of groups: the C library, which grep also uses, mishandles repeated ones."""
        def anchor(*kinds):
            return self.choice((*kinds, r"\b", r"\B")) if depth == 0 and self.random() < 0.3 else ""

        prefix = anchor("^", "^", "^", r"\<") + self.choice(("", "", self.literal(), self.piece(depth)))
        return "|".join((prefix if self.random() < 0.8 else "") +
                        "".join(self.piece(depth) for _ in range(self.choice((1, 1, 1, 2, 3, depth == 0)))) +
                        anchor("$", "$", "$", r"\>") for _ in range(self.choice((1, 2, 2, 3))))


def output(argv, locale="C", text=b"", statuses=(0,)):
    done = subprocess.run([word.encode() for word in argv], input=text, capture_output=True, check=False,
                          env=dict(os.environ, LC_ALL=locale))
    assert done.returncode in statuses, f"LC_ALL={locale} {argv!a}: status {done.returncode}: {done.stderr}"
    return done.stdout


def compare(name, lines, cases, counts):
    """`cases` are patterns, each with the options that modify it."""
    text = "".join(line + "\n" for line in lines).encode()

    def judge(what, got, wanted):
        counts.update({"runs": 1, "lines": len(lines), "matching lines": len(wanted), "failures": got != wanted})
        if got != wanted:
            missed, extra = ([lines[n] for n in sorted(numbers)[:3]] for numbers in (wanted - got, got - wanted))
            print(f"FAIL: {name} {what}: misses {missed!a}, wrongly finds {extra!a}", flush=True)

    with tempfile.TemporaryDirectory() as root:
        spool = [SPOOL, "-d", root]
        output([*spool, "produce", "lines"], text=text)
        joined = []
        for pattern, options in cases:
            found = output(["grep", "-anE", *options, "-e", pattern], "C.UTF-8", text, (0, 1))
            wanted = {int(line.split(b":")[0]) - 1 for line in found.splitlines()}
            for locale in ("C", "C.UTF-8"):
                got = output([*spool, "consume", "lines", "-F", "%o\n", *options, f"--grep={pattern}"], locale)
                judge(f"LC_ALL={locale} --grep {pattern!a} {options}", set(map(int, got.split())), wanted)
                if not options:
                    output([*spool, "produce", "joined", "-k", str(len(joined)), f"--record-start={pattern}"],
                           locale, text)
                    joined.append((f"LC_ALL={locale} --record-start {pattern!a}", wanted | {0}))
        starts = collections.defaultdict(lambda: [0])
        for record in output([*spool, "consume", "joined", "-F", "%k:%v;"]).split(b";")[:-1]:
            numbers = starts[int(record.split(b":")[0])]
            numbers.append(numbers[-1] + record.count(b"\n") + 1)
        for key, (what, wanted) in enumerate(joined):
            assert starts[key].pop() == len(lines), f"{name} {what}: lines are lost"
            judge(what, set(starts[key]), wanted)


def main():
    counts = collections.Counter()
    compare("known", KNOWN_LINES, [(p, options) for p in KNOWN_PATTERNS for options in ([], ["-i"])], counts)
    first = int(os.environ.get("SPOOL_SEED", "1"))
    for seed in range(first, first + int(os.environ.get("SPOOL_ROUNDS", len(SCRIPTS)))):
        rng = Generator(seed)
        cases = [(rng.pattern(), ["-i"] * (n % 3 == 0)) for n in range(PATTERNS)]
        compare(f"SPOOL_SEED={seed}", rng.lines(), cases, counts)
    print(", ".join(f"{n:d} {what}" for what, n in counts.items()))
    return 1 if counts["failures"] else 0


if __name__ == "__main__":
    sys.exit(main())
