"""Usage: check.py BROKER
Runs each writing command with its defaults, and compares what the stock clients read with the input.
Creates files in the working directory."""

import itertools
import json
import os
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
INSTALLED = Path(os.environ["SPOOL_STOCK_CLIENTS"])
TIMEOUT = 120
READERS = {
    "KafkaJS": ["env", f"NODE_PATH={INSTALLED}/node_modules", "node", HERE / "read.js"],
    "kafka-python": [INSTALLED / "venv/bin/python", "-I", HERE / "read.py"],
}
# The values of SPOOL_NATIVE_CLIENT.
SENDERS = {"native": "auto", "librdkafka": "minimal"}
# Even one small record is compressible, because a batch that does not shrink may be sent uncompressed.
# The large one, of 3 MB, fits Kafka's default limit only when it is compressed.
INPUTS = {
    "small": [f"order {n}" + " pending" * 40 for n in range(3)],
    "large": [" ".join(f"item {n % 1000:04}" for n in range(300_000))],
}
# $IN names the input as a file, and as a topic in the directory `source` and on the cluster.
# Each command stores its records in the topic $OUT.
WRITERS = {
    "produce": "spool produce $OUT -b $B <$IN",
    "resume": "spool produce $OUT $IN -b $B --resume $OUT.state",
    "transaction": "spool produce $OUT $IN -b $B --transaction",
    "pipe": "spool produce $OUT $IN -b $B --pipe cat",
    "produce-dead": "spool produce $OUT-good $IN -b $B -J --dead-letter $OUT",
    "replay": "spool replay $IN -d source --speed max --to-bootstrap-server $B --to-topic $OUT",
    "replay-resume": "spool replay $IN -b $B --speed max --to-topic $OUT --resume $OUT.state",
    "replay-dead": "spool replay $IN -b $B --speed max --to-topic $OUT-good --exec false --dead-letter $OUT",
    "to": "spool consume $IN -b $B -g $OUT --to $OUT",
    "consume-dead": "spool consume $IN -b $B -g $OUT --exec false --dead-letter $OUT",
    "state": "spool consume $IN -b $B -g $OUT -J --to $OUT-results --state $OUT --stream "
             "--run jq -c --unbuffered '{topic: env.OUT, key: (.offset | tostring), value}'",
}


def shell(command, **variables):
    done = subprocess.run(["sh", "-c", command], env=os.environ | variables, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=False, timeout=TIMEOUT)
    assert done.returncode == 0, (command, variables, done.returncode, done.stderr[-2000:])
    return done


def write(broker):
    """Returns the values that each topic must have."""
    for name, values in INPUTS.items():
        Path(name).write_text("".join(value + "\n" for value in values))
        # A copy must not inherit the codec of its source's batches.
        shell("spool produce $IN $IN -z zstd -d source && spool produce $IN $IN -z zstd -b $B", IN=name, B=broker)
    for sender, mode in SENDERS.items():
        said = shell("spool produce probe --value x -v -b $B", B=broker, SPOOL_NATIVE_CLIENT=mode).stderr
        assert f"sending with {sender}" in said.replace("with the", "with"), said
    expected = {}
    for writer, sender, name in itertools.product(WRITERS, SENDERS, INPUTS):
        topic = f"{writer}-{sender}-{name}"
        shell(WRITERS[writer], IN=name, OUT=topic, B=broker, SPOOL_NATIVE_CLIENT=SENDERS[sender])
        expected[topic] = INPUTS[name]
    return expected


def problems(client, broker, expected):
    count = sum(map(len, expected.values()))
    done = subprocess.run([*READERS[client], broker, str(count), *expected], capture_output=True, text=True,
                          check=False, timeout=TIMEOUT)
    if done.returncode != 0:
        return [f"{client} exited with status {done.returncode}:\n{done.stderr[-2000:]}"]
    read = {topic: [] for topic in expected}
    for topic, value in map(json.loads, done.stdout.splitlines()):
        read[topic].append(value)
    # The updates of different keys reach a state topic in any order.
    return [f"{client} read other records from {topic}: {str(values)[:200]}"
            for topic, values in read.items() if sorted(values) != sorted(expected[topic])]


def main(broker):
    expected = write(broker)
    if found := [problem for client in READERS for problem in problems(client, broker, expected)]:
        codecs = shell(r"spool consume $TOPICS -b $B -F '%a{compression} %t\n' | sort -u",
                       TOPICS=" ".join(expected), B=broker).stdout
        sys.exit("\n".join([*found, "The stored codecs:", codecs]))


if __name__ == "__main__":
    main(*sys.argv[1:])
