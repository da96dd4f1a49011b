import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { streamPair } from "../../../_internal/net/byte_stream.ts";
import { TestCluster } from "../_test_cluster.ts";
import type { Broker } from "../mod.ts";
import { requester, testBroker } from "./_test_broker.ts";
import { appendEntries, METADATA_LOG } from "./_entries.ts";
import { BROKER_RESOURCE } from "./protocol/apis.ts";

type Send = ReturnType<typeof requester>;

function connect(broker: Broker): Send {
  const [stream, served] = streamPair();
  void broker.serve("kafka", served);
  return requester(stream);
}

async function create(
  send: Send,
  name: string,
  replicas: number,
  lists: number[][] = [],
): Promise<number> {
  const assignments = lists.map((brokers, partition) => ({ partition, brokers }));
  const topics = [{ name, partitions: lists.length > 0 ? -1 : 3, replicas, assignments }];
  return (await send("CreateTopics", { topics })).topics[0]!.replicas;
}

async function replicaLists(send: Send, name: string): Promise<number[][]> {
  const { topics } = await send("Metadata", { topics: [{ name }], autoCreate: true });
  return topics[0]!.partitions.map(({ replicas }) => replicas);
}

const lengthsOf = (lists: number[][]) => lists.map(({ length }) => length);

Deno.test("a broker that stands for several reports the replicas that were asked for", async () => {
  const configs = { "default.replication.factor": "2" };
  await using broker = testBroker({ maxReplicationFactor: 3, configs });
  const { send } = broker.raw();
  const id = (await send("Metadata", {})).brokers[0]!.id;

  for (const [asked, count] of [[1, 1], [3, 3], [-1, 2]] as const) {
    assertEquals(await create(send, `t${asked}`, asked), count);
    assertEquals((await replicaLists(send, `t${asked}`))[0], Array(count).fill(id));
  }
  assertEquals(await replicaLists(send, "automatic"), [[id, id]]);

  // The first release stored no replication factor.
  const old = { name: "old", id: "a".repeat(32), partitions: 1, configs: {} };
  appendEntries(broker.store.log(METADATA_LOG), [[["topic", "old"], old]]);
  await broker.store.log(METADATA_LOG).flush();
  assertEquals(await replicaLists(send, "old"), [[id]]);
});

Deno.test("a broker describes its defaults for new topics in the order of their names", async () => {
  await using broker = testBroker({ defaultPartitions: 2 });
  const { send } = broker.raw();

  const keys = ["default.replication.factor", "num.partitions"];
  const { resources } = await send("DescribeConfigs", {
    resources: [{ type: BROKER_RESOURCE, name: "", keys }],
  });
  assertEquals(
    resources[0]!.configs.map(({ name, value }) => `${name}=${value}`),
    ["default.replication.factor=1", "num.partitions=2"],
  );
});

ifAllowed.test("a cluster reports all of its brokers as replicas by default", async () => {
  await using cluster = await TestCluster.start();
  const send = connect(cluster.brokers[0]!);
  assertEquals(await create(send, "t", 1), 3);
  assertEquals((await replicaLists(send, "t"))[0], [1, 2, 3]);
});

ifAllowed.test("`reportedReplicas` makes a cluster report the replicas that were asked for", async () => {
  await using cluster = await TestCluster.start({
    reportedReplicas: "requested",
    kafkaConfigs: { "default.replication.factor": 1 },
  });
  const sends = cluster.brokers.map(connect);
  const send = sends[0]!;
  assertEquals([await create(send, "one", -1), await create(send, "two", 2)], [1, 2]);
  assertEquals(await replicaLists(send, "one"), [[1], [1], [1]]);
  await send("CreatePartitions", { topics: [{ name: "two", partitions: 4, assignments: null }] });
  assertEquals(lengthsOf(await replicaLists(send, "two")), [2, 2, 2, 2]);

  assertEquals(await create(send, "listed", -1, [[1, 3], [2, 1]]), 2);
  assertEquals(await replicaLists(send, "listed"), [[1, 3], [2, 1]]);
  const held = await Promise.all(sends.map(async (ask) => {
    const topics = [{ name: "listed", partitions: [0, 1] }];
    const { folders } = await ask("DescribeLogDirs", { topics });
    return folders[0]!.topics[0]!.partitions.map(({ partition }) => partition);
  }));
  assertEquals(held, [[0, 1], [1], [0]]);

  await cluster.elect(2);
  assertEquals(await replicaLists(send, "listed"), [[1, 2], [2, 1]]);
});
