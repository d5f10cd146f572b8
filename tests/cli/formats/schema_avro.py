#!/usr/bin/env python3
# ctest: long sample
"""Avro to JSON and back, against fastavro: every type, random schemas, bad input and limits.

$SPOOL names the program; $SPOOL_SEED selects other random schemas."""

import base64
import datetime as dt
import io
import itertools
import json
import math
import os
import random
import subprocess
import tempfile
import uuid
from decimal import Decimal
from pathlib import Path

import search_path  # noqa: F401
import venv_packages  # noqa: F401

# isort: split
import fastavro

SERIAL = itertools.count()
ID = "123e4567-e89b-12d3-a456-426614174000"


def record(name, **fields):
    """A field is a type, or a pair of a type and its default."""
    return {"type": "record", "name": name, "fields": [
        {"name": k, "type": v[0], "default": v[1]} if isinstance(v, tuple) else {"name": k, "type": v}
        for k, v in fields.items()]}


def fixed(size):
    return {"type": "fixed", "name": f"F{next(SERIAL)}", "size": size}


def logical(base, name, **more):
    return {**({"type": base} if isinstance(base, str) else base), "logicalType": name, **more}


def array(items):
    return {"type": "array", "items": items}


def mapping(values):
    return {"type": "map", "values": values}


def pack(schema, datum):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, schema, datum)
    return out.getvalue()


def spool(*argv, lines=()):
    done = subprocess.run([os.environ["SPOOL"], "-d", "log", *argv], capture_output=True, check=False,
                          input="".join(f"{line}\n" for line in lines).encode(), timeout=120)
    assert done.returncode in (0, 2, 5), done
    return done.stdout.decode().split("\n")[:-1], done.stderr.decode()


def convert(schema, lines, writing, reading):
    """The records that passed through a new topic, and the messages about the others."""
    Path("s.avsc").write_text(json.dumps(schema))
    topic = f"t{next(SERIAL)}"
    _, errors = spool("produce", topic, "--fsync", "never", *writing, lines=lines)
    out, more = spool("consume", topic, *reading)
    return out, errors + more


def decode(schema, values):
    return convert(schema, [f"x{v.hex()}" for v in values], ["-F", r"x%v{hex}\n"],
                   ["--value-schema", "s.avsc", "--skip-undecodable", "-v"])


def encode(schema, lines):
    out, errors = convert(schema, lines, ["--value-schema", "s.avsc"], ["-F", r"%v{hex}\n"])
    return [bytes.fromhex(line) for line in out], errors


def refusal(schema, text):
    Path("s.avsc").write_text(json.dumps(schema))
    return spool("produce", "refused", "--value-schema", "s.avsc", lines=[text])[1]


MONEY = logical("bytes", "decimal", precision=6, scale=2)
DATE = logical("int", "date")
TIME = logical("int", "time-millis")
MILLIS = logical("long", "timestamp-millis")
NANOS = logical("long", "timestamp-nanos")
LOCAL = logical("long", "local-timestamp-millis")
DURATION = logical(fixed(12), "duration")
ENUM = {"type": "enum", "name": "E", "symbols": ["A", "B"]}
LIST = record("x.List", next=["null", "List"])
EVENTS = [record("x.A", a="int"), record("x.B", b="int")]

# A schema, then for each value: fastavro's datum, the printed JSON, and other accepted spellings.
FORMS = [
    ("null", (None, "null")),
    ("int", (-2**31, "-2147483648"), (100, "100", "1e2", " 100.0 ")),
    ("long", (-2**63, str(-2**63)), (2**63 - 1, str(2**63 - 1), "9.223372036854775807e18")),
    ("float", (0.1, "0.1"), (1e-45, "1e-45"), (3.4028235e38, "3.4028235e+38"), (math.nan, '"NaN"', "NaN")),
    ("double", (-0.0, "-0.0", "-0"), (5e-324, "5e-324"), (1e30, "1e+30", str(10**30)),
     (-math.inf, '"-Infinity"', "-Infinity")),
    (MONEY, (Decimal("-12.34"), '"-12.34"', "-12.34", '"-1234e-2"', "-12.3400"),
     (Decimal(0), '"0.00"', "-0"), (Decimal("0.05"), '"0.05"'), (b"\x80", '"-1.28"'), (b"\0\x80", '"1.28"')),
    (logical(fixed(40), "decimal", precision=90), (Decimal(-7**99), f'"{-7**99}"', str(-7**99))),
    (logical("bytes", "big-decimal"), (b"\2\x0c\2", '"1.2"', "1.2"), (b"\2\x0c\5", '"12E+3"')),
    (DATE, (-1, '"1969-12-31"', "-1"), (2**31 - 1, '"+5881580-07-11"'), (-2**31, '"-5877641-06-23"')),
    (TIME, (dt.time(9, 5), '"09:05:00.000"', '"09:05"')),
    (MILLIS, (-1, '"1969-12-31T23:59:59.999Z"', "-1", '"1970-01-01 05:29:59.999000+05:30"'),
     (2**63 - 1, '"+292278994-08-17T07:12:55.807Z"'), (-2**63, '"-292275055-05-16T16:47:04.192Z"')),
    (NANOS, (-2**63, '"1677-09-21T00:12:43.145224192Z"')),
    (LOCAL, (1, '"1970-01-01T00:00:00.001"')),
    (logical("long", "local-timestamp-micros"), (1, '"1970-01-01T00:00:00.000001"')),
    (logical("long", "local-timestamp-nanos"), (1, '"1970-01-01T00:00:00.000000001"')),
    (DURATION, (bytes.fromhex("0d000000 07000000 61ea0000"), '"P13M7DT60.001S"', '"P1Y1M1WT1M0.001S"')),
    (logical("string", "uuid"), (uuid.UUID(ID), f'"{ID}"')),
    (logical(fixed(16), "uuid"), (uuid.UUID(ID).bytes, f'"{ID}"', f'"{ID.upper()}"')),
    (LIST, ({"next": {"next": None}}, '{"next":{"next":null}}', '{"next":{"x.List":{}}}')),
    (["null", "string", "long"], ("a", '"a"', '{"string":"a"}'), (1, "1"), (None, "null")),
    (["null", MONEY], (Decimal(1), '"1.00"', "1")),
    (["float", "double", "int"], (("int", 1), '{"int":1}', "1"), (("double", 0.1), '{"double":0.1}', "0.1")),
    (["string", "double"], ("NaN", '"NaN"'), (math.nan, '{"double":"NaN"}'), (1.5, "1.5")),
    (EVENTS, ({"b": 1}, '{"x.B":{"b":1}}', '{"B":{"b":1}}', '{"b":1}')),
    (["int", mapping("int")], ({"int": 1}, '{"int":1}', '{"map":{"int":1}}')),
    (["int", "long", mapping("int")], ({"int": 1}, '{"map":{"int":1}}'), (1, '{"int":1}')),
    (["int", "long", record("R", int="int")], ({"int": 1}, '{"R":{"int":1}}'), (1, '{"int":1}')),
    (record("R", a=(MONEY, "\0\xff"), b=(["int", "null"], 7), c=(record("S", d=(DATE, 1)), {})),
     ({"a": b"\0\xff"}, '{"a":"2.55","b":7,"c":{"d":"1970-01-02"}}', "{}", '{"b":7,"a":2.55}')),
]


def check_forms():
    for schema, *cases in FORMS:
        got = decode(schema, [pack(schema, case[0]) for case in cases])
        assert got == ([case[1] for case in cases], ""), (schema, got)
        got = encode(schema, [text for case in cases for text in case[1:]])
        assert got == ([pack(schema, case[0]) for case in cases for _ in case[1:]], ""), (schema, got)
    ignored = record("R", a=logical("long", "date"), b=logical("int", "new"), c={**MONEY, "scale": 7},
                     d=logical(fixed(1), "decimal", precision=3), e=logical(fixed(1), "duration"))
    assert decode(ignored, [b"\2\2\0\0\0"])[0] == ['{"a":1,"b":1,"c":"","d":"AA==","e":"AA=="}']
    assert decode(array("int"), [b"\3\4\2\4\2\6\0"])[0] == ["[1,2,3]"]
    deepest = [b"\2" * 499 + b"\0"]
    assert encode(LIST, decode(LIST, deepest)[0]) == (deepest, "")


def check_errors():
    nested = record("R", items=array(mapping(record("S", price="int"))))
    for schema, data, message in [
        (nested, b"\2\2\2k", "field 'items[0].k.price': the data is truncated"),
        ("int", b"\0\0", "trailing data"),
        ("int", pack("long", 2**31), "out of range"),
        ("long", b"\xff" * 9 + b"\2", "64 bits"),
        ("boolean", b"\2", "invalid boolean"),
        ("string", b"\1", "negative length"),
        ("string", b"\2\xff", "UTF-8"),
        ("bytes", pack("long", 2**62), "truncated"),
        (ENUM, pack("long", 2**32), "enum index"),
        (LIST, b"\1", "union index -1"),
        (LIST, b"\2" * 500 + b"\0", "500 levels"),
        (TIME, b"\1", "time of day"),
        (MONEY, pack("bytes", b"\1" * 100_000), "10000 digits"),
        (array("null"), pack("long", -2**63) + b"\0", "64 MiB"),
        (array(record("R", **{"a" * 9999: "null"})), pack("long", 10**7) + b"\0", "64 MiB"),
    ]:
        out, errors = decode(schema, [data])
        assert not out and message in errors, (message, errors)
    for schema, text, message in [
        (nested, '{"items":[{},{"k":{"price":"1"}}]}', "field 'items[1].k.price': expected an int"),
        (nested, '{"itmes":[]}', "did you mean 'items'"),
        (nested, '{"items":[],"items":[]}', "twice"),
        (nested, "{}", "field 'items': missing"),
        (nested, "[" * 5000, "JSON"),
        (LIST, '{"next":' * 501 + "null" + "}" * 501, "500 levels"),
        ("int", "01", "invalid JSON"),
        ("int", "1.5", "got 1.5"),
        ("int", str(2**31), "32 bits"),
        ("long", str(2**63), "64 bits"),
        ("float", "1e39", "a float"),
        (fixed(2), '"AA=="', "2 bytes in base64"),
        (ENUM, '"C"', "[A, B]"),
        (["string", ENUM], '"A"', "ambiguous"),
        (["null", MONEY], "0.001", "scale 2"),
        (MONEY, "10000", "precision 6"),
        (MONEY, "1e999999999", "precision 6"),
        (DATE, '"2100-02-29"', "a date"),
        (TIME, '"00:00:00.0001"', "a time"),
        (MILLIS, '"2024-01-01T00:00:00"', "with a zone"),
        (LOCAL, '"2024-01-01T00:00:00Z"', "without a zone"),
        (NANOS, '"2263-01-01T00:00:00Z"', "a timestamp"),
        (DURATION, '"PT9999H"', "a duration"),
        (logical("string", "uuid"), '"x"', "a UUID"),
        (record("R", a=("int", None)), "{}", "invalid default"),
        (record("R", a=("R", {})), "{}", "500 levels"),
        (record("R", a="Other"), "{}", "field 'a' of R: unknown type 'Other'"),
        (record("R", a=ENUM, b=ENUM), "{}", "defined twice"),
        (["int", "int"], "1", "occurs twice"),
        (fixed(-1), "1", '"size"'),
    ]:
        errors = refusal(schema, text)
        assert message in errors, (message, errors)


class Branch:
    """Equals a union value with or without its tag. FORMS checks when there is one."""

    def __init__(self, name, value):
        self.forms = (value, {name: value})

    def __eq__(self, other):
        return other in self.forms


class Generator(random.Random):
    """Types are pairs of a schema and a function that returns a datum and its expected JSON."""

    def integer(self, bits):
        return self.getrandbits(self.randrange(bits)) * self.choice((1, -1))

    def text(self):
        return self.choice(("", "int", "string", "map", "NaN", "A", 'a\0"\\\n', "\xe9\U0001f600" * 9))

    def moment(self):
        return dt.datetime.min + dt.timedelta(microseconds=self.randrange(315 * 10**15))

    def scalar(self):
        def b64(data):
            return base64.b64encode(data).decode()

        scale = self.randrange(38)
        schema, make, show = self.choice([
            ("null", lambda: None, lambda v: v),
            ("boolean", lambda: self.random() < 0.5, bool),
            ("int", lambda: self.integer(32), int),
            ("long", lambda: self.integer(64), int),
            ("float", lambda: self.integer(12) / 4, float),
            ("double", lambda: self.choice((math.inf, self.random() * 10.0**self.integer(9))),
             lambda v: "Infinity" if v == math.inf else v),
            ("string", self.text, str),
            ("bytes", lambda: self.randbytes(self.randrange(9)), b64),
            (fixed(scale + 1), lambda: self.randbytes(scale + 1), b64),
            ({**ENUM, "name": f"E{next(SERIAL)}"}, lambda: self.choice("AB"), str),
            (logical(self.choice(("bytes", fixed(16))), "decimal", precision=38, scale=scale),
             lambda: Decimal(f"{self.integer(120) | 1}e-{scale}"), "{:f}".format),
            (DATE, lambda: self.moment().date(), str),
            (logical("long", "time-micros"), lambda: self.moment().time(), "{:%T.%f}".format),
            (logical("long", "timestamp-micros"), lambda: self.moment().replace(tzinfo=dt.timezone.utc),
             lambda v: v.isoformat(timespec="microseconds").replace("+00:00", "Z")),
        ])
        return schema, lambda: (datum := make(), show(datum))

    def record(self, depth, names):
        fields = {name: self.any(depth - 1) for name in names}
        return (record(f"R{next(SERIAL)}", **{k: v[0] for k, v in fields.items()}),
                lambda: self.unzip({k: v[1]() for k, v in fields.items()}))

    @staticmethod
    def unzip(pairs):
        return [{k: v[i] for k, v in pairs.items()} for i in (0, 1)]

    def union(self, depth):
        branches = {}
        for _ in range(self.randint(1, 5)):
            schema, make = self.any(depth - 1, kinds=5)
            branches[schema if isinstance(schema, str) else schema.get("name", schema["type"])] = schema, make

        def value():
            name = self.choice(list(branches))
            datum, shown = branches[name][1]()
            return (name, datum), Branch(name, shown)

        return [schema for schema, _ in branches.values()], value

    def any(self, depth, kinds=8):
        kind = self.randrange(kinds) if depth > 0 else 0
        if kind < 2:
            return self.scalar()
        if kind == 2:
            return self.record(depth, self.sample(("a", "int", "string", "double"), self.randrange(4)))
        if kind > 4:
            return self.union(depth)
        schema, make = self.any(depth - 1)

        def entries():
            return self.unzip({self.text(): make() for _ in range(self.randrange(4))})

        if kind == 3:
            return mapping(schema), entries
        return array(schema), lambda: [list(side.values()) for side in entries()]

    def mutate(self, data):
        at = self.randrange(len(data) + 1)
        return data[:at] + self.randbytes(self.randrange(3)) + data[at + self.randrange(3):]


def check_random(rng):
    for _ in range(25):
        schema, make = rng.record(5, "abcdefgh")
        cases = [make() for _ in range(30)]
        values = [pack(schema, datum) for datum, _ in cases]
        lines, errors = decode(schema, values)
        assert [json.loads(line) for line in lines] == [shown for _, shown in cases], (schema, errors)
        assert encode(schema, lines) == (values, ""), schema
        damaged = [rng.mutate(value) for value in values * 4]
        lines, errors = decode(schema, damaged)
        assert all(json.loads(line) for line in lines)
        assert len(lines) + errors.count("offset") == len(damaged), errors


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as root:
        os.chdir(root)
        check_forms()
        check_errors()
        check_random(Generator(int(os.environ.get("SPOOL_SEED", "1"))))
