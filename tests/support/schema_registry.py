"""A stand-in for the part of Confluent's Schema Registry API that serializers use.

    with Registry() as registry:
        registry.add("orders-value", text, "PROTOBUF", references)   # returns the id
        run("--schema-registry", registry.url)

Schemas are neither validated nor converted: a Protobuf schema is returned as it was registered,
as text or as a descriptor in base64."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit


def error(code, message):
    return int(str(code)[:3]), {"error_code": code, "message": message}


def entry(text, kind, references):
    """A schema as the API returns it: without the default type or an empty list of references."""
    if kind != "PROTOBUF":
        text = json.dumps(json.loads(text), separators=(",", ":"))
    return {"schema": text, **({"schemaType": kind} if kind != "AVRO" else {}),
            **({"references": list(references)} if references else {})}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        registry = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = urlsplit(self.path).path
        registry.requests.append((self.command, path))
        registry.last_headers = self.headers
        if registry.faults:
            answer = registry.faults.pop(0)
        elif registry.authorization not in (None, self.headers.get("Authorization")):
            answer = error(401, "Unauthorized")
        elif body and "json" not in self.headers.get("Content-Type", ""):
            answer = error(415, "Unsupported Media Type")
        else:
            query = dict(parse_qsl(urlsplit(self.path).query))
            answer = registry.route(self.command, [unquote(p) for p in path.split("/")[1:]], body, query)
        if answer is None:
            self.close_connection = True
            return
        status, content, *headers = answer
        content = content if isinstance(content, bytes) else json.dumps(content).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.send_header("Content-Length", str(len(content)))
        for header in headers:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(content)

    do_POST = do_GET

    def handle(self):
        try:
            super().handle()
        except OSError:
            pass  # the client disconnected

    def log_message(self, *_):
        pass


class Registry(ThreadingHTTPServer):
    def __init__(self, tls=None, authorization=None):
        super().__init__(("127.0.0.1", 0), Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        self.authorization = authorization  # the header value that requests must have
        self.schemas = []  # by id - 1
        self.subjects = {}  # the id of each version
        self.contexts = {}  # by prefix, such as ":.linked:": another Registry, with its own ids
        self.guids = {}  # the id of each
        self.requests = []  # (method, path)
        self.last_headers = None
        self.faults = []  # the next answers: (status, body, header...), or None to disconnect
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def add(self, subject, text, kind="AVRO", references=()):
        schema = entry(text, kind, references)
        if schema not in self.schemas:
            self.schemas.append(schema)
        schema_id = self.schemas.index(schema) + 1
        if schema_id not in self.subjects.setdefault(subject, []):
            self.subjects[subject].append(schema_id)
        return schema_id

    def version(self, subject, version):
        ids = self.subjects.get(subject, [])
        if not 1 <= version <= len(ids):
            return error(40402, f"Version {version} not found.")
        schema_id = ids[version - 1]
        return 200, {"subject": subject, "version": version, "id": schema_id, **self.schemas[schema_id - 1]}

    def route(self, method, path, body, query):
        named = path[1] if path[0] == "subjects" and path[1:] else query.get("subject", "")
        for prefix, context in self.contexts.items():
            name = named.removeprefix(prefix)
            if name != named or (named not in self.subjects and name in context.subjects):
                status, answer = context.route(method, [name if p == named else p for p in path], body, {})
                return status, {**answer, "subject": prefix + name}
        posted = json.loads(body or "{}")
        text, kind, references = posted.get("schema"), posted.get("schemaType", "AVRO"), posted.get("references")
        match method, *path:
            case "GET", "schemas", "ids", number:
                if 1 <= int(number) <= len(self.schemas):
                    return 200, self.schemas[int(number) - 1]
                return error(40403, f"Schema {number} not found")
            case "GET", "schemas", "guids", guid:
                return self.route(method, ["schemas", "ids", self.guids.get(guid, 0)], body, {})
            case "GET", "subjects":
                return 200, list(self.subjects)
            case "POST", "subjects", subject, "versions":
                if any(self.version(r["subject"], r["version"])[0] != 200 for r in references or ()):
                    return error(42201, "Invalid schema: unknown reference")
                return 200, {"id": self.add(subject, text, kind, references)}
            case _, "subjects", subject, *_ if subject not in self.subjects:
                return error(40401, f"Subject '{subject}' not found.")
            case "GET", "subjects", subject, "versions", number:
                return self.version(subject, len(self.subjects[subject]) if number in ("latest", "-1") else int(number))
            case "POST", "subjects", subject:
                for number, schema_id in enumerate(self.subjects[subject], 1):
                    if self.schemas[schema_id - 1] == entry(text, kind, references):
                        return self.version(subject, number)
                return error(40403, "Schema not found")
        return error(404, "HTTP 404 Not Found")
