#!/usr/bin/env python3
# ctest: slow
"""Client properties from pipes and config providers, SPOOL_PROFILE, and secrets in messages."""

import os
import subprocess
import sys
from pathlib import Path

import search_path  # noqa: F401
import tls_front
from client_properties import JAAS, Cluster, run
from harness import SPOOL, Server, equal, main
from schema_registry import Registry
from tls_front import PASSWORD, USER

PACKAGE = "org.apache.kafka.common.config.provider"
PROVIDERS = (f"config.providers=e, f\nconfig.providers.e.class={PACKAGE}.EnvVarConfigProvider\n"
             f"config.providers.f.class={PACKAGE}.FileConfigProvider")
STDIN = "--command-config=/dev/stdin"


def broker(root, records="one\n"):
    run("produce", "t", "-d", root + "/log", given=records)
    server = Server(root + "/log")
    return server, f"127.0.0.1:{server.port}"


def test_pipes(root):
    server, address = broker(root)
    other = Server(root + "/other")
    config = f"bootstrap.servers={address}\n"
    equal(run("consume", "t", STDIN, given=config)[0], "one\n")
    equal(run("consume", "t", "--profile=p", given="[p]\n" + config, SPOOL_CONFIG="/dev/stdin", SPOOL_DIR="")[0],
          "one\n")
    # Replay reads the properties for each end, so each reports the skipped one.
    err = run("replay", "t", "-v", STDIN, f"--to-bootstrap-server=127.0.0.1:{other.port}",
              given=config + "max.poll.records=1")[1]
    equal(err.count("skipping Java-only"), 2)
    assert "too large" in run("consume", "t", STDIN, given="#" * (2 << 20), status=2)[1]
    assert "both" in run("produce", "t", STDIN, given=config, status=2)[1]
    run("produce", "t", "--value=two", STDIN, given=config)
    out = run("consume", "t", "-g", "g", "--exec", "env", STDIN, given=f"{config}ssl.key.password={PASSWORD}")[0]
    assert "SPOOL_TOPIC=t" in out and PASSWORD not in out
    equal((server.end()[0], other.end()[0]), (0, 0))


def test_providers(root):
    c = Cluster(root, login=True)
    head = (PROVIDERS, "sasl.mechanism=PLAIN", f"ssl.ca.location={root}/ca.pem")
    Path(root, "keys").write_text(f"user={USER}\npw=old\npw={PASSWORD}\n")
    by_file = f'{JAAS}username="${{f:{root}/keys:user}}" password="${{f:{root}/keys:pw}}";'
    by_env = f'{JAAS}username="{USER}" password="${{e:PW}}";'
    paths, pattern = "config.providers.f.param.allowed.paths=", "config.providers.e.param.allowlist.pattern="
    c.accepts(*head, by_file, f"{paths}/nonexistent,{root}", "client.id=${undeclared:x}")
    c.accepts(*head, "sasl.password=${e:UNSET}", by_env, pattern + "A|P.*", PW=PASSWORD)
    c.accepts(*head, "sasl.jaas.config=${e:J}", J=f'a.B required username="{USER}" password="{PASSWORD}";')
    tls_front.PASSWORD = awkward = "a\"b\\c';${e:X}"
    c.accepts(*head, by_env, PW=awkward)
    tls_front.PASSWORD = PASSWORD

    mounted = (*head, "config.providers=d", f"config.providers.d.class={PACKAGE}.DirectoryConfigProvider",
               "config.providers.d.param.allowed.paths=" + root + "/mount")
    os.mkdir(root + "/mount")
    Path(root, "mount/pw").write_text(PASSWORD)
    by_directory = f'{JAAS}username="{USER}" password="${{d:{root}/mount:pw}}";'
    c.accepts(*mounted, by_directory)
    c.rejects("allowed.paths", *mounted, by_directory.replace("/mount:pw", ":keys"))
    c.rejects("the name of a file in it", *mounted, by_directory.replace(":pw", ":sub/pw"))
    c.rejects("cannot open", *mounted, by_directory.replace(":pw", ":none"))

    c.rejects("line 7: property sasl.password: ${e:PW}: the environment variable is not set", *head, by_env)
    c.rejects("keys:nope}: the file has no such key", *head, by_file.replace(":pw", ":nope"))
    c.rejects("cannot open", *head, by_file.replace("/keys", "/none"))
    c.rejects("expected ${f:PATH:KEY}", *head, "client.id=${f:x}")
    os.mkdir(root + "/key")
    c.rejects("allowed.paths", *head, by_file, f"{paths}{root}/key")
    c.rejects("does not match allowlist.pattern", *head, by_env, pattern + "P")
    c.rejects("without backslashes", *head, by_env, pattern + r"\\w+")
    c.rejects("param.other is not supported", *head, by_env, "config.providers.e.param.other=1")
    equal(c.server.end()[0], 0)


def test_registry_placeholders(root):
    Path(root, "long.avsc").write_text('"long"')
    with Registry(authorization="Basic YTpi") as registry:
        config = (f"{PROVIDERS}\nschema.registry.url={registry.url}\nbasic.auth.credentials.source=USER_INFO\n"
                  "basic.auth.user.info=a:${e:PW}")
        run("produce", "t", "-d", root + "/log", "--value=1", f"--value-schema={root}/long.avsc", "--register",
            STDIN, given=config, PW="b")


def test_messages(root):
    server, address = broker(root)
    for line in ("c2VjcmV0==", "c2VjcmV0 x", "c2VjcmV0:x", "c2VjcmV0.a=b"):
        Path(root, "p").write_text(f"ssl.key.password=\n{line}\n")
        for argv in (("topics", "list", "-b", address, "--command-config"),
                     ("serve", "-d", root + "/other", "--listen", "127.0.0.1:0", "--properties")):
            err = run(*argv, root + "/p", status=2)[1]
            assert "c2VjcmV0" not in err and "not shown" in err, err
    err = run("consume", "t", "-b", address, "-v", "-Xdebug=conf", "-Xsecurity.protocol=PLAINTEXT",
              f"-Xsasl.password={PASSWORD}", f"-Xclient.id=a sasl.oauthbearer.client.secret={PASSWORD}",
              SPOOL_NATIVE_CLIENT="off")[1]
    assert "client.secret= [redacted]" in err, err
    equal(server.end()[0], 0)


def test_profile_variable(root):
    server, address = broker(root)
    Path(root, "p").write_text(f"[good]\nbootstrap.servers={address}\n[bad]\nno.such.property=1\n")
    env = {"SPOOL_CONFIG": root + "/p", "SPOOL_DIR": ""}
    equal(run("consume", "t", SPOOL_PROFILE="good", **env)[0], "one\n")
    for option in ("--profile=good", "-b" + address, f"-d{root}/log"):
        equal(run("consume", "t", option, SPOOL_PROFILE="bad", **env)[0], "one\n")
    assert "SPOOL_PROFILE" in run("consume", "t", status=2, SPOOL_PROFILE="none", **env)[1]
    for name, value in (("SPOOL_DIR", root), ("SPOOL_BOOTSTRAP_SERVER", address)):
        assert "both set" in run("consume", "t", status=2, SPOOL_PROFILE="good", **{**env, name: value})[1]
    subprocess.run([SPOOL, "serve", "-q", "--listen", "127.0.0.1:0", "--stdin-eof-exits"], input="", check=True,
                   timeout=100, env={**os.environ, "SPOOL_DIR": root + "/other", "SPOOL_PROFILE": "none"})
    equal(server.end()[0], 0)


def test_compression_levels(root):
    server, address = broker(root, "")
    Path(root, "in").write_text("x\n")
    count = 0
    for level in ("zstd:22", "zstd:-1", "zstd:-131072", "zstd:12", "lz4:17", "gzip:9"):
        for how in ((), ("--transaction",), ("--report",),
                    (f"--resume={root}/state{count}", "--resend-doubtful"), ("-Xbroker.address.family=v4",)):
            err = run("produce", "t", root + "/in", "-b", address, "-z", level, *how)[1]
            by_librdkafka = how == ("-Xbroker.address.family=v4",)
            equal((level, how, "using zstd level" in err),
                  (level, how, by_librdkafka and level.startswith("zstd") and level != "zstd:12"))
            count += 1
    equal(run("consume", "t", "-b", address)[0], "x\n" * count)
    equal(server.end()[0], 0)


if __name__ == "__main__":
    sys.exit(main(globals()))
