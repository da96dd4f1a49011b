import { assert, assertEquals, assertThrows } from "@std/assert";
import * as zlib from "node:zlib";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { runtimeHas } from "../../../_internal/runtime_has.ts";
import { seeded } from "../_test_helpers.ts";
import { zstdDecompress, zstdStore } from "../../common/zstd.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { standalone } from "../log/mod.ts";
import { encodeBatch } from "../log/record_batch.ts";
import { withNodeId } from "./_node_id.ts";
import { bytes, readAll, testBroker, text } from "./_test_broker.ts";
import { APIS, BROKER_RESOURCE, LATEST, TOPIC_RESOURCE } from "./protocol/apis.ts";
import { ERRORS } from "./protocol/kafka_error.ts";

const DAY_MS = 86_400_000;
const nameOf = (code: number) => Object.entries(ERRORS).find(([, one]) => one === code)?.[0];
const hex = (data: Uint8Array | null) => [...data!].map((byte) => byte.toString(16)).join(" ");

recordedCases("Values are read as Kafka reads them", {
  folder: new URL("./testdata/", import.meta.url),
  files: /^configs$/,
  async startOurs(): Promise<Session> {
    const broker = testBroker();
    await broker.client.createTopic("t");
    const { send } = broker.raw();

    async function run(input: string): Promise<string> {
      const { kind, name, value } = /^(?<kind>\w+) (?<name>\S+)=(?<value>.*)$/.exec(input)!.groups!;
      const resource = kind === "topic"
        ? { type: TOPIC_RESOURCE, name: "t" }
        : { type: BROKER_RESOURCE };
      const altered = await send("AlterConfigs", {
        resources: [{ ...resource, configs: [{ name, value }] }],
      });
      const { resources } = await send("DescribeConfigs", {
        resources: [{ ...resource, keys: [name!] }],
      });
      return nameOf(altered.resources[0]!.error) ?? String(resources[0]!.configs[0]!.value);
    }
    return { run, [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose]() };
  },
});

Deno.test("the brokers' configs are the defaults of topics, and a client's come first", async () => {
  await using broker = testBroker({
    configs: { "log.retention.hours": "2", "message.max.bytes": "99" },
  });
  await broker.client.createTopic("t");
  const retention = async () => (await broker.client.configs("t"))["retention.ms"];
  assertEquals(await retention(), "7200000");
  const configs = [{ name: "log.retention.ms", value: "5" }];
  await broker.raw().send("AlterConfigs", { resources: [{ type: BROKER_RESOURCE, configs }] });
  assertEquals(await retention(), "5");
  const sent = broker.client.producer().send("t", { value: "x".repeat(99) });
  assertEquals(await sent.catch(({ code }) => code), "message_too_large");
});

Deno.test("`__consumer_offsets` shows commits in Kafka's form, and takes no writes", async () => {
  await using broker = testBroker({ clock: new ManualClock(1) });
  const { client } = broker;
  await client.producer().send("t", { value: "1" });
  await client.commit("g", [{ topic: "t", partition: 0, offset: 1 }]);
  const [record, ...others] = await readAll(client, "__consumer_offsets");
  assertEquals([hex(record!.key), others], ["0 1 0 1 67 0 1 74 0 0 0 0", []]);
  assertEquals(hex(record!.value!.subarray(0, 16)), "0 3 0 0 0 0 0 0 0 1 ff ff ff ff 0 0");
  const sent = client.producer().send("__consumer_offsets", { key: "k", value: "1" });
  assertEquals(await sent.catch(({ code }) => code), "invalid_topic_exception");
  assertEquals((await client.topics()).map(({ name }) => name), ["t"]);
});

Deno.test("a client from before Kafka 0.11 reads records as messages, and writes them", async () => {
  await using broker = testBroker();
  await broker.client.producer().send("t", ["a", "b", "c"].map((value) => ({ value })));
  await broker.client.createTopic("copy");
  const { send } = broker.raw();
  for (const version of [0, 2]) {
    const partitions = [{ partition: 0, offset: 1, maxBytes: 1_000 }];
    const { topics } = await send("Fetch", { topics: [{ name: "t", partitions }] }, version);
    const { records } = topics[0]!.partitions[0]!;
    assertEquals([records[7], records[16], records.length], version ? [1, 1, 70] : [1, 0, 54]);
    await send(
      "Produce",
      { acks: 1, topics: [{ name: "copy", partitions: [{ records }] }] },
      version,
    );
  }
  assertEquals((await readAll(broker.client, "copy")).map(({ value }) => text(value)), [..."bcbc"]);
});

Deno.test("consoles find sizes and transactions, and no ACLs", async () => {
  await using broker = testBroker();
  await broker.client.producer().send("t", { value: "1" });
  const { send } = broker.raw();
  const producer = await send("InitProducerId", { transactionalId: "x", timeoutMs: 60_000 });
  const topics = [{ name: "t", partitions: [0] }];
  await send("AddPartitionsToTxn", { ...producer, transactionalId: "x", topics });
  assertEquals((await send("ListTransactions", { states: ["Ongoing"] })).transactions.length, 1);
  assertEquals((await send("ListTransactions", { states: ["Empty"] })).transactions, []);
  const { transactions } = await send("DescribeTransactions", { ids: ["x", "y"] });
  assertEquals([transactions[0]!.topics, transactions[1]!.error], [topics, 105]);
  const { folders } = await send("DescribeLogDirs", { topics: null });
  assert(folders[0]!.topics[0]!.partitions[0]!.sizeBytes > 60);
  assertEquals(
    (await send("DescribeProducers", { topics })).topics[0]!.partitions[0]!.producers.length,
    1,
  );
  assertEquals((await send("DescribeAcls", {})).resources, []);
  assertEquals((await send("CreateAcls", { acls: [{}] })).results[0]!.error, 54);
});

Deno.test("a jump of the clock expels no connected member, and ages no later record", async () => {
  const [clock, clientClock] = [new ManualClock(DAY_MS), new ManualClock(DAY_MS)];
  await using broker = testBroker({ clock, clientClock });
  const { send } = broker.raw();
  const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 };
  const wish = { groupId: "g", ...timeouts, protocolType: "p", protocols: [{ name: "n" }] };
  const { memberId, generation } = await send("JoinGroup", wish, 3);
  await send("SyncGroup", { groupId: "g", memberId, generation }, 3);
  const beat = async () =>
    nameOf((await send("Heartbeat", { groupId: "g", memberId, generation })).error);
  await clock.advance(60_000);
  assertEquals(await beat(), undefined);
  await broker.client.createTopic("t", { configs: { "retention.ms": 50_000 } });
  await broker.client.producer().send("t", { value: "fresh", timestamp: clientClock.now() });
  await broker.service.maintain();
  assertEquals((await readAll(broker.client, "t")).length, 1);
  await clientClock.advance(10_000);
  await clock.advance(60_000);
  await broker.service.maintain();
  assertEquals([await beat(), await readAll(broker.client, "t")], ["unknown_member_id", []]);
});

ifAllowed.test({
  name:
    "`zstdDecompress()` reads what libzstd writes at all levels, and refuses what is cut off (seeded)",
  ignore: !runtimeHas.zstd,
  fn() {
    const source = Deno.readFileSync(new URL("../amqp/testdata/management.cases", import.meta.url));
    for (const seed of drawSeeds(15, { first: 0 })) {
      const random = seeded(seed);
      const pieces = Array.from({ length: 1 + random(seed % 8 ? 40 : 3_000) }, () => {
        const start = random(source.length);
        const noise = Array.from({ length: random(60) }, () => random(1 + seed % 43 * 6));
        return [...source.subarray(start, start + random(200)), ...noise];
      });
      const plain = Uint8Array.from(pieces.flat());
      const params = { [zlib.constants.ZSTD_c_compressionLevel]: [-5, 1, 3, 9, 19][seed % 5]! };
      const packed = zlib.zstdCompressSync(plain, { params });
      assertEquals(text(zstdDecompress(packed, plain.length)!), text(plain), `seed ${seed}`);
      if (plain.length > 0) assertEquals(zstdDecompress(packed, plain.length - 1), undefined);
      assertThrows(() => zstdDecompress(packed.subarray(0, -1), Infinity));
      assert(zlib.zstdDecompressSync(zstdStore(plain)).equals(plain));
    }
    const run = bytes("a".repeat(300_000));
    assertEquals(text(zstdDecompress(zlib.zstdCompressSync(run), Infinity)!), text(run));
  },
});

Deno.test("DescribeLogDirs names `log.dirs`, or with a version the image's folder", async () => {
  const cases = [
    [{}, "/data"],
    [{ version: "4.1.0" }, "/var/lib/kafka/data"],
    [{ configs: { "log.dirs": "/a, /b", "log.dir": "/c" } }, "/a"],
  ] as const;
  for (const [options, path] of cases) {
    await using broker = testBroker(options);
    const { folders } = await broker.raw().send("DescribeLogDirs", { topics: null });
    assertEquals(folders[0]!.path, path);
  }
});

Deno.test("DescribeConfigs explains configs to a client that asks", async () => {
  await using broker = testBroker();
  await broker.client.createTopic("t");
  const resources = [
    { type: TOPIC_RESOURCE, name: "t", keys: ["segment.bytes", "flush.ms"] },
    { type: BROKER_RESOURCE, keys: ["log.segment.bytes"] },
  ];
  const describe = async (withDocumentation: boolean) => {
    const response = await broker.raw().send("DescribeConfigs", { resources, withDocumentation });
    return response.resources.flatMap(({ configs }) => configs.map((one) => one.documentation));
  };
  assertEquals(await describe(false), [null, null, null]);
  assertEquals(await describe(true), [
    "The size at which a new segment is started.",
    "Stored and described, without effect.",
    "Sets the default of segment.bytes. The size at which a new segment is started.",
  ]);
});

Deno.test("`delayAutoCreate` shows a new topic only from the second response on", async () => {
  await using broker = testBroker({ delayAutoCreate: true });
  const { send } = broker.raw();
  const ask = async () => {
    const { topics } = await send("Metadata", { topics: [{ name: "t" }], autoCreate: true });
    return [nameOf(topics[0]!.error), topics[0]!.partitions.length];
  };
  assertEquals(await ask(), ["unknown_topic_or_partition", 0]);
  assertEquals((await ask())[1], 1);

  await broker.client.producer().send("other", { value: "a" });
  assertEquals((await readAll(broker.client, "other")).map(({ value }) => text(value)), ["a"]);
});

Deno.test("a single broker has the id that its configs give, and describes its address", async () => {
  await using broker = testBroker({ configs: { "node.id": "0" } });
  broker.service.advertised = { hostname: "::1", port: 40_000 };
  const { send } = broker.raw();
  const assignments = [{ partition: 0, brokers: [0] }];
  await send("CreateTopics", {
    topics: [{ name: "t", partitions: -1, replicas: -1, assignments }],
  });
  await broker.client.producer().send("t", { value: "a" });

  const { controller, topics: [topic] } = await send("Metadata", { topics: null });
  const { leader, replicas } = topic!.partitions[0]!;
  assertEquals([controller, leader, replicas], [0, 0, [0]]);
  const reassigned = await send("AlterPartitionReassignments", {
    topics: [{ name: "t", partitions: [{ partition: 0, replicas: [0] }] }],
  });
  assertEquals(reassigned.topics[0]!.partitions[0]!.error, 0);

  const keys = ["advertised.listeners", "broker.id", "node.id"];
  const { resources } = await send("DescribeConfigs", {
    resources: [{ type: BROKER_RESOURCE, name: "0", keys }],
  });
  assertEquals(resources[0]!.configs.map(({ value }) => value), [
    "PLAINTEXT://[::1]:40000",
    "0",
    "0",
  ]);

  const { topics: [quorum], nodes } = await send("DescribeQuorum", {
    topics: [{ name: "__cluster_metadata", partitions: [{ partition: 0 }, { partition: 1 }] }],
  });
  const [log, absent] = quorum!.partitions;
  assertEquals([log!.leader, log!.voters.map(({ id }) => id)], [0, [0]]);
  assertEquals([nameOf(absent!.error), nodes[0]!.listeners[0]!.port], [
    "unknown_topic_or_partition",
    40_000,
  ]);

  const configs = { "node.id": "0", "broker.id": "2" };
  assertThrows(() => withNodeId(standalone(broker.store), configs), TypeError, "differ");
});

Deno.test("Kafka 4 offers the versions by which clients know it, and takes records by topic id", async () => {
  for (
    const [version, expected] of [["3.9.1", [11, 9]], ["4.0.0", [12, 10]], ["4.1.0", [
      13,
      10,
    ]]] as const
  ) {
    await using broker = testBroker({ version });
    const { apis } = await broker.raw().send("ApiVersions", {});
    const maxOf = (wanted: number) => apis.find(({ key }) => key === wanted)!.max;
    assertEquals([maxOf(APIS.Produce.key), maxOf(APIS.ListOffsets.key)], [...expected]);
  }

  await using broker = testBroker({ version: "4.1.0" });
  await broker.client.createTopic("t");
  const { send } = broker.raw();
  const { id } = (await send("Metadata", { topics: [{ name: "t" }] })).topics[0]!;
  const ids = [id, "f".repeat(32)];
  const partitions = [{ partition: 0, records: encodeBatch([{ value: bytes("a") }], { now: 1 }) }];
  const { topics } = await send("Produce", {
    acks: 1,
    topics: ids.map((id) => ({ id, partitions })),
  }, 13);
  assertEquals(topics.map(({ id, partitions }) => [id, nameOf(partitions[0]!.error)]), [
    [ids[0], undefined],
    [ids[1], "unknown_topic_id"],
  ]);

  const latest = [{ name: "t", partitions: [{ partition: 0, timestamp: LATEST }] }];
  assertEquals(
    (await send("ListOffsets", { topics: latest }, 10)).topics[0]!.partitions[0]!.offset,
    1,
  );
});

Deno.test("partitions are described in pages, resources are listed, and a log stays in its folder", async () => {
  await using broker = testBroker();
  for (const name of ["c", "a"]) await broker.client.createTopic(name, { partitions: 3 });
  const { send } = broker.raw();

  const pages: string[][] = [];
  const topics = ["c", "b", "a"].map((name) => ({ name }));
  let cursor: { name: string; partition: number }[] = [];
  do {
    const page = await send("DescribeTopicPartitions", { topics, maxPartitions: 2, cursor });
    pages.push(
      page.topics.map(({ name, error, partitions }) =>
        `${name} ${nameOf(error) ?? partitions.map(({ partition }) => partition)}`
      ),
    );
    cursor = page.cursor;
  } while (cursor.length > 0);
  assertEquals(pages, [["a 0,1"], ["a 2", "b unknown_topic_or_partition", "c 0"], ["c 1,2"]]);

  const listed = async (...types: number[]) =>
    (await send("ListConfigResources", { types })).resources.map(({ name }) => name).sort();
  assertEquals([await listed(), await listed(BROKER_RESOURCE)], [["1", "a", "c"], ["1"]]);

  const folders = ["/data", "/other"].map((path) => ({
    path,
    topics: [{ name: "a", partitions: [0, 3] }],
  }));
  const moved = await send("AlterReplicaLogDirs", { folders });
  assertEquals(moved.topics.map(({ partitions }) => partitions.map(({ error }) => nameOf(error))), [
    [undefined, "replica_not_available"],
    ["log_dir_not_found", "log_dir_not_found"],
  ]);
});
