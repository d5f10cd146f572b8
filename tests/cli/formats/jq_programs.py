#!/usr/bin/env python3
# ctest: slow
"""--jq agrees with jq on generated programs, and differs from it where spool-json(7) says so.

$JQ names another jq. From version 1.8 on, the forms in NEWER are compared too."""

import json
import os
import random
import re
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, equal, main, spool

JQ = os.environ.get("JQ", "jq")
# Each <X> becomes a form of that kind: any Expression, or one Number, String, Array, Object, Condition or Path.
FORMS = {
    "E": """<N> ¦ <S> ¦ <A> ¦ <O> ¦ <C> ¦ <P> ¦ <E>, <E> ¦ <E> | <F> ¦ <E> | <F> ¦ <A>[] ¦ <E> // <E> ¦ select(<C>)
        ¦ if <E> then <E> elif <C> then <E> else empty end ¦ <E> + <E> ¦ <E> - <E> ¦ <S> < <S> ¦ <E> or <E>
        ¦ <E> as $v | [$v, <E>] ¦ <A> as [$p, $q] | {$p, q: $q} ¦ . as {$n, o: {k: $k}} | [$n, $k] ¦ "<\\(<J>)\\(<J>)"
        ¦ def f(g; $v): [g, $v]; f(<E>; <E>) ¦ def f: if . < 9 then . + 3 | f else . end; .n | f
        ¦ reduce <E> as $v ([]; [$v] + .) ¦ foreach <A>[] as $v (0; . + 1; [$v, .]) ¦ {a: <E>, <S>: <E>}
        ¦ <P> = <E> ¦ <P> |= [., .] ¦ <P> += <E> ¦ <P> //= <N> ¦ del(<P>) ¦ path(<P>) ¦ first(<E>) ¦ limit(2; <E>)
        ¦ [try error(<S>) catch .] ¦ [<E>?] ¦ range(.n; 4) ¦ .n | while(. < 9; . + 4), until(. > 9; . + 4)
        ¦ <S> | capture("(?<first>[a-z])(?<digit>[0-9])?"), scan("[a-z]+"), scan("(a)(b)"), splits(", *")""",
    "J": ".n ¦ .s ¦ .a[] ¦ .x ¦ .o",
    "F": """length ¦ type ¦ not ¦ keys ¦ add ¦ .[0] ¦ .[-1] ¦ .k ¦ .[] ¦ [.[]?] ¦ [.k?] ¦ .[1:] ¦ .[:-1] ¦ [..]
        ¦ [paths] ¦ flatten ¦ sort ¦ unique ¦ min ¦ max ¦ to_entries ¦ values ¦ scalars ¦ iterables ¦ floor
        ¦ ascii_upcase ¦ explode ¦ map([.]) ¦ map_values(type) ¦ has("k") ¦ contains(.) ¦ tojson | fromjson
        ¦ any ¦ all ¦ [., 1, "1", {k: 1}] | sort""",
    "N": """.n ¦ 2 ¦ 0.5 ¦ -3 ¦ <N> + <N> * <N> ¦ <N> - <N> - 1 ¦ <N> / 4 ¦ <N> % 3 ¦ -<N> ¦ <A> | length ¦ <S> | length
        ¦ <N> | ceil ¦ <N> | round ¦ <N> | fabs | sqrt ¦ pow(<N>; 2) ¦ <S> | utf8bytelength ¦ .t | todate | fromdate
        ¦ .t | gmtime | mktime | . % 1000 ¦ .n | tostring | tonumber""",
    "S": """.s ¦ "a1, ab" ¦ "k" ¦ <S> + <S> ¦ <S>[1:4] ¦ <S> | ltrimstr("a") ¦ <S> | rtrimstr("b") ¦ <S> | @base64
        ¦ <S> | @base64 | @base64d ¦ <S> | @json ¦ <S> | @sh ¦ [<S>, .n, null] | @csv ¦ [<S>, true] | @tsv
        ¦ @uri "q=\\(.n)&\\(.t | todate)" ¦ <S> | sub("(?<x>[ab])"; .x + .x) ¦ <S> | gsub("A"; "-"; "i") ¦ .s * 2
        ¦ <S> | explode | implode ¦ [<S>, .n, null] | join("/") ¦ .t | strftime("%a %d %b %Y %j %H") ¦ .x | tojson""",
    "A": """.a ¦ [] ¦ [<E>] ¦ <A> + <A> ¦ <A> - <A> ¦ <A>[.n:] ¦ <A> | sort_by(type) ¦ <A> | group_by(numbers > 1)
        ¦ <A> | unique_by(type) ¦ <A> | [min_by(type), max_by(type)] ¦ <A> | reverse ¦ <A> | indices(1)
        ¦ <A> | flatten(1) ¦ [<A>, <A>] | transpose ¦ [[.a, .a] | combinations] ¦ <S> / "b" ¦ <O> | keys_unsorted
        ¦ .t | gmtime ¦ .t | todate | strptime("%Y-%m-%dT%H:%M:%SZ") ¦ [paths(type == "string")]""",
    "O": """.o ¦ . ¦ {n, "s"} ¦ <O> + <O> ¦ <O> * {o: <O>} ¦ <O> | with_entries(.key += "_") ¦ INDEX(.a[]; type)
        ¦ <O> | walk(if type == "number" then . + 1 else . end) ¦ setpath(["z", 1]; <N>)
        ¦ delpaths([["a", 0], ["n"]])""",
    "C": """true ¦ .n > 1 ¦ <N> <= <N> ¦ <A> == <A> ¦ <O> != <O> ¦ <C> and <C> or <C> ¦ <S> | test("^A"; "i")
        ¦ <S> | startswith("a") ¦ <S> | inside("a1, ab") ¦ .n | IN(1, 2) ¦ any(.a[]; . == 1) ¦ <S> | in({k: 1})""",
    "P": """.n ¦ .x ¦ .o.k ¦ .z.y ¦ .a[1] ¦ .a[] ¦ .o[] ¦ .x.k ¦ .x[0] ¦ <P>, <P> ¦ .a[] | select(numbers > 1)
        ¦ .z // .n ¦ getpath(["o", "k"])""",
}
NEWER = {
    "E": """try <E> catch 0 ¦ <E>? ¦ <P> |= empty ¦ <P> |= <F> ¦ pick(<P>) ¦ if <C> then 1 end ¦ last(<E>) ¦ nth(1; <E>)
        ¦ skip(1; <E>) ¦ limit(0; <E>) ¦ add(<E>) ¦ isempty(<E>) ¦ label $out | <E> | ., break $out ¦ <E> / <E>
        ¦ 1 + <N> as $v | [$v] ¦ {a: <N> + 1 | [.]} ¦ .a[1:2] = <E> ¦ .a[:2][] |= [.] ¦ del(.a[1:3], .a[0])
        ¦ .a[<N>] ¦ .s[<N>:<N>] ¦ .s * .n ¦ <S> | [match("(a)(?<x>b)?"; "g") | .offset, .captures[].string]
        ¦ limit(3; .n | repeat(. + 1)) ¦ reduce .a[] as $v (0; select($v)) ¦ IN(<E>; <E>) ¦ .s | sub("a"; "1", "2")""",
    "F": """numbers | abs ¦ trim ¦ ltrim ¦ rtrim ¦ toboolean ¦ ltrimstr("a") ¦ trimstr("a") ¦ index("b")
        ¦ rindex("a") ¦ reverse
        ¦ from_entries ¦ walk(values) ¦ first ¦ last ¦ isnan ¦ finites ¦ getpath(["k", 0]) ¦ del(.k) ¦ del(.[0])""",
    "S": '<S> | @uri ¦ <S> | @uri | @urid ¦ <S> | @html ¦ "abc" | gsub("b*"; "-") ¦ <S> | gsub("^a"; "")',
}


def forms():
    version = subprocess.check_output([JQ, "--version"], text=True)
    newer = NEWER if tuple(map(int, re.findall(r"\d+", version)[:2])) >= (1, 8) else {}
    return {kind: [form.strip() for form in f"{text}¦{newer.get(kind, '')}".split("¦") if form.strip()]
            for kind, text in FORMS.items()}


def generate(rand, table, kind, depth):
    choices = table[kind] if depth > 0 else table[kind][:6 if kind == "E" else None]
    if depth <= 0 and kind != "E":
        choices = [form for form in choices if not re.search("<[A-Z]>", form)]
    return re.sub("<([A-Z])>", lambda m: f"({generate(rand, table, m[1], depth - 1)})", rand.choice(choices))


def value(rand, depth=2):
    if depth == 0 or rand.random() < 0.6:
        return rand.choice([None, True, False, 0, 1, 1, 2, -1.5, "", "ab", "true", " a\tb "])
    items = [value(rand, depth - 1) for _ in range(rand.randrange(4))]
    return rand.choice([items, dict(zip(["k", "key", "value"], items, strict=False))])


def test_generated_programs(root):
    rand, table = random.Random(int(os.environ.get("SPOOL_SEED", "1"))), forms()
    lines = [json.dumps({"n": rand.randrange(-2, 5),
                         "s": rand.choice(["ab", "A1, b", "a\"'<\\\n", "\u00e9a\U0001f600b"]),
                         "a": [value(rand) for _ in range(rand.randrange(5))], "o": {"k": value(rand), "j": 1},
                         "x": value(rand), "t": rand.randrange(2 * 10**9)}) for _ in range(12)]
    data = "\n".join(lines).encode()
    spool(root, "produce", "t", input=data)
    differences, results = {}, 0
    for _ in range(20):
        programs = [generate(rand, table, "E", rand.randrange(1, 4)) for _ in range(60)]
        whole = ",".join(f"(try [{program}] catch null)" for program in programs)
        wanted = subprocess.check_output([JQ, "-c", whole], input=data, env=os.environ | {"TZ": "UTC"}).splitlines()
        got = spool(root, "consume", "t", "--strict", "--jq", whole).splitlines()
        for i, pair in enumerate(zip(wanted, got, strict=True)):
            # Versions of jq spell numbers differently, and have only doubles.
            a, b = (json.loads(text, object_pairs_hook=tuple, parse_int=rounded, parse_float=rounded) for text in pair)
            results += bool(b)
            if a != b:
                differences[programs[i % len(programs)]] = (lines[i // len(programs)], *pair)
    assert not differences, "\n".join(f"{p}\n  {differences[p]}" for p in sorted(differences, key=len)[:8])
    assert results > 8000, results


def rounded(text):
    return f"number {float(text) + 0:.12g}"


def test_spellings_exact_integers_and_dates(root):
    text = r'{"id":9007199254740993,"eur":1.50,"s":"\u00e9\/","big":1E400}'
    spool(root, "produce", "t", "--value", text.replace(",", ", "), "-k", "k", "-H", "h=1", "-H", "h=2")
    for program, want in {
        ".": text, ".id + 2, .id * 1000 / 1000, .id % 10": "9007199254740995 9007199254740993 3",
        ".eur + 0, .s, (.s | tojson)": '1.5 \u00e9/ "\u00e9/"',
        "[$key, $headers, $topic, $offset]": '["k",{"h":"2"},"t",0]',
        '"2026-01-01T01:00:00.25+01:00" | fromdate': "1767225600.25",
        '"2026-01-01 01 +0100" | strptime("%F %H %z") | mktime': "1767225600", "env.GIVEN": "x",
        # Each would pass a limit if it were quadratic.
        '[range(5e4) | "\\(.)"] | (add, join(","), (map([.]) | add), (.[] |= 1), del(.[1:][])) | length':
            "238890 288889 50000 50000 1",
        '[range(3e4) | {key: "k\\(.)", value: .}] | from_entries | .[] += 1 | pick(.[]) | add': "450015000",
        "reduce range(1000) as $n ({}; .[$n | tostring] = $n) | length": "1000",
    }.items():
        equal(spool(root, "consume", "t", "--jq", program, env=os.environ | {"GIVEN": "x"}).decode().split(),
              want.split())
    equal(spool(root, "consume", "t", "-F", '%v{{e: .eur}} %v{"\\("}")"} %v{keys | length} <%v{.[]}> %v{.[] | nulls}'),
          b'{"e":1.5} } 4 <> null')
    equal(spool(root, "consume", "t", "--csv", "([1, 2] | add),$headers.h").splitlines()[1], b"3,2")


def test_limits_are_not_caught_and_typos_are_refused(root):
    spool(root, "produce", "t", "--value", "1")
    for program in ["def f: f; f", "[range(1e18)]", '"x" * 1e12', ".[1e9]? // ([] | .[1e9] = 1)",
                    "reduce range(2000) as $n (0; [.])", "reduce range(99) as $n (0; [., .]) | . == ."]:
        equal(spool(root, "consume", "t", "--strict", "--jq", f"1, try ({program}) catch 0", status=5), b"")
    for typo in ['type == "buy"', '(.a | type) != "str"', ".day > 2026-11-10", ".level == error", ".content-type",
                 ".a = 1"]:
        spool(root, "consume", "t", "--where", typo, status=2)
        spool(root, "consume", "t", "--jq", typo)
    for name in ["type", "keys", "now"]:
        spool(root, "produce", "u", "--value", "{}", "--key-from", name, status=2)
    done = subprocess.run([SPOOL, "consume", "-d", root, "t", "--jq", "tostream"], capture_output=True, check=False)
    assert done.returncode == 2 and b"--pipe 'jq -rc tostream'" in done.stderr, done


if __name__ == "__main__":
    main(globals())
