#!/usr/bin/env python3
# ctest: slow
"""Health, metrics, logs and commands tell the truth about a node."""

import json
import re
import signal
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually
from nodes import nodes, run_tests
from raw_requests import create, metadata
from replica_cluster import NODES

LEADER_NOT_AVAILABLE = 5
OFFLINE = "kafka_controller_kafkacontroller_offlinepartitionscount"


def check_unhealthy(cluster, node, reason):
    eventually("status 503", lambda: cluster.get(cluster.health[node], "/")[0] == 503)
    assert reason in cluster.get(cluster.health[node], "/")[1]
    equal(cluster.metric(node, "spool_ready"), 0)
    assert cluster.metric(node, OFFLINE) >= 1
    for done in (cluster.remote("topics", "describe", "--cluster", status=7),
                 cluster.spool(node, "topics", "describe", "--cluster", status=7)):
        assert reason in done.stderr and not done.stdout, done
    equal(metadata(cluster.servers[node], "unknown")[2], LEADER_NOT_AVAILABLE)


def test_without_a_quorum():
    with nodes(start=False) as cluster:
        cluster.start(3)
        check_unhealthy(cluster, 3, "has not joined its cluster")
        for node in (1, 2):
            cluster.start(node)
        cluster.wait_ready()
        equal(create(cluster.servers[1], "t", 3), 0)
        equal((cluster.metric(3, "spool_ready"), cluster.metric(3, OFFLINE)), (1, 0))
        cluster.kill(2)
        cluster.wait_log("node 2 is down", 3)
        cluster.kill(1)
        check_unhealthy(cluster, 3, "has no quorum")


def test_the_lag_metric_agrees_with_groups_describe():
    with nodes() as cluster:
        cluster.remote("topics", "create", "t", "-p", "6", "-r", "1")
        for partition in range(5):
            cluster.remote("produce", "t", "-p", str(partition), stdin="x\n" * 10)
        cluster.remote("consume", "t", "-g", "g", "-p", "0,1,2")
        for partition in range(3):
            cluster.remote("produce", "t", "-p", str(partition), stdin="x\n" * partition)
        cluster.remote("topics", "trim", "t", "-p", "3", "-o", "4", "-y")
        cluster.reassign("__consumer_offsets", [1])
        eventually("the move", lambda: not Path(cluster.directory(3), "__consumer_offsets-0").exists())
        Server.running.append(subprocess.Popen(
            [SPOOL, "consume", "t", "-f", "-g", "new", "--commit", "never", "-b", cluster.address(1)],
            stdout=subprocess.DEVNULL))

        def scraped(group):
            text = "".join(cluster.get(cluster.metrics[node], "/metrics")[1] for node in NODES)
            rows = re.findall(rf'_lag{{consumergroup="{group}",topic="t",partition="(.)"}} (.*)', text)
            return sorted((int(partition), int(lag)) for partition, lag in rows)

        for group, lags in (("g", [0, 1, 2, 6, 10]), ("new", [10, 11, 12, 6, 10, 0])):
            eventually(f"the lag of {group}", lambda g=group, want=lags: scraped(g) == list(enumerate(want)))
            rows = json.loads(cluster.remote("groups", "describe", group, "-J").stdout)
            equal([(row["partition"], row["lag"]) for row in rows], scraped(group))


def test_offload_metrics_and_alert_rules():
    with nodes() as cluster:
        store = cluster.root / "store"
        cluster.spool(1, "topics", "tier", f"file://{store}")
        store.rename(cluster.root / "aside")
        cluster.fill("t", [1, 2, 3], "remote.storage.enable=true")
        eventually("an error", lambda: cluster.metric(1, "spool_offload_errors_total") > 0)
        eventually("the backlog", lambda: 0 < cluster.metric(1, "spool_offload_backlog_bytes") ==
                   sum(path.stat().st_size for path in cluster.segments(1, "t")[:-1]))
        (cluster.root / "aside").rename(store)
        eventually("the offload", lambda: cluster.metric(1, "spool_offload_backlog_bytes") == 0)

        manual = (Path(__file__).parent / "../../../man/spool-serve.8.md").read_text()
        rules = manual[manual.index("# rules.yml"):manual.index("## Exit status")]
        used = set(re.findall(r"\b(?:spool|kafka)_\w+", rules))
        served = set(re.findall(r"# TYPE (\w+)", cluster.get(cluster.metrics[1], "/metrics")[1]))
        assert len(used) > 5 and used <= served, used - served


def test_peer_certificates_reload():
    with nodes(start=False) as cluster:
        def issue(name, days, *more):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", str(days), "-subj",
                            f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", *more],
                           cwd=cluster.root, check=True, capture_output=True)

        def issue_node(node, days):
            issue(node, days, "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", f"subjectAltName=URI:spool-node:{node}")

        def start(node):
            cluster.start(node, f"--peer-cert={cluster.root}/{node}.pem", f"--peer-key={cluster.root}/{node}.key",
                          f"--peer-ca={cluster.root}/ca.pem")

        def days_left():
            expiry = cluster.metric(1, 'spool_certificate_expiry_timestamp_seconds{listener="peer"}')
            return round((expiry - time.time()) / 86400)

        issue("ca", 100)
        for node in NODES:
            issue_node(node, 2)
            start(node)
        cluster.wait_ready()
        equal(days_left(), 2)
        cluster.servers[1].process.send_signal(signal.SIGHUP)
        cluster.wait_log("the certificate of listener peer expires in", 1)
        (cluster.root / "1.pem").write_text("not a certificate")
        cluster.servers[1].process.send_signal(signal.SIGHUP)
        cluster.wait_log("the peer port keeps its previous certificates", 1)
        issue_node(1, 90)
        cluster.servers[1].process.send_signal(signal.SIGHUP)
        eventually("the new certificate", lambda: days_left() == 90)
        for node in (2, 3):
            cluster.stop(node)
        start(2)
        cluster.wait_ready(1, 2)


if __name__ == "__main__":
    run_tests(globals())
