"""A broker behind the proxy of fault_proxy.py, which can also hide some of the broker's APIs."""

import fault_proxy as faults
from harness import Server
from protocol_numbers import END_TXN, FIND_COORDINATOR


def serve(log):
    proxy = faults.FaultProxy()
    server = Server(log, "--advertise", proxy.address)
    proxy.broker_port = server.port
    return proxy, server


def without(*keys):
    """A broker that does not list these APIs, and closes the connection if they are used."""
    def fault(request):
        if request.key in keys or (END_TXN in keys and request.key == FIND_COORDINATOR and b"spool-" in request.body):
            raise faults.Disconnect
        response = bytearray(request.forward())
        if request.key == faults.API_VERSIONS and response[4:6] == b"\0\0":
            first, size, count = (7, 7, response[6] - 1) if request.version >= 3 else (10, 6, response[9])
            rows = [response[at:at + size] for at in range(first, first + size * count, size)]
            response[first - 1] -= len(keys)
            response[first:first + size * count] = b"".join(row for row in rows if row[1] not in keys)
        return bytes(response)
    return fault
