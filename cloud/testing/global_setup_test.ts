// @ts-nocheck: tests need no type annotations
// Slow: its tests start threads.
import { assertEquals, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { PROJECT_VARIABLE } from "../parallel/preload/variables.ts";
import { claimForks } from "./shared.ts";
import { folderWith } from "./_test_folder.ts";
import { globalSetup, sharedService, TestServiceError } from "./mod.ts";

const WORKER_ID = "GROUNDWORK_TEST_WORKER_ID";

async function query(url: string, sql: string): Promise<unknown> {
  await using client = await PostgresConnection.connect(url);
  return (await client.query(sql)).rows;
}

ifAllowed.test("globalSetup() migrates once, and gives each worker a fresh fork for each file", async () => {
  let runs = 0;
  const migrations = (url: string) => (runs++, query(url, "CREATE TABLE t (id serial)"));
  const urlBefore = process.env["DATABASE_URL"];
  const tearDown = await globalSetup({ postgres: { migrations } })();
  const runFile = async (worker: string) => {
    process.env[WORKER_ID] = worker;
    await claimForks(WORKER_ID);
    const { url } = sharedService("postgres");
    assertEquals(process.env["DATABASE_URL"], url);
    assertEquals(await query(url, "INSERT INTO t DEFAULT VALUES RETURNING id"), [{ id: 1 }]);
    return url;
  };
  try {
    const first = await runFile("1");
    assertNotEquals(await runFile("2"), first);
    assertEquals([await runFile("1"), runs], [first, 1]);
    assertEquals(assertThrows(() => sharedService("etcd"), TestServiceError).code, "not_started");
  } finally {
    delete process.env[WORKER_ID];
    await tearDown();
  }
  assertEquals(process.env["DATABASE_URL"], urlBefore);
  await assertRejects(() => claimForks(WORKER_ID), TestServiceError, "globalSetup()");
});

Deno.test("globalSetup() refuses an unknown service, and none", () => {
  assertThrows(() => globalSetup({ postgress: true } as never), TypeError, "postgres");
  assertThrows(() => globalSetup({ redis: false }), TypeError, "name a service");
});

ifAllowed.test("globalSetup() gives each project of a run its own services", async () => {
  const setUp = () => globalSetup({ redis: true });
  const portIn = (env) => JSON.parse(env[PROJECT_VARIABLE]).redis.port;
  const jestProject = (id: string, setupFiles = ["/std/dist/cloud/testing/jest.js"]) => ({
    id,
    setupFiles,
  });
  const [users, orders] = [{ config: {} }, { config: {} }] as { config: { env? } }[];
  const [left, right] = [jestProject("left"), jestProject("right")];
  await using stack = new AsyncDisposableStack();
  stack.defer(await setUp()(users));
  const { port } = sharedService("redis");
  stack.defer(await setUp()(orders));
  stack.defer(await setUp()({}, left));
  stack.defer(await setUp()({}, right));
  const envIn = ({ setupFiles: [path] }) => {
    const worker = { env: {} };
    new Function("process", Deno.readTextFileSync(path))(worker);
    return worker.env;
  };
  const envs = [users.config.env, orders.config.env, envIn(left), envIn(right)];
  assertEquals(portIn(envs[0]), port);
  assertEquals(new Set(envs.map(portIn)).size, 4);
  assertEquals(envs.map(({ REDIS_URL }) => Number(new URL(REDIS_URL).port)), envs.map(portIn));
  // A project without a set-up gets none of them.
  assertThrows(() => sharedService("redis"), TestServiceError);
  for (const runner of [[], [users], [{}, jestProject("third", [])]]) {
    await assertRejects(() => setUp()(...runner), TestServiceError, "another globalSetup()");
  }
});

/** What Vitest gives to a global set-up in watch mode. */
function watchingProject() {
  const listeners = [];
  const config = { watch: true, forceRerunTriggers: [] };
  return {
    config: {},
    vitest: { config, vite: { watcher: { add() {} } } },
    isRootProject: () => true,
    onTestsRerun: (listener) => listeners.push(listener),
    async rerun() {
      await Promise.all(listeners.map((listener) => listener()));
      await claimForks(WORKER_ID);
    },
  };
}

ifAllowed.test("globalSetup() takes up new, broken and mended migrations in watch mode", async () => {
  using folder = folderWith({ "1_users/migration.sql": "CREATE TABLE users AS SELECT 1 AS id" });
  const write = (sql) => Deno.writeTextFileSync(`${folder.path}/2_phone.sql`, sql);
  const users = () => query(sharedService("postgres").url, "TABLE users");
  const project = watchingProject();
  await using stack = new AsyncDisposableStack();
  stack.defer(await globalSetup({ postgres: { migrations: folder.path }, redis: true })(project));
  assertEquals(project.vitest.config.forceRerunTriggers.length, 3);

  await project.rerun();
  const { port } = sharedService("postgres");
  await project.rerun();
  assertEquals([await users(), sharedService("postgres").port], [[{ id: 1 }], port]);

  write("ALTER TABLE users ADD phone txet");
  for (let run = 0; run < 2; run++) {
    const error = await assertRejects(() => project.rerun(), TestServiceError, "2_phone.sql:1");
    assertEquals(error.code, "migration_failed");
  }

  write("ALTER TABLE users ADD phone text");
  await project.rerun();
  assertEquals(await users(), [{ id: 1, phone: null }]);
});

ifAllowed.test("globalSetup() calls a migration function before each run in watch mode", async () => {
  let runs = 0;
  const migrations = (url) => query(url, `CREATE TABLE t AS SELECT ${++runs} AS run`);
  const project = watchingProject();
  await using stack = new AsyncDisposableStack();
  stack.defer(await globalSetup({ postgres: { migrations } })(project));
  await project.rerun();
  assertEquals(await query(sharedService("postgres").url, "TABLE t"), [{ run: 2 }]);
});
