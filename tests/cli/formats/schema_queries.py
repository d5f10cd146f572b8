#!/usr/bin/env python3
# ctest: slow
"""Filters and paths on decoded records, against fastavro and Python's protobuf; and schema input forms."""

import datetime as dt
import io
import json
import math
import operator
import random
import subprocess
import sys
from decimal import Decimal

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from protobuf_schemas import HEX, PROTO3, TOPICS, compiled, decode, encode, refused, spool, write

import venv_packages  # noqa: F401

# isort: split
import fastavro
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import json_format
from schema_registry import Registry

OPERATORS = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
             ">=": operator.ge}
EPOCH = dt.datetime(1970, 1, 1, tzinfo=dt.UTC)
INDIA = dt.timezone(dt.timedelta(hours=5, minutes=30))
MONEY = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
FLOATS = [0.0, -1.5, 0.1, 250.0, math.inf, -math.inf, math.nan]
ORDER = PROTO3 + "".join(f'import "google/protobuf/{name}.proto";'
                         for name in "any duration timestamp wrappers".split()) + """
message Order {
  enum State { NEW = 0; DONE = 1; }
  int64 user_id = 1; uint64 big = 2; bool paid = 3; State state = 4; string note = 5; double rate = 6;
  G.Timestamp created_at = 7; G.Duration took = 8; G.Int64Value boxed = 9; repeated sint64 ids = 10;
  map<string, Order> by_name = 11; Order next = 12; optional int32 maybe = 13; G.Any any = 14;
}""".replace("G.", "google.protobuf.")


def store(root, records):
    topic = next(TOPICS)
    spool(root, "produce", topic, *HEX, given=[record.hex() for record in records])
    return topic


def stderr_of(root, *argv):
    done = subprocess.run([SPOOL, *argv, "-d", "log"], cwd=root, capture_output=True, text=True, timeout=100)
    equal(done.returncode, 0)
    return [line for line in done.stderr.splitlines() if not line.startswith("hint: ")]


def check_filters(root, schema, topic, rows, fields, rng):
    """`fields` maps a path to a function that reads it from a row, and one that spells a value as literals."""
    for path, (read, spell) in fields.items():
        values = [read(row) for row in rows]
        for symbol, holds in OPERATORS.items():
            pivot = rng.choice([v for v in values if not isinstance(v, float) or math.isfinite(v)])
            for literal in spell(pivot):
                swap = rng.random() < 0.3
                where = f"{literal} {symbol} {path}" if swap else f"{path} {symbol} {literal}"
                got = spool(root, "consume", topic, "--value-schema", schema, "--where", where, "-F", r"%o\n")
                expected = [str(i) for i, v in enumerate(values) if (holds(pivot, v) if swap else holds(v, pivot))]
                assert got == expected, (where, got, expected)


def number(value):
    return [str(value), f'"{value}"']


def plain(value):
    return [json.dumps(value)]


def instant(unit):
    return lambda at: [f'"{at.astimezone(INDIA).isoformat()}"',
                       str(Decimal((at - EPOCH) // dt.timedelta(microseconds=1)) / unit)]


def random_instant(rng):
    return EPOCH + dt.timedelta(seconds=rng.choice([-3 * 10**10, -1, 0, 1769860860, 10**11]),
                                milliseconds=rng.choice([0, 0, 1, 500]))


def avsc(root, **fields):
    schema = {"type": "record", "name": "Row", "fields": [{"name": n, "type": t} for n, t in fields.items()]}
    write(root, "row.avsc", json.dumps(schema))
    return schema


def packed(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, value)
    return out.getvalue()


def test_avro_filters_agree_with_fastavro(root):
    rng = random.Random(42)
    schema = avsc(root, amount=MONEY, tagged=["string", MONEY], rate=["null", "double"], code="string",
                  deep=["null", {"type": "map", "values": {"type": "array", "items": ["null", MONEY]}}],
                  at={"type": "long", "logicalType": "timestamp-millis"}, day={"type": "int", "logicalType": "date"},
                  time={"type": "long", "logicalType": "time-micros"})

    def money():
        return Decimal(rng.choice([0, 10**25, -10**25]) + rng.choice([0, 10, -10, 525, 10000, 99999])).scaleb(-2)

    records = [packed(schema, {
        "amount": money(), "tagged": money(), "rate": rng.choice(FLOATS), "code": str(rng.randrange(120)),
        "deep": {"k": [None, money()]}, "at": random_instant(rng), "day": random_instant(rng).date(),
        "time": dt.time(rng.randrange(24), rng.choice([0, 30]))}) for _ in range(60)]
    rows = [fastavro.schemaless_reader(io.BytesIO(record), schema) for record in records]
    get = operator.itemgetter
    check_filters(root, "row.avsc", store(root, records), rows, {
        ".amount": (get("amount"), number), ".tagged.bytes": (get("tagged"), number), ".rate": (get("rate"), plain),
        ".code": (get("code"), plain), ".deep.k[-1]": (lambda row: row["deep"]["k"][1], number),
        ".at": (get("at"), instant(1000)), ".day": (get("day"), lambda d: [f'"{d}"', (d - EPOCH.date()).days]),
        ".time": (get("time"), lambda t: [f'"{t:%H:%M}"', (t.hour * 60 + t.minute) * 60 * 10**6])}, rng)


def test_protobuf_filters_agree_with_python(root):
    rng = random.Random(42)
    order = compiled(root, "order.proto", ORDER)("Order")

    def make():
        row = order(user_id=rng.choice([0, 5, 250, -7, 2**53 + 1, 2**53]), big=rng.choice([0, 9, 10, 2**64 - 1]),
                    paid=rng.random() < 0.5, state=rng.randrange(2), note=rng.choice(["", "9", "10"]),
                    rate=rng.choice(FLOATS), ids=rng.choice([[], [9], [10], [9, -1]]), created_at=random_instant(rng),
                    took=dt.timedelta(milliseconds=rng.choice([0, -1500, 9000, 10001])),
                    boxed={"value": rng.choice([0, 9, 10])}, by_name={"a_b": {"user_id": rng.choice([0, 9, 10])}})
        row.any.Pack(order(user_id=rng.choice([0, 9, 10])))
        return row

    rows = [make() for _ in range(60)]
    records = [row.SerializeToString() for row in rows]
    get = operator.attrgetter
    check_filters(root, "order.proto", store(root, records), rows, {
        ".user_id": (get("user_id"), number), ".userId": (get("user_id"), plain), ".big": (get("big"), number),
        ".paid": (get("paid"), plain), ".state": (lambda row: order.State.Name(row.state), plain),
        ".note": (get("note"), plain), ".rate": (get("rate"), plain), ".ids": (lambda row: list(row.ids), plain),
        ".created_at": (lambda row: row.created_at.ToDatetime(dt.UTC), instant(10**6)),
        ".took": (lambda row: Decimal(row.took.ToMilliseconds()) / 1000, lambda s: [s, f'"{s}s"']),
        ".boxed": (get("boxed.value"), plain), ".by_name.a_b.user_id": (lambda r: r.by_name["a_b"].user_id, plain),
        ".any.user_id": (lambda row: order.FromString(row.any.value).user_id, plain)}, rng)
    for names in False, True:
        flags = ["--proto-names"] * names
        printed = decode(root, "order.proto", records, *flags)
        equal([json.loads(line) for line in printed], [
            json_format.MessageToDict(row, always_print_fields_with_no_presence=True,
                                      preserving_proto_field_name=names, descriptor_pool=order.DESCRIPTOR.file.pool)
            for row in rows])
        equal([order.FromString(r).SerializeToString(deterministic=True) for r in encode(root, "order.proto", printed)],
              [row.SerializeToString(deterministic=True) for row in rows])
        equal(decode(root, "order.proto", records, *flags, "-F", r"%v{.userId} %v{.user_id}\n"),
              [f"{row.user_id} {row.user_id}" for row in rows])


def test_paths(root):
    order = compiled(root, "order.proto", ORDER)("Order")
    both = ("--key-schema", "order.proto", "--value-schema", "order.proto")
    paths = "%k{.user_id} %v{.paid} %v{.state} [%v{.note}] %v{.ids} %v{.by_name} %v{.maybe} %v{.next} %v{.next.big}"
    paths += r" %v{.next.next.big} %v{.nothing} %v{.}\n"
    rest = '"big":"0","paid":false,"state":"NEW","note":"","rate":0,"ids":[],"byName":{}'
    inner = f'{{"userId":"1",{rest}}}'
    expected = [f'7 false NEW [] [] {{}} null {inner} 0 null null {{"userId":"0",{rest},"next":{inner}}}']
    equal(spool(root, "produce", "t", *both, "-k", '{"userId":7}', "--report=" + paths,
                given=['{"next":{"user_id":1}}']), expected)
    equal(spool(root, "consume", "t", *both, "-F", paths), expected)
    equal(spool(root, "replay", "t", *both, "--speed", "max", "--where", ".next.user_id < 2", "-F", paths), expected)
    noon = order(created_at=dt.datetime(2026, 1, 31, 12, tzinfo=dt.UTC), user_id=9, big=10).SerializeToString()
    for where in ['.createdAt > "2026-01-31"', '.createdAt == "2026-01-31 12:00"', '.createdAt < "2026-02"',
                  ".user_id < .big", '.user_id != "nine"', ".user_id == 9.0", ".user_id > null"]:
        equal(decode(root, "order.proto", [noon], "--where", where, "-F", r"%o\n"), ["0"])


def test_each_registry_record_has_its_own_types(root):
    order = compiled(root, "order.proto", ORDER)("Order")
    with Registry() as registry:
        serialize = ProtobufSerializer(order, SchemaRegistryClient({"url": registry.url}))
        typed = serialize(order(big=5), SerializationContext("t", "value"))
        untyped = b"\0" + registry.add("plain", "{}", "JSON").to_bytes(4, "big") + b'{"big":"5"}'
        equal(decode(root, "registry", [typed, untyped, typed], "--schema-registry", registry.url,
                     "--where", '.big < "10"', "-F", r"%o\n"), ["0", "2"])


def test_unknown_fields_are_reported_once(root):
    write(root, "m.proto", "message M { enum E { A = 0; } optional E e = 1; optional M next = 2; }")
    options = ("--value-schema", "m.proto")
    topic = store(root, [b"\x18\1", b"\x12\2\x18\1", b"\x08\5", b"\x08\6", b"\x08\0"])
    field, enum = stderr_of(root, "consume", topic, *options)
    assert "field 3, which M does not define" in field and "values of M.e" in enum, (field, enum)
    equal(stderr_of(root, "consume", topic, *options, "-q"), [field, enum])
    many = store(root, [bytes([0x80, n, 1]) for n in range(1, 100)])
    equal(len(stderr_of(root, "consume", many, *options)), 21)


def test_a_stage_stops_at_an_unknown_field_that_the_results_would_lose(root):
    write(root, "old.proto", PROTO3 + "package p; message M { int32 a = 1; M next = 3; } message O { int32 a = 1; }")
    write(root, "new.proto", PROTO3 + "package p; message M { int32 a = 1; int32 b = 2; }")

    def stage(topic, encoded_as, *options):
        target = next(TOPICS)
        done = subprocess.run([SPOOL, "consume", topic, "-d", "log", "-g", target, "--value-schema", "old.proto:M",
                               "--jq", "{a}", "--to", target, "--to-value-schema", encoded_as, *options],
                              cwd=root, capture_output=True, text=True, timeout=100)
        return done.returncode, len(spool(root, "consume", target, "-F", r"%o\n")), done.stderr

    for unknown in (b"\x10\1", b"\x1a\2\x10\1"):
        topic = store(root, [b"\x08\1", b"\x08\2" + unknown, b"\x08\3"])
        for same in ("old.proto:M", "old.proto:p.M", "new.proto"):
            status, stored, err = stage(topic, same)
            equal((status, stored), (5, 1))
            assert "p.M does not define field 2" in err and "hint: add the field" in err, err
        equal(stage(topic, "old.proto:O", "--strict")[:2], (0, 3))
        equal(stage(topic, "old.proto:M", "--dead-letter", "dlq")[:2], (0, 2))
        equal(len(stderr_of(root, "consume", topic, "--value-schema", "old.proto:M", "--strict")), 1)


def test_similar_field_names(root):
    write(root, "m.proto", PROTO3 + """message M { message N { int64 user_id = 1; optional int64 userid = 2;
          bool deleted = 3; bool __deleted = 4; map<string, int32> a_b = 5; map<string, int32> ab = 6; } }""")
    declared = '{"user_id":"1","userid":"2","deleted":false,"__deleted":true,"a_b":{"x":1},"ab":{"y":2}}'
    records = encode(root, "m.proto:N", [declared])
    equal(decode(root, "m.proto:N", records),
          ['{"userId":"1","userid":"2","deleted":false,"Deleted":true,"aB":{"x":1},"ab":{"y":2}}'])
    equal(decode(root, "m.proto:N", records, "--proto-names", "--where", ".__deleted and .userid == 2"), [declared])
    for other in ["user_id", "userId"]:
        write(root, "m.proto", PROTO3 + f"message M {{ int32 user_id = 1; int32 {other} = 2; }}")
        refused(root, "m.proto", "{}", "m.proto:2:", status=2)


def test_proto_options(root):
    write(root, "app/m.proto", PROTO3 + 'import "lib/id.proto"; message M { Id id = 1; }')
    write(root, "one/lib/id.proto", PROTO3 + "message Id { int32 n = 1; }")
    write(root, "two/lib/id.proto", PROTO3 + "message Id { int32 n = 2; }")
    line = '{"id":{"n":1}}'
    refused(root, "app/m.proto", line, "--proto-path adds a directory", status=2)
    refused(root, "app/m.proto", line, "'none' is not a directory", "--proto-path", "none", status=2)
    equal(encode(root, "app/m.proto", [line], "--proto-path=app", "--proto-path=two", "--proto-path=one"),
          [b"\n\2\x10\1"])
    equal(decode(root, "app/m.proto", [b"\n\2\x08\1"], "--proto-path", "one"), [line])
    avsc(root, n="int")
    for option in ["--proto-path=one", "--proto-names"]:
        for schema in [(), ("--value-schema", "row.avsc")]:
            assert option.split("=")[0] + " needs" in spool(root, "consume", "t", option, *schema, status=2)


def test_avro_json_encoding_keeps_its_meaning(root):
    rng = random.Random(42)
    item = {"type": "record", "name": "Item", "fields": [{"name": "n", "type": "int"}]}
    schema = avsc(root, note=["null", "string"], raw="bytes", amount=["null", MONEY],
                  pair={"type": "fixed", "name": "Pair", "size": 4}, items=["null", {"type": "map", "values": item}],
                  texts=["null", {"type": "map", "values": ["null", "string"]}])
    rows = [{"note": "x", "raw": rng.choice([b"ping", b"", rng.randbytes(4)]), "pair": rng.randbytes(4),
             "amount": rng.choice([None, Decimal("0.49"), Decimal(rng.randrange(-10**6, 10**6)) / 100]),
             "items": rng.choice([None, {}, {"k": {"n": 1}}, {"n": {"n": 1}}]),
             "texts": rng.choice([None, {}, {"k": "v"}, {"string": "v"}, {"null": None}])} for _ in range(200)]
    text = io.StringIO()
    fastavro.json_writer(text, schema, rows)
    records = [packed(schema, row) for row in rows]
    equal(encode(root, "row.avsc", text.getvalue().split("\n")), records)
    equal(encode(root, "row.avsc", decode(root, "row.avsc", records)), records)
    write(root, "in", text.getvalue())
    equal(stderr_of(root, "produce", "t", "in", "--value-schema", "row.avsc"), [])
    notice = "".join(stderr_of(root, "produce", "t", "in", "--value-schema", "row.avsc", "-v"))
    assert "Avro's JSON encoding" in notice, notice
    schema = avsc(root, note=["null", "string"], amount=MONEY)
    refused(root, "row.avsc", '{"note":{"string":"x"},"amount":"5.25"}', "ambiguous decimal")
    equal(encode(root, "row.avsc", ['{"note":{"string":"x"},"amount":5.25}']),
          [packed(schema, {"note": "x", "amount": Decimal("5.25")})])
    # One union without a tag makes it spool's form, in which bytes are base64.
    schema = avsc(root, a=["null", "bytes"], b=["null", "int"], c=["null", {"type": "map", "values": ["null", "int"]}])
    equal(encode(root, "row.avsc", ['{"a":{"bytes":"cGluZw=="},"b":1,"c":{"map":{"k":2}}}']),
          [packed(schema, {"a": b"ping", "b": 1, "c": {"k": 2}})])


def test_comments_in_avsc(root):
    write(root, "c.avsc", '/* "licence */ {"type":"enum", // "a\n"name":"E","symbols":["/*x*/","//"]}/**/ // end')
    equal(decode(root, "c.avsc", [b"\0", b"\2"]), ['"/*x*/"', '"//"'])
    write(root, "c.avsc", '"int" /* open')
    refused(root, "c.avsc", "1", "invalid JSON at byte 7", status=2)


if __name__ == "__main__":
    sys.exit(main(globals()))
