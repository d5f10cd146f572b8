"""A loopback Kafka proxy that delays, throttles, disconnects and injects retriable errors.

Start the broker with `--advertise proxy.address`, then set `proxy.broker_port` and `proxy.fault`.
A fault is a function from a Request to the response frame; raising Disconnect closes the
connection. Like a broker, the proxy handles one request per connection at a time. It does not
support acks=0, which has no response.
"""

import contextlib
import itertools
import socket
import struct
import threading
import time

PRODUCE, FETCH, LIST_OFFSETS, METADATA, API_VERSIONS = 0, 1, 2, 3, 18
LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER = 5, 6


class Disconnect(ConnectionError):
    pass


def _read(connection, size):
    data = connection.recv(size, socket.MSG_WAITALL)
    if not data:
        raise Disconnect
    return data if len(data) == size else data + _read(connection, size - len(data))


def _read_frame(connection):
    return _read(connection, int.from_bytes(_read(connection, 4), "big"))


def _write_frame(connection, frame):
    connection.sendall(struct.pack(">i", len(frame)) + frame)


class Request:
    def __init__(self, frame, broker, client=None):
        self.frame, self.broker, self.client = frame, broker, client
        self.key, self.version, self.correlation, client_id = struct.unpack_from(">hh4sh", frame)
        self.body = frame[10 + max(client_id, 0):]

    def forward(self):
        _write_frame(self.broker, self.frame)
        return _read_frame(self.broker)


class FaultProxy:
    def __init__(self):
        self.broker_port = None
        self.fault = Request.forward
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def deliver(self, request):
        """Gives the broker a request whose client has long closed the connection."""
        with socket.create_connection(("127.0.0.1", self.broker_port)) as broker:
            Request(request.frame, broker).forward()

    def _accept(self):
        while True:
            client, _ = self._listener.accept()
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client):
        address = ("127.0.0.1", self.broker_port)
        with contextlib.suppress(OSError), client, socket.create_connection(address) as broker:
            while True:
                request = Request(_read_frame(client), broker, client)
                _write_frame(client, self.fault(request))


class First:
    """Applies `fault` to the first `times` requests of each API version among `keys` (or all).

    librdkafka and the native client use different versions, so each meets the fault.
    """

    def __init__(self, fault, keys=None, times=1):
        self.fault, self.keys, self.times = fault, keys, times
        self.seen = {}

    def __call__(self, request):
        if self.keys is None or request.key in self.keys:
            counter = self.seen.setdefault((request.key, request.version), itertools.count())
            if next(counter) < self.times:
                return self.fault(request)
        return request.forward()


def delay(seconds, keys=None):
    def fault(request):
        response = request.forward()
        if keys is None or request.key in keys:
            time.sleep(seconds)
        return response
    return fault


def drop_request(_request):
    raise Disconnect


def drop_response(request):
    request.forward()
    raise Disconnect


def throttle_fetch(request):
    """The response to a consumer over its quota: a throttle time and no topics."""
    fields = struct.pack(">ihi", 30, 0, 0)
    if request.version >= 12:
        return request.correlation + b"\0" + fields + b"\1\0"
    return request.correlation + fields + struct.pack(">i", 0)


def refuse_produce(request, error=NOT_LEADER_OR_FOLLOWER):
    """An error for a request with one partition and short names."""
    time.sleep(0.1)  # gives the client time to pipeline its next batch
    body = request.body
    result = struct.pack(">hqqq", error, -1, -1, -1)
    # The response repeats the request from the topic count to the partition index.
    if request.version >= 9:
        start = 1 + max(body[1], 1) + 6
        end = start + 1 + (16 if request.version >= 13 else body[start + 1]) + 5
        return request.correlation + b"\0" + body[start:end] + result + b"\1" + bytes(8)
    start = 2 + max(struct.unpack_from(">h", body)[0], 0) + 6
    end = start + 6 + struct.unpack_from(">h", body, start + 4)[0] + 8
    details = struct.pack(">ih", 0, -1) if request.version == 8 else b""
    return request.correlation + body[start:end] + result + details + bytes(4)


def refuse_list_offsets(request, error=LEADER_NOT_AVAILABLE):
    """An error for the last partition of the response."""
    response = bytearray(request.forward())
    from_end = 18 + (4 if request.version >= 4 else 0) + (3 if request.version >= 6 else 0)
    struct.pack_into(">hqq", response, len(response) - from_end, error, -1, -1)
    return bytes(response)
