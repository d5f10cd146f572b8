"""Compiles Protobuf schemas with protoc, and has spool encode and decode records with them."""

import itertools
import subprocess
from pathlib import Path

from harness import SPOOL

import venv_packages  # noqa: F401
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.type import money_pb2

GOOGLE_TYPES = Path(money_pb2.__file__).parent
HEX = ("-F", r"%v{hex}\n")
TOPICS = (f"t{n}" for n in itertools.count())
PROTO3 = 'syntax = "proto3";\n'


def spool(root, *argv, given=(), status=0, program=SPOOL):
    done = subprocess.run([program, *argv, "-d", "log"], cwd=root, capture_output=True, timeout=100,
                          input="".join(line + "\n" for line in given).encode())
    errors = done.stderr.decode()
    assert done.returncode == status and "libprotobuf" not in errors, (argv, done.returncode, errors)
    return errors if status else done.stdout.decode().split("\n")[:-1]


def write(root, name, text):
    Path(root, name).parent.mkdir(parents=True, exist_ok=True)
    Path(root, name).write_text(text)


def compiled(root, name, text):
    """Writes a schema, and returns a function from message names to Python classes."""
    write(root, name, text)
    subprocess.run(["protoc", "-I.", f"-Igoogle/type={GOOGLE_TYPES}", "--include_imports", "-oset", name],
                   cwd=root, check=True)
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path(root, "set").read_bytes()).file:
        pool.Add(file)
    return lambda message: message_factory.GetMessageClass(pool.FindMessageTypeByName(message))


def decode(root, schema, records, *options, **how):
    topic = next(TOPICS)
    spool(root, "produce", topic, *HEX, given=[record.hex() for record in records])
    return spool(root, "consume", topic, "--value-schema", schema, *options, **how)


def encode(root, schema, lines, *options, topic=None):
    topic = topic or next(TOPICS)
    spool(root, "produce", topic, "--value-schema", schema, *options, given=lines)
    return [bytes.fromhex(line) for line in spool(root, "consume", topic, *HEX)]


def refused(root, schema, line, cause, *options, status=5):
    errors = spool(root, "produce", "bad", "--value-schema", schema, *options, given=[line], status=status)
    assert cause in errors, (line, cause, errors)
