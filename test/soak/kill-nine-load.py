"""
The load for kill-nine.ts: one idempotent producer (librdkafka, acks=all) that lives through every kill of the broker,
and the check of what the broker then has.

Each record says its partition, its number in that partition and the hash of its payload, so that the log alone shows
whether a record is missing, doubled, out of order or altered. Commands on stdin, one a line; answers on stdout, JSON:

    mark     the next acknowledgement is reported: {"acknowledgedAtMs"}
    state N  who leads partition N, and who is in sync: {"leader", "isr"}; -1 when there is no leader
    verify   reads what is new and the last records before it: {"verified", "acknowledged", "withoutOffset", "problems"}
    finish   stops producing, waits for everything, reads all partitions from their start: {"verified", ...}
    down     the broker is down: gives up what was not answered: {"ends"}, of what was acknowledged, by partition
    up JSON  it is back, and may have lost the end of each partition, but nothing below the offset that JSON has for the
             partition: checks what is left, and goes on producing from there: {"lost", "ends", "problems"}
"""

import argparse
import hashlib
import json
import random
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PATIENCE_S = 120
#: so long may a leader that was replaced believe that it leads, once it is reached again
STALE_S = 30
#: records before the last verified one that every check reads again
OVERLAP = 200


def say(**what):
    print(json.dumps(what), flush=True)


def make_value(partition, number, rng):
    payload = rng.randbytes(rng.randrange(10, 400))
    digest = hashlib.sha1(payload).hexdigest()
    return b"%d:%d:%s:" % (partition, number, digest.encode()) + payload


def read_value(value):
    partition, number, digest, payload = value.split(b":", 3)
    intact = hashlib.sha1(payload).hexdigest() == digest.decode()
    return int(partition), int(number), digest.decode(), intact


class Load:
    """Produces at a bounded rate and keeps every acknowledgement."""

    def __init__(self, options):
        self.options = options
        self.topic = options.topic
        self.partitions = options.partitions
        self.produced = [0] * self.partitions
        #: per partition: number -> offset, as the broker acknowledged it. None: the record's batch got an error,
        #: and a later one succeeded, so librdkafka knows that it is stored, but not where (its pull request 2081).
        self.acknowledged = [{} for _ in range(self.partitions)]
        #: per partition: the digest of each record, by its number
        self.digests = [[] for _ in range(self.partitions)]
        self.failures = []
        self.marked = False
        self.given_up = False
        self.rng = random.Random(options.seed)
        self.lock = threading.Lock()
        self.start()

    def start(self):
        """Produces, with a producer that nobody knows yet."""
        self.stopping = False
        self.producer = Producer(
            {
                "bootstrap.servers": self.options.bootstrap,
                "enable.idempotence": True,
                "acks": "all",
                "linger.ms": 2,
                "batch.num.messages": 40,
                "message.timeout.ms": 0,
                "retries": 2147483647,
                "retry.backoff.ms": 10,
                "retry.backoff.max.ms": 20,
                "reconnect.backoff.ms": 5,
                "reconnect.backoff.max.ms": 20,
                "socket.timeout.ms": 10_000,
                "compression.type": self.options.compression,
            },
            logger=None,
        )
        self.thread = threading.Thread(target=self.produce, daemon=True)
        self.thread.start()

    def on_delivery(self, error, message):
        partition, number, _, _ = read_value(message.value())
        if error is not None:
            if self.given_up:
                return
            self.failures.append(f"record {partition}:{number} was not delivered: {error}")
            return
        with self.lock:
            self.acknowledged[partition][number] = message.offset()
            if self.marked:
                self.marked = False
                say(acknowledgedAtMs=time.time() * 1000)

    def produce(self):
        rng = self.rng
        interval_s = 1 / self.options.rate
        due = time.monotonic()
        while not self.stopping:
            self.producer.poll(0)
            now = time.monotonic()
            # Nothing is added while much is unanswered: the broker is down.
            if now < due or len(self.producer) > 2000:
                self.producer.poll(0.002)
                continue
            due = max(due + interval_s, now - 0.1)
            partition = rng.randrange(self.partitions)
            value = make_value(partition, self.produced[partition], rng)
            self.produced[partition] += 1
            self.digests[partition].append(read_value(value)[2])
            self.producer.produce(
                self.topic, value, partition=partition, on_delivery=self.on_delivery
            )

    def finish(self):
        self.stopping = True
        self.thread.join()
        left = self.producer.flush(PATIENCE_S)
        if left > 0:
            self.failures.append(f"{left} records were not answered within {PATIENCE_S} s")

    def give_up(self):
        """The broker is dead: what was not answered never will be. Returns where what was acknowledged ends."""
        self.stopping = True
        self.given_up = True
        self.thread.join()
        self.producer.purge()
        left = self.producer.flush(PATIENCE_S)
        if left > 0:
            self.failures.append(f"{left} records outlived the purge of their producer")
        self.given_up = False
        return [max(of_partition, default=-1) + 1 for of_partition in self.acknowledged]

    def go_on(self, ends):
        """Goes on where the broker's partitions end. Returns how many acknowledged records it has lost."""
        lost = 0
        for partition, end in enumerate(ends):
            acknowledged = self.acknowledged[partition]
            gone = [number for number in acknowledged if number >= end]
            lost += len(gone)
            for number in gone:
                del acknowledged[number]
            del self.digests[partition][end:]
            self.produced[partition] = end
        self.start()
        return lost

    def snapshot(self):
        with self.lock:
            return [dict(of_partition) for of_partition in self.acknowledged]


class Check:
    """Reads the log and compares it with what was acknowledged and with what was read before."""

    def __init__(self, options, load):
        self.options = options
        self.load = load
        #: whether commits of offsets are durable as well
        self.commits = not options.lossy
        #: per partition: the digest of the record at each offset, as it was first seen
        self.seen = [[] for _ in range(options.partitions)]
        self.committed = None
        self.problems = []
        self.consumer = Consumer(
            {
                "bootstrap.servers": options.bootstrap,
                "group.id": "kill-nine",
                "enable.auto.commit": False,
                "auto.offset.reset": "error",
                "check.crcs": True,
                "fetch.wait.max.ms": 50,
                # It must not take the processor from a broker that starts.
                "reconnect.backoff.ms": 100,
                "reconnect.backoff.max.ms": 200,
                "log_level": 2,
            },
            logger=None,
        )

    def problem(self, text):
        if len(self.problems) < 20:
            self.problems.append(text)

    def retry(self, body):
        """Calls body until it works: the broker may just have come back."""
        end = time.monotonic() + PATIENCE_S
        while True:
            try:
                return body()
            except KafkaException as error:
                if time.monotonic() > end:
                    raise
                self.last_error = error
                time.sleep(0.05)

    def run(self, from_start=False):
        """Checks everything that was acknowledged before this call."""
        acknowledged = self.load.snapshot()
        self.check_commit()
        verified = 0
        for partition in range(self.options.partitions):
            verified += self.check_partition(partition, acknowledged[partition], from_start)
        self.commit()
        return verified, sum(len(of_partition) for of_partition in acknowledged)

    def watermarks(self, at, wanted):
        """As the leader tells them. One that was cut off and does not know yet that it leads no more tells old ones, as in Kafka: asked again."""
        end = time.monotonic() + STALE_S
        while True:
            low, high = self.retry(lambda: self.consumer.get_watermark_offsets(at, timeout=10))
            if high >= wanted or time.monotonic() > end:
                return low, high
            time.sleep(0.1)

    def check_partition(self, partition, acknowledged, from_start):
        seen = self.seen[partition]
        start = 0 if from_start else max(0, len(seen) - OVERLAP)
        at = TopicPartition(self.load.topic, partition)
        low, high = self.watermarks(at, max(acknowledged, default=-1) + 1)
        if low != 0:
            self.problem(f"partition {partition}: the log starts at {low}")
        if high < len(seen):
            self.problem(f"partition {partition}: {len(seen)} records were seen, now it ends at {high}")
        self.read(partition, start, high)
        for number, offset in acknowledged.items():
            # In order and without gaps or doubles, record n is at offset n.
            if number >= len(seen):
                self.problem(f"partition {partition}: record {number}, acknowledged at {offset}, is missing")
            elif offset not in (number, None):
                self.problem(f"partition {partition}: record {number} was acknowledged at offset {offset}")
        return high - start

    def check_lossy(self, bounds):
        """A suffix of each partition may be gone, nothing below its bound. Returns where the partitions end."""
        ends = []
        for partition, bound in enumerate(bounds):
            seen = self.seen[partition]
            at = TopicPartition(self.load.topic, partition)
            _, high = self.retry(lambda: self.consumer.get_watermark_offsets(at, timeout=10))
            if high < bound:
                self.problem(f"partition {partition}: it ends at {high}, all below {bound} was durable")
            del seen[high:]
            self.read(partition, max(0, min(bound, len(seen)) - OVERLAP), high)
            ends.append(high)
        return ends

    def read(self, partition, start, high):
        if start >= high:
            return
        seen = self.seen[partition]
        digests = self.load.digests[partition]
        self.consumer.assign([TopicPartition(self.load.topic, partition, start)])
        expected = start
        end = time.monotonic() + PATIENCE_S
        while expected < high:
            message = self.consumer.poll(1)
            if time.monotonic() > end:
                self.problem(f"partition {partition}: reading stopped at {expected} of {high}")
                return
            if message is None:
                continue
            if message.error():
                if message.error().retriable() or message.error().code() < 0:
                    continue
                self.problem(f"partition {partition}, offset {expected}: {message.error()}")
                return
            offset = message.offset()
            if offset != expected:
                self.problem(f"partition {partition}: wanted offset {expected}, found {offset}")
            of, number, digest, intact = read_value(message.value())
            where = f"partition {partition}, offset {offset}"
            if of != partition or not intact:
                self.problem(f"{where}: an altered record of partition {of}")
            if number != offset:
                self.problem(f"{where}: holds record {number}: missing, doubled or out of order")
            elif offset >= len(digests) or digests[offset] != digest:
                self.problem(f"{where}: holds another record {number} than was produced")
            if offset < len(seen):
                if seen[offset] != digest:
                    self.problem(f"{where}: has two values")
            else:
                seen.append(digest)
            expected = offset + 1
        self.consumer.unassign()

    def state_of(self, partition):
        topics = self.retry(lambda: self.consumer.list_topics(self.load.topic, timeout=10)).topics
        return topics[self.load.topic].partitions[partition]

    def commit(self):
        if not self.commits:
            return
        topic = self.load.topic
        offsets = [TopicPartition(topic, p, len(seen)) for p, seen in enumerate(self.seen)]
        self.retry(lambda: self.consumer.commit(offsets=offsets, asynchronous=False))
        self.committed = [offset.offset for offset in offsets]

    def check_commit(self):
        if self.committed is None:
            return
        asked = [TopicPartition(self.load.topic, p) for p in range(self.options.partitions)]
        found = self.retry(lambda: self.consumer.committed(asked, timeout=10))
        offsets = [one.offset for one in found]
        if offsets != self.committed:
            self.problem(f"committed offsets: wanted {self.committed}, found {offsets}")


def create_topic(options):
    admin = AdminClient({"bootstrap.servers": options.bootstrap})
    config = {"segment.bytes": "1048576"}
    if options.replication > 1:
        config["min.insync.replicas"] = str(options.replication - 1)
        config["unclean.leader.election.enable"] = "false"
    topic = NewTopic(options.topic, options.partitions, options.replication, config=config)
    admin.create_topics([topic])[options.topic].result(PATIENCE_S)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--bootstrap", required=True)
    parser.add_argument("--topic", default="kill-nine")
    parser.add_argument("--partitions", type=int, default=4)
    parser.add_argument("--replication", type=int, default=1)
    parser.add_argument("--rate", type=int, default=3000, help="records a second at most")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--compression", default="none")
    parser.add_argument("--lossy", action="store_true", help="commits of offsets may be lost as well")
    options = parser.parse_args()
    create_topic(options)
    load = Load(options)
    check = Check(options, load)
    for line in sys.stdin:
        command = line.strip()
        if command == "mark":
            with load.lock:
                load.marked = True
            continue
        if command.startswith("state "):
            found = check.state_of(int(command.split()[1]))
            say(leader=found.leader, isr=sorted(found.isrs))
            continue
        if command == "down":
            say(ends=load.give_up())
            continue
        if command.startswith("up "):
            ends = check.check_lossy(json.loads(command[3:]))
            say(lost=load.go_on(ends), ends=ends, problems=check.problems + load.failures[:20])
            continue
        if command == "finish":
            load.finish()
        verified, acknowledged = check.run(from_start=command == "finish")
        problems = check.problems + load.failures[:20]
        without_offset = sum(offset is None for offsets in load.snapshot() for offset in offsets.values())
        say(verified=verified, acknowledged=acknowledged, withoutOffset=without_offset, problems=problems)
        if command == "finish":
            break


main()
