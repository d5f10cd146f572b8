#!/usr/bin/env python3
# ctest: slow
"""The manual's recipe for Debezium keeps each kind of large value that an update has not changed."""

import base64
import hashlib
import json
import uuid
from pathlib import Path

import search_path  # noqa: F401
from databases import on_postgres
from harness import equal, main

PAGE = (Path(__file__).resolve().parents[3] / "man/spool-connectors.7.md").read_text()
MARKER = "__debezium_unavailable_value"
AS_BYTES = base64.b64encode(MARKER.encode()).decode()
AS_UUID = str(uuid.UUID(bytes=hashlib.md5(MARKER.encode(), usedforsecurity=False).digest(), version=3))
# Each type, with a value and with its marker.
COLUMNS = [("text", "a", MARKER), ("bytea", "YQ==", AS_BYTES), ("text[]", ["a", MARKER], [MARKER]),
           ("bytea[]", ["YQ=="], [AS_BYTES]), ("bigint[]", [95, 95], list(MARKER.encode())),
           ("float8[]", [0.5], list(map(float, MARKER.encode()))), ("uuid[]", [str(uuid.UUID(int=1))], [AS_UUID]),
           ("jsonb", {"a": "b"}, {MARKER: MARKER}),
           ("jsonb", {"a": "b"}, json.dumps({MARKER: MARKER}, separators=(",", ":")))]


@on_postgres
def test_markers_and_intervals(db):
    section = PAGE.split("### Write Debezium's changes to a table\n")[1]
    assert "interval.handling.mode=string" in section
    job = section.split("```")[1].replace("\\\n", "").replace('"$DB"', db.db).split("\nspool ")[1]
    columns = ", ".join(f"c{i} {column[0]}" for i, column in enumerate(COLUMNS))
    db.sql(f"create table orders (id integer primary key, wait interval, {columns})")
    rows = []
    for form, wait in (1, "P0Y0M0DT0H1M30S"), (2, "P0Y1M0DT0H0M0.5S"):
        after = {"id": 1, "wait": wait} | {f"c{i}": column[form] for i, column in enumerate(COLUMNS)}
        db.feed("shop.public.orders", '{"id":1}~' + json.dumps({"after": after}))
        db(job)
        rows.append(db.sql("table orders")[0].split("|"))
    equal([row[1] for row in rows], ["00:01:30", "1 mon 00:00:00.5"])
    assert all(rows[0]), rows
    equal(rows[1][2:], rows[0][2:])


if __name__ == "__main__":
    main(globals())
