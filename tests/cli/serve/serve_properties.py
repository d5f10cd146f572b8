#!/usr/bin/env python3
"""Which properties files start the broker, and its health once its directory is gone."""

import os
import subprocess
import urllib.error

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, main
from ports import free_ports
from raw_admin import get


def start(root, lines, *more, status=0, directory=("-d", "log")):
    """Passes the file through a pipe, and returns the messages without hints."""
    env = {name: value for name, value in os.environ.items() if name != "SPOOL_DIR"} | {"XDG_STATE_HOME": root}
    done = subprocess.run(
        [SPOOL, "serve", *directory, "--listen", "127.0.0.1:0", "--stdin-eof-exits", "--properties", "/dev/stdin",
         *more], input="\n".join(lines), capture_output=True, text=True, cwd=root, env=env, check=False)
    assert done.returncode == status, done
    return [line for line in done.stderr.splitlines() if "hint:" not in line]


def test_harmless_names(root):
    names = ["offsets.topic.num.partitions", "transaction.state.log.num.partitions", "max.request.size",
             "group.share.session.timeout.ms", "group.streams.max.size", "producer.id.expiration.ms"]
    (warning,) = start(root, [f"{name}=5" for name in names])
    assert all(name in warning for name in names), warning
    equal(len(start(root, [], *(f"--config={name}=5" for name in names), status=2)), len(names))
    equal(start(root, ["offsets.topic.num.partitions=1"]), [])


def test_all_errors_at_once(root):
    words = "ssl sasl auth acl security principal token policy listener retention cleanup flush insync"
    lines = [f"vendor.{word}.mode=1" for word in words.split()]
    lines += ["c2VjcmV0==", "num.partition=3", "max.message.bytes=9", "node.di=2", "num.io.thread=1", "alone",
              "num.partitions=0", "offsets.topic.num.partitions=x", "ssl.client.auth=maybe",
              "connections.max.reauth.ms=1h", "ssl.keystore.location=k"]
    errors = start(root, [*lines, "vendor.mode=1"], "-c", "other.mode=1", status=2)
    equal(len(errors), len(lines) + 1)
    for number in range(1, len(lines) + 1):
        assert f"/dev/stdin:{number}: " in str(errors), (number, errors)
    assert "c2VjcmV0" not in str(errors) and "did you mean 'message.max.bytes'" in str(errors), errors
    assert not os.path.exists(root + "/log")


def test_typos_that_are_not_shown(root):
    for typed, meant in (("listners", "listeners"), ("KAFKA_NODE_ID", "node.id"), ("Num-Partition", "num.partitions")):
        (error,) = start(root, [typed + "=1"], status=2)
        assert f"did you mean '{meant}'" in error and typed not in error, error


def test_empty_pipe(root):
    (warning,) = start(root, [])
    assert "was empty" in warning, warning


def test_placeholder_is_no_password(root):
    (error,) = start(root, ["config.providers=env", "listener.name.sasl_plaintext.plain.sasl.jaas.config="
                            'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="${env:A}";'],
                     "--sasl", status=2)
    assert "placeholder" in error, error


def test_log_dirs(root):
    start(root, ["log.dirs=kraft"], status=2)
    assert "one directory" in start(root, ["log.dirs=kraft,second"], directory=(), status=2)[0]
    equal(start(root, ["log.dirs=sample", "log.dirs=kraft"], directory=()), [])
    for lines in (["log.dir=other", "log.dirs=kraft"], ["log.dirs=kraft", "log.dir=other"]):
        assert "overrides log.dir" in start(root, lines, directory=())[0]
    start(root, ["log.dirs=kraft"], directory=())
    equal(os.listdir(root), ["kraft"])


def test_removed_directory(root):
    for n, removal in enumerate(("rm -r $0", "rm -r $0/*", "mv $0 old; mkdir $0; touch $0/.lock $0/spool.sock")):
        metrics, health = free_ports(2)
        server = Server(f"{root}/{n}", "--metrics", f"127.0.0.1:{metrics}", "--health", f"127.0.0.1:{health}")
        equal(get(health, "/"), "ready\n")
        server.freeze()
        subprocess.run(["sh", "-c", f"{removal} && kill -CONT {server.process.pid}", str(n)], cwd=root, check=True)
        try:
            for _ in range(100):  # a check does not wait for a slow look at the directory
                get(health, "/")
        except urllib.error.HTTPError as error:
            assert error.code == 503 and b"removed" in error.read()
        else:
            raise AssertionError(f"healthy after {removal}")
        assert "\nspool_ready 0\n" in get(metrics, "/metrics")
        assert b"removed or replaced" in server.end()[2]


def test_create_in_removed_directory(root):
    server = Server(root + "/log")
    os.rename(root + "/log", root + "/moved")
    done = subprocess.run([SPOOL, "topics", "create", "t", "-b", f"127.0.0.1:{server.port}"],
                          capture_output=True, text=True, check=False)
    assert done.returncode == 1 and root + "/log" in done.stderr, done


if __name__ == "__main__":
    main(globals())
