import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { sleep } from "../../../_internal/time.ts";
import { AmqpClient } from "../../../servers/broker/_test_internal.ts";
import { KafkaClient } from "../../../servers/broker/client/mod.ts";
import { loadServices } from "../load_services.ts";
import { Stack } from "../../stack/stack.ts";
import { brokerService } from "./service.ts";

ifAllowed.test("the stack's broker asks for the password, and its backup opens", async () => {
  using first = temporaryFolder();
  using second = temporaryFolder();
  const password = "open sesame";
  const start = async (dataDir: string) => {
    const service = brokerService({ port: 0 });
    const stack = new Stack([service], { dataDir, password });
    await stack.start();
    const urls = service.endpoints.map(({ url }) => url.replace("@", ":open%20sesame@"));
    return { service, urls, [Symbol.asyncDispose]: () => stack[Symbol.asyncDispose]() };
  };
  {
    await using running = await start(first.path);
    const [amqpUrl, kafkaUrl] = running.urls as [string, string];
    await assertRejects(
      () => AmqpClient.connect(amqpUrl.replace(/\/\/.*@/, "//")),
      Error,
      "REFUSED",
    );
    using amqp = await AmqpClient.connect(amqpUrl);
    await using kafka = await KafkaClient.connect(kafkaUrl);
    await kafka.createTopic("t");
    await amqp.call(1, "queue.declare", { queue: "q", durable: true });
    const publish = () => {
      amqp.publish(1, { routingKey: "q" }, new Uint8Array(9));
      return amqp.call(1, "queue.declare", { queue: "q", passive: true });
    };
    await publish();
    Deno.mkdirSync(`${second.path}/broker`);
    await running.service.backup!(`${second.path}/broker`);
    await publish();
  }
  await using restored = await start(second.path);
  await restored.service.verify!();
  using amqp = await AmqpClient.connect(restored.urls[0]!);
  await using kafka = await KafkaClient.connect(restored.urls[1]!);
  assertEquals(
    (await amqp.call(1, "queue.declare", { queue: "q", passive: true })).messageCount,
    1,
  );
  assertEquals((await kafka.topics()).map(({ name }) => name), ["t"]);
});

ifAllowed.test("the stack's broker waits for its first client, unless it has data", async () => {
  using folder = temporaryFolder();
  const start = async () => {
    const services = await loadServices({ broker: { port: 0 }, files: { port: 0 } });
    const service = services.find(({ name }) => name === "broker")!;
    const stack = new Stack([service], { dataDir: folder.path });
    await stack.start();
    const urls = service.endpoints.map(({ url }) => url) as [string, string];
    const topics = async () => (await service.stats!())["topics"];
    return { urls, topics, [Symbol.asyncDispose]: () => stack[Symbol.asyncDispose]() };
  };
  {
    await using idle = await start();
    assertEquals(await idle.topics(), undefined);
    using _amqp = await AmqpClient.connect(idle.urls[0]);
  }
  {
    await using running = await start();
    assertEquals(await running.topics(), undefined);
    await using kafka = await KafkaClient.connect(running.urls[1]);
    await kafka.createTopic("t");
    using _amqp = await AmqpClient.connect(running.urls[0]);
  }
  await using restarted = await start();
  while (await restarted.topics() === undefined) await sleep(10);
  assertEquals(await restarted.topics(), 1);
});
