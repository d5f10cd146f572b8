"""Loopback ports for servers whose addresses must be known before they start."""

import socket

_reservations = []


def free_ports(count):
    """Reserves ports until this process exits, so that no other test takes one while its server is down.

    Linux does not hand out a port that is bound, but a server with SO_REUSEADDR can still listen on it.
    """
    sockets = [socket.socket() for _ in range(count)]
    for reservation in sockets:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
    _reservations.extend(sockets)
    return [reservation.getsockname()[1] for reservation in sockets]
