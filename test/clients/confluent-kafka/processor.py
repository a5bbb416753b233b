"""Consume-transform-produce with librdkafka. test/clients/transactions/processor.ts drives it."""

import sys
from contextlib import contextmanager

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

TIMEOUT_S = 60

bootstrap, transactional_id, timeout_ms, input_topic, output_topic = sys.argv[1:]
producer = Producer(
    {
        "bootstrap.servers": bootstrap,
        "transactional.id": transactional_id,
        "transaction.timeout.ms": timeout_ms,
    }
)


@contextmanager
def member_of(topic):
    consumer = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": topic,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "isolation.level": "read_committed",
            "fetch.wait.max.ms": 100,
        }
    )
    try:
        consumer.subscribe([topic])
        yield consumer
    finally:
        consumer.close()


def transform(tag):
    with member_of(input_topic) as consumer:
        messages = consumer.consume(2, TIMEOUT_S)
        producer.begin_transaction()
        for partition, message in enumerate(messages):
            producer.produce(output_topic, f"{tag}-{message.value().decode()}", partition=partition)
        producer.flush(TIMEOUT_S)
        offsets = [TopicPartition(input_topic, 0, messages[-1].offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)


def read(count):
    with member_of(output_topic) as consumer:
        return [message.value().decode() for message in consumer.consume(int(count), TIMEOUT_S)]


CALLS = {
    "transform": transform,
    "commit": producer.commit_transaction,
    "abort": producer.abort_transaction,
    "read": read,
}

producer.init_transactions(TIMEOUT_S)
print("ok", flush=True)
for line in sys.stdin:
    call, *arguments = line.split()
    try:
        print("ok", *(CALLS[call](*arguments) or []), flush=True)
    except KafkaException as error:
        print("error", error, flush=True)
