import "../../../_internal/testing/whole_file_if_allowed.ts";
import { Buffer } from "node:buffer";
import { assertEquals, assertRejects } from "@std/assert";
import amqp from "npm:amqplib@2.0.1";
import { Kafka, logLevel, Partitioners } from "npm:kafkajs@2.2.4";
import { until } from "../../../_internal/testing/until.ts";
import { deadline } from "../../../_internal/time.ts";
import { KafkaClient } from "../../../servers/broker/client/mod.ts";
import { startBroker, type TestService } from "../../testing/mod.ts";

async function connect(url: string) {
  const connection = await amqp.connect(url);
  const channel = await connection.createConfirmChannel();
  channel.on("error", () => {});
  const send = (exchange: string, key: string, text: string, options = {}) => {
    channel.publish(exchange, key, Buffer.from(text), options);
    return channel.waitForConfirms();
  };
  const count = async (queue: string) => (await channel.checkQueue(queue)).messageCount;
  return { channel, send, count, [Symbol.asyncDispose]: () => connection.close() };
}

function kafkaOf({ env }: TestService): Kafka {
  return new Kafka({ brokers: [env.KAFKA_BROKERS!], logLevel: logLevel.NOTHING });
}

Deno.test("an amqplib application survives the broker's `reset()`", async () => {
  await using server = await startBroker();
  await using app = await connect(server.url);
  const { channel } = app;
  await channel.assertExchange("events", "topic", { durable: false, autoDelete: true });
  await channel.assertQueue("jobs");
  await channel.bindQueue("jobs", "events", "job.*");
  const { queue: own } = await channel.assertQueue("", { exclusive: true });
  await channel.bindQueue(own, "events", "#");
  await channel.prefetch(1);
  const got: amqp.Message[] = [];
  await channel.consume("jobs", (message) => void got.push(message!));
  for (const round of [0, 1, 2]) {
    await server.reset();
    assertEquals([await app.count("jobs"), await app.count(own)], [0, 0]);
    // The message of the last round has used up the prefetch, and is acknowledged late.
    await app.send("events", "job.a", `first ${round}`);
    await app.send("events", "job.a", "left over");
    await until(() => got.length === round + 1);
    if (round > 0) channel.ack(got[round - 1]!);
    assertEquals([await app.count("jobs"), await app.count(own)], [1, 2]);
  }
  assertEquals(got.map(({ content }) => String(content)), ["first 0", "first 1", "first 2"]);
});

Deno.test("the broker's `reset()` restores what `prepare` made, and drops what closed clients made", async () => {
  await using server = await startBroker({
    async prepare(url) {
      await using seed = await connect(url);
      await seed.channel.assertQueue("seeded", { durable: false });
      await seed.channel.assertQueue("changed");
      await seed.send("", "seeded", "one");
      await seed.send("", "changed", "two");
      const delayed = { arguments: { "x-delayed-type": "fanout" } };
      await seed.channel.assertExchange("later", "x-delayed-message", delayed);
      await seed.channel.bindQueue("seeded", "later", "");
      await seed.send("later", "", "three", { headers: { "x-delay": 60_000 } });
    },
  });
  {
    await using test = await connect(server.url);
    await test.channel.get("seeded", { noAck: true });
    await test.channel.deleteQueue("changed");
    await test.channel.assertQueue("changed", { maxLength: 0 });
    await test.channel.assertQueue("extra");
    await test.send("later", "", "stale", { headers: { "x-delay": 60_000 } });
  }
  await server.reset();
  await server.restart();
  await server.reset();
  await using test = await connect(server.url);
  assertEquals([await test.count("seeded"), await test.count("changed")], [1, 1]);
  await server.advanceTime(60_000);
  await until(async () => await test.count("seeded") > 1);
  assertEquals(await test.count("seeded"), 2);
  await assertRejects(() => test.count("extra"), Error, "NOT_FOUND");
});

Deno.test("the broker's `reset()` unblocks a publisher, and drops its message", async () => {
  await using server = await startBroker();
  await using app = await connect(server.url);
  await app.channel.assertQueue("jobs");
  await server.refuseWrites();
  const blocked = app.send("", "jobs", "blocked");
  await server.advanceTime(0);
  await server.reset();
  await blocked;
  await app.send("", "jobs", "free");
  assertEquals(await app.count("jobs"), 1);
});

Deno.test("a kafkajs application survives the broker's `reset()`", async () => {
  await using server = await startBroker({ topics: { orders: 2 }, autoCreateTopics: false });
  await using parts = new AsyncDisposableStack();
  const kafka = kafkaOf(server);
  const admin = parts.adopt(kafka.admin(), (one) => one.disconnect());
  const options = { idempotent: true, createPartitioner: Partitioners.DefaultPartitioner };
  const producer = parts.adopt(kafka.producer(options), (one) => one.disconnect());
  const consumer = kafka.consumer({ groupId: "app", maxWaitTimeInMs: 50 });
  parts.defer(() => consumer.disconnect());
  await Promise.all([admin.connect(), producer.connect(), consumer.connect()]);
  await admin.createTopics({ topics: [{ topic: "audit" }, { topic: "unused" }] });
  const send = (topic: string, value: string) =>
    producer.send({ topic, messages: [{ value, partition: 0 }] });
  const got: string[] = [];
  let joins = 0;
  consumer.on(consumer.events.GROUP_JOIN, () => void joins++);
  const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.subscribe({ topic: "orders" });
  await consumer.run({
    eachMessage: ({ message }) => Promise.resolve(void got.push(String(message.value))),
  });
  await fetched;
  await send("audit", "before");
  for (const round of [0, 1, 2]) {
    await server.reset();
    await send("orders", `order ${round}`);
    consumer.resume([{ topic: "orders" }]);
    await until(() => got.length === round + 1);
    assertEquals((await send("audit", "entry"))[0]!.baseOffset, "0");
    // The consumer is behind at the next reset.
    consumer.pause([{ topic: "orders" }]);
    await new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
    await send("orders", "left over");
  }
  assertEquals([got, joins], [["order 0", "order 1", "order 2"], 1]);
  assertEquals((await admin.listTopics()).sort(), ["audit", "orders"]);
});

Deno.test("a kafkajs consumer that is reconnecting survives the broker's `reset()`", async () => {
  await using server = await startBroker({ topics: { t: 1 } });
  await using parts = new AsyncDisposableStack();
  const client = parts.use(await KafkaClient.connect(server.env.KAFKA_URL!));
  const consumer = kafkaOf(server).consumer({ groupId: "app", maxWaitTimeInMs: 50 });
  parts.defer(() => consumer.disconnect());
  const got: string[] = [];
  const fetched = new Promise((resolve) => consumer.on(consumer.events.FETCH, resolve));
  await consumer.subscribe({ topic: "t" });
  await consumer.run({
    eachMessage: ({ message }) => Promise.resolve(void got.push(String(message.value))),
  });
  await fetched;
  for (const value of ["first", "after a cut", "after a restart"]) {
    await server.reset();
    await client.producer().send("t", { value });
    await until(() => got.includes(value));
    await (value === "first" ? server.cutConnections() : server.restart());
  }
});

Deno.test("after the broker's `reset()`, a member that has vanished does not delay its group", async () => {
  await using server = await startBroker({ topics: { t: 1 } });
  const program = `
    import { Kafka } from "npm:kafkajs@2.2.4";
    const consumer = new Kafka({ brokers: [Deno.args[0]], logLevel: 0 }).consumer({ groupId: "g" });
    await consumer.subscribe({ topic: "t" });
    await consumer.run({ eachMessage() {} });
    Deno.exit();`;
  const args = ["eval", "--no-config", program, server.env.KAFKA_BROKERS!];
  assertEquals((await new Deno.Command(Deno.execPath(), { args }).output()).code, 0);
  await server.reset();
  await using client = await KafkaClient.connect(server.env.KAFKA_URL!);
  await client.producer().send("t", { value: "new" });
  const consumer = client.consumer({ groupId: "g", topics: ["t"] });
  const records = await deadline(consumer.poll(), 10_000, () => []);
  assertEquals(records.length, 1);
});

Deno.test("the broker's `reset()` restores a topic's records and a group's offset for kafkajs", async () => {
  await using server = await startBroker({
    async prepare(url) {
      const kafka = new Kafka({ brokers: [new URL(url).host], logLevel: logLevel.NOTHING });
      const [admin, producer] = [
        kafka.admin(),
        kafka.producer({ createPartitioner: () => () => 0 }),
      ];
      await Promise.all([admin.connect(), producer.connect()]);
      await producer.send({ topic: "t", messages: [{ value: "done" }, { value: "due" }] });
      await admin.setOffsets({
        groupId: "g",
        topic: "t",
        partitions: [{ partition: 0, offset: "1" }],
      });
      await Promise.all([admin.disconnect(), producer.disconnect()]);
    },
  });
  for (let round = 0; round < 2; round++) {
    const consumer = kafkaOf(server).consumer({ groupId: "g", maxWaitTimeInMs: 50 });
    const got: string[] = [];
    await consumer.subscribe({ topic: "t" });
    await consumer.run({
      eachMessage: ({ message }) =>
        Promise.resolve(void got.push(`${message.offset} ${message.value}`)),
    });
    await until(() => got.length > 0);
    await consumer.disconnect();
    assertEquals(got, ["1 due"]);
    await server.reset();
  }
});
