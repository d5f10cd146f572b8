#!/usr/bin/env python3
# ctest: slow
"""Random values of each type, in many spellings, reach their column of --to-table unchanged or are bad records."""

import json
import os
import random
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from zoneinfo import ZoneInfo

import search_path  # noqa: F401
from databases import on_both
from harness import equal, main

ZONE = "America/New_York"
BAD = object()
text = json.dumps

# A generator returns the spellings of one value, each as (JSON, what it means, whether it must be stored).


def integers(rng, _):
    n = rng.choice([-1, 1]) * rng.getrandbits(rng.choice([4, 11, 31, 54, 63]))
    big = 2**63 + rng.getrandbits(70)
    return [*((spelt, n, True) for spelt in (str(n), f"{n}.0", f"{n}0e-1" if n else "0e1", text(str(n)),
                                             text(f" {n:+024} "), text(f"{n}.00"))),
            (text(f"{n:,}"), n, False), (text(f"{n % 999 + 1}.000"), BAD, False), (text(f"{n:.5E}"), n, False),
            *((spelt, BAD, False) for spelt in (str(big), text(str(big)), f"{n}.5", text(f"{n} kg"), '"n/a"', "[1]"))]


def reals(rng, is_postgres):
    x = rng.uniform(-1, 1) * 10.0 ** rng.randrange(-30, 15)
    cents = rng.randrange(10**5, 10**8) / 100
    return [(repr(x), x, True), (text(repr(x)), x, True), (text(f"{x:+.17E}"), x, True),
            ('"-Infinity"', float("-inf"), True),
            *((spelt, BAD, False) for spelt in (text(f"{cents:,.2f}"), text(f"{cents:.2f}".replace(".", ",")), "1e400",
                                                text(f"${cents}"), "true", '"nan?"' if is_postgres else '"NaN"'))]


def decimals(rng, is_postgres):
    digits = rng.randrange(1, 30)
    d = Decimal(f"{rng.randrange(-10**digits, 10**digits)}e-{rng.randrange(digits + 1)}")
    return [*((spelt, d, is_postgres or digits <= 15) for spelt in (f"{d:f}", text(f"{d:f}"), f"{d:e}")),
            (text(f"{d:,f}"), d, False), (text(f"{d:f}%"), BAD, False), ("{}", BAD, False)]


def booleans(rng, _):
    truth = rng.random() < 0.5
    word = rng.choice(["true", "t", "yes", "y", "on", "1"] if truth else ["false", "f", "no", "n", "off", "0"])
    return [*((spelt, truth, True) for spelt in (text(truth), text(int(truth)), text(word), text(f" {word.upper()}"))),
            *((spelt, BAD, False) for spelt in ("2", '"o"', '"wahr"', '" "', "[]"))]


def texts(rng, _):
    word = "".join(rng.choices("07.e-\\\t\n\"'|é😀N", k=rng.randrange(6)))
    big = str(rng.getrandbits(80))
    return [(text(word), word, True), (text(word, ensure_ascii=False), word, True), (big, big, True)]


def codes(rng, _):
    """SQLite takes a column of an unknown type for a numeric one."""
    n = rng.getrandbits(40)
    return [(text(f"x{n}"), f"x{n}", True), (text(str(n)), str(n), True),
            *((text(code), code, False) for code in (f"00{n}", f"1{n:024}", f"1.{n:024}1"))]


def documents(rng, _):
    doc = rng.choice([{"a": [rng.randrange(9), "\\"]}, [], [{"b": None}]])
    return [(text(doc), doc, True), (text(" " + text(doc)), doc, True),
            *((text(word), word, True) for word in (text(doc)[:-1], "7", "null", ""))]


def instant(rng):
    """It is never in an hour that New York repeats."""
    return datetime(2002, 1, 1, rng.randrange(8, 24), tzinfo=UTC) + timedelta(rng.randrange(40000), rng.randrange(3600))


def epochs(at, meaning):
    numbers = [f"{at.timestamp():.0f}" + "000" * unit for unit in range(4)]
    return [(spelt, meaning, True) for n in numbers for spelt in (n, text(n))]


def times(rng, local_zone):
    at = instant(rng)
    last = datetime(9999, 12, 31, tzinfo=UTC) + timedelta(0, rng.randrange(86400))
    away = at.astimezone(timezone(timedelta(minutes=rng.randrange(-48, 48) * 15)))
    local = at.astimezone(local_zone)
    return [*epochs(at, at), rng.choice(epochs(last, last)),
            *((text(spelt), at, True) for spelt in (away.isoformat(), f"{at:%FT%TZ}", f"{at:%F %T} UTC",
                                                    f"{local:%F %T}", f"{local:%Y/%m/%d %T}", f"{local:%b %d %Y %r}")),
            *((text(spelt), at, False) for spelt in (f"{away:%Y%m%dT%H%M%S%z}", f"{away:%a, %d %b %Y %T %z}",
                                                     f"{at.astimezone(ZoneInfo('Asia/Tokyo')):%F %T} JST",
                                                     f"{at.astimezone(ZoneInfo('Asia/Tokyo')):%F %T} Asia/Tokyo")),
            *((text(f"{local:{form} %T}"), BAD, False) for form in ("%d.%m.%Y", "%m/%d/%Y", "%y-%m-%d"))]


def dates(rng, _):
    at = instant(rng)
    day = at.replace(hour=0, minute=0, second=0)
    return [*epochs(at, day), (f"{at:%Y%m%d}", day, True),
            *((text(f"{at:{form}}"), day, True) for form in ("%F", "%Y%m%d", "%d %B %Y", "%FT%TZ")),
            *((text(f"{at:{form}}"), BAD, False) for form in ("%d.%m.%Y", "%d/%m/%y", "%d%m%y"))]


def columns_of(db):
    """For each type, its generator, the SQL that shows a value, and the function that reads that."""
    def from_hex(shown):
        return bytes.fromhex(shown).decode()

    if not db.is_postgres:
        def real(shown):
            return float(shown.replace("9.0e+999", "inf"))

        def decimal(shown):
            return Decimal(repr(real(shown)) if "." in shown else shown)

        # quote() shows a text in quotes, which is no number. Its digits give the same double back.
        return {"bigint": (integers, "quote(@)", int), "float": (reals, "quote(@)", real),
                "numeric": (decimals, "quote(@)", decimal),
                "boolean": (booleans, "quote(@)", int), "text": (texts, "hex(@)", from_hex),
                "uuid": (codes, "hex(@)", from_hex)}
    time = "extract(epoch from @)", lambda shown: datetime.fromtimestamp(float(shown), UTC)
    return {"bigint": (integers, "@", int), "float": (reals, "@", float), "numeric": (decimals, "@", Decimal),
            "boolean": (booleans, "@::int", int), "text": (texts, "encode(convert_to(@, 'UTF8'), 'hex')", from_hex),
            "jsonb": (documents, "@", json.loads), "date": (dates, *time),
            "timestamp": (lambda rng, _: times(rng, UTC), *time),
            "timestamptz": (lambda rng, _: times(rng, ZoneInfo(ZONE)), *time)}


@on_both
def test_value_is_unchanged_or_bad(db):
    rng = random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    os.environ["TZ"] = ZONE
    columns = columns_of(db)
    db.sql(f"create table t (id integer primary key, {', '.join(f'a_{name} {name}' for name in columns)})")
    if db.is_postgres:
        db.sql("alter database postgres set timezone = 'Asia/Kathmandu'; "
               "alter database postgres set client_encoding = utf8")
    sent = [(name, *spelling) for name, (generate, _, _) in columns.items() for _ in range(20)
            for spelling in generate(rng, db.is_postgres)]
    rng.shuffle(sent)
    db("produce t", text="".join(f'{{"id":{n},"a_{name}":{spelt}}}\n' for n, (name, spelt, _, _) in enumerate(sent)))
    db.load("t", "--dead-letter bad")
    stored = {}
    for name, (_, show, read) in columns.items():
        for line in db.sql(f"select id, {show} from t where @ is not null".replace("@", f"a_{name}")):
            n, shown = line.split("|", 1)
            stored[int(n)] = read(shown)
    for n, (name, spelt, meaning, is_needed) in enumerate(sent):
        assert stored[n] == meaning if n in stored else not is_needed, (name, spelt, stored.get(n, "bad"))
    equal(sorted([*stored, *map(int, db("consume bad --jq .id"))]), list(range(len(sent))))


if __name__ == "__main__":
    main(globals())
