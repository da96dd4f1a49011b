/** The state beside the data that a fork takes over, wherever its server keeps the data. */
import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { openFolderHost } from "../host/folder_servers.ts";
import { Host } from "../host/host.ts";
import type { HostedContainer } from "../host/hosted_container.ts";
import { MemoryServers } from "./_memory_servers.ts";
import { startElasticsearch, startEtcd, startRedis, testableNamed } from "./start.ts";
import { specOfWanted } from "./_wanted.ts";

const LIBRARY = "#!lua name=library\nredis.register_function('seven', function() return 7 end)";

/** Starts a server, lets `prepare` change it, and gives `check` the addresses of it and of a fork. */
async function withFork(
  { key, isInMemory, options = {} }: { key: string; isInMemory: boolean; options?: object },
  prepare: (address: string) => Promise<unknown>,
  check: (fork: string, original: string) => Promise<void>,
): Promise<void> {
  using folder = temporaryFolder();
  await using host = isInMemory
    ? new Host({ filesFolder: folder.path, inMemory: new MemoryServers() })
    : await openFolderHost({ dataDir: folder.path, isTemporary: true });
  const spec = specOfWanted({ key, definition: testableNamed(key), options });
  const published = [{ target: spec.server!.targets[key]!, port: 0 }];
  const original = host.create({ ...spec, published, server: { ...spec.server!, isInMemory } });
  const addressOf = ({ ports }: HostedContainer) => `127.0.0.1:${ports[0]!.port}`;

  await original.start();
  await prepare(addressOf(original));
  await check(addressOf(await host.fork(original, "fork", 1)), addressOf(original));
}

async function ask(url: string, ...commands: [string, ...string[]][]): Promise<unknown[]> {
  await using client = await RedisClient.connect(url);
  const replies = [];
  for (const command of commands) replies.push(await client.command(...command));
  return replies;
}

for (const [place, isInMemory] of [["in memory", true], ["in a folder", false]] as const) {
  ifAllowed.test(`A fork of Redis ${place} has its settings, users, scripts and functions`, async () => {
    let hash = "";
    const prepare = async (address: string) => {
      [hash] = await ask(
        `redis://${address}`,
        ["SCRIPT", "LOAD", "return redis.call('GET', 'app:key')"],
        ["SET", "app:key", "value"],
        ["FUNCTION", "LOAD", LIBRARY],
        ["CONFIG", "SET", "notify-keyspace-events", "Ex", "maxmemory-policy", "allkeys-lru"],
        ["ACL", "SETUSER", "app", "on", ">own", "~app:*", "+@all", "-flushall", "(~b:* +get)"],
      ) as [string];
    };

    await withFork({ key: "redis", isInMemory }, prepare, async (fork, original) => {
      const state = (address: string) =>
        ask(`redis://${address}`, ["ACL", "LIST"], ["CONFIG", "GET", "notify-*", "maxmemory-*"]);
      assertEquals(await state(fork), await state(original));
      const url = `redis://app:own@${fork}`;
      assertEquals(await ask(url, ["EVALSHA", hash, "0"], ["FCALL", "seven", "0"]), ["value", 7]);
      await assertRejects(() => ask(url, ["GET", "other"]), Error, "NOPERM");
    });
  });

  ifAllowed.test(`A fork of PostgreSQL ${place} has its replication slots`, async () => {
    const run = async (address: string, ...statements: string[]) => {
      await using client = await PostgresConnection.connect(`postgres://postgres:p@${address}/`);
      let rows: unknown;
      for (const sql of statements) ({ rows } = await client.query(sql));
      return rows;
    };
    const prepare = (address: string) =>
      run(
        address,
        "CREATE TABLE t (n int)",
        "SELECT pg_create_logical_replication_slot('slot', 'test_decoding')",
        "INSERT INTO t VALUES (1)",
      );

    const server = {
      key: "postgres",
      isInMemory,
      options: { password: "p", settings: { wal_level: "logical" } },
    };
    await withFork(server, prepare, async (fork) => {
      const changes =
        "SELECT right(data, 1) AS n FROM pg_logical_slot_get_changes('slot', NULL, NULL) " +
        "WHERE data LIKE '%INSERT%'";
      assertEquals(await run(fork, "INSERT INTO t VALUES (2)", changes), [{ n: "1" }, { n: "2" }]);
    });
  });
}

ifAllowed.test("Redis forks and resets with a changed password, and a fork has no fault", async () => {
  await using server = await startRedis();
  await ask(server.url, ["SET", "k", "1"], ["CONFIG", "SET", "requirepass", "new"]);
  await server.refuseWrites();
  await using fork = await server.fork();
  await server.reset();

  const increment = ({ port }: { port: number }) =>
    ask(`redis://:new@127.0.0.1:${port}`, ["INCR", "k"]);
  assertEquals([await increment(fork), await increment(server)], [[2], [1]]);
  await assertRejects(() => ask(fork.url, ["GET", "k"]), Error, "NOAUTH");
});

ifAllowed.test("A fork of etcd has its revisions, history and users", async () => {
  await using server = await startEtcd();
  await using etcd = await EtcdClient.connect(server.url);
  for (const value of ["a", "b", "c"]) await etcd.put("k", value);
  await etcd.call("Auth", "userAdd", { name: "app", options: { noPassword: true } });

  await using fork = await server.fork();
  await using forked = await EtcdClient.connect(fork.url);
  const key = new TextEncoder().encode("k");
  for (const revision of [0n, 2n]) {
    const read = async (client: EtcdClient) =>
      (await client.call("KV", "range", { key, revision })).kvs;
    assertEquals(await read(forked), await read(etcd));
  }
  assertEquals((await forked.call("Auth", "userList", {})).users, ["app"]);
});

ifAllowed.test("A fork of Elasticsearch has the cluster's settings", async () => {
  await using server = await startElasticsearch();
  const persistent = { "action.auto_create_index": "false" };
  const init = { method: "PUT", body: JSON.stringify({ persistent }) };
  await (await fetch(`${server.url}/_cluster/settings`, init)).json();

  await using fork = await server.fork();
  const settings = await (await fetch(`${fork.url}/_cluster/settings?flat_settings`)).json();
  assertEquals(settings.persistent, persistent);
});
