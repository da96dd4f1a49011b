// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { makeCertificates } from "../../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startRelay } from "../../../_internal/testing/relay.ts";
import { until } from "../../../_internal/testing/until.ts";
import { codecs } from "../../../kv/mod.ts";
import { bytes, readAll, testBroker, text } from "../kafka/_test_broker.ts";
import { Broker } from "../mod.ts";
import { MAX_RECORDS } from "./offsets.ts";
import { KafkaClient, KafkaError } from "./mod.ts";

ifAllowed.test("KafkaClient logs in by each mechanism over TLS, and is refused with a wrong password", async () => {
  await using broker = testBroker();
  const { ca, cert, key } = makeCertificates();
  const passwordOf = (user: string) => user === "a,=" ? "pä:ss" : undefined;
  const port = await broker.listen({ tls: { cert, key }, passwordOf });
  for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const) {
    const connect = (login: string) =>
      KafkaClient.connect(`kafkas://${login}@127.0.0.1:${port}`, {
        mechanism,
        tls: { caCerts: [ca] },
      });
    await using client = await connect("a%2C%3D:pä%3Ass");
    assertEquals(await client.topics(), []);
    for (const login of ["a%2C%3D:wrong", "nobody:"]) {
      const error = await assertRejects(() => connect(login), KafkaError);
      assertEquals(error.code, "sasl_authentication_failed");
    }
  }
});

ifAllowed.test("KafkaClient keeps to the address by which it reached a single broker", async () => {
  await using broker = testBroker();
  await using relay = await startRelay(await broker.listen());
  broker.service.advertised = { port: 0 };
  await using client = await KafkaClient.connect(`127.0.0.1:${relay.port}`);
  assertEquals(await client.producer().send("t", { value: "1" }), [
    { topic: "t", partition: 0, offset: 0 },
  ]);
});

ifAllowed.test("sends keep their order and are stored once while connections are dropped", async () => {
  await using broker = testBroker();
  await using client = await KafkaClient.connect(`127.0.0.1:${await broker.listen()}`);
  const producer = client.producer({ compression: "snappy" });
  await producer.send("t", { value: "0" });
  const log = broker.store.log(broker.store.names().find((name) => name.startsWith("topic:"))!);
  log.onDurable(() => broker.service.dropConnections());
  const reused = new Uint8Array(1);
  for (let round = 0; round < 3; round++) {
    await Promise.all(
      [1, 2, 3].map((i) => producer.send("t", { value: reused.fill(48 + 3 * round + i) })),
    );
  }
  assertEquals(
    (await readAll(broker.client, "t")).map(({ value }) => text(value)).join(""),
    "0123456789",
  );
});

Deno.test("a loop over a consumer commits what it has handled, with types and headers", async () => {
  await using broker = testBroker();
  const { client } = broker;
  const types = { key: codecs.utf8, value: codecs.json };
  const messages = [1, 2, 3].map((n) => ({
    key: "k",
    value: { n },
    headers: { h: "v" },
    timestamp: n,
  }));
  await client.producer(types).send("t", messages);
  const firstUntil = async (last: number) => {
    await using consumer = client.consumer({ groupId: "g", topics: ["t"], ...types });
    const seen = [];
    for await (const record of consumer) if (seen.push(record) && record.value.n === last) break;
    return seen;
  };
  const place = { topic: "t", partition: 0 };
  const first = { ...messages[0], ...place, offset: 0, headers: { h: bytes("v") } };
  assertEquals((await firstUntil(2))[0], first);
  assertEquals((await client.groups()).map(({ state, lag }) => [state, lag]), [["Empty", 2]]);
  assertEquals((await firstUntil(3)).map(({ offset }) => offset), [1, 2]);
  assertEquals([await client.offsetOf(place, 2), await client.offsetOf(place, 9)], [1, 3]);
  await client.deleteRecords({ ...place, offset: 1 });
  await client.deleteGroup("g");
  assertEquals((await firstUntil(2)).map(({ offset }) => offset), [1]);
});

Deno.test("two consumers share the partitions, and one takes all when the other closes", async () => {
  await using broker = testBroker({ defaultPartitions: 4 });
  const options = { groupId: "g", topics: ["t"], sessionTimeoutMs: 1500 };
  const [one, two] = [broker.client.consumer(options), broker.client.consumer(options)];
  const [first, second] = [one.poll(), two.poll()];
  await until(() => one.assignment.length === 2 && two.assignment.length === 2);
  const [{ partition }] = two.assignment as [never];
  await two.close();
  assertEquals(await second, []);
  await broker.client.producer().send("t", { value: "moved", partition });
  assertEquals((await first).map(({ value }) => text(value)), ["moved"]);
});

Deno.test("wrong arguments are refused, and spoil a transaction even if their error is caught", async () => {
  await using broker = testBroker();
  const { client } = broker;
  assertThrows(() => client.consumer({ groupId: "g", topic: "t" } as never), TypeError, '"topics"');
  await assertRejects(() => KafkaClient.connect("amqp://127.0.0.1"), TypeError, "kafka://");
  await assertRejects(() => client.producer().send("t", { value: 1 as never }), TypeError);
  await assertRejects(() => client.producer().send("t", { value: "", partition: 1 }), KafkaError);
  const producer = client.producer({ transactionalId: "x" });
  await assertRejects(() => producer.send("t", { value: "" }), KafkaError, "transaction()");
  const spoilt = producer.transaction(async () => {
    await producer.send("t", { value: "first" });
    await producer.send("t", { value: "x".repeat(2 ** 21) }).catch(() => {});
  });
  await assertRejects(() => spoilt, KafkaError, "max.message.bytes");
  assertEquals(await readAll(client, "t"), []);
  const waiting = client.read({ topic: "t", partition: 0, offset: 2 }, { waitMs: 60_000 });
  await client.close();
  assert((await assertRejects(() => waiting, KafkaError)).code === "closed");
});

Deno.test("a consumer yields the records before one that it cannot decode, and names that", async () => {
  await using broker = testBroker();
  const { client } = broker;
  await client.producer().send("t", [{ value: "1" }, { value: "{" }, { value: "3" }]);
  const options = { groupId: "g", topics: ["t"], value: codecs.json };
  const values: unknown[] = [];
  const read = async () => {
    await using consumer = client.consumer(options);
    for await (const { value } of consumer) if (values.push(value) === 2) break;
  };
  await assertRejects(read, KafkaError, "Cannot decode offset 1 in partition 0 of t");
  assertEquals(await client.committed("g"), [{ topic: "t", partition: 0, offset: 1 }]);
  await client.commit("g", [{ topic: "t", partition: 0, offset: 2 }]);
  await read();
  assertEquals(values, [1, 3]);
});

ifAllowed.test("a poll of tiny records is bounded, and the next ones bring the rest in order", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { kafka } = broker;
  const [partitions, each] = [3, IS_SOAK ? 70_000 : MAX_RECORDS / 2];
  await kafka.createTopic("t", { partitions });
  const values = (_: unknown, index: number) => ({ partition: index % partitions, value: "" });
  await kafka.producer().send("t", Array.from({ length: partitions * each }, values));
  await using consumer = kafka.consumer({ groupId: "g", topics: ["t"] });
  const next = [0, 0, 0];
  while (next.some((offset) => offset < each)) {
    const records = await consumer.poll();
    assert(records.length < partitions * each);
    assert(records.every(({ partition, offset }) => offset === next[partition]!++));
  }
});

Deno.test("a consumer's heartbeat finds new partitions, and a rebalance", async () => {
  await using broker = testBroker({ clock: new ManualClock() });
  const { client } = broker;
  await client.createTopic("t");
  await using consumer = client.consumer({ groupId: "g", topics: ["t"], sessionTimeoutMs: 30 });
  const generation = () => (consumer.progress() as { generation?: number }).generation;
  const pollUntil = (isDone: () => boolean) =>
    until(() => consumer.poll({ waitMs: 10 }).then(isDone));
  await pollUntil(() => generation() === 1);
  await broker.service.rebalance("g");
  await pollUntil(() => generation() === 2);
  await broker.raw().send("CreatePartitions", { topics: [{ name: "t", partitions: 2 }] });
  await client.topics(["t"]);
  await pollUntil(() => consumer.assignment.length === 2);
  assertEquals(generation(), 3);
});

Deno.test("a consumer skips what has been deleted, and a static one stays in its group", async () => {
  await using broker = testBroker({ clock: new ManualClock() });
  const { client } = broker;
  await client.producer().send("t", [{ value: "a" }, { value: "b" }]);
  await client.commit("g", [{ topic: "t", partition: 0, offset: 0 }]);
  const raw = broker.raw();
  await raw.send("DeleteRecords", {
    topics: [{ name: "t", partitions: [{ partition: 0, offset: 1 }] }],
  });
  const memberCount = async (groupId: string) =>
    (await raw.send("DescribeGroups", { groups: [groupId] })).groups[0]!.members.length;
  for (const [groupId, instanceId] of [["g", undefined], ["h", "i"]] as const) {
    const consumer = client.consumer({ groupId, topics: ["t"], instanceId });
    assertEquals((await consumer.poll()).map(({ value }) => text(value)), ["b"]);
    await consumer.close();
    assertEquals(await memberCount(groupId), instanceId ? 1 : 0);
  }
});

Deno.test("a key goes to the partition that Kafka's own producer chooses", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t", { partitions: 13 });
  const keys = ["a", "ab", "abc", "abcd", "abcde", "größe", "a longer key"];
  const sent = await broker.client.producer().send("t", keys.map((key) => ({ key, value: "" })));
  // Worked out from murmur2() in Utils.java of Kafka 3.9.
  assertEquals(sent.map(({ partition }) => partition), [5, 10, 12, 11, 12, 1, 9]);
});
