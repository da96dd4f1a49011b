"""Uses a broker through confluent-kafka, and so librdkafka. Its argument is HOST:PORT."""
import sys

from confluent_kafka import Consumer, KafkaException, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

BASE = {"bootstrap.servers": sys.argv[1], "log_level": 3}


def wait(futures):
    return [future.result() for future in futures.values()]


def consumer(group, topic, **more):
    fast = {"heartbeat.interval.ms": 100, "fetch.wait.max.ms": 50, "enable.auto.commit": False}
    made = Consumer({**BASE, **fast, "group.id": group, "auto.offset.reset": "earliest", **more})
    made.subscribe([topic], on_revoke=lambda _, partitions: revoked.extend(partitions))
    return made


def take(source, count):
    values = []
    while len(values) < count:
        message = source.poll(0.1)
        if message is not None:
            assert not message.error(), message.error()
            values.append(message.value().decode())
    return values


revoked = []
admin = AdminClient(BASE)
wait(admin.create_topics([NewTopic("in", 1, 1, config={"retention.ms": "9000000"}), NewTopic("out", 1, 1)]))
wait(admin.create_partitions([NewPartitions("in", 4)]))
print("retention", wait(admin.describe_configs([ConfigResource("topic", "in")]))[0]["retention.ms"].value)

plain = Producer({**BASE, "enable.idempotence": True})
for number in range(4):
    plain.produce("in", str(number), partition=number)
plain.flush()

reader = consumer("copy", "in", **{"partition.assignment.strategy": "cooperative-sticky"})
values = sorted(take(reader, 4))
zombie, writer = [Producer({**BASE, "transactional.id": "copy"}) for _ in range(2)]
zombie.init_transactions()
zombie.begin_transaction()
zombie.produce("out", "fenced", partition=0)
zombie.flush()
writer.init_transactions()
try:
    zombie.commit_transaction()
except KafkaException as error:
    print("zombie", error.args[0].name())
for is_commit in (False, True):
    writer.begin_transaction()
    for value in values:
        writer.produce("out", value if is_commit else "aborted", partition=0)
    writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata())
    writer.flush()
    writer.commit_transaction() if is_commit else writer.abort_transaction()
    print("offsets", [max(-1, one.offset) for one in reader.committed(reader.assignment())])
checker = consumer("check", "out")
print("committed", take(checker, 4))
checker.close()

second = consumer("copy", "in", **{"partition.assignment.strategy": "cooperative-sticky"})
while len(second.assignment()) < 2:
    reader.poll(0.02)
    second.poll(0.02)
print("revoked", len(revoked) - 1, "kept", len(reader.assignment()))
reader.close()
second.close()
print("groups", sorted(group.id for group in admin.list_groups(timeout=30)))
wait(admin.delete_topics(["in"]))
print("topics", sorted(admin.list_topics().topics))
