"""Idempotent producers and an exactly-once copy, with librdkafka. kill-load.ts drives it through stdin.

The producers write numbered records to the topic `input`. The workers of one group copy the position
of each input record to `output`, in transactions that they abort at random. In the end `input` must
have each acknowledged record once, and `output` each position once.

Commands: `mark` answers after the next commit of every worker; `leaders` with the nodes that a fault
can hit, once all replicas are in sync; `counts` at once; `finish` ends the load and checks the topics.
After that, `restored NAME` checks the topics `input-NAME` and `output-NAME`, which come from one point of a backup.
"""

import argparse
import json
import os
import random
import sys
import threading
import time
import traceback
from collections import Counter

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PARTITIONS = range(6)
PRODUCERS = 2
WORKERS = 3
GROUP = "copy"
ABORT_SHARE = 0.25
TRANSACTION_S = 0.3
TIMEOUT_S = 10
STALL_S = 60
# Each burst makes several batches for one partition, so that a batch follows one that is refused.
BURST = 10
BATCHING = {"batch.num.messages": 4, "linger.ms": 1}
PADDING = b"." * 100
# On a slow machine a source waits: for the brokers, well before queued records time out, and for the workers.
UNANSWERED_MAX = 2_000
UNREAD_MAX = 20_000
WRITING = {"enable.idempotence": True, "request.timeout.ms": 3000}
# transactions-load.py says why a transactional producer needs these.
AGAINST_HANGING = {"connections.max.idle.ms": 3000, "metadata.recovery.strategy": "none"}


def log(text):
    print(f"{time.time():.3f} {text}", file=sys.stderr, flush=True)


def wait_until(condition):
    """The caller of the load program limits the time."""
    while not condition():
        time.sleep(0.2)


def is_too_far_ahead(producer, written, workers):
    """Whether a source must wait. `written` counts the records of `input`."""
    read = sum(max(worker.read_ends[partition] for worker in workers) for partition in PARTITIONS)
    return len(producer) >= UNANSWERED_MAX or written - read >= UNREAD_MAX


class Task(threading.Thread):
    """Repeats `step` until `stop`. An unexpected error ends the whole program."""

    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.is_stopped = False

    def run(self):
        try:
            while not self.is_stopped:
                self.step()
        except Exception:
            traceback.print_exc()
            os._exit(1)

    def stop(self):
        self.is_stopped = True
        self.join()


class Source(Task):
    """An idempotent producer that writes to all partitions of `input`."""

    def __init__(self, name, load, rate, seed):
        super().__init__(name)
        self.load = load
        self.producer = Producer({**load.config, **WRITING, **BATCHING})
        self.random = random.Random(seed)
        self.pause_s = BURST / rate
        self.sent = 0
        self.acknowledged = set()

    def step(self):
        if is_too_far_ahead(self.producer, self.load.acknowledged(), self.load.workers):
            self.producer.poll(0.05)
            return
        partition = self.random.choice(PARTITIONS)
        for _ in range(BURST):
            key = f"{self.name}:{self.sent}"
            self.producer.produce("input", PADDING, key, partition, on_delivery=self.delivered)
            self.sent += 1
        self.producer.poll(0)
        time.sleep(self.pause_s)

    def delivered(self, error, message):
        if error is None:
            self.acknowledged.add(message.key())
        else:
            log(f"{self.name}: {message.key()} failed: {error}")


class Worker(Task):
    """A member of the group that copies `input` to `output`."""

    def __init__(self, name, config, seed):
        super().__init__(name)
        self.config = config
        self.random = random.Random(seed)
        self.commits = 0
        self.aborts = 0
        # By partition: the offset after the last record that it has read.
        self.read_ends = Counter()
        self.producer = None
        self.must_rewind = False
        self.statistics = "{}"
        noting = {"statistics.interval.ms": 5000, "stats_cb": lambda text: setattr(self, "statistics", text)}
        self.consumer = Consumer({**config, **reading(GROUP), **noting, "auto.offset.reset": "earliest"})
        self.consumer.subscribe(["input"], on_revoke=self.revoked)

    def revoked(self, _consumer, _partitions):
        # The running `consume` may hold records from before the rebalance.
        self.must_rewind = True

    def step(self):
        try:
            if self.producer is None:
                self.start_producer()
            messages = self.consume()
            for message in messages:
                self.read_ends[message.partition()] = message.offset() + 1
            if self.must_rewind:
                self.rewind()
            elif messages:
                self.transact(messages)
        except KafkaException as error:
            log(f"{self.name}: {error}")
            self.must_rewind = True

    def consume(self):
        """librdkafka hands out errors among the records. One of them may explain a later stall."""
        messages = self.consumer.consume(1000, TRANSACTION_S)
        for error in filter(None, (one.error() for one in messages)):
            log(f"{self.name}: {error}")
        return [one for one in messages if not one.error()]

    def report(self):
        """Logs where a worker that no longer commits is waiting."""
        calls = " > ".join(f"{one.name}:{one.lineno}" for one in traceback.extract_stack(sys._current_frames()[self.ident]))
        known = json.loads(self.statistics)
        partitions = known.get("topics", {}).get("input", {}).get("partitions", {}).values()
        shown = ("partition", "leader", "fetch_state", "next_offset", "ls_offset", "hi_offset")
        owned = [{key: one[key] for key in shown} for one in partitions if one["desired"]]
        state = f"at {known.get('time')} its group was {known.get('cgrp')}, and it had {owned}"
        log(f"{self.name} has not committed for {STALL_S} s, and is in {calls}; {state}")

    def start_producer(self):
        """This also ends the transaction that an earlier producer has left open."""
        producer = Producer({**self.config, **WRITING, **AGAINST_HANGING, "transactional.id": self.name})
        retrying(producer.init_transactions)
        self.producer = producer

    def rewind(self):
        for place in self.consumer.committed(self.consumer.assignment(), TIMEOUT_S):
            if place.error is not None:
                raise KafkaException(place.error)
            place.offset = place.offset if place.offset >= 0 else OFFSET_BEGINNING
            self.consumer.seek(place)
        self.must_rewind = False

    def transact(self, messages):
        # After an error that an abort does not fix, the next step starts a new producer.
        producer, self.producer = self.producer, None
        try:
            self.write(producer, messages)
            is_committed = self.random.random() >= ABORT_SHARE
            if is_committed:
                retrying(producer.commit_transaction)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            log(f"{self.name} must abort: {error}")
            is_committed = False
        if is_committed:
            self.commits += 1
        else:
            retrying(producer.abort_transaction)
            self.aborts += 1
            self.must_rewind = True
        self.producer = producer

    def write(self, producer, messages):
        producer.begin_transaction()
        for message in messages:
            producer.produce("output", key=position_of(message), partition=message.partition())
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [TopicPartition("input", *end) for end in ends.items()]
        group = self.consumer.consumer_group_metadata()
        retrying(lambda timeout_s: producer.send_offsets_to_transaction(offsets, group, timeout_s))


def retrying(call):
    while True:
        try:
            return call(TIMEOUT_S)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise


def reading(group):
    return {"group.id": group, "enable.auto.commit": False, "isolation.level": "read_committed", "fetch.wait.max.ms": 100}


def position_of(message):
    return f"{message.partition()}@{message.offset()}".encode()


def records_in(messages, partition):
    return [(one.offset(), one.key()) for one in messages if one.partition() == partition]


def coordinator_of(name, topic):
    """Kafka chooses the partition of a group or a transactional id by Java's String.hashCode."""
    code = 0
    for character in name:
        code = (31 * code + ord(character)) % 2**32
    return topic.partitions[min(code, 2**32 - code) % len(topic.partitions)].leader


def compare(topic, found, wanted):
    """Returns how many of the wanted keys are repeated and lost, and a line about each kind."""
    repeated = Counter(found) - Counter(set(found))
    lost = wanted - set(found)
    problems = []
    if repeated:
        problems.append(f"{topic}: {repeated.total()} repeats, most of all {repeated.most_common(3)}")
    if lost:
        problems.append(f"{topic}: {len(lost)} records are lost, such as {sorted(lost)[:3]}")
    return {f"{topic} records": len(found), f"{topic} repeated": repeated.total(), f"{topic} lost": len(lost)}, problems


class Load:
    def __init__(self, bootstrap, rate, seed):
        self.config = {"bootstrap.servers": bootstrap}
        self.admin = AdminClient(self.config)
        topics = [NewTopic(name, len(PARTITIONS), 3) for name in ("input", "output")]
        for created in self.admin.create_topics(topics).values():
            created.result()
        self.sources = [Source(f"source-{n}", self, rate / PRODUCERS, seed + n) for n in range(PRODUCERS)]
        self.workers = [Worker(f"worker-{n}", self.config, seed + n) for n in range(WORKERS)]
        self.findings = {}
        # What `finish` has read, by topic.
        self.final = {}
        for task in self.sources + self.workers:
            task.start()

    def acknowledged(self):
        return sum(len(source.acknowledged) for source in self.sources)

    def mark(self):
        before = [worker.commits for worker in self.workers]
        late = lambda: [worker for worker, count in zip(self.workers, before) if worker.commits == count]
        report = threading.Timer(STALL_S, lambda: [worker.report() for worker in late()])
        report.start()
        wait_until(lambda: not late())
        report.cancel()
        return {"acknowledgedAtMs": time.time() * 1000}

    def leaders(self):
        # A node that was cut off may still report the in-sync sets from before, so ask several times.
        in_sync = 0
        while in_sync < 4:
            time.sleep(0.5)
            topics = self.admin.list_topics(timeout=3 * TIMEOUT_S).topics
            partitions = [partition for topic in topics.values() for partition in topic.partitions.values()]
            in_sync = in_sync + 1 if all(len(one.isrs) == len(one.replicas) for one in partitions) else 0
        return {
            "group-coordinator": [coordinator_of(GROUP, topics["__consumer_offsets"])],
            "transaction-coordinator": [coordinator_of(one.name, topics["__transaction_state"]) for one in self.workers],
            "full-disk": [partition.leader for partition in topics["input"].partitions.values()],
        }

    def counts(self):
        return {
            "sent": sum(source.sent for source in self.sources),
            "acknowledged": self.acknowledged(),
            "commits": sum(worker.commits for worker in self.workers),
            "aborts": sum(worker.aborts for worker in self.workers),
            **self.findings,
        }

    def read(self, topic):
        consumer = Consumer({**self.config, **reading("check"), "enable.partition.eof": True})
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in PARTITIONS])
        messages, unread = [], set(PARTITIONS)
        while unread:
            message = consumer.poll()
            if not message.error():
                messages.append(message)
            elif message.error().code() == KafkaError._PARTITION_EOF:
                unread.discard(message.partition())
            else:
                raise KafkaException(message.error())
        consumer.close()
        return messages

    def await_copy(self, inputs):
        """Waits until the group has committed the end of `input`, and stops the workers."""
        ends = {message.partition(): message.offset() + 1 for message in inputs}
        places = [TopicPartition("input", partition) for partition in ends]
        consumer = Consumer({**self.config, **reading(GROUP)})
        wait_until(lambda: {one.partition: one.offset for one in consumer.committed(places)} == ends)
        consumer.close()
        for worker in self.workers:
            worker.stop()
            # A new producer starts only when all markers of the last transaction are written.
            worker.start_producer()

    def finish(self):
        for source in self.sources:
            source.stop()
            source.producer.flush()
        inputs = self.read("input")
        self.await_copy(inputs)
        acknowledged = set().union(*(source.acknowledged for source in self.sources))
        of_input, input_problems = compare("input", [one.key() for one in inputs], acknowledged)
        self.final = {"input": inputs, "output": self.read("output")}
        copies = [one.key() for one in self.final["output"]]
        of_output, output_problems = compare("output", copies, {position_of(one) for one in inputs})
        self.findings = {**of_input, **of_output}
        problems = input_problems + output_problems
        if problems:
            problems.append(json.dumps(self.counts()))
        return {"problems": problems, "verified": len(inputs), "acknowledged": len(acknowledged)}

    def restored(self, name):
        """Each partition must begin as its original does, and `output` may name only what `input` has."""
        found = {topic: self.read(f"{topic}-{name}") for topic in self.final}
        problems = []
        for topic, messages in found.items():
            for partition in PARTITIONS:
                restored, original = records_in(messages, partition), records_in(self.final[topic], partition)
                if restored != original[: len(restored)]:
                    problems.append(f"{topic}-{name}: partition {partition} differs from its original")
        unknown = {one.key() for one in found["output"]} - {position_of(one) for one in found["input"]}
        if unknown:
            problems.append(f"output-{name}: {len(unknown)} records lack their input, such as {sorted(unknown)[:3]}")
        return {"problems": problems, "inputs": len(found["input"]), "outputs": len(found["output"])}


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--bootstrap", required=True)
    parser.add_argument("--rate", type=int, required=True, help="input records a second at most")
    parser.add_argument("--seed", type=int, required=True)
    options = parser.parse_args()
    load = Load(options.bootstrap, options.rate, options.seed)
    commands = {one.__name__: one for one in (load.mark, load.leaders, load.counts, load.finish, load.restored)}
    for line in sys.stdin:
        name, *arguments = line.split()
        print(json.dumps(commands[name](*arguments)), flush=True)


if __name__ == "__main__":
    main()
