import { serverContract } from "../../_internal/testing/server_contract.ts";
import { bytes, text } from "./_test_helpers.ts";
import { AmqpClient } from "./amqp/_client.ts";
import { Broker } from "./mod.ts";

/** A key is a queue, and its value the message that it has. */
async function connect(url: string, ca?: string) {
  const client = await AmqpClient.connect(url, ca === undefined ? undefined : [ca]);
  await client.call(1, "confirm.select");
  return {
    async put(queue: string, value: string) {
      await client.call(1, "queue.declare", { queue, durable: true });
      await client.call(1, "queue.purge", { queue });
      client.publish(1, { routingKey: queue }, bytes(value));
      const { name } = await client.next();
      if (name !== "basic.ack") throw new Error(name);
    },
    async get(queue: string) {
      await client.call(1, "queue.declare", { queue, durable: true });
      const got = await client.call(1, "basic.get", { queue });
      await client.call(1, "basic.recover", { requeue: true });
      return got.name === "basic.get-ok" ? text(got.body) : undefined;
    },
    [Symbol.asyncDispose]: () => Promise.resolve(client[Symbol.dispose]()),
  };
}

serverContract({
  name: "Broker",
  start: (options) => Broker.start({ kafkaPort: 0, ...options }),
  connect,
  smallLimits: { maxMessageBytes: 100_000 },
  forgery: { path: "/forged", body: "AMQP\0\0\x09\x01" },
  async waitOnServer({ amqp }) {
    await amqp.declareQueue("later");
    await amqp.publish("later", "", { delayMs: 50 });
    for await (const _ of amqp.consume("later")) break;
  },
  async startMinute({ amqp }) {
    await amqp.declareQueue("brief", { arguments: { "x-message-ttl": 60_000 } });
    await amqp.publish("brief", "");
    return async () => (await amqp.peek("brief")).length === 0;
  },
  async flood(url, stall) {
    const client = await AmqpClient.connect(url);
    await client.call(1, "queue.declare", { queue: "large" });
    client.publish(1, { routingKey: "large" }, new Uint8Array(2 ** 20));
    stall();
    for (let i = 0; i < 600; i++) {
      client.send(1, "basic.get", { queue: "large" });
      client.send(1, "basic.recover", { requeue: true });
    }
    return { [Symbol.asyncDispose]: () => Promise.resolve(client[Symbol.dispose]()) };
  },
  startOnFolder: (path) => Broker.start({ port: 0, path }),
  notApplicable: { "stale socket": "it listens on TCP only" },
});
