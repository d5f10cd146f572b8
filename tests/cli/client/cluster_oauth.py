#!/usr/bin/env python3
# ctest: long sample slow
"""OAUTHBEARER, MSK IAM and --connect-to against an issuer and a broker that enforces short sessions."""

import base64
import json
import os
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import search_path  # noqa: F401
from fault_proxy import API_VERSIONS, Disconnect, FaultProxy
from ports import free_ports
from schema_registry import Registry
from secure_broker import Broker, certificate, until

SPOOL = os.environ["SPOOL"]
SECRET = "s3cret-of-the-app"
MODULE = "org.apache.kafka.common.security.oauthbearer"
SASL = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"
MSK = ("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\nsasl.oauthbearer.aws.region=eu-west-1\n"
       "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;\n")
NO_RETRIES = "sasl.login.retry.backoff.max.ms=0\n"
SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36
# Prints whether OpenSSL still works after the exit handlers have run.
EXIT_PROBE = r"""
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
__attribute__((destructor)) static void probe(void) {
  void *library = dlopen("libcrypto.so.3", RTLD_NOW | RTLD_NOLOAD);
  if (!library) library = dlopen("libspool-crypto.so.3", RTLD_NOW | RTLD_NOLOAD); /* the archive's */
  int (*init)(uint64_t, void *) = library ? dlsym(library, "OPENSSL_init_crypto") : NULL;
  if (init) puts(init(0, NULL) ? "OpenSSL works" : "OpenSSL has shut down");
}
"""


class IssuerHandler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        assertion = (self.server.form.get("assertion") or self.server.form.get("client_assertion") or [""])[0]
        self.server.assertions.append(assertion)
        login = assertion or base64.b64decode(self.headers["Authorization"].split()[1]).decode()
        if self.server.failures:
            status, answer = self.server.failures.pop(), {}
        elif login == f"app:{SECRET}" or assertion.count(".") == 2:
            self.server.issued += 1
            status, answer = 200, {"access_token": f"token-number-{self.server.issued}",
                                   "expires_in": self.server.seconds}
        else:
            status, answer = 401, {"error": "invalid_client", "error_description": f"not {login}"}
        body = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class AwsHandler(BaseHTTPRequestHandler):
    """Stands in for a container's agent, an instance's metadata service and STS."""

    def answer(self):
        self.server.paths.append(self.path)
        roles = "/latest/meta-data/iam/security-credentials/"
        session = self.headers["X-aws-ec2-metadata-token"] == "s3cret-session"
        keys = {"SecretAccessKey": SECRET, "Token": "temporary", "Expiration": "2100-01-01T00:00:00Z"}
        status, body = 200, ""
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            body = "s3cret-session" if self.headers["X-aws-ec2-metadata-token-ttl-seconds"] else ""
        elif self.path == roles and session:
            body = "a-role"
        elif self.path == roles + "a-role" and session:
            body = json.dumps({"AccessKeyId": "INSTANCE", **keys})
        elif self.path == "/s3cret-path" and self.headers["Authorization"] == "s3cret-of-the-pod":
            body = json.dumps({"AccessKeyId": "CONTAINER", **keys})
        elif "RoleArn=permitted" in self.path:
            self.server.signed = self.headers
            keys.update(AccessKeyId="ROLE", SessionToken=keys.pop("Token"))
            fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys.items())
            body = f"<R><AssumeRoleResult><Credentials>{fields}</Credentials></AssumeRoleResult></R>"
        else:
            status = 401
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_PUT = answer

    def log_message(self, *_):
        pass


class Gate:
    """Lets a connection in by a token, and closes it if its session has expired, as Kafka does."""

    def __init__(self):
        self.session_ms = 600_000
        self.connection = threading.local()
        self.fields = {}
        self.throttled = 0  # how many logins to refuse as MSK does above its rate limit
        self.renewed = set()  # the tokens of renewals

    def __call__(self, request):
        ends = getattr(self.connection, "ends", None)
        if request.key == SASL_HANDSHAKE:
            return request.correlation + struct.pack(">hih", 0, 1, 11) + b"OAUTHBEARER"
        if request.key == SASL_AUTHENTICATE:
            assert request.version == 2
            if self.throttled > 0:
                self.throttled -= 1
                text = b"[0000]: Too many connects"
                return request.correlation + struct.pack(">BhB", 0, 58, len(text) + 1) + text + b"\1" + bytes(9)
            fields = request.body[request.body.index(b"n,,\1") + 4:].decode().split("\1\1")[0]
            self.fields = dict(field.split("=", 1) for field in fields.split("\1"))
            refusal = b'{"status":"invalid_token"}' if "forged" in self.fields["auth"] else b""
            self.connection.ends = None if refusal else time.monotonic() + self.session_ms / 1000
            if ends is not None:
                self.renewed.add(self.fields["auth"])
            return (request.correlation + b"\0\0\0\0" + bytes([len(refusal) + 1]) + refusal +
                    struct.pack(">q", self.session_ms) + b"\0")
        if time.monotonic() > ends if ends else request.key != API_VERSIONS:
            raise Disconnect
        return request.forward()


class OAuth(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="spool-oauth.")))
        self.environ = {k: v for k, v in os.environ.items() if not k.startswith(("SPOOL_", "AWS_", "XDG_"))}
        self.environ.update(HOME=str(self.root), no_proxy="*")
        self.issuer = self.http_server(IssuerHandler)
        self.url = f"http://127.0.0.1:{self.issuer.server_port}/token"

    def http_server(self, handler, pem=None):
        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), handler))
        if pem:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(pem + ".pem", pem + ".key")
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.issued, server.seconds, server.failures, server.paths, server.assertions = 0, 600, [], [], []
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        return server

    def msk_signer(self, gate, config=MSK):
        """The access key ID and session token with which a login is signed."""
        gate.fields = {}
        self.spool(config, "topics", "list")
        query = parse_qs(urlsplit(base64.urlsafe_b64decode(gate.fields["auth"].split()[1] + "==").decode()).query)
        return query["X-Amz-Credential"][0].split("/")[0], query.get("X-Amz-Security-Token", [None])[0]

    def gate(self):
        proxy = FaultProxy()
        broker = self.enterContext(Broker(str(self.root / "log"), "--listen", "127.0.0.1:0", "--advertise",
                                          proxy.address))
        proxy.broker_port, proxy.fault = broker.port, Gate()
        self.address = proxy.address
        return proxy.fault

    def java(self, secret=SECRET, url=None):
        return (f"{SASL}sasl.oauthbearer.token.endpoint.url={url or self.url}\n"
                f"sasl.login.callback.handler.class={MODULE}.OAuthBearerLoginCallbackHandler\n"
                f'sasl.jaas.config={MODULE}.OAuthBearerLoginModule required clientId="app" clientSecret="{secret}" '
                'scope="read write" extension_logicalCluster="lkc-1";\n')

    def argv(self, config, *words):
        (self.root / "config").write_text(f"bootstrap.servers={self.address}\n{config}")
        return [SPOOL, "--command-config", "config", *words]

    def spool(self, config, *words, text="", status=0):
        done = subprocess.run(self.argv(config, *words), cwd=self.root, env=self.environ, input=text, text=True,
                              capture_output=True, timeout=120, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        for secret in ("s3cret", "token-number", "forged"):
            self.assertNotIn(secret, done.stderr)
        return done.stderr if status else done.stdout

    def test_a_provided_value_stays_one_jaas_option(self):
        self.gate()
        scope = r"""it's a\tb" clientId="other"""
        self.environ.update(CLIENT_SECRET=SECRET, SCOPE=scope)
        provider = ("config.providers=env\n"
                    "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n")
        for quoted in ('"${env:SCOPE}"', "'${env:SCOPE}'"):
            self.spool(provider + self.java("${env:CLIENT_SECRET}").replace('"read write"', quoted), "topics", "list")
            self.assertEqual(self.issuer.form.pop("scope"), [scope])

    def test_every_kind_of_command_with_both_spellings(self):
        gate = self.gate()
        librdkafka = (f"{SASL}sasl.oauthbearer.method=oidc\nsasl.oauthbearer.token.endpoint.url={self.url}\n"
                      f"sasl.oauthbearer.client.id=app\nsasl.oauthbearer.client.secret={SECRET}\n"
                      "sasl.oauthbearer.scope=read write\nsasl.oauthbearer.extensions=logicalCluster=lkc-1\n")
        for topic, config in (("java", self.java()), ("librdkafka", librdkafka)):
            before = self.issuer.issued
            self.spool(config, "produce", topic, "-v", text="a\n")
            self.assertEqual(self.issuer.issued, before + 1, "all connections share a token")
            self.assertEqual(self.issuer.form, {"grant_type": ["client_credentials"], "scope": ["read write"]})
            self.assertEqual(gate.fields["logicalCluster"], "lkc-1")
            self.spool(config, "produce", topic, "--transaction", text="b\n")
            self.spool(config, "topics", "alter", topic, "-c", "retention.ms=-1")
            self.assertEqual(self.spool(config, "consume", topic, "-g", topic), "a\nb\n")
            self.spool(config, "replay", topic, "--verbatim", "--to-dir", "copy")

    def test_other_spellings(self):
        gate = self.gate()
        strimzi = (f'{SASL}sasl.jaas.config={MODULE}.OAuthBearerLoginModule required oauth.client.id="app" '
                   f'oauth.client.secret="{SECRET}" oauth.token.endpoint.uri="{self.url}";\n')
        kafka_4 = (f"{SASL}sasl.oauthbearer.client.credentials.client.id=app\n"
                   f"sasl.oauthbearer.client.credentials.client.secret={SECRET}\n"
                   f"sasl.oauthbearer.token.endpoint.url={self.url}\n")
        for number, config in enumerate((strimzi, kafka_4), 1):
            self.spool(config, "topics", "list")
            self.assertEqual(gate.fields["auth"], f"Bearer token-number-{number}")

        self.spool(strimzi.replace(";", ' oauth.audience="a b" oauth.sasl.extension.x="1,2";'), "topics", "list")
        self.assertEqual((self.issuer.form["audience"], gate.fields["x"]), (["a b"], "1,2"))
        (self.root / "a%20token").write_text("mounted\n")
        self.spool(strimzi.replace(";", ' oauth.access.token.location="a%20token";'), "topics", "list")
        self.assertEqual(gate.fields["auth"], "Bearer mounted")

    def test_commas_in_extensions(self):
        gate = self.gate()
        self.spool(self.java().replace(";", r' extension_a="x,y=z\\\\" extension_b="c";'), "topics", "list")
        self.assertEqual(gate.fields, {"auth": "Bearer token-number-1", "a": "x,y=z\\", "b": "c",
                                       "logicalCluster": "lkc-1"})
        self.spool(self.java(), "topics", "list", "-X", r"sasl.oauthbearer.extensions=a=x\,y, b=c\d")
        self.assertEqual(gate.fields, {"auth": "Bearer token-number-2", "a": "x,y", "b": r"c\d"})

    def test_an_issuer_with_its_own_ca(self):
        self.gate()
        (self.root / "cas").mkdir()
        pem, other = certificate(str(self.root / "cas/issuer")), certificate(str(self.root / "other"))
        self.openssl("rehash cas")
        self.openssl("pkcs12 -export -nokeys -in cas/issuer.pem -out ca.p12 -passout pass:s3cret")
        issuer = self.http_server(IssuerHandler, pem)
        config = self.java(url=f"https://127.0.0.1:{issuer.server_port}/token")
        inline = Path(pem + ".pem").read_text().replace("\n", " ")

        def jaas(options):
            return config.replace(";", f" {options};")

        trusting = (f"{config}https.ca.location={pem}.pem\n", f"{config}https.ca.location=cas\n",
                    f"{config}https.ca.pem={inline}\n", jaas(f'ssl.truststore.certificates="{inline}"'),
                    jaas('ssl.truststore.location="ca.p12" ssl.truststore.password="s3cret"'),
                    jaas(f'oauth.ssl.truststore.location="{pem}.pem" oauth.ssl.truststore.type="PEM"'))
        for text in trusting:
            self.spool(text, "topics", "list")
        self.spool(trusting[2], "consume", "t", "-g", "g", status=3)
        self.assertEqual(issuer.issued, len(trusting) + 1)
        for text, status, cause in (
                (config, 7, "certificate"),
                (jaas(f'ssl.truststore.location="{other}.pem"'), 7, "certificate"),
                (jaas('ssl.truststore.location="ca.p12" ssl.truststore.password="s3cret2"'), 2, "password is wrong"),
                (config + "https.ca.pem=x\n", 2, "no complete PEM"),
                (trusting[2] + "https.ca.location=cas\n", 2, "cannot be combined")):
            self.assertIn(cause, self.spool(text, "topics", "list", status=status))
        for name, value in ("SSL_CERT_FILE", pem + ".pem"), ("SSL_CERT_DIR", "cas"):
            self.environ[name] = value
            self.spool(config, "topics", "list")
            self.spool(f"{config}https.ca.location={other}.pem\n", "topics", "list", status=7)
            del self.environ[name]

    def openssl(self, command):
        subprocess.run(["openssl", *command.split()], cwd=self.root, check=True, capture_output=True)

    def verified_assertion(self):
        """The header and payload of the last assertion, whose signature must match the file "public"."""
        text, _, signature = self.issuer.assertions[-1].rpartition(".")
        header, payload = (json.loads(base64.urlsafe_b64decode(part + "==")) for part in text.split("."))
        signature = base64.urlsafe_b64decode(signature + "==")
        if header["alg"] == "ES256":
            self.assertEqual(len(signature), 64)
            numbers = [int.from_bytes(half, "big") for half in (signature[:32], signature[32:])]
            der = b"".join(bytes([2, size := n.bit_length() // 8 + 1]) + n.to_bytes(size, "big") for n in numbers)
            signature = bytes([0x30, len(der)]) + der
        (self.root / "text").write_text(text)
        (self.root / "signature").write_bytes(signature)
        self.openssl("dgst -sha256 -verify public -signature signature text")
        return header, payload

    def test_jwt_assertions(self):
        self.gate()
        grant = "urn:ietf:params:oauth:grant-type:jwt-bearer"

        def config(*lines):
            return SASL + "".join(f"sasl.oauthbearer.{line}\n" for line in (f"token.endpoint.url={self.url}", *lines))

        self.openssl("genpkey -algorithm RSA -aes128 -pass pass:s3cret -out key")
        self.openssl("pkey -in key -passin pass:s3cret -pubout -out public")
        extra = {"aud": ["a", "b"], "more": {"x": 'a,"}:', "y": None}}
        (self.root / "template").write_text(json.dumps({"header": {"kid": "k"}, "payload": {"iss": "x", **extra}},
                                                       indent=1))
        key = ("assertion.private.key.file=key", "assertion.private.key.passphrase=s3cret")
        self.issuer.failures = [503]
        self.spool(config(*key, f"grant.type={grant}", "assertion.template.file=template", 'assertion.claim.iss="é"',
                          "assertion.claim.jti.include=true", "assertion.claim.exp.seconds=77"), "topics", "list")
        header, payload = self.verified_assertion()
        self.assertEqual(len(set(self.issuer.assertions)), 2, "a retry has a new ID")
        self.assertEqual(self.issuer.form["grant_type"], [grant])
        self.assertEqual(header, {"alg": "RS256", "typ": "JWT", "kid": "k"})
        now = payload["iat"]
        self.assertAlmostEqual(now, time.time(), delta=200)
        self.assertEqual(payload, {**extra, "iss": '"é"', "iat": now, "exp": now + 77, "nbf": now - 60,
                                   "jti": payload["jti"]})

        (self.root / "template").write_text('{"header": {"kid"}}')
        (self.root / "assertion").write_text("s3cret-and-revoked\n")
        for lines, status, cause in (((key[0],), 2, "passphrase is wrong"),
                                     ((*key, "assertion.algorithm=ES256"), 2, "P-256"),
                                     ((*key, "assertion.template.file=template"), 2, "'template' must be"),
                                     ((*key, "assertion.claim.isss=x"), 2, "unknown property"),
                                     ((f"grant.type={grant}",), 2, "assertion.private.key.file"),
                                     (("grant.type=password",), 2, "must be client_credentials"),
                                     (("assertion.file=assertion",), 7, "refused the assertion (HTTP 401)")):
            self.assertIn(cause, self.spool(config(*lines), "topics", "list", status=status))

        self.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out key")
        self.openssl("pkey -in key -pubout -out public")
        inline = (self.root / "key").read_text().replace("\n", " ")
        self.spool(config(f"assertion.private.key.pem={inline}", "assertion.algorithm=ES256", "client.id=app"),
                   "topics", "list")
        self.assertEqual(self.verified_assertion()[0]["alg"], "ES256")
        self.assertEqual(self.issuer.form, {
            "grant_type": ["client_credentials"], "client_id": ["app"], "client_assertion": self.issuer.assertions[-1:],
            "client_assertion_type": ["urn:ietf:params:oauth:client-assertion-type:jwt-bearer"]})

        (self.root / "assertion").write_text("a.b.c\n")
        self.spool(config("assertion.file=assertion", f"jwt.retriever.class={MODULE}.JwtBearerJwtRetriever"),
                   "produce", "t", "--transaction", text="a\n")
        self.assertEqual(self.issuer.form, {"grant_type": [grant], "assertion": ["a.b.c"]})

    def test_msk_with_a_role(self):
        pem = certificate(str(self.root / "sts"))
        gate, sts = self.gate(), self.http_server(AwsHandler, pem)
        (self.root / ".aws").mkdir()
        (self.root / ".aws/config").write_text(f"[default]\nca_bundle={pem}.pem\n")
        self.environ.update(AWS_ACCESS_KEY_ID="AKID", AWS_SECRET_ACCESS_KEY=SECRET, AWS_SESSION_TOKEN="caller",
                            AWS_ENDPOINT_URL_STS=f"https://127.0.0.1:{sts.server_port}")

        def role(options):
            return MSK.replace(";", f" {options};")

        self.assertEqual(self.msk_signer(gate, role('awsRoleArn="permitted"')), ("ROLE", "temporary"))
        self.assertEqual(sts.paths, ["/?Action=AssumeRole&RoleArn=permitted&RoleSessionName=aws-msk-iam-auth"
                                     "&Version=2011-06-15"])
        self.assertRegex(sts.signed["Authorization"], r"Credential=AKID/\d+/eu-west-1/sts/")
        self.assertEqual(sts.signed["X-Amz-Security-Token"], "caller")
        self.msk_signer(gate, role('awsRoleArn="permitted" awsRoleSessionName="me" awsRoleExternalId="e" '
                                   'awsStsRegion="us-east-2" awsRoleAccessKeyId="OWN" awsRoleSecretAccessKey="s3cret"'))
        self.assertIn("ExternalId=e&RoleArn=permitted&RoleSessionName=me", sts.paths[-1])
        self.assertRegex(sts.signed["Authorization"], r"Credential=OWN/\d+/us-east-2/sts/")
        self.assertEqual(self.msk_signer(gate, role('awsProfileName="absent" awsRoleArn="permitted"'))[0], "ROLE")
        self.assertEqual(self.msk_signer(gate, role('awsRoleArn="other" awsAddDefaultProviders="true"'))[0], "AKID")
        for options, status, cause in (('awsRoleArn="other"', 7, "refused AssumeRole for role 'other': HTTP 401"),
                                       ('awsStsRegion="us-east-2"', 2, "need awsRoleArn"),
                                       ('awsRoleArn="r" awsRoleAccessKeyId="OWN"', 2, "set both"),
                                       ('awsAddDefaultProviders="false"', 2, "needs awsProfileName")):
            self.assertIn(cause, self.spool(role(options), "topics", "list", status=status))

    def test_a_failing_issuer_is_retried(self):
        self.gate()
        self.issuer.failures = [503] * 8
        self.spool(self.java() + "sasl.login.retry.backoff.ms=1\nsasl.login.retry.backoff.max.ms=100000\n",
                   "topics", "list")
        self.assertEqual((self.issuer.failures, self.issuer.issued), ([], 1))

    def test_msk_above_its_login_rate(self):
        gate = self.gate()
        self.environ.update(AWS_ACCESS_KEY_ID="AKID", AWS_SECRET_ACCESS_KEY=SECRET)
        (self.root / "in").write_text("a\n")
        for command in ("topics", "create", "t"), ("produce", "t", "in", "--resume", "state"), ("consume", "t", "-gg"):
            gate.throttled = 3
            out = self.spool(MSK, *command)
            self.assertLessEqual(gate.throttled, 0)
        self.assertEqual(out, "a\n")

    def test_msk_in_a_container_and_on_an_instance(self):
        gate, aws, proxy = self.gate(), self.http_server(AwsHandler), self.http_server(AwsHandler)
        url = f"http://127.0.0.1:{aws.server_port}/"
        self.environ.update(no_proxy="", NO_PROXY="", http_proxy=f"http://127.0.0.1:{proxy.server_port}",
                            AWS_EC2_METADATA_SERVICE_ENDPOINT=url)
        self.assertEqual(self.msk_signer(gate), ("INSTANCE", "temporary"))
        self.environ.update(AWS_CONTAINER_CREDENTIALS_FULL_URI=url + "s3cret-path",
                            AWS_CONTAINER_AUTHORIZATION_TOKEN="s3cret-of-the-pod")
        self.assertEqual(self.msk_signer(gate), ("CONTAINER", "temporary"))
        self.assertEqual((len(aws.paths), proxy.paths), (4, []))
        self.environ["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "s3cret-expired"
        self.assertIn("credentials endpoint answered with HTTP 401", self.spool(MSK, "topics", "list", status=7))
        (self.root / "token").write_text("s3cret-of-the-pod\n")
        self.environ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "token"
        self.assertEqual(self.msk_signer(gate), ("CONTAINER", "temporary"))

        aws.paths.clear()
        self.environ["AWS_DEFAULT_PROFILE"] = "staging"
        self.assertIn("profile 'staging'", self.spool(MSK, "topics", "list", status=7))
        (self.root / ".aws").mkdir()
        (self.root / ".aws/credentials").write_text("".join(
            f"[{name}]\naws_access_key_id={name}\naws_secret_access_key=s\n" for name in ("default", "staging", "ops")))
        self.assertEqual(self.msk_signer(gate), ("staging", None))
        self.environ["AWS_PROFILE"] = "ops"
        self.assertEqual(self.msk_signer(gate), ("ops", None))
        self.assertEqual(aws.paths, [])

    def test_msk_with_a_profile_and_a_region(self):
        gate = self.gate()
        (self.root / ".aws").mkdir()
        (self.root / ".aws/credentials").write_text(f"[ops]\naws_access_key_id=OPS\naws_secret_access_key={SECRET}\n")
        self.spool("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=AWS_MSK_IAM\n"
                   'sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsProfileName="ops";\n'
                   "sasl.oauthbearer.aws.region=ap-south-1\n", "topics", "list")
        url = urlsplit(base64.urlsafe_b64decode(gate.fields["auth"].split()[1] + "==").decode())
        self.assertRegex(parse_qs(url.query)["X-Amz-Credential"][0], r"^OPS/\d+/ap-south-1/")

    def test_connections_outlive_their_tokens(self):
        gate = self.gate()
        gate.session_ms, self.issuer.seconds = 1500, 1
        self.spool(self.java(), "topics", "create", "t")
        options = {"cwd": self.root, "env": self.environ}
        with (self.root / "out").open("w") as out:
            reader = subprocess.Popen(self.argv(self.java(), "consume", "t", "-f", "-g", "g"), stdout=out, **options)
        self.addCleanup(reader.wait)
        self.addCleanup(reader.kill)
        wanted = []

        def write():
            # So much at once makes produce use the native client, with several requests under way.
            wanted.extend(f"{len(wanted)} {n:>400}\n" for n in range(100))
            writer.stdin.write("".join(wanted[-100:]).encode())
            writer.stdin.flush()
            time.sleep(0.1)  # a slow producer
            return len(gate.renewed) >= 8

        with subprocess.Popen([*reader.args[:3], "produce", "t"], stdin=subprocess.PIPE, **options) as writer:
            until(write)
        self.assertEqual(writer.returncode, 0)
        until(lambda: (self.root / "out").stat().st_size >= sum(map(len, wanted)))
        self.assertTrue((self.root / "out").read_text() == "".join(wanted))

    def test_token_commands_and_files(self):
        gate = self.gate()
        (self.root / "token").write_text("from-a-file\n")
        for source, token in (("token.command=echo plain", "plain"),
                              ("""token.command=echo '{"accessToken": "of-az"}'""", "of-az"),
                              (f"token.endpoint.url=file://{self.root}/token", "from-a-file")):
            self.spool(f"{SASL}sasl.oauthbearer.{source}\n", "topics", "list")
            self.assertEqual(gate.fields["auth"], f"Bearer {token}")

    def test_a_provider_value_is_one_word_of_a_token_command(self):
        gate = self.gate()
        value = "s3cret  $HOME;'\"*\\"
        (self.root / "pw").write_text(value)
        (self.root / "whole").write_text("echo whole")
        config = (f"{SASL}config.providers=d\n"
                  "config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
                  "sasl.oauthbearer.token.command=")
        self.environ["SPOOL_SECRET_1"] = "inherited"
        words = """@ "it's @" 'a "@' "$(printf %s '@')" """.replace("@", "${d:.:pw}")
        self.spool(f"{config}printf '%s|' {words} > words; cat /proc/$$/cmdline > line; echo t\n", "topics", "list")
        self.assertEqual((self.root / "words").read_text(), f"""{value}|it's {value}|a "{value}|{value}|""")
        self.assertRegex((self.root / "line").read_text(), "^(?!.*s3cret).*printf")
        self.spool(config + "${d:.:whole}\n", "topics", "list")
        self.assertEqual(gate.fields["auth"], "Bearer whole")

    def test_msk_by_either_of_its_files(self):
        gate = self.gate()
        self.environ.update(AWS_ACCESS_KEY_ID="AKID", AWS_SECRET_ACCESS_KEY=SECRET, AWS_REGION="eu-west-1")
        iam = "software.amazon.msk.auth.iam"
        for config in (f"sasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config={iam}.IAMLoginModule required;\n"
                       f"sasl.client.callback.handler.class={iam}.IAMClientCallbackHandler\n",
                       f"sasl.mechanism=OAUTHBEARER\nsasl.jaas.config={MODULE}.OAuthBearerLoginModule required;\n"
                       f"sasl.login.callback.handler.class={iam}.IAMOAuthBearerLoginCallbackHandler\n"):
            gate.fields = {}
            self.spool("security.protocol=SASL_PLAINTEXT\n" + config, "topics", "list")
            url = urlsplit(base64.urlsafe_b64decode(gate.fields["auth"].split()[1] + "==").decode())
            self.assertEqual(url.netloc, "kafka.eu-west-1.amazonaws.com")
            self.assertTrue(parse_qs(url.query)["X-Amz-Credential"][0].startswith("AKID/"))

    def test_failures_name_their_cause(self):
        self.gate()
        command = f"{SASL}sasl.oauthbearer.token.command="
        for config, status, cause in (
                (self.java(secret="s3cret-mistyped"), 7, "refused client 'app' (HTTP 401): invalid_client"),
                (self.java(url=f"http://127.0.0.1:{free_ports(1)[0]}/token") + NO_RETRIES, 7, "cannot be reached"),
                (self.java() + "sasl.login.retry.backoff.ms=soon\n", 2, "retry.backoff.ms must be a number"),
                (command + "sleep 600\nsasl.oauthbearer.token.command.timeout.ms=200\n", 7, "within 200 ms"),
                (command + "echo s3cret; exit 3\n", 7, "exited with status 3"),
                (command + "echo Please log in\n", 7, "other than one token"),
                (command + "echo forged-token\n", 7, "invalid_token"),
                (self.java(secret=""), 2, "client id or secret is missing"),
                (self.java().replace("scope=", "awsShouldUseFips="), 2, "credential_process"),
                (self.java() + "sasl.oauthbearer.scpoe=x\n", 2, "unknown property sasl.oauthbearer.scpoe"),
                (self.java() + "sasl.usernme=x\n", 2, "sasl.usernme"),
                (SASL, 2, "no source of tokens")):
            self.assertIn(cause, self.spool(config, "consume", "t", status=status))

    def test_a_forwarder_outlasts_a_failing_issuer_but_not_a_refusal(self):
        self.gate()
        subprocess.run([SPOOL, "produce", "-d", "edge", "t", "--value", "a"], cwd=self.root, env=self.environ,
                       check=True)

        def forward(config, status):
            (self.root / "target").write_text(f"bootstrap.servers={self.address}\n{config}")
            done = subprocess.run([SPOOL, "replay", "-d", "edge", "t", "-f", "-c", "1", "--to-command-config",
                                   "target"], cwd=self.root, env=self.environ, text=True, capture_output=True,
                                  timeout=120, check=False)
            self.assertEqual(done.returncode, status, done.stderr)
            return done.stderr

        for config in self.java(secret="mistyped"), f"{SASL}sasl.oauthbearer.token.command=echo forged\n":
            self.assertNotIn("cannot reach", forward(config, 7))
        self.issuer.failures = [408, 408, 408, 429, 503, 500]
        self.assertIn("trying again", forward(self.java() + NO_RETRIES, 0))
        self.assertEqual(self.spool(self.java(), "consume", "t"), "a\n")

    def test_a_token_command_ends_with_spool(self):
        self.gate()
        config = f"{SASL}sasl.oauthbearer.token.command=touch started; sleep 600\n"
        with subprocess.Popen(self.argv(config, "topics", "list"), cwd=self.root, env=self.environ,
                              stderr=subprocess.PIPE) as process:
            until((self.root / "started").exists)
            process.kill()
            self.assertEqual(process.communicate(timeout=60)[1], b"", "the command shares this pipe")

    def test_the_registry_uses_the_same_tokens(self):
        self.gate()
        registry = self.enterContext(Registry(authorization="Bearer token-number-1"))
        registry.add("t-value", '"int"')
        inherit = f"schema.registry.url={registry.url}\nbearer.auth.credentials.source=SASL_OAUTHBEARER_INHERIT\n"
        self.spool(self.java() + inherit, "produce", "t", "--value-schema", "registry", text="7\n")
        registry.authorization = "Bearer token-number-2"
        own = (f"schema.registry.url={registry.url}\nbearer.auth.credentials.source=OAUTHBEARER\n"
               f"bearer.auth.issuer.endpoint.url={self.url}\nbearer.auth.client.id=app\n"
               f"bearer.auth.client.secret={SECRET}\n")
        self.assertEqual(self.spool(own, "-d", "log", "consume", "t", "--value-schema", "registry"), "7\n")

    def test_a_port_forward(self):
        # The certificate has the names localhost and 127.0.0.1, and the broker listens at neither.
        advertised = f"localhost:{free_ports(1)[0]}"
        pem = certificate(str(self.root / "broker"))
        broker = self.enterContext(Broker(str(self.root / "log"), "--listen", "127.0.0.2:0", "--advertise", advertised,
                                          "--tls-cert", pem + ".pem", "--tls-key", pem + ".key"))
        self.address = f"127.0.0.2:{broker.port}"
        tls = f"security.protocol=SSL\nssl.ca.location={pem}.pem\n"
        unrouted = tls + "ssl.endpoint.identification.algorithm=none\n"
        for command in ("produce", "t"), ("groups", "list"):
            said = self.spool(unrouted, *command, "--timeout", "4s", text="a\n", status=7)
            self.assertIn(f"advertises {advertised}, which cannot be reached", said)
        self.spool(tls, "produce", "t", "--connect-to", f"{advertised}={self.address}", text="a\n")
        routed = f"{tls}connect.to={advertised}={self.address}\n"
        self.assertEqual(self.spool(routed, "consume", "t", "-g", "g"), "a\n")
        self.assertIn(f"advertises {advertised}", self.spool(unrouted, "consume", "t", status=7))
        self.spool(routed, "topics", "alter", "t", "-c", "retention.ms=-1")
        self.assertIn("certificate", self.spool(tls, "topics", "list", "--connect-to", f"other.invalid={self.address}",
                                                status=7))
        self.assertIn("ADVERTISED=ACTUAL", self.spool(tls, "topics", "list", "--connect-to", "one", status=2))

    def test_openssl_outlasts_the_exit_handlers(self):
        # The threads of a group client that is slow to shut down use it until the process is gone.
        self.gate()
        oauth = self.address
        pem = certificate(str(self.root / "broker"))
        broker = self.enterContext(Broker(str(self.root / "tls"), "--listen", "127.0.0.1:0",
                                          "--tls-cert", pem + ".pem", "--tls-key", pem + ".key"))
        secure, tls = f"127.0.0.1:{broker.port}", f"security.protocol=SSL\nssl.ca.location={pem}.pem\n"
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", self.root / "probe.so", "-", "-ldl"],
                       input=EXIT_PROBE, text=True, check=True)
        self.environ.update(LD_PRELOAD=str(self.root / "probe.so"),
                            ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
        for first_user, address, config, native in (("spool", secure, tls, "auto"),
                                                    ("librdkafka", secure, tls, "off"),
                                                    ("libcurl", oauth, self.java(), "auto")):
            with self.subTest(first_user):
                self.address, self.environ["SPOOL_NATIVE_CLIENT"] = address, native
                self.assertEqual(self.spool(config, "produce", "t", text="a\n"), "OpenSSL works\n")

    def test_an_advertised_name_that_does_not_exist_here(self):
        broker = self.enterContext(Broker(str(self.root / "log"), "--listen", "127.0.0.1:0", "--advertise",
                                          "kafka-0.invalid:9092"))
        self.address = f"127.0.0.1:{broker.port}"
        routed = f"connect.to=kafka-0.invalid:9092={self.address}\n"
        self.spool(routed, "produce", "t", text="a\n")
        self.assertEqual(self.spool(routed, "consume", "t", "-g", "g"), "a\n")


if __name__ == "__main__":
    unittest.main(warnings="ignore")
