// @ts-nocheck: tests need no type annotations
import { AsyncLocalStorage } from "node:async_hooks";
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { Broker } from "../../servers/broker/mod.ts";

const USERS = ["ada", "bob"];
const user = new AsyncLocalStorage();
const asEach = (work) => Promise.all(USERS.map((name) => user.run(name, work, name)));

ifAllowed.test("the consumers of one AMQP host keep their own async contexts", async () => {
  await using broker = await user.run("the opener", () => Broker.start({ port: 0 }));
  await asEach((name) => broker.amqp.declareQueue(name));

  const seen = asEach(async (name) => {
    for await (const _message of broker.amqp.consume(name)) return user.getStore();
  });
  for (const name of USERS) await user.run("the sender", () => broker.amqp.publish(name, "job"));

  assertEquals(await seen, USERS);
});

ifAllowed.test("the consumers and codecs of one Kafka client keep their own async contexts", async () => {
  await using broker = await Broker.start({ port: 0 });
  await using kafka = await user.run("the opener", () => KafkaClient.connect(broker.kafkaUrl));
  const value = {
    encode: () => new TextEncoder().encode(user.getStore()),
    decode: (bytes) => [new TextDecoder().decode(bytes), user.getStore()],
  };
  const producer = kafka.producer({ value });

  const seen = await asEach(async (name) => {
    await kafka.createTopic(name);
    await producer.send(name, { value: 1 });
    for await (const record of kafka.consumer({ groupId: name, topics: [name], value })) {
      return [...record.value, user.getStore()];
    }
  });

  assertEquals(seen, USERS.map((name) => [name, name, name]));
});
