#!/usr/bin/env python3
"""produce --from-table beside PostgreSQL's own clients, which only write the server's bytes to a file, and Debezium.

    capture.py [--spool PROGRAM] [--quick] [--check] [--json] [--only NAME].. [--list]

Options and output are those of run.py. Needs PostgreSQL. CPU times are those of the client alone. $BENCH_ROWS replaces
the size of the table, which is also the number of changes.

The case `debezium` needs two variables. $BENCH_BROKERS is an Apache Kafka on this machine. $BENCH_DEBEZIUM is a folder
with the jars of org.apache.kafka:connect-runtime and connect-json, org.slf4j:slf4j-simple and
io.debezium:debezium-connector-postgres. Kafka Connect is timed from its first record on, without its start.
"""

import contextlib
import os
import resource
import statistics
import subprocess
import sys
import time
from pathlib import Path

import run

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
from ports import free_ports  # noqa: E402
from postgres import postgres  # noqa: E402

ROW = ("i, i % 50000, 'open', i % 100000 / 100.0, timestamptz '2026-01-01' + i * interval '1 s', "
       "md5(i::text) || ' ' || md5((-i)::text)")
TRIES = 3


class Capture(run.Bench):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.count = int(os.environ.get("BENCH_ROWS", self.lines_count // 2))
        self.port, = free_ports(1)
        self.db = f"postgresql://spool@127.0.0.1:{self.port}/postgres"  # Debezium's driver needs TCP.

    def output(self, *argv):
        return subprocess.run(argv, env=self.environ, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()

    def sql(self, *statements):
        return self.output("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", self.db, *(f"-c{s}" for s in statements))

    @contextlib.contextmanager
    def table(self):
        folder = self.fresh("server")
        os.chmod(self.root, 0o711)
        os.mkdir(folder)
        with contextlib.chdir(folder), postgres(self.port):
            self.sql("alter system set autovacuum = off", "alter system set max_wal_size = '8GB'",
                     "select pg_reload_conf()",
                     f"""create table orders (id bigint primary key, customer int, status text, eur numeric(10, 2),
                       created timestamptz, note text);
                     insert into orders select {ROW} from generate_series(1, {self.count}) i;
                     create publication peer for table orders""", "vacuum (freeze, analyze) orders")
            yield

    def change(self, count, size):
        """In transactions of `size` rows: 60% updates, 20% deletes and 20% inserts. Returns the end of the log."""
        rows = f"id between n * {size} + 1 and n * {size} + {size}"
        return self.sql(f"""do $$ begin for n in 0..{count // size - 1} loop case
              when n % 10 < 6 then update orders set status = 'paid', eur = eur + 1 where {rows};
              when n % 10 < 8 then delete from orders where {rows};
              else insert into orders select {ROW} from generate_series((n - 2) * {size} + 1, (n - 1) * {size}) i;
            end case; commit; end loop; end $$""", "checkpoint", "select pg_current_wal_flush_lsn()")

    def timed(self, argv):
        """Returns the CPU time and the elapsed time, in milliseconds."""
        os.sync()
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        seconds = self.seconds(argv)
        return (sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before) * 1e3, seconds * 1e3

    def job(self, topic, *options):
        return [self.spool, "-q", "produce", topic, "--from-table", "orders", "--db", self.db,
                "--resume", f"{topic}.state", *options]

    def check_count(self, topic, count, *where):
        if len(self.output(self.spool, "consume", topic, "-F", ".", *where)) != count:
            raise SystemExit(f"capture.py: topic {topic} does not have {count} records")

    def ratios(self, name, pairs, cpu_limit=None, elapsed_limit=None):
        """Each pair has the results of timed() for spool and for the reference."""
        for part, (kind, limit) in enumerate((("cpu", cpu_limit), ("elapsed", elapsed_limit))):
            medians = (statistics.median(times[part] for times in side) for side in zip(*pairs, strict=True))
            yield self.row(f"{name}-{kind}", "ms", *medians, "ratio", limit)

    def snapshot(self, name):
        copy = ["psql", "-Xq", self.db, "-c", r"\copy orders to rows.tsv"]
        topics = [f"{name}{n}" for n in range(TRIES)]
        with self.table():
            yield from self.ratios(name, [(self.timed(self.job(t)), self.timed(copy)) for t in topics], cpu_limit=2)
            yield from self.ratios(f"{name}-again", [(self.timed(self.job(t, "--resend-doubtful")), self.timed(copy))
                                                     for t in topics])
            select = ["psql", "-Xq", self.db, "-c", "select 1"]
            yield from self.ratios(f"{name}-idle", [(self.timed(self.job(t)), self.timed(select)) for t in topics])
            self.check_count(topics[0], self.count)

    def changes(self, name):
        for size, count in (100, self.count), (1, self.count // 4):
            topics = [f"{name}{size}_{n}" for n in range(TRIES)]
            with self.table():
                for topic in topics:
                    self.seconds(self.job(topic))
                    self.sql(f"select pg_create_logical_replication_slot('{topic}', 'pgoutput')")
                receive = ["pg_recvlogical", "-d", self.db, "--start", "-E", self.change(count, size), "-n",
                           "-o", "proto_version=1", "-o", "publication_names=peer"]
                yield from self.ratios(f"{name}-{size}", [
                    (self.timed(self.job(t)), self.timed([*receive, "-S", t, "-f", f"{t}.bin"])) for t in topics])
                self.check_count(topics[0], self.count + count)

    def configure_connect(self, brokers, prefix):
        converters = "".join(f"{part}.converter=org.apache.kafka.connect.json.JsonConverter\n"
                             f"{part}.converter.schemas.enable=false\n" for part in ("key", "value"))
        Path("worker.properties").write_text(f"""{converters}bootstrap.servers={brokers}
            offset.storage.file.filename=offsets
            offset.flush.interval.ms=1000
            listeners=http://127.0.0.1:0
            plugin.discovery=service_load
            producer.batch.size=524288
            producer.linger.ms=20""")
        Path("connector.properties").write_text(f"""name=bench
            connector.class=io.debezium.connector.postgresql.PostgresConnector
            database.hostname=127.0.0.1
            database.port={self.port}
            database.user=spool
            database.password=none
            database.dbname=postgres
            topic.prefix={prefix}
            plugin.name=pgoutput
            publication.name=peer
            table.include.list=public.orders
            tombstones.on.delete=false
            max.batch.size=8192
            max.queue.size=32768
            poll.interval.ms=20""")

    def timed_connect(self, brokers, topic, count):
        """As timed(), for Kafka Connect until its topic has so many records."""
        def await_end(offset):
            """Returns Connect's CPU time and the clock at that moment."""
            while int(self.output(self.spool, "topics", "offsets", topic, "-b", brokers).split()[2]) < offset:
                if connect.poll() is not None:
                    raise SystemExit("capture.py: Kafka Connect has ended")
                time.sleep(0.2)
            ticks = Path(f"/proc/{connect.pid}/stat").read_text().split()[13:15]
            return sum(map(int, ticks)) * 1e3 / os.sysconf("SC_CLK_TCK"), time.perf_counter() * 1e3

        argv = ["java", "-Xmx2g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp",
                os.environ["BENCH_DEBEZIUM"] + "/*", "org.apache.kafka.connect.cli.ConnectStandalone",
                "worker.properties", "connector.properties"]
        with subprocess.Popen(argv, stdout=subprocess.DEVNULL) as connect:
            try:
                first, last = await_end(count - self.count + 1), await_end(count)
                time.sleep(3)  # It saves its position once a second.
            finally:
                connect.terminate()
        return last[0] - first[0], last[1] - first[1]

    def debezium(self, name):
        if not {"BENCH_DEBEZIUM", "BENCH_BROKERS"} <= os.environ.keys():
            return
        brokers, prefix = os.environ["BENCH_BROKERS"], f"bench{os.getpid()}"
        theirs = f"{prefix}.public.orders"
        with self.table():
            self.configure_connect(brokers, prefix)
            self.seconds([self.spool, "-q", "topics", "create", theirs, "-b", brokers])
            for kind, count in ("snapshot", self.count), ("changes", 2 * self.count):
                if kind == "changes":
                    self.change(self.count, 100)
                ours = self.timed(self.job(prefix, "-b", brokers, "-z", "none", "--config-topic", "retention.ms=1d"))
                self.check_count(prefix, count, "-b", brokers)
                yield from self.ratios(f"{name}-{kind}", [(ours, self.timed_connect(brokers, theirs, count))], 0.1, 0.5)
            self.seconds([self.spool, "-q", "topics", "delete", prefix, theirs, "-y", "-b", brokers])

    CASES = (("snapshot", snapshot), ("changes", changes), ("debezium", debezium))


if __name__ == "__main__":
    sys.exit(run.main(Capture))
