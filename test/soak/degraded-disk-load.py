"""librdkafka in degraded-disk.ts, with default settings: two producers and a consumer group.

    python degraded-disk-load.py BOOTSTRAP SECONDS

degraded-disk-clients.ts describes the lines that it prints.
"""
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer

CONFIG = {"bootstrap.servers": sys.argv[1]}


def done(client, number, started):
    os.write(1, f"{client} {int(number)} {started * 1000:.0f} {time.time() * 1000:.0f}\n".encode())


def write(topic):
    producer = Producer(CONFIG)
    for number in range(1_000_000):
        started, errors = time.time(), []
        producer.produce(topic, str(number), on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors == [None]:
            done(topic, number, started)
        else:
            print(topic, errors, file=sys.stderr)
        time.sleep(0.05)


def read(topic):
    consumer = Consumer({**CONFIG, "group.id": "readers", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    numbers = []
    while True:
        numbers += [it.value() for it in consumer.consume(1000, 0.05) if not it.error()]
        if not numbers:
            continue
        started = time.time()
        try:
            consumer.commit(asynchronous=False)
        except KafkaException as error:
            print("group", error, file=sys.stderr)
            continue
        for number in numbers:
            done("group", number, started)
        numbers = []


for work, topic in (write, "librdkafka"), (write, "librdkafka-flushed"), (read, "librdkafka-flushed"):
    threading.Thread(target=work, args=[topic], daemon=True).start()
time.sleep(int(sys.argv[2]))
os._exit(0)
