#!/usr/bin/env python3
# ctest: slow
"""The image's entry script, with the settings of usual single-node compose files.

In the script and in the settings, hosts become loopback, ports become free ones, and paths move into a directory.
"""

import contextlib
import os
import re
import subprocess
from pathlib import Path

import search_path  # noqa: F401
import venv_packages  # noqa: F401
from confluent_kafka.admin import AdminClient, ConfigResource
from harness import SPOOL, equal, eventually, main
from ports import free_ports

SOURCE = Path(__file__).resolve().parents[3]
KRAFT = {
    "CLUSTER_ID": "q1Sh-9_ISia_zwGINzRvyQ",
    "KAFKA_NODE_ID": "7",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "7@kafka:9093",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
    "KAFKA_LISTENERS": "CONTROLLER://:9093,PLAINTEXT_HOST://:9092,PLAINTEXT://kafka:19092",
    "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT_HOST://localhost:9092,PLAINTEXT://kafka:19092",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": "1",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_NUM_PARTITIONS": "3",
    "KAFKA_LOG_DIRS": "/var/lib/kafka/data",
}


class Image:
    def __init__(self, root, volumes=()):
        self.root = Path(root)
        self.ports = dict(zip(("9092", "9093", "19092"), free_ports(3), strict=True))
        self.address = self.localize("localhost:9092")
        self.command = ["bash", self.mount("bin/entrypoint", (SOURCE / ".packaging/entrypoint.sh").read_text())]
        (self.root / "bin/spool").symlink_to(Path(SPOOL).resolve())
        # Real volumes need privileges: tests/platforms/guest/image.sh has them.
        self.mount("bin/mountpoint.list", "\n".join(volumes))
        self.mount("bin/mountpoint", '#!/bin/sh\ngrep -qxF -- "$2" "$0.list"\n').chmod(0o755)

    def localize(self, text):
        text = re.sub(r"[\w.]*:(909[23]|19092)\b", lambda m: f"127.0.0.1:{self.ports[m[1]]}", text)
        text = text.replace("0.0.0.0", "127.0.0.1")
        return re.sub("/(etc/kafka|mnt/shared|var/lib)", lambda m: f"{self.root}{m[0]}", text)

    def mount(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(self.localize(text))
        return path

    def environment(self, settings):
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(("SPOOL_", "KAFKA_", "CLUSTER_ID"))}
        own = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "XDG_STATE_HOME": f"{self.root}/var/lib"}
        return inherited | own | {name: self.localize(value) for name, value in settings.items()}

    def run(self, *arguments, settings=None, status=0):
        done = subprocess.run([*self.command, *arguments], env=self.environment(settings or {}), input="one\n",
                              capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == status, done
        return done.stderr if status else done.stdout

    def log(self):
        return (self.root / "log").read_text()

    @contextlib.contextmanager
    def broker(self, settings):
        with (self.root / "log").open("w") as log, subprocess.Popen(
                self.command, env=self.environment(settings), stdout=subprocess.PIPE, stderr=log) as process:
            try:
                assert process.stdout.readline().startswith(b"BROKERS="), self.log()
                yield process
            finally:
                process.terminate()
        assert process.returncode == 0, self.log()

    def round_trip(self, *properties, port=9092):
        options = [f"t{port}", "-b", self.localize(f"localhost:{port}"), *(f"-X{p}" for p in properties)]
        self.run("produce", *options)
        equal(self.run("consume", *options), "one\n")

    def describe(self, *names):
        """The cluster ID, the node ID and the values of these configs."""
        admin = AdminClient({"bootstrap.servers": self.address})
        metadata = admin.list_topics(timeout=60)
        (node,) = metadata.brokers
        (configs,) = admin.describe_configs([ConfigResource("broker", str(node))]).values()
        return [metadata.cluster_id, node, *(configs.result()[name].value for name in names)]


def test_arguments_run_spool(root):
    image = Image(root)
    image.run("produce", "t", settings=KRAFT | {"KAFKA_PROCESS_ROLES": "controller"})
    equal(image.run("consume", "t", "-d", f"{root}/var/lib/spool", "-F", "%o * %v"), "0 * one")
    image.run("consume", "missing", status=3)


def test_serve_arguments_warn_of_unread_settings(root):
    image = Image(root)

    def unread(*arguments, **settings):
        messages = image.run(*arguments, "--no-such-option", settings=settings, status=2)
        assert "hidden" not in messages, messages
        return re.findall("these have no effect: (.*)", messages)

    equal(unread("serve", KAFKA_SSL_KEY_PASSWORD="hidden", CLUSTER_ID="a"), ["KAFKA_SSL_KEY_PASSWORD CLUSTER_ID"])
    equal(unread("serve", KAFKA_SERVICE_HOST="a", KAFKA_PORT="1", KAFKA_UI_PORT="tcp://a:1"), [])
    equal(unread("serve", "users", "list", **KRAFT), [])
    equal(unread("topics", "list", **KRAFT), [])
    mounted = str(image.mount("mnt/shared/config/server.properties", "num.partitions=2\n"))
    equal(unread("serve", "-v"), [mounted])
    equal(unread("serve", "--properties", mounted), [])


def test_arguments_run_a_shell(root):
    image = Image(root)
    for shell in "sh", "bash", "/bin/sh":
        equal(image.run(shell, "-c", "cat"), "one\n")


def test_volumes(root):
    own, kafka, other = "/var/lib/spool", "/var/lib/kafka/data", "/var/lib/other/spool"
    for number, (volumes, settings, directory, unused) in enumerate((
        ([], {}, own, []),
        ([kafka], {}, kafka, []),
        ([own, kafka], {}, own, [kafka]),
        (["/var/lib/kafka"], {}, own, ["/var/lib/kafka"]),
        ([own, kafka], {"SPOOL_DIR": f"{kafka}/below"}, f"{kafka}/below", [own]),
        ([kafka], {"SPOOL_DIR": own}, own, [kafka]),
        ([kafka], {"XDG_STATE_HOME": "/var/lib/other"}, other, [kafka]),
    )):
        image = Image(f"{root}/{number}", volumes)
        Path(image.localize(kafka)).mkdir(parents=True)
        with image.broker(settings):
            image.round_trip()
        assert Path(image.localize(directory), "t9092-0").is_dir(), (volumes, settings)
        equal(re.findall(r"volume at (\S+) is unused", image.log()), [image.localize(path) for path in unused])
        equal(image.run("consume", "t9092", settings=settings), "one\n")


def test_volume_does_not_override_settings(root):
    image = Image(root, ["/var/lib/kafka/data"])
    (image.root / "var/lib/kafka/data").mkdir(parents=True)
    with image.broker({"KAFKA_LOG_DIRS": "/var/lib/logs"}):
        image.run("produce", "t", settings={"SPOOL_BOOTSTRAP_SERVER": "localhost:9092"})
    equal(image.run("consume", "t", "-d", f"{root}/var/lib/logs"), "one\n")
    assert "kafka/data is unused" in image.log(), image.log()


def test_start_script_of_testcontainers(root):
    image = Image(root)
    awaited = "Transitioning from RECOVERY to RUNNING"
    image.command[1] = image.mount("etc/kafka/docker/run", (SOURCE / ".packaging/entrypoint.sh").read_text())
    assert awaited not in image.run(settings=KRAFT | {"KAFKA_NUM_PARTITIONS": "many"}, status=2)
    with image.broker(KRAFT):
        eventually("the awaited line", lambda: awaited in image.log())
        image.round_trip()


def test_no_settings(root):
    image = Image(root)
    with image.broker({}):
        image.round_trip()
        cluster_id, _ = image.describe()
    equal(image.run("consume", "t9092"), "one\n")
    assert cluster_id in image.run(settings={"CLUSTER_ID": "other"}, status=2)


def test_kraft(root):
    image = Image(root)
    for port in 9092, 19092:
        with image.broker(KRAFT):
            image.round_trip(port=port)
            equal(image.describe("num.partitions"), [KRAFT["CLUSTER_ID"], 7, "3"])
    equal(image.run("consume", "t9092", "t19092", "-d", f"{root}/var/lib/kafka/data"), "one\none\n")
    assert KRAFT["CLUSTER_ID"] in image.run(settings=KRAFT | {"CLUSTER_ID": "other"}, status=2)


def test_zookeeper_and_jvm_settings(root):
    image = Image(root)
    ignored = ["KAFKA_HEAP_OPTS", "KAFKA_OPTS", "KAFKA_JMX_PORT", "KAFKA_LOG4J_LOGGERS", "KAFKA_TOOLS_LOG4J_LOGLEVEL",
               "KAFKA_VERSION", "KAFKA_PORT", "KAFKA_SERVICE_PORT_SASL"]
    with image.broker(dict.fromkeys(ignored, "1") | {
        "KAFKA_BROKER_ID": "2",
        "KAFKA_ZOOKEEPER_CONNECT": "zookeeper:9093",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:19092, HOST://localhost:9092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT",
        "KAFKA_METRIC_REPORTERS": "io.confluent.metrics.reporter.ConfluentMetricsReporter",
        "KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR": "1",
        "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": str(2**63 - 1),
        "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false",
    }):
        image.round_trip(port=19092)
        equal(image.describe("auto.create.topics.enable")[1:], [2, "false"])
    for name in *ignored, "zookeeper.connect", "confluent.license":
        assert name in image.log(), (name, image.log())


def test_compose_file_of_the_manual(root):
    image = Image(root)
    page = (SOURCE / "man/spool-image.7.md").read_text()
    with image.broker(dict(re.findall(r"^ +(KAFKA_\w+): (.*)", page, re.M))):
        image.round_trip(port=19092)
        equal(image.run(*image.localize(re.search("test: spool (.*)", page)[1]).split()), "t19092\n")


def test_variables_override_the_mounted_file(root):
    image = Image(root)
    image.mount("mnt/shared/config/server.properties",
                "listeners = PLAINTEXT://:19092,\\\r\n  HOST://:9092\r\nlog.dirs=/var/lib/my logs\r\n"
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT\n"
                "process.roles=broker\nnode.id=4\nnum.partitions=2")
    assert "process.roles" in image.run(status=2)
    with image.broker({"KAFKA_PROCESS_ROLES": "controller,broker", "KAFKA_NUM_PARTITIONS": "5"}):
        image.round_trip(port=19092)
        equal(image.describe("num.partitions")[1:], [4, "5"])
    assert (image.root / "var/lib/my logs/t19092-0").is_dir()


def test_sasl(root):
    image = Image(root)
    password = "hidden $HOME `id` &*='"
    jaas = f'org.apache.kafka.common.security.plain.PlainLoginModule \\\n required\n user_ana="{password}";\n'
    login = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=ana"]
    with image.broker({
        "KAFKA_LISTENERS": "A_B-C://:9092,D-E://:19092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "A_B-C:SASL_PLAINTEXT,D-E:SASL_PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
        "KAFKA_LISTENER_NAME_A__B___C_PLAIN_SASL_JAAS_CONFIG": jaas,
        "KAFKA_LISTENER_NAME_D-E_PLAIN_SASL_JAAS_CONFIG": jaas,
    }) as process:
        for port in 9092, 19092:
            image.round_trip(*login, f"sasl.password={password}", port=port)
        command_line = Path(f"/proc/{process.pid}/cmdline").read_text()
    assert command_line.startswith("spool\0serve\0-d\0"), command_line
    assert "hidden" not in command_line + image.log()


def test_tls_with_secret_files(root):
    image = Image(root)
    secrets = image.mount("etc/kafka/secrets/password", "back\\slash&\n").parent
    for command in ("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kafka "
                    "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem",
                    "pkcs12 -export -inkey key.pem -in cert.pem -out kafka.p12 -passout file:password"):
        subprocess.run(["openssl", *command.split()], cwd=secrets, capture_output=True, check=True)
    with image.broker(KRAFT | {
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,PLAINTEXT:SSL,PLAINTEXT_HOST:SSL",
        "KAFKA_SSL_KEYSTORE_FILENAME": "kafka.p12",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
        "KAFKA_SSL_KEY_CREDENTIALS": "password",
        "KAFKA_SSL_TRUSTSTORE_FILENAME": "cert.pem",
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "password",
        "KAFKA_SSL_CLIENT_AUTH": "required",
        "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": "",
    }):
        image.round_trip("security.protocol=SSL", f"ssl.ca.location={secrets}/cert.pem",
                         f"ssl.certificate.location={secrets}/cert.pem", f"ssl.key.location={secrets}/key.pem")


def test_refusals(root):
    image = Image(root)
    for name, value, cause in (
        ("KAFKA_CONTROLLER_QUORUM_VOTERS", "7@a:9093, 8@b:9093", "several voters"),
        ("KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS", "a:9093,b:9093", "several voters"),
        ("KAFKA_PROCESS_ROLES", "broker", "both roles"),
        ("KAFKA_PROCESS_ROLES", "controller", "both roles"),
        ("KAFKA_LOG_DIRS", "/var/lib/a,/var/lib/b", "one directory"),
        ("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf", "JAAS file"),
        ("KAFKA_CFG_NODE_ID", "1", "KAFKA_NODE_ID"),
        ("KAFKA_SSL_KEY_CREDENTIALS", "hidden", "KAFKA_SSL_KEY_CREDENTIALS"),
        ("CLUSTER_ID", "a b", "CLUSTER_ID"),
        ("KAFKA_NODE_ID", "one", "node.id"),
    ):
        error = image.run(settings=KRAFT | {name: value}, status=2)
        assert cause in error and "hidden" not in error, error
    assert "did you mean 'listeners'" in image.run(settings={"KAFKA_LISTNERS": "SSL://:9092"}, status=2)
    assert "num.partitions" in image.run(settings={"KAFKA_NUM_PARTITIONS": "1\nnode.id=2"}, status=2)
    assert not (image.root / "var").exists()


if __name__ == "__main__":
    main(globals())
