"""librdkafka for the security checks. ../security/client.ts describes input and output."""

import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer


def check(error, _message=None):
    if error is not None:
        raise KafkaException(error)


def connect(topic, keys):
    config = {**keys, "error_cb": check}
    consumer = Consumer(
        {
            **config,
            "group.id": topic,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            # It does not poll while the other clients are being installed.
            "max.poll.interval.ms": 3_600_000,
        }
    )
    consumer.subscribe([topic])
    return Producer(config), consumer


clients = {}
for request in map(json.loads, sys.stdin):
    topic, value = request["topic"], request["value"]
    if topic not in clients:
        clients[topic] = connect(topic, request["librdkafka"])
    producer, consumer = clients[topic]
    for partition in range(3):
        producer.produce(topic, value, partition=partition, on_delivery=check)
    producer.flush()
    values = []
    while len(values) < 3:
        message = consumer.poll()
        check(message.error())
        values.append(message.value().decode())
    consumer.commit(asynchronous=False)
    print(f"{topic} {value}:", *values, flush=True)
