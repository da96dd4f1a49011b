// deno-lint-ignore-file no-import-prefix
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { Redis } from "npm:ioredis@5.4.2";
import pg from "npm:pg@8.16.3";
import { startPostgres, startRedis } from "./mod.ts";

Deno.test("a pool of pg outlives a reset, after a migration that blocks the test's thread", async () => {
  const script = `import pg from "npm:pg@8.16.3";
    const client = new pg.Client(Deno.args[0]);
    await client.connect();
    await client.query("CREATE TABLE users (id serial, name text)");
    await client.end();`;
  await using db = await startPostgres({
    migrations: (url) => execFileSync(Deno.execPath(), ["eval", script, url]),
  });
  const pool = new pg.Pool({ connectionString: db.url });
  const text = "INSERT INTO users (name) VALUES ($1) RETURNING id";
  const insert = async () => (await pool.query({ name: "add", text, values: ["Ada"] })).rows[0].id;
  try {
    assertEquals((await Promise.all([insert(), insert()])).sort(), [1, 2]);
    await db.reset();
    assertEquals((await Promise.all([insert(), insert()])).sort(), [1, 2]);
    for (const value of [1, 2]) {
      await pool.query(`CREATE TABLE own AS SELECT ${value} AS value`);
      assertEquals((await pool.query({ name: "own", text: "TABLE own" })).rows, [{ value }]);
      await db.reset();
    }
  } finally {
    await pool.end();
  }
});

Deno.test("ioredis finds its data again after a restart", async () => {
  await using server = await startRedis();
  const redis = new Redis(server.url).on("error", () => {});
  try {
    await redis.set("name", "Ada");
    await server.restart();
    assertEquals(await redis.get("name"), "Ada");
  } finally {
    const ended = new Promise((resolve) => redis.once("end", resolve));
    await redis.quit();
    await ended;
  }
});
