"""exactly_once.py BROKER: kills `spool consume -g --to` in mid-work, and checks the results with confluent_kafka.

Half of the kills come while the command is processing records, and half while a transaction is open. In the end, a
read_committed consumer must find in each output partition exactly the results of that input partition, in order.
A pipeline that uses a plain pipe instead of --to must fail the same check.

$SPOOL_KILLS is the number of kills for each pipeline, and $SPOOL_SEED varies their moments.
"""

import os
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import venv_packages  # noqa: E402, F401
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition  # noqa: E402

SPOOL = os.environ["SPOOL"]
KILLS = max(int(os.environ.get("SPOOL_KILLS", "8")), 2)
SEED = int(os.environ.get("SPOOL_SEED", "1"))
PARTITIONS = range(3)
RECORDS_PER_KILL = 300
# Turns KEY:N into KEY:rN. After its result for N it blocks, once, if the file hold.N exists.
WORKER = """while IFS=: read -r key n; do
    echo "$key:r$n"
    if [ -e "hold.$n" ]; then mv "hold.$n" held; while [ -e held ]; do sleep 0.05; done; fi
done"""
STATIC = ["-X", "group.instance.id=only"]
# A dynamic member cannot fence its predecessor, so Kafka has to time out the session and the transaction.
DYNAMIC = ["-X", "session.timeout.ms=2000", "-X", "heartbeat.interval.ms=200", "-X", "transaction.timeout.ms=3000"]


class Pipeline:
    """One group that reads NAME.in and writes NAME.out."""

    def __init__(self, broker, name, options):
        self.broker, self.name, self.options = broker, name, options
        self.source, self.target = f"{name}.in", f"{name}.out"
        self.rng = random.Random(f"{SEED} {name}")
        self.process = None
        self.count = 0
        self.wanted = [[] for _ in PARTITIONS]  # the result of each input offset
        self.interrupted = []  # the partition and first offset of each transaction that was open at a kill
        for topic in self.source, self.target:
            subprocess.run([SPOOL, "topics", "create", topic, "-b", broker, "-p", str(len(PARTITIONS))], check=True)
        # With spool's partitioner, so that a result goes to the partition of its input.
        self.producer = Producer({"bootstrap.servers": broker, "partitioner": "murmur2", "enable.idempotence": True})
        # They never subscribe or commit, so they do not affect the group.
        self.readers = {
            level: Consumer({"bootstrap.servers": broker, "group.id": name, "isolation.level": f"read_{level}",
                             "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50})
            for level in ("committed", "uncommitted")
        }

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process:
            self.process.kill()
            self.process.wait()
        Path("held").unlink(missing_ok=True)
        for reader in self.readers.values():
            reader.close()

    def command(self):
        return [SPOOL, "consume", self.source, "-b", self.broker, "-g", self.name, "-f", "-K:", "--exec", WORKER,
                *self.options]

    def start(self):
        self.process = subprocess.Popen([*self.command(), "--to", self.target])

    def stop(self, how):
        self.process.send_signal(how)
        assert self.process.wait(60) == -how, f"{self.name}: spool exited with status {self.process.returncode}"
        Path("held").unlink(missing_ok=True)

    def wait(self, condition, what, pause=0.05):
        deadline = time.monotonic() + 120
        while not (result := condition()):
            assert self.process.poll() is None, f"{self.name}: spool exited with status {self.process.returncode}"
            assert time.monotonic() < deadline, f"{self.name}: timed out waiting for {what}"
            time.sleep(pause)
        return result

    def feed(self, count):
        """Appends records to the source, and returns the partition and offset of each number."""
        places = {}

        def delivered(error, record):
            assert not error, error
            places[int(record.value())] = record.partition(), record.offset()
            self.wanted[record.partition()].append((record.key(), b"r" + record.value()))

        for n in range(self.count, self.count + count):
            self.producer.produce(self.source, key=f"k{n % 23}", value=str(n), on_delivery=delivered)
        self.count += count
        assert self.producer.flush(60) == 0
        return places

    def committed_offsets(self):
        partitions = [TopicPartition(self.source, p) for p in PARTITIONS]
        return [max(found.offset, 0) for found in self.readers["uncommitted"].committed(partitions, 60)]

    def end_offsets(self, level):
        """The last stable offsets of the target for "committed", and else its high watermarks."""
        return [self.readers[level].get_watermark_offsets(TopicPartition(self.target, p), 60)[1] for p in PARTITIONS]

    def open_transaction(self):
        """Returns a partition and the first offset of a transaction that is open in it, or None."""
        ends = self.end_offsets("uncommitted")
        return next(((p, stable) for p, stable in enumerate(self.end_offsets("committed")) if stable < ends[p]), None)

    def caught_up(self):
        return self.committed_offsets() == [len(results) for results in self.wanted] and not self.open_transaction()

    def kill_in_command(self):
        # Later records follow in every partition, so the blocked command always leaves work undone.
        n = self.count + self.rng.randrange(RECORDS_PER_KILL // 4, RECORDS_PER_KILL * 3 // 4)
        Path(f"hold.{n}").touch()
        partition, offset = self.feed(RECORDS_PER_KILL)[n]
        self.wait(Path("held").exists, f"the command to reach record {n}")
        time.sleep(self.rng.random() * 0.1)  # the moment of the kill
        self.stop(signal.SIGKILL)
        assert self.committed_offsets()[partition] <= offset + 1 < len(self.wanted[partition]), \
            f"{self.name}: records that the command did not process are committed"

    def kill_in_transaction(self):
        """Lets spool run for a few milliseconds at a time, until it has paused inside a transaction."""
        def step():
            if self.caught_up():
                self.feed(RECORDS_PER_KILL)
            self.process.send_signal(signal.SIGCONT)
            time.sleep(self.rng.random() * 0.004)
            self.process.send_signal(signal.SIGSTOP)
            if found := self.open_transaction():
                time.sleep(0.2)  # it may only be waiting for Kafka to write the markers
                if self.open_transaction() == found:
                    return found
            return None

        self.wait(self.caught_up, "recovery from the last kill")
        self.process.send_signal(signal.SIGSTOP)
        self.interrupted.append(self.wait(step, "an open transaction", pause=0.005))
        self.stop(signal.SIGKILL)

    def finish(self):
        self.wait(self.caught_up, "the group to commit all input")
        self.stop(signal.SIGTERM)

    def read(self, level):
        """Returns the target's keys and values by offset, for each partition."""
        reader = self.readers[level]
        reader.assign([TopicPartition(self.target, p, 0) for p in PARTITIONS])
        found, unfinished = [{} for _ in PARTITIONS], set(PARTITIONS)
        while unfinished:
            record = reader.poll(60)
            assert record is not None, f"timed out reading {self.target}"
            if not record.error():
                found[record.partition()][record.offset()] = record.key(), record.value()
            elif record.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(record.partition())
            else:
                raise KafkaException(record.error())
        reader.unassign()
        return found


class PlainPipe(Pipeline):
    """`spool consume | spool produce`, which repeats the output of a batch that was not committed."""

    def start(self):
        self.sink = subprocess.Popen([SPOOL, "produce", self.target, "-b", self.broker, "-K:"], stdin=subprocess.PIPE)
        with self.sink.stdin as pipe:
            self.process = subprocess.Popen(self.command(), stdout=pipe)

    def stop(self, how):
        super().stop(how)
        assert self.sink.wait(60) == 0


def violations(wanted, found):
    """The oracle. Returns the number of lost and surplus results, and of partitions that are out of order."""
    counts = Counter()
    for expected, by_offset in zip(wanted, found, strict=True):
        actual = list(by_offset.values())
        counts["lost"] += (Counter(expected) - Counter(actual)).total()
        counts["surplus"] += (Counter(actual) - Counter(expected)).total()
        counts["reordered"] += actual != expected and sorted(actual) == sorted(expected)
    return dict(+counts)


def check_exactly_once(broker, name, options, kills):
    with Pipeline(broker, name, options) as pipeline:
        for kill in range(kills):
            pipeline.start()
            if kill % 2:
                pipeline.kill_in_transaction()
            else:
                pipeline.kill_in_command()
        pipeline.start()
        pipeline.finish()
        committed, everything = pipeline.read("committed"), pipeline.read("uncommitted")
    wrong = violations(pipeline.wanted, committed)
    assert not wrong, f"{name}: {wrong} (SPOOL_SEED={SEED})"
    # A commit request that was already on its way can still succeed, so not every one must be aborted.
    aborted = sum(offset in everything[p] and offset not in committed[p] for p, offset in pipeline.interrupted)
    assert aborted, f"{name}: no kill interrupted a transaction"
    print(f"{name}: {pipeline.count} results, {kills} kills, {aborted} of {len(pipeline.interrupted)} open "
          f"transactions aborted; read_uncommitted finds {violations(pipeline.wanted, everything)}", flush=True)


def check_oracle(broker):
    with PlainPipe(broker, "pipe", ["--batch", "20", *STATIC]) as pipeline:
        pipeline.start()
        pipeline.kill_in_command()
        pipeline.start()
        pipeline.finish()
        wrong = violations(pipeline.wanted, pipeline.read("committed"))
    assert wrong.get("surplus"), f"the oracle missed the duplicates of a plain pipe: {wrong}"
    assert violations([["a", "b"]], [{0: "a"}]) == {"lost": 1}
    assert violations([["a", "b"]], [{0: "b", 1: "a"}]) == {"reordered": 1}
    print(f"a plain pipe fails the check, as it must: {wrong}", flush=True)


def main(broker):
    check_oracle(broker)
    check_exactly_once(broker, "stream", ["--stream", *STATIC], KILLS)
    check_exactly_once(broker, "batch", ["--batch", "20", *STATIC], KILLS)
    check_exactly_once(broker, "dynamic", ["--batch", "20", *DYNAMIC], KILLS)


if __name__ == "__main__":
    main(*sys.argv[1:])
