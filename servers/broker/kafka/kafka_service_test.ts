import { assert, assertEquals, assertRejects } from "@std/assert";
import { writeU32 } from "../../../_internal/bytes/big_endian.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { type KafkaClient, KafkaError } from "../client/mod.ts";
import { type BatchOptions, encodeBatch } from "../log/record_batch.ts";
import { bytes, readAll, testBroker, text } from "./_test_broker.ts";
import { type ApiName, APIS } from "./protocol/apis.ts";
import { decodeRequest, encodeRequest } from "./protocol/frames.ts";
import { ERRORS } from "./protocol/kafka_error.ts";

type Raw = ReturnType<ReturnType<typeof testBroker>["raw"]>;

const values = async (client: KafkaClient, topic = "t") =>
  (await readAll(client, topic)).map(({ value }) => text(value));
const codeOf = async (promise: Promise<unknown>) =>
  (await assertRejects(() => promise, KafkaError)).code;
const batch = (value: string, options: Partial<BatchOptions> = {}) =>
  encodeBatch([{ value: bytes(value) }], { now: 1, ...options });

async function produce(raw: Raw, records: Uint8Array, transactionalId: string | null = null) {
  const topics = [{ name: "t", partitions: [{ partition: 0, records }] }];
  const response = await raw.send("Produce", { acks: -1, transactionalId, topics });
  const { error, offset } = response.topics[0]!.partitions[0]!;
  return error === 0 ? offset : Object.entries(ERRORS).find(([, code]) => code === error)![0];
}

function join(raw: Raw, more: { memberId?: string; instanceId?: string } = {}, version = 3) {
  const protocols = [{ name: "range", metadata: new Uint8Array(10) }];
  const times = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 60_000 };
  const request = { groupId: "g", protocolType: "consumer", protocols, ...times, ...more };
  return raw.send("JoinGroup", request, version);
}

Deno.test("a batch that is sent again is stored once, also after a restart", async () => {
  const fileSystem = new MemoryFileSystem();
  const nth = (baseSequence: number, producerEpoch = 0) =>
    batch(`${baseSequence}`, { producerId: 7, producerEpoch, baseSequence });
  {
    await using broker = testBroker({ fileSystem });
    await broker.client.createTopic("t");
    const raw = broker.raw();
    assertEquals(await produce(raw, nth(0)), 0);
    await broker.service.maintain();
    assertEquals(await produce(raw, nth(1)), 1);
  }
  await using broker = testBroker({ fileSystem });
  const raw = broker.raw();
  assertEquals([await produce(raw, nth(0)), await produce(raw, nth(1))], [0, 1]);
  assertEquals(await produce(raw, nth(3)), "out_of_order_sequence_number");
  assertEquals(await produce(raw, nth(0, 1)), 2);
  assertEquals(await produce(raw, nth(2)), "invalid_producer_epoch");
});

Deno.test("an open transaction holds readers back until it times out, and its late batch is refused", async () => {
  const clock = new ManualClock();
  await using broker = testBroker({ clock });
  const { client } = broker;
  await client.createTopic("t");
  const raw = broker.raw();
  const id = { transactionalId: "x" };
  const { producerId, producerEpoch } = await raw.send("InitProducerId", {
    ...id,
    timeoutMs: 5000,
  });
  const producer = { ...id, producerId, producerEpoch };
  const nth = (baseSequence: number) =>
    produce(raw, batch("aborted", { ...producer, isTransactional: true, baseSequence }), "x");
  assertEquals(await nth(0), "invalid_txn_state");
  await raw.send("AddPartitionsToTxn", { ...producer, topics: [{ name: "t", partitions: [0] }] });
  assertEquals(await nth(0), 0);
  await client.producer().send("t", { value: "plain" });
  assertEquals(await values(client), []);
  await clock.advance(5001);
  await until(async () => (await values(client)).length > 0);
  assertEquals(await values(client), ["plain"]);
  assertEquals(await nth(1), "invalid_producer_epoch");
  const ended = await raw.send("EndTxn", { ...producer, isCommit: true });
  assertEquals(ended.error, ERRORS.producer_fenced);
});

Deno.test("a newer producer fences an older one, whose records and offsets never count", async () => {
  await using broker = testBroker();
  const { client } = broker;
  await client.producer().send("in", { value: "1" });
  const consumer = client.consumer({ groupId: "g", topics: ["in"] });
  await consumer.poll();
  const [older, newer] = [1, 2].map(() => client.producer({ transactionalId: "x" }));
  const fenced = older!.transaction(async () => {
    await older!.send("t", { value: "old" });
    await newer!.transaction(() => newer!.send("t", { value: "new" }));
  }, { consumer });
  assertEquals(await codeOf(fenced), "producer_fenced");
  assertEquals([await values(client), await client.committed("g")], [["new"], []]);
  assertEquals((await consumer.poll()).length, 1, "the consumer was rewound");
  await newer!.transaction(() => {}, { consumer });
  assertEquals(await client.committed("g"), [{ topic: "in", partition: 0, offset: 1 }]);
});

Deno.test("after any power cut a transaction has all of its records and its offsets, or none", async () => {
  const fileSystem = new MemoryFileSystem();
  const committedAt: number[] = [];
  let start = 0;
  {
    await using broker = testBroker({ fileSystem, defaultPartitions: 2 });
    const { client } = broker;
    await client.createTopic("t");
    const consumer = client.consumer({ groupId: "g", topics: ["in"] });
    const producer = client.producer({ transactionalId: "x" });
    start = fileSystem.changes;
    for (let round = 0; round < 4; round++) {
      await client.producer().send("in", { value: "", partition: 0 });
      await consumer.poll();
      const records = [0, 1].map((partition) => ({ value: `${round}`, partition }));
      await producer.transaction(() => producer.send("t", records), { consumer });
      committedAt.push(fileSystem.changes);
    }
  }
  const step = IS_SOAK ? 1 : 7;
  for (let at = start; at <= fileSystem.changes; at += step) {
    await using broker = testBroker({ fileSystem: fileSystem.crash((n) => at * 31 % n, at) });
    await broker.client.producer({ transactionalId: "x" }).transaction(() => {});
    const done = (await broker.client.committed("g")).find((p) => p.partition === 0)?.offset ?? 0;
    assert(done >= committedAt.filter((changes) => changes <= at).length, `change ${at}`);
    const rounds = Array.from({ length: done }, (_, round) => `${round}`);
    assertEquals(await values(broker.client), [...rounds, ...rounds], `change ${at}`);
  }
});

Deno.test("a silent member's session ends, and a stale generation cannot commit", async () => {
  const clock = new ManualClock();
  await using broker = testBroker({ clock });
  await broker.client.createTopic("t");
  const [one, two] = [broker.raw(), broker.raw()];
  const first = { groupId: "g", ...await join(one) };
  await one.send("SyncGroup", first);
  const joining = join(two);
  await until(async () => (await broker.client.groups())[0]!.members.length === 2);
  assertEquals((await one.send("Heartbeat", first)).error, ERRORS.rebalance_in_progress);
  await clock.advance(10_001);
  const second = await joining;
  assertEquals([second.generation, second.members.length], [2, 1]);
  const topics = [{ name: "t", partitions: [{ partition: 0, offset: 1 }] }];
  const commit = async (member: object) =>
    (await one.send("OffsetCommit", { ...first, ...member, topics })).topics[0]!.partitions[0]!
      .error;
  assertEquals(await commit({}), ERRORS.unknown_member_id);
  assertEquals(await commit({ memberId: second.memberId }), ERRORS.illegal_generation);
});

Deno.test("a static member gets its partitions back without a rebalance, and fences its old self", async () => {
  const fileSystem = new MemoryFileSystem();
  let old;
  {
    await using broker = testBroker({ fileSystem });
    const raw = broker.raw();
    old = { groupId: "g", instanceId: "a", ...await join(raw, { instanceId: "a" }, 9) };
    const assignments = [{ memberId: old.memberId, assignment: bytes("mine") }];
    await raw.send("SyncGroup", { ...old, assignments });
  }
  await using broker = testBroker({ fileSystem });
  const raw = broker.raw();
  assertEquals((await raw.send("Heartbeat", old)).error, 0, "the group survives a restart");
  const again = { ...old, ...await join(raw, { instanceId: "a" }, 9) };
  assertEquals([again.generation, again.skipAssignment], [1, true]);
  assertEquals(text((await raw.send("SyncGroup", again)).assignment), "mine");
  assertEquals((await raw.send("Heartbeat", old)).error, ERRORS.fenced_instance_id);
});

Deno.test("a topic's configs take effect or are refused by name", async () => {
  const clock = new ManualClock();
  await using broker = testBroker({ clock });
  const { client } = broker;
  const producer = client.producer();
  const configs = { "cleanup.policy": "compact", "segment.ms": 1000, "compression.type": "lz4" };
  await client.createTopic("t", {
    configs: { ...configs, "message.timestamp.type": "LogAppendTime" },
  });
  await client.createTopic("brief", { configs: { "retention.ms": 1000, "max.message.bytes": 99 } });
  await producer.send(
    "t",
    ["1", "2", "3"].map((value) => ({ key: value < "3" ? "a" : "b", value })),
  );
  await producer.send("t", { key: "b", value: "4", timestamp: 5 });
  await producer.send("brief", { value: "old", timestamp: clock.now() });
  assertEquals((await readAll(client, "t"))[3]!.timestamp, clock.now());
  assertEquals(await codeOf(producer.send("t", { value: "no key" })), "invalid_record");
  assertEquals(
    await codeOf(producer.send("brief", { value: "x".repeat(99) })),
    "message_too_large",
  );
  await clock.advance(2000);
  await broker.service.maintain();
  assertEquals([await values(client), await values(client, "brief")], [["2", "4"], []]);
  const gone = client.read({ topic: "brief", partition: 0, offset: 0 });
  assertEquals(await codeOf(gone), "offset_out_of_range");
  await assertRejects(() => client.setConfigs("t", { "flush.s": 1 }), KafkaError, "flush.s");
  await client.setConfigs("t", { "segment.ms": null });
  assertEquals((await client.configs("t"))["segment.ms"], "604800000");
  assertEquals(broker.warnings, []);
});

Deno.test("compaction runs every 15 seconds, and the retention of other topics every 30", async () => {
  const clock = new ManualClock();
  await using broker = testBroker({ clock });
  const { client } = broker;
  await client.createTopic("brief", { configs: { "retention.ms": 1000 } });
  await client.createTopic("t", { configs: { "cleanup.policy": "compact", "segment.ms": 1000 } });
  const producer = client.producer();
  for (const topic of ["brief", "t"]) {
    for (const value of ["1", "2"]) {
      await producer.send(topic, { key: "a", value, timestamp: clock.now() });
    }
  }

  await clock.advance(15_000);
  await until(async () => (await values(client)).length === 1);
  assertEquals([await values(client), await values(client, "brief")], [["2"], ["1", "2"]]);

  await clock.advance(15_000);
  await until(async () => (await client.topics(["brief"]))[0]!.partitions[0]!.startOffset === 2);
  assertEquals(broker.warnings, []);
});

Deno.test("a topic that is created again has no records and no offsets", async () => {
  await using broker = testBroker({ autoCreateTopics: false, limits: { maxPartitions: 3 } });
  const { client } = broker;
  const send = () => client.producer().send("t", { value: "1" });
  assertEquals(await codeOf(send()), "unknown_topic_or_partition");
  assertEquals([await client.createTopic("t"), await client.createTopic("t")], [true, false]);
  assertEquals(await codeOf(client.createTopic("../t")), "invalid_topic_exception");
  assertEquals(await codeOf(client.setPartitions("t", 4)), "policy_violation");
  await send();
  await client.commit("g", [{ topic: "t", partition: 0, offset: 1 }]);
  await client.deleteTopic("t");
  assertEquals(broker.store.names().filter((name) => name.startsWith("topic:")), []);
  await client.createTopic("t");
  assertEquals([await values(client), await client.committed("g")], [[], []]);
});

Deno.test("bad batches and a full disk get Kafka's errors, and nothing is stored", async () => {
  const fileSystem = new MemoryFileSystem();
  await using broker = testBroker({ fileSystem, limits: { maxRequestBytes: 100_000 } });
  await broker.client.createTopic("t");
  const raw = broker.raw();
  const changed = (at: number, byte: number) => batch("value").fill(byte, at, at + 1);
  assertEquals(await produce(raw, changed(68, 0)), "corrupt_message");
  assertEquals(await produce(raw, changed(16, 1)), "unsupported_for_message_format");
  assertEquals(await produce(raw, changed(11, 200)), "invalid_record");
  assertEquals(await produce(raw, batch("", { isControl: true })), "invalid_record");
  const bomb = batch("0".repeat(200_000), { compression: "gzip" });
  assertEquals(await produce(raw, bomb), "message_too_large");
  fileSystem.fail = ({ name }) => name === "append" ? "ENOSPC" : undefined;
  assertEquals(await produce(raw, batch("full")), "kafka_storage_error");
  fileSystem.fail = undefined;
  assertEquals(await produce(raw, batch("fits")), 0);
});

Deno.test("a damaged partition is named once and refused, and the others are served", async () => {
  const fileSystem = new MemoryFileSystem();
  {
    await using broker = testBroker({ fileSystem });
    for (const topic of ["t", "t", "u"]) await broker.client.producer().send(topic, { value: "1" });
  }
  const folder = fileSystem.list("data").find((name) => /^topic_t[^.]*$/.test(name));
  fileSystem.contents(`data/${folder}/${"0".repeat(20)}.log`)[70]! ^= 1;
  await using broker = testBroker({ fileSystem });
  assertEquals(await codeOf(values(broker.client)), "kafka_storage_error");
  assertEquals(await produce(broker.raw(), batch("2")), "kafka_storage_error");
  assertEquals(await values(broker.client, "u"), ["1"]);
  assertEquals(broker.warnings.map(({ error }) => /damaged at byte 8/.test(`${error}`)), [true]);
});

Deno.test("a connection that sends nonsense, too much or too slowly is closed, and others go on", async () => {
  await using broker = testBroker({ limits: { maxBufferedBytes: 200_000, requestTimeoutMs: 50 } });
  const claim = (size: number, sent: number) => {
    const frame = new Uint8Array(4 + sent).fill(0x7f);
    writeU32(frame, 0, size);
    return frame;
  };
  const cases: [Uint8Array, string][] = [
    [bytes("POST / HTTP/1.1\r\nHost: a\r\n\r\n"), "a request claims"],
    [claim(-1, 0), "a request claims"],
    [claim(3, 3), "cut off"],
    [Uint8Array.of(0, 0, 0, 10, 0, 99, 0, 0, 0, 0, 0, 0, 0, 0), "API 99 is not supported"],
    [claim(1_000_000, 10), "was not completed"],
  ];
  for (const [input, reason] of cases) {
    const raw = broker.raw();
    await writeAll(raw.stream, input);
    await raw.ended;
    assert(String(broker.warnings.pop()?.reason).includes(reason), reason);
  }
  const greedy = broker.raw();
  await writeAll(greedy.stream, claim(1_000_000, 900_000)).catch(() => {});
  await greedy.ended;
  assertEquals(broker.service.stats().bufferedBytes, 0);
  const newer = await broker.raw().send("ApiVersions", {}, 0);
  assertEquals(newer.apis.length, Object.keys(APIS).length);
});

Deno.test("a consumer that never reads holds one response, and one that leaves ends its long poll", async () => {
  await using broker = testBroker();
  await broker.client.producer().send("t", { value: "x".repeat(500_000) });
  const fetch = (offset: number) =>
    encodeRequest({ api: "Fetch", version: 11, correlationId: 0, clientId: "" }, {
      ...{ maxWaitMs: 60_000, minBytes: 1, maxBytes: 1e6 },
      topics: [{ name: "t", partitions: [{ partition: 0, offset, maxBytes: 1e6 }] }],
    });
  const [deaf, waiting] = [broker.raw(), broker.raw()];
  for (let i = 0; i < 100; i++) await writeAll(deaf.stream, fetch(0));
  await until(() => broker.service.stats().bufferedBytes > 500_000);
  await writeAll(waiting.stream, fetch(1));
  waiting.stream.close();
  await waiting.ended;
  assert(broker.service.stats().bytesOut < 600_000);
});

Deno.test("every version of every request is answered, and a cut or altered one is only refused", async () => {
  await using broker = testBroker();
  const raw = broker.raw();
  const sample = {
    topics: [{ name: "t", partitions: [] }],
    groupId: "g",
    resources: [{ name: "t", configs: [{ name: "a" }] }],
  };
  for (const api of Object.keys(APIS).filter((name) => !name.startsWith("Sasl")) as ApiName[]) {
    const [least, most] = APIS[api].versions;
    for (let version: number = least; version <= most; version++) {
      const request = { ...sample, acks: 1 } as never;
      assert(await raw.send(api, request, version));
      const frame = encodeRequest({ api, version, correlationId: 0, clientId: "" }, request);
      for (let at = 14; at < frame.length; at += 3) {
        for (const bad of [frame.slice(4, at), frame.slice().fill(0xff, at, at + 2).slice(4)]) {
          try {
            decodeRequest(bad);
          } catch (error) {
            assert(error instanceof KafkaError, `${api} ${version}: ${error}`);
          }
        }
      }
    }
  }
});

Deno.test("a client is told the address that it dialled, a proxy's, or the configured one", async () => {
  await using broker = testBroker();
  const told = async (header: Uint8Array) => {
    const raw = broker.raw();
    await writeAll(raw.stream, header);
    const [{ hostname, port }] = (await raw.send("Metadata", {})).brokers as [never];
    return `${hostname}:${port}`;
  };
  assertEquals(await told(new Uint8Array(0)), "127.0.0.1:0");
  assertEquals(
    await told(bytes("PROXY TCP4 192.0.2.1 192.0.2.7 5000 19092\r\n")),
    "192.0.2.7:19092",
  );
  const binary = [...bytes("\r\n\r\n\0\r\nQUIT\n"), 0x21, 0x11, 0, 12, 192, 0, 2, 1, 192, 0, 2, 8];
  assertEquals(await told(Uint8Array.of(...binary, 0, 1, 1, 0)), "192.0.2.8:256");
  broker.service.advertised = { hostname: "kafka.example" };
  assertEquals(await told(new Uint8Array(0)), "kafka.example:0");
});

Deno.test("nothing but ApiVersions is answered before a login", async () => {
  await using broker = testBroker();
  const raw = broker.raw({ passwordOf: () => "secret" });
  assertEquals((await raw.send("ApiVersions", {})).error, 0);
  await assertRejects(() => raw.send("Metadata", {}), Error, "closed");
  const other = broker.raw({ passwordOf: () => "secret" });
  const refused = await other.send("SaslHandshake", { mechanism: "OAUTHBEARER" });
  assertEquals([refused.error, refused.mechanisms.length], [ERRORS.unsupported_sasl_mechanism, 3]);
  await other.ended;
});
