import { assertEquals, assertThrows } from "@std/assert";
import { LogStore, standalone } from "./log/mod.ts";
import { type BrokerOptions, checkBrokerOptions } from "./options.ts";

Deno.test("A broker's options that contradict each other are refused", async () => {
  await using store = LogStore.open();
  const single = standalone(store);
  const member = { ...single, members: [1, 2, 3] };
  const open = { hostname: "0.0.0.0", password: "a" };
  const refused: [BrokerOptions, string][] = [
    [{ password: "a", allowAnonymous: true }, '"users" or "allowAnonymous", not both'],
    [{ replication: single, dataDir: "data" }, '"dataDir" or "replication", not both'],
    [{ replication: member, ...open }, 'needs an "advertised" hostname'],
    [{ sync: "never" }, '"sync" needs "dataDir"'],
    [{ path: "data" } as never, 'unknown option "path"'],
    [{ replication: member, topics: {} }, 'takes no "topics"'],
    [{ replication: member, definitions: {} }, 'takes no "topics"'],
    [{ users: {} }, "one or more names"],
    [{ users: { ada: "" } }, "one or more names"],
    [
      { topics: { a: { partitions: 2 }, b: {} }, limits: { maxPartitions: 2 } },
      "b: there can be at most 2",
    ],
    [{ kafkaConfigs: { "num.partitions": 0 } }, '"0" of num.partitions'],
    [{ kafkaConfigs: { "ssl.keystore.type": "PEM" } }, "is not supported"],
    [{ kafkaConfigs: { "transactional.id.expiration.ms": 1_000 } }, "ms=1000 is not supported"],
    [{ kafkaConfigs: { "my.secret": "a" } }, "is not supported"],
    [{ kafkaConfigs: { long: "x".repeat(70_000) } }, "at most 65536 bytes"],
  ];
  for (const [options, reason] of refused) {
    assertThrows(() => checkBrokerOptions(options), TypeError, reason);
  }
  const accepted: BrokerOptions[] = [
    { replication: member },
    { replication: single, ...open },
    { replication: member, ...open, advertised: { hostname: "a" } },
    { replication: single, topics: { a: { partitions: 2 } }, limits: { maxPartitions: 2 } },
    { sync: "never", dataDir: "data" },
    open,
  ];
  for (const options of accepted) checkBrokerOptions(options);
});

Deno.test("Kafka's configs fill in the options and limits that are not given", () => {
  const { defaultPartitions, autoCreateTopics, limits } = checkBrokerOptions({
    defaultPartitions: 2,
    limits: { maxGroupMembers: 3 },
    kafkaConfigs: {
      "num.partitions": 5,
      "auto.create.topics.enable": false,
      "group.max.size": 7,
      "offsets.retention.minutes": 2,
    },
  });
  assertEquals(
    [defaultPartitions, autoCreateTopics, limits.maxGroupMembers, limits.groupRetentionMs],
    [2, false, 3, 120_000],
  );
});
