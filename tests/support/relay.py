"""A loopback relay that puts a Kafka cluster behind a link with a set delay and rate, and counts requests by API.

    with Relay("127.0.0.1:9092", delay=0.03) as relay:
        subprocess.run(["spool", "topics", "list", "-b", relay.address])
        print(relay.requests)

Requests and responses are delayed as on a real link, so pipelined ones overlap. The relay replaces each advertised
address by a port of its own, so the brokers need no configuration. They must be on loopback, and use no TLS.
"""

import collections
import contextlib
import queue
import re
import socket
import struct
import threading
import time

APIS = {0: "Produce", 1: "Fetch", 2: "ListOffsets", 3: "Metadata", 8: "OffsetCommit", 9: "OffsetFetch",
        10: "FindCoordinator", 11: "JoinGroup", 12: "Heartbeat", 13: "LeaveGroup", 14: "SyncGroup",
        15: "DescribeGroups", 16: "ListGroups", 18: "ApiVersions", 19: "CreateTopics", 22: "InitProducerId",
        24: "AddPartitionsToTxn", 25: "AddOffsetsToTxn", 26: "EndTxn", 28: "TxnOffsetCommit", 32: "DescribeConfigs",
        60: "DescribeCluster"}
ADVERTISING = {"Metadata", "FindCoordinator", "DescribeCluster"}
LOOPBACK = ("127.0.0.1", "localhost")
# In every version a broker's host is followed by its port as a 32-bit number.
ADVERTISED = re.compile(rb"(127\.0\.0\.1|localhost)\0\0(..)", re.DOTALL)
PIECE_BYTES = 1 << 16
PIECES_UNDER_WAY = 4096


def _spawn(target, *args):
    threading.Thread(target=target, args=args, daemon=True).start()


def _read(stream, size):
    data = stream.read(size)
    if len(data) < size:
        raise ConnectionError
    return data


def _pieces(stream, size):
    while size > 0:
        data = stream.read1(min(size, PIECE_BYTES))
        if not data:
            raise ConnectionError
        size -= len(data)
        yield data


class Relay:
    """`delay` is the round-trip time in seconds. `rate` is bytes a second in each direction, for all connections
    together, or None. Both may be changed at any time."""

    def __init__(self, servers, delay=0.0, rate=None):
        self.delay, self.rate = delay, rate
        self.requests = collections.Counter()
        self._lock = threading.Lock()
        self._listeners = {}
        self._busy_until = {"up": 0.0, "down": 0.0}
        addresses = [server.rsplit(":", 1) for server in servers.split(",")]
        if any(host not in LOOPBACK for host, _ in addresses):
            raise ValueError(f"the relay takes loopback addresses only, not {servers}")
        self.address = ",".join(f"127.0.0.1:{self._port_for(int(port))}" for _, port in addresses)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for listener in list(self._listeners.values()):
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _port_for(self, broker_port):
        with self._lock:
            if broker_port not in self._listeners:
                self._listeners[broker_port] = socket.create_server(("127.0.0.1", 0))
                _spawn(self._accept, self._listeners[broker_port], broker_port)
            return self._listeners[broker_port].getsockname()[1]

    def _accept(self, listener, broker_port):
        with contextlib.suppress(OSError):
            while True:
                _spawn(self._serve, listener.accept()[0], broker_port)

    def _serve(self, client, broker_port):
        time.sleep(self.delay)  # TCP's handshake
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", broker_port)) as broker:
            advertising = set()
            up = threading.Thread(target=self._carry, args=("up", client, broker, advertising), daemon=True)
            up.start()
            self._carry("down", broker, client, advertising)
            up.join()

    def _requests(self, stream, advertising):
        while True:
            head = _read(stream, 12)
            size, key, correlation = struct.unpack(">ih2x4s", head)
            name = APIS.get(key, f"API {key}")
            with self._lock:
                self.requests[name] += 1
            if name in ADVERTISING:
                advertising.add(correlation)
            yield head
            yield from _pieces(stream, size - 8)

    def _responses(self, stream, advertising):
        while True:
            head = _read(stream, 8)
            size, correlation = struct.unpack(">i4s", head)
            if correlation in advertising:
                advertising.remove(correlation)
                yield head + ADVERTISED.sub(self._readdress, _read(stream, size - 4))
            else:
                yield head
                yield from _pieces(stream, size - 4)

    def _readdress(self, match):
        return match[1] + struct.pack(">i", self._port_for(int.from_bytes(match[2], "big")))

    def _paced(self, direction, data):
        """Yields `data` in pieces, each once the link has had the time to send it."""
        rate = self.rate
        if not rate:
            yield data
            return
        step = max(int(rate / 50), 1)
        for piece in (data[at:at + step] for at in range(0, len(data), step)):
            with self._lock:
                sent = self._busy_until[direction] = (max(self._busy_until[direction], time.monotonic())
                                                      + len(piece) / rate)
            time.sleep(max(sent - time.monotonic(), 0))
            yield piece

    def _carry(self, direction, source, sink, advertising):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        under_way = queue.Queue(PIECES_UNDER_WAY)
        deliverer = threading.Thread(target=self._deliver, args=(under_way, source, sink), daemon=True)
        deliverer.start()
        with contextlib.suppress(OSError), source.makefile("rb", PIECE_BYTES) as stream:
            for data in (self._requests if direction == "up" else self._responses)(stream, advertising):
                for piece in self._paced(direction, data):
                    under_way.put((time.monotonic() + self.delay / 2, piece))
        under_way.put(None)
        deliverer.join()

    @staticmethod
    def _deliver(under_way, source, sink):
        for due, piece in iter(under_way.get, None):
            if (early := due - time.monotonic()) > 0:
                time.sleep(early)
            try:
                sink.sendall(piece)
            except OSError:
                with contextlib.suppress(OSError):
                    source.shutdown(socket.SHUT_RDWR)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_WR)
