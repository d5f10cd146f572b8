#!/usr/bin/env python3
# ctest: slow
"""Variables, decimals, merges and times in expressions, and what their errors and warnings say."""

import decimal
import hashlib
import json
import operator
import os
import random
import resource
import shlex
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell

AVRO = "--value-schema r.avsc"


def write_schema(run, **types):
    fields = [{"name": name, "type": kind} for name, kind in types.items()]
    run.append("r.avsc", json.dumps({"type": "record", "name": "R", "fields": fields}))


def test_variables(root):
    run = Shell(root)
    given = """--arg s -1 --argjson j '{"at": 1767225600}' --arg empty ''"""
    run(f"produce in {given} --where '$j.at > .' --jq '[$s, $j, $empty]' --key-from '$s' --timestamp-from '$j.at'",
        text="1\n1767225601\n")
    equal(run("consume in -F '%k %T %v'"), ['-1 1767225600000 ["-1",{"at":1767225600},""]'])
    equal(run("--argjson i 0 consume in -F '%v{.[$i]} %k{. + $i}'"), ["-1 -1"])
    equal(run("consume in --argjson i 0 --csv '.[$i]'")[1:], ["-1"])
    equal(run("consume in --arg a --help --jq '$ARGS.named, (2 as $a | $a)'"), ['{"a":"--help"}', "2"])
    for wrong in "--arg a", "--arg=a 1", "--arg a=1", "--argjson a x", "--argjson a '1 2'", "--arg b 1":
        run(f"consume in --jq '$a' {wrong}", 2)
        assert "--arg" in run.said, run.said


def test_a_resumed_job_takes_variables_as_part_of_their_expression(root):
    run = Shell(root)
    for n, job in enumerate(["produce out@ in@ --resume @", "replay in@ --speed max --to-topic out@ --resume @"]):
        seen = []
        for name, options in [(f"literal{n}", "--where '. > {0}' --jq '. * {1}'"),
                              (f"variable{n}", "--where '. > $n' --jq '. * $nn' --argjson n {0} --argjson nn {1}")]:
            outcomes = []
            for values in (0, 1), (0, 2), (1, 2):
                run.append(f"in{name}", "5\n")
                run(f"produce in{name} --value 5")
                words = shlex.split(f"{job.replace('@', name)} {options.format(*values)}")
                done = subprocess.run([SPOOL, *run.where, *words], cwd=run.folder, capture_output=True, check=False)
                outcomes.append((done.returncode, bool(done.stderr), run(f"consume out{name}")))
            seen.append(outcomes)
        equal(seen[1], seen[0])
        equal(seen[1][1], (0, False, ["5", "10"]))


def test_a_table_is_parsed_once(root):
    """Parsing it each time would pass a record's memory limit."""
    run = Shell(root)
    run("produce in --value 7")
    os.environ["TABLE"] = json.dumps(list(range(5000)))
    equal(run("consume in --jq '[range(5000) as $i | env.TABLE | fromjson[$i]] | add'"), [str(sum(range(5000)))])
    equal(run("consume in --jq '(env.TABLE | fromjson | .[0] = 9), (env.TABLE | fromjson) | .[0]'"), ["9", "0"])
    del os.environ["TABLE"]


def test_sha256(root):
    run = Shell(root)
    texts = ["", "abc", "K\u00f6ln\0\n", "x" * 1000]
    run("produce in", text="\n".join(map(json.dumps, texts)))
    equal(run("consume in --jq sha256"), [hashlib.sha256(text.encode()).hexdigest() for text in texts])
    run("produce masked --jq '.crad |= sha256' --value {}", 5)


def test_decimals_agree_with_python(root):
    run, rand = Shell(root), random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    decimal.getcontext().prec = 1000
    scales = {"a": 2, "b": 18, "c": 0}
    types = {name: {"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": scale}
             for name, scale in scales.items()}
    write_schema(run, **types | {"c": ["null", types["c"]]})

    def number(scale):
        limit = 10 ** rand.randrange(30)
        return decimal.Decimal(rand.choice([0, limit, 1 - limit, rand.randint(-limit, limit)])).scaleb(-scale)

    def expression(depth):
        """Returns its text, and its value for each row."""
        if depth == 0:
            name = rand.choice(list(scales))
            return f".{name}", [row[name] for row in rows]
        text, values = expression(depth - 1)
        if rand.random() < 0.2:
            return f"(-{text})", [-value for value in values]
        literal = number(rand.randrange(20))
        other = rand.choice([expression(depth - 1), (f"({literal:f})", [literal] * len(rows))])
        left, right = rand.sample([(text, values), other], 2)
        sign, apply = rand.choice([("+", operator.add), ("-", operator.sub), ("*", operator.mul)])
        return f"({left[0]} {sign} {right[0]})", list(map(apply, left[1], right[1], strict=True))

    rows = [{name: number(scale) for name, scale in scales.items()} for _ in range(50)]
    run(f"produce in {AVRO}", text="\n".join(json.dumps(row, default="{:f}".format) for row in rows))
    cases = [expression(rand.randint(1, 3)) for _ in range(60)]
    cases += [("[.a, .b, .c] | add", [sum(row.values()) for row in rows]),
              (".b *= 1 + 0.19 | .b", [row["b"] * decimal.Decimal("1.19") for row in rows]),
              (".b * -(0.1 + 0.2)", [row["b"] * decimal.Decimal("-0.3") for row in rows])]
    for text, values in cases:
        for got, value in zip(run(f"consume in {AVRO} --jq '[{text}]'"), values, strict=True):
            equal((text, got), (text, f"[{(value + 0).normalize():f}]"))
    equal(run(f"consume in {AVRO} --where '.a + .b - .a != .b or .b + 1e-18 <= .b'"), [])
    run(f"consume in -g g --to out {AVRO} --to-value-schema r.avsc --jq '.b = -.b'")
    equal([decimal.Decimal(b) for b in run(f"consume out {AVRO} --jq .b")], [-row["b"] for row in rows])
    run("produce plain --value 0.1 --jq '. + 0.2, 0.1 + 0.2'")
    equal(run("consume plain"), [str(0.1 + 0.2)] * 2)


def test_merges_keep_protobuf_names(root):
    run = Shell(root)
    run.append("m.proto", 'syntax = "proto3"; message M { string card_number = 1; optional int32 n = 2; }')
    run("produce in --value-schema m.proto:M", text='{"card_number":"4111"}')
    for merge in "{n: 5} + .", ". + {n: 5}", "{n: 5} * .", "[{n: 5}, .] | add", "{n: 5, card_number: 0} + .":
        equal(run(f"consume in --value-schema m.proto:M --jq '{merge} | .card_number, del(.card_number)'"),
              ["4111", '{"n":5}'])


def test_mixed_time_units(root):
    run = Shell(root)
    write_schema(run, **{unit: {"type": "long", "logicalType": f"timestamp-{unit}"} for unit in ("millis", "micros")})
    run(f"produce in {AVRO} --timestamp 1577836800", text='{"millis":1000,"micros":3000000}\n' * 2)
    for program in ("$timestamp > now - 600", ".micros - .millis", ".millis > now", "$timestamp | todate",
                    "$timestamp > 1500000000", '"1500000000.1234567" < $timestamp', "try ($timestamp > now) catch 1"):
        equal((program, run(f"consume in {AVRO} --jq '{program}'", 2)), (program, []))
    for program, result in [("$timestamp / 1000 > now - 600", "false"), ("$timestamp > (now - 600) * 1000", "false"),
                            ("$timestamp > .millis", "true"), (".micros > .millis", "true"), ("$timestamp > 0", "true"),
                            ("(.millis | fromdate) < now", "true"), ("$timestamp - 0 > 2592000000", "true")]:
        equal((program, run(f"consume in {AVRO} --jq '{program}'"), run.said), (program, [result] * 2, ""))


def test_mixed_time_units_end_every_command(root):
    run = Shell(root)
    run("produce in --value 1")
    wrong = "'$timestamp - now'"
    stage, replay = "consume in -g g --to out --dead-letter dlq", "replay in --speed max --to-topic out"
    load = "produce out --value 1 --on-bad"
    for command in (f"consume in --where {wrong}", f"consume in --last 1 --where {wrong}",
                    "consume in -g g -F '%v{$timestamp - now}'", f"consume in --csv {wrong} --no-header",
                    "replay in --speed max -F '%v{$timestamp - now}'", f"{stage} --where {wrong}",
                    f"{stage} --exec cat -F '%v{{$timestamp - now}}'", f"consume in -g g --pipe cat --csv {wrong}",
                    f"{replay} --exec cat -F '%v{{$timestamp - now}}'",
                    f"{stage} --jq {wrong}", f"{stage} --key-from {wrong}", f"{replay} --where {wrong}",
                    f"{replay} --jq {wrong}", f"{load} skip --where {wrong}", f"{load} skip --jq {wrong}",
                    f"{load} keyless --key-from {wrong}", f"{load} keyless --timestamp-from {wrong}"):
        equal((command, run(command, 2)), (command, []))
        assert "$timestamp / 1000" in run.said, (command, run.said)
    equal(run("consume out dlq") + run("consume in -g g"), ["1"])


def test_numbers_and_strings_compare_as_in_python(root):
    run, rand = Shell(root), random.Random(int(os.environ.get("SPOOL_SEED", "1")))
    numbers = ["0", "-1", "7", "9.5", "100", "0.1", "9007199254740993", "89490200001234567890123"]
    texts = [*numbers, "007", " 7", "+7", "9.50", "1e2", "-0", "9007199254740992", "89490200001234567890124", "", "n/a",
             "0x10", "NaN"]
    tests = {"==": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
             ">=": operator.ge}
    rows = [(number, text, rand.random() < 0.5) for number in numbers for text in texts]
    run("produce in", text="\n".join(f'["{t}",{n}]' if swapped else f'[{n},"{t}"]' for n, t, swapped in rows))

    def expected(sign, number, text, swapped):
        is_word = text in ("n/a", "0x10", "NaN")
        if is_word and sign not in ("==", "!="):
            return "error"
        pair = [decimal.Decimal(number), decimal.Decimal("-Infinity" if is_word or not text else text)]
        return json.dumps(tests[sign](*reversed(pair) if swapped else pair))

    programs = [(sign, f".[0] {sign} .[1]") for sign in tests]
    programs += [("==", ".[1] as $x | .[0] | IN($x)"), ("==", "IN(.[0]; .[1])"), ("<", ".[:1] < .[1:]")]
    for sign, program in programs:
        got = run(f"""consume in --jq 'try ({program}) catch "error"'""")
        for row, result in zip(rows, got, strict=True):
            equal((program, row, result), (program, row, expected(sign, *row)))


def test_what_stays_as_in_jq(root):
    run = Shell(root)
    run("produce in -k 5", text='{"n":"5","s":"ab"}')
    for program, result in [('.n < "10"', "false"), ("[.n, 10] | sort", '[10,"5"]'), ("[.n, 10] | max", "5"),
                            ("[.n, 5] | unique | length", "2"), (".s * 2", "abab"), ('"0" as $z | $z * 3', "000"),
                            ("(.n | tonumber) * 2", "10"), (".n * 2", "error"), ("2 * $key", "error"),
                            (".n *= 2", "error"), ("2 * $rate", "error")]:
        equal((program, run(f"""consume in --arg rate 3 --jq 'try ({program}) catch "error"'""")), (program, [result]))


def test_the_numbers_of_a_schema(root):
    run = Shell(root)
    run.append("m.proto", 'syntax = "proto3"; message M { int64 id = 1; }')
    run("produce in --value-schema m.proto:M", text='{"id":10}')
    for program, result in [('.id > "9"', "true"), (".id * 2", "20"), ('.id > ""', "true"), ('.id == "x"', "false"),
                            ('.id < "x"', "error")]:
        got = run(f"""consume in --value-schema m.proto:M --jq 'try ({program}) catch "error"'""")
        equal((program, got), (program, [result]))


def test_a_filter_that_stores_decoded_records(root):
    run = Shell(root)
    write_schema(run, n="int")
    run(f"produce in {AVRO}", text='{"n":1}\n' * 2)
    for n, (options, warnings, reading) in enumerate([
            ("--jq 'select(.n > 0)'", 1, ""), ("-J --jq '{value: .}'", 1, ""), ("--jq .", 0, ""),
            ("--jq 'select(.n > 0) | {n}'", 0, ""), ("--jq 'select(.n > 0)' --to-value-schema r.avsc", 0, AVRO)]):
        for job in f"consume in -g g{n} --to t{n}", f"replay in --speed max --to-topic t{n}":
            run(f"{job} {AVRO} {options}")
            equal((job, run.said.count("--to-value-schema")), (job, warnings))
        equal(run(f"consume t{n} {reading}"), ['{"n":1}'] * 4)


def test_an_array_that_is_split_twice(root):
    run = Shell(root)
    for n, (options, text, warnings) in enumerate([
            ("--input json --jq '.[]'", '[{"a":1},{"a":2}]', 1), ("--input json --jq '.[]'", '{"a":1,"b":2}', 0),
            ("--input json --jq '.a[]'", '[{"a":[1,2]}]', 0), ("--jq '.[]'", "[1]\n[2]", 0)]):
        run(f"produce t{n} {options}", text=text)
        equal((n, run.said.count("warning"), run(f"consume t{n}")), (n, warnings, ["1", "2"]))


def test_dead_letter_headers_quote_no_values(root):
    run = Shell(root)
    run("produce in", text='{"card":"(secret"}')
    calls = ["error", "fromjson", "tonumber", "fromdate", 'strptime("%Y")', "test(.)", "@base64d", ". + 1", ".[]",
             "try fromjson catch error", 'capture("x") // error']
    for n, program in enumerate(["error", *(f".card | {call}" for call in calls), 'error("own text")']):
        run(f"consume in -g g{n} --to out --dead-letter dlq --jq '{program}'")
    headers = run(r"consume dlq -F '%h\n'")
    equal((len(headers), [line for line in headers if "secret" in line]), (len(calls) + 2, []))
    assert "own text" in headers[-1], headers


def test_a_small_stack(root):
    run = Shell(root)
    run("produce in", text="[" * 1000 + "]" * 1000)
    for program in "walk(.)", "def f: [f]; f":
        done = subprocess.run([SPOOL, *run.where, "consume", "in", "--jq", program], cwd=run.folder,
                              capture_output=True, text=True, check=True,
                              preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_STACK, (1 << 20, 1 << 20)))
        assert done.stdout or "deep" in done.stderr, done


def test_the_hint_for_inputs(root):
    run = Shell(root)
    run("consume in --jq '[inputs] | length'", 2)
    assert "jq -n " in run.said, run.said


if __name__ == "__main__":
    main(globals())
