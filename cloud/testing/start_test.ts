// Slow: its tests start threads.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { connect } from "node:net";
import { dial } from "../../_internal/net/dial.ts";
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { deadline } from "../../_internal/time.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { Peer } from "../../servers/postgres/wire/_test_peer.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { EtcdClient } from "../../servers/etcd/client.ts";
import { serviceNamed } from "../services/catalog.ts";
import { startService } from "./start.ts";
import { Handle } from "./_handle.ts";
import { folderWith } from "./_test_folder.ts";
import { ConnectClient } from "../../_internal/testing/kv_connect.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { LogClient, LogsError } from "../../servers/loki/mod.ts";
import {
  startDenoKv,
  startElasticsearch,
  startEtcd,
  startLogs,
  startPostgres,
  startPrometheus,
  startRedis,
  TestServiceError,
} from "./mod.ts";

const DAY_MS = 86_400_000;
const USERS = {
  "2_users.sql": "CREATE TABLE users (id serial PRIMARY KEY, name text)",
  "10_seed.sql": "INSERT INTO users (name) VALUES ('seed')",
};

async function valueOf(client: PostgresConnection, sql: string, ...params: unknown[]) {
  return Object.values((await client.query(sql, params)).rows[0]!)[0];
}

/** Runs a statement under the given names. Returns its first value, or the SQLSTATE of its error. */
async function runAs(url: string, user: string, database: string, sql: string): Promise<unknown> {
  const named = Object.assign(new URL(url), { username: user, pathname: database }).href;
  try {
    await using client = await PostgresConnection.connect(named);
    return await valueOf(client, sql);
  } catch (error) {
    return (error as { sqlState: string }).sqlState;
  }
}

ifAllowed.test("a PostgreSQL for tests creates the declared names, and refuses any other", async () => {
  const create = "CREATE TABLE t AS SELECT 1 AS n";
  await using db = await startService(
    serviceNamed("postgres"),
    { migrations: (url: string) => runAs(url, "app", "main", create) },
    "postgres",
    { settings: { declared: { roles: ["app"], databases: ["main", "app", "new"] } } },
  );
  const add = (database: string, { url }: { url: string } = db) =>
    runAs(url, "app", database, "UPDATE t SET n = n + 1 RETURNING n");
  const addToEach = async () => [await add("postgres"), await add("main"), await add("app")];
  assertEquals(await addToEach(), [2, 2, 2]);
  await runAs(db.url, "app", "main", "CREATE DATABASE other");
  assertEquals(await addToEach(), [3, 3, 3]);
  await using fork = await db.fork();
  assertEquals([await add("main", fork), await add("new", fork)], [4, 2]);
  await using client = await PostgresConnection.connect(db.url.replace(/postgres$/, "main"));
  await db.reset();
  assertEquals(await valueOf(client, "SELECT current_database() || n FROM t"), "main1");
  assertEquals(await addToEach(), [2, 2, 2]);

  assertEquals(await runAs(db.url, "app", "main", "SELECT current_user"), "app");
  assertEquals(await runAs(db.url, "ap", "main", "SELECT 1"), "28000");
  assertEquals(await add("typo"), "3D000");
});

ifAllowed.test("startPostgres() refuses unknown names once it was given its own", async () => {
  await using db = await startPostgres({ user: "app", database: "shop" });
  assertEquals([db.env.PGUSER, new URL(db.url).pathname], ["app", "/shop"]);
  const outcomes = [];
  for (const login of ["app shop", "app postgres", "app app", "ap shop"]) {
    const [user, database] = login.split(" ");
    outcomes.push(await runAs(db.url, user!, database!, "SELECT current_user"));
  }
  assertEquals(outcomes, ["app", "app", "3D000", "28P01"]);
});

ifAllowed.test("startPostgres() cancels by the long key of protocol 3.2 after a reset", async () => {
  await using db = await startPostgres({ version: 18 });
  const socket = () => connect(Number(new URL(db.url).port), "127.0.0.1");
  using peer = await Peer.start(socket(), 2);
  await db.reset();

  peer.send("Q", "DO $$ BEGIN RAISE NOTICE 'asleep'; PERFORM pg_sleep(3600); END $$\0");
  await peer.until("N");
  const key = peer.login.get("K")!;
  await Peer.cancel(socket(), key);
  assertEquals([key.length, (await peer.until("Z")).get("E")?.includes("C57014")], [4 + 32, true]);
});

ifAllowed.test("startPostgres()", async (t) => {
  using folder = folderWith(USERS);
  await using db = await startPostgres({ migrations: folder.path });
  await using client = await PostgresConnection.connect(db.url);
  const insert = (to = client) =>
    valueOf(to, "INSERT INTO users (name) VALUES ($1) RETURNING id", "Ada");
  const step = (name: string, run: () => Promise<void>) => t.step(name, () => db.reset().then(run));

  await step("reset() restores rows, sequences and the schema, and keeps the session", async () => {
    await client.query("SET TIME ZONE 'Asia/Tokyo'");
    await client.query("LISTEN news");
    assertEquals([await insert(), await insert()], [2, 3]);
    await client.script("BEGIN; SET TIME ZONE 'Europe/Oslo'; ROLLBACK; CREATE TABLE extra ()");
    await db.reset();
    assertEquals(await insert(), 2);
    assertEquals(await valueOf(client, "SELECT to_regclass('extra')"), null);
    assertEquals(await valueOf(client, "SHOW timezone"), "Asia/Tokyo");
    assertEquals(await valueOf(client, "SELECT pg_listening_channels()"), "news");
  });

  await step("reset() closes a connection that is in a transaction", async () => {
    await using other = await PostgresConnection.connect(db.url);
    await other.query("BEGIN");
    await insert(other);
    await db.reset();
    await assertRejects(() => other.query("COMMIT"));
    assertEquals(await insert(), 2);
  });

  await step("a statement and a result may be larger than all buffers", async () => {
    const text = "é".repeat(1_000_000);
    await db.setLatency(1);
    const { rows } = await client.query("SELECT $1::text AS text FROM generate_series(1, 4)", [
      text,
    ]);
    assertEquals(rows.map((row) => row.text === text), [true, true, true, true]);
    assertEquals(await insert(), 2);
  });

  await step("a query can be cancelled after a reset", async () => {
    let code: unknown;
    const asleep = client.query("SELECT pg_sleep(3600)").catch((error) => code = error.message);
    while (code === undefined) await client.cancel().then(() => deadline(asleep, 50, () => {}));
    assert(String(code).includes("canceling statement"), String(code));
  });

  await step("fork() copies the data, and has a clock of its own", async () => {
    await insert();
    await using fork = await db.fork();
    await using forked = await PostgresConnection.connect(fork.url);
    assertEquals([await insert(forked), await insert()], [3, 3]);
    let hasWoken = false;
    const asleep = forked.query("SELECT pg_sleep(3600)").finally(() => hasWoken = true);
    while (!hasWoken) await fork.advanceTime(DAY_MS);
    await asleep;
    const isAhead = (of: PostgresConnection) =>
      valueOf(of, "SELECT now() > $1::timestamptz", new Date(Date.now() + DAY_MS / 2));
    assertEquals([await isAhead(forked), await isAhead(client)], [true, false]);
    await fork.reset();
    assertEquals([await isAhead(forked), await insert(forked)], [false, 3]);
  });

  await step("refuseWrites() reaches open and new connections", async () => {
    await db.refuseWrites();
    await using later = await PostgresConnection.connect(db.url);
    for (const one of [client, later]) await assertRejects(() => insert(one), Error, "read-only");
    assertEquals(await valueOf(client, "SELECT name FROM users"), "seed");
    await db.allowWrites();
    assertEquals([await insert(), await insert(later)], [2, 3]);
    await db.refuseWrites();
    await db.reset();
    assertEquals(await insert(), 2);
  });

  await step("restart() closes the port for a while, and keeps what is committed", async () => {
    await client.script("INSERT INTO users (name) VALUES ('kept')");
    await client.script("BEGIN; INSERT INTO users (name) VALUES ('lost')");
    await db.restart({ whileDown: () => assertRejects(() => dial(db)) });
    await assertRejects(() => client.query("COMMIT"));
    await using again = await PostgresConnection.connect(db.url);
    assertEquals(await valueOf(again, "SELECT array_agg(name) FROM users"), ["seed", "kept"]);
  });
});

ifAllowed.test("startPostgres() names the migration that fails", async () => {
  using folder = folderWith({ "1_bad.sql": "SELECT 1;\nSELEC 2" });
  const start = () => startPostgres({ migrations: folder.path });
  const { code } = await assertRejects(start, TestServiceError, "1_bad.sql:2: syntax error");
  assertEquals(code, "migration_failed");
});

Deno.test("the start functions refuse options that have no effect", async () => {
  await assertRejects(() => startPostgres({ migration: "x" } as never), TypeError, "migrations");
  await assertRejects(() => startPostgres({ migrations: "" }), TypeError);
  await assertRejects(() => startPostgres({ migrations: ["1.sql"] as never }), TypeError);
  await assertRejects(() => Reflect.apply(startRedis, undefined, [{ hostname: "::1" }]), TypeError);
  await assertRejects(() => startRedis({ port: 65_536 }), RangeError, "port");
});

ifAllowed.test("startRedis()", async (t) => {
  await using server = await startRedis();
  await using redis = await RedisClient.connect(server.url);
  const step = (name: string, run: () => Promise<void>) =>
    t.step(name, () => server.reset().then(run));

  await step("fork() copies values and TTLs, and reset() returns to them", async () => {
    await redis.command("SET", "clé", "é😀", "EX", 3_600);
    await using fork = await server.fork();
    await using forked = await RedisClient.connect(fork.url);
    await fork.advanceTime(DAY_MS);
    assertEquals([await forked.get("clé"), await redis.get("clé")], [null, "é😀"]);
    await fork.reset();
    await server.reset();
    assertEquals([await forked.get("clé"), await redis.get("clé")], ["é😀", null]);
  });

  await step("refuseWrites() lasts until allowWrites()", async () => {
    await server.refuseWrites();
    await assertRejects(() => redis.set("k", "v"), Error, "NOREPLICAS");
    assertEquals(await redis.get("k"), null);
    await server.allowWrites();
    assertEquals(await redis.command("INCR", "k"), 1);
  });

  await step("setLatency() holds a reply back, and cutConnections() loses it", async () => {
    await redis.command("CLIENT", "SETNAME", "idle");
    await server.setLatency(DAY_MS);
    using connection = await Deno.connect({ hostname: server.hostname, port: server.port });
    await writeAll(connection, new TextEncoder().encode("PING\r\n"));
    const read = connection.read(new Uint8Array(16)).catch(() => null);
    assertEquals(await deadline(read, 50, () => "waiting"), "waiting");
    await server.setLatency(1);
    await server.cutConnections();
    assertEquals(await read, null);
    await using again = await RedisClient.connect(server.url);
    assertEquals(await again.command("INCR", "k"), 1);
  });

  await step("wrong arguments and a wrong token are refused", async () => {
    await assertRejects(() => server.advanceTime(-1), RangeError);
    await assertRejects(() => server.setLatency("5" as never), TypeError);
    await assertRejects(() => server.restart({ downMs: 5 } as never), TypeError);
    const stranger = new Handle({ ...Handle.descriptorOf(server as Handle), token: "" });
    await assertRejects(() => stranger.reset(), TestServiceError);
  });

  await step("stop() also stops forks", async () => {
    const fork = await server.fork();
    await using grandchild = await fork.fork();
    await fork.stop();
    assertEquals((await assertRejects(() => grandchild.reset(), TestServiceError)).code, "stopped");
  });

  await step("each fork of an idle template has the template's latest data", async () => {
    const run = async ({ url }: { url: string }, ...command: [string, ...string[]]) => {
      await using redis = await RedisClient.connect(url);
      return await redis.command(...command);
    };
    const assertForksHave = async (value: string | null) => {
      for (let count = 0; count < 3; count++) {
        await using fork = await server.fork();
        assertEquals(await run(fork, "GETSET", "k", "changed in a fork"), value);
      }
    };
    for (const value of ["first", "second"]) {
      await run(server, "SET", "k", value, "EX", "3600");
      await assertForksHave(value);
    }
    await server.advanceTime(DAY_MS);
    await assertForksHave(null);
    await run(server, "SET", "k", "third");
    await assertForksHave("third");
    await server.reset();
    await assertForksHave(null);
  });
});

ifAllowed.test("startEtcd() forks, expires leases, refuses writes and resets", async () => {
  await using server = await startEtcd();
  await using etcd = await EtcdClient.connect(server.url);
  const { ID } = await etcd.call("Lease", "leaseGrant", { TTL: 3_600n });
  await etcd.call("KV", "put", { key: new TextEncoder().encode("leased"), lease: ID });
  await etcd.put("name", "Ada");
  const keysOf = async (client: EtcdClient) => (await client.list({ prefix: "" })).length;

  await using fork = await server.fork();
  await using forked = await EtcdClient.connect(fork.url);
  assertEquals(await keysOf(forked), 2);
  await fork.advanceTime(DAY_MS);
  assertEquals([await keysOf(forked), await keysOf(etcd)], [1, 2]);

  await server.refuseWrites();
  await assertRejects(() => etcd.put("k", "v"), Error, "space exceeded");
  await server.reset();
  await etcd.put("k", "v");
  assertEquals(await keysOf(etcd), 1);
});

ifAllowed.test("startPrometheus() forks, moves its clock, refuses writes, restarts and resets", async () => {
  await using server = await startPrometheus();
  assertEquals(server.env, { PROMETHEUS_URL: server.url });
  const write = async ({ url }: { url: string }, body: string) => {
    const response = await fetch(`${url}/api/v1/import/prometheus`, { method: "POST", body });
    await response.body?.cancel();
    return response.status;
  };
  const ask = async ({ url }: { url: string }, query: string) => {
    const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`);
    return (await response.json()).data.result.map(({ value }: { value: string[] }) => value[1]);
  };
  assertEquals(await write(server, 'jobs_total{queue="mail"} 1\n'), 204);
  await server.advanceTime(DAY_MS);
  assertEquals(await ask(server, "jobs_total"), []);
  await write(server, 'jobs_total{queue="mail"} 5\n');

  await using fork = await server.fork();
  await write(fork, 'jobs_total{queue="print"} 2\n');
  assertEquals(await ask(fork, "sum(sum_over_time(jobs_total[2d]))"), ["8"]);
  await fork.reset();
  assertEquals(await ask(fork, "sum(sum_over_time(jobs_total[2d]))"), ["6"]);

  await server.refuseWrites();
  assertEquals(await write(server, "other 1\n"), 503);
  await server.restart({ whileDown: () => assertRejects(() => ask(server, "jobs_total")) });
  assertEquals(await ask(server, "jobs_total or other"), ["5"]);
  await server.reset();
  assertEquals(await write(server, "other 1\n"), 204);
  assertEquals(await ask(server, 'last_over_time({__name__!=""}[2d])'), ["1"]);
});

ifAllowed.test("startLogs() forks, moves its clock, refuses writes, restarts and resets", async () => {
  await using server = await startLogs();
  assertEquals(server.env, { GROUNDWORK_LOGS_URL: server.url, LOKI_URL: server.url });
  const count = async ({ url }: { url: string }, filter = {}) => {
    await using logs = await LogClient.connect(url);
    return (await logs.count(filter)).lines;
  };
  const write = async ({ url }: { url: string }) => {
    await using logs = await LogClient.connect(url);
    await logs.write({ source: "api" }, [{ line: "paid", metadata: { order: "7" } }]);
  };
  await write(server);
  await server.advanceTime(DAY_MS);
  assertEquals(await count(server, { from: "1h ago" }), 0);

  await using fork = await server.fork();
  await write(fork);
  assertEquals(await count(fork, { query: '{source="api"} | order="7"' }), 2);
  await fork.reset();
  assertEquals(await count(fork), 1);

  await server.refuseWrites();
  await assertRejects(() => write(server), LogsError, "the disk is full");
  await server.restart({ whileDown: () => assertRejects(() => count(server)) });
  assertEquals(await count(server), 1);
  await server.reset();
  assertEquals(await count(server), 0);
  await write(server);
});

ifAllowed.test("startElasticsearch() forks with its aliases and templates, refuses writes and resets", async () => {
  await using server = await startElasticsearch();
  assertEquals(server.env, { ELASTICSEARCH_URL: server.url });
  const put = async ({ url }: { url: string }, path: string, body: object) => {
    const response = await fetch(`${url}/${path}`, { method: "PUT", body: JSON.stringify(body) });
    await response.body?.cancel();
    return response.status;
  };
  const count = async ({ url }: { url: string }) =>
    (await (await fetch(`${url}/all/_count?q=title:run`, { method: "POST" })).json()).count;
  const template = {
    aliases: { all: {} },
    mappings: { properties: { title: { type: "text", analyzer: "english" } } },
  };
  await put(server, "_index_template/books", { index_patterns: ["books*"], template });
  await put(server, "books1/_doc/1?refresh", { title: "Running" });

  await using fork = await server.fork();
  await put(fork, "books2/_doc/1?refresh", { title: "Runs" });
  assertEquals([await count(server), await count(fork)], [1, 2]);
  await fork.refuseWrites();
  assertEquals([await put(fork, "books2/_doc/2", {}), await count(fork)], [429, 2]);
  await fork.reset();
  assertEquals([await count(fork), await put(fork, "books1/_doc/2", {})], [1, 201]);
  await server.reset();
  assertEquals(await count(server), undefined);
});

ifAllowed.test("startElasticsearch() forks its version, its data streams and its policies", async () => {
  await using server = await startElasticsearch({ version: 9 });
  const send = async ({ url }: { url: string }, method: string, path: string, body?: object) =>
    await (await fetch(`${url}/${path}`, { method, body: JSON.stringify(body) })).json();
  await send(server, "PUT", "_ilm/policy/p", { policy: { phases: {} } });
  await send(server, "POST", "logs-a-b/_doc", { "@timestamp": 1 });
  await send(server, "POST", "logs-a-b/_rollover");

  await using fork = await server.fork();
  await send(fork, "POST", "logs-a-b/_doc?refresh", { "@timestamp": 2 });
  assertEquals((await send(fork, "GET", "logs-a-b/_count")).count, 2);
  assertEquals((await send(fork, "GET", "_data_stream")).data_streams[0].generation, 2);
  assertEquals(Object.keys(await send(fork, "GET", "_ilm/policy")), ["p"]);
  assertEquals((await send(fork, "GET", "")).version.number, "9.5.0");
});

ifAllowed.test("startDenoKv() forks, moves its clock, refuses writes and resets", async () => {
  await using server = await startDenoKv();
  assertEquals(server.env, { DENO_KV_URL: server.url, DENO_KV_ACCESS_TOKEN: "test-token" });
  await using kv = new ConnectClient(server.url);
  await kv.put("session", "ada", Date.now() + 3_600_000);
  await using fork = await server.fork();
  await using copy = new ConnectClient(fork.url);
  await fork.advanceTime(3_600_000);
  await copy.put("other", "1");
  assertEquals([await copy.get("session"), await kv.get("session")], [undefined, "ada"]);
  await fork.refuseWrites();
  await assertRejects(() => copy.put("other", "2"), Error, "422");
  await Promise.all([server.reset(), fork.reset()]);
  assertEquals([await copy.get("session"), await copy.get("other"), await kv.get("session")], [
    "ada",
    undefined,
    undefined,
  ]);
});
