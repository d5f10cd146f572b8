"""Usage: read.py BROKER COUNT TOPIC...
Prints the first COUNT records that kafka-python reads, as JSON lines of [topic, value]."""

import itertools
import json
import sys

from kafka import KafkaConsumer

broker, count, *topics = sys.argv[1:]
consumer = KafkaConsumer(*topics, bootstrap_servers=broker, group_id="kafka-python", auto_offset_reset="earliest")
for record in itertools.islice(consumer, int(count)):
    print(json.dumps([record.topic, record.value.decode()]))
consumer.close()
