"""kafka-python for the security checks. ../security/client.ts describes input and output."""

import json
import sys

from kafka import KafkaConsumer, KafkaProducer
from kafka.net.sasl.oauth import AbstractTokenProvider


class FixedToken(AbstractTokenProvider):
    def __init__(self, text):
        self.text = text

    def token(self):
        return self.text


def connect(topic, keys, token):
    options = {
        "bootstrap_servers": keys["bootstrap.servers"].split(","),
        "security_protocol": keys["security.protocol"],
        "ssl_cafile": keys["ssl.ca.location"],
        "ssl_certfile": keys.get("ssl.certificate.location"),
        "ssl_keyfile": keys.get("ssl.key.location"),
        "sasl_mechanism": keys.get("sasl.mechanism"),
        "sasl_plain_username": keys.get("sasl.username"),
        "sasl_plain_password": keys.get("sasl.password"),
        "sasl_oauth_token_provider": FixedToken(token),
    }
    consumer = KafkaConsumer(topic, group_id=topic, auto_offset_reset="earliest", **options)
    return KafkaProducer(**options), consumer


clients = {}
for request in map(json.loads, sys.stdin):
    topic, value = request["topic"], request["value"]
    if topic not in clients:
        clients[topic] = connect(topic, request["librdkafka"], request["token"])
    producer, consumer = clients[topic]
    for partition in range(3):
        producer.send(topic, value.encode(), partition=partition).get()
    values = [next(consumer).value.decode() for _ in range(3)]
    consumer.commit()
    print(f"{topic} {value}:", *values, flush=True)
