"""Writes to the partitions of two topics in turn, as fast as the cluster takes it.

    python saturated-volumes-load.py BOOTSTRAP SECONDS
"""
import itertools
import os
import sys
import time
from collections import Counter

from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": sys.argv[1], "enable.idempotence": True, "queue.buffering.max.kbytes": 65536})
value, outcomes = os.urandom(16_000), Counter()
places = itertools.cycle(itertools.product(["flushed", "unflushed"], range(3)))
end = time.monotonic() + int(sys.argv[2])
topic, partition = next(places)
while time.monotonic() < end:
    try:
        producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: outcomes.update([error is None]))
        topic, partition = next(places)
    except BufferError:
        producer.poll(0.1)
failed = producer.flush(120) + outcomes[False]
print(f"{outcomes[True] * len(value) // 1_000_000} MB acknowledged, {failed} records failed")
sys.exit(failed > 0)
