#!/usr/bin/env python3
# ctest: long slow
"""A reader of a cluster advances only on evidence, keeps its client, and honours the fetch properties."""

import concurrent.futures
import contextlib
import gzip
import itertools
import os
import select
import signal
import struct
import subprocess
import sys
import threading
import zlib
from pathlib import Path

import search_path  # noqa: F401
import fault_proxy as faults
from harness import SLOW, SPOOL, equal, eventually, main, spool
from nodes import nodes
from proxied_broker import serve
from raw_requests import create
from remote_commands import BY_LIBRDKAFKA, lines, run

FETCH_VERSION = 11  # the last one without tagged fields
TAIL_NOTICE = b"the broker returns no records for offsets 5 to 8; assuming that compaction"


def with_newest_version(response, version, key, newest):
    """Edits an ApiVersions response."""
    response = bytearray(response)
    if response[4:6] == b"\0\0":
        first, size, count = ((7, 7, response[6] - 1) if version >= 3 else
                              (10, 6, struct.unpack_from(">i", response, 6)[0]))
        for at in range(first, first + size * count, size):
            found, oldest, _ = struct.unpack_from(">hhh", response, at)
            if found == key:
                struct.pack_into(">hh", response, at + 2, min(oldest, newest), newest)
    return bytes(response)


def batches_of(records):
    while len(records) >= 12:
        size = 12 + struct.unpack_from(">i", records, 8)[0]
        yield struct.unpack_from(">q", records)[0], records[:size]
        records = records[size:]


class Fetches:
    """A fault for one topic. `change` maps a partition's index and records to other records, or to an error code."""

    def __init__(self, change=lambda _partition, records: records, throttle_ms=lambda: 0):
        self.change, self.throttle_ms = change, throttle_ms
        self.requests = []

    def __call__(self, request):
        response = request.forward()
        if request.key == faults.API_VERSIONS:
            return with_newest_version(response, request.version, faults.FETCH, FETCH_VERSION)
        if request.key != faults.FETCH or response[14:18] != struct.pack(">i", 1):
            return response
        self.requests.append(request.body)
        at = 20 + struct.unpack_from(">h", response, 18)[0]
        count = struct.unpack_from(">i", response, at)[0]
        at += 4
        out = response[:4] + struct.pack(">i", self.throttle_ms()) + response[8:at]
        for _ in range(count):
            partition, error, *_, aborted = struct.unpack_from(">ihqqqi", response, at)
            size_at = at + 34 + 16 * max(aborted, 0) + 4
            end = size_at + 4 + max(struct.unpack_from(">i", response, size_at)[0], 0)
            records = self.change(partition, response[size_at + 4:end])
            if isinstance(records, int):
                error, records = records, b""
            out += struct.pack(">ih", partition, error) + response[at + 6:size_at]
            out += struct.pack(">i", len(records)) + records
            at = end
        return out


def below(offset):
    return lambda _partition, records: b"".join(batch for base, batch in batches_of(records) if base < offset)


def topic_of_two_batches(log, *configs, partitions=1):
    """Each partition has the offsets 0 to 4 and 5 to 8."""
    proxy, _ = serve(log)
    spool(log, "topics", "create", "t", "-p", str(partitions), *configs)
    for partition, part in itertools.product(range(partitions), [(0, 5), (5, 9)]):
        spool(log, "produce", "t", "-k", "key", "-p", str(partition), input=lines(*part))
    return proxy


@contextlib.contextmanager
def running(servers, *argv, native="auto"):
    with subprocess.Popen([SPOOL, "-b", servers, *argv], stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
                          env={**os.environ, "SPOOL_NATIVE_CLIENT": native}) as process:
        try:
            yield process
        finally:
            process.kill()


def next_lines(stream, count=1):
    out = b""
    for _ in range(count):
        assert select.select([stream], [], [], 60 * SLOW)[0], out
        out += stream.readline()
    return out


def in_parallel(work, *ways):
    with concurrent.futures.ThreadPoolExecutor(len(ways)) as pool:
        list(pool.map(work, range(len(ways)), ways))


def test_empty_replies_are_no_gap(root):
    """Not on a topic that is not compacted, and not on any while a quota applies."""
    def check(n, way):
        compacted, argv = way
        proxy = topic_of_two_batches(f"{root}/{n}", *(["-c", "cleanup.policy=compact"] if compacted else []))

        def busy():
            return len(proxy.fault.requests) < 30
        proxy.fault = Fetches(lambda p, records: below(5)(p, records) if busy() else records,
                              lambda: 100 if compacted and busy() else 0)
        equal(run(proxy.address, *argv)[:2], (0, lines(9)))
        assert not busy()

    in_parallel(check, *itertools.product([False, True], [
        ["consume", "t"], ["consume", "t", "-f", "-c", "9"], ["replay", "t", "--speed", "max"]]))


def test_an_empty_tail_ends_a_read_but_is_not_committed(root):
    def check(n, argv):
        log = f"{root}/{n}"
        proxy = topic_of_two_batches(log, "-c", "cleanup.policy=compact")
        argv = [word.replace("@", log) for word in argv]
        proxy.fault = Fetches(below(5))
        status, first, err = run(proxy.address, *argv)
        equal((argv, status, err.count(TAIL_NOTICE)), (argv, 0, 1))
        if "-g" in argv:
            equal(spool(log, "groups", "export", "g"), b"t,0,5\n")
        proxy.fault = Fetches()
        status, second, _ = run(proxy.address, *argv)
        got = spool(log + ".copy", "consume", "t") if "--to-dir" in argv else first + second
        equal((argv, status, got), (argv, 0, lines(3, 5) + lines(7, 9) if "-n" in argv else lines(9)))

    copy = ["replay", "t", "--to-dir", "@.copy"]
    in_parallel(check, ["consume", "t", "-g", "g"], ["consume", "t", "-g", "g", *BY_LIBRDKAFKA],
                ["consume", "t", "-g", "g", "--exec", "cat"], ["consume", "t", "-n", "2"],
                [*copy, "--resume", "@.state", "--speed", "max"], [*copy, "--verbatim"])


def test_a_verbatim_copy_does_not_start_after_an_empty_tail(root):
    proxy = topic_of_two_batches(root + "/log", "-c", "cleanup.policy=compact")
    for proxy.fault in Fetches(below(0)), Fetches():
        equal(run(proxy.address, "replay", "t", "--verbatim", "--to-dir", root + "/copy")[0], 0)
    equal(spool(root + "/copy", "consume", "t"), lines(9))


def test_a_follower_waits_in_front_of_an_empty_tail(root):
    proxy = topic_of_two_batches(root, "-c", "cleanup.policy=compact")
    proxy.fault = Fetches(below(5))
    equal(run(proxy.address, "consume", "t", "-f", "--until", "7")[:2], (0, lines(5)))
    with running(proxy.address, "consume", "t", "-f", "-g", "g") as follower:
        equal(next_lines(follower.stdout, 5), lines(5))
        assert TAIL_NOTICE in next_lines(follower.stderr)
        proxy.fault = Fetches()
        equal(next_lines(follower.stdout, 4), lines(5, 9))


def test_members_with_empty_tails_do_not_wait_for_each_other(root):
    proxy = topic_of_two_batches(root, "-c", "cleanup.policy=compact", partitions=2)
    proxy.fault = Fetches(below(0), lambda: 100)  # until both have joined
    member = ["consume", "t", "-g", "g", "-Xheartbeat.interval.ms=200"]
    with running(proxy.address, *member) as one, running(proxy.address, *member) as two:
        def each_fetches_one_partition():
            """The count of partitions follows the name of the only topic."""
            latest = proxy.fault.requests[-4:]
            return {struct.unpack_from(">ii", body, 25 + 4 + 3) for body in latest} == {(1, 0), (1, 1)}
        eventually("both members", each_fetches_one_partition)
        proxy.fault = Fetches(below(5))
        for process in one, two:
            equal(next_lines(process.stdout, 5), lines(5))
        for process in one, two:
            equal((process.communicate(timeout=60 * SLOW)[0], process.returncode), (b"", 0))
    equal(spool(root, "groups", "export", "g"), b"t,0,5\nt,1,5\n")


def test_a_failing_partition_holds_up_no_other(root):
    proxy = topic_of_two_batches(root, partitions=2)
    proxy.fault = Fetches(lambda partition, records: faults.NOT_LEADER_OR_FOLLOWER if partition == 0 else records)
    with running(proxy.address, "consume", "t", "-f") as follower:
        equal(next_lines(follower.stdout, 9), lines(9))
        said = next_lines(follower.stderr)
        assert b"t-0" in said and b"NOT_LEADER_OR_FOLLOWER" in said and b"trying again" in said, said
        spool(root, "produce", "t", "-p", "1", input=b"later\n")
        equal(next_lines(follower.stdout), b"later\n")
        proxy.fault = Fetches()
        equal(next_lines(follower.stdout, 9), lines(9))
        with open(f"/proc/{follower.pid}/maps", encoding="utf-8") as maps:
            assert "librdkafka" not in maps.read()


def test_a_signal_ends_the_wait_for_a_lost_broker(root):
    """The broker goes while -n looks for the last records."""
    def check(n, native):
        proxy, server = serve(f"{root}/{n}")
        spool(f"{root}/{n}", "produce", "t", input=lines(9))
        lost = threading.Event()

        def until_the_first_fetch(request):
            if request.key == faults.FETCH:
                lost.set()
            return faults.drop_request(request) if lost.is_set() else request.forward()
        proxy.fault = until_the_first_fetch
        with running(proxy.address, "consume", "t", "-n", "3", native=native) as reader:
            assert lost.wait(60 * SLOW)
            server.end()
            assert next_lines(reader.stderr).startswith(b"spool: ")
            reader.terminate()
            equal(reader.wait(20 * SLOW), -signal.SIGTERM)

    in_parallel(check, "auto", "minimal")


def test_fetch_properties(root):
    proxy = topic_of_two_batches(root)
    for name in "max.partition.fetch.bytes", "fetch.message.max.bytes":
        proxy.fault = Fetches()
        status, out, err = run(proxy.address, "consume", "t", "-f", "-c", "9", "-v", "-Xfetch.max.bytes=4000",
                               f"-X{name}=50", "-Xfetch.min.bytes=7", "-Xfetch.wait.max.ms=33")
        assert (status, out) == (0, lines(9)) and b"fetching with the native client" in err, (status, out, err)
        assert len(proxy.fault.requests) >= 2  # each batch is above the partition's limit
        for body in proxy.fault.requests:
            wait_ms, min_bytes, max_bytes = struct.unpack_from(">iii", body, 4)
            partition, epoch, _, _, partition_bytes = struct.unpack_from(">iiqqi", body, 25 + 4 + 3 + 4)
            assert 0 < wait_ms <= 33 and epoch >= 0, (wait_ms, epoch)
            equal((min_bytes, max_bytes, partition, partition_bytes), (7, 4000, 0, 50))


def message(offset, magic, value, attributes=0, time=0):
    body = struct.pack(">bb", magic, attributes) + (struct.pack(">q", time) if magic else b"")
    body += struct.pack(">ii", -1, len(value)) + value
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def test_old_message_formats(root):
    proxy = topic_of_two_batches(root)
    zipped, append_time = 1, 8
    v0 = message(0, 0, b"0") + message(2, 0, gzip.compress(message(1, 0, b"1") + message(2, 0, b"2")), zipped)
    v1 = message(4, 1, gzip.compress(message(0, 1, b"3", time=1) + message(1, 1, b"4", time=2)),
                 zipped | append_time, time=77)

    def starting_with(old):
        return Fetches(lambda _, records: b"".join(old if base == 0 else batch for base, batch in batches_of(records)))
    proxy.fault = starting_with(v0 + v1)
    equal(run(proxy.address, "consume", "t"), (0, lines(9), b""))
    equal(run(proxy.address, "consume", "t", "-o", "2", "-c", "3", "-F", "%o %T %s\n"),
          (0, b"2 -1 2\n3 77 3\n4 77 4\n", b""))
    proxy.fault = starting_with(v0[:26] + b"x" + v0[27:] + v1)
    status, out, err = run(proxy.address, "consume", "t")
    assert status != 0 and out == b"" and b"t-0: cannot read offset 0" in err, (status, out, err)


def test_a_broker_without_the_versions_gets_librdkafka(root):
    proxy = topic_of_two_batches(root)

    def too_old(request):
        response = request.forward()
        if request.key == faults.API_VERSIONS and request.version == 0:  # as the native client asks
            return with_newest_version(with_newest_version(response, 0, faults.PRODUCE, 2), 0, faults.FETCH, 3)
        return response
    proxy.fault = too_old
    status, _, err = run(proxy.address, "produce", "t", "-v", stdin=lines(9, 12))
    assert status == 0 and b"sending with librdkafka: the cluster has no version" in err, err
    status, out, err = run(proxy.address, "consume", "t", "-v")
    assert (status, out) == (0, lines(12)) and b"fetching with librdkafka: the cluster has no version" in err, err


def test_followers_notice_an_unclean_election(root):
    """The new log is longer than the old one in one topic, and shorter in the other."""
    topics = {"longer": 30, "shorter": 2, "emptied": 30}
    kept = {"longer": 10, "shorter": 10, "emptied": 0}
    with nodes(root=root) as cluster, contextlib.ExitStack() as stack:
        for topic in topics:
            equal(create(cluster.servers[2], topic, assignment=[2, 3]), 0)
            cluster.remote("topics", "alter", topic, "-c", "min.insync.replicas=1",
                           "-c", "unclean.leader.election.enable=true")
            cluster.remote("produce", topic, stdin=lines(kept[topic]).decode())
        cluster.stop(3)
        followers = []
        for topic in topics:
            cluster.remote("produce", topic, stdin=lines(kept[topic], 20).decode())
            for native, how in ("auto", []), ("auto", ["-g", topic]), ("auto", ["-o", "20"]), ("minimal", []):
                follower = stack.enter_context(running(cluster.address(1), "consume", topic, "-f", *how, native=native))
                followers.append((topic, how, native, follower))
        for topic in topics:
            cluster.remote("produce", topic, stdin="20\n")
        for _, how, _, follower in followers:
            wanted = lines(20 if "-o" in how else 0, 21)
            equal(next_lines(follower.stdout, wanted.count(b"\n")), wanted)
        cluster.servers.pop(2).process.kill()
        cluster.start(3)
        for topic, count in topics.items():
            cluster.remote("produce", topic, stdin=lines(100, 100 + count).decode())
        for topic, how, native, follower in followers:
            out, err = follower.communicate(timeout=60 * SLOW)
            assert follower.returncode not in (0, 7) and b"%s-0 has lost records" % topic.encode() in err, (how, err)
            # Beside librdkafka, the last record may be read again before an epoch is known.
            assert b"truncated it to offset %d;" % kept[topic] in err or (
                native == "minimal" and b"20 no longer ha" in err), (how, err)
            if "-g" in how:
                equal(out, b"")


def test_librdkafka_notices_the_loss_of_its_latest_record(root):
    """The follower is stopped before it can sample the record, and the new log grows past it."""
    with nodes(root=root) as cluster:
        equal(create(cluster.servers[2], "t", assignment=[2, 3]), 0)
        cluster.remote("topics", "alter", "t", "-c", "min.insync.replicas=1",
                       "-c", "unclean.leader.election.enable=true")
        cluster.remote("produce", "t", stdin=lines(3).decode())
        cluster.stop(3)
        with running(cluster.address(1), "consume", "t", "-f", native="minimal") as follower:
            equal(next_lines(follower.stdout, 3), lines(3))
            with running(cluster.address(1), "produce", "t", "--value", "3") as writer:
                equal(next_lines(follower.stdout), b"3\n")
                follower.send_signal(signal.SIGSTOP)
                equal(writer.wait(), 0)
            cluster.servers.pop(2).process.kill()
            cluster.start(3)
            cluster.remote("produce", "t", stdin=lines(100, 110).decode())
            follower.send_signal(signal.SIGCONT)
            _, err = follower.communicate(timeout=60 * SLOW)
            assert follower.returncode not in (0, 7) and b"t-0 has lost records" in err, err


def without_samples(fault):
    """The samples have a connection of their own, after the one that has found the start."""
    first = {}

    def refuse(request):
        if request.key == faults.LIST_OFFSETS and first.setdefault("asker", request.broker) is not request.broker:
            return faults.refuse_list_offsets(request)
        return fault(request)
    return refuse


def test_librdkafka_notices_a_loss_before_the_first_sample(root):
    """No sample succeeds until the follower has read on in a log with other records, and the oldest are gone."""
    proxy = topic_of_two_batches(f"{root}/log")
    spool(f"{root}/other", "produce", "t", input=lines(100, 120))
    other = Path(f"{root}/other/t-0/{0:020}.log").read_bytes()
    fetches = Fetches()
    proxy.fault = without_samples(fetches)
    with running(proxy.address, "consume", "t", "-f", native="minimal") as follower:
        equal(next_lines(follower.stdout, 9), lines(9))
        fetches.change = lambda _partition, records: records and other
        spool(f"{root}/log", "produce", "t", input=lines(9, 20))
        equal(next_lines(follower.stdout, 11), lines(109, 120))
        spool(f"{root}/log", "topics", "trim", "t", "-o", "2", "-y", "-q")
        proxy.fault = fetches
        _, err = follower.communicate(timeout=60 * SLOW)
        assert follower.returncode == 1 and b"t-0 has lost records: offsets 0 to 19" in err, err


def test_librdkafka_warns_of_records_that_it_could_not_compare(root):
    """The first sample finds a later epoch, and some of the records that were read are gone."""
    def elected(request):
        response = bytearray(request.forward())
        if request.key == faults.LIST_OFFSETS and request.version >= 4:
            struct.pack_into(">i", response, len(response) - 4 - (3 if request.version >= 6 else 0), 7)
        return bytes(response)

    proxy = topic_of_two_batches(root)
    proxy.fault = without_samples(faults.Request.forward)
    with running(proxy.address, "consume", "t", "-f", native="minimal") as follower:
        equal(next_lines(follower.stdout, 9), lines(9))
        spool(root, "topics", "trim", "t", "-o", "2", "-y", "-q")
        proxy.fault = elected
        assert b"records that were read up to offset 8 may be lost" in next_lines(follower.stderr, 1)


def test_followers_check_a_log_that_was_too_short(root):
    """The broker says once that the offset is out of range, and then has the same records or others."""
    def check(n, way):
        native, restored = way
        log, short = f"{root}/{n}", itertools.count()
        proxy = topic_of_two_batches(log)
        other = []
        proxy.fault = Fetches()  # before any connection learns of a version that it cannot edit
        with running(proxy.address, "consume", "t", "-f", native=native) as follower:
            equal(next_lines(follower.stdout, 9), lines(9))
            if restored:
                spool(f"{log}-other", "produce", "t", input=lines(100, 120))
                other.append(Path(f"{log}-other/t-0/{0:020}.log").read_bytes())
            proxy.fault = Fetches(lambda _p, records: 1 if next(short) == 0 else other[0] if other else records)
            eventually("the error", lambda: len(proxy.fault.requests) > 1)
            if restored:
                out, err = follower.communicate(timeout=60 * SLOW)
                assert follower.returncode == 1 and not out and b"t-0 has lost records" in err, (out, err)
            else:
                spool(log, "produce", "t", input=b"9\n")
                equal(next_lines(follower.stdout), b"9\n")

    in_parallel(check, *itertools.product(["auto", "minimal"], [False, True]))


def test_followers_outlast_a_clean_election(root):
    with nodes(root=root) as cluster, contextlib.ExitStack() as stack:
        equal(create(cluster.servers[2], "t", assignment=[2, 3, 1]), 0)
        followers = [stack.enter_context(running(cluster.address(1), "consume", "t", "-f", native=native))
                     for native in ("auto", "minimal")]
        for n, leader in enumerate([2, 3, 1, 2]):
            cluster.lead("t", leader)
            cluster.remote("produce", "t", stdin=f"{n}\n")
            for follower in followers:
                equal(next_lines(follower.stdout), lines(n, n + 1))


if __name__ == "__main__":
    sys.exit(main(globals()))
