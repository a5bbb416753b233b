"""
An idempotent librdkafka producer without linger, and one consumer, for as long as stdin is open.

Arguments: the broker, the topic, its count of partitions, and the records a second.
Every 50 ms it prints how many records the consumer has got since the last line.
It fails if a record is refused, or does not arrive.
"""
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition

broker, topic = sys.argv[1:3]
partitions, rate = map(int, sys.argv[3:5])
VALUE = b'x' * 200
REPORT_SECONDS = 0.05
PATIENCE_SECONDS = 20

consumer = Consumer({'bootstrap.servers': broker, 'group.id': topic, 'enable.auto.commit': False})
consumer.assign([
    TopicPartition(topic, index, consumer.get_watermark_offsets(TopicPartition(topic, index))[1])
    for index in range(partitions)
])
producer = Producer({'bootstrap.servers': broker, 'enable.idempotence': True, 'linger.ms': 0})
producer.list_topics(topic)
sent = received = reported = 0


def on_delivery(error, _message):
    if error:
        sys.exit(f'A record was refused: {error}')


def send():
    global sent
    producer.produce(topic, VALUE, partition=sent % partitions, on_delivery=on_delivery)
    sent += 1
    producer.poll(0)


def receive(count, seconds):
    global received
    for message in consumer.consume(count, seconds):
        if message.error():
            sys.exit(f'The consumer failed: {message.error()}')
        received += 1


def receive_all():
    producer.flush(PATIENCE_SECONDS)
    if received < sent:
        receive(sent - received, PATIENCE_SECONDS)
    if received != sent:
        sys.exit(f'{sent} records were sent, and {received} have arrived')


# Connections, the producer's id and the first fetches are not part of the load.
for _ in range(partitions):
    send()
receive_all()

stdin = threading.Thread(target=sys.stdin.read, daemon=True)
stdin.start()
due = report_at = time.monotonic()
while stdin.is_alive():
    send()
    # After a stall the producer catches up, by at most one report's worth of records.
    due = max(due + 1 / rate, time.monotonic() - REPORT_SECONDS)
    if due >= report_at:
        receive(10_000, 0)
        print(received - reported, flush=True)
        reported, report_at = received, due + REPORT_SECONDS
    time.sleep(max(0, due - time.monotonic()))
receive_all()
