#!/usr/bin/env python3
# ctest: threads slow
"""The AWS credential chain, through S3: the config file, credential_process, web identity and renewal."""

import json
import os
import sys
from datetime import datetime, timedelta, timezone
from urllib.parse import parse_qsl

import search_path  # noqa: F401
from harness import Client, Server
from s3 import FaultProxy, Moto
from s3_scenarios import Bucket
from tiered import run_tests, until

SECRET = "temporary/secret"


def keys(name, seconds=3600):
    expires = datetime.now(timezone(timedelta(hours=-5))) + timedelta(seconds=seconds)
    return {"AccessKeyId": name, "SecretAccessKey": SECRET, "SessionToken": f"{name}+token",
            "Expiration": expires.isoformat()}


class Account:
    """An offloaded segment, and a user with only a home directory. The proxy also stands in for STS."""

    def __init__(self, root, s3, proxy):
        self.log = Bucket(root, s3, proxy).log.add_segments(0, 1)
        self.log.env = {name: value for name, value in self.log.env.items() if not name.startswith("AWS_")}
        self.log.env.update(HOME=str(root), AWS_MAX_ATTEMPTS="1")
        self.root, self.endpoint, self.signers, self.logins = root, proxy.endpoint, [], []
        self.lifetime, self.region = 3600, None
        (root / ".aws").mkdir()
        self.configure("")
        proxy.fault = self.serve

    def configure(self, text):
        (self.root / ".aws/config").write_text(f"[default]\nendpoint_url = {self.endpoint}\n{text}\n")

    def process(self, output):
        (self.root / "output").write_text(output)
        return f"credential_process = echo >> {self.root}/runs; cat {self.root}/output"

    def web_identity(self, token):
        (self.root / "token").write_text(token + "\n")
        self.log.env.update(AWS_WEB_IDENTITY_TOKEN_FILE=str(self.root / "token"), AWS_ROLE_ARN="arn:aws:iam::1:role/r",
                            AWS_ENDPOINT_URL_STS=self.endpoint + "/sts")

    def serve(self, request):
        if request.path != "/sts/":
            key, _, region = request.headers["Authorization"].split("Credential=")[1].split("/")[:3]
            self.signers.append((key, region, request.headers["X-Amz-Security-Token"]))
            if self.region not in (None, region):
                request.error(400, "AuthorizationHeaderMalformed", {"x-amz-bucket-region": self.region})
            return
        self.logins.append(dict(parse_qsl(request.body.decode())))
        token = self.logins[-1]["WebIdentityToken"]
        if token == "revoked-jwt":
            body = f"<R><Error><Code>InvalidIdentityToken</Code><Message>bad: {token}</Message></Error></R>"
            request.respond(400, {}, body.encode())
            return
        fields = "".join(f"<{name}>{value}</{name}>" for name, value in keys(token, self.lifetime).items())
        result = "AssumeRoleWithWebIdentityResult"
        request.respond(200, {}, f"<R><{result}><Credentials>{fields}</Credentials></{result}></R>".encode())

    def signer(self):
        assert self.log.run("consume", "t", "-c", 1) == "0\n"
        return self.signers[-1]

    def refused(self, message):
        done = self.log.call("consume", "t")
        assert done.returncode == 7 and message in done.stderr, done
        assert SECRET not in done.stderr and "revoked-jwt" not in done.stderr, done

    def check_renewal(self, rotate):
        """A broker that starts with the short-lived key "first" changes to "second" after `rotate`."""
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            del os.environ[name]
        os.environ.update(self.log.env)
        server = Server(str(self.log.path))
        until("the first key", lambda: Client(server).fetch("t", 0, wait_ms=60_000)[0] == 0)
        assert self.signers[-1][0] == "first"
        rotate()

        def offloads_with_the_second_key():
            self.log.run("produce", "t", stdin="x\n")
            self.log.run("topics", "offload", "--roll")
            return self.signers[-1][0] == "second"

        # The commands have a key of their own, so that only the broker can sign with the second.
        self.log.env.update(AWS_ACCESS_KEY_ID="command", AWS_SECRET_ACCESS_KEY="s")
        until("the second key", offloads_with_the_second_key)
        assert server.end()[0] == 0


def test_precedence(root, s3, proxy):
    user = Account(root, s3, proxy)
    user.refused("no AWS credentials")
    static = "region = eu-north-1\naws_access_key_id = config\naws_secret_access_key = s\n"
    user.configure(static)
    assert user.signer() == ("config", "eu-north-1", None)
    output = json.dumps({"Version": 1, **keys("process"), "More": {"Version": [2]}}, indent=1)
    user.configure(static + user.process(output.replace("+", r"\u002B")))
    assert user.signer() == ("process", "eu-north-1", "process+token")
    assert (root / "runs").read_text() == "\n"
    user.web_identity("web")
    assert user.signer() == ("web", "eu-north-1", "web+token")
    assert user.logins == [{"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "WebIdentityToken": "web",
                            "RoleArn": "arn:aws:iam::1:role/r", "RoleSessionName": "spool"}]
    (root / ".aws/credentials").write_text("[default]\naws_access_key_id = file\naws_secret_access_key = s\n")
    assert user.signer() == ("file", "eu-north-1", None)
    user.log.env.update(AWS_ACCESS_KEY_ID="variable", AWS_SECRET_ACCESS_KEY=SECRET)
    assert user.signer() == ("variable", "eu-north-1", None)
    user.region = "us-east-1"
    assert user.signer() == ("variable", "us-east-1", None)
    user.log.env["AWS_REGION"] = "eu-west-1"
    user.refused("set AWS_REGION=us-east-1")


def test_failures(root, s3, proxy):
    user = Account(root, s3, proxy)
    for setting in "role_arn = r\nsource_profile = other", "sso_session = s\nsso_role_name = r":
        user.configure(setting)
        user.refused("aws configure export-credentials --format process")
    user.configure(f"credential_process = echo {SECRET}; exit 3")
    user.refused("credential_process exited with status 3")
    good = {"Version": 1, **keys("k")}
    for output, message in [(SECRET, "JSON"), (json.dumps(good)[:-1], "JSON"), ('{"Version": 1}', "no AccessKeyId"),
                            (json.dumps({**good, "Version": 2}), "Version"),
                            (json.dumps({**good, "Expiration": SECRET}), "RFC 3339"),
                            (json.dumps({**good, "Expiration": "2020-01-01T00:00:00Z"}), "expired")]:
        user.configure(user.process(output))
        user.refused(message)
    user.web_identity("revoked-jwt")
    user.refused("InvalidIdentityToken")
    (root / "token").unlink()
    user.refused("needs the web identity token")


def test_a_broker_reruns_the_process(root, s3, proxy):
    user = Account(root, s3, proxy)
    (root / "name").write_text("first")
    (root / "keys.py").write_text(
        "import json, sys, time\n"
        "end = time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() + 6))\n"
        "print(json.dumps({'Version': 1, 'AccessKeyId': input(), 'SecretAccessKey': 's', 'Expiration': end}))\n")
    user.configure(f"credential_process = {sys.executable} {root}/keys.py < {root}/name")
    user.check_renewal(lambda: (root / "name").write_text("second"))


def test_a_broker_rereads_the_web_identity_token(root, s3, proxy):
    user = Account(root, s3, proxy)
    user.lifetime = 6
    user.web_identity("first")
    user.check_renewal(lambda: user.web_identity("second"))


if __name__ == "__main__":
    with Moto() as server, FaultProxy(server.endpoint) as in_front:
        run_tests(globals(), server, in_front)
