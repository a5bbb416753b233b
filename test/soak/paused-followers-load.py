"""
The load for paused-followers.ts: librdkafka's producer with default settings, so without idempotence. It writes
numbered records to a partition that node 1 leads. Commands on stdin, one a line; answers on stdout, JSON:

    mark     the next acknowledgement is reported: {"acknowledgedAtMs"}
    finish   stops producing, and reads the partition: {"verified", "acknowledged", "problems"}
"""

import argparse
import json
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC = "paused"
PATIENCE_S = 120

parser = argparse.ArgumentParser()
parser.add_argument("--bootstrap")
parser.add_argument("--rate", type=int)
options, _ = parser.parse_known_args()
CLUSTER = {"bootstrap.servers": options.bootstrap}

acknowledged = []
problems = []
delivered = threading.Event()
finished = threading.Event()


def on_delivery(error, message):
    if error:
        problems.append(f"record {int(message.value())} failed: {error}")
    else:
        acknowledged.append(message.offset())
        delivered.set()


def produce():
    producer = Producer(CLUSTER)
    number = 0
    while not finished.wait(1 / options.rate):
        producer.produce(TOPIC, b"%d" % number, partition=0, on_delivery=on_delivery)
        producer.poll(0)
        number += 1
    if producer.flush(PATIENCE_S) > 0:
        problems.append("some records were never answered")


def read_all():
    consumer = Consumer({**CLUSTER, "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([TopicPartition(TOPIC, 0, 0)])
    numbers = []
    end = time.monotonic() + PATIENCE_S
    while len(numbers) <= max(acknowledged) and time.monotonic() < end:
        numbers += [int(it.value()) for it in consumer.consume(1000, 1) if not it.error()]
    consumer.close()
    return numbers


admin = AdminClient(CLUSTER)
admin.create_topics([NewTopic(TOPIC, 1, replica_assignment=[[1, 2, 3]])])[TOPIC].result(PATIENCE_S)
writer = threading.Thread(target=produce, daemon=True)
writer.start()
for line in sys.stdin:
    if line.strip() == "mark":
        delivered.clear()
        delivered.wait()
        answer = {"acknowledgedAtMs": time.time() * 1000}
    else:
        finished.set()
        writer.join()
        stored = read_all()
        if sorted(stored) != list(range(len(acknowledged))):
            problems.append(f"{len(acknowledged)} records are stored as {len(stored)}, {len(set(stored))} of them distinct")
        leader = admin.list_topics(TOPIC, PATIENCE_S).topics[TOPIC].partitions[0].leader
        if leader != 1:
            problems.append(f"node {leader} has taken the partition from node 1")
        answer = {"verified": len(stored), "acknowledged": len(acknowledged), "problems": problems}
    print(json.dumps(answer), flush=True)
