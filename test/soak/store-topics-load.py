"""librdkafka's part in store-topics.ts.

    feed BROKERS TOPIC RATE            writes until stdin ends
    mark BROKERS PARTITIONS TOPIC      writes a record without a key to each partition
    read BROKERS PARTITIONS TOPIC...   prints each committed record, as CommittedReader.java does
"""

import random
import sys
import threading
import time
import uuid

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

KEYS = 100
TIMEOUT_S = 10

mode, brokers, *args = sys.argv[1:]
CONFIG = {"bootstrap.servers": brokers, "reconnect.backoff.max.ms": 500, "retry.backoff.max.ms": 500}
PRODUCER = {**CONFIG, "enable.idempotence": True, "partitioner": "murmur2_random"}


def write(producer, topic):
    producer.produce(topic, uuid.uuid4().hex[:16], f"key-{random.randrange(KEYS)}")


def transact(topic, stopped):
    """Puts markers and aborted records between the others. What has committed is read from the topic."""
    producer = None
    while not stopped.wait(0.5):
        try:
            if producer is None:
                producer = Producer({**PRODUCER, "transactional.id": "feed", "transaction.timeout.ms": 5000})
                producer.init_transactions(TIMEOUT_S)
            producer.begin_transaction()
            for _ in range(5):
                write(producer, topic)
            producer.flush(TIMEOUT_S)
            random.choice([producer.commit_transaction, producer.abort_transaction])(TIMEOUT_S)
        except KafkaException as error:
            print(error, file=sys.stderr)
            producer = None


def feed(topic, rate):
    stopped = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.read(), stopped.set()), daemon=True).start()
    transactions = threading.Thread(target=transact, args=(topic, stopped), daemon=True)
    transactions.start()
    producer = Producer(PRODUCER)
    start, count = time.monotonic(), 0
    while not stopped.wait(0.01):
        while count < (time.monotonic() - start) * int(rate):
            try:
                write(producer, topic)
                producer.poll(0)
            except (KafkaException, SystemError) as error:
                # A topic that has lost its end has also lost this producer's sequence numbers.
                print(error, file=sys.stderr)
                producer = Producer(PRODUCER)
            count += 1
    transactions.join()
    producer.flush()


def mark(partitions, topic):
    producer = Producer(PRODUCER)
    for partition in range(int(partitions)):
        producer.produce(topic, "end", partition=partition)
    producer.flush()


def read(partitions, *topics):
    settings = {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    consumer = Consumer({**CONFIG, **settings, "isolation.level": "read_committed"})
    consumer.assign([TopicPartition(it, index, OFFSET_BEGINNING) for it in topics for index in range(int(partitions))])
    while True:
        for record in consumer.consume(1000, 0.1):
            if record.error():
                print(record.error(), file=sys.stderr)
                continue
            parts = [record.key(), dict(record.headers() or []).get("hw.id"), record.value()]
            print(record.topic(), record.partition(), *[(it or b"-").decode() for it in parts])
        sys.stdout.flush()


{"feed": feed, "mark": mark, "read": read}[mode](*args)
