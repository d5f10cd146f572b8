"""A proxy that puts TLS and SASL logins in front of a broker.

It reads USER and PASSWORD at each login, so a test can assign others.
"""

import base64
import hashlib
import hmac
import os
import socket
import struct
import subprocess
import threading

from harness import Server, equal, string

USER, PASSWORD = "o=b,er", "geheim"
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]


def certificate(path, *more):
    """Of a server at 127.0.0.1, signed by itself; the key beside it."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-days", "2", "-subj", "/CN=" + os.path.basename(path), "-keyout", path + ".key",
                    "-out", path + ".pem", *more], check=True, capture_output=True)


def bytes_of(connection, n):
    out = b""
    while len(out) < n:
        more = connection.recv(n - len(out))
        if not more:
            raise ConnectionError
        out += more
    return out


def frame_of(connection):
    return bytes_of(connection, struct.unpack(">i", bytes_of(connection, 4))[0])


def send(connection, frame):
    connection.sendall(struct.pack(">i", len(frame)) + frame)


class Scram:
    """The server's side of RFC 5802."""

    def __init__(self, name):
        self.hash = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}[name]
        self.step = 0

    def mac(self, key, text):
        return hmac.digest(key, text, self.hash)

    def answer(self, message):
        """The next message; None for a wrong password."""
        self.step += 1
        if self.step == 1:
            equal(message[:3], b"n,,")
            self.all = message[3:]
            name, nonce = self.all.decode().split(",")
            equal(name, "n=o=3Db=2Cer")
            self.nonce = f"{nonce}xyz".encode()
            first = f"{nonce}xyz,s={base64.b64encode(b'salt').decode()},i=4096".encode()
            self.all += b"," + first
            return first
        bare, proof = message.rsplit(b",p=", 1)
        self.all += b"," + bare
        if bare != b"c=biws," + self.nonce:
            return None
        salted = hashlib.pbkdf2_hmac(self.hash, PASSWORD.encode(), b"salt", 4096)
        key = self.mac(salted, b"Client Key")
        signature = self.mac(hashlib.new(self.hash, key).digest(), self.all)
        if base64.b64decode(proof) != bytes(a ^ b for a, b in zip(key, signature, strict=True)):
            return None
        return b"v=" + base64.b64encode(self.mac(self.mac(salted, b"Server Key"), self.all))


class Front:
    """Forwards to the server whose address it is given."""

    def __init__(self, context=None, login=False):
        self.context, self.login = context, login
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.port = None
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            connection = self.listener.accept()[0]
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        try:
            if self.context:
                connection = self.context.wrap_socket(connection, server_side=True)
            behind = socket.create_connection(("127.0.0.1", self.port))
            if self.login and not self.let_in(connection, behind):
                return
            threading.Thread(target=self.pump, args=(behind, connection), daemon=True).start()
            self.pump(connection, behind)
        except (OSError, ConnectionError):
            connection.close()

    @staticmethod
    def pump(one, other):
        try:
            while data := one.recv(1 << 16):
                other.sendall(data)
        except (OSError, ValueError):
            pass
        for end in (one, other):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def let_in(self, connection, behind):
        scram = None
        while True:
            frame = frame_of(connection)
            key, version, correlation, size = struct.unpack(">hhih", frame[:10])
            body = frame[10 + size:]
            head = struct.pack(">i", correlation)
            if key == 18 and version > 0:
                send(connection, head + struct.pack(">hihhh", 35, 1, 18, 0, 0))
            elif key == 18:
                send(behind, frame)
                reply = frame_of(behind)
                count = struct.unpack(">i", reply[6:10])[0]
                send(connection, reply[:6] + struct.pack(">i", count + 2) + reply[10:] +
                     struct.pack(">hhhhhh", 17, 0, 1, 36, 0, 1))
            elif key == 17:
                name = body[2:].decode()
                scram = None if name == "PLAIN" else Scram(name) if name in MECHANISMS else None
                send(connection, head + struct.pack(">hi", 0 if name in MECHANISMS else 33, 3) +
                     b"".join(string(m) for m in MECHANISMS))
            elif key == 36:
                token = body[4:]
                if scram:
                    answer = scram.answer(token)
                else:
                    good = token == b"\0" + USER.encode() + b"\0" + PASSWORD.encode()
                    answer = b"" if good else None
                if answer is None:
                    send(connection, head + struct.pack(">h", 58) + string("no such user") +
                         struct.pack(">iq", 0, 0))
                    return False
                send(connection, head + struct.pack(">hhi", 0, -1, len(answer)) + answer +
                     struct.pack(">q", 0))
                if not scram or scram.step == 2:
                    return True


def start(root, front):
    server = Server(os.path.join(root, "log"), "--advertise", front.address)
    front.port = server.port
    return server
