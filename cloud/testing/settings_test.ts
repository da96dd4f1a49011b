// Slow: its tests start threads.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { readSetup } from "../services/redis/settings.ts";
import { serviceNamed } from "../services/catalog.ts";
import { listWanted } from "./_wanted.ts";
import { folderWith } from "./_test_folder.ts";
import { startPostgres, startRedis, TestServiceError } from "./mod.ts";

/** Returns the first row of a statement, or the SQLSTATE of its error. */
async function ask(url: string, sql: string, login: Partial<URL> = {}): Promise<unknown> {
  try {
    await using client = await PostgresConnection.connect(Object.assign(new URL(url), login).href);
    return Object.values((await client.query(sql)).rows[0] ?? {});
  } catch (error) {
    return (error as { sqlState: string }).sqlState;
  }
}

ifAllowed.test("startPostgres() with the settings of a container", async (t) => {
  using scripts = folderWith({
    "init.sql": "CREATE USER reader PASSWORD 'r'; CREATE TABLE t AS SELECT 'init' AS step;",
  });
  using migrations = folderWith({ "1_step.sql": "UPDATE t SET step = step || ' migration'" });
  await using db = await startPostgres({
    user: "app",
    password: "p@ss wörd",
    databases: ["shop", "other"],
    version: 17,
    locale: "en_US.utf8",
    timeZone: "Asia/Tokyo",
    settings: { work_mem: "16MB", max_connections: 200 },
    initScripts: scripts.path,
    migrations: migrations.path,
    prepare: (url) => ask(url, "UPDATE t SET step = step || ' prepare'"),
  });

  await t.step("reports them, also in a fork", async () => {
    await using fork = await db.fork();
    const sql = `SELECT current_database(), 'a' < 'B' AS a, current_setting('TimeZone') AS b,
      current_setting('work_mem') AS c, current_setting('server_version_num') AS d,
      current_setting('transaction_timeout') AS e`;
    assertEquals(await ask(fork.url, sql), ["shop", true, "Asia/Tokyo", "16MB", "170000", "0"]);
  });

  await t.step("checks names and passwords", async () => {
    const logIn = (login: Partial<URL>) => ask(db.url, "SELECT current_user", login);
    assertEquals(await logIn({ password: "wrong" }), "28P01");
    assertEquals(await logIn({ username: "postgres" }), "28P01");
    assertEquals(await logIn({ username: "reader" }), "28P01");
    assertEquals(await logIn({ username: "reader", password: "r" }), ["reader"]);
    assertEquals(await logIn({ pathname: "other" }), ["app"]);
    assertEquals(await logIn({ pathname: "app" }), "3D000");
  });

  await t.step("resets to the prepared state, and keeps connections", async () => {
    await using client = await PostgresConnection.connect(db.url);
    await client.query("DELETE FROM t");
    await db.reset();
    assertEquals((await client.query("TABLE t")).rows, [{ step: "init migration prepare" }]);
  });

  await t.step("lets clients log in during resets", async () => {
    const logins = [];
    for (let round = 0; round < 10; round++) {
      logins.push(PostgresConnection.connect(db.url));
      await db.reset();
    }
    const clients = await Promise.all(logins);
    await db.reset();
    for (const client of clients) {
      assertEquals((await client.query("TABLE t")).rows.length, 1);
      await client.close();
    }
  });
});

ifAllowed.test("startPostgres() with trust checks names and no password", async () => {
  await using db = await startPostgres({ user: "app", trust: true });
  assertEquals(await ask(db.url, "SELECT current_user", { password: "any" }), ["app"]);
  assertEquals(await ask(db.url, "SELECT", { username: "ap" }), "28000");
  assertEquals(await ask(db.url, "SET transaction_timeout = 0"), "42704");
});

ifAllowed.test("startPostgres() refuses bad settings and a failing init script", async () => {
  using folder = folderWith({ "init.sql": "SELECT 1;\nTABLE missing;" });
  const start = () => startPostgres({ initScripts: folder.path });
  const { code } = await assertRejects(start, TestServiceError, "init.sql:2: relation");
  assertEquals(code, "migration_failed");
  await assertRejects(() => startPostgres({ version: 12 }), RangeError, "from 13 to 18");
  await assertRejects(
    () => startPostgres({ settings: { wrok_mem: 1 } }),
    TestServiceError,
    'Cannot start postgres: unrecognized configuration parameter "wrok_mem"',
  );
});

ifAllowed.test("startRedis() takes a redis.conf and flags, and resets to the prepared state", async () => {
  using folder = folderWith({
    "redis.conf":
      '# mine\rport 1\rdir /missing\rmaxmemory 1mb\rdatabases 20\rrequirepass "pä ss"\r',
    "seed.redis": "SELECT 19\nSET a init",
  });
  await using server = await startRedis({
    config: `${folder.path}/redis.conf`,
    args: ["--maxmemory", "64mb", "--save", "", "--appendonly", "yes"],
    init: [`${folder.path}/seed.redis`],
    async prepare(url) {
      await using redis = await RedisClient.connect(`${url}/19`);
      await redis.command("APPEND", "a", " prepare");
    },
  });
  assertEquals(server.url, `redis://default:p%C3%A4%20ss@127.0.0.1:${server.port}`);
  assertEquals(server.env.REDIS_PASSWORD, "pä ss");
  await using redis = await RedisClient.connect(`${server.url}/19`);
  assertEquals(/^maxmemory:(\d+)/m.exec(String(await redis.command("INFO")))![1], "67108864");
  await redis.set("a", "changed");
  await server.reset();
  assertEquals(await redis.get("a"), "init prepare");
  await assertRejects(
    async () => {
      await using stranger = await RedisClient.connect(`redis://127.0.0.1:${server.port}`);
      await stranger.get("a");
    },
    Error,
    "NOAUTH",
  );
});

ifAllowed.test("startRedis() names the setting that it cannot use", async () => {
  using folder = folderWith({ "redis.conf": "port 1\r\nmaxmemroy 1mb\r\n" });
  const config = `${folder.path}/redis.conf`;
  await assertRejects(() => startRedis({ config }), Error, "redis.conf:2: unknown parameter");
  // The thread reads them so, and each start of one loads the server anew.
  assertThrows(() => readSetup({ args: ["--maxmemory", "lots"] }), Error, "maxmemory");
  assertThrows(() => readSetup({ args: [config] }), Error, "is not a flag");
});

Deno.test("a password in a flag or in the options of globalSetup() is not a variable", () => {
  const named = new Map([[serviceNamed("postgres"), { password: "${PASSWORD}" }]]);
  assertThrows(() => listWanted(named), TypeError, "variable");
});
