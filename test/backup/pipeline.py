"""An exactly-once pipeline with librdkafka. pipeline.ts drives it through stdin, one answer a line.

A source writes the numbers 0, 1, 2 … to each partition of `input`. In transactions, of which they
abort some, the workers copy each to `output`, and keep a table in the compacted topic `state`.

`start` creates the topics and begins; `mark` answers after the next commit of every worker;
`compacted` once the cleaner has removed tombstones; `history` tells when each input was sent and
acknowledged. On a restored cluster, `finish` runs the workers to the end of `input`, and checks the
topics before and after.
"""

import argparse
import importlib
import json
import os
import sys
import time
from collections import Counter

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "soak"))
soak = importlib.import_module("exactly-once-load")

PARTITIONS = soak.PARTITIONS = range(3)
WORKERS = 2
# With these, a transaction is open most of the time.
soak.TRANSACTION_S = 0.02
OPEN_S = 0.2
# Tombstones go so soon that the cleaner overtakes an archiver whose store is away.
COMPACTED = {
    "cleanup.policy": "compact",
    "segment.ms": "500",
    "min.cleanable.dirty.ratio": "0.01",
    "delete.retention.ms": "2000",
}
IMPATIENT = {"reconnect.backoff.max.ms": 300, "retry.backoff.max.ms": 200, "log_level": 3}


def changes_of(partition, number):
    """A deleted key is never written again, so a lost tombstone shows for good."""
    changes = [(f"{partition}:last", str(number)), (f"{partition}:{number}", "here")]
    if number >= 10 and number % 7 != 0:
        changes.append((f"{partition}:{number - 10}", None))
    return changes


class Source(soak.Task):
    def __init__(self, config, rate, workers):
        super().__init__("source")
        self.workers = workers
        self.pause_s = len(PARTITIONS) / rate
        self.producer = Producer({**config, **soak.WRITING, **soak.BATCHING})
        # By partition and number: when it was sent, and when it was acknowledged.
        self.times = [[] for _ in PARTITIONS]

    def step(self):
        if soak.is_too_far_ahead(self.producer, sum(map(len, self.times)), self.workers):
            self.producer.poll(0.05)
            return
        for partition, times in enumerate(self.times):
            times.append([time.time() * 1000, None])
            self.producer.produce("input", str(len(times) - 1), partition=partition, on_delivery=self.delivered)
        time.sleep(self.pause_s)
        self.producer.poll(0)

    def delivered(self, error, message):
        assert error is None, error
        self.times[message.partition()][int(message.value())][1] = time.time() * 1000


class Worker(soak.Worker):
    def write(self, producer, messages):
        producer.begin_transaction()
        for message in messages:
            partition, number = message.partition(), int(message.value())
            producer.produce("output", key=f"{partition}:{number}", partition=number % len(PARTITIONS))
            for key, value in changes_of(partition, number):
                producer.produce("state", value, key, (partition + 1) % len(PARTITIONS))
        time.sleep(OPEN_S * self.random.random())
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [TopicPartition("input", *end) for end in ends.items()]
        group = self.consumer.consumer_group_metadata()
        soak.retrying(lambda timeout_s: producer.send_offsets_to_transaction(offsets, group, timeout_s))
        time.sleep(OPEN_S * self.random.random())


class Pipeline(soak.Load):
    def __init__(self, bootstrap, rate, seed):
        self.config = {"bootstrap.servers": bootstrap, **IMPATIENT}
        self.rate = rate
        self.seed = seed

    def hire(self):
        # Static members take their places in a restored group at once.
        names = [f"worker-{n}" for n in range(WORKERS)]
        self.workers = [Worker(name, {**self.config, "group.instance.id": name}, f"{self.seed}{name}") for name in names]

    def start(self):
        admin = AdminClient(self.config)
        configs = {"input": {}, "output": {}, "state": COMPACTED}
        topics = [NewTopic(name, len(PARTITIONS), 3, config=config) for name, config in configs.items()]
        for created in admin.create_topics(topics).values():
            created.result()
        self.hire()
        self.source = Source(self.config, self.rate, self.workers)
        for task in [self.source, *self.workers]:
            task.start()
        return self.mark()

    def compacted(self):
        """Number 10 writes the first tombstone, for key 0. Both records of that key must go."""
        first_keys = {f"{partition}:0".encode() for partition in PARTITIONS}

        def is_compacted():
            keys = {one.key() for one in self.read("state")}
            return all(f"{partition}:11".encode() in keys for partition in PARTITIONS) and not keys & first_keys

        soak.wait_until(is_compacted)
        return {}

    def history(self):
        return {"times": [list(times) for times in self.source.times]}

    def finish(self):
        self.hire()
        for worker in self.workers:
            worker.start_producer()
        inputs = self.read("input")
        counts = [sum(one.partition() == partition for one in inputs) for partition in PARTITIONS]
        moved = [(one.partition(), one.offset(), one.value()) for one in inputs if int(one.value()) != one.offset()]
        problems = [f"input: numbers differ from their offsets, such as {moved[:3]}"] if moved else []
        consumer = Consumer({**self.config, **soak.reading(soak.GROUP)})
        places = consumer.committed([TopicPartition("input", partition) for partition in PARTITIONS])
        consumer.close()
        done = [max(place.offset, 0) for place in places]
        if any(offset > count for offset, count in zip(done, counts)):
            problems.append(f"the group's offsets {done} are ahead of the input's ends {counts}")
        problems += self.compare("as restored", done)
        if not problems:
            for worker in self.workers:
                worker.start()
            self.await_copy(inputs)
            problems += self.compare("at the end", counts)
        return {"problems": problems, "counts": counts, "done": done}

    def compare(self, when, counts):
        """`output` and `state` must show exactly the first `counts` inputs of each partition."""
        inputs = [(partition, number) for partition in PARTITIONS for number in range(counts[partition])]
        wanted = Counter(f"{partition}:{number}" for partition, number in inputs)
        found = Counter(one.key().decode() for one in self.read("output"))
        wanted_table = table_of(change for one in inputs for change in changes_of(*one))
        table = table_of((one.key().decode(), one.value() and one.value().decode()) for one in self.read("state"))
        differences = {
            "output lacks": wanted - found,
            "output has too often": found - wanted,
            "state lacks": wanted_table - table,
            "state must not have": table - wanted_table,
        }
        return [f"{when}, {what} {len(keys)}, such as {sorted(keys)[:5]}" for what, keys in differences.items() if keys]


def table_of(changes):
    return {(key, value) for key, value in dict(changes).items() if value is not None}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--bootstrap", required=True)
    parser.add_argument("--rate", type=int, required=True, help="input records a second at most")
    parser.add_argument("--seed", type=int, required=True)
    options = parser.parse_args()
    pipeline = Pipeline(options.bootstrap, options.rate, options.seed)
    for line in sys.stdin:
        print(json.dumps(getattr(pipeline, line.strip())()), flush=True)


main()
