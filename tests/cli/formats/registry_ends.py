#!/usr/bin/env python3
# ctest: slow
"""Replay between two schema registries, writing for a JSON Schema, and Python's Protobuf indexes."""

import contextlib
import json
import os
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main
from schema_registry import Registry

os.environ["no_proxy"] = "*"
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "user", "type": "string"}]}
ANA = '{"user":"ana"}\n'
REPLAY = "replay t --profile old --to-profile new --speed max"
ENCODE = "-J --pipe cat --value-schema registry --to-value-schema registry"


def run(root, words, given="", says=None, status=0):
    """Standard error has `says` once, or is empty."""
    Path(root, "config").touch()
    done = subprocess.run([SPOOL, *words.split()], input=given, capture_output=True, text=True, cwd=root,
                          env=os.environ | {"SPOOL_CONFIG": "config"}, check=False)
    assert done.returncode == status and (done.stderr.count(says) == 1 if says else not done.stderr), done
    return done.stdout


@contextlib.contextmanager
def two_ends(root):
    with Registry() as old, Registry(authorization="Basic YTpi") as new:
        Path(root, "secret").write_text("login=a:b")
        Path(root, "config").write_text("".join(
            f"[{name}]\nbootstrap.servers=127.0.0.1:{Server(f'{root}/{name}', '-c', 'log.retention.ms=-1').port}\n"
            f"schema.registry.url={end.url}\n"
            for name, end in (("old", old), ("new", new))) + "basic.auth.user.info=${f:secret:login}\n"
            "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider")
        old.add("t-value", json.dumps(ORDER))
        run(root, "produce t --profile old --value-schema registry", ANA * 2)
        yield old, new


def test_copies(root):
    with two_ends(root) as (old, new):
        run(root, REPLAY + " -q", says="schema id 1, which is unknown")
        new.add("t-value", json.dumps(ORDER, sort_keys=True))
        new.requests.clear()
        run(root, REPLAY)
        equal(len(new.requests), 1)
        run(root, "produce t --profile old", "\0\0\0\1\1 only looks framed")
        run(root, REPLAY)
        old.add("t-key", '"string"')
        new.add("t-key", '"long"')
        run(root, "produce t --profile old --key-schema registry -k a", "text")
        for more in ("", " -J --pipe cat", " --dead-letter dead", " -J --exec cat --dead-letter dead"):
            run(root, REPLAY + more, says="keys copied to 't' keep schema id 2, which is another schema", status=5)
        equal(set(run(root, "consume t --profile new -F %K\\n").split()), {"-1"})
        equal(run(root, "consume dead --profile old"), "")
        new.authorization = "other"
        run(root, REPLAY, says="cannot compare")
        os.remove(root + "/secret")
        run(root, REPLAY, says="cannot compare")
        old.requests.clear()
        run(root, "replay t --profile old --to-profile old --to-topic u --speed max")
        equal(old.requests, [])


def test_results(root):
    with two_ends(root) as (old, new):
        new.add("other-value", '"long"')
        new.add("t-value", json.dumps(ORDER))
        run(root, f"{REPLAY} {ENCODE}")
        equal(run(root, "consume t --profile new --value-schema registry"), ANA * 2)
        run(root, f"{REPLAY} {ENCODE} --schema-registry {old.url}")
        run(root, REPLAY, says=ENCODE, status=5)
        equal(run(root, "consume t --profile new -F %I,").replace("\n", ""), "2,2,1,1,")


def test_json_schema(root):
    with Registry() as registry:
        registry.add("t-value", '{"type":"object"}', "JSON")
        registry.add("t-key", '{"type":"string"}', "JSON")
        produce = f"produce t -d log --schema-registry {registry.url} --value-schema registry"
        run(root, produce, ANA, says="not validated")
        run(root, produce + " --schema-id 1", "ana", says="invalid JSON", status=5)
        run(root, produce + " --schema-id 1 -J", json.dumps({"value": ANA.strip()}))
        run(root, produce + " --key-schema registry -k 7 -q", ANA)
        equal(run(root, r"consume t -d log -F %k%v\n"), f'\0\0\0\0\1{ANA}' * 2 + f'\0\0\0\0\2"7"\0\0\0\0\1{ANA}')


def test_protobuf_indexes(root):
    text = """syntax = "proto3"; message Order { map<string, int32> tags = 1;
              message Item { string sku = 1; } message Discount { string coupon = 1; } }"""
    Path(root, "shop.proto").write_text(text)
    for index in range(3):
        run(root, f"produce t{index} -d log -w", f"\0\0\0\0\1\4\0{chr(2 * index)}\n\1s")
    with Registry() as registry:
        registry.add("t-value", text, "PROTOBUF")
        url = "--schema-registry " + registry.url
        for index, schema, field in (
                (0, "shop.proto:Item", "sku"), (1, "shop.proto:Item", "sku"), (1, f"shop.proto:Item {url}", "sku"),
                (1, "shop.proto:Discount", "coupon"), (2, "shop.proto:Discount", "coupon"),
                (1, f"registry {url}", "coupon"), (2, f"registry {url}", "coupon")):
            equal(json.loads(run(root, f"consume t{index} -d log --value-schema {schema}")), {field: "s"})


def test_pipe_keeps_encoded_keys(root):
    Path(root, "key.avsc").write_text('"string"')
    run(root, "produce t -d log --key-schema key.avsc -k ana", ANA)
    stage = "consume t -d log -J --pipe cat"
    run(root, stage + " -g a --to a --key-schema key.avsc", says="leave out --key-schema")
    run(root, stage + " -g b --to b")
    equal(run(root, r"consume b -d log -F %k{hex}\n"), "06616e61\n")


if __name__ == "__main__":
    main(globals())
