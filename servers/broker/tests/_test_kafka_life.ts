// @ts-nocheck: tests need no type annotations
/** Kafka's topics and offsets for `lifeContract()`, on one broker or several. */
import { Members } from "../../../_internal/testing/life/members.ts";
import { readAll, text } from "../kafka/_test_broker.ts";
import { KafkaService } from "../kafka/mod.ts";

const HOUR_MS = 3_600_000;
export const RETENTION_MS = 4 * HOUR_MS;
const DELETED = "a tombstone";
const POLICIES = { table: "compact", sessions: "compact,delete", events: "delete" };
const TRANSACTIONS = { transactionalId: "life", transactionTimeoutMs: 600_000 };

function configsOf(name, segmentBytes) {
  return {
    "cleanup.policy": POLICIES[name],
    "segment.bytes": segmentBytes,
    "segment.ms": HOUR_MS / 2,
    "retention.ms": RETENTION_MS,
    "delete.retention.ms": RETENTION_MS,
    "min.cleanable.dirty.ratio": 0.01,
  };
}

/** Passes over the refusal of a retry whose first attempt has succeeded. */
const unless = (code) => (error) => error.code === code || Promise.reject(error);

/** Makes an operation on a topic. If the topic is missing, it is created instead. */
function onTopic(operation, names = ["table", "table", "table", "sessions", "events"]) {
  return (brokers, life) => {
    const { random, model } = life;
    const name = random.pick(names);
    life.note(`  on ${name}`);
    if (model.topics.has(name)) {
      return brokers.run((broker) => operation(broker, life, model.topics.get(name)));
    }

    const segmentBytes = random.pick([400, 2_000]);
    model.topics.set(name, { name, segmentBytes, partitions: [new Map()], offsets: new Map() });
    const configs = configsOf(name, segmentBytes);
    return brokers.run(({ client }) => client.createTopic(name, { configs }));
  };
}

/** Draws one batch. Some are replays, whose timestamps are older than any retention. */
function drawRecords(life, topic) {
  const { random, clock } = life;
  const partition = random.below(topic.partitions.length);
  const isReplay = topic.name !== "sessions" && random.chance(0.3);
  return Array.from({ length: 1 + random.below(5) }, () => ({
    partition,
    key: topic.name === "events" ? life.text(10) : `k${random.below(random.pick([4, 40]))}`,
    value: random.chance(0.35) ? null : life.text(random.pick([5, 150])),
    timestamp: clock.now() - (isReplay ? 10 * RETENTION_MS : 0),
  }));
}

function remember({ clock }, topic, records) {
  for (const { partition, key, value, timestamp } of records) {
    const keptUntilMs = Math.min(
      POLICIES[topic.name].includes("delete") ? timestamp + RETENTION_MS : Infinity,
      value === null ? clock.now() + RETENTION_MS : Infinity,
    );
    topic.partitions[partition].set(key, { value: value ?? DELETED, keptUntilMs });
  }
}

function maintain(brokers) {
  return Promise.all(brokers.all.map(({ service }) => service.maintain()));
}

/** The requests of Kafka's protocol that write. */
const OPERATIONS = {
  "Produce": onTopic(({ producer }, life, topic) => {
    const records = drawRecords(life, topic);
    remember(life, topic, records);
    return producer.send(topic.name, records);
  }),
  "EndTxn": onTopic(async ({ client, service }, life, topic) => {
    const records = [...drawRecords(life, topic), ...drawRecords(life, topic)];
    const abort = life.random.chance(0.4) ? new Error("Aborted") : undefined;
    if (abort === undefined) remember(life, topic, records);

    await using producer = client.producer(TRANSACTIONS);
    await producer.transaction(async () => {
      await producer.send(topic.name, records);
      if (life.random.chance(0.3)) await service.maintain();
      if (abort) throw abort;
    }).catch((error) => error === abort || Promise.reject(error));
  }),
  "DeleteTopics": onTopic(({ client }, { model }, { name }) => {
    model.topics.delete(name);
    return client.deleteTopic(name).catch(unless("unknown_topic_or_partition"));
  }, Object.keys(POLICIES)),
  "CreatePartitions": onTopic(({ client }, _, { name, partitions }) => {
    if (partitions.length > 1) return;
    partitions.push(new Map());
    return client.setPartitions(name, 2).catch(unless("invalid_partitions"));
  }),
  "IncrementalAlterConfigs": onTopic(({ client }, { random }, topic) => {
    topic.segmentBytes = 400 + random.below(2_000);
    return client.setConfigs(topic.name, { "segment.bytes": topic.segmentBytes });
  }),
  "DeleteRecords": onTopic(async ({ client }, _, { name, partitions }) => {
    partitions[0].clear();
    await endTransactions(client);
    const place = { topic: name, partition: 0 };
    await client.deleteRecords({ ...place, offset: await client.offsetOf(place, "latest") });
  }, ["events", "sessions"]),
  "OffsetCommit": onTopic(({ client }, { random }, { name, offsets }) => {
    const groupId = `g${random.below(3)}`;
    offsets.set(groupId, random.below(1_000));
    return client.commit(groupId, [{ topic: name, partition: 0, offset: offsets.get(groupId) }]);
  }),
  "DeleteGroups"(brokers, { random, model }) {
    const groupId = `g${random.below(3)}`;
    for (const { offsets } of model.topics.values()) offsets.delete(groupId);
    return brokers.run(({ client }) => client.deleteGroup(groupId))
      .catch(unless("group_id_not_found"));
  },
  maintain,
};

/** A new producer aborts what a crash has left open, and waits for the last markers. */
async function endTransactions(client) {
  await using producer = client.producer(TRANSACTIONS);
  await producer.transaction(() => {});
}

async function list({ client, replication }) {
  await endTransactions(client);
  await replication.catchUp("kafka#metadata");

  const listing = new Map();
  for (const { name, partitions } of await client.topics()) {
    const configs = await client.configs(name);
    listing.set(name, `${partitions.length} partitions, segments of ${configs["segment.bytes"]}`);
    for (const { partition, key, value } of await readAll(client, name)) {
      listing.set(`${name}/${partition}/${text(key)}`, text(value) ?? DELETED);
    }
  }

  for (const groupId of ["g0", "g1", "g2"]) {
    for (const { topic, offset } of await client.committed(groupId)) {
      listing.set(`${groupId} in ${topic}`, offset);
    }
  }
  return listing;
}

function expected({ topics }, { clock }, found) {
  const listing = new Map();
  for (const { name, partitions, segmentBytes, offsets } of topics.values()) {
    listing.set(name, `${partitions.length} partitions, segments of ${segmentBytes}`);
    for (const [groupId, offset] of offsets) listing.set(`${groupId} in ${name}`, offset);
    for (const [partition, records] of partitions.entries()) {
      for (const [key, { value, keptUntilMs }] of records) {
        const place = `${name}/${partition}/${key}`;
        if (clock.now() < keptUntilMs || found.has(place)) listing.set(place, value);
      }
    }
  }
  return listing;
}

/** Makes a steady workload, in each round of which some hours pass. */
function steadily(name, recordsOf) {
  return async (brokers, life) => {
    const { client, producer } = brokers.all[0];
    await client.createTopic(name, { configs: configsOf(name, 100_000) });
    const timestamp = life.clock.now();
    await producer.send(name, recordsOf(life).map((record) => ({ ...record, timestamp })));
    await life.clock.advance(RETENTION_MS * 0.6);
  };
}

/** `replicate(life, index)` opens a broker's logs, as a `Replication` with `close()`. */
export function kafkaLife(count, replicate) {
  const launch = async (life, index) => {
    const replication = await replicate(life, index);
    const service = new KafkaService({ replication, clock: life.clock, autoCreateTopics: false });
    // Its clients are in this process, and dial nothing.
    service.advertised = { hostname: "127.0.0.1", port: 1 };

    const client = service.connect();
    const producer = client.producer({ compression: life.seed % 2 === 0 ? "none" : "snappy" });
    const close = () => service.close().finally(() => replication.close());
    return { replication, service, client, producer, finished: replication.finished, close };
  };

  return {
    jumpMs: HOUR_MS,
    begin: () => ({ topics: new Map() }),
    open: (life) => Members.open(count, (index) => launch(life, index)),
    operations: OPERATIONS,
    weights: { Produce: 12, EndTxn: 4, OffsetCommit: 2, maintain: 3 },
    async list(brokers, life) {
      const listing = await brokers.retry(list);
      const table = life.model.topics.get("table")?.partitions[0] ?? [];
      for (const [key, { keptUntilMs }] of table) {
        const hasExpired = keptUntilMs <= life.clock.now() && !listing.has(`table/0/${key}`);
        if (hasExpired) life.count("expired tombstone");
      }
      return listing;
    },
    expected,
    settle: maintain,
    work: {
      "compaction": /^rename .*topic_table.*\/cleanings$/,
      "retention": /^remove .*topic_events.*\.log$/,
      "expired tombstone": "counted",
    },
    rounds: 18,
    steady: {
      "keys that come and go": steadily("table", (life) => {
        const key = life.text(2_000);
        return [{ key, value: "1" }, { key, value: null }, { key: life.text(4), value: "" }];
      }),
      "retention": steadily("events", (life) => [{ value: life.text(3_000) }]),
    },
  };
}
