// Slow: its tests start threads.
import { assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { ConnectClient } from "../../_internal/testing/kv_connect.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { LogClient } from "../../servers/loki/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { sendMail } from "../../servers/mail/_test_client.ts";
import { exchange, textsIn } from "../../servers/s3/_test_client.ts";
import { KafkaClient } from "../../servers/broker/client/mod.ts";
import { Host } from "../host/host.ts";
import { Handle } from "./_handle.ts";
import { MemoryServers } from "./_memory_servers.ts";
import { testableNamed } from "./start.ts";
import { send } from "../drivers/control.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { specOfWanted } from "./_wanted.ts";

const DAY_MS = 86_400_000;

/** Starts one server on a host of its own. */
async function startHosted(key: string, options = {}) {
  const memory = new MemoryServers();
  const host = new Host({ filesFolder: "/nonexistent", inMemory: memory });
  const container = host.create(specOfWanted({ key, definition: testableNamed(key), options }));
  await container.start();
  let forks = 0;
  return {
    container,
    original: new Handle(memory.descriptorOf(container)),
    prepareThreads: (count: number) => memory.prepareThreads(container, count),
    fork: async (thread: number) =>
      new Handle(memory.descriptorOf(await host.fork(container, `fork${forks++}`, thread))),
    [Symbol.asyncDispose]: () => host.close(),
  };
}

/** Each thread has a control port. */
function threadOf(server: Handle): number {
  return Handle.descriptorOf(server).controlPort;
}

async function valueOf({ url }: { url: string }, sql: string): Promise<unknown> {
  // On a busy machine, a thread that is loading can delay the login.
  await using client = await PostgresConnection.connect(`${url}?connect_timeout=0`);
  return (await client.script(sql, { asArray: true })).at(-1)!.rows[0]?.[0];
}

async function assertStopped(server: { reset(): Promise<void> }): Promise<void> {
  assertEquals((await assertRejects(() => server.reset(), TestServiceError)).code, "stopped");
}

ifAllowed.test("Forks of PostgreSQL on further threads", async (t) => {
  await using hosted = await startHosted("postgres", { password: "secret" });
  const { original } = hosted;
  const next = "INSERT INTO t DEFAULT VALUES RETURNING id";
  hosted.prepareThreads(1);
  await valueOf(original, `CREATE TABLE t (id serial PRIMARY KEY); ${next}`);

  await t.step("a number stands for one thread, and 0 for that of the original", async () => {
    const [near, first, second] = await Promise.all([0, 1, 1].map(hosted.fork));
    assertEquals(threadOf(near!), threadOf(original));
    assertNotEquals(threadOf(first!), threadOf(original));
    assertEquals(threadOf(second!), threadOf(first!));
    for (const fork of [near!, first!, second!]) assertEquals(await valueOf(fork, next), 2);
  });

  await t.step("a later fork has the later data, and resets to it", async () => {
    await valueOf(original, next);
    await using fork = await hosted.fork(1);
    assertEquals(await valueOf(fork, next), 3);
    await using grandchild = await fork.fork();
    await fork.reset();
    assertEquals([await valueOf(fork, next), await valueOf(grandchild, next)], [3, 4]);
    await fork.stop();
    await assertStopped(grandchild);
  });

  await t.step("a fork asks for the passwords of its original", async () => {
    await valueOf(original, "CREATE ROLE app LOGIN PASSWORD 'own'");
    await using fork = await hosted.fork(1);
    const as = (login: string) => ({ url: fork.url.replace("postgres:secret", login) });
    assertEquals(await valueOf(as("app:own"), "SELECT current_user"), "app");
    await assertRejects(() => valueOf(as("app:secret"), "SELECT 1"), Error, "password");
  });

  await t.step("a fork starts at its original's time, and has a clock of its own", async () => {
    const days =
      `SELECT round((extract(epoch FROM now()) * 1000 - ${Date.now()}) / ${DAY_MS})::int`;
    await original.advanceTime(DAY_MS);
    await using fork = await hosted.fork(1);
    await using sibling = await hosted.fork(1);
    await fork.advanceTime(DAY_MS);
    const servers = [original, fork, sibling];
    assertEquals(await Promise.all(servers.map((server) => valueOf(server, days))), [1, 2, 1]);
  });

  await t.step("a rollback returns to the checkpoint, and a reset still to the start", async () => {
    await using fork = await hosted.fork(1);
    const first = await valueOf(fork, next) as number;
    await fork.refuseWrites();
    await send(Handle.descriptorOf(fork), { name: "checkpoint" });
    await fork.allowWrites();
    await valueOf(fork, `${next}; CREATE SCHEMA later`);

    await send(Handle.descriptorOf(fork), { name: "rollBack" });
    await assertRejects(() => valueOf(fork, next), Error, "read-only");
    await fork.allowWrites();
    assertEquals(await valueOf(fork, `CREATE SCHEMA later; ${next}`), first + 1);
    await fork.reset();
    assertEquals(await valueOf(fork, next), first);
  });

  await t.step("a fork ends with its original", async () => {
    const fork = await hosted.fork(1);
    await hosted.container.stop();
    await assertStopped(fork);
    await assertRejects(() => valueOf(fork, "SELECT 1"));
  });
});

/** For each other service, how to add an item and how to count them. */
interface Contents {
  add(server: Handle, name: string): Promise<unknown>;
  count(server: Handle): Promise<number>;
}

async function jsonOf(url: string, init?: RequestInit) {
  return JSON.parse(await (await fetch(url, init)).text() || "null");
}

const CONTENTS: Record<string, Contents> = {
  redis: {
    async add({ url }, name) {
      await using client = await RedisClient.connect(url);
      await client.set(name, "é");
    },
    async count({ url }) {
      await using client = await RedisClient.connect(url);
      return await client.command("DBSIZE") as number;
    },
  },
  etcd: {
    async add({ url }, name) {
      await using client = await EtcdClient.connect(url);
      await client.put(name, "é");
    },
    async count({ url }) {
      await using client = await EtcdClient.connect(url);
      return (await client.list({ prefix: "" })).length;
    },
  },
  denokv: {
    async add({ url }, name) {
      await using client = new ConnectClient(url);
      await client.put(name, "é");
    },
    async count({ url }) {
      await using client = new ConnectClient(url);
      const values = [await client.get("a"), await client.get("b"), await client.get("c")];
      return values.filter((value) => value === "é").length;
    },
  },
  loki: {
    async add({ url }, name) {
      await using client = await LogClient.connect(url);
      await client.write({ source: "api" }, [{ line: name, metadata: { order: "7" } }]);
    },
    async count({ url }) {
      await using client = await LogClient.connect(url);
      return (await client.count({ query: '{source="api"} | order="7"' })).lines;
    },
  },
  s3: {
    add: ({ url }, name) => exchange(url, `PUT /box-${name}`, { secretKey: "minioadmin" }),
    count: async ({ url }) =>
      textsIn(await exchange(url, "GET /", { secretKey: "minioadmin" }), "Name").length,
  },
  prometheus: {
    add: ({ url }, name) =>
      jsonOf(`${url}/api/v1/import/prometheus`, { method: "POST", body: `up{job="${name}"} 1\n` }),
    count: async ({ url }) => (await jsonOf(`${url}/api/v1/query?query=up`)).data.result.length,
  },
  elasticsearch: {
    add: ({ url }, name) => jsonOf(`${url}/i/_doc/${name}?refresh`, { method: "PUT", body: "{}" }),
    count: async ({ url }) => (await jsonOf(`${url}/i/_count`)).count,
  },
  mail: {
    add: ({ url }, name) => sendMail(url, name),
    count: async ({ env }) => (await jsonOf(`${env["MAILPIT_URL"]}/api/v1/messages`)).total,
  },
  broker: {
    async add({ env }, name) {
      await using client = await KafkaClient.connect(env["KAFKA_URL"]!);
      await client.producer().send("t", { value: name });
    },
    async count({ env }) {
      await using client = await KafkaClient.connect(env["KAFKA_URL"]!);
      return (await client.read({ topic: "t", partition: 0, offset: 0 })).records.length;
    },
  },
};

for (const [service, { add, count }] of Object.entries(CONTENTS)) {
  ifAllowed.test(`A fork of ${service} takes its data to a further thread, and rolls back`, async () => {
    await using hosted = await startHosted(service);
    await add(hosted.original, "a");
    const [fork, sibling] = [await hosted.fork(1), await hosted.fork(1)];
    assertNotEquals(threadOf(fork), threadOf(hosted.original));
    await add(fork, "b");
    assertEquals(await Promise.all([hosted.original, fork, sibling].map(count)), [1, 2, 1]);

    await send(Handle.descriptorOf(fork), { name: "checkpoint" });
    await add(fork, "c");
    await send(Handle.descriptorOf(fork), { name: "rollBack" });
    assertEquals(await count(fork), 2);
    await fork.reset();
    assertEquals(await count(fork), 1);

    await add(hosted.original, "b");
    assertEquals(await count(await hosted.fork(1)), 2);
  });
}
