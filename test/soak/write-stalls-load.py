"""
The load for write-stalls.ts: two of librdkafka's producers, one of them idempotent, write with acks=all to a new
topic whose partition N is led by node N + 1. It prints "ready" once all partitions take records. Each line of its
input is a command, which it answers with a line of JSON:

    mark    measures from now on
    look    {"longestMs": [per partition], "steadyMs", "problems"}: the longest time without an acknowledgement for any producer,
            and for how long all partitions have had acknowledgements without a stall
"""

import argparse
import json
import sys
import threading
import time

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
PARTITIONS = range(len(ASSIGNMENT))
PAUSE_S = 0.04
STALL_S = 0.5
# Each record needs a new block, so the first one notices a full disk.
VALUE = bytes(4096)

parser = argparse.ArgumentParser()
parser.add_argument("--bootstrap")
parser.add_argument("--topic")
parser.add_argument("--settings", type=json.loads)
options = parser.parse_args()
CLUSTER = {"bootstrap.servers": options.bootstrap}
problems = []


class Stream:
    """The acknowledgements that one producer gets for one partition."""

    def __init__(self):
        self.has_begun = threading.Event()
        self.mark()

    def mark(self):
        self.acknowledged_at = self.steady_since = time.monotonic()
        self.longest = 0

    def on_delivery(self, error, _message):
        if error:
            return problems.append(str(error))
        now = time.monotonic()
        self.longest = max(self.longest, now - self.acknowledged_at)
        if now - self.acknowledged_at > STALL_S:
            self.steady_since = now
        self.acknowledged_at = now
        self.has_begun.set()

    def look(self):
        silence = time.monotonic() - self.acknowledged_at
        return max(self.longest, silence), 0 if silence > STALL_S else self.acknowledged_at - self.steady_since


def produce(is_idempotent, streams):
    name = "idempotent" if is_idempotent else "plain"
    producer = Producer({**CLUSTER, "client.id": name, "enable.idempotence": is_idempotent, **options.settings})
    while True:
        for partition, stream in enumerate(streams):
            producer.produce(options.topic, VALUE, partition=partition, on_delivery=stream.on_delivery)
        time.sleep(PAUSE_S)
        producer.poll(0)


admin = AdminClient(CLUSTER)
admin.create_topics([NewTopic(options.topic, len(ASSIGNMENT), replica_assignment=ASSIGNMENT)])[options.topic].result(60)
del admin
producers = {is_idempotent: [Stream() for _ in PARTITIONS] for is_idempotent in (False, True)}
for arguments in producers.items():
    threading.Thread(target=produce, args=arguments, daemon=True).start()
all_streams = [stream for streams in producers.values() for stream in streams]
for stream in all_streams:
    stream.has_begun.wait()
print("ready", flush=True)

for line in sys.stdin:
    if line.strip() == "mark":
        for stream in all_streams:
            stream.mark()
    longest = [max(streams[partition].look()[0] for streams in producers.values()) for partition in PARTITIONS]
    steady = min(stream.look()[1] for stream in all_streams)
    sight = {"longestMs": [round(s * 1000) for s in longest], "steadyMs": round(steady * 1000), "problems": problems[:3]}
    print(json.dumps(sight), flush=True)
