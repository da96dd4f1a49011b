"""Uses a broker through kafka-python, as the user "ada". Its argument is HOST:PORT."""
import sys

from kafka import KafkaAdminClient, KafkaConsumer, KafkaProducer
from kafka.admin import NewTopic

BASE = dict(
    bootstrap_servers=sys.argv[1],
    security_protocol="SASL_PLAINTEXT",
    sasl_mechanism="SCRAM-SHA-512",
    sasl_plain_username="ada",
    sasl_plain_password="secret",
)

admin = KafkaAdminClient(**BASE)
admin.create_topics([NewTopic("t", 3, 1)])
producer = KafkaProducer(**BASE, acks="all", compression_type="gzip")
for length in range(1, 9):
    producer.send("t", key=b"abcdefgh"[:length], value=b"v", headers=[("h", b"1")])
producer.close()
consumer = KafkaConsumer("t", **BASE, group_id="g", auto_offset_reset="earliest")
print(*sorted((next(consumer).key.decode() for _ in range(8)), key=len))
consumer.commit()
consumer.close()
print(admin.list_consumer_groups(), sum(one.offset for one in admin.list_consumer_group_offsets("g").values()))
