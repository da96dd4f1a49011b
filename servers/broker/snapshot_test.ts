import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { connect, text } from "./_test_helpers.ts";
import { readAll } from "./kafka/_test_broker.ts";
import { Broker } from "./mod.ts";

const namesOf = async (broker: Broker, path: string) =>
  (await broker.manage<{ name: string }[]>("GET", path)).map(({ name }) => name)
    .filter((name) => !/^(amq\.(?!gen)|$)/.test(name)).sort();
const bodiesOf = async ({ amqp }: Broker, queue: string) =>
  (await amqp.peek(queue)).map((message) => message.text());
const recordsOf = async ({ kafka }: Broker, topic: string) =>
  (await readAll(kafka, topic)).map(({ offset, value }) => `${offset}:${text(value!)}`);
const offsetsOf = async ({ kafka }: Broker, groupId: string) =>
  (await kafka.committed(groupId)).map(({ topic, offset }) => `${topic}:${offset}`);
const policy = (pattern: string, length: number) => ({
  pattern,
  definition: { "max-length": length },
});

ifAllowed.test("A snapshot brings back declarations, settings and messages, and removes later ones", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { amqp } = broker;
  await amqp.declareExchange("e", "direct", { autoDelete: true });
  for (const queue of ["q", "changed", "deleted"]) await amqp.declareQueue(queue);
  await amqp.bind({ source: "e", queue: "q", routingKey: "old" });
  await broker.manage("PUT", "policies/%2F/p", policy("^q", 9));
  for (const body of "ab") await amqp.publish("q", body);
  await amqp.publish("deleted", "c");
  using holder = await connect(broker);
  await holder.get("q", false);
  const snapshot = await broker.capture();

  await amqp.publish("q", "later");
  await amqp.deleteQueue("deleted");
  await amqp.deleteQueue("changed");
  await amqp.declareQueue("changed", { durable: false });
  await amqp.declareQueue("new");
  await amqp.declareExchange("f", "fanout");
  await amqp.bind({ source: "e", queue: "q", routingKey: "new" });
  await amqp.unbind({ source: "e", queue: "q", routingKey: "old" });
  await broker.manage("PUT", "policies/%2F/p", policy("^q", 1_000));
  await broker.manage("PUT", "policies/%2F/later", policy("^x", 1));
  await using other = await Broker.start({ port: 0 });
  for (const target of [broker, other]) {
    await target.restore(snapshot);
    assertEquals(await namesOf(target, "queues"), ["changed", "deleted", "q"]);
    assertEquals(await namesOf(target, "exchanges"), ["e"]);
    const policies = await target.manage<{ definition: object }[]>("GET", "policies");
    assertEquals(policies.map(({ definition }) => definition), [{ "max-length": 9 }]);
    await target.amqp.declareQueue("changed", { durable: true });
    assertEquals([await bodiesOf(target, "q"), await bodiesOf(target, "deleted")], [["a", "b"], [
      "c",
    ]]);
    assertEquals(await target.amqp.publish({ exchange: "e", routingKey: "old" }, ""), 1);
    assertEquals(await target.amqp.publish({ exchange: "e", routingKey: "new" }, ""), 0);
  }
  holder.send(1, "basic.ack", { deliveryTag: 1 });
  assertEquals(await holder.count("q"), 3, "a tag from before is passed over");
  holder.send(1, "basic.ack", { deliveryTag: 2 });
  await assertRejects(() => holder.count("q"), Error, "unknown delivery tag");
});

ifAllowed.test("A snapshot leaves what connected clients use, and all that leads to it", async () => {
  await using broker = await Broker.start({ port: 0 });
  const snapshot = await broker.capture();
  for (const vhost of ["v", "unused"]) await broker.manage("PUT", `vhosts/${vhost}`);
  for (const user of ["ada", "bob"]) {
    await broker.manage("PUT", `users/${user}`, { password: "secret", tags: "" });
    await broker.manage("PUT", `permissions/v/${user}`, {
      configure: ".*",
      read: ".*",
      write: ".*",
    });
  }
  await broker.manage("PUT", "policies/v/used", policy("^q", 9));
  await broker.manage("PUT", "policies/v/unused", policy("^idle", 9));
  const host = broker.vhost("v");
  for (const exchange of ["outer", "inner", "idle"]) await host.declareExchange(exchange, "fanout");
  for (const queue of ["q", "idle"]) await host.declareQueue(queue);
  await host.bind({ source: "outer", exchange: "inner" });
  for (const queue of ["q", "idle"]) await host.bind({ source: "inner", queue });
  await host.publish("q", "before");
  using client = await connect(broker, "amqp://ada:secret@localhost/v");
  await client.call(1, "basic.qos", { prefetchCount: 1 });
  await client.call(1, "basic.consume", { queue: "q" });
  assertEquals(text((await client.expect("basic.deliver")).body), "before");

  await broker.restore(snapshot);
  assertEquals(await namesOf(broker, "vhosts"), ["/", "v"]);
  assertEquals(await namesOf(broker, "users"), ["ada", "guest"]);
  assertEquals(await namesOf(broker, "policies"), ["used"]);
  assertEquals(await namesOf(broker, "exchanges"), ["inner", "outer"]);
  assertEquals(await namesOf(broker, "queues"), ["q"]);
  await host.publish({ exchange: "outer" }, "after");
  assertEquals(text((await client.expect("basic.deliver")).body), "after");
  assertEquals(await client.count("q"), 0);
});

ifAllowed.test("A snapshot has no queue that belongs to one client", async () => {
  await using broker = await Broker.start({ port: 0 });
  using client = await connect(broker);
  await client.call(1, "queue.declare", { queue: "own", exclusive: true });
  await client.call(1, "queue.bind", { queue: "own", exchange: "amq.fanout" });
  await client.call(1, "queue.declare", { queue: "" });
  await client.declare("shared");
  const snapshot = await broker.capture();
  await using other = await Broker.start({ port: 0 });
  await other.restore(snapshot);
  assertEquals(await namesOf(other, "queues"), ["shared"]);
  await broker.restore(snapshot);
  assertEquals(await broker.amqp.publish({ exchange: "amq.fanout" }, "a"), 1);
  assertEquals(await client.drain("own"), ["a"]);
});

ifAllowed.test("A snapshot brings back topics and offsets, and aborts what was open", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { kafka } = broker;
  await kafka.producer().send("t", [{ value: "a" }, { value: "b" }]);
  await kafka.commit("g", [{ topic: "t", partition: 0, offset: 1 }]);
  const atomic = kafka.producer({ transactionalId: "x" });
  const snapshot = await atomic.transaction(async () => {
    await atomic.send("t", { value: "open" });
    return await broker.capture();
  });
  await kafka.commit("g", [{ topic: "t", partition: 0, offset: 2 }]);
  await kafka.commit("later", [{ topic: "t", partition: 0, offset: 2 }]);
  await kafka.createTopic("later");
  await using other = await Broker.start({ port: 0 });
  for (const target of [broker, other]) {
    await target.restore(snapshot);
    assertEquals((await target.kafka.topics()).map(({ name }) => name), ["t"]);
    await target.kafka.producer().send("t", { value: "c" });
    assertEquals(await recordsOf(target, "t"), ["0:a", "1:b", "4:c"]);
    assertEquals([await offsetsOf(target, "g"), await offsetsOf(target, "later")], [["t:1"], []]);
  }
});

ifAllowed.test("After a snapshot is restored, a consumer and a producer go on where they are", async () => {
  await using broker = await Broker.start({ port: 0 });
  const { kafka } = broker;
  const producer = kafka.producer();
  await producer.send("t", [{ value: "a" }, { value: "b" }]);
  await kafka.commit("idle", [{ topic: "t", partition: 0, offset: 1 }]);
  const snapshot = await broker.capture();
  await producer.send("t", { value: "c" });
  await producer.send("written", { value: "x" });
  await using consumer = kafka.consumer({ groupId: "g", topics: ["t"] });
  assertEquals((await consumer.poll()).length, 3);
  await consumer.commit();

  const atomic = kafka.producer({ transactionalId: "x" });
  const open = atomic.transaction(async () => {
    await atomic.send("written", { value: "open" });
    await broker.restore(snapshot);
  });
  await assertRejects(() => open, Error, "invalid txn state");
  await producer.send("t", { value: "d" });
  assertEquals(await recordsOf(broker, "t"), ["3:a", "4:b", "5:d"]);
  assertEquals(await recordsOf(broker, "written"), []);
  assertEquals([await offsetsOf(broker, "g"), await offsetsOf(broker, "idle")], [["t:3"], ["t:4"]]);
  const seen = [];
  while (seen.length < 3) seen.push(...(await consumer.poll()).map(({ value }) => text(value!)));
  assertEquals(seen, ["a", "b", "d"]);
});
