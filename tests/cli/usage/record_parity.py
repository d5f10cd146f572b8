#!/usr/bin/env python3
# ctest: long slow
"""A record ends the same way in produce, consume --to and replay, with and without --jq, on both backends.

To cover an option, add a row to SITUATIONS. A path that ends differently needs an entry in DOCUMENTED."""

import json
import re
import shlex
import subprocess
import zlib
from collections import defaultdict, namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, main

MANUAL = Path(__file__).resolve().parents[3] / "man"
COMMANDS = {"produce": "produce {target} {source}.json -J",
            "consume": "consume {source} -g {target} --to {target}",
            "replay": "replay {source} --speed max --to-topic {target}"}
PATHS = [command + jq for command in COMMANDS for jq in ("", "+jq")]
SENT, EVENT = 1767225600000, 1767312000000  # 2026-01-01 and 2026-01-02

Record = namedtuple("Record", "key value timestamp partition", defaults=[SENT, 0])
# `source` and `target` are options of `topics create`. Without `target`, the command creates that topic.
# `only` is a regular expression for the runs, such as "replay+jq -b", in which the situation can arise.
Situation = namedtuple("Situation", "name records options outcome source target only", defaults=["", None, ""])
# `situations` must match a whole name, and `runs` is like `only`. `change` replaces fields of the outcome.
Difference = namedtuple("Difference", "situations runs change")


def ends(stored, letters=(), status=0, **more):
    """An outcome. It can also state the target's `partitions` and `configs`, the number of lines `printed`, and what
    stderr `says` ("": nothing)."""
    return {"status": status, "stored": stored, "letters": letters, **more}


def event(key, user, partition=0):
    return Record(key, f'{{"n":1,"user":"{user}","at":{EVENT},"day":"02.01.2026 00:00 +0000"}}', SENT, partition)


def rekeyed(*records):
    return [r._replace(key=json.loads(r.value)["user"]) for r in records]


def retimed(*records):
    return [r._replace(timestamp=EVENT) if r.value else r for r in records]


def murmur2(records):
    """Places records among four partitions as the Java client does."""
    return [r._replace(partition={"a": 0, "b": 0, "c": 2, "d": 1, "ana": 0, "bob": 2}[r.key]) for r in records]


def crc32(records):
    return [r._replace(partition=zlib.crc32(r.key.encode()) % 4) for r in records]


A, B = event("a", "ana"), event("b", "bob")
TEXT, NUMBER, NO_FIELDS, TOMBSTONE = (Record("x", value) for value in ("oops", "7", "{}", None))
KEYLESS, LARGE = event(None, "eve"), event("x", "e" * 2000)
SPREAD = [event("a", "ana", 1), event("b", "ana", 2), event("c", "bob", 0), event("d", "bob", 2)]
# In Avro, the bytes "2" and "4" are the ints 25 and 26.
AVRO = [Record("a", "2"), TEXT, Record("b", "4")]
DECODED = [Record("a", "25"), Record("b", "26")]
COMPACT, SMALL = "-c cleanup.policy=compact", "-c max.message.bytes=1000"
WHERE, DECODE, LETTERS = "--where '.n > 0'", "--value-schema int.avsc --where '. > 0'", "--dead-letter {target}.dlq"
READERS, PLAIN, JQ = "consume|replay", r"^\w+ ", r"\+jq"
SKIP = ("--on-bad skip", "")
INHERITED = "max.message.bytes=1000,retention.ms=-1"


def policies(name, records, options, stored=(A, B), skip=("--on-bad skip", "produce"), **more):
    """The second of three records is bad. `skip` is the option that leaves it out, and the runs that have it."""
    stops, goes_on = ends(stored[:1], status=5), ends(stored, records[1:2])
    skipping = more | {"only": skip[1]}
    return [Situation(f"{name}: default", records, options, stops, **more),
            Situation(f"{name}: strict", records, f"{options} --strict", stops, **more),
            Situation(f"{name}: letters", records, f"{options} {LETTERS}", goes_on, **more),
            Situation(f"{name}: strict letters", records, f"{options} --strict {LETTERS}", goes_on, **more),
            Situation(f"{name}: skip", records, f"{options} {skip[0]}", ends(stored), **skipping)]


TIMED_KEY = TOMBSTONE._replace(key=str(EVENT))
SITUATIONS = [
    *policies("where, not JSON", [A, TEXT, B], WHERE, skip=SKIP),
    *policies("where, error", [A, NUMBER, B], WHERE, skip=SKIP),
    *policies("undecodable", AVRO, DECODE, AVRO[::2], ("--skip-undecodable", READERS), only=READERS),
    *policies("no key field", [A, NO_FIELDS, B], "--key-from .user", rekeyed(A, B), SKIP),
    *policies("no time field", [A, NO_FIELDS, B], "--timestamp-from .at", retimed(A, B), SKIP),
    *policies("tombstone, new key", [A, TOMBSTONE, B], "--key-from .user", rekeyed(A, B), SKIP),
    *policies("keyless", [A, KEYLESS, B], "", target=COMPACT),
    *policies("too large", [A, LARGE, B], "-z none", target=SMALL),
    Situation("undecodable: skip letters", AVRO, f"{DECODE} --skip-undecodable {LETTERS}", ends(AVRO[::2]),
              only=READERS),
    Situation("undecodable: strict skip", AVRO, f"{DECODE} --skip-undecodable --strict", ends(AVRO[:1], status=5),
              only=READERS),
    Situation("max failures, where", [A, TEXT, TEXT, B], f"{WHERE} {LETTERS} --max-failures 2 --exec cat",
              ends([A, B], [TEXT, TEXT]), only=PLAIN),
    Situation("max failures, jq", [A, TEXT, TEXT, B], f"{LETTERS} --max-failures 2", ends([A], status=1), only=JQ),
    Situation("many letters", [A, *[NO_FIELDS] * 20, B], f"--key-from .user {LETTERS}",
              ends(rekeyed(A, B), [NO_FIELDS] * 20)),

    Situation("tombstone", [A, TOMBSTONE, B], "", ends([A, TOMBSTONE, B])),
    Situation("tombstone, where", [A, TOMBSTONE, B], f"{WHERE} --strict", ends([A, TOMBSTONE, B])),
    Situation("tombstone, where on key", [A, TOMBSTONE, B], """--where '$key == "x"'""", ends([TOMBSTONE])),
    Situation("tombstone, new time", [A, TOMBSTONE, B], "--timestamp-from .at", ends(retimed(A, TOMBSTONE, B))),
    Situation("tombstone, time in key", [TIMED_KEY], "--timestamp-from '$key'", ends([TIMED_KEY])),
    Situation("blank, where", [A, Record("x", ""), B], f"{WHERE} --strict", ends([A, B])),
    Situation("time format", [A, B], "--timestamp-from .day --timestamp-format '%d.%m.%Y %H:%M %z'",
              ends(retimed(A, B))),
    Situation("key schema", [event("2", "ana")], "--key-schema int.avsc --key-from .user",
              ends(rekeyed(A), says="stored as text"), only=READERS),

    Situation("variables", [A, B], "--arg field user --argjson users '[\"bob\"]' --where '.user | IN($users[])' "
              "--key-from '.[$field]'", ends(rekeyed(B), says="")),
    Situation("unset variable", [A], "--where '.user == env.NO_SUCH_USER'", ends([], says="NO_SUCH_USER")),
    Situation("mistyped filter", [A] * 1000, "--where '.usr == 1'", ends([], says="no record has .usr")),
    Situation("dry run", [A, TOMBSTONE, B], "--dry-run", ends([], partitions=0, printed=3, says="")),
    Situation("dry run, bad record", [A, NO_FIELDS, B], f"--dry-run --key-from .user {LETTERS}", ends([], printed=3)),
    Situation("dry run, keyless", [A, KEYLESS, B], "--dry-run", ends([], status=5, printed=1), target=COMPACT),
    Situation("dry run, too large", [A, LARGE, B], "--dry-run -z none", ends([], status=5, printed=1), target=SMALL),
    Situation("whole records", SPREAD, "-J --jq '{value: .}'", ends(SPREAD, says=""), "-p 4", "-p 4", f"({READERS}) "),
    Situation("whole records, new key", [*SPREAD, TOMBSTONE], "-J --jq '{key: .user, value: .}' " + LETTERS,
              ends(murmur2(rekeyed(*SPREAD)), [TOMBSTONE]), "-p 4", "-p 4", f"({READERS}) "),

    Situation("same partitions", SPREAD, "", ends(SPREAD), "-p 4", "-p 4"),
    Situation("more partitions", SPREAD, "", ends(murmur2(SPREAD)), "-p 3", "-p 4"),
    Situation("more partitions, crc32", SPREAD, "-X partitioner=crc32", ends(crc32(SPREAD)), "-p 3", "-p 4", "-b"),
    Situation("same partitions, crc32", SPREAD, "-X partitioner=crc32", ends(SPREAD), "-p 4", "-p 4", "-b"),
    Situation("new key", SPREAD, "--key-from .user", ends(murmur2(rekeyed(*SPREAD)), says=""), "-p 4", "-p 4"),
    Situation("new key, crc32", SPREAD, "--key-from .user -X partitioner=crc32", ends(crc32(rekeyed(*SPREAD))),
              "-p 4", "-p 4", "-b"),

    *(Situation(f"created for {name}", [A], options, ends(stored, partitions=4, configs=INHERITED, says=""),
                f"-p 4 {COMPACT} {SMALL}", only=only) for name, options, stored, only in [
        ("a copy", "", [A], READERS),
        ("new keys", "--key-from .user", murmur2(rekeyed(A)), READERS),
        ("a program", "--exec cat -J", [A], f"({READERS}) ")]),
]

# The page, a phrase from it, and the differences that it explains.
DOCUMENTED = [
    ("spool-produce.1", "spool checks regular files before it loads them",
     Difference(".*: (default|strict)", "produce", {"stored": []}),
     Difference("dry run, (keyless|too large)", "produce", {"printed": 0})),
    ("spool-json.7", "Any other run of consume or replay skips the record with a warning",
     Difference("where, .*: default", "replay", ends([A, B]))),
    ("spool-json.7", "In consume and replay, `--strict` overrides this for `--where`",
     Difference("where, .*: strict letters", READERS, ends([A], status=5))),
    ("spool-programs.7", "With a target topic, consume and replay forward a tombstone",
     Difference("tombstone, where", "produce", ends([A, B]))),
    ("spool-json.7", "Only produce without `--jq` can take its time from the key or a header",
     Difference("tombstone, time in key", "produce ", ends([TIMED_KEY._replace(timestamp=EVENT)]))),
    ("spool-schemas.7", "The results of `--jq` or another program are stored as they are",
     Difference("undecodable: (default|strict|strict skip)", JQ, {"stored": DECODED[:1]}),
     Difference("undecodable: (skip|.*letters)", JQ, {"stored": DECODED})),
    ("spool-programs.7", "In consume and replay, a record that `--where` cannot test, such as invalid JSON, is not",
     Difference("max failures, where", "produce", ends([A], status=1))),
    ("spool-produce.1", "Records keep their partitions",
     Difference("more partitions.*", "produce", {"stored": SPREAD}),
     Difference("new key.*", "produce ", {"stored": rekeyed(*SPREAD), "says": "partition"})),
    ("spool-replay.1", "with the source's partition count and configs",
     Difference("created for a copy", "replay ", {"configs": f"cleanup.policy=compact,{INHERITED}"})),
    ("spool-produce.1", "has the record's input text as its value, unless the record has reached `--jq`",
     Difference(".*letters", "produce ", {"letters_are_lines": True}),
     Difference("where, .*letters", r"produce\+jq", {"letters_are_lines": True})),
]


def differences():
    """Yields each with its source, in the order in which they apply."""
    for page, phrase, *entries in DOCUMENTED:
        yield from ((f"{page}: {phrase}", entry) for entry in entries)


def runs(situation, backend):
    return [f"{path} {backend}" for path in PATHS if re.search(situation.only, f"{path} {backend}")]


def expected(situation, run):
    """Returns the outcome, and the differences that changed it."""
    outcome, applied = {"floods": False, "letters_are_lines": False} | situation.outcome, []
    for source, entry in differences():
        if re.fullmatch(entry.situations, situation.name) and re.search(entry.runs, run):
            if outcome | entry.change != outcome:
                applied.append((source, entry))
            outcome |= entry.change
    return outcome, applied


def dumped(record):
    return json.dumps(record._asdict())


class Backend:
    def __init__(self, root, *where):
        self.root, self.where = root, where

    def run(self, line, check=True):
        done = subprocess.run([SPOOL, *shlex.split(line), *self.where], cwd=self.root, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=PATIENCE, check=False)
        assert not check or done.returncode == 0, done
        return done

    def play(self, situation):
        """Yields each run with its target topic and its finished process."""
        source = re.sub(r"\W+", "-", situation.name)
        targets = {run: f"out-{source}-{n}" for n, run in enumerate(runs(situation, self.where[0]))}
        Path(self.root, f"{source}.json").write_text("".join(f"{dumped(r)}\n" for r in situation.records))
        self.run(f"topics create {source} {situation.source}")
        self.run(f"produce {source} {source}.json -J")
        if targets and situation.target is not None:
            self.run(f"topics create {' '.join(targets.values())} {situation.target}")
        for run, target in targets.items():
            command, _, jq = run.split()[0].partition("+")
            line = f"{COMMANDS[command]} {situation.options} {'--jq .' if jq else ''}"
            yield run, target, self.run(line.replace("{source}", source).replace("{target}", target), check=False)

    def topics(self):
        """Returns the records and the partition descriptions of each target."""
        records, partitions = defaultdict(list), defaultdict(list)
        for row in map(json.loads, self.run("consume --include 'out-.*' -J").stdout.splitlines()):
            records[row["topic"]].append(Record(*(row[field] for field in Record._fields)))
        for row in json.loads(self.run("topics describe -J").stdout):
            partitions[row["topic"]].append(row)
        return records, partitions


def mismatches(want, done, stored, letters, partitions):
    """Ignores the order of stored records, which is not defined across source partitions."""
    want = want | {"stored": sorted(want["stored"], key=repr), "letters": list(want["letters"])}
    if want.pop("letters_are_lines"):
        want["letters"] = [(None, dumped(r)) for r in want["letters"]]
        letters = [(r.key, r.value) for r in letters]
    notice = want.get("says")
    got = ends(sorted(stored, key=repr), letters, done.returncode, partitions=len(partitions),
               configs=partitions and partitions[0]["configs"], floods=done.stderr.count("\n") >= 15,
               printed=done.stdout.count("\n"), says=notice if notice and notice in done.stderr else done.stderr)
    return [f"{field}: wanted {want[field]!r}, got {got[field]!r}" for field in want if want[field] != got[field]]


def check(root, *where):
    Path(root, "int.avsc").write_text('"int"')
    backend = Backend(root, *where)
    with ThreadPoolExecutor(4) as pool:  # the commands mostly wait for the disk
        played = sum(pool.map(lambda s: [(s, *run) for run in backend.play(s)], SITUATIONS), [])
    records, partitions = backend.topics()
    failures = []
    for situation, run, target, done in played:
        want, applied = expected(situation, run)
        wrong = mismatches(want, done, records[target], records[f"{target}.dlq"], partitions[target])
        if wrong:
            failures.append("\n  ".join([f"{situation.name} ({run}): {shlex.join(done.args[1:])}", *wrong,
                                         *(f"is this entry stale? {source}" for source, _ in applied),
                                         *done.stderr.splitlines()[:3]]))
    assert not failures, "\n".join([f"{len(failures)} of {len(played)} runs differ", *failures])


def test_the_manual_has_each_difference(_root):
    for page, phrase, *_ in DOCUMENTED:
        assert phrase in " ".join((MANUAL / f"{page}.md").read_text().split()), f"{page} lacks: {phrase}"


def test_each_difference_applies(_root):
    used = [entry for situation in SITUATIONS for run in runs(situation, "-d") + runs(situation, "-b")
            for entry in expected(situation, run)[1]]
    for entry in differences():
        assert entry in used, f"stale: {entry}"


def test_directory(root):
    check(root, "-d", "log")


def test_broker(root):
    check(root, "-b", Server(f"{root}/log", "-q", "-c", "log.retention.ms=-1").address)


if __name__ == "__main__":
    main(globals())
