import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { TestCluster } from "./_test_cluster.ts";
import { bytes, connect, type TestClient, text } from "./_test_helpers.ts";
import { KafkaClient, KafkaError } from "./client/mod.ts";
import { readAll } from "./kafka/_test_broker.ts";
import { AmqpError, type Broker } from "./mod.ts";

type Three = [Broker, Broker, Broker];

function clusterTest(name: string, run: (brokers: Three, cluster: TestCluster) => Promise<void>) {
  ifAllowed.test(`In a cluster, ${name}`, async () => {
    await using cluster = await TestCluster.start();
    await run(cluster.brokers as Three, cluster);
  });
}

async function nextDelivery(client: TestClient): Promise<string> {
  const { body, redelivered } = await client.expect("basic.deliver");
  return text(body) + (redelivered ? " again" : "");
}

/** Waits until the only queue has these numbers of ready and unacknowledged messages, and of consumers. */
const counted = (broker: Broker, ...wanted: number[]) =>
  until(`the counts ${wanted}`, async () => {
    const { ready, unacknowledged, consumers } = (await broker.amqp.queues())[0]!;
    return `${[ready, unacknowledged, consumers]}` === `${wanted}`;
  });

/** Returns a hook that loses the next call to a service. */
function loseNext(wanted: string): (service: string) => void {
  let isDone = false;
  return (service) => {
    if (isDone || service !== wanted) return;
    isDone = true;
    throw new Error("lost");
  };
}

for (const durable of [true, false]) {
  const kind = durable ? "durable" : "transient";

  clusterTest(`every broker serves a ${kind} queue`, async ([one, two, three]) => {
    await one.amqp.declareQueue("q", {
      durable,
      arguments: { "x-max-length": 3, "x-overflow": "reject-publish" },
    });
    const sent = await Promise.allSettled([..."abcd"].map((body) => two.amqp.publish("q", body)));
    assertEquals(sent.map(({ status }) => status === "fulfilled"), [true, true, true, false]);
    assertEquals((await three.amqp.peek("q", 2)).map((message) => message.text()), ["a", "b"]);
    using client = await connect(three);
    const got = (await client.get("q", false))!;
    assertEquals([text(got.body), got.redelivered, got.messageCount], ["a", false, 2]);
    await counted(two, 2, 1, 0);
    assertEquals(await two.amqp.purge("q"), 2);
    assertEquals(await client.get("q"), undefined);
    client.send(1, "basic.nack", { deliveryTag: 1, requeue: true });
    const again = (await client.get("q"))!;
    assertEquals([text(again.body), again.redelivered, again.messageCount], ["a", true, 0]);
    await counted(one, 0, 0, 0);
  });

  clusterTest(
    `a consumer of a ${kind} queue gets no more than its prefetch`,
    async ([one, two]) => {
      await one.amqp.declareQueue("q", { durable });
      for (const body of "abcde") await one.amqp.publish("q", body);
      using client = await connect(two);
      await client.call(1, "basic.qos", { prefetchCount: 2 });
      await client.call(1, "basic.consume", { queue: "q", consumerTag: "c", exclusive: true });
      assertEquals([await nextDelivery(client), await nextDelivery(client)], ["a", "b"]);
      await counted(one, 3, 2, 1);
      using rival = await connect(one);
      const refused = rival.call(1, "basic.consume", { queue: "q" });
      assertEquals((await assertRejects(() => refused, AmqpError)).code, "access_refused");
      client.send(1, "basic.ack", { deliveryTag: 1 });
      client.send(1, "basic.reject", { deliveryTag: 2, requeue: true });
      const next = [await nextDelivery(client), await nextDelivery(client)];
      assertEquals(next.sort(), ["b again", "c"]);
      await client.call(1, "channel.close");
      await counted(one, 4, 0, 0);
      await client.call(1, "channel.open");
      await client.call(1, "basic.consume", { queue: "q", noAck: true });
      const rest = [];
      while (rest.length < 4) rest.push(await nextDelivery(client));
      assertEquals(rest, ["b again", "c again", "d", "e"]);
      await counted(one, 0, 0, 1);
      await one.amqp.deleteQueue("q");
      await client.expect("basic.cancel");
      assertEquals(await two.amqp.queues(), []);
    },
  );
}

clusterTest("messages beyond the size of a call keep their order", async ([one, two, three]) => {
  await one.amqp.declareQueue("q");
  const bodies = [1, 2, 3, 4].map((fill) => new Uint8Array(600_000).fill(fill));
  await Promise.all(bodies.map((body) => two.amqp.publish("q", body)));
  assertEquals((await three.amqp.peek("q")).length, 2);
  const seen = [];
  for await (const message of three.amqp.consume("q")) {
    message.ack();
    if (seen.push(message.body[599_999]) === 4) break;
  }
  assertEquals(seen, [1, 2, 3, 4]);
  await counted(one, 0, 0, 0);
});

clusterTest(
  "a consumer follows a new leader, and its old tags settle nothing",
  async (all, cluster) => {
    const [one, two, three] = all;
    await two.amqp.declareQueue("q");
    using client = await connect(three);
    await client.call(1, "basic.consume", { queue: "q" });
    await one.amqp.publish("q", "a");
    assertEquals(await nextDelivery(client), "a");
    await cluster.elect(undefined);
    const waiting = [one.amqp.publish("q", "b"), three.amqp.declareExchange("e", "fanout")];
    await cluster.elect(2);
    await Promise.all(waiting);
    const bodies = [await nextDelivery(client), await nextDelivery(client)];
    assertEquals(bodies.map((body) => body[0]), ["a", "b"]);
    await client.call(1, "tx.select");
    client.send(1, "basic.ack", { deliveryTag: 1 });
    client.send(1, "basic.ack", { deliveryTag: 3 });
    await client.call(1, "tx.commit");
    await counted(one, 0, 1, 1);
    await client.call(1, "channel.close");
    await counted(one, 1, 0, 0);
    assertEquals((await one.amqp.peek("q")).map((message) => message.text()), ["a"]);
  },
);

clusterTest(
  "a lost request is sent again, and a lost response makes a duplicate",
  async (all, cluster) => {
    const [one, two] = all;
    cluster.afterCall = loseNext("amqp-change");
    await two.amqp.declareQueue("q");
    cluster.beforeCall = loseNext("amqp-queue");
    await two.amqp.publish("q", "a");
    cluster.afterCall = loseNext("amqp-queue");
    await two.amqp.publish("q", "b");
    assertEquals((await one.amqp.peek("q")).map((message) => message.text()), ["a", "b", "b"]);
  },
);

clusterTest("a new session gives back what the old one held", async ([one, two], cluster) => {
  await one.amqp.declareQueue("q");
  await one.amqp.publish("q", "a");
  cluster.afterCall = loseNext("amqp-queue");
  using client = await connect(two);
  const got = (await client.get("q", false))!;
  assertEquals([text(got.body), got.redelivered], ["a", true]);
});

clusterTest("the leader's refusal of a declaration reaches the client", async ([one, two]) => {
  await one.amqp.declareExchange("e", "fanout");
  await assertRejects(() => two.amqp.declareExchange("e", "topic"), AmqpError, "inequivalent");
  await assertRejects(() => two.amqp.bind({ source: "e", queue: "absent" }), AmqpError, "absent");
  await two.manage("PUT", "vhosts/v");
  assertEquals((await one.manage<{ name: string }>("GET", "vhosts/v")).name, "v");
});

clusterTest(
  "transient queues end with the run of their broker",
  async ([one, two, three], cluster) => {
    await two.amqp.declareQueue("again", { durable: false });
    await two.amqp.declareQueue("gone", { durable: false });
    await two.amqp.declareQueue("lasting");
    await three.amqp.declareQueue("other", { durable: false });
    await one.amqp.publish("again", "old");
    await cluster.stopBroker(2);
    await cluster.startBroker(2);
    await three.amqp.declareQueue("again", { durable: false });
    await one.amqp.publish("again", "new");
    assertEquals((await one.amqp.peek("again")).map((message) => message.text()), ["new"]);
    await until(
      "the sweep",
      () => one.amqp.bind({ source: "amq.direct", queue: "gone" }).then(() => false, () => true),
    );
    const names = (await one.amqp.queues()).map(({ name }) => name);
    assertEquals(names.sort(), ["again", "lasting", "other"]);
  },
);

clusterTest("the management API tells which brokers are up", async ([one]) => {
  const nodes = await one.manage<{ name: string; running: boolean }[]>("GET", "nodes");
  assertEquals(nodes.map(({ running }) => running), [true, true, true]);
  assertEquals(
    (await one.manage<{ name: string }>("GET", `nodes/${nodes[1]!.name}`)).name,
    nodes[1]!.name,
  );
  assertEquals(await one.manage("GET", "health/checks/node-is-quorum-critical"), { status: "ok" });
});

clusterTest(
  "records, offsets and an open transaction pass to a new leader",
  async (all, cluster) => {
    const [one, two, three] = all;
    assert(await two.kafka.createTopic("t"));
    assert(!await three.kafka.createTopic("t"));
    const refused = await assertRejects(
      () => two.kafka.deleteTopic("__consumer_offsets"),
      KafkaError,
    );
    assertEquals(refused.code, "invalid_topic_exception");
    await using client = await KafkaClient.connect(three.kafkaUrl);
    await client.producer().send("t", { value: "a" });
    await two.kafka.commit("g", [{ topic: "t", partition: 0, offset: 1 }]);
    const atomic = client.producer({ transactionalId: "x" });
    await atomic.transaction(async () => {
      await atomic.send("t", { value: "b" });
      await cluster.elect(2);
      await atomic.send("t", { value: bytes("c") });
    });
    assertEquals((await readAll(one.kafka, "t")).map(({ value }) => text(value!)), ["a", "b", "c"]);
    assertEquals((await three.kafka.committed("g")).map(({ offset }) => offset), [1]);
    await three.rebalance("g");
    assertEquals(
      (await assertRejects(() => three.rebalance("h"), KafkaError)).code,
      "group_id_not_found",
    );
    cluster.beforeCall = loseNext("kafka.rebalance");
    assertEquals(
      (await assertRejects(() => three.rebalance("g"), KafkaError)).code,
      "coordinator_not_available",
    );
    await cluster.elect(undefined);
    const created = one.kafka.createTopic("u");
    await cluster.elect(3);
    assert(await created);
  },
);
