"""Serves librdkafka's mock of three brokers until its input ends, and prints one's address."""
import sys

from confluent_kafka import Producer

owner = Producer({"test.mock.num.brokers": 3, "log_level": 3})
broker = next(iter(owner.list_topics().brokers.values()))
print(f"{broker.host}:{broker.port}", flush=True)
sys.stdin.read()
