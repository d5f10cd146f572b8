"""S3 servers on loopback, and a proxy that injects faults in front of one.

    with Moto() as s3, FaultProxy(s3.endpoint) as proxy:
        bucket = s3.bucket()
        env = {**os.environ, **s3.env, "AWS_ENDPOINT_URL": proxy.endpoint}
        proxy.fault = lambda request: request.error(503, "SlowDown") if len(proxy.requests) < 3 else None

Moto does not check signatures. SeaweedFS does, and it creates a missing bucket on the first write."""

import http.client
import itertools
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit
from xml.etree import ElementTree

import venv_packages
from ports import free_ports

ACCESS_KEY = "spool-test-access-key"
SECRET_KEY = "spool-test/secret+key"


class Server:
    """A context manager that runs an S3 server.

    endpoint  its URL
    env       the variables with which spool reaches it; they override any AWS settings of the user
    client    a boto3 client
    """

    def __enter__(self):
        import boto3
        from botocore.config import Config
        from botocore.session import Session

        (port,) = free_ports(1)
        self.endpoint = f"http://127.0.0.1:{port}"
        self.env = {
            "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY, "AWS_SESSION_TOKEN": "",
            "AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL": self.endpoint, "AWS_ENDPOINT_URL_S3": "",
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_CONFIG_FILE": os.devnull, "AWS_WEB_IDENTITY_TOKEN_FILE": "",
            "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "127.0.0.1",
        }
        self._names = (f"bucket-{number}" for number in itertools.count())
        self._directory = tempfile.TemporaryDirectory(prefix="spool-s3.")
        directory = Path(self._directory.name)
        command = self._command(port, directory)
        environment = {**self.env, "PATH": os.environ["PATH"], "HOME": str(directory),
                       "PYTHONPATH": str(venv_packages.PACKAGES)}
        with open(directory / "log", "wb") as log:
            # The server must not outlive a test that is killed.
            self._process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], cwd=directory,
                                             env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
            session = Session({"profile": (None, None, None, None), "config_file": (None, None, os.devnull, None),
                               "credentials_file": (None, None, os.devnull, None)})
            self.client = boto3.Session(ACCESS_KEY, SECRET_KEY, botocore_session=session).client(
                "s3", region_name="us-east-1", endpoint_url=self.endpoint,
                config=Config(proxies={}, s3={"addressing_style": "path"}, retries={"total_max_attempts": 1},
                              request_checksum_calculation="when_required"))
            self._wait_until_writable(directory / "log")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()
        self._directory.cleanup()

    def _wait_until_writable(self, log):
        from botocore.exceptions import BotoCoreError, ClientError

        deadline = time.monotonic() + 90
        while True:
            try:
                self.client.put_object(Bucket=self.bucket(), Key="ready", Body=b"ready")
                return
            except (BotoCoreError, ClientError) as error:
                if self._process.poll() is not None or time.monotonic() > deadline:
                    raise RuntimeError(f"the S3 server did not start:\n{log.read_text()[-4000:]}") from error
                time.sleep(0.05)

    def bucket(self):
        """Creates an empty bucket and returns its name."""
        name = next(self._names)
        self.client.create_bucket(Bucket=name)
        return name


class Moto(Server):
    """moto's S3, in a child process."""

    def _command(self, port, directory):
        return [sys.executable, "-c",
                "from moto.moto_server.werkzeug_app import create_backend_app; from werkzeug.serving import run_simple;"
                f"run_simple('127.0.0.1', {port}, create_backend_app('s3'), threaded=True)"]


class SeaweedFS(Server):
    """SeaweedFS with signature checks on and telemetry off. $SPOOL_SEAWEEDFS is the path of `weed`:

    export SPOOL_SEAWEEDFS=$(sh tests/optional.sh seaweedfs)
    """

    def _command(self, port, directory):
        identity = {"name": "spool", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET_KEY}],
                    "actions": ["Admin", "Read", "Write", "List"]}
        (directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
        names = ["master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
                 "filer.port.grpc", "s3.port.grpc"]
        self._ports = dict(zip(names, free_ports(len(names)), strict=True))
        return [os.environ["SPOOL_SEAWEEDFS"], "server", f"-dir={directory}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
                "-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=1000",
                "-s3", f"-s3.port={port}", f"-s3.config={directory}/s3.json", "-s3.port.iceberg=0",
                f"-s3.localSocket={directory}/s3.sock", f"-filer.localSocket={directory}/filer.sock",
                *(f"-{name}={number}" for name, number in self._ports.items())]

    def __exit__(self, *_):
        super().__exit__()
        for service in "master", "volume", "filer", "s3":  # no option moves these sockets
            Path(f"/tmp/seaweedfs-{service}-grpc-{self._ports[f'{service}.port.grpc']}.sock").unlink(missing_ok=True)


class Request(BaseHTTPRequestHandler):
    """What FaultProxy.fault receives.

    method, path (with the query), headers, body
    key        the object key, unescaped; "" for a request to the bucket
    query      a dict
    operation  S3's name: GetObject, HeadObject, PutObject, DeleteObject, ListObjectsV2, ListMultipartUploads,
               CreateMultipartUpload, UploadPart, CompleteMultipartUpload or AbortMultipartUpload
    """

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def upstream(self):
        """Sends the request to the server without answering the client. Returns (status, headers, body)."""
        if not self._upstream:
            connection = http.client.HTTPConnection(self.server.upstream, timeout=120)
            try:
                # Host is kept, because it is signed.
                headers = {name: value for name, value in self.headers.items() if name.lower() != "expect"}
                connection.request(self.method, self.path, self.body or None, headers)
                response = connection.getresponse()
                headers = {name.lower(): value for name, value in response.getheaders()
                           if name.lower() not in ("connection", "transfer-encoding")}
                self._upstream = response.status, headers, response.read()
            finally:
                connection.close()
        return self._upstream

    def respond(self, status, headers, body, cut=None):
        """Answers the client. Header names are in lower case. With `cut`, disconnects after that many body bytes."""
        self._answered = True
        if self.method != "HEAD" or "content-length" not in headers:
            headers = {**headers, "content-length": len(body)}
        body = b"" if self.method == "HEAD" else body[:cut]
        with self.server.lock:
            self.server.bytes_down += len(body)
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        if cut is not None:
            self.drop()

    def forward(self):
        """Passes the request and its response through."""
        self.respond(*self.upstream())

    def error(self, status=500, code="InternalError", headers=None):
        """Answers with an S3 error document, without forwarding. The status may be 200."""
        body = f'<?xml version="1.0"?>\n<Error><Code>{code}</Code><Message>injected fault</Message></Error>'
        self.respond(status, {"content-type": "application/xml", **(headers or {})}, body.encode())

    def hang(self):
        """Sends nothing until the client disconnects."""
        self.drop()
        self.rfile.read()

    def drop(self):
        """Disconnects without forwarding."""
        self._answered = self.close_connection = True

    def drop_response(self):
        """Forwards the request, then disconnects without answering."""
        self.upstream()
        self.drop()

    def short_body(self):
        """Forwards the request, then disconnects halfway through the response body."""
        status, headers, body = self.upstream()
        self.respond(status, headers, body, cut=len(body) // 2)

    def corrupt(self):
        """Forwards the request with one bit of its body flipped."""
        if self.body:
            self.body = bytearray(self.body)
            self.body[len(self.body) // 2] ^= 1
        self.forward()

    def small_pages(self, size=2):
        """Limits a listing to `size` entries per page and forwards any other request. Only for Moto."""
        if self.operation == "ListObjectsV2":
            self.path += f"&max-keys={size}"
        if self.operation != "ListMultipartUploads":
            return self.forward()
        # moto returns all uploads at once.
        status, headers, body = self.upstream()
        if status != 200:
            return self.forward()
        uploads = sorted((upload.findtext("{*}Key"), upload.findtext("{*}UploadId"))
                         for upload in ElementTree.fromstring(body).findall("{*}Upload"))
        marker = self.query.get("key-marker", ""), self.query.get("upload-id-marker", "")
        uploads = [upload for upload in uploads if upload > marker]

        def add(parent, **children):
            for name, text in children.items():
                ElementTree.SubElement(parent, name).text = text

        page = ElementTree.Element("ListMultipartUploadsResult")
        add(page, IsTruncated=str(len(uploads) > size).lower())
        if len(uploads) > size:
            add(page, NextKeyMarker=uploads[size - 1][0], NextUploadIdMarker=uploads[size - 1][1])
        for key, upload_id in uploads[:size]:
            add(ElementTree.SubElement(page, "Upload"), Key=key, UploadId=upload_id)
        self.respond(status, headers, ElementTree.tostring(page))

    @property
    def operation(self):
        if "uploads" in self.query:
            return "CreateMultipartUpload" if self.method == "POST" else "ListMultipartUploads"
        if "uploadId" in self.query:
            return {"PUT": "UploadPart", "POST": "CompleteMultipartUpload"}.get(self.method, "AbortMultipartUpload")
        return "ListObjectsV2" if "list-type" in self.query else f"{self.method.title()}Object"

    def read_body(self, length):
        return self.rfile.read(length)

    def do_GET(self):
        url = urlsplit(self.path)
        self.method = self.command
        self.key = unquote(url.path[1:].partition("/")[2])
        self.query = dict(parse_qsl(url.query, keep_blank_values=True))
        self._answered, self._upstream = False, None
        length = int(self.headers.get("Content-Length", 0))
        self.body = self.read_body(length)
        if len(self.body) < length:
            return self.drop()
        self.server.requests.append((self.method, self.path))
        if fault := self.server.fault:
            fault(self)
        if not self._answered:
            self.forward()

    do_HEAD = do_PUT = do_POST = do_DELETE = do_GET

    def handle(self):
        try:
            super().handle()
        except ConnectionError:
            pass  # the client or the server disconnected

    def log_message(self, *_):
        pass


class FaultProxy(ThreadingHTTPServer):
    """An HTTP proxy in front of an S3 server. It runs from construction until the end of a `with` block.

    endpoint    its URL
    requests    (method, path with query) of each request, appended before `fault` is called
    bytes_down  the body bytes sent to clients; may be reset
    fault       None, or a function of a Request that runs in the connection's thread and may block. The request is
                forwarded afterwards unless the function has answered or dropped it. It reaches the server at most
                once, so `request.upstream(); os.kill(pid, SIGKILL)` kills a client just after a step took effect.
    """

    request_queue_size = socket.SOMAXCONN

    def __init__(self, upstream_endpoint):
        super().__init__(("127.0.0.1", 0), Request)
        self.upstream = urlsplit(upstream_endpoint).netloc
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.requests = []
        self.bytes_down = 0
        self.fault = None
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
