"""Aborts a transaction whose record got no answer, goes on, and prints what a consumer sees."""

import json
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

TIMEOUT_S = 120
bootstrap, topic = sys.argv[1:]
statistics = {}
producer = Producer(
    {
        "bootstrap.servers": bootstrap,
        "transactional.id": topic,
        # The abort must find the record in the queue. One in flight would time out, and raise the epoch.
        "retry.backoff.ms": 10_000,
        "retry.backoff.max.ms": 10_000,
        "topic.metadata.refresh.fast.interval.ms": 100,
        "statistics.interval.ms": 50,
        "stats_cb": lambda text: statistics.update(json.loads(text)),
    }
)
errors = []


def commit(value):
    """Repeats the transaction after an error that demands an abort, as librdkafka's manual says."""
    for _ in range(3):
        producer.begin_transaction()
        producer.produce(topic, value, partition=0)
        try:
            return producer.commit_transaction(TIMEOUT_S)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            errors.append(error.args[0].name())
            producer.abort_transaction(TIMEOUT_S)
    raise AssertionError(f"commit {value}: {errors}")


def wait_until_queued_again():
    end = time.monotonic() + TIMEOUT_S
    while time.monotonic() < end:
        producer.poll(0.05)
        partition = statistics.get("topics", {}).get(topic, {}).get("partitions", {}).get("0", {})
        if partition.get("txmsgs", 0) >= 2 and partition["msgq_cnt"] + partition["xmit_msgq_cnt"] > 0:
            return
    raise AssertionError("the unanswered record never came back to the queue")


def committed_values():
    config = {"bootstrap.servers": bootstrap, "group.id": topic, "enable.partition.eof": True}
    consumer = Consumer(config)
    consumer.assign([TopicPartition(topic, 0, 0)])
    values = []
    end = time.monotonic() + TIMEOUT_S
    while "four" not in values and time.monotonic() < end:
        message = consumer.poll(0.1)
        if message is None:
            continue
        if message.error() is None:
            values.append(message.value().decode())
        elif message.error().code() != KafkaError._PARTITION_EOF:
            raise KafkaException(message.error())
    consumer.close()
    return values


producer.init_transactions(TIMEOUT_S)
commit("one")
producer.begin_transaction()
producer.produce(topic, "two-unanswered", partition=0)
wait_until_queued_again()
producer.abort_transaction(TIMEOUT_S)
commit("three")
commit("four")
print(json.dumps({"values": committed_values(), "errors": errors}))
