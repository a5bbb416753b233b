"""Group members with librdkafka, a thread each. test/clients/groups/program.ts drives it."""

import sys
import threading
from contextlib import closing

from confluent_kafka import Consumer, KafkaException, ShareConsumer

POLL_S = 0.2

leaving = set()
output = threading.Lock()


def say(member, event, items=()):
    with output:
        print(member, event, *items, flush=True)


def name_of(message):
    return f"{message.topic()}:{message.partition()}@{message.offset()}"


def records_of(messages):
    """librdkafka hands out errors among the records. It recovers from those that are not fatal."""
    for error in filter(None, (message.error() for message in messages)):
        if error.fatal():
            raise KafkaException(error)
        print(error, file=sys.stderr)
    return [message for message in messages if not message.error()]


def consume(member, topic, settings):
    def callback(event):
        return lambda _, partitions: say(member, event, [f"{p.topic}:{p.partition}" for p in partitions])

    defaults = {"group.protocol": "consumer", "auto.offset.reset": "earliest"}
    with closing(Consumer({**defaults, **settings})) as consumer:
        consumer.subscribe(
            [topic], on_assign=callback("assigned"), on_revoke=callback("revoked"), on_lost=callback("lost")
        )
        while member not in leaving:
            message = consumer.poll(POLL_S)
            say(member, "read", map(name_of, records_of([] if message is None else [message])))


def share(member, topic, settings):
    with ShareConsumer(settings) as consumer:
        consumer.subscribe([topic])
        while member not in leaving:
            records = records_of(consumer.poll(POLL_S))
            say(member, "read", [f"{name_of(it)}#{it.delivery_count()}" for it in records])
            if records:
                confirmed = {it.partition for it, error in consumer.commit_sync().items() if error is None}
                say(member, "done", [name_of(it) for it in records if it.partition() in confirmed])


def run(member, kind, bootstrap, group, topic, *pairs):
    settings = {"bootstrap.servers": bootstrap, "group.id": group, **dict(pair.split("=") for pair in pairs)}
    try:
        {"consumer": consume, "share": share}[kind](member, topic, settings)
        say(member, "left")
    except Exception as error:
        say(member, "failed", [repr(error)])


for line in sys.stdin:
    order, *words = line.split()
    if order == "join":
        threading.Thread(target=run, args=words, daemon=True).start()
    else:
        leaving.add(words[0])
