"""For each topic config that needs a cluster, a scenario that shows a change taking effect without a restart."""

import functools

from harness import Client, batch, equal, eventually
from raw_configs import BROKER, alter
from raw_requests import create, partitions
from replica_cluster import isr

NOT_ENOUGH_REPLICAS = 19


def write(cluster, topic):
    return Client(cluster.servers[1]).produce(topic, batch([b"x"]))[0]


def make(cluster, topic, replicas, config):
    eventually("the topic", lambda: create(cluster.servers[1], topic, assignment=replicas) == 0)
    cluster.remote("topics", "alter", topic, "-y", "-c", config)
    eventually("a record", lambda: write(cluster, topic) == 0)


def min_isr(cluster, topic, change):
    make(cluster, topic, [1, 3], "min.insync.replicas=2")
    cluster.stop(3)
    eventually("a refusal", lambda: write(cluster, topic) == NOT_ENOUGH_REPLICAS)
    change("1")
    eventually("a record", lambda: write(cluster, topic) == 0)
    cluster.start(3)


def unclean_election(cluster, topic, change):
    def leader():
        return partitions(cluster.servers[2], topic).get(0, (0, None))[1]

    make(cluster, topic, [1, 3], "min.insync.replicas=1")
    cluster.stop(3)
    eventually("a lone leader", lambda: isr(cluster, topic) == [1] and write(cluster, topic) == 0)
    cluster.stop(1)
    cluster.start(3)
    cluster.wait_ready(2, 3)
    eventually("no leader", lambda: leader() == -1)
    change("true")
    eventually("an unclean leader", lambda: leader() == 3)
    cluster.start(1)


def throttle(side, cluster, topic, change):
    alter(Client(cluster.servers[1]), BROKER, "", {f"{side}.replication.throttled.rate": "0"})
    for name, replicas in ((topic, "*"), (topic + "-free", "9:9")):
        make(cluster, name, [1, 2], f"{side}.replication.throttled.replicas={replicas}")
        cluster.reassign(name, [1, 2, 3])
    cluster.all_in_sync(topic + "-free")
    equal(cluster.log_bytes(3, topic), b"")
    change("9:9")
    cluster.all_in_sync(topic)


ROWS = {
    "follower.replication.throttled.replicas": functools.partial(throttle, "follower"),
    "leader.replication.throttled.replicas": functools.partial(throttle, "leader"),
    "min.insync.replicas": min_isr,
    "unclean.leader.election.enable": unclean_election,
}
