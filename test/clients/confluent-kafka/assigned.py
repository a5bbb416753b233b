"""A consumer that takes one more partition for each line of its input, and prints what it reads."""

import queue
import sys
import threading

from confluent_kafka import Consumer, TopicPartition

bootstrap, name = sys.argv[1:]
consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": name,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "fetch.wait.max.ms": 50,
    }
)
orders = queue.Queue()
threading.Thread(target=lambda: [orders.put(int(line)) for line in sys.stdin], daemon=True).start()

# The group has read the first record of partition 0.
consumer.commit(offsets=[TopicPartition(name, 0, 1)], asynchronous=False)
print("committed", flush=True)
while True:
    if not orders.empty():
        partition = orders.get()
        consumer.incremental_assign([TopicPartition(name, partition)])
        print("assigned", partition, flush=True)
    message = consumer.poll(0.05)
    if message is not None and message.error() is None:
        print("read", message.value().decode(), flush=True)
