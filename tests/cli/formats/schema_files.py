#!/usr/bin/env python3
# ctest: slow
"""A schema file without a registry: one id for an Avro file, Protobuf's defaults, and string keys."""

import json
import os

import search_path  # noqa: F401
from harness import equal, main
from shell import Shell, each_backend
from side_files import versioned

ORDER = '{"price":100,"qty":2}\n'
PRICES = "-F '%v{.price}\\n'"


def write_versions(run):
    """The versions differ in the order of their fields, so each decodes the other's records."""
    for version, names in (1, ("price", "qty")), (2, ("qty", "price")):
        fields = [{"name": name, "type": "int"} for name in names]
        run.append(f"{version}.avsc", json.dumps({"type": "record", "name": "O", "fields": fields}))


def store(run, version, text=ORDER):
    run(f"produce t --value-schema {version}.avsc --schema-id {version}", text=text)


def test_a_second_id_stops_the_command(root):
    for run in each_backend(root):
        write_versions(run)
        store(run, 1)
        store(run, 2)
        for options in "", "--skip-undecodable", "-g g --dead-letter dlq --exec cat":
            equal((options, run(f"consume t --value-schema 1.avsc {PRICES} {options}", 5)), (options, ["100"]))
            assert "offset 1" in run.said and "schema id 2" in run.said, run.said
        equal(run("consume dlq"), [])
        run("replay t --speed max --value-schema 1.avsc --jq .price --to-topic out", 5)
        equal(run(f"consume t --value-schema 2.avsc {PRICES} -o 1"), ["100"])


def test_a_job_saves_the_id_with_the_checksum(root):
    for run in each_backend(root):
        write_versions(run)
        jobs = [f"consume t -g g {PRICES}", f"consume t --offsets-file offsets {PRICES}",
                "consume t -g stage --jq .price --to staged", "replay t --jq .price --to-topic copied --resume state"]
        store(run, 1)
        equal([run(f"{job} --value-schema 1.avsc") for job in jobs], [["100"], ["100"], [], []])
        store(run, 2)
        # The second refusal shows that a failed run keeps the id.
        for job in jobs * 2:
            equal((job, run(f"{job} --value-schema 1.avsc", 5)), (job, []))
            assert "schema id 2" in run.said, run.said
        equal([run(f"{job} --value-schema 2.avsc") for job in jobs], [["100"], ["100"], [], []])
        equal(run("consume staged copied"), ["100"] * 4)
        run("reset-offsets -g g -t t --to-earliest --execute")
        equal(run(f"{jobs[0]} --value-schema 2.avsc", 5), [])


def test_the_saved_form_of_an_id(root):
    run = Shell(root)
    run.append("n.avsc", '"int"')
    run("produce t --value-schema n.avsc --schema-id 8 --value 1")
    run.append("offsets", "# t spool.avro=key:00000000:3,value:86ee6665:7\nt 0 0\n")
    run("consume t --offsets-file offsets --value-schema n.avsc", 5)
    assert "schema id 7" in run.said, run.said
    run.append("state", versioned("replay", 3, "source t - 0 5723795266050457600 0 -", "count 0",
                                  "note options advised avro:value:86ee6665:7", "next-producer 5723795266050457601"))
    run("replay t --value-schema n.avsc --jq . --to-topic copy --resume state", 5)
    assert "schema id 7" in run.said, run.said


def test_threads_stop_at_a_second_id(root):
    run, count = Shell(root), 150_000
    os.environ["SPOOL_TEST_CORES"] = "4"
    write_versions(run)
    store(run, 1, ORDER * count)
    store(run, 2)
    store(run, 1)
    got = run(f"consume t --value-schema 1.avsc {PRICES}", 5)
    equal((len(got), set(got)), (count, {"100"}))
    del os.environ["SPOOL_TEST_CORES"]


def test_protobuf_has_its_defaults(root):
    run = Shell(root)
    fields = """int32 a = 1; repeated int32 list = 2; optional int32 unset = 3; E e = 4; M inner = 5;
                map<string, int32> map = 6; string s = 7; oneof either { bool b = 8; } int64 z = 9;"""
    run.append("m.proto", f'syntax = "proto3"; enum E {{ OPEN = 0; }} message M {{ {fields} }}')
    empty = {"a": 0, "list": [], "e": "OPEN", "map": {}, "s": "", "z": "0"}
    # A map with entries takes the slow decoder.
    given = [{}, {"list": [0, 1], "s": "x"}, {"b": False}, {"map": {"k": 0}}, {"inner": empty, "z": "5"}]
    run("produce t --value-schema m.proto", text="\n".join(map(json.dumps, given)))
    equal([json.loads(line) for line in run("consume t --value-schema m.proto")], [empty | row for row in given])


def test_a_string_key_has_no_quotes(root):
    run = Shell(root)
    run.append("key.avsc", '"string"')
    keys = ["ana", 'say "\u00e9"', "bob"]
    for n, key in enumerate(keys):
        run(f"produce t --key-schema key.avsc -k '{key}' --value {n}")
    read = "consume t --key-schema key.avsc"
    for options, want in [("--key ana", ["0"]), ("--key '???'", ["0", "2"]), ("--key '[!a]*'", ["1", "2"]),
                          ("""--key '"ana"'""", ["0"]), ("""--key '"b*'""", ["2"]), ("""--key 'say "\u00e9"'""", ["1"]),
                          ("""--where '$key == "bob"'""", ["2"]), ("--jq '$key'", keys),
                          ("--last-per-key --key ana", ["0"])]:
        equal((options, run(f"{read} {options}")), (options, want))
    run(f"{read} -g g -J --jq '{{key: $key, value: .}}' --to copy")
    equal((run.said, run("consume copy -F '%k{hex}\\n'")), ("", run("consume t -F '%k{hex}\\n'")))


main(globals())
