import { assert, assertEquals, assertGreater, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { until } from "../../../_internal/testing/until.ts";
import { connect, headersOf, seeded, startOn, text } from "../_test_helpers.ts";
import { AmqpError, Broker } from "../mod.ts";
import { AmqpClient } from "./client.ts";

ifAllowed.test("A restart keeps durable things, with priorities, delays and delivery counts", async () => {
  const [disk, clock] = [new MemoryFileSystem(), new ManualClock()];
  {
    await using running = await startOn(disk, { clock });
    const { amqp } = running.broker;
    using client = await connect(running.broker);
    await amqp.declareQueue("q", { arguments: { "x-max-priority": 2, "x-delivery-limit": 5 } });
    await client.declare("transient", {}, false);
    await client.call(1, "queue.declare", { queue: "auto", durable: true, autoDelete: true });
    await client.call(1, "basic.consume", { queue: "auto" });
    for (const queue of ["q", "transient"]) await amqp.bind({ source: "amq.fanout", queue });
    await amqp.publish("q", "late", { delayMs: 60_000 });
    for (const priority of [0, 1, 2]) await amqp.publish("q", `${priority}`, { priority });
    await client.get("q");
    await client.get("q", false);
  }
  await using running = await startOn(disk, { clock });
  const { amqp } = running.broker;
  using client = await connect(running.broker);
  assertEquals((await amqp.queues()).map(({ name }) => name), ["auto", "q"]);
  assertEquals(await amqp.publish({ exchange: "amq.fanout" }, "new"), 1);
  const first = (await client.get("q"))!;
  assertEquals([text(first.body), first.redelivered], ["1", true]);
  assertEquals(headersOf(first)["x-delivery-count"], 1);
  assertEquals(await client.drain("q"), ["0", "new"]);
  await clock.advance(60_000);
  await until(() => client.count("q"));
  assertEquals(await client.drain("q"), ["late"]);
});

ifAllowed.test("The logs shrink as messages are consumed and queues come and go", async () => {
  const disk = new MemoryFileSystem();
  {
    await using running = await startOn(disk);
    const { broker: { amqp }, store } = running;
    await amqp.declareQueue("q");
    for (let i = 0; i < 30; i++) {
      await amqp.publish("q", new Uint8Array(500_000));
      await amqp.purge("q");
    }
    const binding = { source: "amq.direct", queue: "q" };
    await amqp.declareExchange("hub", "fanout");
    await amqp.bind(binding);
    for (let i = 0; i < 2_100; i++) {
      await amqp[i % 2 ? "unbind" : "bind"]({ source: "hub", queue: "q" });
      await (i % 2 ? amqp.deleteExchange("e") : amqp.declareExchange("e", "direct"));
    }
    await amqp.declareQueue("gone");
    await amqp.publish("gone", "x");
    await amqp.deleteQueue("gone");
    const logs = store.names().filter((name) => name.startsWith("amqp:")).map((n) => store.log(n));
    assertEquals(logs.length, 2);
    for (const log of logs) assert(log.startOffset > 0 && log.sizeBytes < 7e6, log.name);
  }
  await using running = await startOn(disk);
  assertEquals(await running.broker.amqp.publish({ exchange: "amq.direct" }, ""), 1);
  assertEquals(await running.broker.amqp.publish({ exchange: "hub" }, ""), 0);
});

ifAllowed.test("A full store blocks publishers, serves consumers, and then unblocks", async () => {
  const limits = { maxMemoryBytes: 2 ** 19, maxTransientBytes: 1 };
  await using broker = await Broker.start({ port: 0, limits });
  using publisher = await connect(broker);
  using consumer = await connect(broker);
  await publisher.declare("q");
  const bodies = Array.from({ length: 60 }, (_, i) => `${i}`.padEnd(10_000));
  for (const body of bodies) publisher.put("q", body);
  await publisher.expect("connection.blocked");
  await assertRejects(() => broker.amqp.publish("q", "x"), AmqpError, "disk is full");
  await consumer.call(1, "basic.consume", { queue: "q", noAck: true });
  for (const body of bodies) {
    assertEquals(text((await consumer.expect("basic.deliver")).body), body);
  }
  await publisher.expect("connection.unblocked");
});

ifAllowed.test("A blocked publisher's messages are stored though it has left, as in RabbitMQ", async () => {
  const limits = { maxMemoryBytes: 2 ** 19, maxTransientBytes: 1 };
  await using broker = await Broker.start({ port: 0, limits });
  using filler = await connect(broker);
  using admin = await connect(broker);
  for (const queue of ["ballast", "q"]) await admin.declare(queue);
  for (let count = 0; count < 60; count++) filler.put("ballast", "x".repeat(10_000));
  await filler.expect("connection.blocked");
  {
    // Unlike a pair of streams, a socket takes one more write after its peer has left.
    using leaver = await AmqpClient.connect(broker.url);
    for (const size of [1, 2]) leaver.publish(1, { routingKey: "q" }, new Uint8Array(size));
    assertEquals((await leaver.next()).name, "connection.blocked");
  }
  assertEquals(await admin.count("q"), 0);

  await admin.call(1, "queue.delete", { queue: "ballast" });
  await until("the messages", async () => await admin.count("q") === 2);
});

/** Each cut must keep what was confirmed before it, in order, and drop what was committed as done. */
async function cutPower(seed: number, cuts: number): Promise<void> {
  const [random, disk] = [seeded(seed), new MemoryFileSystem()];
  /** The disk's changes when each message was confirmed, first touched, and gone for good. */
  const fates: { confirmed: number; taken: number; gone: number; isRejected?: boolean }[] = [];
  {
    await using running = await startOn(disk);
    using client = await connect(running.broker);
    await client.declare("dead");
    await client.declare("q", {
      "x-dead-letter-exchange": "",
      "x-dead-letter-routing-key": "dead",
    });
    await client.call(1, "tx.select");
    for (let step = 0; step < 40; step++) {
      const ids = Array.from({ length: 1 + random(4) }, (_, i) => fates.length + i);
      await Promise.all(ids.map(async (id) => {
        fates[id] = { confirmed: Infinity, taken: Infinity, gone: Infinity };
        await running.broker.amqp.publish("q", `${id}`.padEnd(random(3_000)));
        fates[id].confirmed = disk.changes;
      }));
      for (let got; random(3) > 0 && (got = await client.get("q", false));) {
        const fate = fates[parseInt(text(got.body))]!;
        const { deliveryTag } = got;
        fate.isRejected = random(3) === 0;
        if (!fate.isRejected) fate.taken = disk.changes;
        client.send(1, fate.isRejected ? "basic.reject" : "basic.ack", { deliveryTag });
        await client.call(1, "tx.commit");
        if (!fate.isRejected) fate.gone = disk.changes;
      }
    }
  }
  let deadLetters = 0;
  for (let cut = 0; cut < cuts; cut++) {
    const at = random(disk.changes + 1);
    await using running = await startOn(disk.crash(random, at));
    const { amqp } = running.broker;
    const names = (await amqp.queues()).map(({ name }) => name);
    const [ready, dead] = await Promise.all(
      ["q", "dead"].map(async (name) =>
        names.includes(name) ? (await amqp.peek(name, 999)).map((one) => parseInt(one.text())) : []
      ),
    ) as [number[], number[]];
    const place = `seed ${seed}, change ${at}`;
    assertEquals(ready, [...new Set(ready)].sort((a, b) => a - b), place);
    deadLetters += dead.length;
    for (const [id, { confirmed, taken, gone, isRejected }] of fates.entries()) {
      const isThere = ready.includes(id) || isRejected && dead.includes(id);
      if (confirmed <= at && at <= taken) assert(isThere, `${place}: ${id} is lost`);
      if (gone <= at) assert(!isThere, `${place}: ${id} is back`);
    }
  }
  if (IS_SHORT_FORM) assertGreater(deadLetters, 0);
}

ifAllowed.test("A power cut loses no confirmed message, also on its way to a dead-letter queue (seeded)", async () => {
  for (const seed of drawSeeds(2, { first: 0 })) await cutPower(seed, IS_SOAK ? 100 : 25);
});
