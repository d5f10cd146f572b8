#!/usr/bin/env python3
# ctest: slow
"""The schema registry client against Confluent's serializers and a stand-in registry.

With SPOOL_TEST_REGISTRY=URL, runs only the interoperability tests, against that empty registry.
registry_real.py starts one."""

import base64
import contextlib
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import uuid
from pathlib import Path

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from client_properties import Cluster
from harness import SPOOL, equal, main
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, topic_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.serialization import SerializationContext
from schema_registry import Registry, error

REAL = os.environ.get("SPOOL_TEST_REGISTRY")
SECRET = "s3cret"
BY_TOPIC = {"subject.name.strategy": topic_subject_name_strategy}
SKIP = "--skip-undecodable"
os.environ["no_proxy"] = "*"


def record(name, **fields):
    return json.dumps({"type": "record", "name": name, "fields": [
        {"name": n, "type": t, **({"default": None} if isinstance(t, list) else {})} for n, t in fields.items()]})


def framed(schema_id, payload=b"\x02"):
    return struct.pack(">bI", 0, schema_id) + payload


def reference(name):
    return {"name": name, "subject": name, "version": 1}


class Topic:
    def __init__(self, root, url, name="t"):
        self.root, self.url, self.name = root, url, name
        self.context = SerializationContext(name, "value")

    def file(self, name, text):
        Path(self.root, name).write_text(text)
        return f"{self.root}/{name}"

    def argv(self, command, *more, schema="registry", config=()):
        lines = (f"schema.registry.url={self.url}", "schema.registry.retries.wait.ms=1", *config)
        options = ("--value-schema", schema, "--command-config", self.file("config", "\n".join(lines)))
        return [SPOOL, command, self.name, "-d", self.root + "/log", *more, *(options if schema else ())]

    def run(self, *argv, given="", status=0, says="", **options):
        done = subprocess.run(self.argv(*argv, **options), input=given, capture_output=True, text=True, timeout=100)
        assert done.returncode == status and says in done.stderr and SECRET not in done.stderr, (options, done)
        return done.stdout.splitlines()

    def put(self, *values):
        lines = (json.dumps({"value": {"base64": base64.b64encode(v).decode()}}) for v in values)
        self.run("produce", "-J", given="\n".join(lines), schema=None)

    def put_with_id(self, header, value):
        header, value = ({"base64": base64.b64encode(data).decode()} for data in (header, value))
        line = json.dumps({"value": value, "headers": [["__value_schema_id", header]]})
        self.run("produce", "-J", given=line, schema=None)

    def raw(self):
        return [bytes.fromhex(line) for line in self.run("consume", "-F", r"%v{hex}\n", schema=None)]

    def read(self, *argv, **options):
        return [json.loads(line) for line in self.run("consume", *argv, **options)]

    def write(self, value, *argv, **options):
        self.run("produce", *argv, given=json.dumps(value), **options)

    def accepts(self, *config):
        equal(self.read(config=config), [1])

    def rejects(self, status, says, *config):
        equal(self.read(SKIP, "-g", "g", config=config, status=status, says=says), [])


@contextlib.contextmanager
def interop(root, name):
    with Registry() as registry:
        url = REAL or registry.url
        yield Topic(root, url, name), SchemaRegistryClient({"url": url})


@contextlib.contextmanager
def one_record(root, **options):
    with Registry(**options) as registry:
        topic = Topic(root, registry.url, "one")
        topic.put(framed(registry.add("one-value", '"int"')))
        yield topic, registry


def test_interop_versions(root):
    with interop(root, "versions") as (t, client):
        schemas = record("User", id="long"), record("User", id="long", mail=["null", "string"])
        values = [{"id": 1}, {"id": -2, "mail": "\u00e9@x"}]
        data = [AvroSerializer(client, s, conf=BY_TOPIC)(v, t.context) for s, v in zip(schemas, values, strict=True)]
        t.put(*data)
        old = t.file("old.avsc", json.dumps(json.loads(schemas[0]), indent="\t"))
        t.write(values[0], schema=old)
        t.write(values[1])
        equal(t.raw(), data * 2)
        equal(t.read(), values * 2)
        equal(t.read(schema=old), values * 2)
        t.read("--schema-registry", "", schema=old, status=5, says="add --schema-registry")
        t.put(framed(987654))
        equal(t.read(status=5, says="schema id 987654"), values * 2)


def test_interop_registration(root):
    with interop(root, "new") as (t, client):
        path = t.file("a.avsc", record("A", n="int"))
        t.write({"n": 1}, status=3, says="--register")
        t.write({"n": 1}, schema=path, status=3, says="--register")
        assert "new-value" not in client.get_subjects()
        t.write({"n": 1}, "--register", "--key-schema", t.file("k.avsc", '"string"'), "-k", '"k"', schema=path)
        equal([AvroDeserializer(client, conf=BY_TOPIC)(v, t.context) for v in t.raw()], [{"n": 1}])
        equal(client.get_latest_version("new-key").schema.schema_str, '"string"')
        equal(t.read("--key-schema", "registry", "-F", r"[%k,%v]\n"), [["k", {"n": 1}]])
        t.write({}, schema=t.file("b.avsc", record("B")), status=3, says="--register")


def test_interop_references(root):
    with interop(root, "refs") as (t, client):
        leaf, pair = SchemaReference("Leaf", "a/b c?d", 1), SchemaReference("Pair", "pair", 1)
        client.register_schema(leaf.subject, Schema(record("Leaf", n="int"), "AVRO"))
        client.register_schema(pair.subject, Schema(record("Pair", a="Leaf", b="Leaf"), "AVRO", [leaf]))
        schema = Schema(record("Top", pair="Pair", leaf="Leaf"), "AVRO", [leaf, pair])
        value = {"pair": {"a": {"n": 1}, "b": {"n": 2}}, "leaf": {"n": 3}}
        data = AvroSerializer(client, schema, conf=BY_TOPIC)(value, t.context)
        t.put(data)
        t.write(value)
        equal((t.raw(), t.read()), ([data] * 2, [value] * 2))


def test_interop_bytes(root):
    with interop(root, "bytes") as (t, client):
        data = AvroSerializer(client, '"bytes"', conf=BY_TOPIC)(b"abc" * 50, t.context)
        t.write("YWJj" * 50)
        equal((t.raw(), t.read()), ([data], ["YWJj" * 50]))


def test_interop_json_schema(root):
    with interop(root, "json") as (t, client):
        value = {"a": [1, "x y"]}
        schema = '{"$schema": "http://json-schema.org/draft-07/schema#", "title": "T", "type": "object"}'
        data = JSONSerializer(schema, client, conf=BY_TOPIC)(value, t.context)
        t.put(data, data[:5] + b'{\n "n": 123456789012345678901234567890\n}', data[:-1], data[:5] + b'"\xff"')
        equal(t.read(SKIP, says="invalid JSON"), [value, {"n": 123456789012345678901234567890}])
        t.write(value, says="not validated")
        equal(t.raw()[-1], data[:5] + json.dumps(value).encode())
        t.read(schema=t.file("a.avsc", '"int"'), status=5, says="its type is JSON")


def test_interop_protobuf_imports(root):
    with interop(root, "proto") as (t, client):
        t.file("money.proto", 'syntax = "proto3"; package p; message Money { int32 cents = 1; }')
        path = t.file("order.proto", 'syntax = "proto3"; package p; import "money.proto";'
                      "message First { int32 n = 1; } message Order { message Line { Money price = 1; } }")
        value = {"price": {"cents": 5}}
        t.write(value, "--register", schema=path + ":Order.Line")
        t.write(value, schema=path + ":Order.Line")
        t.write({"n": 1})
        latest = client.get_latest_version("proto-value")
        equal([r.subject for r in latest.schema.references], ["money.proto"])
        equal(t.raw(), [framed(latest.schema_id, bytes.fromhex(h)) for h in ["0402000a020805"] * 2 + ["000801"]])
        t.put(*(framed(latest.schema_id, bad) for bad in (b"", b"\x01", b"\x02", b"\x02\x7e", b"\xfe" * 9)))
        equal(t.read(SKIP, says="message indexes"), [value, value, {"n": 1}])


def test_interop_subject_and_id(root):
    with interop(root, "chosen") as (t, client):
        old, new = (client.register_schema("shared", Schema(s, "AVRO"))
                    for s in (record("S", n="int"), record("S", n="int", m=["null", "int"])))
        path = t.file("s.avsc", record("S", n="int"))
        equal(t.run("produce", "--subject", "shared", "--report=%I %v", given='{"n":1}'), [f'{new} {{"n":1,"m":null}}'])
        t.write({"n": 1}, "--subject", "shared", "-X", "use.latest.version=true", schema=path)
        t.write({"n": 1}, "--subject", "shared", schema=path, config=["value.subject.name.strategy=RecordNameStrategy"])
        t.write({"n": 1}, "--schema-id", str(old))
        t.write({"n": 1}, "--schema-id", str(old), "--schema-registry=", schema=path)
        equal(t.raw(), [framed(new, b"\2\0")] * 2 + [framed(old)] * 3)
        for schema in "registry", None:
            equal(t.read("-F", r"[%I,%I{key}]\n", schema=schema), [[new, -1]] * 2 + [[old, -1]] * 3)
        t.write({"n": 1}, "--schema-id", "987654", status=3, says="schema id 987654")
        t.write({"n": 1}, "--subject", "shared", schema="registry:S", status=2, says="only Protobuf")
        t.write({"n": 1}, "--subject", "shared", "--schema-registry=", schema=path, status=2, says="--subject needs")


def test_interop_message_name(root):
    with interop(root, "named") as (t, _):
        path = t.file("n.proto", 'syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; }')
        t.write({"a": 1}, "--register", schema=path + ":A")
        t.write({"b": 2}, schema="registry:B")
        equal(t.read(), [{"a": 1}, {"b": 2}])
        equal(t.read("--schema-registry=", schema=path + ":A"), t.read())
        t.write({}, schema="registry:C", status=2, says="'C'")
        t.read(schema="registry:B", status=2, says="for writing")


def test_interop_exec_and_replay(root):
    with interop(root, "source") as (t, client):
        client.register_schema("source-value", Schema(record("In", n="int"), "AVRO"))
        out_id = client.register_schema("out-value", Schema(record("Out", m="int"), "AVRO"))
        t.run("produce", given='{"n":1}\n{"n":2}')
        t.run("replay", "--to-topic", "big", "--where", ".n > 1", "--speed", "max")
        equal(Topic(root, t.url, "big").raw(), t.raw()[1:])
        encode = "--to-value-schema", "registry"
        for group, how in enumerate([(), ("-J",), ("--stream",), ("--stream", "-J")]):
            t.run("consume", "-g", str(group), "--exec", """sed -u 's/"n"/"m"/'""", "--to", "out", *encode, *how)
        t.run("consume", "-g", "bad", "--exec", "cat", "--to", "out", *encode, status=5, says="cannot encode the value")
        t.run("consume", "-g", "bad", "--exec", "cat", "--to", "none", *encode, status=3, says="none-value")
        t.run("consume", "-g", "bad", "--to", "out", *encode, status=2, says="--jq .")
        equal(t.read("-g", "bad", "--peek"), [{"n": 1}, {"n": 2}])
        equal(Topic(root, t.url, "out").raw(), [framed(out_id), framed(out_id, b"\4")] * 4)


def test_ids_and_references_are_per_context(root):
    with Registry() as registry, Registry() as linked:
        registry.contexts[":.linked:"] = linked
        for context, name in (registry, "orders"), (linked, "refunds"):
            context.add("L", record("L", **{name: "int"}))
            schema_id = context.add(name + "-value", record("Top", leaf="L"), references=[reference("L")])
            t = Topic(root, registry.url, name)
            t.put(framed(schema_id))
        t.write({"leaf": {"refunds": 1}})
        equal(sorted(t.read("-t", "orders"), key=str), [{"leaf": {"orders": 1}}] + [{"leaf": {"refunds": 1}}] * 2)


def test_not_found_is_not_remembered(root):
    with one_record(root) as (t, registry), Registry() as lagging:
        t.accepts(f"schema.registry.url={lagging.url},{registry.url}")
        registry.add("L", record("L", n="int"))
        t.put(*[framed(1)] * 2, *[framed(registry.add("A", record("A", leaf="L"), references=[reference("L")]))] * 2)
        missing = error(40403, "Schema not found")
        registry.faults = [missing, (200, registry.schemas[0]), (200, registry.schemas[2]), missing]
        equal(t.read(SKIP), [1, 1, {"leaf": {"n": 1}}])


def test_properties_are_heeded_or_refused(root):
    with one_record(root) as (t, registry):
        for line in ("use.schema.id=1", "use.schema.guid=x", "use.latest.with.metadata=a=b", "context.name.strategy=My",
                     "value.schema.id.serializer=HeaderSchemaIdSerializer", "reference.subject.name.strategy=My"):
            t.write(1, "-X", line, status=2, says=f"property {line.split('=')[0]}: not supported")
        for line in "context.name.strategy=My", "value.schema.id.deserializer=My":
            t.rejects(2, "property", line)
        t.read("-X", "request.header.=c", status=2, says="header name")
        t.accepts("request.header.X-Tenant=blue", "context.name.strategy=io.confluent.NullContextNameStrategy")
        equal(registry.last_headers["X-Tenant"], "blue")
        registry.faults = [error(42201, f"Invalid schema {'x' * 5000}, details: bad name")]
        t.write(1, "--register", schema=t.file("a.avsc", '"long"'), status=2, says="details: bad name")


def test_schema_id_in_header(root):
    with Registry() as registry:
        t, guid = Topic(root, registry.url), uuid.UUID("8f14e45f-ceea-467f-a0e6-1c3b5d7902ab")
        text = record("Z", **dict.fromkeys("abcde", "int"))
        registry.guids[str(guid)] = registry.add("t-value", text)
        proto = registry.add("p", 'syntax = "proto3"; message A {} message B { int32 b = 1; }', "PROTOBUF")
        value = {"a": 0, "b": 0, "c": 0, "d": 0, "e": 1}
        t.put_with_id(b"\1" + guid.bytes, b"\0\0\0\0\2")  # starts like a frame with id 2
        equal(t.read(schema=t.file("z.avsc", text), config=["schema.registry.url="]), [value])
        t.read(config=["value.schema.id.deserializer=PrefixSchemaIdDeserializer"], status=5, says="schema id 2:")
        copy = Topic(root, t.url, "copy")
        copy.run("produce", "-J", "--subject", "t-value", given=t.run("consume", "-J")[0])
        equal(copy.read("-F", r"[%H,%I,%v]\n"), [[0, 1, value]])
        t.put_with_id(framed(proto, b"\2\2"), b"\x08\7")
        equal(t.read("-F", r'["%I",%v]\n'), [[str(guid), value], [str(proto), {"b": 7}]])
        t.put_with_id(b"\0\0", framed(1))
        t.read(status=5, says="header __value_schema_id")


def test_framed_data_with_only_a_file(root):
    t = Topic(root, "")
    path = t.file("a.avsc", record("A", a="int", b="int", c="int", d="int", s="bytes"))
    both_ways = framed(10, b"\2\2\2\2\0")
    t.put(framed(10, b"\2\2\2\2\2x"), both_ways, b"\4\0\0\0\0", framed(10, b"\2"))
    equal([v["a"] for v in t.read(schema=path, status=5, says="schema id 10")], [1, 1, 2])
    t = Topic(root, "", "plain")
    t.put(both_ways)
    equal([v["a"] for v in t.read(schema=path)], [0])


def test_other_framings_are_named(root):
    with Registry() as registry:
        for name, start in ("Glue", b"\3\0"), ("container", b"Obj\1"), ("single-object", b"\xc3\1"):
            t = Topic(root, registry.url, name)
            t.put(start + bytes(20))
            for options in {}, {"schema": t.file("a.avsc", '"int"'), "config": ["schema.registry.url="]}:
                t.read(status=5, says={"Glue": "AWS Glue", "container": "container file"}.get(name, name + " enc"),
                       **options)


def test_each_schema_is_fetched_once(root):
    with one_record(root) as (t, registry):
        registry.add("L", record("L", n="int"))
        ids = [registry.add(name, record(name, leaf="L"), references=[reference("L")]) for name in "AB"]
        t.put(b"plain", b"\0", *[framed(i) for i in (*ids, 99, registry.add("bad", '"nonsense"'))] * 3)
        equal(t.read(SKIP, says="no registry framing"), [1] + [{"leaf": {"n": 1}}] * 6)
        equal((len(registry.requests), len(set(registry.requests))), (8, 6))  # the unknown id is not cached


def test_lookup_is_repeated_with_normalization(root):
    with one_record(root) as (t, registry):
        registry.faults = [error(40403, "Schema not found")]
        t.write(2, schema=t.file("a.avsc", ' "int" '))
        registry.add("one-value", '"long"')
        registry.faults = [error(40403, "Schema not found")] * 2 + [(200, [1, 2])]
        t.write(3, schema=t.file("a.avsc", ' "int" '))
        equal(t.raw(), [framed(1, bytes([2 * n])) for n in (1, 2, 3)])


def test_reference_limits(root):
    with Registry() as registry:
        chain = [registry.add(f"R{i}", record(f"R{i}", n="int"), references=[reference(f"R{i - 1}")] * (i > 0))
                 for i in range(66)]
        for says, schema_id in (("deep", chain[65]),
                                ("cycle", registry.add("C", '"int"', references=[reference("C")])),
                                ("found", registry.add("M", '"int"', references=[reference("gone")]))):
            t = Topic(root, registry.url, f"t{schema_id}")
            t.put(framed(chain[64]), framed(schema_id))
            equal(t.read(status=5, says=says), [{"n": 1}])


def test_faults_never_skip_a_record(root):
    with one_record(root) as (t, registry), Registry() as other, socket.socket() as closed:
        moved = (307, b"", ("Location", "/schemas/ids/1"))
        for says, faults in (("4 attempts", [error(50001, "down")] * 4), ("429", [error(429, "slow")] * 4),
                             ("denied", [error(40301, SECRET)]), ("path of the URL", [error(404, "no")]),
                             ("not a schema", [(200, b"<html>")]), ("exceeds", [(200, bytes(17 << 20))]),
                             (r"\x1b", [error(400, "\x1b[2J")]), ("loop", [moved] * 4),
                             ("another server", [(302, b"", ("Location", other.url + "/schemas/ids/1"))])):
            registry.faults = faults
            t.rejects(7, says)
            equal(faults + other.requests, [])
        registry.faults = [None, error(503, "busy"), error(429, "slow"), moved]
        equal(t.read("-g", "g"), [1])
        closed.bind(("127.0.0.1", 0))
        dead = f"schema.registry.url=http://u:{SECRET}@127.0.0.1:{closed.getsockname()[1]}"
        t.write(1, "--on-bad", "skip", config=[dead], status=7, says="4 attempts")
        registry.faults = [error(409, "incompatible")]
        t.write(1, "--register", schema=t.file("a.avsc", '"long"'), status=4, says="incompatible")
        t.write(1, config=["value.subject.name.strategy=RecordNameStrategy"], status=2, says="TOPIC-value")
        registry.schemas[0]["ruleSet"] = {"domainRules": [{"type": "ENCRYPT"}]}
        t.write(1, status=2, says="encryption")
        t.accepts(f"{dead}, {registry.url}/", "schema.registry.max.retries=0")


def test_silent_registry(root):
    with one_record(root) as (t, _), socket.create_server(("127.0.0.1", 0)) as silent:
        t.url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        silent.settimeout(60)
        for command in ("consume", "produce"):
            argv = t.argv(command, config=["schema.registry.http.read.timeout.ms=100000"])
            with subprocess.Popen(argv, stdin=subprocess.PIPE) as process, silent.accept()[0]:
                process.terminate()
                equal(process.wait(60), -signal.SIGTERM)
        t.rejects(7, "4 attempts", "schema.registry.http.read.timeout.ms=50")


def test_authentication(root):
    login = f"ana:{SECRET}/:+"
    with one_record(root, authorization="Basic " + base64.b64encode(login.encode()).decode()) as (t, registry):
        source, info = "basic.auth.credentials.source=", "basic.auth.user.info=" + login
        url = "schema.registry.url=" + registry.url.replace("//", "//{}@")
        t.accepts(source + "USER_INFO", info)
        t.accepts("schema.registry." + info)
        t.accepts(url.format(login.replace("/", "%2F")))
        t.accepts(source + "SASL_INHERIT",
                  f'sasl.jaas.config=x.PlainLoginModule required username="ana" password="{login[4:]}";')
        t.rejects(7, "authentication failed", info + "x")
        for bad in (login, f"ana:{SECRET},x"):
            t.rejects(2, "percent-encoded", url.format(bad))
        t.rejects(2, "http[s]", f"schema.registry.url=file://{root}")
        t.rejects(2, "USER:PASSWORD", "basic.auth.user.info=" + SECRET)
        t.rejects(2, "STATIC_TOKEN", "bearer.auth.credentials.source=CUSTOM")
        t.rejects(2, "bearer.auth.issuer.endpoint.url", "bearer.auth.credentials.source=OAUTHBEARER")
        t.rejects(2, "schema.registry.pasword: not supported", "schema.registry.pasword=" + SECRET)
        registry.authorization, token = "Bearer " + SECRET, "bearer.auth.token=" + SECRET
        t.accepts(token, "bearer.auth.credentials.source=STATIC_TOKEN", "bearer.auth.logical.cluster=lsrc-1")
        equal(registry.last_headers["target-sr-cluster"], "lsrc-1")
        t.rejects(2, "control characters", token + r"\r\nX: y")
        t.rejects(2, "combined", token, info)


def test_tls(root):
    def tls(**properties):
        return "\n".join(f"schema.registry.ssl.{n.replace('_', '.')}={(root + '/') * n.endswith('location')}{v}"
                         for n, v in properties.items())

    files = Cluster(root, login=True)
    files.jks("trust.jks")
    files.pkcs12("client.p12", "-in", "other.pem", "-inkey", "other.key")
    with one_record(root, tls=files.context) as (t, registry):
        ca = tls(ca_location="ca.pem")
        t.rejects(7, "certificate")
        t.accepts(ca)
        t.accepts("schema.registry.enable.ssl.certificate.verification=false")
        for store in ("trust.pem", "trust.p12", "trust.jks"):
            t.accepts(tls(truststore_location=store, truststore_password="storepw"))
        t.rejects(2, "schema.registry.ssl.truststore", tls(truststore_location="trust.p12", truststore_password=SECRET))
        wrong_name = "schema.registry.url=" + registry.url.replace("127.0.0.1", "localhost")
        t.rejects(7, "localhost'", ca, wrong_name)
        t.accepts(ca, wrong_name, tls(endpoint_identification_algorithm=""))
        files.context.load_verify_locations(root + "/ca.pem")
        files.context.verify_mode = ssl.CERT_REQUIRED
        t.rejects(7, "schema registry", ca)
        t.rejects(2, "both", ca, tls(certificate_location="other.pem"))
        t.accepts(ca, tls(certificate_location="other.pem", key_location="other.key"))
        t.accepts(ca, tls(keystore_location="client.p12", keystore_password="storepw", keystore_type="PKCS12"))
        subprocess.run(["openssl", "pkey", "-in", "other.key", "-out", "locked.key", "-aes128", "-passout",
                        "pass:" + SECRET], cwd=root, check=True)
        locked = tls(certificate_location="other.pem", key_location="locked.key")
        t.accepts(ca, locked, tls(key_password=SECRET))
        t.rejects(2, "private key", ca, locked)


if __name__ == "__main__":
    main({name: test for name, test in globals().items() if not REAL or "interop" in name})
