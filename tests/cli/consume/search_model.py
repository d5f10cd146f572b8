#!/usr/bin/env python3
# ctest: threads slow
"""--last, --by-time, --during and searches on 1, 2 and 8 threads agree with a plain model, locally and with -b.

$SPOOL_SEED chooses the records and the queries."""

import heapq
import json
import os
import random
import resource
import struct
import subprocess
from collections import defaultdict, namedtuple
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Client, Server, batch, equal, eventually, main, on_terminal, spool, string
from schema_registry import Registry

SEED = int(os.environ.get("SPOOL_SEED", "1"))
EPOCH = 1_700_000_000_000
Record = namedtuple("Record", "time partition offset topic key value")
PLACE = ["-F", r"%t %p %o\n"]
FILTERS = [([], lambda r: True),
           (["--grep", "failed|lost"], lambda r: "failed" in r.value or "lost" in r.value),
           (["--grep", "absent"], lambda r: False),
           (["--key", "k1*"], lambda r: r.key.startswith("k1")),
           (["--where", '.state == "lost"'], lambda r: '"lost"' in r.value)]
WHERE, IS_LOST = FILTERS[-1]


def consume(source, *argv, cores=2, status=0, **more):
    """The lines of stdout and stderr."""
    done = subprocess.run([SPOOL, "consume", *source, *map(str, argv)], capture_output=True, text=True, check=False,
                          timeout=PATIENCE, env=os.environ | {"SPOOL_TEST_CORES": str(cores)}, **more)
    assert done.returncode == status, (SEED, argv, done.returncode, done.stderr)
    return done.stdout.splitlines(), done.stderr.splitlines()


def same(got, want, *context):
    at = next((i for i, (a, b) in enumerate(zip(got, want, strict=False)) if a != b), min(len(got), len(want)))
    assert got == want, (SEED, context, len(got), len(want), at, got[at:at + 1], want[at:at + 1])


def abort(root, topic, time):
    """Appends an aborted transaction to three partitions. It takes a client: produce would write nothing."""
    server = Server(root)
    client, name = Client(server), string("aborts")
    client.ask(10, 1, name + b"\1")  # FindCoordinator

    def init_producer_id():
        reply = client.ask(22, 0, name + struct.pack(">i", 600_000))
        return reply[4:6] == bytes(2) and reply[6:]

    producer = eventually("a producer id", init_producer_id)
    client.ask(24, 0, name + producer + struct.pack(">i", 1) + string(topic) + struct.pack(">4i", 3, 0, 1, 2))
    records = batch([b'{"state": "lost", "kind": "abort"}'] * 20, *struct.unpack(">qh", producer), 0, time, 0x10)
    for partition in range(3):
        reply = client.ask(0, 3, name + client.produce_body(topic, records, -1, partition)[2:])
        equal(client.produced(topic, reply)[0], 0)
    equal(client.ask(26, 0, name + producer + b"\0")[4:], bytes(2))  # EndTxn
    eventually("the markers", init_producer_id)
    server.end()


def fill(root, rng, topic, count, jitter):
    """Committed, aborted and compacted batches in small segments. Partition 3 has no matches."""
    spool(root, "topics", "create", topic, "-p", "5", "-c", "retention.ms=-1", "-c", "segment.bytes=1048576")
    for step, kind in enumerate(["plain", "commit", "commit", "plain"]):
        if step % 2:
            abort(root, topic, EPOCH)
        lines = []
        for n in range(step * count, (step + 1) * count):
            partition = rng.choice((0, 0, 0, 1, 1, 2, 3))
            state = "ok" if partition == 3 else rng.choices(("ok", "failed", "lost"), (90, 9, 1))[0]
            value = json.dumps({"state": state, "kind": kind, "pad": rng.randbytes(350).hex()})
            # Out of order, --last may choose either side of a tie between partitions.
            time = (n // 2 + rng.randint(0, jitter)) * 4 + partition if jitter else n // 2
            lines.append(json.dumps({"partition": partition, "timestamp": EPOCH + time,
                                     "key": f"k{rng.randrange(count * 3)}",
                                     "value": "x" * 700 if n % 501 == 500 else value}))
        argv = ["produce", topic, "-J", "-z", rng.choice(("none", "zstd", "lz4")), "--batch-bytes",
                str(rng.choice((4000, 30_000, 200_000))), *(["--transaction"] if kind != "plain" else [])]
        spool(root, *argv, input="\n".join(lines).encode())
        if step == 1:
            spool(root, "topics", "alter", topic, "-c", "cleanup.policy=compact", "-y")
            spool(root, "topics", "compact", topic)
            spool(root, "topics", "alter", topic, "-c", "cleanup.policy=delete")  # abort() has no keys
    records = stored(root, topic)
    assert count * 2 < len(records) < count * 4 and not any("abort" in r.value for r in records)
    return records


def stored(root, topic):
    """With -c and no filter, spool reads record by record."""
    lines, _ = consume(["-d", root], topic, "-c", 10**9, "-F", r"%T %p %o %t %k %v\n")
    return [Record(*map(int, words[:3]), *words[3:]) for words in (line.split(" ", 5) for line in lines)]


def places(records):
    return [f"{r.topic} {r.partition} {r.offset}" for r in records]


def logs(records):
    out = defaultdict(list)
    for r in records:
        out[r.topic, r.partition].append(r)
    return out.values()


def merged(records):
    return list(heapq.merge(*logs(records)))


def last(records, wanted, count, ends=None):
    """`ends` has the end offsets of the partitions, which matter only if timestamps tie."""
    def recency(r):
        return r.time, r.offset - ends[r.partition] if ends else 0, r.partition
    return list(heapq.merge(*(log[-count:] for log in logs(filter(wanted, records))), key=recency))[-count:]


def end_offsets(source, topic):
    out = subprocess.check_output([SPOOL, "topics", "describe", *source, topic, "-J"], text=True)
    return {row["partition"]: row["end_offset"] for row in json.loads(out)}


def between(records, start, end):
    def first(log, time):
        return next((i for i, r in enumerate(log) if r.time >= time), len(log))
    return [r for log in logs(records) for r in log[first(log, start):first(log, end)]]


def check_threads(source, records):
    for options, wanted in FILTERS:
        want = [r for r in records if wanted(r)]
        skipped = sum(r.value[0] == "x" for r in records) if options == WHERE else 0
        warnings = set()
        for cores in 1, 2, 8:
            out, err = consume(source, "a", *options, *PLACE, "--summary", cores=cores)
            same(out, places(want), source, options, cores)
            counts = json.loads(err.pop())
            equal([counts[name] for name in ("read", "written", "skipped")], [len(records), len(want), skipped])
            warnings.add(tuple(err[:1]))
        equal(len(warnings), 1)
    for options, wanted in FILTERS[:2]:
        same(consume(source, "a", *options, cores=8)[0], [r.value for r in records if wanted(r)], source, options)
    want = [r for r in records if IS_LOST(r)][:40]
    out, err = consume(source, "a", *WHERE, "-c", 40, "-F", r"%i %o\n", "--summary", cores=8)
    same(out, [f"{i} {r.offset}" for i, r in enumerate(want, 1)], source)
    equal(json.loads(err[-1])["read"], records.index(want[-1]) + 1)
    want = [r.value for r in records if "ok" in r.value][:7000]
    same(consume(source, "a", "--grep", "ok", "-c", 7000, cores=8)[0], want, source)
    bad = next(i for i, r in enumerate(records) if r.value[0] == "x")
    out, err = consume(source, "a", *WHERE, *PLACE, "--strict", cores=8, status=5)
    same(out, places(filter(IS_LOST, records[:bad])), source)
    assert f"offset {records[bad].offset}:" in err[0], err


def check_order(source, rng, ordered, unordered):
    ends = end_offsets(source, "a")
    for options, wanted in FILTERS:
        a, b, argv, count = ordered, unordered, [*options, *PLACE], rng.choice((1, 7, 300, 10**6))
        if rng.random() < 0.5:
            start, end = EPOCH + rng.randrange(500), EPOCH + rng.randrange(500, 9000)
            a, b = between(a, start, end), between(b, start, end)
            argv += ["-o", f"@{start}:@{end}"]
        same(consume(source, "a", "b", "--by-time", *argv)[0], places(filter(wanted, merged(a + b))), source, argv)
        argv += ["--last", count]
        same(consume(source, "a", *argv)[0], places(last(a, wanted, count, ends)), source, argv)
        same(sorted(consume(source, "a", "b", "--by-time", *argv)[0]),
             sorted(places(last(a, wanted, count, ends) + last(b, wanted, count))), source, argv)


def test_model(root):
    rng = random.Random(SEED)
    a, b = fill(root, rng, "a", 3000, 0), fill(root, rng, "b", 400, 50)
    assert consume(["-d", root], "a", "--grep", "abort", "-c", 1, "--isolation-level", "read_uncommitted")[0]
    check_threads(["-d", root], a)
    check_order(["-d", root], rng, a, b)
    broker = ["-b", Server(root).address]
    check_threads(broker, sorted(a, key=lambda r: r.partition))
    check_order(broker, rng, a, b)


def disordered_times(rng, shape, count):
    """In seconds."""
    times = list(range(count))
    if shape == "late":
        return [rng.randint(0, t) if rng.random() < 0.02 else t for t in times]
    if shape == "redriven":
        return times + rng.choices(times, k=rng.choice((2, 40, 5000)))
    if shape == "backfilled":
        return times[count // 2:] + times[:count // 2]
    return times[::-1]


def test_disorder(root):
    rng, topics, count = random.Random(SEED), {}, 12_000
    for shape in "late", "redriven", "reversed", "backfilled":
        rows = []
        for seconds in disordered_times(rng, shape, count):
            partition, state = rng.choice((0, 0, 1, 2)), rng.choices(("ok", "failed", "lost"), (950, 48, 2))[0]
            rows.append(json.dumps({"partition": partition, "timestamp": EPOCH + seconds * 1000 + partition,
                                    "key": f"k{rng.randrange(99)}", "value": {"state": state, "pad": "x" * 500}}))
        spool(root, "produce", shape, "-J", "--partitions", "4", "--batch-bytes", "30000", "--config-topic",
              "retention.ms=-1", input="\n".join(rows).encode())
        topics[shape] = stored(root, shape)
    for source in ["-d", root], ["-b", Server(root).address]:
        for topic, records in topics.items():
            for options, wanted in FILTERS:
                n = rng.choice((1, 7, 300))
                start, end = sorted(EPOCH + seconds * 1000 for seconds in rng.sample(range(count), 2))
                inside = [r for r in records if start <= r.time < end]
                argv = [topic, *options, *PLACE]
                same(consume(source, *argv, "--last", n)[0], places(last(records, wanted, n)), source, argv, n)
                for reader in ["replay", "--speed", "max"], ["consume", "--pipe", "cat"]:
                    out = subprocess.check_output([SPOOL, *reader, *source, *argv, "--last", str(n)], text=True)
                    same(sorted(out.splitlines()), sorted(places(last(records, wanted, n))), source, argv, n)
                argv += ["--during", f"@{start}..@{end}"]
                same(consume(source, *argv, "--last", n)[0], places(last(inside, wanted, n)), source, argv, n)
                out, err = consume(source, *argv, cores=rng.choice((1, 8)))
                same(sorted(out) + err, sorted(places(filter(wanted, inside))), source, argv)


def test_equal_timestamps(root):
    """The partitions differ in length, and the last line is in each of them in turn."""
    rows = [*[0] * 20, *[1] * 5]
    for final in range(3):
        topic, partitions = f"t{final}", rows + [(final + n) % 3 for n in range(1, 13)]
        text = "\n".join(json.dumps({"partition": p, "timestamp": EPOCH, "value": str(n)})
                         for n, p in enumerate(partitions))
        spool(root, "produce", topic, "-J", "--partitions", "3", "--config-topic", "retention.ms=-1",
              input=text.encode())
    for source in ["-d", root], ["-b", Server(root).address]:
        for topic in "t0", "t1", "t2":
            for option in "-n", "--last":
                out = consume(source, topic, option, 6)[0]
                same(sorted(map(int, out)), list(range(31, 37)), source, topic, option)
                same(consume(source, topic, option, 2)[0], out[-2:], source, topic, option)
                replay = [SPOOL, "replay", *source, topic, "--speed", "max", option, "6"]
                same(sorted(subprocess.check_output(replay, text=True).split()), sorted(out), source, topic, option)


def test_tombstones(root):
    values = [json.dumps({"pad": f"{n:0900}"}) if n % 3 else "" for n in range(9000)]
    spool(root, "produce", "t", "-K:", "-Z", "-z", "none", input="".join(f"k:{v}\n" for v in values).encode())
    for cores in 1, 8:
        out, err = consume(["-d", root], "t", "--where", ".n != 1", "--strict", "--summary", cores=cores)
        same(out, list(filter(None, values)), cores)
        equal([json.loads(line)["filtered"] for line in err], [3000])


def test_damage(root):
    rng = random.Random(SEED)
    text = "".join(f"{n}:{n:0900}\n" for n in range(8000))
    spool(root, "produce", "t", "-K:", "--partitions", "3", "-z", "none", "--batch-bytes", "50000", input=text.encode())
    with open(f"{root}/t-1/{0:020}.log", "r+b") as log:
        log.seek(rng.randrange(2_000_000))
        log.write(b"damage" * 4)
    for options in PLACE, [*PLACE, "--skip-damaged"]:
        want = consume(["-d", root], "t", *options, "-c", 10**9, status=6)
        for cores in 1, 2, 8:
            out, err = consume(["-d", root], "t", *options, cores=cores, status=6)
            same(out + err, want[0] + want[1], options, cores)


def test_avro(root):
    """With a registry, the second half has a schema that the threads have not seen."""
    log, schema = f"{root}/log", Path(root, "r.avsc")
    with Registry() as registry:
        framed = ["--schema-registry", registry.url]
        for half, kind in enumerate(("int", "long")):
            schema.write_text(json.dumps({"type": "record", "name": "R", "fields": [
                {"name": "n", "type": kind}, {"name": "pad", "type": "string"}]}))
            text = "\n".join(json.dumps({"n": n, "pad": "x" * 1000}) for n in range(half * 3000, half * 3000 + 3000))
            for topic, more in ("bare", []), ("framed", [*framed, "--register"]):
                spool(log, "produce", topic, "--value-schema", schema, *more, input=text.encode())
                spool(log, "produce", topic, "--value", "not Avro")
        want = [str(n) for n in range(7, 6000)]
        query = ["--where", ".n >= 7", "-F", r"%v{.n}\n"]
        # The file alone decodes one schema id.
        out, _ = consume(["-d", log], "framed", "--value-schema", schema, *query, "--skip-undecodable", cores=8,
                         status=5)
        same(out, [n for n in want if int(n) < 3000])
        for topic, how in ("bare", [schema]), ("framed", [schema, *framed]), ("framed", ["registry", *framed]):
            argv = [topic, "--value-schema", *how, *query]
            same(consume(["-d", log], *argv, "--skip-undecodable", cores=8)[0], want, argv)
            same(consume(["-d", log], *argv, "--skip-undecodable", "--last", 3)[0], want[-3:], argv)
            same(consume(["-d", log], *argv, cores=8, status=5)[0], [n for n in want if int(n) < 3000], argv)


def produce_numbers(root, numbers, partitions, width=1):
    text = "\n".join(json.dumps({"partition": n % partitions, "timestamp": EPOCH + n, "key": str(n % 6),
                                 "value": f"{n:0{width}}"}) for n in numbers)
    spool(root, "produce", "t", "-J", "--partitions", str(partitions), input=text.encode())


def test_merge_with_few_descriptors(root):
    produce_numbers(root, range(4000), 40, 4000)
    out, _ = consume(["-d", root], "t", "--by-time",
                     preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (40, 40)))
    same([int(line.lstrip("0") or 0) for line in out], list(range(4000)))


def test_follow(root):
    log, path = f"{root}/log", Path(root, "out")
    produce_numbers(log, range(30), 3)
    end = 30
    for source in ["-d", log], ["-b", Server(log, "-c", "log.retention.ms=-1").address]:
        for options, kept in (["--by-time"], 99), (["--last", "2"], 2):
            backlog = list(range(5, end, 10))[-kept:]
            with path.open("wb") as out:
                child = subprocess.Popen([SPOOL, "consume", *source, "t", "-f", "--grep", "5$", *options,
                                          "-c", str(len(backlog) + 3)], stdout=out)
            Server.running.append(child)
            eventually("the backlog", path.read_text)
            produce_numbers(log, range(end, end + 30), 3)
            equal(child.wait(PATIENCE), 0)
            got = list(map(int, path.read_text().split()))
            equal(got[:-3] + sorted(got[-3:]), [*backlog, end + 5, end + 15, end + 25])
            end += 30


def test_other_options(root):
    produce_numbers(root, range(30), 3)
    local = ["-d", root]
    for options, want in (("--last 0", []), ("--last 4 -c 2", [26, 27]), ("--last 2 -p 0", [24, 27]),
                          ("--last 2 -o 1:3", [7, 8]), ("--last 2 --grep 5 --pipe sort", [15, 25]),
                          ("--last 1 --grep 5 --stream --exec cat", [25]), ("--by-time -n 2", [28, 29]),
                          ("--by-time -n +29", [28, 29]), ("--by-time --last-per-key", range(24, 30))):
        same(consume(local, "t", *options.split())[0], list(map(str, want)), options)
    for options in ("--last 1 -n 1", "--last 1 -g g", "--last 1 --last-per-key", "--by-time -g g",
                    f"--by-time --offsets-file {root}/f", "--by-time --pipe cat"):
        assert "cannot be used together" in consume(local, "t", *options.split(), status=2)[1][0]
    for options, status, hint in (("-n 3 --grep 5 -v", 0, "--last 3"), ("--last 5m", 2, "--from 5m"),
                                  ("-n 1 --until 5", 2, "--last N"),
                                  ("-q --from 1700000000", 0, "@1700000000"),
                                  ("-q --until 1700000000", 0, "@1700000000"), ("--retry 3", 2, "--retries 3"),
                                  ("-q -f -c 1 --retry 3", 0, "--retries 3"), ("--stream ./x", 2, "--exec CMD")):
        err = consume(local, "t", *options.split(), status=status)[1]
        assert sum(hint in line for line in err) == 1, (options, err)
    shown = on_terminal(root, "reset-offsets", "-q", "-g", "g", "-t", "t", "--to-offset", "1700000000")[1]
    assert "--to @1700000000" in shown, shown
    assert "spool:" not in on_terminal(root, "consume", "t", "--from", f"@{EPOCH}")[1]


if __name__ == "__main__":
    main(globals())
