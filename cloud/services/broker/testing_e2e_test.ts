import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { startBroker, TestServiceError } from "../../testing/mod.ts";
import { AmqpClient } from "../../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../../servers/broker/client/mod.ts";

const DAY_MS = 86_400_000;

ifAllowed.test("startBroker() serves both protocols, forks, moves its clock, blocks and resets", async () => {
  await using server = await startBroker();
  const count = async ({ env }: { env: Readonly<Record<string, string>> }) => {
    using amqp = await AmqpClient.connect(env.AMQP_URL!);
    await using kafka = await KafkaClient.connect(env.KAFKA_BROKERS!);
    const queue = { queue: "q", durable: true, arguments: { "x-message-ttl": DAY_MS } };
    const [topic] = await kafka.topics();
    return [(await amqp.call(1, "queue.declare", queue)).messageCount, topic?.name];
  };
  const publish = async () => {
    using amqp = await AmqpClient.connect(server.url);
    await amqp.call(1, "confirm.select");
    amqp.publish(1, { routingKey: "q" }, new Uint8Array(1));
    return (await amqp.next()).name;
  };
  assertEquals(await count(server), [0, undefined]);
  assertEquals(await publish(), "basic.ack");
  {
    await using kafka = await KafkaClient.connect(server.env.KAFKA_URL!);
    await kafka.createTopic("t");
  }
  await using fork = await server.fork();
  await assertRejects(() => fork.setTime("2020-01-01"), TestServiceError, "a queued message");
  await fork.advanceTime(DAY_MS);
  assertEquals(await count(fork), [0, "t"]);
  await fork.freezeTime("2020-01-01");
  await fork.reset();
  assertEquals(await count(fork), [1, "t"]);

  await server.refuseWrites();
  assertEquals(await publish(), "connection.blocked");
  await server.restart();
  await server.allowWrites();
  assertEquals(await count(server), [1, "t"]);
  await server.reset();
  assertEquals(await count(server), [0, undefined]);
});
