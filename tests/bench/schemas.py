#!/usr/bin/env python3
"""Speed and memory of printing 500,000 Avro records as JSON, compared with fastavro and json.dumps.

    schemas.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs a C compiler and the packages of tests/setup.sh.
"""

import io
import json
import random
import sys
import time
from datetime import datetime
from decimal import Decimal
from pathlib import Path

import run

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import venv_packages  # noqa: E402, F401

# isort: split
import fastavro  # noqa: E402

PLAIN = {
    "id": "long", "user": "string", "score": "double", "paid": "boolean", "note": ["null", "string"],
    "country": {"type": "enum", "name": "Country", "symbols": ["DE", "US"]},
    "items": {"type": "array", "items": "int"}, "at": "long",
}
LOGICAL = {
    **PLAIN,
    "at": {"type": "long", "logicalType": "timestamp-millis"},
    "amount": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": 2},
}


class Schemas(run.Bench):
    def orders(self, schema):
        rng = random.Random(1)
        for n in range(self.lines_count // 4):
            r = rng.getrandbits(48)
            out = io.BytesIO()
            fastavro.schemaless_writer(out, schema, {
                "id": n, "user": f"u{r % 99991}", "score": rng.random(), "paid": r % 3 == 0,
                "note": f"/products/{r % 9973}/view" if r % 5 else None,
                "country": rng.choice(("DE", "US")), "items": [r % 499] * (r % 7),
                "at": 1_700_000_000_000 + n, "amount": Decimal(r % 99999).scaleb(-2)})
            yield out.getvalue()

    def avro(self, name):
        fields = LOGICAL if name == "avro-logical" else PLAIN
        schema = {"type": "record", "name": "Order",
                  "fields": [{"name": k, "type": v} for k, v in fields.items()]}
        avsc, source, out, expected = map(self.path, ("order.avsc", "hex", "out", "expected"))
        Path(avsc).write_text(json.dumps(schema))
        schema = fastavro.parse_schema(schema)
        values = list(self.orders(schema))
        Path(source).write_text("".join(f"{v.hex()}\n" for v in values))
        spool = [self.spool, "-d", self.path("avro")]
        self.seconds([*spool, "produce", name, "-F", r"%v{hex}\n"], stdin=source)
        consume = [*spool, "consume", name, "--value-schema", avsc]
        default = str if fields is LOGICAL else None

        def reference():
            with open(expected, "w", encoding="ascii") as f:
                start = time.perf_counter()
                for value in values:
                    datum = fastavro.schemaless_reader(io.BytesIO(value), schema)
                    f.write(json.dumps(datum, default=default) + "\n")
                return time.perf_counter() - start

        def parsed(line):
            order = json.loads(line)
            return {**order, "at": datetime.fromisoformat(order["at"])} if default else order

        mine, other = self.turns(3, lambda: self.seconds(consume, stdout=out), reference)
        with open(out, "rb") as a, open(expected, "rb") as b:
            if any(parsed(x) != parsed(y) for x, y in zip(a, b, strict=True)):
                raise SystemExit("schemas.py: spool and fastavro disagree")
        yield self.row(name, "ms", mine * 1e3, other * 1e3, "faster")
        yield self.row(name + "-memory", "MB", self.peak(consume, stdout=out) / run.MB, 0, "most", 64)

    CASES = (("avro-plain", avro), ("avro-logical", avro))


if __name__ == "__main__":
    sys.exit(run.main(Schemas))
