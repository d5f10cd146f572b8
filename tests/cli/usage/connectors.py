#!/usr/bin/env python3
# ctest: long slow
"""The recipes of spool-connectors(7), with small pages: twice in a row, through kills, and sinks after a reset.

The advice in their prose is tested too, and so are the sinks that users have copied from release 0.11. The recipe
for DuckDB runs only where duckdb is on the PATH."""

import contextlib
import gzip
import json
import os
import re
import shutil
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlparse

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, eventually, main
from postgres import pgbouncer, postgres

PAGE = "".join((Path(__file__).resolve().parents[3] / page).read_text()
               for page in ("man/spool-connectors.7.md", "tests/support/old_recipes.md"))
AWKWARD = "007 O'Neil \"é\" \\ $x&y=%"
BIG = 1795292668348461001  # A double cannot tell it from its neighbours.
# Runs its arguments, and then kills spool from the call with the number $KILL on.
KILLER = """spool=$1; shift; "$@" || exit
echo >>calls; [ "$(wc -l <calls)" -lt "$KILL" ] || kill -KILL $spool"""


def output(*argv, text=""):
    return subprocess.run(argv, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout.splitlines()


def find_tool(name):
    path = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin:/lib/systemd")
    if not path:
        assert not os.environ.get("CI"), f"{name} is not installed; tests/setup.sh tests installs it"
        print(f"skipped: {name} is not installed")
    return path


def enter(root):
    os.chdir(root)
    os.environ.update(SPOOL_DIR=f"{root}/log", PATH=f"{root}:{Path(SPOOL).parent}:{os.environ['PATH']}", no_proxy="*")
    Path("killer.sh").write_text(KILLER)


def recipe(heading):
    return PAGE.split(f"### {heading}\n")[1].split("```")[1].removeprefix("sh").replace("10000", "7")


def advice(start):
    """The inline code in the page's prose that begins with `start`."""
    return re.search(f"`({re.escape(start)}[^`]*)`", PAGE)[1]


def sql(text):
    return output("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", text=f"\\encoding UTF8\n{text}")


def use_database(encoding):
    sql(f"create database {encoding} encoding '{encoding}' locale 'C' template template0")
    os.environ["PGDATABASE"] = encoding


@contextlib.contextmanager
def following(script):
    with subprocess.Popen(["sh", "-ec", script.replace("spool produce", "exec spool produce -f --linger 50ms")]) as job:
        try:
            yield
            equal(job.poll(), None)
        finally:
            job.terminate()


def run(script, kill=0, fails=False):
    Path("calls").write_text("")
    if kill:
        script = script.replace("--exec '", "--exec 'sh killer.sh $PPID ")
        script = script.replace(" -- ", """ -- sh -c 'exec sh killer.sh $PPID "$@"' sh """)
    done = subprocess.run(["sh", "-ec", script], env=os.environ | {"KILL": str(kill)}, capture_output=True, text=True,
                          timeout=PATIENCE, check=False)
    assert done.returncode in ((-9, 137) if kill else range(1, 6) if fails else (0,)), done
    return done.stderr


def check(script, add, stored, kills=(1, 2)):
    """`add` gets new numbers, and `stored` returns all that have arrived."""
    for turn, kill in enumerate((0, *kills)):
        add(range(30 * turn, 30 * turn + 30))
        if kill:
            run(script, kill)
        assert "warning" not in run(script)
        equal(run(script), "")
        equal(sorted(stored()), list(range(30 * turn + 30)))


def topic(name, path):
    return lambda: map(int, output("spool", "consume", name, "--jq", path))


def check_sink(heading, records):
    def add(numbers):
        output("spool", "produce", "orders", "--key-from", ".n", "--partitions", "3",
               text="".join(json.dumps({"n": n, "note": AWKWARD}) + "\n" for n in numbers))

    def stored(table="sales"):
        values = [json.loads(line)["value"] for line in records(table) if line]
        values = list(map(json.loads, values)) if "--embed-json" not in script else values
        equal({value["note"] for value in values}, {AWKWARD})
        return sorted(value["n"] for value in values)

    script = recipe(heading)
    check(script, add, stored)
    output("spool", "reset-offsets", "-g", script.split(" -g ")[1].split()[0], "-t", "orders", "--to", "0", "--execute")
    for table in "sales", "second":
        run(script.replace("sales", table))
        equal(stored(table), list(range(90)))


def test_from_postgres(root):
    def add(numbers):
        sql("".join(f"insert into orders values ({n}, '2020-01-01'::date + {n // 20}, 'é');" for n in numbers))

    enter(root)
    with postgres():
        use_database("latin1")
        sql("create table orders (id int, updated_at timestamptz, note text)")
        check(recipe("Load a PostgreSQL table"), add, topic("orders", ".id"))
        assert all("é" in line for line in output("spool", "consume", "orders"))


def test_null_and_zoneless_times(root):
    enter(root)
    script, stored = recipe("Load a PostgreSQL table"), topic("orders", ".id")
    with postgres():
        for value in "null::timestamptz", "'2020-01-01'::timestamp":
            sql(f"create table orders as select 1 as id, {value} as updated_at")
            assert "updated_at must be" in run(script, fails=True)
            sql("drop table orders")
        sql(f"""create table base (id int, created_at timestamp, updated_at timestamp);
            create view orders as select id, {advice("coalesce(")} as updated_at from base""")
        script = script.replace("1 minute", "10 minutes")  # for a slow machine
        for zone in "Asia/Tokyo", "America/Denver":
            output("rm", "-rf", "log", "orders.state")
            sql(f"""alter database postgres set timezone = '{zone}'; set timezone = 'UTC'; truncate base;
                insert into base values (1, now() - interval '1 hour', null), (2, now(), null)""")
            run(script)
            equal(list(stored()), [1])
            sql("update base set updated_at = created_at + interval '1 second'")
            run(script)
            equal(list(stored()), [1, 1])


def test_date_styles(root):
    enter(root)
    script = recipe("Load a PostgreSQL table")
    with postgres():
        sql("create table orders (id int, updated_at timestamptz)")
        for style, zone in (("ISO", "Asia/Kolkata"), ("German", "Asia/Kolkata"), ("SQL, DMY", "Europe/Berlin"),
                            ("SQL, MDY", "Asia/Shanghai"), ("Postgres, DMY", "Asia/Jakarta")):
            output("rm", "-rf", "log", "orders.state")
            sql(f"""alter database postgres set datestyle = '{style}'; alter database postgres set timezone = '{zone}';
                truncate orders; insert into orders
                select n, '2020-02-01 00:00:00.5Z'::timestamptz + n * interval '1 min' from generate_series(1, 20) n""")
            run(script)
            equal(list(topic("orders", ".id")()), list(range(1, 21)))
            # An earlier recipe saved its cursor in the server's style.
            cursor = sql("select updated_at || '/' || id from orders where id = 18")[0]
            output("spool", "produce", "orders", "--resume", "orders.state", "--cursor-from", ".cursor",
                   "--set-cursor", cursor)
            run(script)
            equal(list(topic("orders", ".id")())[20:], [19, 20])


def test_from_sqlite(root):
    enter(root)
    for kind, shown in ("integer", "{}"), ("", "{}"), ("", "'{:03}'"), ("text", "'{:03}'"), ("text", "'''é {:03}'"):
        output("sh", "-c", f"rm -rf log events.state app.db; sqlite3 app.db 'create table events (id {kind}, n)'")

        def add(numbers, shown=shown):
            output("sqlite3", "app.db", "insert into events values " + ",".join(f"({shown.format(n)}, {n})"
                                                                                for n in numbers))

        check(recipe("Load an SQLite table"), add, topic("events", ".n"))


def test_sqlite_blobs(root):
    enter(root)
    script = recipe("Load an SQLite table")
    output("sqlite3", "app.db", "create table other (id)")
    assert "no such table: events" in run(script, fails=True)
    name = "a \"b\" @ $c's"
    output("sqlite3", "app.db", f"""create table events (id integer primary key, [{name}], copy as ([{name}]));
        insert into events ([{name}]) values (x'ff0010'), (x'41'), (x''), (null), ('é'), (1.5), ({BIG}), (x'00')""")
    run(script)
    equal([json.loads(line) for line in output("spool", "consume", "events")],
          [{"id": n, name: value, "copy": value}
           for n, value in enumerate(["FF0010", "41", "", None, "é", 1.5, BIG, "00"], 1)])


def serve_api(answer):
    """`answer` gets the parameters of a request, and returns its page, a raw body, or a status without a body."""
    class Api(BaseHTTPRequestHandler):
        def do_GET(self):
            page = answer(dict(parse_qsl(urlparse(self.path).query)))
            self.send_response_only(page if isinstance(page, int) else 200)
            self.end_headers()
            if not isinstance(page, int):
                self.wfile.write(page if isinstance(page, bytes) else json.dumps(page).encode())

    api = HTTPServer(("127.0.0.1", 0), Api)
    threading.Thread(target=api.serve_forever, daemon=True).start()
    os.environ["API"] = f"http://127.0.0.1:{api.server_port}/"


def test_from_newest_first_api(root):
    def answer(query):
        found = [n for n in reversed(items) if n // 4 >= int(query["created[gte]"])]
        if "starting_after" in query:
            if failures:
                return failures.pop()
            found = found[found.index(int(query["starting_after"].removeprefix(AWKWARD))) + 1:]
        page = [{"id": f"{AWKWARD}{n}", "n": n, "created": n // 4, "views": os.urandom(4).hex()} for n in found[:13]]
        return {"data": page, "has_more": len(found) > 13}

    items, failures = [], []
    enter(root)
    serve_api(answer)
    script, stored = recipe("Load an HTTP API that lists the newest items first"), topic("charges", ".n")
    equal(run(script), "")
    check(script, items.extend, stored, kills=(1, 1))
    items.extend(range(90, 120))
    for status in 403, 302:  # Storing the first page alone would skip the others for good.
        failures.append(status)
        assert "nothing of that run is stored" in run(script, fails=True)
    failures.append(429)
    run(script)
    equal(list(stored()), items)


def test_from_oldest_first_api(root):
    def answer(query):
        start = int(query.get("page", "0").removeprefix(AWKWARD))
        return {"items": [{"id": n, "views": os.urandom(4).hex()} for n in items[start:start + 7]],
                "next": f"{AWKWARD}{start + 7}" if items[start + 7:] else None}

    items = []
    enter(root)
    serve_api(answer)
    check(recipe("Load an HTTP API that lists the oldest items first"), items.extend, topic("items", ".id"))


def test_api_keeps_64_bit_ids(root):
    def answer(query):
        n = ids.index(int(query.get("page", ids[0])))
        if "starting_after" in query:
            n = ids.index(int(query["starting_after"])) + 1
        page, more = [{"id": ids[n], "created": 5}], n + 1 < len(ids)
        return {"data": page, "has_more": more, "items": page, "next": ids[n + 1] if more else None}

    ids = [-2**63, BIG, BIG + 1, 2**64 - 1]
    enter(root)
    serve_api(answer)
    for order, name in ("newest", "charges"), ("oldest", "items"):
        for _ in range(2):
            run(recipe(f"Load an HTTP API that lists the {order} items first"))
            equal(sorted(topic(name, ".id")()), ids)


def test_api_answer_without_page(root):
    answers = []
    enter(root)
    serve_api(lambda _: answers.pop())
    for order in "newest", "oldest":
        script = recipe(f"Load an HTTP API that lists the {order} items first")
        for answer in 200, 204, 302, b" \r\n", b"null", b"[]", b"{}", b"<html>", b'{"data": [], "items": [':
            # Without pick, these are JSON input that has no record.
            if order == "newest" or answer not in (b" \r\n", b"[]"):
                answers.append(answer)
                assert "stored" in run(script, fails=True), answer
        for mark in b"", "\ufeff".encode():
            answers.append(mark + b'{"data": [], "items": [], "next": null}')
            equal(run(script), "")


def test_api_items_known_from_external_jq(root):
    """An earlier recipe printed the items with jq -c, and spool knows them by that text."""
    items = [{"id": 1, "created": 5, "note": AWKWARD, "views": 3}]
    enter(root)
    serve_api(lambda _: {"data": items})
    script = recipe("Load an HTTP API that lists the newest items first")
    run(re.sub(r"pick\(\) \{.*?\n\}", 'pick() { jq -r "$1"; }', script, count=1, flags=re.S))
    run(script)
    equal(list(topic("charges", ".id")()), [1])


def test_from_journal(root):
    def add(numbers, boot=1):
        output(writer, "-o", f"{root}/journal/{boot}.journal", "-", text="".join(
            f"__REALTIME_TIMESTAMP={1_700_000_000_000_000 + n}\n__MONOTONIC_TIMESTAMP={n % 100 + 1}\n"
            f"_BOOT_ID={boot:032}\nMESSAGE={n}\n\n" for n in numbers))

    if not (writer := find_tool("systemd-journal-remote")):
        return
    enter(root)
    os.mkdir("journal")
    script = recipe("Load the systemd journal").replace("journalctl", "journalctl -D journal")
    stored = topic("journal", ".MESSAGE")
    check(script, add, stored, kills=(1, 1))
    add(range(90, 100))
    add(range(100, 150), boot=2)
    assert "add `-f` to spool" in PAGE
    with following(script):
        eventually("the second boot", lambda: 149 in stored())
        add(range(150, 200), boot=2)
        eventually("new entries", lambda: 199 in stored())
    for path in Path("journal").iterdir():  # A reboot clears a volatile journal.
        path.unlink()
    add(range(200, 210), boot=3)
    run(script)
    equal(list(stored()), list(range(210)))


def test_to_postgres(root):
    enter(root)
    script = recipe("Write to PostgreSQL")
    with postgres():
        use_database("latin1")
        check_sink("Write to PostgreSQL", lambda table: sql(f"table {table}"))
        keys = ["\0\0\1\2", {"base64": "AAAA/w=="}]
        output("spool", "produce", "orders", "-J", "-p", "0",
               text="".join(json.dumps({"key": key, "value": "binary"}) + "\n" for key in keys))
        run(script)
        found = sql(f"select record from sales where {advice('replace(')} ->> 'value' = 'binary'")
        equal(sorted((json.loads(line)["key"] for line in found), key=keys.index), keys)
        output("spool", "produce", "orders", text="€\n")
        assert "LATIN1" in run(script, fails=True)
        equal(sql("select count(*) from sales union all select sum(next) from positions where job = 'sales'"),
              ["92", "92"])


def test_to_pgbouncer(root):
    if not (program := find_tool("pgbouncer")):
        return
    enter(root)
    with postgres(), pgbouncer(program):
        use_database("utf8")
        check_sink("Write to PostgreSQL", lambda table: sql(f"table {table}"))
        equal(sql("show client_min_messages"), ["notice"])  # The pool's only session is unchanged.


def test_to_sqlite(root):
    enter(root)
    check_sink("Write to SQLite", lambda table: output("sqlite3", "shop.db", f"select * from {table}"))


def test_to_duckdb(root):
    if not shutil.which("duckdb"):
        print("skipped: duckdb is not on the PATH")
        return
    enter(root)
    check_sink("Write to DuckDB", lambda table: output("duckdb", "-list", "-noheader", "shop.duckdb", f"from {table}"))


def test_to_files(root):
    enter(root)
    check_sink("Archive a topic in files",
               lambda _: [line for path in Path("archive").rglob("*.gz") for line in gzip.open(path)])


if __name__ == "__main__":
    main(globals())
