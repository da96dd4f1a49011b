/** Copies hold the writes that a restart loses, and a restart keeps what was saved. */
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { AmqpClient } from "../../servers/broker/_test_internal.ts";
import type { Service } from "../stack/service.ts";
import { Stack } from "../stack/stack.ts";
import { startRedis } from "../testing/redis.ts";
import { brokerService } from "./broker/service.ts";
import { redisService } from "./redis/service.ts";

const VOLATILE = ["--save", ""];

/** Runs a service on a data folder while `use` gets its URL. */
async function withService<Result>(
  service: Service,
  dataDir: string,
  use: (url: string, copyTo: (dataDir: string) => Promise<void>) => Promise<Result>,
): Promise<Result> {
  await using stack = new Stack([service], { dataDir });
  await stack.start();
  return await use(service.endpoints[0]!.url, (target) => {
    Deno.mkdirSync(`${target}/${service.name}`);
    return service.backup!(`${target}/${service.name}`);
  });
}

/** Sends commands, and returns the last reply. */
async function send(url: string, ...lines: string[]): Promise<unknown> {
  await using client = await RedisClient.connect(url);
  const replies = lines.map((line) => client.command(...line.split(" ") as [string]));
  return (await Promise.all(replies)).at(-1);
}

ifAllowed.test("a copy of the broker holds the transient messages that wait, and no others", async () => {
  using original = temporaryFolder();
  using copy = temporaryFolder();
  const publish = async (url: string, bodies: string[]) => {
    using amqp = await AmqpClient.connect(url);
    const declare = () => amqp.call(1, "queue.declare", { queue: "q", durable: true });
    await declare();
    for (const body of bodies) {
      const deliveryMode = body === "persistent" ? 2 : 1;
      amqp.publish(1, { routingKey: "q" }, new TextEncoder().encode(body), { deliveryMode });
    }
    return (await declare()).messageCount;
  };
  const countIn = (dataDir: string) =>
    withService(brokerService({ port: 0 }), dataDir, (url) => publish(url, []));

  await withService(brokerService({ port: 0 }), original.path, (url) => publish(url, ["lost"]));
  await withService(brokerService({ port: 0 }), original.path, async (url, copyTo) => {
    assertEquals(await publish(url, ["taken", "waits", "persistent", "waits too"]), 4);
    using amqp = await AmqpClient.connect(url);
    await amqp.call(1, "basic.get", { queue: "q", noAck: true });
    await copyTo(copy.path);
  });

  // A restore opens the copy once to check it.
  assertEquals([await countIn(copy.path), await countIn(copy.path)], [3, 3]);
  assertEquals(await countIn(original.path), 1);
});

ifAllowed.test('a copy of Redis with `save ""` holds all keys, and leaves its snapshot alone', async () => {
  using original = temporaryFolder();
  using copy = temporaryFolder();
  const service = () => redisService({ port: 0, args: VOLATILE });
  await withService(service(), original.path, async (url, copyTo) => {
    await send(url, "SET a saved", "SAVE", "SET a later", "SET b later");
    await copyTo(copy.path);
  });

  const valuesIn = (path: string) => withService(service(), path, (url) => send(url, "MGET a b"));
  assertEquals(await valuesIn(copy.path), ["later", "later"]);
  assertEquals(await valuesIn(original.path), ["saved", null]);
});

ifAllowed.test('`restart()` of Redis with `save ""` goes back to the last SAVE or BGSAVE', async () => {
  await using redis = await startRedis({ args: VOLATILE });
  for (const command of ["SAVE", "BGSAVE"]) {
    await send(redis.url, `SET a ${command}`, command, "SET a later", "SET b later");
    await redis.restart();
    assertEquals(await send(redis.url, "MGET a b"), [command, null]);
  }

  await redis.reset();
  await redis.restart();
  assertEquals(await send(redis.url, "DBSIZE"), 0);
});

ifAllowed.test("a Redis for tests resets and forks without the commands that are disabled", async () => {
  const args = ["FLUSHALL", "FLUSHDB", "CONFIG", "RESTORE"]
    .flatMap((name) => ["--rename-command", name, ""]);
  await using redis = await startRedis({ args });
  await send(redis.url, "SET a 1");
  await assertRejects(() => send(redis.url, "FLUSHALL"), Error, "unknown command");

  await using fork = await redis.fork();
  await redis.reset();
  assertEquals([await send(redis.url, "GET a"), await send(fork.url, "GET a")], [null, "1"]);
});
