#!/usr/bin/env python3
# ctest: slow
"""A surprising result gets one notice, and a similar command without the surprise gets none."""

import itertools
from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, values

NUMBERS = itertools.count()
CONSUME, REPLAY = "consume in -g OUT --to OUT", "replay in --speed max --to-topic OUT"
USERS = "".join(f'k{n}:{{"user":"u{n % 2}"}}\n' for n in range(20))


def store(line, create=None):
    """Runs spool with a new topic in place of OUT. `create` has the options to create that topic first."""
    topic = f"out{next(NUMBERS)}"
    if create is not None:
        run(f"spool topics create {topic} {create}")
    return run(f"spool {line.replace('OUT', topic)}"), topic


def notices(count, text, line, create=None):
    """Checks how many messages have the text, in themselves or their hints. Returns the target topic."""
    done, topic = store(line, create)
    found = sum(text in message for message in done.err.split("\nspool: "))
    assert found == count, f"expected {count} with {text!r}: {done}"
    return topic


def partitioner_ignores_keys():
    with broker() as address:
        at = f"-b {address}"
        run(f"spool produce in -K: --partitions 2 {at}", USERS)

        def places(count, options, partitions=3):
            topic = notices(count, "ignores keys", f"{REPLAY} {at} {options}", f"-p {partitions} {at}")
            return sorted(values(topic, rf"-F '%k %p\n' {at}"))

        hashed = places(0, "")
        places(0, "-X partitioner=crc32")
        places(0, "-X partitioner=random", partitions=2)  # records keep their partitions
        for options in ("random", "rr", "sticky", "random --resume job"):
            assert places(1, f"-X partitioner={options}") == hashed, options


def new_keys_keep_the_partitions_of_a_dump():
    run("spool produce in -K: --partitions 4 && spool consume in -J >dump", USERS)
    Path("unplaced").write_text('{"key":"k","value":{"user":"u"}}\n')
    for options in ("dump", "dump --key-from .user --jq .", "dump --key-from .user -p 1", "unplaced --key-from .user"):
        notices(0, "partition", f"produce OUT -J {options}", "-p 4")
    for options in ("", "--resume job"):
        topic = notices(1, "partition", f"produce OUT dump -J --key-from .user {options}", "-p 4")
        assert sorted(values(topic, r"-F '%p %v\n'")) == sorted(values("in", r"-F '%p %v\n'"))


def new_key_loses_its_schema():
    Path("key.avsc").write_text('"int"')
    run("spool produce in -K: --key-schema key.avsc --partitions 2", USERS.replace("k", ""))
    for command in (CONSUME, REPLAY):
        notices(0, "stored as text", f"{command} --key-from .user")
        notices(0, "stored as text", f"{command} --key-schema key.avsc --jq .")
        for program in ("", "--jq .", "--exec cat", "--exec cat -J"):
            topic = notices(1, "stored as text", f"{command} --key-schema key.avsc --key-from .user {program}")
            assert set(values(topic, r"-F '%k\n'")) == {"u0", "u1"}


def limit_counts_dropped_inputs():
    run("seq 20 | spool produce in")
    even = "--jq 'select(. % 2 == 0)'"
    for line in (f"{CONSUME} {even}", f"{REPLAY} {even}", f"consume in -c 4 {even}",
                 f"replay in --speed max --last 4 {even}"):
        notices(0, "--where", line)
    for line, stored in ((f"{CONSUME} -c 4", ["2", "4"]), (f"{REPLAY} -c 4", ["2", "4"]),
                         (f"{REPLAY} --last 4", ["18", "20"])):
        for options in ("--jq '. + 1'", "--jq 'select(. > 0)'", "--where '. % 2 == 0' --jq ."):
            assert len(values(notices(0, "--where", f"{line} {options}"))) == 4
        assert values(notices(1, "--where", f"{line} {even}")) == stored


def tombstones_pass_a_selection():
    run("spool produce in -K: -Z -H h=a", "a:1\n")
    run("spool produce in -K: -Z -H h=b", "b:2\n")
    for command in (CONSUME, REPLAY):
        notices(0, "--where", f"""{command} --jq 'select($key == "a")'""")
    run("spool produce in -K: -Z -H h=b", "b:\nc:\n")
    for command in (CONSUME, REPLAY):
        for program in (".", "$key", "{key: $key, value: .}"):
            notices(0, "--where", f"{command} --jq '{program}'")
        for count, test in ((0, ". == 1"), (0, '$value == "1"'), (0, '$key == "a" and . == 1'),
                            (1, '$key == "a"'), (1, '$headers.h == "a"')):
            topic = notices(count, "--where", f"{command} --jq 'select({test})'")
            assert values(topic, "-K:") == ["a:1", "b:", "c:"]


def many_dead_letters_print_few_lines():
    # The last two get fewer records, because each letter costs a commit or a process.
    for letters, options, target in ((1000, "--where .n", ""), (1000, "--key-from .n", ""), (1000, "--jq .", ""),
                                     (50, "", "-c cleanup.policy=compact"), (50, "--run grep -v oops", "")):
        Path("rows").write_text('{"value":"oops"}\n' * letters + '{"key":"k","value":{"n":1}}\n')
        run("spool topics delete in --if-exists -y && spool produce in rows -J")
        for command in ("produce OUT rows -J", CONSUME, REPLAY):
            done, topic = store(f"{command} --dead-letter OUT.dlq {options}", target)
            assert (len(values(topic)), len(values(f"{topic}.dlq"))) == (1, letters), done
            assert 0 < len(done.err.splitlines()) < 15, repr(done)[:2000]


if __name__ == "__main__":
    main(partitioner_ignores_keys, new_keys_keep_the_partitions_of_a_dump,
         new_key_loses_its_schema, limit_counts_dropped_inputs, tombstones_pass_a_selection,
         many_dead_letters_print_few_lines)
