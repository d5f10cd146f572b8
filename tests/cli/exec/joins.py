#!/usr/bin/env python3
# ctest: slow threads sample
"""--lookup gives each record its row or stops, and a pattern in --to routes results to the topics that they name."""

import json
import os
import re
import resource
import struct
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main
from schema_registry import Registry
from shell import Shell, each_backend

ROUTE = """-J --to 'o-*' --jq '{topic: "o-\\(.to)", value: .}'"""
PIPE_ROUTE = """-J --to 'p-*' --pipe 'seq -f "{\\"topic\\":\\"p-%g\\",\\"value\\":\\"x\\"}" 0 $(($(wc -l) - 1))'"""


def shells(root):
    os.environ["XDG_STATE_HOME"] = root
    return Shell(root), Shell(root, served=True)


def put(run, topic, *rows):
    run(f"produce {topic} -K: --null-marker NULL", text="".join(f"{row}\n" for row in rows))


def test_a_missing_row_stops_unless_the_program_allows_it(root):
    for run in shells(root):
        put(run, "users", '1:{"name":"ana"}', '3:{"name":"cy"}', "3:NULL")
        run("produce orders", text='{"u":1}\n{"u":3}\n{"u":"1"}\n')
        look = "consume orders --lookup t users"
        for program, wanted in (("$t[.u]? | .name", ["ana", "null", "ana"]),
                                ('$t[.u].name // "none"', ["ana", "none", "ana"]),
                                ("select($t[.u]) | .u", ["1", "1"]), ("select($t[.u] == null) | .u", ["3"])):
            equal((program, run(f"{look} --jq '{program}'"), run.said), (program, wanted, ""))
        equal(run(f"""{look} --where '$t[.u].name == "ana"'""", 5), ['{"u":1}'])
        stage = f"{look} -g g --jq '$t[.u].name' --to out"
        run(stage, 5)
        assert "no row has the key '3' (one has '1')" in run.said, run.said
        put(run, "users", '3:{"name":"cyd"}')
        run(stage)
        equal(run("consume out"), ["ana", "cyd", "ana"])
        assert "g (+users) -> out" in "".join(run("groups status"))


def test_a_scanned_row_gives_what_a_parsed_one_does(root):
    run = Shell(root)
    values = ['"ana"', r'"a\u00e9\n"', "1.50", "null", "true", "[1, 2]", '{"x": 1}', '"first","v":"second"']
    rows = [f'{{"v":{value}}}' for value in values] + ['{"w":1}', "null", '{ "v" : 7 }']
    put(run, "rows", *(f"{n}:{row}" for n, row in enumerate(rows)))
    pairs = [(a, b) for a in range(len(rows)) for b in range(len(rows))]
    run("produce t", text="".join(f'{{"a":{a},"b":"{b}"}}\n' for a, b in pairs))
    scanned = run("consume t --lookup t rows --jq '{a: $t[.a].v, b: $t[.b].v}'")
    equal(scanned, run("consume t --lookup t rows --jq '{a: ($t[.a] | .v), b: ($t[.b] | .v)}'"))
    wanted = [json.loads(row) or {} for row in rows]
    equal(list(map(json.loads, scanned)), [{"a": wanted[a].get("v"), "b": wanted[b].get("v")} for a, b in pairs])


def test_a_number_finds_its_row_in_either_spelling(root):
    run = Shell(root)
    run("produce t --key-from .id", text='{"id":7.0,"n":1}\n{"id":1.50,"n":2}\n{"id":8,"n":3}\n')
    run("produce in", text="7.0\n1.50\n8.0\n")
    equal(run("consume in --lookup t t --jq '$t[.].n'"), ["1", "2", "3"])


def test_unusable_tables_are_refused(root):
    for run in shells(root):
        run("produce orders", text='{"u":1}\n')
        run("produce keyless", text="{}\n")
        put(run, "binary", "1:\x01\x02")
        put(run, "cut", "1:1", "2:2")
        run("topics trim cut -o 1 -y")
        stage = "consume orders -g g --to out --jq '$t[.u] // 0' --lookup t"
        for table, says in (("absent", "does not exist"), ("keyless", "has a key"), ("binary", "are binary"),
                            ("out", "also an output")):
            run(f"{stage} {table}", None)
            assert says in run.said and "--lookup" in run.said, run.said
        equal(run("consume out", None), [])
        run(f"{stage} cut")
        equal(run("consume out"), ["0"])
        run("consume orders --lookup t cut --jq '$t | length'", 2)
        for command in "produce", "replay":
            run(f"{command} orders --lookup t cut --jq .", 2)
            assert "--slurpfile" in run.said, run.said


def test_only_a_default_retention_makes_a_cut_table_unusable(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root, "-c", "log.retention.hours=24"):
        run("produce in", text="1\n2\n")
        for table in "aged", "sized", "kept", "expiring":
            if run.server:  # A local command would set retention.ms=-1.
                subprocess.run([SPOOL, "topics", "create", table, "-q", "-b", run.server.address], check=True)
            put(run, table, "1:1", "2:2")
            run(f"topics trim {table} -o 1 -y")
        run("topics alter aged -c retention.ms=2d -y")
        run("topics alter sized -c retention.bytes=1000000 -y")
        look = "consume in --jq '$t[.] // 0' --lookup t"
        for table, hint, config in ("kept", 0, "cleanup.policy=compact"), ("expiring", 1, "retention.ms=86400000"):
            if run.server:
                run(f"{look} {table}", 1)
                advised = re.findall(r"run: spool (topics .* -y)", run.said)[hint]
                equal(advised, f"topics alter {table} -c {config} -y")
                run(advised)
        for table in "aged", "sized", "kept", "expiring":
            equal((run(f"{look} {table}"), run.said), (["0", "2"], ""))


def test_tombstones_need_no_row(root):
    for run in shells(root):
        put(run, "t", 'a:{"on":true,"new":"A"}')
        put(run, "in", "a:NULL", "b:NULL")

        def stage(name, options, status=0, run=run):
            run(f"consume in -g {name} --lookup t t --to {name} {options}", status)
            return run(f"consume {name} -K: --null-marker NULL")

        for n, test in enumerate(("$t[$key]", "$t[$key].on", "$t[$key].on // false")):
            equal(stage(f"where{n}", f"--where '{test}'"), ["a:NULL", "b:NULL"])
            equal(stage(f"select{n}", f"-J --jq 'select({test}) | {{value: .}}'"), ["a:NULL", "b:NULL"])
        # The record that b deletes was stored under a key that only its row could tell.
        for n, key in enumerate(("$t[$key].new", "$t[$key].new // $key", 'try $t[$key].new catch "x"')):
            for m, options in enumerate((f"--key-from '{key}'", f"-J --jq '{{key: ({key}), value: .}}'")):
                for where in "", "--where '.x'":
                    stored = stage(f"keys{n}{m}{len(where)}", f"{options} {where}", 5)
                    assert stored == ["A:NULL"] or (stored == [] and n == 2), (options, where, stored)
        stage("topics",
              "-J --to other --jq '{topic: (if $t[$key].on then \"other\" else \"topics\" end), value: .}'", 5)
        equal(run("consume other -K: --null-marker NULL"), ["a:NULL"])


def test_framed_keys_and_rows_are_decoded(root):
    price = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
    row = {"type": "record", "name": "R", "fields": [{"name": "price", "type": price}]}
    with Registry() as registry:
        registry.add("t-key", '"string"')
        registry.add("t-value", json.dumps(row))
        for run in shells(root):
            run(f"produce t -K: --key-schema registry --value-schema registry --schema-registry {registry.url}",
                text='"a":{"price":"0.10"}\n')
            run("produce in", text='{"k":"a"}\n')
            look = "consume in --lookup t t --jq '$t[.k].price * 3'"
            equal(run(f"{look} --schema-registry {registry.url}"), ["0.3"])
            run(look, 5)
            assert "--schema-registry" in run.said, run.said
            put(run, "t", 'b:{"price":2}')
            run("produce in", text='{"k":"b"}\n')
            equal(run(f"{look} --schema-registry {registry.url}"), ["0.3", "6"])
            run("produce t -K:", text=(b"\0" + struct.pack(">i", 99)).decode() + "x:1\n")
            run(f"{look} --schema-registry {registry.url}", 5)
            assert "cannot decode the key" in run.said, run.said


def test_one_memory_limit_covers_all_tables_but_no_deleted_keys(root):
    if os.environ.get("SPOOL_SANITIZE"):  # A sanitizer cannot run under the limit.
        return
    run = Shell(root)
    for table in "a", "b":
        put(run, table, *(f"{n}:{'x' * 1000}" for n in range(50_000)))
    put(run, "gone", *(f"{n:01000}:{value}" for n in range(100_000) for value in ("1", "NULL")))
    run("produce in", text="1\n")

    def look(*tables):
        names = [word for table in tables for word in ("--lookup", table, table)]
        return subprocess.run(
            [SPOOL, "consume", "in", "-d", run.folder / "log", *names, "--jq", "$a[.] | length"], capture_output=True,
            text=True, check=False, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_DATA, (160 << 20, 160 << 20)))

    equal(look("a", "gone").stdout, "1000\n")
    assert "and the other tables need more than 80 MiB" in look("a", "b").stderr


def test_a_table_that_may_not_be_read(root):
    run = Shell(root)
    put(run, "t", "1:1")
    run("produce in", text="1\n")
    run("serve acls create --allow-principal User:* --operation all --topic * --cluster")
    run("serve acls create --deny-principal User:* --operation read --topic t")
    server = Server(run.folder / "log", "-c",
                    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
    run.where = ["-b", server.address]
    run("consume in --lookup t t --jq '$t[.] // 0'", 1)
    assert run.said.startswith("spool: --lookup: ") and "Read" in run.said, run.said


def test_a_pattern_bounds_the_topics(root):
    for run in shells(root):
        names = "eu", "us", "a b", None, "", "in", "eu"
        run("produce o-in", text="".join(json.dumps({"to": name}) + "\n" for name in names))
        put(run, "o-in", "k:NULL")
        run(f"consume o-in -g g {ROUTE}", 5)
        run(f"consume o-in -g g {ROUTE} --dead-letter o-dlq")
        equal({topic: len(run(f"consume {topic} -J")) for topic in run("topics list")},
              {"o-dlq": 5, "o-eu": 2, "o-in": 8, "o-us": 1})
        run("topics create " + " ".join(f"o-{n}" for n in range(995)))
        run("produce o-in", text='{"to":"last"}\n{"to":"more"}\n')
        for option in "", "--dead-letter o-dlq", "--on-bad skip", "-f":
            run(f"consume o-in -g g {ROUTE} {option}", 5)
            assert "1000 topics match" in run.said and not re.search("warning|skip|letter", run.said), run.said
        run("topics create o-more")
        run(f"consume o-in -g g {ROUTE}")
        equal((run("consume o-last o-more"), run.said), (['{"to":"last"}', '{"to":"more"}'], ""))
        for wrong in ("-J --to '*' --jq '{topic: .to, value: .}'", "--to 'o-*' --jq .",
                      "-J --to 'o-*' --jq '{value: .}'"):
            run(f"consume o-in -g h {wrong}", 2)


def test_a_run_creates_a_hundred_topics_and_the_next_goes_on(root):
    for run in shells(root):
        run("produce in", text="".join(f'{{"to":{n}}}\n' for n in range(102)))
        for prefix, stage in ("o", f"{ROUTE} --dead-letter dead"), ("p", PIPE_ROUTE):
            run(f"consume in -g {prefix} {stage}", 5)
            assert "has created 100 topics" in run.said and not re.search("skip|letter", run.said), run.said
            equal(sum(topic.startswith(f"{prefix}-") for topic in run("topics list")), 100)
            equal((run(f"consume in -g {prefix} {stage}"), run.said), ([], ""))
            equal(len(run("consume " + " ".join(f"{prefix}-{n}" for n in range(102)))), 102)
        equal(run("consume dead"), [])


def test_a_new_topic_may_not_collide_or_name_null(root):
    for run in shells(root):
        run("produce in",
            text="".join(f'{{"to":"{name}"}}\n' for name in ("a.b", "a_b", "null-eu", "eu.null", "annulled")))
        run(f"consume in -g g {ROUTE} --dead-letter dead")
        equal({topic: len(run(f"consume {topic}")) for topic in run("topics list")},
              {"dead": 3, "in": 5, "o-a.b": 1, "o-annulled": 1})


def test_the_checks_of_other_commands_know_patterns(root):
    run = Shell(root)
    run("produce in", text='{"to":"eu"}\n')
    run(f"consume in -g route {ROUTE}")
    run("consume o-eu -g next --to final")
    run("topics backup bak")
    run("reset-offsets -g route -t in --to-earliest")
    assert "affects group 'next'" in run.said and "'o-eu' still holds its results" in run.said, run.said
    run("topics delete o-eu --dry-run")
    assert "affects group 'route'" in run.said, run.said
    run("produce in", text='{"to":"eu"}\n')
    run(f"consume in -g route {ROUTE}")
    run("topics delete in o-eu -y")
    run("topics restore bak in o-eu")
    assert "group 'route' continues in 'in' where the backup has it" in run.said, run.said
    for after in "topics backup both", "topics delete o-eu -y":
        run("produce in", text='{"to":"eu"}\n{"to":"us"}\n')
        run(f"consume in -g route {ROUTE}")
        run(after)
    run("topics restore both")
    assert "repeats those in its other targets, such as 'o-us'" in run.said, run.said


if __name__ == "__main__":
    main(globals())
