#!/usr/bin/env python3
# ctest: sample slow
"""Protobuf records against Python's protobuf and Confluent's serializers."""

import itertools
import json
import os
import math
import random
import shutil
import struct
import sys

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from protobuf_schemas import GOOGLE_TYPES, PROTO3, compiled, decode, encode, refused, write

import venv_packages  # noqa: F401
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, json_format
from schema_registry import Registry

KEYS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string".split()
SCALARS = [*KEYS, "float", "double", "bytes"]
KNOWN = PROTO3 + "".join(f'import "google/protobuf/{name}.proto";'
                         for name in "any duration empty field_mask struct timestamp wrappers".split()) + """
message M {
  int32 id = 1; string user_name = 2; repeated M kids = 3; map<int32, bytes> blobs = 4;
  oneof pick { float f = 5; uint64 u = 6; M next = 7; } enum E { A = 0; B = 1; } E e = 8;
  G.Any any = 9; G.Duration took = 10; G.Timestamp at = 11; G.FieldMask mask = 12; G.Struct doc = 13;
  G.Value v = 14; G.ListValue list = 15; G.Empty none = 16; optional G.NullValue nil = 17;
  G.Int64Value w1 = 18; G.UInt64Value w2 = 19; G.Int32Value w3 = 20; G.UInt32Value w4 = 21;
  G.BoolValue w5 = 22; G.StringValue w6 = 23; G.BytesValue w7 = 24; G.FloatValue w8 = 25;
  G.DoubleValue w9 = 26; bool flag = 27 [json_name = "@flag"];
}""".replace("G.", "google.protobuf.")


def as_json(message):
    return json_format.MessageToDict(message, always_print_fields_with_no_presence=True,
                                     descriptor_pool=message.DESCRIPTOR.file.pool)


def parsed(kind, value):
    return json_format.ParseDict(value, kind(), descriptor_pool=kind.DESCRIPTOR.file.pool)


def round_trip(root, schema, kind, values):
    messages = [parsed(kind, value) for value in values]
    printed = decode(root, schema, [message.SerializeToString() for message in messages])
    stored = encode(root, schema, printed + [json.dumps(value) for value in values])
    for line, message in zip(printed, messages, strict=True):
        equal(json.loads(line), as_json(message))
    for record, message in zip(stored, messages * 2, strict=True):
        equal(kind.FromString(record).SerializeToString(deterministic=True),
              message.SerializeToString(deterministic=True))
        equal(len(record), message.ByteSize())  # map entries may be in another order


def random_item(rng, field, depth):
    if field.message_type:
        return random_value(rng, field.message_type, depth + 1)
    if field.enum_type:
        return rng.choice(field.enum_type.values).name
    name = descriptor_pb2.FieldDescriptorProto.Type.Name(field.type)[5:].lower()
    if name[-1].isdigit():
        span = 1 << int(name[-2:])
        low = 0 if name[0] in "uf" else -span // 2
        return rng.choice([0, 1, low, low + span - 1, low + rng.randrange(span)])
    reals = [0.0, -0.0, 0.1, "NaN", "Infinity", "-Infinity", rng.randrange(10**5) / 100]
    double = struct.unpack("d", rng.randbytes(8))[0]
    return rng.choice({"bool": [True, False], "string": ["", "a", '"\\\n\0<', "\xe9\U0001f600" * 30],
                       "bytes": ["", "AA==", "+/8=", "-_8"], "float": [*reals, 3e38],
                       "double": [*reals, 5e-324, double if math.isfinite(double) else 1]}[name])


def random_value(rng, descriptor, depth=0):
    members = {}
    for field in descriptor.fields:
        if rng.random() > 0.7 / 4**depth:
            continue
        count = range(rng.randrange(4))
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, item = field.message_type.fields
            value = {str(random_item(rng, key, depth)).lower(): random_item(rng, item, depth) for _ in count}
        elif field.is_repeated:
            value = [random_item(rng, field, depth) for _ in count]
        else:
            value = random_item(rng, field, depth)
        members[field.containing_oneof or field] = rng.choice([field.name, field.json_name]), value
    return dict(members.values())


def random_schema(rng, syntax):
    """M0 has every type in every position; M1 and M2 have a sample."""
    shapes = ["optional {0} {1};", "repeated {0} {1};", "repeated {0} {1} [packed = {3}];",
              "map<{2}, {0}> {1};", "oneof o{4} {{ {0} {1}; bool b{4} = {4}; }}"] + ["{0} {1};"] * (syntax == 3)
    fields = list(itertools.product(shapes, [*SCALARS, "E", "M0", "M1", "M2"]))
    text = f'syntax = "proto{syntax}"; package r; enum E {{ Z = 0; N = -1; P = 70000; }}'
    for index, size in enumerate([len(fields), 9, 4]):
        text += f"message M{index} {{\n"
        for (shape, kind), n in zip(rng.sample(fields, size), rng.sample(range(1, 300), size), strict=True):
            packed = syntax == 2 and kind not in ("string", "bytes") and kind[0] != "M"
            text += shape.format(kind, f"my_f{n} = {n}", rng.choice(KEYS), json.dumps(packed), 2**29 - n)
        text += "}"
    return text


def test_random_schemas_and_mutated_records(root):
    for seed in range(6):
        rng = random.Random(seed)
        kind = compiled(root, "r.proto", random_schema(rng, 2 + seed % 2))("r.M0")
        round_trip(root, "r.proto:M0", kind, [random_value(rng, kind.DESCRIPTOR) for _ in range(12)])
        whole = [parsed(kind, random_value(rng, kind.DESCRIPTOR, 2)).SerializeToString(deterministic=True)
                 for _ in range(100)]
        records = [a + b + a for a, b in itertools.pairwise(whole)]  # concatenation merges
        for record in whole:
            at = rng.randrange(len(record) + 1)
            records += [record[:at], record[:at] + rng.randbytes(1) + record[at + 1:]]
        lines = decode(root, "r.proto:M0", records, "--skip-undecodable", "-F", r"%o %v\n")
        printed = {int(line.split()[0]): json.loads(line.split(" ", 1)[1]) for line in lines}
        assert set(range(99)) < set(printed) < set(range(len(records)))
        for offset, value in printed.items():
            message = kind.FromString(records[offset])  # raises if spool accepted malformed data
            if offset < 99:
                equal(value, as_json(message))


def test_well_known_types(root):
    kind = compiled(root, "m.proto", KNOWN)("M")
    url = "type.googleapis.com/"
    duration = {"@type": url + "google.protobuf.Duration", "value": "1s"}
    samples = {
        "at": ["0001-01-01T00:00:00Z", "9999-12-31T23:59:59.999999Z", "1969-12-31T23:59:59.5Z",
               "2024-02-29T00:10:00.000000001+05:30", "1970-01-01T00:00:00-08:00", None],
        "took": ["0s", "-0.5s", "315576000000s", "-3.000001s"], "mask": ["", "userName,a.bC"],
        "any": [{}, duration, {"@type": url + "google.protobuf.Any", "value": duration},
                {"id": 1, "@type": url + "M"}, {"@type": url + "google.protobuf.Empty"}],
        "v": [None, 0, "", False, [], {}], "doc": [{}, {"a": [1.5, None, {"": "x"}], "b": None}],
        "list": [[], [[None]]], "none": [{}], "nil": [None], "w1": [0, "-5"], "w2": [2**64 - 1], "w3": [-1],
        "w4": [0], "w5": [False], "w6": [""], "w7": ["AA=="], "w8": [0.1], "w9": ["NaN"], "@flag": [True],
        "e": [1, 7, "A"], "id": ["12", 1e3, None], "kids": [None, [{}]],
    }
    round_trip(root, "m.proto:M", kind, [{name: value} for name in samples for value in samples[name]])
    largest = ['{"f":3.4028235e+38}']
    moved = SPOOL if os.environ.get("SPOOL_ARCHIVE") else shutil.copy(SPOOL, root)  # that one needs its ../lib
    equal(decode(root, "m.proto:M", encode(root, "m.proto:M", largest), "--jq", "{f}", program=moved), largest)
    equal(encode(root, "m.proto:M", ['{"e":"B","userName":"a","id":1}']), [b"\x08\x01\x12\x01a\x40\x01"])


def test_proto2(root):
    kind = compiled(root, "p.proto", """syntax = "proto2"; package p; enum E { A = 1; }
        message M { required int32 id = 1; optional string s = 2 [default = "x"]; optional E e = 3;
                    repeated group Part = 4 { optional int32 n = 5; } extensions 100 to 200; }
        extend M { optional string note = 100; repeated sint32 marks = 101; }""")("p.M")
    round_trip(root, "p.proto:M", kind, [{"id": 0}, {"id": 1, "s": "x", "part": [{"n": 1}, {}]},
                                         {"id": 2, "[p.note]": "", "[p.marks]": [-1, 2]}])
    refused(root, "p.proto:M", "{}", "missing required field id")
    refused(root, "p.proto:M", '{"id":1,"e":2}', "field 'e': expected a value of enum p.E")
    assert "missing required field id" in decode(root, "p.proto:M", [b"\x18\x01"], status=5)


def test_bad_records(root):
    kind = compiled(root, "m.proto", KNOWN)("M")
    for name, values in {"id": [2**31, 1.5, "", " 1", True, [1]], "u": [-1, 2**64, 1e19], "f": [1e39, "inf"],
                         "userName": [1], "e": ["C"], "@flag": ["true"], "typo": [None], "mask": ["a_b"],
                         "at": ["2023-02-29T00:00:00Z", "2023-01-01T00:00:00"], "took": ["1", "1.s"],
                         "any": [{"id": 1}, {"@type": "x/Other"}], "kids": [{}]}.items():
        for value in values:
            refused(root, "m.proto:M", json.dumps({"kids": [{}, {name: value}]}), f"field 'kids[1].{name}': ")
    deepest = '{"next":' * 99 + "{}" + "}" * 99
    for line, cause in [("{id:1}", "invalid JSON"), ('{"f":1,"u":1}', "oneof pick"), ("[]", "expected an object"),
                        ('{"userName":"a","user_name":"b"}', "duplicate"), ('{"kids":[null]}', "kids[0]"),
                        ('{"blobs":{"x":""}}', "blobs.x"), ('{"blobs":{"1":"!"}}', "base64"),
                        ('{"next":' + deepest + "}", "limit of 100")]:
        refused(root, "m.proto:M", line, cause)
    deep = encode(root, "m.proto:M", [deepest])
    equal([json.loads(line) for line in decode(root, "m.proto:M", [*deep, b"\xf8\x07\x01"])],
          [as_json(kind.FromString(deep[0])), as_json(kind())])
    for record, cause in [(b"\x12\x05ab", "'userName': truncated"), (b"\x3a\x03\x12\x01\xff", "'next.userName'"),
                          (b"\x0a\x00", "'id': wire type 2"), (b"\x08\x01\0", "invalid field tag"),
                          (b"\0\0\0\0\1\7", "registry"), (b"\xfb\x07" * 50000, "malformed"),
                          (b"\x1a\0" * 400000, "limit of 256 MiB"),
                          (kind(at={"seconds": 2**62}).SerializeToString(), "'at': Timestamp out of range"),
                          (kind(next=kind.FromString(deep[0])).SerializeToString(), "limit of 100")]:
        errors = decode(root, "m.proto:M", [record], status=5)
        assert cause in errors, (cause, errors)


def test_bad_schemas(root):
    for n in range(40):
        write(root, f"i{n}.proto", f'import "i{n + 1}.proto";')
    for text, cause in [
        (PROTO3 + "message M { int32 a = ; }", "s.proto:2:23: "), (PROTO3 + "message M { X a = 1; }", "s.proto:2:13: "),
        ('\nimport "gone.proto";', "s.proto:2:1: cannot import 'gone.proto'"), ('import "s.proto";', "cycle"),
        ('import "../s.proto";', "must be relative"), ('import "i0.proto";', "32 nested imports"),
        ("message M {" * 50000, "limit of 31"), ('edition = "2023";', "editions"), ("", "no messages"),
        ("package " + "a." * 50000 + "a;", "s.proto:1:"), ("message A {} message B {}", "it has A, B"),
        ("message A { message M {} } message B { message M {} }", "ambiguous: A.M, B.M"),
        ("".join(f"message M{n} {{}}" for n in range(10001)), "10000 message types"),
    ]:
        write(root, "s.proto", text)
        refused(root, "s.proto:M", "{}", cause, status=2)


def test_builtin_imports(root):
    imports = "".join(f'import public "google/type/{path.name}";' for path in sorted(GOOGLE_TYPES.glob("*.proto")))
    file = compiled(root, "g.proto", PROTO3 + imports + "message M {}")("M").DESCRIPTOR.file
    names = [name for each in file.dependencies for name in [*each.message_types_by_name, *each.enum_types_by_name]]
    fields = "".join(f"google.type.{name} f{n} = {n};" for n, name in enumerate(names, 1)
                     if name not in ("Color", "DateTime", "Interval"))  # random_value lacks well-known types
    kind = compiled(root, "g.proto", f"{PROTO3}{imports} message M {{ {fields} }}")("M")
    rng = random.Random(1)
    round_trip(root, "g.proto:M", kind, [random_value(rng, kind.DESCRIPTOR, -1) for _ in range(20)])
    write(root, "c.proto", PROTO3 + """import "confluent/meta.proto"; import "confluent/type/decimal.proto";
        message M { confluent.type.Decimal d = 1 [debug_redact = true,
                    (confluent.field_meta) = { params: [{ key: "scale", value: "2" }] }]; }""")
    equal(encode(root, "c.proto:M", ['{"d":{"value":"AQ==","scale":2}}']), [b"\x0a\x05\x0a\x01\x01\x18\x02"])


def test_registry(root):
    write(root, "base/id.proto", PROTO3 + "package base; message Id { int64 n = 1; }")
    write(root, "base/user.proto", PROTO3 + 'package base; import "base/id.proto"; message User { Id id = 1; }')
    text = PROTO3 + """package shop; import "base/user.proto"; import "base/id.proto"; import "google/type/money.proto";
        message Order { base.User user = 1; base.Id id = 2; google.type.Money price = 3; /* more */ }
        message Box { map<string, int32> tags = 1; message A { int32 a = 1; } message B { string b = 1; } }"""
    old = compiled(root, "shop/order.proto", text)
    new = compiled(root, "shop/order.proto", text.replace("/* more */", "string note = 4;"))
    order = {"user": {"id": {"n": "1"}}, "price": {"currencyCode": "", "units": "3", "nanos": 0}}
    latest = {**order, "note": "x"}
    samples = [(old("shop.Order"), order), (old("shop.Box"), {"tags": {"a": 1}}), (old("shop.Box.A"), {"a": 1}),
               (old("shop.Box.B"), {"b": "b"}), (old("shop.Order"), {}), (new("shop.Order"), latest)]
    context = SerializationContext("orders", "value")
    with Registry() as registry:
        client = SchemaRegistryClient({"url": registry.url})
        url = ("--schema-registry", registry.url)
        records = [ProtobufSerializer(kind, client)(parsed(kind, value), context) for kind, value in samples]
        equal([json.loads(line) for line in decode(root, "registry", records, *url)], [v for _, v in samples])
        stored = encode(root, "registry", [json.dumps(latest)], *url, topic="orders")
        equal(stored, records[-1:])
        equal(as_json(ProtobufDeserializer(new("shop.Order"), {}, client)(stored[0], context)), latest)
        assert "indexes [5]" in decode(root, "registry", [records[0][:5] + b"\x02\x0a"], *url, status=5)

        # In source text, the map of Box takes no index.
        stored = encode(root, "shop/order.proto:B", ['{"b":"b"}'], *url, "--register")
        equal(stored[0][5:8], b"\x04\x02\x02")
        equal(ProtobufDeserializer(new("shop.Box.B"))(stored[0], context).b, "b")
        equal(decode(root, "registry", stored, *url), ['{"b":"b"}'])

        # The imports exist as local files, which a registered schema must not read.
        header = struct.pack(">bib", 0, registry.add("loose", text, "PROTOBUF"), 0)
        assert "not among the schema's references" in decode(root, "registry", [header], *url, status=5)
    equal(encode(root + "/shop", "order.proto:Order", ['{"id":{"n":1}}']), [b"\x12\x02\x08\x01"])


if __name__ == "__main__":
    sys.exit(main(globals()))
