"""Producers that commit a group's offsets in transactions, with librdkafka. hung-producers.ts drives it through stdin.

Commands: `coordinator` answers with the group's coordinator, once all producers commit and all replicas
are in sync; `report` with each producer's longest wait for a commit, and with those that hang.
"""

import argparse
import json
import sys
import time
from importlib import import_module

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

sys.dont_write_bytecode = True
shared = import_module("exactly-once-load")

# Without `connections.max.idle.ms`, which would wake a producer that hangs.
SETTINGS = {"metadata.recovery.strategy": "none", "topic.metadata.refresh.interval.ms": 2000}
PATIENCE_S = 20


class Worker(shared.Task):
    def __init__(self, name, config, group, rate):
        super().__init__(name)
        self.producer = Producer({**config, **SETTINGS, "transactional.id": name})
        shared.retrying(self.producer.init_transactions)
        self.group = group
        self.pause_s = 1 / rate
        self.commit_times = [time.monotonic()]
        self.call = None

    def invoke(self, call, *arguments):
        self.call = call.__name__
        shared.retrying(lambda timeout_s: call(*arguments, timeout_s))

    def step(self):
        producer = self.producer
        try:
            producer.begin_transaction()
            producer.produce("output", b".")
            self.invoke(producer.send_offsets_to_transaction, [TopicPartition("output", 0, 0)], self.group)
            self.invoke(producer.commit_transaction)
            self.commit_times.append(time.monotonic())
        except KafkaException as error:
            shared.log(f"{self.name} must abort: {error}")
            self.invoke(producer.abort_transaction)
        time.sleep(self.pause_s)

    def longest_wait_s(self):
        times = [*self.commit_times, time.monotonic()]
        return round(max(later - earlier for earlier, later in zip(times, times[1:])), 1)


class Load:
    def __init__(self, bootstrap, rate):
        config = {"bootstrap.servers": bootstrap}
        self.admin = AdminClient(config)
        if "output" not in self.admin.list_topics().topics:
            self.admin.create_topics([NewTopic("output", 3, 3)])["output"].result()
        consumer = Consumer({**config, "group.id": shared.GROUP})
        group = consumer.consumer_group_metadata()
        consumer.close()
        self.await_replicas()
        # One for each partition of `__transaction_state`.
        self.workers = [Worker(f"worker-{n}", config, group, rate) for n in range(3)]
        for worker in self.workers:
            worker.start()

    def await_replicas(self):
        in_sync = 0
        while in_sync < 4:
            time.sleep(0.5)
            topics = self.admin.list_topics().topics
            partitions = [one for topic in topics.values() for one in topic.partitions.values()]
            in_sync = in_sync + 1 if all(len(one.isrs) == 3 for one in partitions) else 0
        return topics

    def coordinator(self):
        shared.wait_until(lambda: all(len(worker.commit_times) > 3 for worker in self.workers))
        return {"id": shared.coordinator_of(shared.GROUP, self.await_replicas()["__consumer_offsets"])}

    def report(self):
        start = time.monotonic()

        def hung():
            return [f"{one.name} in {one.call}" for one in self.workers if one.commit_times[-1] < start]

        shared.wait_until(lambda: not hung() or time.monotonic() > start + PATIENCE_S)
        return {"hung": hung(), "longestWaitsS": [worker.longest_wait_s() for worker in self.workers]}


parser = argparse.ArgumentParser()
parser.add_argument("--bootstrap", required=True)
parser.add_argument("--rate", type=int, required=True, help="transactions a second of each producer, at most")
options, _ = parser.parse_known_args()
load = Load(options.bootstrap, options.rate)
for line in sys.stdin:
    print(json.dumps(getattr(load, line.strip())()), flush=True)
